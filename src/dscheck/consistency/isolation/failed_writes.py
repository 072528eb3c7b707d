"""Add a note to an anomaly if it depends on a value that an aborted transaction wrote too.

    ann: append(x, 1), aborted
    bob: append(x, 1); append(x, 2)
    cat: r(x) = [1]

The checker assumes that a read saw a committed transaction if it can, so it reports that cat read bob's
intermediate value (G1b). But cat may have read ann's aborted write (G1a). The level is violated either way,
so only the explanation changes.
"""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

import numpy as np

from dscheck.consistency.isolation.explanations import is_same
from dscheck.consistency.isolation.transactions import require_micro_operations
from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import FAIL, READ, SCAN, History

_EDGES_FROM_READS: Final = ("wr", "ww", "version")
"""The kinds of edges that depend on which transaction wrote a value that was read.

A wr edge leads from that writer to the reader. The ww and version edges order two writes of a key, and that
order is inferred from reads too: a read of [1, 2] puts the writer of 1 before the writer of 2.
"""
_WRITER_DEPENDENT_ANOMALIES: Final = ("G1b", "future read", "lost element", "incompatible order")
"""Cycle-free anomalies whose classification depends on which transaction wrote the value read."""


class FailedWrites:
    def __init__(self, history: History) -> None:
        self._history = history
        self._micro = require_micro_operations(history)
        is_write = (self._micro.kind != READ) & (self._micro.kind != SCAN)
        failed = np.repeat(history.outcome == FAIL, np.diff(self._micro.offsets))
        self._indices = np.flatnonzero(is_write & failed)
        """The indices of the aborted transactions' writes in `history.micro`."""

    def annotate(self, result: LevelResult) -> LevelResult:
        if not len(self._indices) or not result.anomalies:
            return result
        return replace(result, anomalies=tuple(map(self._annotate_anomaly, result.anomalies)))

    def _annotate_anomaly(self, anomaly: Anomaly) -> Anomaly:
        witness = anomaly.witness
        rows_and_keys = [
            (row, edge.key)
            for edge in witness.edges
            if edge.kind in _EDGES_FROM_READS
            for row in (edge.source, edge.target)
        ]
        if anomaly.name in _WRITER_DEPENDENT_ANOMALIES:
            rows_and_keys = [(row, anomaly.key) for row in witness.operations]
        notes = dict(note for row, key in rows_and_keys for note in self._build_notes(row, key))
        rows = tuple(sorted({*witness.operations, *notes.values()}))
        minimal = witness.minimal and len(rows) == len(witness.operations)
        witness = replace(witness, operations=rows, details=(*witness.details, *notes), minimal=minimal)
        return replace(anomaly, witness=witness) if notes else anomaly

    def _build_notes(self, row: int, key: Any) -> Iterator[tuple[str, int]]:
        micro, value = self._micro, self._history.values.value
        indices = range(int(micro.offsets[row]), int(micro.offsets[row + 1]))
        same_key = self._indices[np.isin(micro.key[self._indices], micro.key[indices.start : indices.stop])]
        failed_writes = {(int(micro.key[index]), int(micro.value[index])): int(index) for index in same_key}
        for index in indices:
            failed_index = failed_writes.get((int(micro.key[index]), int(micro.value[index])))
            if failed_index is None:
                continue
            written_key, written = value(int(micro.key[index])), value(int(micro.value[index]))
            # In an anomaly of a set, the key is the pair of the set and an element.
            if is_same(written_key, key) or is_same((written_key, written), key):
                aborted_row = int(np.searchsorted(micro.offsets, failed_index, "right")) - 1
                writer = format_transaction(self._history, aborted_row)
                write = (
                    f"{writer} also wrote {format_value(written)} to key {format_value(written_key)}, "
                    "and aborted"
                )
                yield f"{write}. If the read saw that write, it is an aborted read (G1a).", aborted_row
