"""Compares the final reads of a log with the records that were acknowledged.

The hint `whole_final_polls` declares that each process with marked polls reads all partitions from the
beginning. Its read is complete if its last successful poll finds nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import NamedTuple

import numpy as np

from dscheck.consistency.deliveries.records import LogRecord
from dscheck.histories.history import OK, History


class MissingRecords(NamedTuple):
    """Acknowledged sends, each with the row of the last poll of a final read that lacks it."""

    lost: dict[LogRecord, int]
    """Those that no final read has."""
    lagging: dict[LogRecord, int]
    """Those that only some have."""


def compare_final_polls(
    history: History, acknowledged: Sequence[LogRecord], polled: Sequence[LogRecord]
) -> MissingRecords:
    missing = MissingRecords({}, {})
    if history.final is None or not history.metadata.has_whole_final_polls:
        return missing
    reads = _collect_final_reads(history, polled)
    for send in acknowledged:
        later = [
            (first, last) for first, last in reads if history.returned[send.row] < history.invoked[first]
        ]
        lacking = [last for first, last in later if (send.key, send.value) not in reads[first, last]]
        if lacking:
            (missing.lost if len(lacking) == len(later) else missing.lagging)[send] = lacking[0]
    return missing


def _collect_final_reads(
    history: History, polled: Sequence[LogRecord]
) -> dict[tuple[int, int], set[tuple[str, int]]]:
    """Map the first and last row of each final read to the partitions and values of its records."""
    assert history.final is not None
    rows = defaultdict[int, list[int]](list)
    for row in np.flatnonzero(history.final & history.calls("poll") & (history.outcome == OK)).tolist():
        rows[int(history.process[row])].append(row)
    records = defaultdict[int, set[tuple[str, int]]](set)
    nonempty = set[int]()
    for record in polled:
        if history.final[record.row]:
            records[int(history.process[record.row])].add((record.key, record.value))
            nonempty.add(record.row)
    return {(own[0], own[-1]): records[process] for process, own in rows.items() if own[-1] not in nonempty}
