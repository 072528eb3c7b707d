"""Runs a model's `setup` to find its nodes and initial states.

    def setup(self) -> None:
        self.servers = self.make(Server, 2, "s")
        self.leader = choose(self.servers)

This has two initial states, with the leaders s1 and s2, and `set_up` runs it three times. The first run is a
draft. It finds the nodes and domains, which fix the layout. Then `setup` runs once for each combination of
choices. Every run must create the same nodes and ordinary attributes (those that are not variables), and its
assignments and messages are one initial state.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from inspect import iscoroutinefunction
from itertools import chain, compress, repeat
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation import values
from dscheck.checker.notation.constants import allow_none_if_annotated, freeze_attributes
from dscheck.checker.notation.flat_containers import FlatVariables, NeedsProxies
from dscheck.checker.notation.held_objects import CHANGED
from dscheck.checker.notation.layout import DraftLayout, InitialState, Layout
from dscheck.checker.notation.marks import check_returns_none, declared_in
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import (
    NeedsPrecision,
    Precision,
    repeat_precisely,
    requested_precision,
)
from dscheck.checker.notation.randomness import forbid_nondeterministic_setup
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, name_holder, running
from dscheck.checker.notation.stand_ins import confirm_error
from dscheck.checker.notation.variables import Variable, update_declarations, variables_of
from dscheck.common.errors import ModelError, user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.operations import Event


_EVENT_LOOP: Final = "dscheck.checker.notation.processes.coroutines.event_loop"
_RUNS_WITH_PROXIES: Final = 16
"""Later runs get built-in containers where they can."""
_INTERNAL: Final = ("layout", "_setup_run", "_model", "name", "_rank")
"""Our own attributes of a model or a node."""


def set_up(model: Model) -> None:
    original_attributes = dict(vars(model))

    def attempt(precision: Precision) -> None:
        with requested_precision.set(precision):
            _set_up(model, original_attributes)

    repeat_precisely(attempt, requested_precision.get().join(_predict_precision(type(model))))


def _predict_precision(cls: type[Model]) -> Precision:
    """The first step of an `async def` stores the objects of its event loop, and would restart the search."""
    has_coroutine = any(one.is_process and iscoroutinefunction(one.function) for one in declared_in(cls))
    return Precision(modules=frozenset([_EVENT_LOOP] if has_coroutine else []))


def _set_up(model: Model, original_attributes: dict[str, Any]) -> None:
    runner = _Runner(model, original_attributes)
    draft = runner.run_draft()
    layout = Layout(model, tuple(draft.nodes), draft.domains, draft.written.values())
    layout.singletons.continue_from(draft.layout.singletons)
    results = _Results(layout, original_attributes)
    with forbid_nondeterministic_setup(f"{model}.setup", layout.code):
        runner.run_all(layout, results.add)
    results.restore_attributes()
    layout.sharing.end_setup()
    vars(model)["_setup_run"] = None  # set-up is over
    for owner in (model, *layout.nodes):
        freeze_attributes(owner, layout.precision.globals)
    layout.plain_constants.install_exact()
    layout.globals.add_attributes()


class _Results:
    """Adds the result of each run to the layout's initial states."""

    def __init__(self, layout: Layout, original_attributes: dict[str, Any]) -> None:
        self._layout, self._ignored = layout, {*original_attributes, *_INTERNAL}
        self._nodes, self._owners = list(layout.nodes), (layout.model, *layout.nodes)
        self._namespaces = list(map(vars, self._owners))
        self._attributes: list[dict[str, Any]] = []
        """The attributes of each owner after the last run."""
        self._numbering = _AssignmentNumbers(layout)
        self._seen: set[Hashable] = set()
        self._is_sorted = lru_cache(maxsize=4096)(lambda holder, keys: list(keys) == holder.sort(keys))

    def add(self, run: SetupRun) -> None:
        run.check_same("nodes", self._nodes, run.nodes)
        self._check_attributes(run)
        changed, numbers = self._numbering.select_changes(run.written)
        orders: tuple[tuple[Collection, tuple[Any, ...]], ...] = ()
        for collection, keys in run.keys.items():
            if not self._is_sorted(collection, tuple(keys)):
                orders += ((collection, tuple(keys)),)
        start = InitialState(changed, tuple(run.sent), orders)
        identity = (numbers, start.sent and values.key(start.sent), orders and frozenset(orders))
        (self._layout.repeated_starts if identity in self._seen else self._layout.starts).append(start)
        self._seen.add(identity)

    def _check_attributes(self, run: SetupRun) -> None:
        attributes = list(map(dict.copy, self._namespaces))
        if self._attributes and attributes != self._attributes:
            for owner, before, after in zip(self._owners, self._attributes, attributes, strict=True):
                for name in before | after:
                    if name not in self._ignored:
                        run.check_same(f"{owner}.{name}", before.get(name), after.get(name))
        self._attributes = attributes

    def restore_attributes(self) -> None:
        """The last run may have failed a `require` before it had set them all."""
        for namespace, attributes in zip(self._namespaces, self._attributes, strict=False):
            namespace.clear()
            namespace.update(attributes)


class _AssignmentNumbers:
    """Numbers each distinct (place, value) that `setup` assigns, so that initial states are cheap to compare.

    Number 0 stands for a place's declared initial value.
    """

    def __init__(self, layout: Layout) -> None:
        self._layout = layout
        self._numbers: dict[Hashable, int] = {}
        self._last_values: dict[Place, Any] = {}
        self._last_numbers: dict[Place, int] = {}
        """The latest value and number at each place. Consecutive runs mostly assign the same objects."""

    def select_changes(self, written: dict[Place, Any]) -> tuple[dict[Place, Any], tuple[int, ...]]:
        """Return the values that differ from the declared ones, and their sorted numbers.

        If x and y are both declared as 0, then {x: 0, y: 5} gives {y: 5} and the number of (y, 5). So a run
        that assigns x its declared value has the same result as one that does not assign x.
        """
        last_values, last_numbers = self._last_values, self._last_numbers
        for place, value in written.items():
            if last_values.get(place, self) is not value:  # `self` stands for no value
                last_values[place], last_numbers[place] = value, self._number(place, values.key(value))
        numbers = list(map(last_numbers.__getitem__, written))
        if all(numbers):
            return written, tuple(sorted(numbers))
        changed = dict(compress(written.items(), numbers))  # those whose number is not 0
        return changed, tuple(sorted(filter(None, numbers)))

    def _number(self, place: Place, key: Hashable) -> int:
        if (number := self._numbers.get((place, key))) is None:
            is_default = key == values.key(self._layout.default(place))
            number = self._numbers[place, key] = 0 if is_default else len(self._numbers) + 1
        return number


def _prepare_class(cls: type, model: Model) -> None:
    update_declarations(cls)
    allow_none_if_annotated(cls, type(model))


class _Runner:
    def __init__(self, model: Model, original_attributes: dict[str, Any]) -> None:
        self._model, self._original_attributes, self._name = model, original_attributes, f"{model}.setup"
        self._created: list[Node] = []
        self._shared: list[tuple[object, Variable]] = []
        """A container may occur twice in a declared value. Assigning that value makes the sharing known."""

    def run_draft(self) -> SetupRun:
        script: list[int] | None = []
        while script is not None:
            if self._run_with_proxies(run := SetupRun(self._model, self._created, None, script)):
                return run
            script = run.next_script()
        raise ModelError(
            f"{self._name}: there is no initial state, because every choice fails a require(...); relax one"
        )

    def run_all(self, layout: Layout, accept: Callable[[SetupRun], None]) -> None:
        """Call `accept` with one run for each combination of choices that passes every `require`."""
        owners = (self._model, *layout.nodes)
        variables = ((owner, variable) for owner in owners for variable in variables_of(type(owner)).values())
        self._shared = [(owner, variable) for owner, variable in variables if variable.has_shared_initial]
        flat, successes = FlatVariables(), 0
        script: list[int] | None = []
        while script is not None:
            if successes >= _RUNS_WITH_PROXIES:
                script = self._run_flat(SetupRun(self._model, self._created, layout, script, flat), accept)
            if script is not None:
                if self._run_with_proxies(run := SetupRun(self._model, self._created, layout, script)):
                    accept(run)
                    if run.next_script() is not None:  # most models have only one run
                        flat.learn(run.written)
                    successes += 1
                script = run.next_script()

    def _run_with_proxies(self, run: SetupRun) -> bool:
        """Return whether it has passed every `require`."""
        try:
            self._perform(run)
        except Disabled:
            return False
        except Exception as error:
            layout = None if isinstance(run.layout, DraftLayout) else run.layout
            confirm_error(
                error, lambda: self._perform(SetupRun(self._model, self._created, layout, run.script))
            )
            raise
        return True

    def _run_flat(self, run: SetupRun, accept: Callable[[SetupRun], None]) -> list[int] | None:
        """Go through the following scripts. Return the first that needs proxies, or raises an error."""
        try:
            while True:
                with suppress(Disabled):
                    self._perform(run, accept)
                    accept(run)
                if (script := run.next_script()) is None:
                    return None
                run.start(script)
        except NeedsPrecision, MemoryError:
            raise
        except Exception, NeedsProxies:
            return run.script

    def _perform(self, run: SetupRun, accept: Callable[[SetupRun], None] | None = None) -> None:
        """With `accept`, go on with the next script for as long as there is nothing to commit."""
        self._reset_model(run)
        with running(run), user_code(self._name):
            if isinstance(run.layout, DraftLayout):
                _prepare_class(type(self._model), self._model)
            self._call_setup(run)
            while accept and run.bindings.is_unused and (script := run.next_script()):
                accept(run)
                run.start(script)
                self._reset_model(run)
                self._call_setup(run)
            run.list_globals()
        run.layout.globals.check()  # the run has restored an attribute that it changed through a variable

    def _reset_model(self, run: SetupRun) -> None:
        """Remove the attributes that the previous run set. The model finds this one in `_setup_run`."""
        attributes = vars(self._model)
        attributes.clear()
        attributes.update(self._original_attributes, layout=run.layout, _setup_run=run)
        run.layout.plain_constants.install_exact()

    def _call_setup(self, run: SetupRun) -> None:
        for owner, variable in self._shared:
            variable.reset(owner)
        check_returns_none(self._name, run.flat.call(run, self._model))


class SetupRun(Run):
    """One run of `setup`, on a state that starts with the declared initial values.

    Its `script` has the index of the option for each of the first choices. Later ones take the first option.
    """

    is_setup = True
    layout: Layout

    def __init__(
        self,
        model: Model,
        created: list[Node],
        layout: Layout | None,
        script: list[int],
        flat: FlatVariables | None = None,
    ) -> None:
        """`layout` is None for the draft."""
        self.flat = flat or FlatVariables()
        self.domains: dict[Any, tuple[Any, ...]] = {}
        self._model = model
        self._created = created  # shared by all runs, so that they reuse the same node objects
        self.start(script)
        self.layout = layout or DraftLayout(model, self.nodes, self.domains)

    def start(self, script: list[int]) -> None:
        self.script, self._picks = script, chain(script, repeat(0))
        self._option_counts: list[int] = []
        self.nodes: list[Node] = []
        self._position = 0  # of the next node in `_created`
        self.written: dict[Place, Any] = {}
        self.sent: list[Message] = []
        self.keys: dict[Collection, dict[Any, None]] = {}
        """The keys of each dict variable that it has written, in their order."""

    def list_globals(self) -> None:
        """Before the commit: list the attributes that `setup` has created, if a variable may share one."""
        layout, bindings = self.layout, self.bindings
        is_needed = bindings.has_containers or bindings.changes or layout.precision.globals
        if is_needed and not isinstance(layout, DraftLayout):
            layout.globals.add_attributes()
            bindings.changes[layout] = CHANGED  # the links have the kept globals, even without a change

    def next_script(self) -> list[int] | None:
        """Return the script of the next run, or None after the last.

        For two choices of two options each, the scripts are [], [0, 1], [1] and [1, 1].
        """
        counts = self._option_counts
        picks = (self.script + [0] * len(counts))[: len(counts)]
        while picks:
            picks[-1] += 1
            if picks[-1] < counts[len(picks) - 1]:
                return picks
            picks.pop()
        return None

    def check_same(self, subject: str, this: object, other: object) -> None:
        if this != other:
            raise ModelError(
                f"{self._model}.setup: {subject} differs between two choices, {this!r} and {other!r}; "
                "only variables may depend on choose(...) in setup, so make it a variable or a parameter"
            )

    # -- nodes and domains

    def make[N: Node](self, kind: type[N], count: int, prefix: str) -> list[N]:
        taken = {node.name for node in self.nodes}
        nodes = [self._make(kind, f"{prefix}{number}", taken) for number in range(1, count + 1)]
        self.nodes += nodes
        return nodes

    def _make[N: Node](self, kind: type[N], name: str, taken: set[str]) -> N:
        if name in taken:
            raise ModelError(
                f"make({kind.__name__}, ...): a node {name} already exists; choose another prefix"
            )
        # Nodes are compared by identity, and the layout refers to those of the draft. So a later run returns
        # the draft's object at this position.
        if self._position == len(self._created):
            self._created.append(kind._create(self._model, name, self._position))
            _prepare_class(kind, self._model)
        node = self._created[self._position]
        self.check_same("a node", (node.name, type(node).__name__), (name, kind.__name__))
        assert isinstance(node, kind)
        vars(node).clear()  # drops the attributes that an earlier run set
        vars(node).update(_model=self._model, name=name, _rank=self._position)
        self.flat.install(node)
        self._position += 1
        return node

    def remove(self, node: Node) -> None:
        if node not in self.nodes:
            raise ModelError(
                f"remove({node!r}): the node was already removed, or does not come from self.make(...)"
            )
        self.nodes.remove(node)

    def domain(self, kind: Any, members: Iterable[Hashable]) -> None:
        name = getattr(kind, "__name__", kind)
        if not isinstance(members, Iterable):
            raise ModelError(f"domain({name}, {members!r}): pass all of its values, such as range(3)")
        listed = tuple(values.in_order(members))
        if not isinstance(self.layout, DraftLayout) and listed == self.layout.domains.get(kind):
            return  # the draft run has checked it
        values.check_value(listed, f"domain({name}, ...)")
        declared = tuple({values.key(member): member for member in listed}.values())
        self.check_same(f"the domain {name}", self.layout.domains.get(kind, declared), declared)
        self.domains[kind] = declared

    # -- the Run interface

    def read(self, place: Place) -> Any:
        return self.written[place] if place in self.written else self.layout.default(place)

    def write(self, place: Place, value: Hashable) -> None:
        self.written[place] = value
        if (collection := place.within) is not None and collection.empty is not None:
            keys = self.keys.setdefault(collection, dict.fromkeys(collection.declared_keys))
            if value:
                keys.setdefault(place.key)
            else:
                keys.pop(place.key, None)

    def reorder(self, holder: Collection, keys: list[Any]) -> None:
        self.keys[holder] = dict.fromkeys(keys)

    def note_reordered(self, table: Place) -> None:
        if isinstance(self.layout, DraftLayout):
            return
        if self.layout.precision.keeps_all_orders:
            super().note_reordered(table)
        self.layout.reordered_in_setup.add(name_holder(table))

    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        return function(self.read(place))

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        self.write(place, function(self.read(place)))

    def contains(self, collection: Collection, element: Hashable) -> bool:
        return bool(self.read(self.layout.member_place(collection, element)))

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self.write(self.layout.member_place(collection, element), member)

    def size(self, collection: Collection) -> int:
        return len(list(self.members(collection)))

    def members(self, collection: Collection) -> Iterator[Any]:
        return (place.key for place in self.layout.member_places(collection) if self.read(place))

    def choose(self, options: Sequence[Any]) -> Any:
        if not options:
            raise Disabled
        self._option_counts.append(len(options))
        return options[next(self._picks)]

    def send(self, message: Message) -> None:
        self.sent.append(message)

    def is_in_flight(self, message: Message) -> bool:
        return values.key(message) in map(values.key, self.sent)

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return len(list(self.list_in_flight(message_filter)))

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        distinct = {values.key(message): message for message in self.sent if message_filter.matches(message)}
        return iter(values.in_order(distinct.values()))

    def record(self, event: Event) -> None:
        raise ModelError(
            f"setup records that {event}, but operations cannot start in setup; "
            "record it in a method marked @action"
        )
