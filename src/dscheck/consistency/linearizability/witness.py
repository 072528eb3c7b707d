"""Build the witness of a violation that the general search found: a few operations that prove it.

    time  process  operation
    1-2   ann      write(3)
    3-4   bob      read() -> 3
    5-6   bob      read() -> nil     the search is stuck here

Operations cannot simply be removed to find a small witness: without the write, the read of 3 would be wrong
even in a correct history. So an operation that the witness does not need becomes optional. Here the write and
the last read are a violation whether or not the read of 3 happened.

This is sound, because any linearization of the recorded history is also one of the weakened history. For the
same reason, making more operations optional never creates a violation, which is what `common.minimization`
requires.

The witness also gets the longest prefix of the history that is linearizable, and the states possible
during the stuck operation.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.limits import Budget
from dscheck.common.minimization import minimize
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability import explanations
from dscheck.consistency.linearizability.possible_states import find_states
from dscheck.consistency.linearizability.search import OPTIONAL, REQUIRED, HistorySearch, Rows, is_pure
from dscheck.consistency.linearizability.support import add_support, mark_impossible
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import FAIL, INFERRED_INITIAL, OK, History, select_rows

_PROBE_TIME_SHARE: Final = 0.25
"""The share of the total time that one search during the minimisation may use."""

_RETRY_WITNESS_SIZE: Final = 30
"""A larger witness that may not be minimal is minimised again, with only read-only operations optional."""


def build_witness(search: HistorySearch, object_: int, stuck: int, budget: Budget, seconds: float) -> Witness:
    """Explain why the row `stuck` of the object with this number cannot be linearized, in about `seconds`."""
    history, table, rows = search.history, search.full_table, list_rows(search, object_)
    prefixes = search.find_longest_prefixes(budget.remaining(_PROBE_TIME_SHARE * seconds), [object_])
    if prefixes and prefixes[0].stuck is not None:
        stuck = prefixes[0].stuck  # the relaxed sweep can pass the first violation, and stop at a later one
    # a stale read needs no search, however long the history is
    witness = explanations.find_stale_read(history, [stuck])
    if witness is None:
        witness = _minimise(search, object_, stuck, budget, seconds)
    if prefixes:
        witness = replace(witness, order=tuple(prefixes[0].order))
    witness = add_stuck(history, table, rows, witness, stuck, budget, _PROBE_TIME_SHARE * seconds)
    return add_support(history, table, rows, witness, budget)


def _minimise(search: HistorySearch, object_: int, stuck: int, budget: Budget, seconds: float) -> Witness:
    """Return a witness without a sentence. The operations nearest before `stuck` are preferred.

    The minimisation gets half of `seconds`, and its retry as much again. Events after the completion of
    `stuck` are ignored, since the violation exists by then.
    """
    history = search.history
    end = int(history.returned[stuck])
    started = budget.elapsed()
    required_updates: list[int] = []

    def is_violation(rows: Sequence[int]) -> bool | None:
        """Whether these rows are a violation if the others are optional; None if time ran out."""
        seconds_left = started + seconds / 2 - budget.elapsed()
        if seconds_left <= 0:
            return None
        # `required_updates` is empty, except in the retry below.
        weak = np.full(len(history), OPTIONAL, np.uint8)
        weak[required_updates] = REQUIRED
        weak[list(rows)] = REQUIRED
        limits = budget.remaining(min(seconds_left, _PROBE_TIME_SHARE * seconds))
        result = search.linearize(limits, objects=[object_], weak=weak.tobytes(), until=end)
        return None if result.stop != "done" else bool(result.violated)

    candidates = _list_candidates(search, object_, stuck)
    rows, is_minimal = minimize(is_violation, candidates)
    if not is_minimal and len(rows) > _RETRY_WITNESS_SIZE:
        # Each optional update adds to the cases that the search must consider, so it may have run out of
        # time. Retry with all updates required, and minimise only the reads. `is_violation` sees both new
        # values.
        started, specification = budget.elapsed(), search.table.specification
        required_updates = [row for row in candidates if not is_pure(history, specification, row)]
        reads = [row for row in candidates if is_pure(history, specification, row)]
        rows = [*required_updates, *minimize(is_violation, reads)[0]] if reads else rows
    return Witness(
        operations=tuple(sorted({*rows, stuck}, key=lambda row: int(history.invoked[row]))),
        sentence="",
        details=() if is_minimal else ("the witness may not be minimal: minimisation ran out of time",),
        minimal=is_minimal and stuck in rows,
    )


def add_stuck(
    history: History,
    table: TransitionTable,
    rows: Rows,
    witness: Witness,
    stuck: int,
    budget: Budget,
    seconds: float,
) -> Witness:
    """Add the row `stuck`, the states during it, and a sentence if there is none. `rows` are its object's."""
    rows = rows[history.invoked[rows] < history.returned[stuck]]
    index = int(np.searchsorted(rows, stuck))
    states, is_complete = find_states(
        select_rows(history, rows), table, index, Budget(budget.remaining(seconds))
    )
    witness = replace(
        witness,
        stuck=(stuck,),
        states=explanations.abridge_states(history, stuck, states),
        states_complete=is_complete and INFERRED_INITIAL not in history.hints,
    )
    witness = mark_impossible(history, table, rows, witness, budget)
    return witness if witness.sentence else explanations.explain_stuck(history, witness, states)


def list_rows(search: HistorySearch, object_: int) -> Rows:
    mask = search.history.outcome != FAIL
    if search.table.specification.keyed:
        mask &= search.history.key == search.operations.keys[object_]
    return np.flatnonzero(mask)


def _list_candidates(search: HistorySearch, object_: int, stuck: int) -> list[int]:
    history, rows = search.history, list_rows(search, object_)
    rows = rows[(history.outcome[rows] == OK) & (history.returned[rows] <= history.returned[stuck])]
    return [int(row) for row in rows[np.argsort(-history.returned[rows], kind="stable")]]
