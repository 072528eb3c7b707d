"""Follow the positions of a log's consumers.

    bob   poll() -> [[0, a]],  poll() -> [[1, b], [4, e]],  seek(0),  poll() -> [[0, a]]

Here a, b, e are one consumer run, and the second a is another. In the jump from b to e, bob has passed the
offsets 2 and 3, so he should have received any committed record there.

A process that subscribes is a member of a consumer group. A rebalance may reset its position before any poll,
so each poll is a run of its own. But a member resumes at an offset that its group has committed. If it jumps
between two polls of one subscription, its group has passed the offsets between, and some member should have
received their records. The same holds for two polls of any members, if the history shows that they are of one
group. `Consumers.find_excuse` looks for the exceptions.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Final, NamedTuple

import numpy as np

from dscheck.consistency.deliveries import jepsen_clients
from dscheck.consistency.groups import Rows
from dscheck.consistency.log_records import (
    LogRecord,
    mark_polls,
    name_partition,
    parse_offsets,
)
from dscheck.histories.history import FAIL, INFO, NEVER, OK, History
from dscheck.histories.values import Codes

RESTARTS: Final = ("subscribe", "unsubscribe", "crash", "connect", "disconnect", "reconnect")
"""The functions, besides `assign` and `seek`, after which a consumer may be at any position."""
UNNAMED: Final = -1
"""The number of a group that the history does not name."""


class Run(NamedTuple):
    """Successive records that were polled from one partition."""

    records: list[LogRecord]
    is_shared: bool
    """Whether it is a whole subscription or group, so that other polls may have the records that it lacks."""


class Consumers:
    def __init__(self, history: History, polled: Sequence[LogRecord]) -> None:
        self._history, self._polled, self.is_poll = history, polled, mark_polls(history)
        keeps_positions = jepsen_clients.mark_keeping_assigns(history)
        self._assignments = jepsen_clients.find_assignments(history, keeps_positions, self.is_poll)
        is_timed_out = history.outcome == INFO
        restarts = history.calls("seek", "assign", *RESTARTS) & ~keeps_positions
        restarts &= history.outcome != FAIL
        self.is_late = is_timed_out & (restarts | self.is_poll)
        """A mask of the calls that may move their consumer at any later time."""
        self._seeks = self._index_seeks()
        restarts[[row for rows in self._seeks.values() for row in rows]] = False
        # A client may reconnect after any timeout.
        self._subscription_starts = self._find_starts(restarts | is_timed_out)
        # A subscribe may be recorded for another process, so only an assign shows that one is no member.
        subscribes = self._mark_processes(history.calls("subscribe"))
        self._is_member = subscribes | (subscribes.any() & ~self._mark_processes(history.calls("assign")))
        # The records of a failed poll may be polled again.
        is_failed_poll = self.is_poll & (history.outcome == FAIL)
        self._resets = restarts | is_timed_out | is_failed_poll | self._is_member
        self._run_starts = self._find_starts(self._resets | self.mark_after(self.is_late))
        runs = jepsen_clients.split_at_rebalances(history, self._split(polled, self._run_starts))
        self.runs = [Run(records, False) for records in runs]
        self._excuses: dict[tuple[str, int], tuple[Codes, Codes]] = {}

    @cached_property
    def groups(self) -> Codes:
        """By row, the number of the group that its process last named, as in `subscribe({"group": "a"})`."""
        history, numbers = self._history, dict[str, int]()
        if history.metadata.has_one_group:
            return np.zeros(len(history), np.int64)
        groups = np.full(len(history), UNNAMED)
        for row in np.flatnonzero(history.calls("subscribe") & (history.outcome != FAIL)).tolist():
            argument = history.values.value(int(history.argument[row]))
            if isinstance(argument, dict) and argument.get("group") is not None:
                groups[row] = numbers.setdefault(str(argument["group"]), len(numbers))
        return groups[self._find_starts(groups != UNNAMED)] if numbers else groups

    @cached_property
    def shared_runs(self) -> list[Run]:
        """The records of each subscription, and then those of each named group."""
        is_member, groups = self._is_member.tolist(), self.groups.tolist()
        polled = [poll for poll in self._polled if is_member[poll.row]]
        subscribes = self.mark_after(self._history.calls("subscribe")).tolist()
        by_group = defaultdict[tuple[int, str], list[LogRecord]](list)
        for poll in polled:
            if groups[poll.row] != UNNAMED and subscribes[poll.row]:
                by_group[groups[poll.row], poll.key].append(poll)
        runs = (*self._split(polled, self._subscription_starts), *by_group.values())
        return [Run(records, True) for records in runs]

    def list_late_jumps(self) -> list[tuple[LogRecord, LogRecord]]:
        """Return the jumps between polls that only the late effect of an earlier call separates."""
        is_affected = (self.mark_after(self.is_late) & ~self._is_member).tolist()
        polled = [poll for poll in self._polled if is_affected[poll.row]] if self.is_late.any() else []
        runs = self._split(polled, self._find_starts(self._resets)) if polled else []
        return [
            (before, after) for run in runs for before, after in find_jumps(run) if before.row != after.row
        ]

    def _index_seeks(self) -> dict[tuple[int, str], list[int]]:
        """By process and partition, return the rows of the successful seeks that name their partitions."""
        history, seeks = self._history, defaultdict[tuple[int, str], list[int]](list)
        for row in np.flatnonzero(history.calls("seek") & (history.outcome == OK)).tolist():
            key = name_partition(history.values, int(history.key[row]))
            keys = set(parse_offsets(history.values, key, int(history.argument[row])) or [key])
            if keys <= self._partitions - {""}:
                for name in keys:
                    seeks[int(history.process[row]), name].append(row)
        return dict(seeks)

    def _count_seeks(self, row: int, key: str) -> int:
        """Return how often the process of a row had sought in this very partition."""
        return bisect_left(self._seeks.get((int(self._history.process[row]), key), ()), row)

    def _get_assign(self, row: int, key: str) -> int:
        return self._assignments.get(row, jepsen_clients.UNASSIGNED).get_start(key)

    def mark_seeks(self, key: str) -> Rows:
        """Return a mask of the seeks that may have set a position in this partition."""
        is_seek: Rows = self._history.calls("seek") & (self._history.outcome != FAIL)
        is_seek[[row for rows in self._seeks.values() for row in rows]] = False
        is_seek[[row for (_, name), rows in self._seeks.items() if name == key for row in rows]] = True
        return is_seek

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

    def find_latest(self, rows: Rows) -> Codes:
        """For each row, return the latest of these up to it in its process; -1 if there is none."""
        if not rows.any():
            return np.full(len(rows), -1)
        starts = self._find_starts(rows)
        return np.where(rows[starts], starts, -1)

    def mark_after(self, rows: Rows) -> Rows:
        """Return a mask of these operations, and of all later ones of their processes."""
        return self.find_latest(rows) >= 0

    def _split(self, polled: Iterable[LogRecord], starts: Codes) -> list[list[LogRecord]]:
        runs, by_row = defaultdict[tuple[int, str, int, int], list[LogRecord]](list), starts.tolist()
        for (row, key), records in groupby(polled, attrgetter("row", "key")):
            assign = self._get_assign(row, key)
            seeks = self._count_seeks(row, key) if self._seeks else 0
            runs[by_row[row], key, assign, seeks] += records
        return list(runs.values())

    @cached_property
    def _empty_polls(self) -> dict[str, Codes]:
        """By partition, the rows of the polls that returned nothing; "" has those without a key."""
        is_empty = self.is_poll & (self._history.outcome == OK)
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
        if end <= last.row or self._count_seeks(end, last.key) != self._count_seeks(last.row, last.key):
            return None
        assigns = {self._get_assign(row, last.key) for row in (last.row, end)}
        return end if len(assigns) == 1 else None

    def find_excuse(self, send: LogRecord, poll: LogRecord) -> int | None:
        """Return the row of a call that may have moved a group past the record of `send`, before `poll`.

        That is a poll whose records are unknown, or a call that sets a position, which may then be committed.
        """
        history, subject = self._history, (send.key, int(self.groups[poll.row]))
        if subject not in self._excuses:
            self._excuses[subject] = self._list_excuses(*subject)
        rows, deadlines = self._excuses[subject]
        if not history.ordered_in_time:
            return int(rows[0]) if len(rows) else None
        first = np.searchsorted(deadlines, history.invoked[send.row])
        is_excuse = first < len(rows) and history.invoked[rows[first]] < history.returned[poll.row]
        return int(rows[first]) if is_excuse else None

    def _list_excuses(self, key: str, group: int) -> tuple[Codes, Codes]:
        """Return the rows of such calls, and the latest time at which each or an earlier one can act."""
        history, (is_hidden_poll, moves) = self._history, self._unseen_moves
        may_be_member = (self.groups == group) | (self.groups == UNNAMED) | (group == UNNAMED)
        rows = np.flatnonzero((is_hidden_poll | moves) & may_be_member)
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
        return {poll.key for poll in self._polled}

    @cached_property
    def _unseen_moves(self) -> tuple[Rows, Rows]:
        """Masks of the polls whose records are unknown, and of the calls that may set a group's position."""
        history = self._history
        moves = (
            history.calls("seek")
            | (history.calls("assign") & self._mark_processes(history.calls("subscribe", "commit")))
            | (history.calls("commit") & ~self._mark_processes(self.is_poll))  # as by an administrator
            | (history.calls("subscribe") & (history.outcome == INFO))
        )
        return self.is_poll & (history.outcome != OK), moves & (history.outcome != FAIL)


def find_jumps(records: Sequence[LogRecord]) -> Iterator[tuple[LogRecord, LogRecord]]:
    """Yield the successive records whose offsets are known, and are not consecutive."""
    for before, after in pairwise(records):
        if before.offset is not None and after.offset is not None and after.offset != before.offset + 1:
            yield before, after
