"""How the consumers of the kafka workloads of Jepsen and Maelstrom set their positions.

`assign` lists the partitions that a process polls. It keeps the position in those that the process had:

    row 0   assign([a])
    row 1   assign([a, b])
    row 2   poll()           continues in a from row 0, and in b from row 1

At the end of a run, Jepsen starts consumers at the beginning of each partition. They poll until they have
seen all records, or until a time limit.
"""

from collections.abc import Iterator, Mapping
from itertools import groupby
from operator import attrgetter
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.consistency.groups import Rows
from dscheck.consistency.log_records import LogRecord
from dscheck.histories.formats.jepsen.extra_fields import REBALANCE_LOG, SEEKS_BEGINNING, collect_field
from dscheck.histories.history import OK, History


class Assignment(NamedTuple):
    row: int
    since: Mapping[str, int]
    """For each of its partitions, the row of the assign that added it; -1 for the process's first assign."""

    def get_start(self, key: str) -> int:
        """Return the row from which the consumer has kept its position in a partition."""
        return self.since.get(key, self.row)


UNASSIGNED: Final = Assignment(-1, {})


def mark_keeping_assigns(history: History) -> Rows:
    """Return the assigns that reset only the partitions which they add."""
    # A recording of dscheck, with its marked final reads, has other clients in any format.
    is_known = history.metadata.is_maelstrom_run or (history.is_from_jepsen and history.final is None)
    keeps: Rows = history.calls("assign") & (history.outcome == OK) & is_known & ~_mark_rewinds(history)
    keeps[keeps] = [bool(_list_assigned(history, row)) for row in np.flatnonzero(keeps).tolist()]
    return keeps


def find_assignments(history: History, assigns: Rows, is_poll: Rows) -> dict[int, Assignment]:
    """For the row of each poll that follows one of these `assigns`, return its consumer's partitions."""
    if not assigns.any():
        return {}
    by_process, by_poll = dict[int, Assignment](), dict[int, Assignment]()
    for row in np.flatnonzero(assigns | is_poll).tolist():
        process = int(history.process[row])
        current = by_process.get(process)
        if assigns[row]:
            keys = _list_assigned(history, row)
            since = {key: current.since.get(key, row) if current else UNASSIGNED.row for key in keys}
            by_process[process] = Assignment(row, since)
        elif current:
            by_poll[row] = current
    return by_poll


def split_at_rebalances(history: History, runs: list[list[LogRecord]]) -> Iterator[list[LogRecord]]:
    """Make each record a run of its own if its partition was rebalanced during the call that polled it."""
    logs = collect_field(history, REBALANCE_LOG)
    moved = {(row, key) for row, events in logs.items() for key in _list_rebalanced(events)}
    if not moved:
        yield from runs
        return
    locate = attrgetter("row", "key")
    for run in runs:
        for is_moved, records in groupby(run, lambda record: locate(record) in moved):
            if is_moved:
                yield from ([record] for record in records)
            else:
                yield list(records)


def find_final_polls(history: History, is_poll: Rows) -> dict[str, tuple[int, int]]:
    """By partition, return the rows of the last assign from its beginning, and of the last poll then."""
    is_rewind, is_ok = _mark_rewinds(history), history.outcome == OK
    if not is_rewind.any():
        return {}
    latest_moves, last_polls = dict[int, int](), dict[int, int]()
    for row in np.flatnonzero(history.calls("assign", "subscribe", "seek") | (is_poll & is_ok)).tolist():
        process = int(history.process[row])
        if not is_poll[row]:
            latest_moves[process] = row
        elif process in latest_moves:
            last_polls[latest_moves[process]] = row
    return {
        key: (assign, poll)
        for assign, poll in sorted(last_polls.items())
        if is_rewind[assign] and is_ok[assign]
        for key in _list_assigned(history, assign)
    }


def _mark_rewinds(history: History) -> Rows:
    """Return the assigns that seek to the beginning.

    The text format lacks the field that says so. But only the final polls call `debug-topic-partitions`.
    """
    is_rewind = np.zeros(len(history), np.bool_)
    is_rewind[[row for row, seeks in collect_field(history, SEEKS_BEGINNING).items() if seeks]] = True
    for row in np.flatnonzero(history.calls("debug-topic-partitions")).tolist():
        is_rewind[row:] |= history.process[row:] == history.process[row]
    return is_rewind & history.calls("assign")


def _list_assigned(history: History, row: int) -> list[str]:
    return _name_partitions(history.values.value(int(history.argument[row])))


def _list_rebalanced(events: Any) -> Iterator[str]:
    if isinstance(events, tuple):
        for event in events:
            if isinstance(event, dict):
                yield from _name_partitions(event.get("keys"))


def _name_partitions(keys: Any) -> list[str]:
    return [str(key) for key in keys] if isinstance(keys, tuple | frozenset) else []
