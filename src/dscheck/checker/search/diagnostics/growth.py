"""Heuristic detection of unbounded variables, for a search that stopped at a limit.

An unbounded counter makes the state space infinite, which is a common modelling mistake. Its values keep
growing in the last levels of a breadth-first search, whereas those of a large but finite model level off.

For example, a search stops at depth 40, and a counter went from 0 to 15 in the first 30 levels: 0.5 a level.
If it has reached 20 at the end, it has kept that rate, and is reported. If it has reached only 16, it is not.
The *size* of a value is the largest number or length in it.
"""

from collections.abc import Iterable, Sequence, Sized
from dataclasses import fields, is_dataclass
from enum import Flag
from fractions import Fraction
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck._engine import Packed, Search, list_children
from dscheck.checker.notation.classes import is_record
from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.object_graph import walk_state
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.rules.networks import Queue
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.native.states import NativeStates
    from dscheck.checker.rules.system import System


_MAX_IGNORED_SIZE: Final = 10
"""Sizes up to this are never reported, nor sizes up to the largest parameter, which may be their bound."""
_MAX_EARLY_STATES: Final = 2_000
_MAX_SAMPLE_SIZE: Final = 500
"""At most this many values of a variable, or members of a set, are measured."""
_MAX_SAMPLED_GRAPHS: Final = 32
"""The same for values with objects, such as those of coroutines, which take a hundred times as long."""
_GRACE_SECONDS: Final = 1.0
"""How long it may go on after the time limit, which is often what has stopped the search."""


class _Sizes(NamedTuple):
    """The size of a place's first value, its largest size in the early levels, and that in all levels."""

    initial: int
    early: int
    overall: int


def find_growing(
    system: System, search: Search | NativeStates, levels: Sequence[int], seconds_left: float | None = None
) -> tuple[str, ...]:
    """Return the variables, or else the messages, that grow at least half as fast late as early.

    `levels` has the number of states at each depth. If the time runs out, it returns those found so far.
    """
    budget = Budget(Limits(seconds=None if seconds_left is None else seconds_left + _GRACE_SECONDS))
    early_depth, early_states = _find_early_levels(levels)
    if early_depth == 0:
        return ()
    early_maxima = _list_highest_codes(search, early_states)
    parameters = [value for value in system.model.params.values() if type(value) is int]
    limit = max([_MAX_IGNORED_SIZE, *parameters])
    late_levels = len(levels) - 1 - early_depth

    def is_growing(places: Sequence[Place]) -> bool:
        try:
            sizes = [_measure_place(system, place, early_maxima, budget) for place in _sample(places)]
        except TimeoutError:
            return False
        initial, early, overall = (max(column) for column in zip(*sizes, strict=True))
        # A float would overflow if the variable doubles.
        early_rate, late_rate = Fraction(early - initial, early_depth), Fraction(overall - early, late_levels)
        return bool(overall > limit and early_rate > 0 and late_rate >= early_rate / 2)

    for groups in (_group_variables(system), _group_messages(system)):
        names = tuple(name for name, places in groups.items() if is_growing(places))
        if names:
            return names
    return ()


def _list_highest_codes(search: Search | NativeStates, count: int) -> list[int]:
    """Return, for each state slot, the highest value code in the first states."""
    if isinstance(search, Search):
        return [max(numbers) for numbers in zip(*map(search.state, range(count)), strict=True)]
    return search.list_highest_codes(count)


def find_outgrown(system: System, original: System) -> tuple[str, ...]:
    """Return the variables, or else the messages, that are at least 2 larger than in another search.

    `mutate` compares a mutant with its `original` in this way. `find_growing` would miss a list whose items
    vary: it has so many values of each length that the search reaches its state limit while the list is still
    short.
    """
    for group in (_group_variables, _group_messages):
        limits = {name: _measure_largest(original, places) for name, places in group(original).items()}
        sizes = {name: _measure_largest(system, places) for name, places in group(system).items()}
        if names := tuple(name for name, size in sizes.items() if size > limits.get(name, size) + 1):
            return names
    return ()


def _measure_largest(system: System, places: Sequence[Place]) -> int:
    return max(_measure_place(system, place, (), Budget(Limits())).overall for place in _sample(places))


def _find_early_levels(levels: Sequence[int]) -> tuple[int, int]:
    """Return the last level that counts as early, and the number of states up to it."""
    counts = list(accumulate(levels))
    candidates = [
        (level, count)
        for level, count in enumerate(counts[: len(counts) * 3 // 4])
        if count <= _MAX_EARLY_STATES
    ]
    return candidates[-1] if candidates else (0, 0)


def _group_variables(system: System) -> dict[str, list[Place]]:
    groups: dict[str, list[Place]] = {}
    for place in system.encoding.places():
        if system.encoding.slots.has(place):
            slots = system.encoding.slots.list_slots(place)
            groups.setdefault(place.variable, []).extend(slot.place for slot in slots)
    return groups


def _group_messages(system: System) -> dict[str, list[Place]]:
    groups: dict[str, list[Place]] = {}
    for place in system.encoding.network.places():
        is_message = isinstance(place.key, Message)
        name = f"the {type(place.key).__name__} messages" if is_message else "the channels"
        groups.setdefault(name, []).append(place)
    return groups


def _measure_place(system: System, place: Place, early_maxima: Sequence[int], budget: Budget) -> _Sizes:
    """Value codes are given in order of appearance, so the early values of a state slot are a prefix of its
    values.

    With the values [0, 3, 7, 12] and the early maximum 2, the sizes are (0, 7, 12).
    """
    slot = system.encoding.slots[place]
    last_early = early_maxima[slot.number] if slot.number < len(early_maxima) else 0
    # For a member of a set or dict (`within`), or a message, the key is content too. It counts only with a
    # true value, which means that it is present.
    key_size = _measure(place.key) if place.within or isinstance(place.key, Message) else 0

    sample_size = _MAX_SAMPLED_GRAPHS if _has_objects(slot.values[-1]) else _MAX_SAMPLE_SIZE

    def find_largest(values: Sequence[Any]) -> int:
        largest = 0
        for value in _sample(values, sample_size):
            if budget.is_expired:
                raise TimeoutError
            largest = max(largest, _measure(value), key_size if value else 0)
        return largest

    values = slot.values
    return _Sizes(find_largest(values[:1]), find_largest(values[: last_early + 1]), find_largest(values))


def _has_objects(value: Any) -> bool:
    return type(value) is Packed and value.has_objects


def _measure(value: Any) -> int:
    if _has_objects(value):
        return _measure_objects(value.thaw())
    if isinstance(value, Message) and value._packed is not None and value._packed.has_objects:
        return _measure_objects(value)
    value = unpack(value)
    if isinstance(value, bool | Flag):  # iterating over a flag yields the flag itself
        return 0
    if isinstance(value, int):
        return abs(value)
    if isinstance(value, str | bytes):
        return len(value)
    if isinstance(value, Queue):  # a channel; its other messages are measured when they are the head
        return max(len(value), _measure(value.head))
    if isinstance(value, Sized) and isinstance(value, Iterable):
        return max([len(value), *map(_measure, value)])
    if is_dataclass(value):
        return max((_measure(getattr(value, field.name)) for field in fields(value)), default=0)
    return 0


def _measure_objects(root: object) -> int:
    """Like `_measure`, for objects that may refer to each other. It runs no code of their classes."""
    sizes = [0]
    for _, part in walk_state(root):
        if find_singleton(id(part)) is None:
            children = list_children(part)
            sizes += [abs(child) for child in children if type(child) is int]
            sizes.append(0 if is_record(part) else len(children))
    return max(sizes)


def _sample[T](items: Sequence[T], size: int = _MAX_SAMPLE_SIZE) -> Sequence[T]:
    """Return evenly spaced items, including the last."""
    stride = len(items) // size + 1
    return items[::-stride]
