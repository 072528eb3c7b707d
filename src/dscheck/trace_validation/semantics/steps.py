"""Finds the steps of a model that a log's record may mean.

A record may give only a part of a step's label:

    steps.select("timeout", (), None)           timeout(s1), timeout(s2), timeout(s3)
    steps.select("timeout", ["s2"], None)       timeout(s2)
    steps.list_deliveries(state, None, classes, {"type": "Vote", "dst": "s1"})
                                                a step for each such message that can be delivered

A real system does not keep to a model's limits on the search. So `@bound` does not apply here, and a declared
fault may happen any number of times.
"""

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import fields
from functools import cached_property, partial
from itertools import product
from math import prod
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.processes.steps import merge_actions
from dscheck.checker.rules import faults
from dscheck.checker.rules.instances import Instance, action_step, batch_steps
from dscheck.common.annotations import read_signature
from dscheck.common.spelling import suggest
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.semantics.arguments import Parameter, parse_label
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.matching import abridge, describe, matches, quote

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.semantics.facts import Variables
    from dscheck.trace_validation.semantics.network import Envelope

_BUDGETS: Final = {
    "crash": "crash",
    "restart": "restart",
    "lose": "lose",
    "duplicate": "duplicate",
    "partition": "partition",
    "heal": "partition",
}
"""The budget that a model must declare for each fault."""
MESSAGE_FAULTS: Final = ("lose", "duplicate")
_LABEL: Final = re.compile(r"(\w++)(?:\s*+\(.*\)|(?:\s*+\(| ++\w++\().*->\s*+[^\s>]++| ++\w++\(.*\))\s*+")
"""A label, with the name as its group: `timeout(s1)`, `on_vote(s1) Vote(term=2) s2->s1` or `lose Vote()`."""
_MAX_CACHED: Final = 10_000
_MAX_STORED_STEPS: Final = 1_000
_MAX_COMBINATIONS: Final = 2_000_000


def get_step_name(action: str) -> str:
    """Return the name in a step as traces print it. Any other text is returned as it is.

    >>> get_step_name("on_vote(s1) Vote(term=2) s2->s1")
    'on_vote'
    """
    match = None if action.isidentifier() else _LABEL.fullmatch(action)
    return match[1] if match else action


def list_step_names(model: Model) -> list[str]:
    declared = [method.name for kind in ("action", "receive") for method in model.declared(kind)]
    return [*declared, *(fault for fault, budget in _BUDGETS.items() if budget in model.layout.budgets)]


def describe_unknown_step(model: Model, name: str) -> str:
    if name in _BUDGETS:
        return f'{model} has no fault {name}; declare it with budget("{_BUDGETS[name]}", 0)'
    return f"{model} has no step {quote(name)}. {suggest(name, list_step_names(model))}"


def fits_label(label: str, text: str) -> bool:
    """Return whether a text is a step's label, or the label without its message or arguments.

    >>> [fits_label("put(s1, 'k')", text) for text in ('put(s1,"k")', "put", "pu", "put(s2, 'k')")]
    [True, True, False, False]
    """
    text, label = "".join(text.split()).replace('"', "'"), "".join(label.split()).replace('"', "'")
    if not label.startswith(text):
        return False
    # The text must end where a part of the label does: at its end, after a parenthesis, or after the name.
    rest = label[len(text) :]
    return (
        not rest
        or text.endswith(")")
        or rest.startswith("(")
        or (text in MESSAGE_FAULTS and rest[0].isupper())  # as in `lose Vote(...)`, without its space
    )


def get_actor(step: Instance) -> Node | None:
    """Return the node that takes a step: its first argument that is a node, if any.

    The only argument of a duplication is the message. That fault runs the handler, so the receiver takes it.
    """
    for argument in step.args:
        if isinstance(argument, Node):
            return argument
    return step.args[0].dst if step.name == "duplicate" and step.kind == "fault" else None


def _find_first_node(args: Sequence[Any]) -> Node | None:
    return next((argument for argument in args if isinstance(argument, Node)), None)


class _Family(NamedTuple):
    """The fixed steps of one name."""

    parameters: Sequence[Parameter]
    make: Callable[[tuple[Any, ...]], Instance]


class _LazySteps(Collection[Instance]):
    """Steps that are too many to store. A search usually reaches a limit before it has tried them all."""

    def __init__(self, family: _Family, combinations: Sequence[tuple[Any, ...]]) -> None:
        self._make, self.combinations = family.make, combinations

    def __len__(self) -> int:
        return len(self.combinations)

    def __iter__(self) -> Iterator[Instance]:
        return map(self._make, self.combinations)

    def __contains__(self, step: object) -> bool:
        return isinstance(step, Instance) and step.args in self.combinations


def list_arguments(steps: Iterable[Instance]) -> Sequence[tuple[Any, ...]]:
    """Return the arguments of each step, without creating the instances of `_LazySteps`."""
    return steps.combinations if isinstance(steps, _LazySteps) else [step.args for step in steps]


def list_guessed_parameters(parameters: Sequence[str], candidates: Iterable[Instance]) -> dict[int, str]:
    """Return, by position, the parameters whose values differ between the candidate steps of one record."""
    arguments = list_arguments(candidates)
    return {
        index: name
        for index, name in enumerate(parameters)
        if any(args[index] != arguments[0][index] for args in arguments)
    }


class Steps:
    def __init__(self, context: Context, variables: Variables) -> None:
        self._model, self._network, self._variables = context.model, context.network, variables
        self.names = list_step_names(self._model)
        self.handlers = {method.name: method for method in self._model.declared("receive")}
        self.fixed = dict(self._list_families())
        # A handler's parameters are `self`, the node and the message, of which only the node is an argument.
        self._parameter_names = {
            name: list(read_signature(handler.function).parameters)[1:2]
            for name, handler in self.handlers.items()
        }
        for name, family in self.fixed.items():
            self._parameter_names.setdefault(name, [parameter.name for parameter in family.parameters])
        self._selected: dict[tuple[Any, ...], Collection[Instance]] = {}
        self._patterns: dict[tuple[Any, ...], list[type[Message]]] = {}
        self.compared: set[tuple[type[Message], str]] = set()
        """The message fields that some pattern named, so that the report can list those that the log omits.
        """

    def _list_families(self) -> Iterator[tuple[str, _Family]]:
        model = self._model
        built: dict[str, dict[tuple[Any, ...], Instance]] = {}
        for step in (*batch_steps(model), *self._list_faults()):
            built.setdefault(step.name, {})[step.args] = step
        for name, steps in built.items():
            nodes = [node for args in steps for node in args]
            parameters = [Parameter("node", Node, nodes, model.layout)] if nodes else []
            yield name, _Family(parameters, steps.__getitem__)
        for action in model.declared("action"):
            parameters = [
                Parameter(name, annotation, members, model.layout)
                for name, annotation, members in model._behaviour.get_ranges(action)
            ]
            # A log need not know which positions of a process have their own fairness.
            yield action.name, _Family(parameters, partial(action_step, model, merge_actions(action)))

    def _list_faults(self) -> Iterator[Instance]:
        layout = self._model.layout

        def make(function: Callable[..., None], args: tuple[Any, ...], **bound: Any) -> Instance:
            perform = partial(self._perform_fault, _BUDGETS[function.__name__], partial(function, **bound))
            return Instance("fault", function.__name__, args, function, perform)

        for function in (faults.crash, faults.restart):
            if function.__name__ in layout.budgets:
                yield from (make(function, (node,), layout=layout, node=node) for node in layout.nodes)
        if layout.partition is not None:
            yield make(faults.partition, (), layout=layout, cut=layout.partition)
            yield Instance("fault", "heal", (), faults.heal, partial(faults.heal, cut=layout.partition))

    def _perform_fault(self, kind: str, fault: Callable[[Any], None], run: Any) -> None:
        """Run a fault. Its budget counts down to 0 as usual, but never runs out."""
        budget = self._model.layout.budgets[kind]
        run.set(budget, max(run.get(budget), 1))
        fault(run)

    def check_name(self, name: str) -> None:
        if name not in self.names:
            raise LogError(describe_unknown_step(self._model, name))

    def list_parameters(self, name: str) -> list[str]:
        return self._parameter_names.get(name, [])

    def select(
        self, action: str, args: Sequence[Any] | Mapping[str, Any], node: Node | None
    ) -> Collection[Instance]:
        """Return the steps with matching arguments, and of `node` if it is given.

        `action` is a name or a label. A label only narrows the arguments, so the caller must still check
        each step with `fits_label`.
        """
        # Other arguments may be unhashable, or equal although they differ, as 1 and True are.
        is_cacheable = type(args) in (list, tuple) and all(
            type(arg) is str or isinstance(arg, Node) for arg in args
        )
        if is_cacheable and (selected := self._selected.get((action, node, *args))) is not None:
            return selected
        name = get_step_name(action)
        family, wanted = self.fixed[name], self.order_arguments(name, args)
        combinations = self._combine_arguments(name, wanted, parse_label(action) if action != name else ())
        # If the record already has its node among the arguments, that says which parameter the node is.
        if node is not None and not any(matches(node, logged) for logged in wanted if logged is not ...):
            combinations = _keep_steps_of(node, family, combinations)
        if len(combinations) > _MAX_STORED_STEPS:
            return _LazySteps(family, combinations)
        selected = [family.make(combination) for combination in combinations]
        if is_cacheable and len(self._selected) < _MAX_CACHED:
            self._selected[action, node, *args] = selected
        return selected

    def select_hidden(self, name: str) -> Collection[Instance]:
        try:
            return self.select(name, (), None)
        except LogError as error:
            raise LogError(
                f"cannot insert the hidden step {name}({', '.join(self.list_parameters(name))}) here, "
                "because its arguments cannot all be tried; each parameter of a hidden step needs a finite "
                "type with few values, such as range(10) or a NewType with a domain"
            ) from error

    def explain_arguments(self, action: str, args: Sequence[Any] | Mapping[str, Any]) -> str | None:
        name = get_step_name(action)
        wanted, printed = self.order_arguments(name, args), parse_label(action)
        for index, parameter in enumerate(self.fixed[name].parameters):
            logged = wanted[index] if index < len(wanted) else ...
            text = printed[index] if index < len(printed) else None
            if not parameter.find(name, logged, text):
                value = abridge(text) if logged is ... and text is not None else describe(logged)
                domain = parameter.describe_domain()
                return f"{value} is outside the domain of the parameter {parameter.name}, which is {domain}"
        return None

    def _combine_arguments(
        self, name: str, wanted: Sequence[Any], printed: Sequence[str | None]
    ) -> list[tuple[Any, ...]]:
        """Return the combinations of the known arguments with every value of the open ones.

        Both sequences are by position. `wanted` has the record's arguments. `printed` has their texts in its
        label, which are used where `wanted` has `...`.
        """
        parameters, ranges = self.fixed[name].parameters, []
        for index, parameter in enumerate(parameters):
            logged = wanted[index] if index < len(wanted) else ...
            text = printed[index] if index < len(printed) else None
            values = parameter.find(name, logged, text)
            if not values and parameter.has_only_nodes and logged is not ...:
                self._variables.get_node(logged)  # raises LogError if there is no such node
            if not values:
                return []
            ranges.append(values)
        if (count := prod(map(len, ranges))) > _MAX_COMBINATIONS:
            names = [param.name for param, values in zip(parameters, ranges, strict=True) if len(values) > 1]
            raise LogError(
                f"the log does not give {', '.join(names)} of {name}, and {count:,} possibilities are too "
                "many to try; log these arguments, or give them smaller domains"
            )
        return list(product(*ranges))

    def order_arguments(self, name: str, args: Sequence[Any] | Mapping[str, Any]) -> Sequence[Any]:
        """Return the known arguments by position, with `...` for the others."""
        parameters = self.list_parameters(name)
        if isinstance(args, Mapping):
            if unknown_names := args.keys() - parameters:
                unknown = min(unknown_names, key=str)
                raise LogError(
                    f"{name} has no parameter {quote(unknown)}. {suggest(str(unknown), parameters)}"
                )
            return [args.get(parameter, ...) for parameter in parameters]
        if not isinstance(args, list | tuple):
            args = [args]
        if len(args) > len(parameters):
            raise LogError(f"{name}({', '.join(parameters)}) is given {len(args)} arguments")
        return args

    # -- messages

    @cached_property
    def message_classes(self) -> list[type[Message]]:
        return self._model._behaviour.list_received()

    def resolve_pattern(self, pattern: Mapping[str, Any]) -> list[type[Message]]:
        """Return the classes that a message pattern may mean. Raises LogError for unknown names."""
        if not isinstance(pattern, dict) or not isinstance(pattern.get("type", ""), (str, type)):
            raise LogError(
                f'{quote(pattern)} is not a message; write its type and fields: {{"type": "Vote", "term": 2}}'
            )
        # The classes depend only on the type and on the names of the fields, so those are the cache's key.
        shape = (pattern.get("type"), *pattern)
        if (classes := self._patterns.get(shape)) is None:
            classes = self._patterns[shape] = self._find_classes(pattern)
        for end in ("src", "dst"):
            if type(pattern.get(end)) in (str, int):
                self._variables.get_node(pattern[end])  # raises LogError if there is no such node
        return classes

    def _find_classes(self, pattern: Mapping[str, Any]) -> list[type[Message]]:
        """Return the received classes that have the pattern's type and all its fields.

        A class with a field named `type` is kept whatever its own name, since the pattern may mean that
        field. The key `len(entries)` refers to the field `entries`.
        """
        classes = self.message_classes
        names = {cls: {field.name for field in fields(cls)} for cls in classes}
        if "type" in pattern:
            classes = [
                cls for cls in classes if pattern["type"] in (cls, cls.__name__) or "type" in names[cls]
            ]
            if not classes:
                known = [cls.__name__ for cls in self.message_classes]
                typed = getattr(pattern["type"], "__name__", pattern["type"])
                raise LogError(f"{self._model} has no message {quote(typed)}. {suggest(typed, known)}")
        for path in pattern.keys() - {"type"}:
            name = path[4:-1] if path.startswith("len(") else path
            available = sorted({field for cls in classes for field in names[cls]})
            classes = [cls for cls in classes if name in names[cls] or hasattr(cls, name)]
            if not classes:
                raise LogError(f"the message has no field {quote(name)}. {suggest(name, available)}")
            self.compared.update((cls, name) for cls in classes)
        return classes

    def list_deliveries(
        self,
        state: Execution,
        name: str | None,
        classes: Sequence[type[Message]],
        pattern: Mapping[str, Any],
    ) -> Iterator[Instance]:
        """Yield the steps that receive, lose or duplicate a matching message; any handler if not `name`."""
        is_fault = name in MESSAGE_FAULTS and name not in self.handlers
        for envelope in self._network.find(classes, pattern):
            message = envelope.message
            # A log need not show losses and duplicates. So if the model allows those, a receipt may skip
            # earlier messages of a FIFO channel, or repeat a delivery. A logged fault does neither.
            for position in self._network.list_positions(state, envelope, is_exact=is_fault):
                handler = self._model.handler(message)
                if name is not None and is_fault:
                    fault = partial(self._lose if name == "lose" else self._duplicate, envelope)
                    perform = partial(self._perform_fault, name, fault)
                    yield Instance("fault", name, (message,), handler.function, perform)
                elif name in (None, handler.name) and not handler.takes_several:
                    receive = partial(self._receive, envelope, position)
                    yield Instance("receive", handler.name, (message.dst, message), handler.function, receive)

    def _receive(self, envelope: Envelope, position: int | None, run: Any) -> None:
        """Deliver a message, unless its receiver is down or cut off by a partition.

        `position` is one of `Network.list_positions`. None means a repeated delivery, which takes nothing
        from the network.
        """
        message, layout = envelope.message, self._model.layout
        faults.require_up(run, layout, message.dst)
        faults.require(not faults.is_cut_off(run, layout, message))
        run.skipped = position
        if position is not None:
            self._network.take(run, envelope, position)
        self._model.handler(message).perform(self._model, message.dst, message)

    def _duplicate(self, envelope: Envelope, run: Any) -> None:
        faults.spend(run, self._model.layout, "duplicate")
        self._receive(envelope, None, run)

    def _lose(self, envelope: Envelope, run: Any) -> None:
        faults.spend(run, self._model.layout, "lose")
        self._network.take(run, envelope, is_lost=True)


def _keep_steps_of(node: Node, family: _Family, combinations: list[tuple[Any, ...]]) -> list[tuple[Any, ...]]:
    """Return the combinations of arguments whose first node is `node`, the node that logged the record.

    If there are none, return those that have `node` elsewhere, or have no node at all. So for s1, `sync(s1,
    s2)` is preferred to `sync(s2, s1)`. Raises LogError if all combinations involve only other nodes.
    """
    involved = [args for args in combinations if node in args or _find_first_node(args) is None]
    if combinations and not involved:
        raise LogError(f"the node is {node}, but it takes no part in {family.make(combinations[0]).label()}")
    return [args for args in involved if _find_first_node(args) is node] or involved
