"""Iteration over sets, messages and tables that reads only the elements that the loop's test keeps.

    for m in self.sent:
        if m.term == s.term: ...

If `s.term` is 2, this loop observes only which members with term 2 are present, so the footprint also applies
to states with other members.

With a value for each operand, a loop's `Condition` becomes a `Filter`. The body of a loop can change the
operands, so they are read again before each element.
"""

from collections.abc import Container, Hashable, Iterator
from operator import is_
from types import CodeType, FrameType
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.notation.bytecode import find_target_span
from dscheck.checker.notation.precision import CannotSplit
from dscheck.checker.notation.run import Collection, Loop, Place, current_run, name_holder
from dscheck.checker.rules.filters.conditions import Condition, Filter, identify
from dscheck.checker.rules.filters.operands import UNKNOWN, Scope, is_plain
from dscheck.checker.rules.filters.source import find_condition, list_local_names

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.rules.networks import Network
    from dscheck.checker.rules.runs.slot_run import SlotRun
    from dscheck.checker.rules.slot_table import Slots

MAX_FILTERS: Final = 512
"""The most filters of one loop; with further operand values it runs unfiltered.

There is a limit because every filter is applied to every new member of the collection.
"""
MAX_VIEWS: Final = 32
"""Only this many filters of a loop also test a table's values, since each is applied to every new value."""


class _SiteFilter(Filter):
    def __init__(self, condition: Condition, operands: list[Any], has_views: bool) -> None:
        super().__init__(condition, operands)
        self.has_views = has_views
        """Whether it may also test the values of a table, and not only the keys; see `MAX_VIEWS`."""
        self.kept: dict[Hashable, Any] = {}
        """By collection, the indices in its universe that pass; by table entry, whether its key passes."""


class _Site:
    """One loop in the model's code, with its filters so far."""

    def __init__(self, condition: Condition, code: CodeType) -> None:
        self.condition, self.local_names = condition, list_local_names(code)
        self._filters: dict[Hashable, _SiteFilter] = {}

    def find_filter(self, values: list[Any]) -> _SiteFilter | None:
        """Return the filter for these operand values; None beyond `MAX_FILTERS`.

        The same values always give the same result, so that a run that is repeated observes the same.
        """
        # A filter outlives the run, so it can keep only immutable values that compare without the model's
        # code. A test on an UNKNOWN operand rejects no element.
        operands = [value if is_plain(value) else UNKNOWN for value in values]
        identity = identify(operands)
        if (site_filter := self._filters.get(identity)) is None and len(self._filters) < MAX_FILTERS:
            site_filter = _SiteFilter(self.condition, operands, len(self._filters) < MAX_VIEWS)
            self._filters[identity] = site_filter
        return site_filter


class Loops:
    def __init__(self, layout: Layout, slots: Slots, network: Network, unsplit: Container[str] = ()) -> None:
        self.layout, self.slots, self.network = layout, slots, network
        self._by_offset: dict[tuple[int, int, int], tuple[_Site | None, object]] = {}
        """The sites, by the ids of a frame's code and globals and by its bytecode offset.

        A loop without a usable test has None. The second item holds the code and the globals, so that their
        ids are not reused.
        """
        self._by_target: dict[Hashable, _Site | None] = {}
        """The same sites by source position, since a loop's offset may change when Python specialises it."""
        self._unsplit = unsplit
        self._bags: dict[str, bool] = {}

    def assume_counts(self, collection: Collection) -> bool:
        """Return whether a dict variable is a bag, whose values are integers. The answer never changes."""
        if (variable := name_holder(collection)) not in self._bags:
            self._bags[variable] = _label_counts(variable) not in self._unsplit and self._has_counts(variable)
        return self._bags[variable]

    def check_counts(self) -> None:
        """Raise CannotSplit if a variable that was taken for a bag has had another value since."""
        wrong = [name for name, is_bag in self._bags.items() if is_bag and not self._has_counts(name)]
        if wrong:
            raise CannotSplit(map(_label_counts, wrong))

    def _has_counts(self, variable: str) -> bool:
        slots = (slot for slot in self.slots.all() if name_holder(slot.place) == variable)
        entries = (entry for slot in slots for entry in slot.cover_values().values() if entry)
        return all(type(entry) is tuple and type(entry[0]) is int for entry in entries)

    def open(self, run: SlotRun, frame: FrameType) -> Loop | None:
        code, namespace = frame.f_code, frame.f_globals
        if code.co_filename == "<string>":  # it has no source, and may be new in every run
            return None
        location = id(code), id(namespace), frame.f_lasti
        if location not in self._by_offset:
            span = find_target_span(frame)
            if (target := (id(code), id(namespace), span)) not in self._by_target:
                condition = find_condition(frame, span) if span else None
                self._by_target[target] = _Site(condition, code) if condition else None
            self._by_offset[location] = self._by_target[target], (code, namespace)
        site, _ = self._by_offset[location]
        return _FilteredLoop(site, frame, run, self) if site else None


def _label_counts(variable: str) -> str:
    """Return the label that keeps a variable from being taken for a bag. Checkpoints store it."""
    return f"the counts in {variable}"


class _FilteredLoop(Loop):
    def __init__(self, site: _Site, frame: FrameType, run: SlotRun, loops: Loops) -> None:
        self._site, self._run, self._loops = site, run, loops
        self._scope = Scope(frame, site.local_names, run, loops.layout)
        self._current = current_run()
        self._values: list[Any] | None = None
        self._filter: _SiteFilter | None = None

    def _update_filter(self) -> _SiteFilter | None:
        """Return the filter for the present operands; None if no element may be skipped."""
        # A generator may be resumed inside `before(...)`, which reads the previous state with another run.
        if current_run() is not self._current:
            return None
        values = self._scope.read_all(self._site.condition.operands)
        if self._values is None or not all(map(is_, values, self._values)):
            self._values, self._filter = values, self._site.find_filter(values)
        return self._filter

    def members(self, collection: Collection) -> Iterator[Any]:
        if collection.universe is None:
            return self._open_members(collection)
        return self._finite_members(collection, collection.universe)

    def messages(self, message_filter: MessageFilter) -> Iterator[Message]:
        collection = self._loops.network.find_collection(message_filter)
        return self._open_members(collection) if collection else self._run.list_in_flight(message_filter)

    def select(self, collection: Collection, *, is_over_items: bool) -> Collection:
        if (current := self._update_filter()) is None:
            return collection
        if not is_over_items:
            return self._loops.slots.select(collection, current)
        has_counts = self._site.condition.tests_value and self._loops.assume_counts(collection)
        return self._loops.slots.select(
            collection, current.for_counted_keys if has_counts else current.for_keys
        )

    def _finite_members(self, collection: Collection, universe: tuple[Any, ...]) -> Iterator[Any]:
        current = self._update_filter()
        for index, element in enumerate(universe):
            if current is not None:
                if collection not in current.kept:
                    current.kept[collection] = {
                        position for position, member in enumerate(universe) if current.keeps(member)
                    }
                if index not in current.kept[collection]:
                    continue
            if self._run.contains(collection, element):
                yield element
                current = self._update_filter()

    def _open_members(self, collection: Collection) -> Iterator[Any]:
        """Yield the members of any other collection, as of the loop's start, whatever its body changes."""
        run, slots, first = self._run, self._loops.slots, self._update_filter()
        # Listing the selection of a filter observes nothing about the rest of the collection.
        changes = run.list_changes(collection)
        if first is None:
            yield from (place.key for place in slots.sort(run.list_members(collection, changes)))
            return
        for place in slots.sort(run.list_members(slots.select(collection, first), changes)):
            yield place.key
            if self._update_filter() is not first:  # the operands have changed, so the rest is unfiltered
                places = slots.sort(run.list_members(collection, changes))
                yield from (later.key for later in places[places.index(place) + 1 :])
                return

    def skips_entry(self, place: Place, has_key: bool, is_value: bool) -> bool:
        """See `Loop.skips_entry`."""
        if (current := self._update_filter()) is None:
            return False
        if has_key:
            if place not in current.kept:
                current.kept[place] = current.keeps_key(place.key)
            if not current.kept[place]:
                return True
        if not (is_value and current.has_views):
            return False
        keeps = (lambda value: current.keeps((place.key, value))) if has_key else current.keeps
        return not self._run.view(place, (current, has_key), keeps)
