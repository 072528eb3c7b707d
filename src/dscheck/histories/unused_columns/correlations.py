"""`Correlation`: what a detector reports if the cells of an unused column depend on the operations.

Suppose that an unused column is `Y` on every read that returned a value, and `N` on a few writes. It may be
the outcome, so those writes may have failed. That raises two questions, and each is answered by checking an
alternative reading:

* The history passes. Does the column hide a violation? Not if it also passes with those writes failed. That
  reading is `cleared_by`.
* The history has a violation. Does the column explain it? It may, if the violation is gone once those writes
  are indeterminate. That reading is `explained_by`.

The module also has what several detectors share: a test for coincidence, and changes that make readings.
"""

import math
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.formatting import join_with_and
from dscheck.histories.alternatives import Change
from dscheck.histories.history import History
from dscheck.histories.sources.column import Codes, Column, Mask
from dscheck.histories.unused_columns.sample import Row, Sample
from dscheck.histories.values import NIL

CONCLUSIVE: Final = 1e-4
"""A pattern that is less likely than this to arise by chance counts, whatever the column's header is."""
SUGGESTIVE: Final = 0.05
"""The usual 5 % level. A pattern this unlikely counts, unless the header suggests a harmless column."""
MOST: Final = 0.75
"""The share of the rows that must fit a pattern.

It allows for exceptions: concurrent operations, and the very bugs that the column would show.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Correlation:
    """One reason why an unused column may matter, and how to find out whether it does."""

    phrase: str
    """Completes "the column ...", such as "is filled only for put"."""
    role: str = ""
    """The role that the column may have in a table, such as "outcome". The advice to the user names it."""
    example: float | str = ""
    """For a column of times, its first cell.

    If two columns have times, the one with the earlier cell is suggested as the start of the operations.
    """
    statuses: str = ""
    """For a possible outcome, the meanings of its cells for the option `outcomes`: `n=fail,y=ok`."""
    may_hide: bool = True
    """Whether ignoring the column may hide a violation. If so, "holds" becomes "undecided" unless cleared."""
    cleared_by: Change | None = None
    """The column hides nothing if the history also passes under this reading."""
    explained_by: Change | None = None
    """The column explains a violation if this reading has none."""
    affected: Mask | None = None
    """The operations whose meaning the column may change in an unknown way, so that no reading can be built.

    A violation on their keys makes the verdict undecided.
    """


def format_functions(rows: Iterable[Row]) -> str:
    return join_with_and(sorted({row.call.function for row in rows}))


class Trial(NamedTuple):
    """One test of a pattern. It passes if the cell is among the candidates that the pattern predicts."""

    cell: str
    candidates: set[str]


def estimate_coincidence(trials: Sequence[Trial], sample: Sample) -> float:
    """Bound the chance that as many trials would pass with shuffled cells. Return 1 unless most pass.

    With shuffled cells, a trial passes as often as its candidates occur in the sample. If each of 10 trials
    has one candidate, which fills half of the column, 5 are `expected` to pass. If all 10 do, the result is
    about 0.001. The empty cell, which stands for null, does not add to `expected`.
    """
    passed = sum(cell in candidates for cell, candidates in trials)
    if not passed or passed < MOST * len(trials):
        return 1.0
    counts = Counter(row.cell for row in sample.rows)
    expected = sum(counts[cell] for _, candidates in trials for cell in candidates if cell) / len(sample.rows)
    return _bound_tail(passed, expected, len(trials))


def _bound_tail(passed: int, expected: float, trials: int) -> float:
    """Return the Chernoff bound on the probability that at least so many independent trials pass.

    >>> round(_bound_tail(passed=10, expected=5, trials=10), 6)  # ten heads in ten tosses
    0.000977
    """
    if passed <= expected:
        return 1.0
    rate, expected_rate = passed / trials, max(expected / trials, 1e-9)  # not 0, which is divided by
    divergence = rate * math.log(rate / expected_rate)
    if passed < trials:
        divergence += (1 - rate) * math.log((1 - rate) / (1 - expected_rate))
    return math.exp(-trials * divergence)


def empty_results(rows: Mask, history: History) -> History:
    return replace(history, result=np.where(rows, NIL, history.result))


def set_amounts(rows: Mask, column: Column, codes: Codes, history: History) -> History:
    """Return the reading in which the column's integers are the arguments of the operations in `rows`.

    `codes` has, for each operation, the index of its cell among the column's distinct cells. An operation
    keeps its argument if its cell is no integer, or is too large to be stored directly.
    """
    is_integer, integers = column.distinct_integers()
    # Only an integer of this size is its own value code.
    is_own_code = np.abs(integers[codes]) < 2**60
    rows = rows & is_integer[codes] & is_own_code
    return replace(history, argument=np.where(rows, integers[codes], history.argument))
