"""A breadth-first search of a model's source text on real Python objects. It uses nothing of dscheck.

Each step runs on a `deepcopy` of the whole state, which keeps the order of dicts and the sharing of objects.
Two states are the same only if Python cannot distinguish them. These are three states:

    a = {"x": 0, "y": 0}; b = {"x": 0, "y": 0}
    a = {"y": 0, "x": 0}; b = {"x": 0, "y": 0}
    a = b = {"x": 0, "y": 0}

They have the same *contents*: what is left of a state without order and sharing.
"""

from __future__ import annotations

import re
from collections import OrderedDict, deque
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import permutations, product
from typing import Any, Literal, get_args, get_origin

from model_checker.plain_python import notation
from model_checker.plain_python.graphs import (
    CONTAINERS,
    SCALARS,
    STATELESS,
    Owner,
    constants,
    is_frozen,
    list_reachable,
    read_attributes,
)
from model_checker.plain_python.notation import (
    NETWORK,
    Choice,
    Disabled,
    Message,
    Model,
    Node,
    Run,
    State,
    list_variables,
)

SETS = (set, frozenset)
TEMPLATE = "TEMPLATE"
"""The name of a global, class attribute or ordinary attribute that is copied with the state."""
CONSTANT_PREFIX = "ROLE"
"""What a global or class attribute with such a name refers to is a constant, and is never copied."""


def identify(value: Any, numbers: dict[int, int] | None = None, path: tuple[int, ...] = ()) -> Hashable:
    """Return the contents of a value, or its exact identity if given a dict to number its objects in.

    `path` has the ids of the objects that the value is in. Contents refer to these by their positions.
    """
    cls = type(value)
    if cls in SCALARS or isinstance(value, Owner):
        return cls, value
    if cls in STATELESS:
        return cls
    if id(value) in constants and (numbers is not None or cls.__eq__ is object.__eq__):
        return cls, id(value)
    if numbers is None and id(value) in path:
        return path.index(id(value))
    if numbers is not None and not is_frozen(value):
        if id(value) in numbers:
            return numbers[id(value)]
        numbers[id(value)] = len(numbers)
    return identify_parts(value, numbers, (*path, id(value)))


def identify_parts(value: Any, numbers: dict[int, int] | None, path: tuple[int, ...] = ()) -> Hashable:
    cls, items = type(value), ()
    if isinstance(value, dict):
        entries = [
            (identify(key, numbers, path), identify(item, numbers, path)) for key, item in value.items()
        ]
        items = (
            tuple(entries) if numbers is not None or isinstance(value, OrderedDict) else frozenset(entries)
        )
    elif isinstance(value, SETS):
        items = frozenset([identify(item, numbers, path) for item in value])
    elif isinstance(value, CONTAINERS):
        items = tuple([identify(item, numbers, path) for item in value])
    if cls in CONTAINERS and cls is not deque:
        return cls, len(value), items
    attributes = [
        (name, identify(item, numbers, path)) for name, item in sorted(read_attributes(value).items())
    ]
    return cls, getattr(value, "default_factory", None), getattr(value, "maxlen", None), items, *attributes


def identify_exactly(values: list[Any]) -> Hashable:
    """The objects in sets have no order in which to number them, so the result has that of every order."""
    reachable = list_reachable(values)
    members = {id(member) for part in reachable if isinstance(part, SETS) for member in part}
    objects = [part for part in reachable if id(part) in members and not is_frozen(part)]
    results = set()
    for order in permutations(objects):
        numbers = {id(member): number for number, member in enumerate(order)}
        described = [identify_parts(member, numbers) for member in order]
        results.add((*described, *(identify(value, numbers) for value in values)))
    return frozenset(results)


def identify_state(state: State, *, is_exact: bool) -> Hashable:
    variables = [value for name, value in state.items() if name != NETWORK]
    if is_exact:
        return identify_exactly(variables), frozenset(identify_exactly([sent]) for sent in state[NETWORK])
    return tuple(map(identify, variables)), frozenset(map(identify, state[NETWORK]))


@dataclass
class Step:
    name: str
    arguments: tuple[Any, ...]
    message: Message | None
    choices: list[Choice]
    state: State
    """The state after the step."""
    error: Exception | None


@dataclass
class Outcome:
    verdict: Literal["holds", "violated", "exception"] = "holds"
    length: int | None = None
    """The steps of a shortest counterexample, without a step that raises. An unreached goal has none."""
    states: list[State] = field(default_factory=list)
    """In breadth-first order. After a counterexample, only those that were found until then."""
    transitions: list[tuple[State, State]] = field(default_factory=list)

    def collect_contents(self) -> set[Hashable]:
        return {identify_state(state, is_exact=False) for state in self.states}

    def count_contents(self) -> int:
        return len(self.collect_contents())


class TooManyStatesError(Exception):
    pass


class Reference:
    """The steps and properties of the one model in a source text."""

    def __init__(self, source: str, **params: Any) -> None:
        self.names: dict[str, Any] = {"__name__": "reference_model"}
        source = source.replace("from dscheck import", f"from {notation.__name__} import")
        source = re.sub(rf"(?<![.\w]){TEMPLATE}(?! =)", f"self.{TEMPLATE}", source)
        exec(compile(source, "<model>", "exec", dont_inherit=True), self.names)
        (cls,) = (cls for cls in self.names.values() if Model in getattr(cls, "__bases__", ()))
        for scope in (self.names, *(vars(one) for one in self.names.values() if isinstance(one, type))):
            roots = [value for name, value in scope.items() if name.startswith(CONSTANT_PREFIX)]
            constants.update((id(part), part) for part in list_reachable(roots))
        if TEMPLATE in source:
            setattr(
                cls, TEMPLATE, variable := notation.var(vars(cls).get(TEMPLATE, self.names.get(TEMPLATE)))
            )
            variable.__set_name__(cls, TEMPLATE)
        self.model = cls(**params)
        self.initial_states = []
        for run, error in run_all_choices(self._set_up, {NETWORK: []}):
            if error:
                raise error
            self.initial_states.append(run.state)
        self.names |= {node.name: node for node in self.model.all(Node)}
        roles = ("action", "always", "every_step", "sometimes")
        self.calls = {role: list(self._list_calls(role)) for role in roles}

    def _set_up(self) -> None:
        for variable in list_variables(self.model):
            variable.reset(self.model)
        self.model.setup()

    def _list_methods(self, role: str) -> list[Any]:
        return [method for method in vars(type(self.model)).values() if getattr(method, "role", "") == role]

    def _list_calls(self, role: str) -> Iterator[partial]:
        for method in self._list_methods(role):
            types = [annotation for name, annotation in method.__annotations__.items() if name != "return"]
            for arguments in product(*map(self._list_values, types)):
                yield partial(getattr(self.model, method.__name__), *arguments)

    def _list_values(self, annotation: Any) -> Sequence[Any]:
        if isinstance(annotation, range):
            return annotation
        if get_origin(annotation) is Literal:
            return get_args(annotation)
        return (False, True) if annotation is bool else self.model.all(annotation)

    def list_steps(self, state: State) -> Iterator[Step]:
        def take(
            name: str, arguments: tuple, call: Callable, message: Message | None = None
        ) -> Iterator[Step]:
            for run, error in run_all_choices(call, state):
                yield Step(name, arguments, message, run.choices, run.state, error)

        for call in self.calls["action"]:
            yield from take(call.func.__name__, call.args, call)
        for position, message in enumerate(state[NETWORK]):
            for handler in self._list_methods("receive"):
                if type(message) in handler.__annotations__.values():
                    call = partial(self._deliver, handler, position)
                    yield from take(handler.__name__, (message.dst,), call, message)
        for budget in list_variables(self.model):
            if budget.is_crash_budget and state[budget.name]:
                for node in self.model.all(Node):
                    yield from take("crash", (node,), partial(self._crash, node, budget.name))

    def _deliver(self, handler: Callable, position: int) -> None:
        message = notation.running[-1].state[NETWORK].pop(position)
        handler(self.model, message.dst, message)

    def _crash(self, node: Node, budget: str) -> None:
        notation.running[-1].state[budget] -= 1
        for variable in list_variables(node):
            if variable.is_volatile:
                variable.reset(node)

    def evaluate(self, call: Callable[[], Any], state: State, previous: State | None = None) -> Any:
        """Evaluate a property. It must change nothing, so it must not read a missing key of a defaultdict."""
        notation.running.append(Run(state, previous=previous))
        try:
            return call()
        finally:
            notation.running.pop()

    def violates(self, role: str, state: State, previous: State | None = None) -> bool:
        return not all(self.evaluate(call, state, previous) for call in self.calls[role])

    def search(self, max_states: int = 100_000) -> Outcome:
        outcome = Outcome()
        seen: set[Hashable] = set()
        level, depth = self.initial_states, 0
        while level:
            new = []
            for state in level:
                if (key := identify_state(state, is_exact=True)) not in seen:
                    seen.add(key)
                    new.append(state)
                if len(seen) > max_states:
                    raise TooManyStatesError
            outcome.states += new
            if any(self.violates("always", state) for state in new):
                outcome.verdict, outcome.length = "violated", depth
                return outcome
            steps = [(state, step) for state in new for step in self.list_steps(state)]
            if any(step.error for _, step in steps):
                outcome.verdict, outcome.length = "exception", depth
                return outcome
            outcome.transitions += [(state, step.state) for state, step in steps]
            if any(self.violates("every_step", step.state, state) for state, step in steps):
                outcome.verdict, outcome.length = "violated", depth + 1
                return outcome
            level, depth = [step.state for _, step in steps], depth + 1
        for goal in self.calls["sometimes"]:
            if not any(self.evaluate(goal, state) for state in outcome.states):
                outcome.verdict = "violated"
        return outcome

    def check_trace(self, trace: dict[str, Any], kind: str) -> str | None:
        """Return why the JSON of a trace is no run that ends in a finding of this kind, or None if it is."""
        runs = [(None, state) for state in self.initial_states if has_scalars(state, trace["start"])]
        for number, shown in enumerate(trace["steps"], 1):
            states = {identify_state(state, is_exact=True): state for _, state in runs}.values()
            steps = [(state, step) for state in states for step in self.list_steps(state)]
            runs = [(state, step.state) for state, step in steps if self._is_shown(step, shown)]
            if not runs:
                return f"Python cannot take step {number}, {shown['label']}, with choices {shown['chosen']}"
        if kind == "fault":
            is_real = any(step.error for _, state in runs for step in self.list_steps(state))
        else:
            is_real = any(self.violates(kind, state, previous) for previous, state in runs)
        return None if is_real else f"in Python, the run does not end in a finding of the kind {kind}"

    def _is_shown(self, step: Step, shown: dict[str, Any]) -> bool:
        label = f"{step.name}({', '.join(map(repr, step.arguments))})"
        if step.error or (shown["label"] != step.name and not shown["label"].startswith(label)):
            return False
        if step.message and step.message.src.name != shown["message"][1]:
            return False
        return (
            len(step.choices) == len(shown["chosen"])
            and all(map(self._is_chosen, step.choices, shown["chosen"], shown["picks"]))
            and has_scalars(step.state, {name: after for name, _, after in shown["changes"]})
        )

    def _is_chosen(self, choice: Choice, text: str, position: int) -> bool:
        """Compare the value, or the position if the text is abbreviated, ambiguous or no expression."""
        if "..." in text or "{}" in text or "deque(" in repr(choice.value):
            return choice.position == position
        if choice.position == position and type(choice.value).__name__ in ("Item", "object"):
            return True  # an object need not equal what its text evaluates to
        try:
            return bool(eval(text, self.names) == choice.value)
        except SyntaxError, NameError, TypeError:
            return choice.position == position


def has_scalars(state: State, texts: dict[str, str]) -> bool:
    """Return whether those of the variables that hold a number, a Boolean or None have these texts."""
    return all(
        repr(state[name]) == text
        for name, text in texts.items()
        if name in state and isinstance(state[name], int | None)
    )


def run_all_choices(call: Callable[[], Any], state: State) -> Iterator[tuple[Run, Exception | None]]:
    """Run a method on a copy of the state for each combination of choices, and yield the enabled runs."""
    scripts: list[tuple[int, ...]] = [()]
    while scripts:
        run = Run(state, scripts.pop(), needs_copy=True)
        is_enabled, error = True, None
        notation.running.append(run)
        try:
            call()
        except Disabled:
            is_enabled = False
        except Exception as raised:
            error = raised
        finally:
            notation.running.pop()
        taken = tuple(choice.position for choice in run.choices)
        for index in range(len(run.script), len(taken)):
            scripts += [(*taken[:index], other) for other in range(1, run.choices[index].count)]
        if is_enabled:
            yield run, error
