"""`Tie`: one way in which a column's data depend on the operations, and what follows from it."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.histories.alternatives import Change
from dscheck.histories.history import History
from dscheck.histories.sources.column import Codes, Column, Mask
from dscheck.histories.unused_columns.sample import Row
from dscheck.histories.values import NIL

CONCLUSIVE: Final = 1e-4
"""If the chance that a pattern is a coincidence is below this, it is a tie whatever the header says."""
SUGGESTIVE: Final = 0.05
"""Below this chance, a pattern is a tie unless the header suggests a harmless column."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Tie:
    phrase: str
    """Completes "the column ...", such as "is filled only for put"."""
    role: str = ""
    """The role of a table that the column may have."""
    example: float | str = ""
    """A cell of the first operation, which distinguishes a start from an end."""
    statuses: str = ""
    """The value of the option `outcomes` under which the column is the outcome."""
    may_hide: bool = True
    """Whether ignoring the column may hide a violation."""
    cleared_by: Change | None = None
    """The column hides nothing if the history also passes under this reading."""
    explained_by: Change | None = None
    """The column explains a violation if this reading has none."""
    affected: Mask | None = None
    """The operations whose meaning it may change in an unknown way. A violation on their keys is in doubt."""


def format_functions(rows: Iterable[Row]) -> str:
    return join_with_and(sorted({row.call.function for row in rows}))


def estimate_chance(hits: int, expected: float, trials: int) -> float:
    """Bound the probability of so many hits by coincidence (Chernoff)."""
    if hits <= expected:
        return 1.0
    rate, usual = hits / trials, max(expected / trials, 1e-9)
    divergence = rate * math.log(rate / usual)
    if hits < trials:
        divergence += (1 - rate) * math.log((1 - rate) / (1 - usual))
    return math.exp(-trials * divergence)


def empty_results(rows: Mask, history: History) -> History:
    """The reading in which these reads found nothing."""
    return replace(history, result=np.where(rows, NIL, history.result))


def set_amounts(rows: Mask, column: Column, codes: Codes, history: History) -> History:
    """The reading in which the column's integers are the arguments of these operations."""
    is_integer, integers = column.distinct_integers()
    rows = (
        rows & is_integer[codes] & (np.abs(integers[codes]) < 2**60)
    )  # such an integer is its own value code
    return replace(history, argument=np.where(rows, integers[codes], history.argument))


def split_keys(column: Column, codes: Codes, history: History) -> History:
    """Give each combination of a key and a cell its own key, written as cell/key."""
    keys, key_numbers = np.unique(history.key, return_inverse=True)
    # each pair of a cell and a key is packed into one integer
    pairs, numbers = np.unique(codes.astype(np.int64) * len(keys) + key_numbers, return_inverse=True)
    values = history.values
    names = (
        f"{column.distinct[pair // len(keys)]}/{values.value(int(keys[pair % len(keys)]))}"
        for pair in pairs.tolist()
    )
    return replace(history, key=np.array([values.code(name) for name in names], np.int64)[numbers])
