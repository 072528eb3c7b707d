"""State slots, and the observations of them that a decision tree can branch on.

A slot's values get their codes in order of appearance:

>>> roles = Numbering("follower")
>>> roles.number("leader"), roles.number("follower")
(1, 0)

Every state holds code 0 in a slot that is added later, so adding slots does not change states:

>>> is_same_state([1, 2], [1, 2, 0])
True

The result of an observation is a small integer too. It is one of these:

* the value code in a slot;
* the result of a `View`, which the engine has as a table;
* the size or the next member of a `Group`.

The classes here report each new value and view result to the engine.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import compress, count, repeat
from operator import is_
from typing import TYPE_CHECKING, Any, Final, Protocol

from dscheck._engine import Rules
from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import key

if TYPE_CHECKING:
    from dscheck._engine import Step as EngineStep

State = Sequence[int]
"""The value code of each slot; slots beyond its end hold 0."""

Function = Callable[[Any], Hashable]

NOT_VIEWED: Final = ComparedByIdentity()
"""The result of every view for the values from `Slot.view_limit` on.

A tracked run that gets it reads the slot's value instead, and applies the view's function itself.
"""
_NOT_VIEWED_KEY: Final = key(NOT_VIEWED)
_MAX_VIEW_RESULTS: Final = 10_000
"""See `Slot.number_directly`: the limit for the number of a slot's values times that of its views."""
_VALUE_BYTES: Final = 400
"""A typical value with its key."""
_POINTER_BYTES: Final = 8


def trim_state(state: State) -> tuple[int, ...]:
    end = len(state)
    while end and not state[end - 1]:
        end -= 1
    return tuple(state[:end])


def pad_state(state: State, slots: int) -> list[int]:
    return [*state, *[0] * (slots - len(state))]


def state_at(path: Sequence[EngineStep], index: int) -> list[int]:
    """Return the state after a step of a path through the state graph.

    Each entry has the step's decision tree, its choices and the state. Entry 0 has only the first state.
    """
    _tree, _picks, state = path[index]
    return state


def is_same_state(first: State, second: State) -> bool:
    return trim_state(first) == trim_state(second)


def number_at(state: State, slot: int) -> int:
    """Return the value code in a slot, which may have been added after the state was encoded."""
    return state[slot] if slot < len(state) else 0


@dataclass(frozen=True, slots=True)
class Observation:
    """A function of the state that a decision tree can branch on, with the engine's number for it."""

    number: int
    evaluate: Callable[[State], int]
    subject: Slot | View | Group
    """What is observed: a slot's value, a view's result, or a group's size or next member."""
    after: int | None = None
    """For a next member: the position at which the search starts. See `Group.next`."""


Observe = Callable[[Observation], int]
"""Supplies the result of an observation."""


class Update(ABC):
    """A change such as `log.append(x)`, which a method makes without observing the old value.

    One branch of a decision tree then serves all old values, and the engine only needs the new number for
    each old one.
    """

    @abstractmethod
    def __call__(self, value: Any) -> Hashable:
        """Return the value after the update."""

    @abstractmethod
    def apply_to_numbers(self, before: Sequence[int]) -> list[int]:
        """Return the number of each value after the update."""


class Values(Protocol):
    values: list[Any]

    def number(self, value: Any) -> int:
        """Return the number of a value, interning it if it is new."""


class EngineValues(Protocol):
    """The values that compiled runs have added to a slot. The engine has them in a more compact form."""

    def convert(self, number: int) -> Any: ...

    def find(self, value: Hashable) -> int | None:
        """Return the number of a value, if the engine has it."""

    def cover(self) -> Iterable[int]:
        """Return the numbers of some values that together have every part that any has."""


class _Values(list[Any]):
    """The values of a `Numbering`. It can become a `SlotValues`, which a built-in list could not."""

    engine: EngineValues | None = None


class SlotValues(_Values):
    """Values of which the engine has some. For each of those, the list has itself as a placeholder."""

    engine: EngineValues

    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, slice):
            return list(map(self._read, range(len(self))[index]))
        self[index] = value = self._read(index)
        return value

    def __iter__(self) -> Iterator[Any]:
        return map(self._read, range(len(self)))

    def _read(self, number: int) -> Any:
        value = list.__getitem__(self, number)
        return self.engine.convert(number % len(self)) if value is self else value


class Numbering:
    def __init__(self, *values: Hashable) -> None:
        self._values = _Values()
        self.values: list[Any] = self._values
        self._numbers: dict[Hashable, int] = {}
        for value in values:
            self.number(value)

    def number(self, value: Hashable, known_key: Hashable = None) -> int:
        """Return the number of a value, interning it if it is new.

        Values are identified by `key(value)`, which differs for 1 and True. `known_key` saves computing it.
        """
        count = len(self.values)
        number = self._numbers.setdefault(known_key := known_key or key(value), count)
        if number < count:
            return number
        if (engine := self._values.engine) is not None and (found := engine.find(value)) is not None:
            self._numbers[known_key] = found
            return found
        self.values.append(value)
        return number

    def find(self, value: Hashable) -> int | None:
        number, engine = self._numbers.get(key(value)), self._values.engine
        return engine.find(value) if number is None and engine is not None else number

    def share(self, engine: EngineValues) -> None:
        """Let compiled runs add values."""
        self._values.__class__, self._values.engine = SlotValues, engine


class View:
    """A function of one slot's value, which is observed instead of the value.

    For `len` on a slot with the values (), ("a",) and ("b",), `outputs` numbers the lengths 0 and 1, and
    `results` is [0, 1, 1]. A method that reads only the length then has one branch for the last two values.
    """

    def __init__(self, rules: Rules, slot: Slot, function: Function) -> None:
        self._rules, self.slot, self._function = rules, slot, function
        self._engine_number = rules.add_view(slot.number)
        self.results: list[int] = []
        """The number of the function's result, for each value code of the slot below its `view_limit`."""
        self._size, self._not_viewed = 0, 0
        self.outputs = Numbering()
        self.observation = Observation(
            rules.observe_view(self._engine_number),
            lambda state: self.result(number_at(state, slot.number)),
            self,
        )
        self.extend()

    def extend(self) -> None:
        """Add a result for each new value of the slot: the function's, or NOT_VIEWED from `view_limit` on."""
        values = self.slot.values
        new = [
            self.outputs.number(self._function(value)) for value in values[self._size : self.slot.view_limit]
        ]
        self.results += new
        if missing := len(values) - self._size - len(new):
            self._not_viewed = self.outputs.number(NOT_VIEWED, _NOT_VIEWED_KEY)
        self._size = len(values)
        if missing and not new:
            self._rules.fill_view(self._engine_number, self._not_viewed, missing)
        else:
            self._rules.extend_view(self._engine_number, new + [self._not_viewed] * missing)

    def result(self, number: int) -> int:
        """Return the number of the result for a value code."""
        return self.results[number] if number < len(self.results) else self._not_viewed


class Slot:
    """The engine's slot for one place, with its values and views.

    A `boolean` slot, such as that of a set's member, has at most two values, so it needs no room to grow.
    """

    def __init__(self, rules: Rules, place: Place, values: Values, boolean: bool) -> None:
        self._rules, self.place = rules, place
        self.number = number = rules.add_slot(boolean=boolean)
        self._numbering = values
        self._size = 1
        self._views: dict[Hashable, View] = {}
        self.example: Any = None
        """For a split place: a value that its marker stands for."""
        self.view_limit: int | None = None
        """The number of the first value to which views are not applied; None while they apply to all."""
        self.observation = Observation(
            rules.observe_slot(number), lambda state: state[number] if number < len(state) else 0, self
        )

    @property
    def values(self) -> list[Any]:
        return self._numbering.values

    def number_of(self, value: Hashable) -> int:
        number = self._numbering.number(value)
        self.grow()
        return number

    def find(self, value: Hashable) -> int | None:
        # A monitor's slot has another kind of table.
        assert isinstance(self._numbering, Numbering), "the values of a monitor are not looked up"
        return self._numbering.find(value)

    def numbers_of(self, values: Sequence[Hashable]) -> list[int]:
        numbers = list(map(self._numbering.number, values))
        self.grow()
        return numbers

    def number_directly(self, value: Hashable, value_key: Hashable) -> int:
        """Intern a value that a direct (untracked) run has written; call `grow` afterwards.

        Direct runs can make a new value for each state. Applying every view to each would be slow, so beyond
        a limit, the views give NOT_VIEWED for new values.
        """
        if self.view_limit is None and len(self.values) * len(self._views) > _MAX_VIEW_RESULTS:
            self.view_limit = len(self.values)
        assert isinstance(self._numbering, Numbering), "direct runs write only variables"
        return self._numbering.number(value, value_key)

    def share_values(self, engine: EngineValues) -> None:
        """Let compiled runs add values; call `grow_directly` after they have."""
        assert isinstance(self._numbering, Numbering), "direct runs write only variables"
        self._numbering.share(engine)

    def estimate_bytes(self) -> int:
        """Return about how much memory its values take in Python."""
        in_engine = sum(map(is_, list.__iter__(self.values), repeat(self.values)))
        return _VALUE_BYTES * (len(self.values) - in_engine) + _POINTER_BYTES * in_engine

    def cover_values(self) -> dict[int, Any]:
        """Return its values by number, for a check of their parts.

        Of those that only the engine has, each is left out whose parts all occur in earlier ones.
        """
        if self.example is not None:
            return {len(self.values) - 1: self.example}
        if not isinstance(values := self.values, SlotValues):
            return dict(enumerate(values))
        numbers = {number for number, value in enumerate(list.__iter__(values)) if value is not values}
        return {number: values[number] for number in sorted(numbers.union(values.engine.cover()))}

    def grow_directly(self) -> None:
        """Like `grow`, with the limit of `number_directly`."""
        if self.view_limit is None and self._views:
            limit = max(self._size, _MAX_VIEW_RESULTS // len(self._views) + 1)
            self.view_limit = limit if limit < len(self.values) else None
        self.grow()

    def grow(self) -> None:
        if len(self.values) > self._size:
            self._size = len(self.values)
            self._rules.grow_slot(self.number, self._size)
            for view in self._views.values():
                view.extend()

    def has_view(self, name: Hashable) -> bool:
        return name in self._views

    def view(self, name: Hashable, function: Function) -> View:
        if name not in self._views:
            self._views[name] = View(self._rules, self, function)
        return self._views[name]

    def observations(self) -> set[int]:
        return {self.observation.number, *(view.observation.number for view in self._views.values())}


class Group:
    """The places of one collection, in order of appearance. A place is a member while its slot is not 0."""

    def __init__(self, rules: Rules) -> None:
        self._rules = rules
        self.number = rules.add_group()
        self.places: list[Place] = []
        self.slots: list[int] = []
        self._state_length = 0
        """The length of the shortest state that has all these slots."""
        self.ranked_count = 0
        """The number of places whose order the engine knows."""
        self._next: dict[int, Observation] = {}
        self.size = Observation(
            rules.observe_size(self.number),
            lambda state: len(self.list_positions(state)),
            self,
        )

    def join(self, slot: Slot) -> None:
        self.places.append(slot.place)
        self.slots.append(slot.number)
        self._state_length = max(self._state_length, slot.number + 1)
        self._rules.extend_group(self.number, slot.number)

    def next(self, after: int) -> Observation:
        """Return the observation that finds the first member at position `after` or later.

        Its result is that member's position plus 1, which is the next `after`; or 0 if there is no member.
        If the slots hold 0, 1, 0, 1, then `next(0)` gives 2, `next(2)` gives 4, and `next(4)` gives 0.
        """
        if after not in self._next:
            number = self._rules.observe_next(self.number, after)
            self._next[after] = Observation(number, partial(self._find_member, after), self, after)
        return self._next[after]

    def list_positions(self, state: State) -> list[int]:
        """Return the position of each member, from 1."""
        return list(self._iterate_positions(0, state))

    def _find_member(self, after: int, state: State) -> int:
        return next(self._iterate_positions(after, state), 0)

    def _iterate_positions(self, after: int, state: State) -> Iterator[int]:
        if len(state) < self._state_length:  # the state is older than a slot
            state = pad_state(state, self._state_length)
        return compress(count(after + 1), map(state.__getitem__, self.slots[after:]))

    def observations(self) -> set[int]:
        return {self.size.number, *(observation.number for observation in self._next.values())}
