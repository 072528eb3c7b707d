"""A short description of a state that a mutant has lost: the values that none of its states has together."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Hashable, Sequence
from itertools import chain
from typing import Any, NamedTuple

from dscheck.checker.notation.messages import Message, format_route
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.fifo import Queue

StateKey = tuple[int, ...]
"""A state as the sorted numbers of its cells, without default values."""


class Cell(NamedTuple):
    """One value of one part of the state, in the terms of the model."""

    part: Hashable
    """Identifies the variable, set member, message, channel, monitor or view, in all searches."""
    text: str
    """The statement that the part has this value; empty for a monitor or a view."""
    default_text: str
    """The statement that it has its default value."""


def describe_value(place: Place, value: Any, *, is_network: bool) -> str:
    """Return the statement that a place has a value."""
    if isinstance(value, Queue):
        return f"{format_route(*place.key)} holds {format_value(list(value))}"  # type: ignore[misc]
    if is_network and isinstance(place.key, Message):
        copies = f" {value} times" if value > 1 else ""
        return f"{place.key!r} is {'' if value else 'not '}in flight{copies}"
    if place.within is not None:
        return f"{place.within} {'has' if value else 'lacks'} {format_value(place.key)}"
    return f"{place} is {format_value(value)}"


def distinguish(lost: StateKey, others: Collection[StateKey], cells: Sequence[Cell]) -> tuple[str, ...]:
    """Return a few statements about a state that are not all true of any other; none if that takes a monitor.

    Each statement is the one that leaves the fewest of the other states.
    """
    own = {cells[number].part: number for number in lost}
    statements = []
    while others:
        counts = Counter(chain.from_iterable(others))
        options = {number: counts[number] for number in lost}
        absent: dict[Hashable, int] = {}
        for number in sorted(counts):
            if cells[number].part not in own:
                first = absent.setdefault(cells[number].part, number)
                options[first] = options.get(first, len(others)) - counts[number]
        best = min(
            (number for number in options if cells[number].text), key=options.__getitem__, default=None
        )
        if best is None or options[best] == len(others):
            return ()
        cell = cells[best]
        if cell.part in own:
            statements.append(cell.text)
            others = [other for other in others if best in other]
        else:
            statements.append(cell.default_text)
            others = [other for other in others if all(cells[number].part != cell.part for number in other)]
    return tuple(statements)
