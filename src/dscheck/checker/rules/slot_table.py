"""The slot table of one model: it maps the places of the model's state to the engine's state slots.

A place is first declared, with the value that has code 0. It gets its slot when it is first used:

>>> slots, term = Slots(Rules()), Place(None, "term")
>>> slots.declare(term, zero=0)
>>> slots.encode({term: 7})
[1]
>>> slots.value(term, [1]), slots.value(term, [])
(7, 0)

A place is a member of its collections while its slot is not 0.
"""

from collections.abc import Callable, Hashable, Iterable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from dscheck._engine import Rules
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.values import order
from dscheck.checker.rules.slot import (
    Function,
    Group,
    Numbering,
    Slot,
    State,
    Update,
    Values,
    number_at,
    pad_state,
)

if TYPE_CHECKING:
    from dscheck.checker.notation.shapes import Split
    from dscheck.checker.rules.filters.conditions import Filter


class _KeyOrders(dict[Place, tuple[Any, ...]]):
    def __missing__(self, place: Place) -> tuple[Any, ...]:
        self[place] = result = order(place.key)
        return result


class _Declaration(NamedTuple):
    zero: Hashable
    collections: list[Collection]
    """The place is a member of these while it has another value."""


class _Declarations(dict[Place, _Declaration]):
    def __missing__(self, place: Place) -> _Declaration:
        """Declare a member of a set or dict. Its value 0 is absence, since groups count non-zero slots."""
        if place.within is None:
            raise KeyError(place)
        self[place] = declaration = _Declaration(place.within.absent, [place.within])
        return declaration


class Slots:
    def __init__(self, rules: Rules) -> None:
        self._rules = rules
        self.splits: dict[Place, Split] = {}
        self.on_allocation: Callable[[Slot], None] | None = None
        self._declared = _Declarations()
        self._adopted: dict[Place, Values] = {}
        self._slots: dict[Place, Slot] = {}
        self._by_number: list[Slot] = []
        self._groups: dict[Collection, Group] = {}
        self._operators: dict[tuple[Place, Hashable], int] = {}
        self._updates: dict[int, tuple[Slot, Function]] = {}
        self._observed: dict[int, Slot | Group] = {}
        """A cache: the slot or group that each observation reads, by its number."""
        self._cached_slots = 0
        """The number of slots that `_observed` has seen."""
        self._key_orders = _KeyOrders()
        self._selections: dict[Collection, dict[Hashable, Collection]] = {}
        """The results of `select` for each collection, by the identity of the filter."""
        self.selected: dict[Collection, tuple[Collection, Filter]] = {}
        """The arguments of `select` for each of its results."""

    def declare(self, place: Place, zero: Hashable, within: Collection | None = None) -> None:
        """Declare the value code 0 of `place`, and the collection that it is in when it is not 0."""
        if place not in self._declared:
            self._declared[place] = _Declaration(zero, [] if within is None else [within])

    def join(self, place: Place, within: Collection) -> None:
        self._declared[place].collections.append(within)
        if place in self._slots:
            self._join_groups(self._slots[place], within)

    def adopt(self, place: Place, values: Values) -> None:
        """Declare a place whose values already have their own numbering, as the states of a monitor do."""
        self._declared[place] = _Declaration(values.values[0], [])
        self._adopted[place] = values

    def within(self, place: Place) -> list[Collection]:
        return self._declared[place].collections

    def has(self, place: Place) -> bool:
        """Return whether `place` has a slot; if not, it holds its value code 0 in every state."""
        return place in self._slots

    def count_values(self) -> int:
        """Return the number of values that the slots have had so far, in sum."""
        return sum(len(slot.values) for slot in self._slots.values())

    def __getitem__(self, place: Place) -> Slot:
        return self._slots.get(place) or self.allocate(place)

    def allocate(self, place: Place) -> Slot:
        """Allocate the next slot for a declared place that has none."""
        zero, within = self._declared[place]
        # The slot of a set's member holds only False or True, so the engine needs no room for more values.
        is_membership = bool(within) and zero is False
        values = self._adopted.get(place) or Numbering(zero)
        self._slots[place] = slot = Slot(self._rules, place, values, boolean=is_membership)
        self._by_number.append(slot)
        for collection in within:
            self._join_groups(slot, collection)
        if self.on_allocation is not None:
            self.on_allocation(slot)
        return slot

    def _join_groups(self, slot: Slot, collection: Collection) -> None:
        self.group(collection).join(slot)
        for selection in self._selections.get(collection, {}).values():
            _, element_filter = self.selected[selection]
            if element_filter.keeps(slot.place.key):
                self._groups[selection].join(slot)

    def select(self, collection: Collection, element_filter: Filter) -> Collection:
        """Return the part of a collection that a loop's filter keeps; slots allocated later join it too.

        For `for m in self.sent if m.term == 2`, this *selection* is a new collection with only the places of
        the messages of term 2. A loop over it does not read the other slots. The filter tests a place's
        `key`, which is the element itself, so its result is the same in every state. Filters with equal
        `identity` keep the same elements, and share one selection.
        """
        selections = self._selections.setdefault(collection, {})
        if (selection := selections.get(element_filter.identity)) is None:
            places = [place for place in self.group(collection).places if element_filter.keeps(place.key)]
            selection = Collection(collection.owner, collection.name, None, collection.key)
            group = self.group(selection)
            for place in places:
                group.join(self._slots[place])
            self.selected[selection] = collection, element_filter
            selections[element_filter.identity] = selection
        return selection

    def sort(self, places: Iterable[Place]) -> list[Place]:
        return sorted(places, key=self._key_orders.__getitem__)

    def rank_members(self, group: Group, collection: Collection) -> None:
        """Give the engine the order in which a collection lists the places of a group, for member choices."""
        if group.ranked_count == len(group.places):
            return
        group.ranked_count, places = len(group.places), self.sort(group.places)
        if listed := collection.universe or collection.declared_keys:
            positions = {member: position for position, member in enumerate(listed)}
            places.sort(key=lambda place: positions.get(place.key, len(listed)))
        ranks = {place: rank for rank, place in enumerate(places)}
        self._rules.rank_members(group.number, [ranks[place] for place in group.places])

    def all(self, start: int = 0) -> list[Slot]:
        """Return the slots from this number on."""
        return self._by_number[start:]

    def groups(self) -> list[tuple[Collection, Group]]:
        return list(self._groups.items())

    def group(self, collection: Collection) -> Group:
        if collection not in self._groups:
            self._groups[collection] = Group(self._rules)
        return self._groups[collection]

    def list_members(self, collection: Collection, state: State) -> list[Place]:
        """Return the places of the members in a state, without creating the group of the collection."""
        if (group := self._groups.get(collection)) is None:
            return []
        return [group.places[position - 1] for position in group.list_positions(state)]

    def operator(self, place: Place, name: Hashable, function: Function) -> int:
        """Return the engine's number of a blind update. Equal names at one place must be equal functions."""
        if (place, name) not in self._operators:
            number = self._rules.add_operator(self[place].number)
            self._operators[place, name], self._updates[number] = number, (self[place], function)
        return self._operators[place, name]

    def define(self, operator: int, before: Sequence[int]) -> None:
        """Extend the engine's table of `operator` to the given value codes.

        The table is filled on demand. If a slot has the values `()` and `(1,)`, then "append 1" maps number 0
        to 1. For number 1, it gives the new value `(1, 1)`, which gets number 2.
        """
        slot, function = self._updates[operator]
        # `grow` reports the values that the `Update` has added.
        if isinstance(function, Update):
            after = function.apply_to_numbers(before)
            slot.grow()
        else:
            after = slot.numbers_of([function(slot.values[value]) for value in before])
        self._rules.define_operator(operator, list(zip(before, after, strict=True)))

    def describe(self, observation: int) -> str:
        for place, slot in self._slots.items():
            if observation in slot.observations():
                return str(place)
        return next(
            f"the members of {collection}"
            for collection, group in self._groups.items()
            if observation in group.observations()
        )

    def find_subject(self, observation: int) -> Slot | Group:
        if observation not in self._observed:
            self._cache_observations([*self._by_number[self._cached_slots :], *self._groups.values()])
            self._cached_slots = len(self._by_number)
        if observation not in self._observed:  # it is a new view of an earlier slot
            self._cache_observations(self._by_number)
        return self._observed[observation]

    def _cache_observations(self, subjects: Iterable[Slot | Group]) -> None:
        self._observed |= {number: subject for subject in subjects for number in subject.observations()}

    def observed_slots(self, observation: int) -> Iterable[int]:
        subject = self.find_subject(observation)
        return subject.slots if isinstance(subject, Group) else (subject.number,)

    def updated_slot(self, operator: int) -> int:
        slot, _ = self._updates[operator]
        return slot.number

    def updated_place(self, operator: int) -> Place:
        slot, _ = self._updates[operator]
        return slot.place

    def apply(self, state: State, writes: list[tuple[int, int]], operators: list[int]) -> list[int]:
        """Return the state after `writes`, which are (slot, value code) pairs, and the blind updates."""
        after = pad_state(state, len(self._slots))
        for slot, number in writes:
            after[slot] = number
        for operator in operators:
            updated, function = self._updates[operator]
            after[updated.number] = updated.number_of(function(updated.values[after[updated.number]]))
        return after

    def list_slots(self, place: Place) -> list[Slot]:
        """Return the slot of a place, and those of its parts if it is split."""
        return [self[one] for one in (place, *(self.splits[place].parts if place in self.splits else ()))]

    def value(self, place: Place, state: State) -> Any:
        if split := self.splits.get(place):
            return split.join([self.read(part, state) for part in split.parts])
        return self.read(place, state)

    def read(self, place: Place, state: State) -> Any:
        """Like `value`, but a split place gives its marker."""
        slot = self._slots.get(place)
        return self.decode(place, 0 if slot is None else number_at(state, slot.number))

    def decode(self, place: Place, number: int) -> Any:
        return self._slots[place].values[number] if place in self._slots else self._declared[place].zero

    def encode(self, values: dict[Place, Any]) -> list[int]:
        numbers = {self[place].number: self[place].number_of(value) for place, value in values.items()}
        return [numbers.get(slot, 0) for slot in range(len(self._slots))]
