"""Translates the reads and writes of one run of a method into those of the engine's state.

A read becomes an observation, which is appended to `path`, and a write becomes one of the `effects`. Only
what the run does not know yet is observed:

    s.term           observes the slot of s1.term
    s.term           observes nothing, since the run knows the value
    s.role = LEADER  is an effect
    s.role           observes nothing, since the run has written it
    s.log.append(1)  is a blind update, without an observation
    len(s.log)       observes only a view of the old value: its length after appending 1
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.items import Items
from dscheck.checker.notation.parts import PartBuffer, open_parts
from dscheck.checker.notation.run import Collection, Place, Run, represent_stored
from dscheck.checker.notation.values import key, order
from dscheck.checker.rules.slot import NOT_VIEWED, Function, Observation, Observe

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.rules.slot_table import Slots


Effects = tuple[list[tuple[int, int]], list[int]]
"""(slot, code of the new value) pairs, and the ids of the blind updates, in order."""
NamedUpdate = tuple[Hashable, Function]
"""A blind update: its name, and the function from the value before to the value after."""


class SlotRun(Run):
    """Access to the variables and collections of one encoded state. Reads see the run's own writes.

    A blind update stays pending until the run reads that place; then it is applied to the observed value, and
    becomes a write.
    """

    layout: Layout

    def __init__(self, layout: Layout, slots: Slots, observe: Observe) -> None:
        self.path: list[tuple[int, int]] = []
        """The `Footprint.path` so far."""
        self.new_list_views = 0
        """The number of views of lists that this run has created, for the estimate of its cost.

        A new view is evaluated on every value that its list has had.
        """
        self.listings = 0
        """How often it has listed the members of a collection, for the same estimate."""
        self.layout, self._slots, self._observe_state = layout, slots, observe
        self.splits = slots.splits
        self._results: dict[int, int] = {}
        self._written: dict[Place, Any] = {}
        self._pending: dict[Place, list[NamedUpdate]] = {}
        """The blind updates of each place that the run has not read or written, in order."""

    # -- variables

    def read(self, place: Place) -> Any:
        if place not in self._written:
            slot = self._slots[place]
            value = slot.values[self._observe(slot.observation)]
            if place not in self._pending:
                return value
            self._written[place] = _fold(value, self._pending.pop(place))
        return self._written[place]

    def write(self, place: Place, value: Hashable) -> None:
        self._pending.pop(place, None)
        self._written[place] = value

    def view(self, place: Place, name: Hashable, function: Function) -> Any:
        """Return ``function(value)`` for the current value of `place`, and observe only that result.

        The state does not have the pending updates yet, so they become part of the view. After
        `log.append(1)`, `len(log)` observes the view "append 1, then len" of the old list, and the append
        stays pending. If the run knows the value already, nothing is observed.
        """
        if self._is_known(place):
            return function(self.read(place))
        if updates := self._pending.get(place):
            name, function = (name, *(update_name for update_name, _ in updates)), _compose(updates, function)
        slot = self._slots[place]
        if type(slot.values[0]) is Items and not slot.has_view(name):
            self.new_list_views += 1
        view = slot.view(name, function)
        result = view.outputs.values[self._observe(view.observation)]
        # To save time, a slot with very many values does not apply its views to the newest ones, and gives
        # NOT_VIEWED. The run then observes the whole old value. `function` includes the pending updates.
        return function(self._read_original(place)) if result is NOT_VIEWED else result

    def operate(self, place: Place, name: Hashable, function: Function) -> None:
        """Replace the value by ``function(value)``: at once if the value is known, and else blindly."""
        if self._is_known(place):
            self.write(place, function(self.read(place)))
        else:
            self._pending.setdefault(place, []).append((name, function))

    def open_parts(self, place: Place) -> PartBuffer:
        return open_parts(self, place)

    # -- collections

    def contains(self, collection: Collection, element: Hashable) -> bool:
        return bool(self.read(self.layout.member_place(collection, element)))

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self.write(self.layout.member_place(collection, element), member)

    def size(self, collection: Collection) -> int:
        """Return the size, by one observation plus one for each element that this run has changed.

        The observed size is that of the state, before this run. Each changed place corrects it. If the state
        has {a, b}, and the run has added both b and c, then b gives +1 -1, c gives +1, and the size is 3.
        """
        size = self._observe(self._slots.group(collection).size)
        for place in self._touched_in(collection):
            if self.read(place):
                size += 1
            if self._read_original(place):
                size -= 1
        return size

    def members(self, collection: Collection) -> Iterator[Any]:
        """Yield the members in a fixed order.

        If the collection has a `universe`, the list of all possible members, these are tested one at a time.
        A loop that ends early then observes nothing about the later ones. A collection that can hold any
        value has no such list. All its members must be observed and sorted before the first is known.
        """
        if collection.universe is None:
            yield from [place.key for place in self._slots.sort(self.member_places(collection))]
        else:
            places = self.layout.list_universe_places(collection)
            yield from (element for element, place in places if self.read(place))

    def sort_keys(self, collection: Collection, members: Iterator[Any]) -> list[Any]:
        is_sorted = collection.universe is None and not collection.declared_keys
        return list(members) if is_sorted else collection.sort(members)

    def member_places(self, collection: Collection) -> list[Place]:
        places = self._observe_members(collection)
        return _apply_changes(places, self.list_changes(collection))

    def has_written(self, collection: Collection) -> bool:
        return bool(self._touched_in(collection))

    def list_changes(self, collection: Collection) -> dict[Place, bool]:
        """Return the places of a collection that this run has changed, and whether each is a member."""
        return {place: self.view(place, "present", bool) for place in self._touched_in(collection)}

    def list_members(self, collection: Collection, changes: dict[Place, bool]) -> list[Place]:
        """Return the places of the members in the state, with these additions and removals applied.

        `changes` is an earlier result of `list_changes`. A loop takes it at its start, so that the loop's own
        writes do not affect the members that it visits.
        """
        return _apply_changes(self._observe_members(collection), changes)

    # -- effects

    def effects(self) -> Effects:
        """Return the writes and blind updates, in slot order.

        New places get their slots in canonical order. So the numbering is the same in every process, even if
        the model iterates over a built-in set.
        """
        self._split_written()
        if not (touched := self.touched()):
            return [], []
        new = [place for place in touched if not self._slots.has(place)]
        for place in sorted(new, key=_canonical_order) if len(new) > 1 else new:
            self._slots.allocate(place)
        slots = sorted(map(self._slots.__getitem__, touched), key=attrgetter("number"))
        writes = []
        for slot in slots:
            if slot.place in self._written:
                new_index = slot.number_of(self._written[slot.place])
                observed_index = self._results.get(slot.observation.number)
                # If the run has observed this very value, then every state in which the run is reused has
                # it too. The write changes nothing, and is left out.
                if observed_index != new_index:
                    writes.append((slot.number, new_index))
        updates = [(slot.place, *update) for slot in slots for update in self._pending.get(slot.place, ())]
        return writes, [self._slots.operator(*update) for update in updates]

    def _split_written(self) -> None:
        """Turn the writes of split values into those of their parts."""
        if not (self.splits and hasattr(self, "bindings")):  # without them, no method has run
            return
        self._written |= self.bindings.written_parts
        for place in [place for place in self._written if place in self.splits]:
            if key(whole := self._written.pop(place)) != key(self.splits[place].marker):
                for part, value in self.splits[place].split(whole):
                    self._written[part] = represent_stored(self.key_orders, part, value)

    def touched(self) -> list[Place]:
        return [*self._written, *self._pending]

    def preload(self, results: Iterable[tuple[int, int]]) -> None:
        """Supply (number of an observation, result) pairs, which do not become part of `path`.

        A step property is run again from its start whenever it needs the other state. The pairs are what its
        earlier runs have observed, and this run must get past those reads without recording them again.
        """
        self._results.update(results)

    # -- implementation

    def _read_original(self, place: Place) -> Any:
        slot = self._slots[place]
        return slot.values[self._observe(slot.observation)]

    def _observe(self, observation: Observation) -> int:
        number = observation.number
        if (result := self._results.get(number)) is None:
            result = self._results[number] = self._observe_state(observation)
            self.path.append((number, result))
        return result

    def _observe_members(self, collection: Collection) -> list[Place]:
        """Observe "the next member" until there is none.

        Testing only the members known so far would be wrong: the run would then also match a later state that
        has a new member.
        """
        self.listings += 1
        group, places, after = self._slots.group(collection), list[Place](), 0
        while after := self._observe(group.next(after)):
            places.append(group.places[after - 1])
        return places

    def _is_known(self, place: Place) -> bool:
        return place in self._written or self._is_observed(place)

    def _is_observed(self, place: Place) -> bool:
        return self._slots.has(place) and self._slots[place].observation.number in self._results

    def _touched_in(self, collection: Collection) -> list[Place]:
        if not self._written and not self._pending:
            return []
        return self._slots.sort(place for place in self.touched() if collection in self._slots.within(place))


def _apply_changes(places: list[Place], changes: dict[Place, bool]) -> list[Place]:
    if not changes:
        return places
    unchanged = [place for place in places if place not in changes]
    return unchanged + [place for place, is_member in changes.items() if is_member]


def _canonical_order(place: Place) -> tuple[Any, ...]:
    """Return the sort key of a place. `within.key` is the s2 of a member of the set `acks[s2]`."""
    return place.name, order(place.owner), order(place.within and place.within.key), order(place.key)


def _fold(value: Any, updates: Sequence[NamedUpdate]) -> Any:
    for _, function in updates:
        value = function(value)
    return value


def _compose(updates: Sequence[NamedUpdate], function: Function) -> Function:
    updates = tuple(updates)
    return lambda value: function(_fold(value, updates))
