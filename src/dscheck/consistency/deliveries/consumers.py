"""Follow the positions of a log's consumers.

    bob   poll() -> [[0, a]],  poll() -> [[1, b], [4, e]],  seek(0),  poll() -> [[0, a]]

Here a, b, e are one consumer run, and the second a is another. In the jump from b to e, bob has passed the
offsets 2 and 3, so he should have received any committed record there.

A process that subscribes is a member of a consumer group. A rebalance may reset its position before any poll,
so each poll is a run of its own. But a member resumes at an offset that its group has committed. If it jumps
between two polls of one subscription, its group has passed the offsets between, and some member should have
received their records. `Consumers.find_excuse` looks for the exceptions.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from functools import cached_property
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from dscheck.consistency.deliveries.records import LogRecord, date_assignments, mark_polls, name_partition
from dscheck.consistency.groups import Rows
from dscheck.histories.history import FAIL, INFO, NEVER, OK, History
from dscheck.histories.values import Codes

_RESTARTS: Final = ("seek", "subscribe", "unsubscribe", "crash", "connect", "disconnect", "reconnect")
"""The functions, besides `assign`, after which a consumer may be at any position."""


class Run(NamedTuple):
    """Successive records that one process polled from one partition."""

    records: list[LogRecord]
    is_shared: bool
    """Whether it is a whole subscription, so that other members may have polled the records that it lacks."""


class Consumers:
    def __init__(self, history: History, polled: Sequence[LogRecord]) -> None:
        self._history, self._polled, self._is_poll = history, polled, mark_polls(history)
        # Maelstrom's client keeps its position in a partition that it already had. So there, an assign resets
        # only the partitions that it adds, and `_kept_since` maps (row of a poll, partition) to that assign.
        self._kept_since = date_assignments(history) if history.metadata.is_maelstrom_run else {}
        restarts = history.calls(*_RESTARTS) if self._kept_since else history.calls("assign", *_RESTARTS)
        restarts &= history.outcome != FAIL
        # A subscribe may be recorded for another process, so only an assign shows that one is no member.
        subscribes = self._mark_processes(history.calls("subscribe"))
        is_member = subscribes | (subscribes.any() & ~self._mark_processes(history.calls("assign")))
        # The records of a failed poll may be polled again, and an indeterminate call may take effect later.
        is_unsure = (self._is_poll & (history.outcome == FAIL)) | self._mark_after(history.outcome == INFO)
        self._run_starts = self._find_starts(restarts | is_unsure | is_member)
        self._subscription_starts = self._find_starts(restarts | (history.outcome == INFO))
        self.runs = [Run(records, False) for records in self._split(polled, self._run_starts)]
        of_members = [poll for poll in polled if is_member[poll.row]] if is_member.any() else []
        self.subscriptions = [
            Run(records, True) for records in self._split(of_members, self._subscription_starts)
        ]
        self._excuses: dict[str, tuple[Codes, Codes]] = {}

    def _mark_processes(self, rows: Rows) -> Rows:
        """Return a mask of all operations of the processes that have one of these."""
        return np.isin(self._history.process, self._history.process[rows])

    @cached_property
    def _by_process(self) -> Codes:
        return np.argsort(self._history.process, kind="stable")

    def _find_starts(self, resets: Rows) -> Codes:
        """For each row, return the latest of `resets` in its process, or else that process's first row."""
        rows = self._by_process
        processes, is_start = self._history.process[rows], resets[rows]
        is_start[1:] |= processes[1:] != processes[:-1]
        starts = np.empty_like(rows)
        starts[rows] = rows[np.maximum.accumulate(np.where(is_start, np.arange(len(rows)), 0))]
        return starts

    def _mark_after(self, rows: Rows) -> Rows:
        """Return a mask of these operations, and of all later ones of their processes."""
        return rows[self._find_starts(rows)]

    def _split(self, polled: Sequence[LogRecord], starts: Codes) -> list[list[LogRecord]]:
        runs = defaultdict[tuple[int, str, int | None], list[LogRecord]](list)
        by_row, kept_since = starts.tolist(), self._kept_since
        for poll in polled:
            assign = kept_since.get((poll.row, poll.key)) if kept_since else None
            runs[by_row[poll.row], poll.key, assign].append(poll)
        return list(runs.values())

    @cached_property
    def _empty_polls(self) -> dict[str, Codes]:
        """By partition, the rows of the polls that returned nothing; "" has those without a key."""
        is_empty = self._is_poll & (self._history.outcome == OK)
        is_empty[[poll.row for poll in self._polled]] = False
        keys, values = self._history.key, self._history.values
        codes = np.unique(keys[is_empty]).tolist()
        return {name_partition(values, key): np.flatnonzero(is_empty & (keys == key)) for key in codes}

    def find_last_empty_poll(self, key: str) -> int | None:
        return max(
            (int(self._empty_polls[name][-1]) for name in {key, ""} & self._empty_polls.keys()), default=None
        )

    @cached_property
    def _ends(self) -> dict[tuple[bool, int, str], int]:
        """By `is_shared`, the start of a run, and the partition: the row of its last empty poll."""
        return {
            (is_shared, start, key): row
            for is_shared, starts in ((False, self._run_starts), (True, self._subscription_starts))
            for key, rows in self._empty_polls.items()
            for start, row in zip(starts[rows].tolist(), rows.tolist(), strict=True)
        }

    def find_end(self, run: Run) -> int | None:
        """Return the row of an empty poll that follows the last record of a run, without a reset between."""
        last = run.records[-1]
        start = int((self._subscription_starts if run.is_shared else self._run_starts)[last.row])
        end = max(self._ends.get((run.is_shared, start, key), -1) for key in (last.key, ""))
        return end if end > last.row else None

    def find_excuse(self, send: LogRecord, poll: LogRecord) -> int | None:
        """Return the row of a call that may have moved a group past the record of `send`, before `poll`.

        That is a poll whose records are unknown, or a call that sets a position, which may then be committed.
        """
        history = self._history
        if send.key not in self._excuses:
            self._excuses[send.key] = self._list_excuses(send.key)
        rows, deadlines = self._excuses[send.key]
        if not history.ordered_in_time:
            return int(rows[0]) if len(rows) else None
        first = np.searchsorted(deadlines, history.invoked[send.row])
        is_excuse = first < len(rows) and history.invoked[rows[first]] < history.returned[poll.row]
        return int(rows[first]) if is_excuse else None

    def _list_excuses(self, key: str) -> tuple[Codes, Codes]:
        """Return the rows of such calls, and the latest time at which each or an earlier one can act."""
        history, (is_hidden_poll, moves) = self._history, self._unseen_moves
        rows = np.flatnonzero(is_hidden_poll | moves)
        others = self._partitions - {key, ""}
        codes = [
            code
            for code in np.unique(history.key[rows]).tolist()
            if name_partition(history.values, code) in others
        ]
        rows = rows[~np.isin(history.key[rows], codes)]
        # A seek to the end is evaluated only by the next poll, so its completion is no limit.
        return rows, np.maximum.accumulate(np.where(moves[rows], NEVER, history.returned[rows]))

    @cached_property
    def _partitions(self) -> set[str]:
        return {run.records[0].key for run in self.runs}

    @cached_property
    def _unseen_moves(self) -> tuple[Rows, Rows]:
        """Masks of the polls whose records are unknown, and of the calls that may set a group's position."""
        history = self._history
        moves = (
            history.calls("seek")
            | (history.calls("assign") & self._mark_processes(history.calls("subscribe", "commit")))
            | (history.calls("commit") & ~self._mark_processes(self._is_poll))  # as by an administrator
            | (history.calls("subscribe") & (history.outcome == INFO))
        )
        return self._is_poll & (history.outcome != OK), moves & (history.outcome != FAIL)


def find_jumps(records: Sequence[LogRecord]) -> Iterator[tuple[LogRecord, LogRecord]]:
    """Yield the successive records whose offsets are known, and are not consecutive."""
    for before, after in pairwise(records):
        if before.offset is not None and after.offset is not None and after.offset != before.offset + 1:
            yield before, after
