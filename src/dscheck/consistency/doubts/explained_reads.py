"""Remove the reads that an operation of unknown effect could explain, from a history of transactions.

    ann   txn, timed out; its micro-operations were not recorded
    bob   txn r(x) = 5

No recorded transaction wrote 5, which looks like a violation. But ann may have written it, so bob's read is
removed. A violation among the remaining reads is real, whatever ann did. From a read of a list or set, only
the elements that no recorded transaction added are removed.

A call of an unknown function may have done anything, so every read that ends after it began is removed. A
blank transaction, such as ann's, is assumed to act like the recorded ones: if they write no value twice, it
writes only new values; it deletes only if they delete; and it increments only the keys that they increment.
"""

from collections import Counter
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.consistency.definitions.register_functions import READS
from dscheck.consistency.groups import Rows
from dscheck.consistency.isolation.transactions import LIST_KINDS, require_micro_operations
from dscheck.histories.history import (
    ADD,
    APPEND,
    DELETE,
    FAIL,
    INCREMENT,
    OK,
    READ,
    SCAN,
    WRITE,
    History,
)
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, SET


def drop_explained_reads(history: History, blank: Rows, unknown: Rows) -> History:
    """Return the history without the reads that the blank transactions or unknown calls could explain.

    It is the same object if there are no such reads. Operations keep their rows.
    """
    micro = require_micro_operations(history)
    rows = micro.owners()
    is_read = ((micro.kind == READ) | (micro.kind == SCAN)) & (history.outcome == OK)[rows]
    dropped = is_read & _mark_possible_observers(history, unknown)[rows]
    value, writes = micro.value.copy(), _RecordedWrites(history, rows)
    for index in np.flatnonzero(is_read & ~dropped & _mark_possible_observers(history, blank)[rows]).tolist():
        remainder = writes.strip_explainable(index)
        dropped[index] = remainder is None
        value[index] = NIL if remainder is None else remainder
    # A read outside any transaction has no step to remove, so it is marked as failed.
    stepless = (
        (np.diff(micro.offsets) == 0)
        & (history.outcome == OK)
        & _mark_possible_observers(history, blank | unknown)
    )
    if (
        not dropped.any()
        and np.array_equal(value, micro.value)
        and not (stepless & (history.result != NIL)).any()
    ):
        return history
    return replace(
        history,
        micro=replace(micro, value=value).select(~dropped),
        outcome=np.where(stepless & history.calls(*READS), np.uint8(FAIL), history.outcome),
    )


def _mark_possible_observers(history: History, writers: Rows) -> Rows:
    """Return the operations that completed after one of `writers` was invoked, and so may have seen it.

    Without real time, any operation may have seen it.
    """
    if not writers.any() or not history.ordered_in_time:
        return np.full(len(history), writers.any())
    later: Rows = history.returned > history.invoked[writers].min()
    return later


class _RecordedWrites:
    """The recorded writes, whatever their outcome. Keys, values and elements are given by their codes."""

    def __init__(self, history: History, rows: npt.NDArray[np.int64]) -> None:
        self._values, self._rows = history.values, rows
        self._micro = micro = require_micro_operations(history)
        puts = np.isin(micro.kind, (WRITE, APPEND, ADD))
        self._written = set(zip(micro.key[puts].tolist(), micro.value[puts].tolist(), strict=True))
        puts &= (history.outcome != FAIL)[rows]
        counts = Counter(zip(micro.key[puts].tolist(), micro.value[puts].tolist(), strict=True))
        self._initial = history.values.code(history.metadata.initial)
        self._repeats_values = any(
            count > 1 or value == self._initial for (_, value), count in counts.items()
        )
        """Whether the workload writes values twice, so that an unknown write may have any value."""
        self._counters = set(micro.key[micro.kind == INCREMENT].tolist())
        self._collections = set(micro.key[np.isin(micro.kind, (APPEND, ADD))].tolist())
        self._only_collections = micro.kinds <= LIST_KINDS | {ADD}
        """Whether all steps are reads, appends or adds, so that even an unwritten key is a list or set."""
        self._has_deletes = DELETE in micro.kinds

    def strip_explainable(self, index: int) -> int | None:
        """Return the part of a read's value that an unfinished transaction cannot have caused.

        The read is the step at `index`. The result is None if such a transaction could explain all of it.
        Suppose that recorded steps wrote 1 to the register x, and appended 1 and 2 to the list y:

            read              result  reason
            r(x) = 5          None    the blank transaction may have written 5
            r(x) = 1          1       it writes only new values, so the recorded write is the source
            r(y) = [1, 5, 2]  [1, 2]  it may have appended 5, but the order of 1 and 2 is still checked

        If the workload repeats values, the blank transaction may have written 1 and 2 as well, and all three
        results are None. In the code, "explained" means explained by a recorded write or the initial value.
        """
        micro = self._micro
        key, value = int(micro.key[index]), int(micro.value[index])
        # An unknown write may change any scan, an increment any counter, and a delete any collection.
        if (
            micro.kind[index] == SCAN
            or key in self._counters
            or (self._has_deletes and key in self._collections)
        ):
            return None
        if (key in self._collections or self._only_collections) and (elements := self._list_elements(value)):
            if self._repeats_values:
                return None
            initial_elements = self._list_elements(self._initial)
            explained = [
                element
                for element in elements
                if (key, element) in self._written or element in initial_elements
            ]
            if len(explained) == len(elements):
                return value
            is_set = self._values.kinds[value - COMPOUND] == SET
            items = tuple(map(self._values.value, explained))
            return self._values.code(frozenset(items) if is_set else items)
        # The read stays whole if it has no elements that a blank transaction could have added, or if its own
        # transaction determines its value.
        if key in self._collections or self._follows_own_write(index) or self._is_empty_collection(value):
            return value
        # The key is a register. A read of a recorded or initial value stays, unless a blank transaction may
        # have produced that value too: by writing it again or, for nil, by a delete.
        is_explained = value == self._initial or (key, value) in self._written
        return (
            value
            if is_explained and not self._repeats_values and not (self._has_deletes and value == NIL)
            else None
        )

    def _list_elements(self, code: int) -> list[int]:
        is_collection = COMPOUND <= code < ATOM and self._values.kinds[code - COMPOUND] in (LIST, SET)
        return list(self._values.item_codes(code)) if is_collection else []

    def _is_empty_collection(self, code: int) -> bool:
        return self._only_collections and self._values.value(code) in (None, (), frozenset())

    def _follows_own_write(self, index: int) -> bool:
        """Whether the read's own transaction wrote the key before, which alone determines the value."""
        micro = self._micro
        before = slice(int(micro.offsets[self._rows[index]]), index)
        return bool(((micro.kind[before] == WRITE) & (micro.key[before] == micro.key[index])).any())
