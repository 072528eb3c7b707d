"""Runs a model's methods on one state of trace validation.

`Execution` is the method run of a step, and `Inspection` the read-only one of a property. For `self.term +=
1`, the model calls `read(term)` and then `write(term, 3)`, which leaves:

    run.delta    {term: 3}    the new state, as its difference from the base
    run.old      {term: 2}    to see what has changed, and for the trace

The keys of these dicts are cells:

    for                 the cell is                     its value is
    a plain variable    a `Place`                       the variable's value
    a list              a `Place`                       `Items`, or `LongItems` (in chunks) if it is long
    a set               a `Collection`, `empty` None    the set of its members' places
    a dict              a `Collection` with `empty`     `Entries`, an immutable map from keys to entries
    a message           its `Envelope`                  a count for its copies in flight; 0 if never sent

One member of a set or entry of a dict has a `Place` too, but that place is no cell.

These runs record no footprint. Along a log, values such as counters keep growing, so a footprint would hardly
ever apply again.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from operator import is_
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck.checker.notation import actions
from dscheck.checker.notation.items import Items, MethodCall
from dscheck.checker.notation.precision import NeedsPrecision, Precision
from dscheck.checker.notation.properties import ReadOnly
from dscheck.checker.notation.run import Collection, Disabled, Place, Run, running
from dscheck.checker.notation.values import is_value, key, order
from dscheck.checker.rules.monitors.properties import (
    MonitoredProperty,
    monitored_properties,
)
from dscheck.checker.rules.runs.step_run import detach
from dscheck.checker.rules.runs.tracked_run import check_event_is_monitored
from dscheck.trace_validation.semantics.bytecode import find_assigned_name
from dscheck.trace_validation.semantics.large_values import (
    CHUNK_SIZE,
    Entries,
    LongItems,
    OrderRecord,
    toggle_member,
)
from dscheck.trace_validation.semantics.matching import ATOMS, matches
from dscheck.trace_validation.semantics.network import Network
from dscheck.trace_validation.semantics.scans import Scans
from dscheck.trace_validation.semantics.state import Base, Cell, Cells

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.operations import Event


class Context(NamedTuple):
    model: Model
    base: Base
    network: Network
    monitored: Sequence[MonitoredProperty]
    """The properties, such as `@linearizable`, whose monitors have a cell."""
    variable_cells: Sequence[Cell]
    """The cells of the variables and of the monitored properties, in the order in which traces list them."""
    order: OrderRecord
    """Whether states that differ only in the order of a dict's keys are merged."""
    scans: Scans

    @classmethod
    def create(cls, model: Model, properties: Iterable[str], *, compares_order: bool = False) -> Context:
        """Create a context whose base has the declared initial values."""
        layout, monitored = model.layout, monitored_properties(model, properties)
        if layout.reordered_in_setup:
            raise NeedsPrecision(
                "setup reorders the keys of a table", Precision(frozenset(layout.reordered_in_setup))
            )
        cells: Cells = {}
        record = OrderRecord(is_compared=compares_order)
        for place in layout.places:
            if place.within is None:
                cells[place] = layout.default(place)
            elif place.within.empty is not None:
                entries = cells.get(place.within, Entries(record))
                cells[place.within] = entries.replace(place.key, layout.default(place))
            else:
                cells.setdefault(place.within, frozenset())
                if layout.default(place):
                    cells[place.within] |= {place}
        for collection in layout.collections:
            cells.setdefault(collection, frozenset() if collection.empty is None else Entries(record))
            if collection.declared_keys:
                cells[collection] = cells[collection].reorder(collection.declared_keys)
        cells |= {prop.place: prop.monitor.start for prop in monitored}
        return cls(model, Base(cells), Network(model), monitored, list(cells), record, Scans())


class NoSuchOption(Disabled):
    """`choose` does not offer the value that the log shows."""

    def __init__(self, name: str, logged: Any, options: Sequence[Any]) -> None:
        super().__init__()
        self.name, self.logged, self.options = name, logged, options


class Execution(Run):
    """One run of a method. It writes into `delta`, which the caller must have copied.

    `choices` has the values that the log shows for the calls of `choose`: a sequence by position, or a
    mapping by name, where `x = choose(...)` has the name `x`. If several options match the log, the caller
    makes a run for each. Suppose that a method calls `choose("ab")` and then `choose("xyz")`, and that the
    log shows neither result:

        given `picks`    `self.picks` afterwards    `untried`
        ()               [0, 0]                     [((), [1]), ((0,), [1, 2])]
        (0, 1)           [0, 1]                     []
        (1,)             [1, 0]                     [((1,), [1, 2])]

    So the first calls follow the given `picks`, and each later call takes the first matching option. From
    each entry of `untried`, the caller forms the `picks` of further runs.
    """

    skipped: int | None = 0
    """For a step that receives a message: how many earlier ones on its FIFO channel it passes over as lost.

    It is None if the message had been delivered before. The code that performs the step sets it.
    """
    method = ""
    entries_read: set[Place | Collection] | None = None
    """If not None, collects the entries of dicts that are read, and the dicts that are counted or listed."""

    _listed: tuple[Entries, dict[Any, Any]] | None = None
    """The last result of `read_entries`, after its source."""

    @property
    def has_guessed(self) -> bool:
        """Whether the log allows other options for one of its choices.

        Given picks imply that, since they come from the `untried` of an earlier run.
        """
        return bool(self._prescribed or self.untried)

    def __init__(
        self,
        context: Context,
        delta: Cells,
        picks: Sequence[int] = (),
        choices: Sequence[Any] | Mapping[str, Any] = (),
    ) -> None:
        self._context, self._shared = context, context.base.cells
        self.layout = context.model.layout
        self._prescribed, self._choices = picks, choices
        self.delta = delta
        self.old: Cells = {}
        """The previous value of each cell that it has written."""
        self.reads: set[Cell] | None = None
        """If not None, collects the variables and message classes that are read."""
        self.changed_entries: dict[Place, None] = {}
        """The entries of dicts that it has changed, as an ordered set."""
        self.picks: list[int] = []
        self.chosen: list[Any] = []
        self.choice_names: list[str] = []
        self.untried: list[tuple[tuple[int, ...], Sequence[int]]] = []
        """For each new choice: the picks before it, and its other allowed options."""
        self.sent: list[Message] = []
        self.recorded: list[Event] = []

    # -- cells

    def get(self, cell: Cell) -> Any:
        return self.delta[cell] if cell in self.delta else self._shared.get(cell, 0)

    def set(self, cell: Cell, value: Any) -> None:
        if cell not in self.old:
            self.old[cell] = self.delta[cell] if cell in self.delta else self._shared.get(cell, 0)
        self.delta[cell] = value

    # -- variables

    def read(self, place: Place | Collection) -> Any:
        # A place within a collection is a dict's entry here, because a set is read through `contains`.
        if type(place) is Place and place.within is not None:
            if self.entries_read is not None:
                self.entries_read.add(place)
            return self.read(place.within).get(place.key)
        if self.reads is not None:
            self.reads.add(place)
        return self.delta[place] if place in self.delta else self._shared[place]

    def is_value(self, place: Place, value: Any) -> bool:
        """Return whether `value` is immutable, and so may be assigned to a variable."""
        return type(value) in ATOMS or _are_new_parts_values(value, self.get(place))

    def write(self, place: Place, value: Hashable) -> None:
        if place.within is None:
            self.set(place, value)
        elif place.within.empty is not None:
            entries = self.get(place.within)
            if (old := entries.get(place.key)) != value or key(old) != key(value):  # 1 is not True
                entries, self.changed_entries[place] = entries.replace(place.key, value), None
            # The dict counts as written even without a change, because the order of this write and another
            # step's write of the same entry still matters.
            self.set(place.within, entries)
        else:
            members = self.get(place.within)
            if (place in members) != value:
                self.set(place.within, toggle_member(members, place))

    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        """Return `function` of a list's content. A long list computes that without joining its chunks."""
        value = self.read(place)
        return value.evaluate(_get_call(function)) if type(value) is LongItems else function(value)

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        value = self.read(place)
        value = value.apply(_get_call(function)) if type(value) is LongItems else function(value)
        if type(value) is Items and len(value.items) > CHUNK_SIZE:
            value = LongItems.split(value.items)
        self.set(place, value)

    def contains(self, collection: Collection, element: Hashable) -> bool:
        return self._context.model.layout.member_place(collection, element) in self.read(collection)

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self.write(self._context.model.layout.member_place(collection, element), member)

    def size(self, collection: Collection) -> int:
        if self.entries_read is not None:
            self.entries_read.add(collection)
        return len(self.read(collection))

    def members(self, collection: Collection) -> Iterator[Any]:
        """Return the keys of a dict in their order, or the members of a set in canonical order."""
        self._context.scans.count(self.method, collection, self.size(collection))
        if collection.empty is not None:
            return (name for name, _ in self.read(collection).items())
        if collection.universe is None:
            return iter(sorted((place.key for place in self.read(collection)), key=order))
        return (element for element in collection.universe if self.contains(collection, element))

    def list_keys(self, collection: Collection) -> list[Any]:
        return list(self.read_entries(collection))

    def read_entries(self, collection: Collection) -> dict[Any, Any]:
        entries = self.read(collection)
        if self._listed is None or self._listed[0] is not entries:
            self._context.scans.count(self.method, collection, self.size(collection))
            self._context.scans.has_listed_keys |= len(entries) > 1
            self._listed = entries, entries.to_dict()
        return self._listed[1]

    def reorder(self, holder: Collection, keys: list[Any]) -> None:
        if (reordered := self.get(holder).reorder(keys)) is not self.get(holder):
            self.set(holder, reordered)

    # -- choices

    def choose(self, options: Sequence[Any]) -> Any:
        """Return the option for the next `choose` call. The logged value `...` allows every option."""
        position = len(self.picks)
        # The test for a tuple only avoids the slower `isinstance` in the usual case.
        if type(self._choices) is not tuple and isinstance(self._choices, Mapping):
            self.choice_names.append(name := _find_choice_name())
            logged = self._choices.get(name, ...)
        else:
            name, logged = "", self._choices[position] if position < len(self._choices) else ...
        if position < len(self._prescribed):
            picked = self._prescribed[position]
        else:
            allowed = _list_allowed(options, logged)
            if not allowed:
                raise Disabled if logged is ... else NoSuchOption(name, logged, options)
            picked = allowed[0]
            if allowed[1:]:
                self.untried.append((tuple(self.picks), allowed[1:]))
        self.picks.append(picked)
        self.chosen.append(self.snapshot(options[picked]))
        return options[picked]

    # -- messages and operations

    def send(self, message: Message) -> None:
        self.sent.append(message)
        self._context.network.put(self, message)

    def take(self, message: Message) -> None:
        """Remove a message from the network, for a handler that receives several at once."""
        self._context.network.take(self, self._context.network.intern(message))

    def copies_in_flight(self, message: Message) -> list[Message]:
        return [message] * self._context.network.count(self, self._context.network.intern(message))

    def is_in_flight(self, message: Message) -> bool:
        if self.reads is not None:
            self.reads.add(type(message))
        self._context.network.was_inspected = True  # the model's own code depends on what is in flight
        table = self._context.network.tables.get(type(message))
        envelope = table and table.envelopes.get(key(message))
        return bool(envelope and self._context.network.count(self, envelope))

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return len(self._select(message_filter))

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        return iter(sorted(self._select(message_filter), key=order))

    def _select(self, message_filter: MessageFilter) -> list[Message]:
        if self.reads is not None:
            self.reads.add(message_filter.message_class)
        network = self._context.network
        network.was_inspected = True
        table = network.tables.get(message_filter.message_class)
        present = (
            envelope.message
            for envelope in (table.envelopes.values() if table else ())
            if network.count(self, envelope)
        )
        return list(filter(message_filter.matches, present))

    def record(self, event: Event) -> None:
        check_event_is_monitored(self._context.model, event)
        self.recorded.append(event)
        for monitored in self._context.monitored:
            if monitored.covers(event):
                monitored.record(self, event)


class Inspection(ReadOnly, Execution):
    """A run of a property. `earlier` is the state before the step, for a step property."""

    def __init__(self, context: Context, delta: Cells, name: str, earlier: Cells | None = None) -> None:
        super().__init__(context, delta)
        self.property = self.method = name
        self._earlier = earlier

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        if self._earlier is None:
            return super().evaluate_before(function)
        with running(Inspection(self._context, self._earlier, self.property)):
            return detach(function())  # a deep copy, which keeps the values of the earlier state


def _get_call(function: Any) -> MethodCall:
    """Return the `MethodCall`, such as `append(5)`, whose method was given to `view` or `operate`."""
    call: MethodCall = function.__self__
    return call


def _list_allowed(options: Sequence[Any], logged: Any) -> Sequence[int]:
    if logged is ...:
        return range(len(options))
    if type(options) is range and type(logged) is int:
        return [options.index(logged)] if logged in options else []
    return [index for index, option in enumerate(options) if matches(option, logged)]


def _are_new_parts_values(value: Any, old: Any) -> bool:
    """Return whether an object is immutable throughout, skipping the parts that `old` had.

    So `self.log += (entry,)` checks only the new entry, and does not take quadratic time along a log.
    """
    if value is old or type(value) in ATOMS:
        return True
    if type(value) is type(old) is frozenset:
        return is_value(value - old)
    if type(value) is not tuple or type(old) is not tuple:
        return is_value(value)
    shared = min(len(value), len(old))
    is_same_start = all(map(is_, value, old))
    return (is_same_start or all(map(_are_new_parts_values, value, old))) and is_value(value[shared:])


def _find_choice_name() -> str:
    # Frame 1 is `Execution.choose`. Frame 2 is the model's code, or else the public `choose` that it called.
    frame = sys._getframe(2)
    if frame.f_code is actions.choose.__code__ and frame.f_back:
        frame = frame.f_back
    return find_assigned_name(frame)
