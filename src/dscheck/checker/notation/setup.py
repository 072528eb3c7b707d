"""Runs a model's `setup` to find its nodes and initial states.

    def setup(self) -> None:
        self.servers = self.make(Server, 2, "s")
        self.leader = choose(self.servers)

This has two initial states, with the leaders s1 and s2, and `set_up` runs it three times. The first run is a
draft. It finds the nodes and domains, which fix the layout. Then `setup` runs once for each combination of
choices. Every run must create the same nodes and ordinary attributes (those that are not variables), and its
assignments and messages are one initial state.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, compress, repeat
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeVar, cast

from dscheck._engine import Packed
from dscheck.checker.notation import values
from dscheck.checker.notation.constants import allow_none_if_annotated, freeze_attributes
from dscheck.checker.notation.held_objects import CHANGED, Target
from dscheck.checker.notation.layout import DraftLayout, InitialState, Layout
from dscheck.checker.notation.marks import check_returns_none
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.precision import Precision, repeat_precisely, requested, requesting
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, name_holder, running
from dscheck.checker.notation.stand_ins import confirm_error
from dscheck.checker.notation.variables import Variable, update_declarations, variables_of
from dscheck.common.errors import ControlFlow, ModelError, user_code

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.operations import Event

N = TypeVar("N", bound=Node)

_RUNS_WITH_PROXIES: Final = 16
"""Later runs get built-in dicts for tables of values, which is much faster."""


class _NeedsProxies(ControlFlow):
    """A run has done more with such a dict than to assign values to its keys."""


def set_up(model: Model) -> None:
    original_attributes = dict(vars(model))

    def attempt(precision: Precision) -> None:
        with requesting(precision):
            _set_up(model, original_attributes)

    repeat_precisely(attempt, requested.get().join(Precision()))


def _set_up(model: Model, original_attributes: dict[str, Any]) -> None:
    created: list[Node] = []
    draft = next(_enumerate_runs(model, original_attributes, created, None), None)
    if draft is None:
        raise ModelError(
            f"{model}.setup: there is no initial state, because every choice fails a require(...); relax one"
        )
    layout = Layout(model, tuple(draft.nodes), draft.domains)
    layout.singletons.continue_from(draft.layout.singletons)
    starts: dict[Hashable, InitialState] = {}
    previous_attributes: dict[str, Any] = {}
    numbering = _AssignmentNumbers(layout)
    for run in _enumerate_runs(model, original_attributes, created, layout):
        run.check_same("nodes", list(layout.nodes), run.nodes)
        attributes = run.attributes(original_attributes)
        if starts:  # there is an earlier run to compare with
            for name in previous_attributes | attributes:
                run.check_same(name, previous_attributes.get(name), attributes.get(name))
        previous_attributes = attributes
        changed, numbers = numbering.select_changes(run.written)
        start = InitialState(changed, tuple(run.sent), run.list_orders())
        identity = (numbers, start.sent and values.key(start.sent), start.orders and frozenset(start.orders))
        if identity in starts:
            layout.repeated_starts.append(start)
        else:
            starts[identity] = start
    layout.starts = list(starts.values())
    layout.sharing.end_setup()
    vars(model)["_setup_run"] = None  # set-up is over
    for owner in (model, *layout.nodes):
        freeze_attributes(owner, layout.precision.globals)
    layout.plain_constants.install_exact()
    layout.globals.add_attributes()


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
        changed = dict(compress(written.items(), numbers))  # those whose number is not 0
        return changed, tuple(sorted(filter(None, numbers)))

    def _number(self, place: Place, key: Hashable) -> int:
        if (place, key) not in self._numbers:
            is_default = key == values.key(self._layout.default(place))
            self._numbers[place, key] = 0 if is_default else len(self._numbers) + 1
        return self._numbers[place, key]


def _prepare_class(cls: type, model: Model) -> None:
    update_declarations(cls)
    allow_none_if_annotated(cls, type(model))


def _enumerate_runs(
    model: Model, original_attributes: dict[str, Any], created: list[Node], layout: Layout | None
) -> Iterator[SetupRun]:
    """Yield one run of `setup` for each combination of choices that passes every `require`.

    `created` collects the node objects, which all runs share. `layout` is None for the draft.
    """
    script: list[int] | None = []
    name = f"{model}.setup"
    # A container may occur twice in a declared value. Assigning that value makes the sharing known.
    owners = () if layout is None else (model, *layout.nodes)
    variables = ((owner, variable) for owner in owners for variable in variables_of(type(owner)).values())
    shared = [(owner, variable) for owner, variable in variables if variable.has_shared_initial]

    def perform(run: SetupRun) -> None:
        # Remove the attributes that the previous run set. The model reaches this run through `_setup_run`.
        vars(model).clear()
        vars(model).update(original_attributes, layout=run.layout, _setup_run=run)
        run.layout.plain_constants.install_exact()
        with running(run), user_code(name):
            if layout is None:
                _prepare_class(type(model), model)
            for owner, variable in shared:
                variable.reset(owner)
            try:
                check_returns_none(name, cast(object, model.setup()))
            finally:
                run.take_back_tables()
            run.list_globals()
        run.layout.globals.check()  # the run has restored an attribute that it changed through a variable

    def perform_again(script: list[int]) -> None:
        perform(SetupRun(model, created, layout, script))

    tables: dict[Target, _Table | None] | None = None
    count = 0
    while script is not None:
        if (count := count + 1) == _RUNS_WITH_PROXIES and layout is not None:
            tables = {}
        run = SetupRun(model, created, layout, script, tables)
        try:
            perform(run)
        except Disabled:
            pass
        except (Exception, _NeedsProxies) as error:
            if tables is not None:
                tables = None
                continue
            confirm_error(error, partial(perform_again, script))
            raise
        else:
            yield run
        script = run.next_script()


class _Table(NamedTuple):
    declared: dict[Any, Any]
    places: list[Place]


def _describe_table(target: Target) -> _Table | None:
    """Return None unless a dict can stand for the table, and its entries are immutable."""
    owner, name, layout = target.owner, target.name, target.owner.layout
    if type(layout.variable(owner, name).entries) is not Variable or layout.has_real_object(owner, name):
        return None
    places = [layout.place(owner, name, key) for key in layout.keys(owner, name)]
    declared = {place.key: layout.default(place) for place in places}
    is_plain = len(declared) == len(places) and Packed not in map(type, declared.values())
    return _Table(declared, places) if is_plain else None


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
        script: Sequence[int],
        tables: dict[Target, _Table | None] | None = None,
    ) -> None:
        """`tables` caches `_describe_table`. Without it, the run gets proxies for all tables."""
        self._tables = tables
        self._lent: list[tuple[Target, _Table, dict[Any, Any]]] = []
        self.nodes: list[Node] = []
        self.domains: dict[Any, tuple[Any, ...]] = {}
        self.layout = layout or DraftLayout(model, self.nodes, self.domains)
        self._model = model
        self._created = created  # shared by all runs, so that they reuse the same node objects
        self._position = 0  # of the next node in `_created`
        self._script, self._picks = script, chain(script, repeat(0))
        self._option_counts: list[int] = []
        self.written: dict[Place, Any] = {}
        self.sent: list[Message] = []
        self._keys: dict[Collection, dict[Any, None]] = {}
        """The keys of each dict variable that it has written, in their order."""

    def lend_table(self, target: Target) -> dict[Any, Any] | None:
        if self._tables is None or self.bindings.find(target) is not None:
            return None
        if target not in self._tables:
            self._tables[target] = _describe_table(target)
        if (table := self._tables[target]) is None:
            return None
        entries = vars(target.owner)[target.name] = table.declared.copy()  # it hides the descriptor
        self._lent.append((target, table, entries))
        return entries

    def take_back_tables(self) -> None:
        for target, table, entries in self._lent:
            del vars(target.owner)[target.name]
            are_values = values.SCALARS.issuperset(map(type, entries.values())) or values.is_value(
                (*entries.values(),)
            )
            is_assigned = self.bindings.find(target) is not None
            if is_assigned or self.has_copies or not are_values or [*entries] != [*table.declared]:
                raise _NeedsProxies
            if self.bindings.changes:  # another variable may hold it too
                self.hold(entries, target)
            self.written.update(zip(table.places, entries.values(), strict=True))

    def list_globals(self) -> None:
        """Before the commit: list the attributes that `setup` has created, if a variable may share one."""
        layout, bindings = self.layout, self.bindings
        is_needed = bindings.has_containers or bindings.changes or layout.precision.globals
        if is_needed and not isinstance(layout, DraftLayout):
            layout.globals.add_attributes()
            bindings.changes[layout] = CHANGED  # the links have the kept globals, even without a change

    def list_orders(self) -> tuple[tuple[Collection, tuple[Any, ...]], ...]:
        """Return the keys of the dict variables whose order is not the one that stands for all."""
        if not self._keys:
            return ()
        orders = ((collection, tuple(keys)) for collection, keys in self._keys.items())
        return tuple((collection, keys) for collection, keys in orders if list(keys) != collection.sort(keys))

    def next_script(self) -> list[int] | None:
        """Return the script of the next run, or None after the last.

        For two choices of two options each, the scripts are [], [0, 1], [1] and [1, 1].
        """
        picks = [*self._script, *[0] * len(self._option_counts)]
        for position in reversed(range(len(self._option_counts))):
            if picks[position] + 1 < self._option_counts[position]:
                return [*picks[:position], picks[position] + 1]
        return None

    def attributes(self, original_attributes: dict[str, Any]) -> dict[str, Any]:
        # The five names are dscheck's own attributes of a model or a node.
        ignored = {*original_attributes, "layout", "_setup_run", "_model", "name", "_rank"}
        return {
            f"{owner}.{name}": value
            for owner in (self._model, *self.nodes)
            for name, value in vars(owner).items()
            if name not in ignored
        }

    def check_same(self, subject: str, this: object, other: object) -> None:
        if this != other:
            raise ModelError(
                f"{self._model}.setup: {subject} differs between two choices, {this!r} and {other!r}; "
                "only variables may depend on choose(...) in setup, so make it a variable or a parameter"
            )

    # -- nodes and domains

    def make(self, kind: type[N], count: int, prefix: str) -> list[N]:
        nodes = [self._make(kind, f"{prefix}{number}") for number in range(1, count + 1)]
        self.nodes += nodes
        return nodes

    def _make(self, kind: type[N], name: str) -> N:
        if any(node.name == name for node in self.nodes):
            raise ModelError(
                f"make({kind.__name__}, ...): a node {name} already exists; choose another prefix"
            )
        # Nodes are compared by identity, and the layout refers to those of the draft. So a later run returns
        # the draft's object at this position, and uses `fresh` only to reset that object's attributes.
        fresh = kind._create(self._model, name, self._position)
        if self._position == len(self._created):
            _prepare_class(kind, self._model)
            self._created.append(fresh)
        node = self._created[self._position]
        self.check_same("a node", (node.name, type(node).__name__), (name, kind.__name__))
        assert isinstance(node, kind)
        node.__dict__ = dict(vars(fresh))  # drops the attributes that an earlier run set
        self._position += 1
        return node

    def remove(self, node: Node) -> None:
        if node not in self.nodes:
            raise ModelError(
                f"remove({node!r}): the node was already removed, or does not come from self.make(...)"
            )
        self.nodes.remove(node)

    def domain(self, kind: Any, members: Iterable[Hashable]) -> None:
        name = getattr(kind, "__name__", str(kind))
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
            keys = self._keys.setdefault(collection, dict.fromkeys(collection.declared_keys))
            if value:
                keys.setdefault(place.key)
            else:
                keys.pop(place.key, None)

    def reorder(self, holder: Collection, keys: list[Any]) -> None:
        self._keys[holder] = dict.fromkeys(keys)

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
