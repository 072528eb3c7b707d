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


class _Statement(NamedTuple):
    """That a state has a cell, or with `is_default` that the cell's part has its default value."""

    is_default: bool
    text: str
    number: int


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
        remaining = {_Statement(False, cells[number].text, number): counts[number] for number in lost}
        absent: dict[Hashable, _Statement] = {}
        for number, count in counts.items():
            if (cell := cells[number]).part not in own:
                statement = absent.setdefault(cell.part, _Statement(True, cell.default_text, number))
                remaining[statement] = remaining.get(statement, len(others)) - count
        # Ties go by the text, since the numbers depend on the mutants that this process has checked before.
        options = [(count, one) for one, count in remaining.items() if one.text and count < len(others)]
        if not options:
            return ()
        _, best = min(options)
        statements.append(best.text)
        if best.is_default:
            part = cells[best.number].part
            others = [other for other in others if all(cells[number].part != part for number in other)]
        else:
            others = [other for other in others if best.number in other]
    return tuple(statements)
