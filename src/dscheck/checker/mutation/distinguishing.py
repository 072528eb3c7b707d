"""Describes a state that a mutant has lost by a few statements, such as "s1.term is 2"."""

from collections import Counter
from collections.abc import Collection, Hashable, Sequence
from itertools import chain
from typing import NamedTuple

from dscheck.checker.mutation.state_keys import Cell, StateKey


class _Statement(NamedTuple):
    """A claim about a state: it has cell `number` or, with `is_default`, that part has its default value."""

    is_default: bool
    text: str
    number: int


def distinguish(lost: StateKey, others: Collection[StateKey], cells: Sequence[Cell]) -> tuple[str, ...]:
    """Return a few statements that together are true of `lost`, and of none of the `others`.

    They are chosen greedily: each rules out as many of the remaining states as possible. The result is empty
    if some state differs from `lost` only in a monitor or a view, which have no text.

    Suppose that x and y have the default 0, `lost` has x = 1, and the others have (x = 1, y = 2) and (x = 2).
    "x is 1" rules out the second, and "y is 0" then rules out the first.
    """
    lost_parts = {cells[number].part for number in lost}
    statements = []
    while others:
        counts = Counter(chain.from_iterable(others))
        # For each statement that is true of `lost`, count the other states of which it is true as well.
        remaining = {_Statement(False, cells[number].text, number): counts[number] for number in lost}
        # A part that `lost` lacks has its default value there. The statement of that is true of all the
        # others, except those that have some cell for the part.
        absent: dict[Hashable, _Statement] = {}
        for number, count in counts.items():
            if (cell := cells[number]).part not in lost_parts:
                statement = absent.setdefault(cell.part, _Statement(True, cell.default_text, number))
                remaining[statement] = remaining.get(statement, len(others)) - count
        # Ties go by the text, since the numbers depend on the mutants that this process has checked before.
        options = [(count, claim) for claim, count in remaining.items() if claim.text and count < len(others)]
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
