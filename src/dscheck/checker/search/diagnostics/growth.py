"""Heuristic detection of unbounded variables, for a search that stopped at a limit.

An unbounded counter makes the state space infinite, which is a common modelling mistake. Its values keep
growing in the last BFS levels, whereas those of a large but finite model level off.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Sized
from dataclasses import fields, is_dataclass
from enum import Flag
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final, TypeVar

from dscheck.checker.notation.messages import Message
from dscheck.checker.rules.networks import Queue

if TYPE_CHECKING:
    from dscheck._engine import Search
    from dscheck.checker.notation.run import Place
    from dscheck.checker.rules.system import System

T = TypeVar("T")

_MIN_SUSPECT_SIZE: Final = 10
"""Sizes up to this are never reported, nor sizes up to the largest parameter, which may be their bound."""
_MAX_EARLY_STATES: Final = 2_000
_MAX_SAMPLE_SIZE: Final = 500
"""At most this many values of a variable, or members of a set, are measured."""


def find_growing(system: System, search: Search, levels: Sequence[int]) -> tuple[str, ...]:
    """Return the variables, or else the messages, whose late growth is at least half their early growth."""
    level, count = _find_early_levels(levels)
    if level == 0:
        return ()
    early_maxima = [max(numbers) for numbers in zip(*map(search.state, range(count)), strict=True)]
    numbers = [value for value in system.model.params.values() if type(value) is int]
    limit = max([_MIN_SUSPECT_SIZE, *numbers])
    late_levels = len(levels) - 1 - level

    def is_growing(places: Sequence[Place]) -> bool:
        sizes = [_measure_place(system, place, early_maxima) for place in _sample(places)]
        first, early, late = (max(column) for column in zip(*sizes, strict=True))
        early_rate, late_rate = (early - first) / level, (late - early) / late_levels
        return bool(late > limit and early_rate > 0 and late_rate >= early_rate / 2)

    for groups in (_group_variables(system), _group_messages(system)):
        names = tuple(name for name, places in groups.items() if is_growing(places))
        if names:
            return names
    return ()


def find_outgrown(system: System, original: System) -> tuple[str, ...]:
    """Return the variables, or else the messages, that have grown well beyond their sizes in another search.

    A list whose items vary fills the state limit long before it is large enough for `find_growing`.
    """
    for group in (_group_variables, _group_messages):
        limits = {name: _measure_largest(original, places) for name, places in group(original).items()}
        sizes = {name: _measure_largest(system, places) for name, places in group(system).items()}
        if names := tuple(name for name, size in sizes.items() if size > limits.get(name, size) + 1):
            return names
    return ()


def _measure_largest(system: System, places: Sequence[Place]) -> int:
    sizes = (_measure_place(system, place, ()) for place in _sample(places))
    return max(overall for _, _, overall in sizes)


def _find_early_levels(levels: Sequence[int]) -> tuple[int, int]:
    """Return the last BFS level that counts as early, and the number of states up to it.

    The early levels lie in the first three quarters of all levels, and have at most `_MAX_EARLY_STATES`
    states together.
    """
    counts = list(accumulate(levels))
    candidates = [
        (level, count)
        for level, count in enumerate(counts[: len(counts) * 3 // 4])
        if count <= _MAX_EARLY_STATES
    ]
    return candidates[-1] if candidates else (0, 0)


def _group_variables(system: System) -> dict[str, list[Place]]:
    """Return the places of each variable, by name."""
    groups: dict[str, list[Place]] = {}
    for place in system.encoding.places():
        if system.encoding.slots.has(place):
            groups.setdefault(place.variable, []).append(place)
    return groups


def _group_messages(system: System) -> dict[str, list[Place]]:
    """Return the places of each message class, and of the channels."""
    groups: dict[str, list[Place]] = {}
    for place in system.encoding.network.places():
        is_message = isinstance(place.key, Message)
        name = f"the {type(place.key).__name__} messages" if is_message else "the channels"
        groups.setdefault(name, []).append(place)
    return groups


def _measure_place(system: System, place: Place, early_maxima: Sequence[int]) -> tuple[int, int, int]:
    """Return the initial size of a place's value, its largest size in the early levels, and overall.

    This relies on values being numbered in order of appearance.
    """
    slot = system.encoding.slots[place]
    early = early_maxima[slot.number] if slot.number < len(early_maxima) else 0
    key_size = _measure(place.key) if place.within or isinstance(place.key, Message) else 0
    initial_size, early_size, final_size = (
        max(max(_measure(value), key_size if value else 0) for value in _sample(values))
        for values in (slot.values[:1], slot.values[: early + 1], slot.values)
    )
    return initial_size, early_size, final_size


def _measure(value: Any) -> int:
    """Return the largest number or length in a value."""
    if isinstance(value, bool | Flag):  # iterating over a flag yields the flag itself
        return 0
    if isinstance(value, int):
        return abs(value)
    if isinstance(value, str | bytes):
        return len(value)
    if isinstance(value, Queue):  # the other messages are measured when they are the head
        return max(len(value), _measure(value.head))
    if isinstance(value, Sized) and isinstance(value, Iterable):
        return max([len(value), *map(_measure, value)])
    if is_dataclass(value):
        return max((_measure(getattr(value, field.name)) for field in fields(value)), default=0)
    return 0


def _sample(items: Sequence[T]) -> Sequence[T]:
    """Return evenly spaced items, including the last."""
    stride = len(items) // _MAX_SAMPLE_SIZE + 1
    return items[::-stride]
