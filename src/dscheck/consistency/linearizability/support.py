"""Add to a minimal witness the updates that explain its results, and find out which result is wrong.

Here the two reads are a minimal witness, because 1 cannot have been written between them:

    time  process  operation
    1-2   ann      write(1)
    3-    ann      write(2), which timed out
    4-5   bob      read() -> 2
    6-7   bob      read() -> 1

Shown alone, both reads look wrong, because nothing shown wrote 1 or 2. So `add_support` adds the writes,
whatever their outcome. They are the *support* of the witness.

The search gets stuck at the second read. But either read would be right without the other, so
`mark_impossible` marks neither. It would mark a read of 3.

Below, an operation is shown if it is in the witness, and completed if it succeeded. A set of operations is
explained if it can be linearized with the help of any of the shown operations and the support.
"""

from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

import numpy as np

from dscheck.common.limits import Budget
from dscheck.common.minimization import minimize
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability.search import (
    OMITTED,
    OPTIONAL,
    REQUIRED,
    HistorySearch,
    Rows,
    is_pure,
)
from dscheck.consistency.linearizability.transition_table import SpecificationError, TransitionTable
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, OK, History

_MAX_WITNESS_SIZE: Final = 20
"""A larger witness gets no support."""
_MAX_SUPPORT: Final = 8
_MAX_CANDIDATES: Final = 200
"""The number of updates from which the support is chosen."""
_MAX_NEIGHBOURS: Final = 5_000
"""The number of operations among which the candidates are sought."""
_MAX_PROBES: Final = 400
"""The number of searches that may be run for one witness."""
_SECONDS: Final = 0.2
"""The time limit for finding the support, and again for the search of `mark_impossible`."""


def add_support(
    history: History, table: TransitionTable, rows: Rows, witness: Witness, budget: Budget
) -> Witness:
    """Return the witness with its support. `rows` are all operations on the witness's object.

    The support is chosen so that each completed operation is explained on its own, and so that all but any
    one of them are explained together, as far as nearby updates allow that. A user thus sees that the
    operations are wrong only in combination.

    A support that is large, such as a long chain of compare-and-sets, or that a limit has left incomplete, is
    shortened. It keeps the updates that completed after the witness began, and the last one before those.
    """
    shown = list(witness.operations)
    if len(shown) > _MAX_WITNESS_SIZE or not (candidates := _list_candidates(history, table, rows, shown)):
        return witness
    support, is_complete = _SupportSearch(history, table, shown, candidates, budget).run()
    details = witness.details
    if not is_complete or len(support) > _MAX_SUPPORT:
        later_count = int((history.returned[support] > history.invoked[shown].min()).sum())
        latest_first = sorted(support, key=lambda row: -int(history.returned[row]))
        support = latest_first[: min(later_count + 1, _MAX_SUPPORT)]
        details += ("further operations that lead to these results are not shown",)
    operations = tuple(sorted([*shown, *support], key=lambda row: int(history.invoked[row])))
    return replace(witness, operations=operations, details=details, minimal=witness.minimal and not support)


def _list_candidates(history: History, table: TransitionTable, rows: Rows, shown: Sequence[int]) -> list[int]:
    """Return the updates that may precede a shown operation: the nearest first, and of those the latest."""
    completed = [row for row in shown if history.outcome[row] == OK]
    if not completed:
        return []
    rows = rows[(history.invoked[rows] < history.returned[completed].max()) & ~np.isin(rows, shown)]
    invoked, returned = history.invoked[rows], history.returned[rows]
    gaps = [np.maximum(history.invoked[row] - returned, invoked - history.returned[row]) for row in completed]
    distance = np.maximum(np.min(gaps, axis=0), 0)
    nearest = rows[np.lexsort((-invoked, distance))][:_MAX_NEIGHBOURS]
    updates = (row for row in nearest.tolist() if not is_pure(history, table.specification, row))
    return list(islice(updates, _MAX_CANDIDATES))


class _SupportSearch:
    """Adds candidates to the support until every subset in `_list_parts` is explained, or cannot be.

    Completed updates in the support need an explanation too, so the search runs in rounds. In the example at
    the top, the first round adds write(1) for the read of 1, and write(2) for the read of 2. In the second
    round, write(1) is among the completed operations, so one subset consists of both reads. No candidate
    explains that subset, and the others are explained already. The round adds nothing, so the search ends.
    """

    def __init__(
        self,
        history: History,
        table: TransitionTable,
        shown: Sequence[int],
        candidates: Sequence[int],
        budget: Budget,
    ) -> None:
        self._history, self._shown, self._candidates = history, shown, candidates
        self._rows = np.array(sorted([*shown, *candidates]), np.int64)
        self._search = HistorySearch.prepare_rows(history, self._rows, table)
        self._budget, self._probes = Budget(budget.remaining(_SECONDS)), 0
        self._support: list[int] = []

    def run(self) -> tuple[list[int], bool]:
        """Return the support, and whether it lacks nothing that is known to be needed."""
        is_complete = True
        while True:
            size = len(self._support)
            for required in list(self._list_parts()):
                is_complete &= self._explain(required)
            if not is_complete or len(self._support) == size:
                return self._support, is_complete

    def _list_parts(self) -> Iterator[list[int]]:
        completed = [row for row in (*self._shown, *self._support) if self._history.outcome[row] == OK]
        yield from ([other for other in completed if other != row] for row in completed)
        yield from ([row] for row in completed)

    def _explain(self, required: Sequence[int]) -> bool:
        """Add a minimal set of candidates that explains these rows, if one is needed and exists.

        Return False only if such a set exists, but a limit stopped its minimisation. Nothing is then added.
        """
        suffices = partial(self._is_linearizable, required)
        unused = [row for row in self._candidates if row not in self._support]
        if suffices(()) is not False:  # they are explained already, or a limit was reached
            return True
        if not suffices(unused):  # even all candidates do not explain them, or a limit was reached
            return True
        needed, is_minimal = minimize(suffices, unused)
        if is_minimal:
            self._support += needed
        return is_minimal

    def _is_linearizable(self, required: Sequence[int], added: Collection[int]) -> bool | None:
        """Whether the `required` rows can be linearized; None if a limit was reached.

        The search may also use the witness, the support so far, and the `added` rows.
        """
        self._probes += 1
        if self._probes > _MAX_PROBES or self._budget.is_expired:
            return None
        weak = np.full(len(self._rows), OMITTED, np.uint8)
        weak[np.searchsorted(self._rows, [*self._shown, *self._support, *added])] = OPTIONAL
        weak[np.searchsorted(self._rows, required)] = REQUIRED
        result = self._search.linearize(self._budget.remaining(), weak=weak.tobytes())
        return None if result.stop != "done" else not result.violated


def mark_impossible(
    history: History, table: TransitionTable, rows: Rows, witness: Witness, budget: Budget
) -> Witness:
    """Mark the stuck operation of a witness if it is impossible whatever the other `rows` returned."""
    if not witness.stuck or (stuck := witness.stuck[0]) not in witness.operations:
        return witness
    if witness.operations == (stuck,):
        return replace(witness, impossible=(stuck,))
    # Search again with the results of all other operations unknown (INFO). Their completion times are kept,
    # so each must still take effect before it completed. Operations that began after the stuck one had
    # completed cannot affect it, and are left out.
    outcome = np.full(len(history), INFO, np.uint8)
    outcome[stuck] = OK
    rows = rows[history.invoked[rows] <= history.returned[stuck]]
    # A user's specification may fail on unknown results if the real history has none. Then nothing is marked.
    with suppress(SpecificationError, HistoryError):
        own_table = TransitionTable(table.specification)  # an exception could corrupt the shared `table`
        search = HistorySearch.prepare_rows(replace(history, outcome=outcome), rows, own_table)
        violated = search.linearize(budget.remaining(_SECONDS)).violated
        if [int(rows[index]) for _, index in violated] == [stuck]:
            return replace(witness, impossible=(stuck,))
    return witness
