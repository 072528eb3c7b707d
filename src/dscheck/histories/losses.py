"""Compare a history with its copy in another format, and describe what the copy has lost.

list_losses(original, copy)    # ["the real-time order of the operations", "the faults"]
"""

from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, NEVER, OK, READ, History, select_rows
from dscheck.histories.lost_hints import list_lost_hints
from dscheck.histories.values import COMPOUND


def list_losses(before: History, after: History) -> list[str]:
    """Describe the information that `before` has and `after` lacks. Empty if every checker treats them alike.

    These are not compared: unobservable row order, times that `before` lacks, results of operations that did
    not return, the reads of aborted transactions, and the grouping of aborted writes into transactions.
    """
    lost = []
    # The rows are compared in pairs below. A format may regroup or omit failed operations, so those are
    # compared here and removed, which lets the other rows still be paired.
    if before.micro is not None and after.micro is not None:
        if _count_aborted_writes(before) != _count_aborted_writes(after):
            lost.append("aborted writes")
        before, after = _without_failed(before), _without_failed(after)
    if len(before) != len(after) and len(after) == int((before.outcome != FAIL).sum()):
        lost.append("the failed operations")
        before = _without_failed(before)
    if len(before) != len(after):
        return [*lost, f"{abs(len(before) - len(after)):,} operations"]
    if before.ordered_in_time and not after.ordered_in_time:
        lost.append("the real-time order of the operations")
    if after.ordered_in_time and not before.ordered_in_time:
        lost.append("the caveat that the real-time order is unknown")
    timed = before.ordered_in_time and after.ordered_in_time
    pair = _AlignedHistories(before, after, *_align_rows(before, after, timed=timed))
    if timed and not (_rank_events(before) == _rank_events(after)).all():
        lost.append("the order of the events")
    lost += pair.diff_columns()
    lost += pair.diff_transactions()
    lost += dict.fromkeys(list_lost_hints(before, after))
    if before.events and not after.events:
        lost.append("the faults")
    return lost


def _without_failed(history: History) -> History:
    return select_rows(history, history.outcome != FAIL)


def _count_aborted_writes(history: History) -> Counter[tuple[Any, ...]]:
    """Return the multiset of (kind, key, value) that aborted transactions wrote."""
    micro = history.micro
    if micro is None:
        return Counter()
    owner = micro.owners()
    writes = np.flatnonzero((history.outcome[owner] == FAIL) & (micro.kind != READ))
    value = history.values.value
    columns = (micro.kind[writes], micro.key[writes], micro.value[writes])
    return Counter(
        (int(kind), repr(value(key)), repr(value(written)))
        for kind, key, written in zip(*columns, strict=True)
    )


def _align_rows(
    before: History, after: History, *, timed: bool
) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the rows of both histories in corresponding order: by invocation if `timed`, else by session.

    Sessions are matched by name, or by order of first appearance if the names differ.
    """
    rows = np.argsort(before.invoked, kind="stable")
    rows_after = np.argsort(after.invoked, kind="stable")
    if timed:
        return rows, rows_after
    sessions = before.process[rows]
    sessions_after = _translate_codes(before, after, after.process[rows_after])
    if not np.array_equal(np.unique(sessions), np.unique(sessions_after)):
        sessions, sessions_after = _number_by_appearance(sessions), _number_by_appearance(sessions_after)
    return rows[np.argsort(sessions, kind="stable")], rows_after[np.argsort(sessions_after, kind="stable")]


@dataclass(frozen=True, slots=True)
class _AlignedHistories:
    """Two histories, where `rows[i]` and `rows_after[i]` are the same operation."""

    before: History
    after: History
    rows: npt.NDArray[np.int64]
    rows_after: npt.NDArray[np.int64]

    def diff_columns(self) -> Iterator[str]:
        before, after = self.before, self.after
        if not self._has_same_values("process"):
            processes = [_number_by_appearance(history.process[rows]) for history, rows in self._sides()]
            yield (
                "the names of the processes"
                if (processes[0] == processes[1]).all()
                else "the assignment of operations to processes"
            )
        names = [
            np.array(history.functions, object)[history.function[rows]] for history, rows in self._sides()
        ]
        if not (names[0] == names[1]).all():
            yield "the names of the functions"
        if not (before.outcome[self.rows] == after.outcome[self.rows_after]).all():
            yield "the outcomes"
        is_ok = before.outcome[self.rows] == OK
        for name, mask in (("key", True), ("argument", True), ("result", is_ok)):
            if not self._has_same_values(name, mask):
                yield f"the {name}s"
        for columns, description in (
            (("invoke_time", "return_time"), "the times"),
            (("begin_stamp", "commit_stamp"), "the database's timestamps"),
        ):
            if not all(self._has_same_numbers(name) for name in columns):
                yield description
        final, final_after = self._get_marks("final")
        if (final != final_after).any():
            yield "the marks of the final reads"
        echoed, echoed_after = self._get_marks("echoed")
        # A new mark is no loss: Jepsen's formats repeat the argument for each update that has no result.
        if (echoed & ~echoed_after).any():
            yield "the results that repeat their arguments"

    def diff_transactions(self) -> Iterator[str]:
        steps, steps_after = (_collect_steps(history, rows) for history, rows in self._sides())
        translate = partial(_translate_codes, self.before, self.after)
        has_same_counts = np.array_equal(steps.counts, steps_after.counts)
        if not has_same_counts or not np.array_equal(steps.kinds, steps_after.kinds):
            yield "operations inside transactions"
        elif not (steps.keys == translate(steps_after.keys)).all():
            yield "the keys inside transactions"
        elif not (steps.values == translate(steps_after.values)).all():
            yield "the values inside transactions"

    def _sides(self) -> tuple[tuple[History, npt.NDArray[np.int64]], ...]:
        return (self.before, self.rows), (self.after, self.rows_after)

    def _get_marks(self, name: str) -> Iterator[npt.NDArray[np.bool_]]:
        for history, rows in self._sides():
            marks = getattr(history, name)
            yield np.zeros(len(rows), np.bool_) if marks is None else marks[rows]

    def _has_same_values(self, name: str, mask: npt.NDArray[np.bool_] | bool = True) -> bool:
        first = getattr(self.before, name)[self.rows]
        second = _translate_codes(self.before, self.after, getattr(self.after, name)[self.rows_after])
        return bool(((first == second) | ~np.asarray(mask)).all())

    def _has_same_numbers(self, name: str) -> bool:
        """Return whether an optional column is unchanged, or was absent before."""
        first, second = getattr(self.before, name), getattr(self.after, name)
        if first is None:
            return True
        return second is not None and bool((first[self.rows] == second[self.rows_after]).all())


class _Steps(NamedTuple):
    """The micro-operations of some transactions, one after another; `counts` has their number in each."""

    counts: npt.NDArray[np.int64]
    kinds: npt.NDArray[np.int64]
    keys: npt.NDArray[np.int64]
    values: npt.NDArray[np.int64]


def _collect_steps(history: History, rows: npt.NDArray[np.int64]) -> _Steps:
    """Return the micro-operations in the order of `rows`. Only OK transactions keep their reads."""
    micro = history.micro
    if micro is None:
        empty = np.zeros(0, np.int64)
        return _Steps(np.zeros(len(rows), np.int64), empty, empty, empty)
    owner = micro.owners()
    rank = np.empty(len(rows), np.int64)
    rank[rows] = np.arange(len(rows))
    order = np.argsort(rank[owner], kind="stable")
    order = order[(micro.kind[order] != READ) | (history.outcome[owner[order]] == OK)]
    counts = np.bincount(rank[owner[order]], minlength=len(rows))
    return _Steps(counts, micro.kind[order].astype(np.int64), micro.key[order], micro.value[order])


def _translate_codes(target: History, source: History, codes: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
    """Convert value codes of `source` into those of `target`.

    Codes below COMPOUND (nil and small integers) are the same in every history.
    """
    interned = np.unique(codes[codes >= COMPOUND])
    if not len(interned):
        return codes
    translated = np.array([target.values.code(source.values.value(int(code))) for code in interned], np.int64)
    index = np.minimum(np.searchsorted(interned, codes), len(interned) - 1)
    return np.where(codes >= COMPOUND, translated[index], codes)


def _number_by_appearance(codes: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
    _, first, inverse = np.unique(codes, return_index=True, return_inverse=True)
    return _rank(first)[inverse]


def _rank(numbers: npt.NDArray[np.int64]) -> npt.NDArray[np.int64]:
    ranks = np.empty(len(numbers), np.int64)
    ranks[np.argsort(numbers, kind="stable")] = np.arange(len(numbers))
    return ranks


def _rank_events(history: History) -> npt.NDArray[np.int64]:
    """Return the ranks of the invocations and then of the completions, both in the order of invocation.

    Unlike positions, ranks have no gaps where rows were removed. For two operations from 0 to 7 and from 4 to
    NEVER, the result is [0, 1, 2, -1], where -1 is a missing completion.
    """
    positions = np.concatenate([np.sort(history.invoked), history.returned[np.argsort(history.invoked)]])
    return np.where(positions == NEVER, -1, _rank(positions))
