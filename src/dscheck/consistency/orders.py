"""An order of the operations that explains their results, for `Verification.find_order` and the timeline.

The checkers keep no order, and the fastest ones never build one. So it is searched for on demand, and then
replayed against the specification, which also gives the states.
"""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.limits import Budget, LimitReached, Limits, enforce_limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation import check as isolation
from dscheck.consistency.level_result import LevelResult, Subject, Witness
from dscheck.consistency.linearizability.positions import find_back_to_back
from dscheck.consistency.linearizability.replay import replay, respects_processes, respects_real_time
from dscheck.consistency.linearizability.search import HistorySearch
from dscheck.consistency.linearizability.transactions import convert_to_operations
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import OK, History
from dscheck.specifications.register import MultiRegister

REAL_TIME_LEVELS: Final = ("linearizable", "strict-serializable")
_LEVELS: Final = (*REAL_TIME_LEVELS, "sequentially-consistent", "strong-session-serializable", "serializable")
"""The levels that promise a total order, strongest first."""


@dataclass(frozen=True, slots=True)
class Order:
    """A total order of operations, in which the specification gives each its recorded result."""

    level: str
    """The level whose constraints it meets, such as `linearizable`."""
    rows: tuple[int, ...]
    """Rows of the result's `history`: all that succeeded, and the indeterminate ones that take effect."""
    positions: Mapping[int, int] = field(repr=False, compare=False)
    """By row, its index in `rows`."""
    _states: Mapping[int, tuple[Any, Any]] = field(repr=False, compare=False)
    _table: TransitionTable = field(repr=False, compare=False)

    def describe_states(self, row: int) -> tuple[str, str]:
        """Return the state before and after one of the `rows`, of its key or of a transaction's keys."""
        before, after = map(self._table.intern_state, self._states[row])
        return self._table.describe(before), self._table.describe(after)


def find_order(history: History, results: Sequence[LevelResult], limits: Limits) -> Order | None:
    """Return an order for the strongest level that holds and promises one; None if none is found."""
    satisfied = {result.level: result for result in results if result.verdict is Verdict.HOLDS}
    if (level := next((name for name in _LEVELS if name in satisfied), None)) is None:
        return None
    subject, rows = satisfied[level].subject, None
    # Some calls that a checker accepts cannot be replayed, such as watches and predicate reads.
    with suppress(LimitReached, DscheckError), enforce_limits(limits.seconds, limits.memory) as budget:
        if subject is not None:
            subject, rows = _search(subject, budget)
        elif history.micro is not None:
            subject = Subject(convert_to_operations(history), MultiRegister(history.metadata.initial), level)
            isolation_level = "strict-serializable" if level == "linearizable" else level
            rows = isolation.find_serial_order(history, isolation_level, budget.remaining())
        if subject is None or rows is None:
            return None
        if np.isin(np.flatnonzero(subject.history.outcome == OK), rows).all():
            return _build_order(history, subject, level, rows, budget)
    return None


def find_order_before(
    history: History, results: Sequence[LevelResult], witness: Witness, limits: Limits
) -> Order | None:
    """Return a valid order of the operations on a witness's key, up to the violation."""
    subject = next((one.subject for one in results if one.subject and one.verdict is Verdict.VIOLATED), None)
    if subject is None:
        return None
    added = len(subject.history) - len(history)
    with suppress(LimitReached, DscheckError), enforce_limits(limits.seconds, limits.memory) as budget:
        subject, search = _prepare(subject)
        rows, blamed = list(witness.order), witness.stuck or witness.operations
        completed = [row + added for row in blamed if subject.history.outcome[row + added] == OK]
        if subject.level == "linearizable" and completed:
            key, end = subject.history.key[completed[0]], int(subject.history.returned[completed].max())
            object_ = search.operations.keys.index(key) if subject.specification.keyed else 0
            limits = budget.remaining()
            if witness.order:
                # The sweep was fast enough before, so it is used again: it also orders the open reads.
                all_events = 2 * len(subject.history)
                prefixes = search.find_longest_prefixes(limits, [object_], last=all_events)
            else:
                prefixes = search.find_longest_prefixes(limits, [object_], until=end - 1, last=None)
            rows = prefixes[0].order if prefixes else []
        return _build_order(history, subject, subject.level, rows, budget) if rows else None
    return None


def _prepare(subject: Subject) -> tuple[Subject, HistorySearch]:
    """Return the subject as the search has it, which differs for a versioned store, and that search."""
    search = HistorySearch.prepare(subject.history, TransitionTable(subject.specification))
    return Subject(search.history, search.full_table.specification, subject.level), search


def _search(subject: Subject, budget: Budget) -> tuple[Subject, list[int]]:
    if subject.level != "linearizable":
        subject, search = _prepare(subject)
        return subject, search.find_sequential_order(budget.remaining()).order
    pairs = find_back_to_back(subject.history)
    for history in pairs.enumerate_orderings() if pairs and len(pairs.first) else [subject.history]:
        prepared, search = _prepare(Subject(history, subject.specification, subject.level))
        prefixes = search.find_longest_prefixes(budget.remaining(), last=None)
        if prefixes and all(prefix.stuck is None for prefix in prefixes):
            # The keys are merged by the earliest moment at which each operation can take effect.
            moments = [np.maximum.accumulate(history.invoked[prefix.order]) for prefix in prefixes]
            rows = [row for prefix in prefixes for row in prefix.order]
            return prepared, [rows[index] for index in np.argsort(np.concatenate(moments), kind="stable")]
    return subject, []


def _build_order(
    history: History, subject: Subject, level: str, rows: list[int], budget: Budget
) -> Order | None:
    """Return None unless the order is valid. The subject's first rows may be a prelude, which is dropped."""
    respects_level = respects_real_time if level in REAL_TIME_LEVELS else respects_processes
    if len(set(rows)) < len(rows) or (level != "serializable" and not respects_level(subject.history, rows)):
        return None
    if (states := replay(subject.history, subject.specification, rows, budget)) is None:
        return None
    added = len(subject.history) - len(history)
    recorded = {row - added: states[row] for row in rows if row >= added}
    positions = {row: index for index, row in enumerate(recorded)}
    return Order(level, tuple(recorded), positions, recorded, TransitionTable(subject.specification))
