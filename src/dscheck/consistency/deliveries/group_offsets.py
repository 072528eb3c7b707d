"""Extract the commits of consumer groups, and the calls that show the offset at which a group is.

    bob   subscribe(),  poll() -> [[0, a], [1, b]],  commit(2)
    cat   subscribe(),  poll() -> [[2, c]],  committed() -> 2

Both of cat's results are *observations* of the group's offset. A consumer takes its position from its group
during a subscribe or a poll, and may keep it for long. So its records are an observation only if they are its
first of the partition, follow a restart, or do not continue its earlier ones.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from functools import cache, cached_property, partial
from typing import NamedTuple

import numpy as np

from dscheck.consistency.deliveries.consumers import RESTARTS
from dscheck.consistency.deliveries.indexed_log import IndexedLog, OffsetIndex
from dscheck.consistency.groups import Rows
from dscheck.consistency.log_records import LogRecord, get_offset, name_partition, parse_offsets
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.log import NO_OFFSET


class Commit(NamedTuple):
    """A commit of one partition that did not fail."""

    row: int
    offset: int
    """The lowest offset at which the group may resume. Some clients commit the last offset that they have
    consumed, and others the next, so the record at the committed offset may always come again."""
    is_bare: bool
    """Whether the call names no offset, and so stores the position that the poll before it has reached."""


class Observation(NamedTuple):
    """The offset of a group in one partition, at some time during or between two calls of a process."""

    since: int
    """The row of the first call in which the consumer may have taken this offset from its group."""
    row: int
    """The poll, or the call of `committed`, that shows the offset."""
    offset: int
    is_read: bool = False
    may_be_own: bool = False
    """Whether the consumer may have come here from its own earlier position."""
    may_have_advanced: bool = False
    """Whether a poll without a result may have advanced the position since it was taken."""


class GroupOffsets:
    def __init__(self, log: IndexedLog) -> None:
        history = self._history = log.history
        self._log, self._consumers = log, log.consumers
        self._keys: list[int] = history.key.tolist()
        self._name_partition = cache(partial(name_partition, history.values))
        self.processes: list[int] = history.process.tolist()
        self.groups: list[int] = log.consumers.groups.tolist()
        self.has_several_names = bool(log.consumers.groups.max() > 0)
        self.times: tuple[list[int], list[int]] = history.invoked.tolist(), history.returned.tolist()
        self._polled = defaultdict[str, list[LogRecord]](list)
        for poll in log.locate(log.polled):
            self._polled[poll.key].append(poll)
        self.unreadable: list[int] = []
        """The rows of the commits and reads whose offsets have an unknown shape."""
        self.commits = defaultdict[str, list[Commit]](list)
        """By partition, in order of invocation. So are the observations."""
        self.observations = defaultdict[str, list[Observation]](list)
        self._add_reads()
        positions = _Positions(log, self.processes)
        for key, polls in self._polled.items():
            self.observations[key] += positions.find_resumptions(key, polls, self)
            self.observations[key].sort(key=lambda seen: seen.row)
        if any(self.observations.values()):
            self._add_commits()

    def list_observed_partitions(self) -> list[str]:
        return [key for key, observations in self.observations.items() if observations]

    @cached_property
    def records(self) -> OffsetIndex:
        """All polled records."""
        return OffsetIndex(poll for polls in self._polled.values() for poll in polls)

    @cached_property
    def _partitions(self) -> set[str]:
        return {key for key, _ in self._log.messages}

    def _parse(self, row: int, code: int) -> dict[str, int] | None:
        offsets = parse_offsets(self._history.values, self._name_partition(self._keys[row]), code)
        if offsets and "" in offsets and "" not in self._partitions:  # the call names no partition
            offsets = dict.fromkeys(self._partitions, offsets[""]) if len(self._partitions) == 1 else None
        if offsets and "offset" in map(str.lower, offsets.keys() - self._partitions):  # a field, no partition
            offsets = None
        if offsets is None:
            self.unreadable.append(row)
        return offsets

    def _add_reads(self) -> None:
        history = self._history
        for row in np.flatnonzero(history.calls("committed") & (history.outcome == OK)).tolist():
            asked, result = history.values.value(int(history.argument[row])), int(history.result[row])
            # A partition that was requested, but that the result lacks, has no committed offset.
            is_list = isinstance(asked, tuple) and self._keys[row] == NIL
            absent = dict.fromkeys(map(str, asked), NO_OFFSET) if is_list else {}
            found = {} if absent and result == NIL else self._parse(row, result)
            if found is not None:
                for key, offset in (absent | found).items():
                    self.observations[key].append(Observation(row, row, offset, is_read=True))

    def _add_commits(self) -> None:
        history = self._history
        rows = np.flatnonzero(history.calls("commit") & (history.outcome != FAIL))
        for row, argument in zip(rows.tolist(), history.argument[rows].tolist(), strict=True):
            offsets = self._find_stored_positions(row) if argument == NIL else self._parse(row, argument)
            for key, offset in (offsets or {}).items():
                self.commits[key].append(Commit(row, offset, argument == NIL))

    # -- commits that name no offsets

    def _find_stored_positions(self, commit: int) -> dict[str, int]:
        """Return the positions that the poll before a commit reached. A rebalance may have changed others."""
        positions = self._reached.get(int(self._last_moves[commit]), {})
        key = self._name_partition(self._keys[commit])
        if key not in self._partitions:  # the commit is of all partitions
            return positions
        return {key: positions[key]} if key in positions else {}

    @cached_property
    def _reached(self) -> dict[int, dict[str, int]]:
        """By the row of a poll, the position after it in each partition of which it returned records."""
        positions = defaultdict[int, dict[str, int]](dict)
        for key, polls in self._polled.items():
            for poll in polls:
                positions[poll.row][key] = get_offset(poll) + 1
        return positions

    @cached_property
    def _last_moves(self) -> Codes:
        moves = self._consumers.is_poll | self._history.calls("assign", "seek", *RESTARTS)
        return self._consumers.find_latest(moves)

    def list_unknown_commits(self, key: str) -> list[Commit]:
        """Return the calls that may have stored an unknown offset of this partition."""
        history = self._history
        is_unknown = history.calls("commit") & (history.argument == NIL)
        for code in np.unique(history.key[is_unknown]).tolist():
            if self._name_partition(code) in self._partitions - {key, ""}:
                is_unknown &= history.key != code
        is_bare = is_unknown.copy()
        # Kafka's transactions commit the offsets that they have polled.
        is_unknown |= history.calls("txn") & self._consumers.is_poll
        is_unknown[self.unreadable] = history.calls("commit")[self.unreadable]
        is_unknown[[commit.row for commit in self.commits[key]]] = False
        rows = np.flatnonzero(is_unknown & (history.outcome != FAIL)).tolist()
        return [Commit(row, NO_OFFSET, bool(is_bare[row])) for row in rows]

    def list_probable_commits(self, key: str) -> list[Commit]:
        """Return the confirmed commits without an argument whose poll had no record of this partition.

        Each stores the position that an earlier poll reached, unless a rebalance has taken the partition.
        """
        history, has_records = self._history, np.zeros(len(self._history), np.bool_)
        has_records[[poll.row for poll in self._polled[key]]] = True
        moves = self._consumers.find_latest(has_records | history.calls("assign", "seek", *RESTARTS))
        return [
            commit._replace(offset=self._reached[int(moves[commit.row])][key])
            for commit in self.list_unknown_commits(key)
            if commit.is_bare and history.outcome[commit.row] == OK
            if moves[commit.row] >= 0 and has_records[moves[commit.row]]
        ]

    def may_have_switched(self, commit: int, observation: int) -> bool:
        """Whether the process subscribed with another string in between, which may name another group."""
        history = self._history
        rows = self._consumers.find_latest(_mark_possible(history, "subscribe"))[[commit, observation]]
        first, second = (history.values.value(int(code)) for code in history.argument[rows])
        return bool(rows.min() >= 0) and isinstance(second, str) and first != second

    def repeats(self, commit: Commit, unknown: Commit) -> bool:
        """Whether `unknown` can only have stored the position of `commit`, or a later one of the group."""
        is_own = self.processes[commit.row] == self.processes[unknown.row] and commit.row < unknown.row
        return is_own and commit.is_bare and unknown.is_bare and self._last_seeks[unknown.row] < commit.row

    @cached_property
    def _last_seeks(self) -> Codes:
        return self._consumers.find_latest(_mark_possible(self._history, "seek", "assign"))


class _Positions:
    """Distinguishes the positions that consumers took from their groups from those that they had or chose.

    The columns that begin with `last` have, for each row, that of an earlier call of its process, or -1.
    """

    def __init__(self, log: IndexedLog, processes: list[int]) -> None:
        history, consumers = log.history, log.consumers
        self._history, self._consumers, self._processes = history, consumers, processes
        self._is_take = consumers.is_poll | history.calls("subscribe", "connect", "reconnect")
        """A mask of the calls in which a consumer may take its position from its group."""
        self._is_after_timeout = consumers.mark_after(self._is_take & (history.outcome == INFO))
        self._last_subscribe = consumers.find_latest(_mark_possible(history, "subscribe"))
        self._last_restart = consumers.find_latest(_mark_possible(history, *RESTARTS)).tolist()
        self._last_leave = consumers.find_latest(
            history.calls("unsubscribe", "crash") & (history.outcome == OK)
        )
        self._last_failed_poll = consumers.find_latest(consumers.is_poll & (history.outcome == FAIL))
        self._is_assigned = consumers.find_latest(_mark_possible(history, "assign")) > self._last_subscribe
        if history.final is not None and history.metadata.has_whole_final_polls:
            self._is_assigned |= history.final

    @cached_property
    def _takes(self) -> dict[int, list[int]]:
        takes = defaultdict[int, list[int]](list)
        for row in np.flatnonzero(self._is_take).tolist():
            takes[self._processes[row]].append(row)
        return takes

    def find_resumptions(
        self, key: str, polls: list[LogRecord], offsets: GroupOffsets
    ) -> Iterator[Observation]:
        history, consumers = self._history, self._consumers
        seeks = consumers.mark_seeks(key) | _mark_possible(history, "assign")
        last_seek = consumers.find_latest(seeks)
        chooses = self._is_assigned | consumers.mark_after(seeks & (history.outcome == INFO))
        latest: dict[int, LogRecord] = {}  # by process
        for poll in polls:
            row, process = poll.row, self._processes[poll.row]
            before, latest[process] = latest.get(process), poll
            previous, continues = -1, False
            if before is not None:
                if before.row == row:
                    continue
                previous, step = before.row, get_offset(poll) - get_offset(before)
                continues = step == 1 or (step > 1 and not offsets.records.find_between(before, poll))
            if (
                (continues and self._last_restart[row] < previous)
                or chooses[row]
                or last_seek[row] > previous
            ):
                continue
            if self._last_leave[row] > previous:
                before, previous, continues = None, int(self._last_leave[row]), False
            if before is not None or self._last_subscribe[row] >= 0:
                yield self._observe(poll, before, previous, continues=continues)

    def _observe(
        self, poll: LogRecord, before: LogRecord | None, previous: int, *, continues: bool
    ) -> Observation:
        """`before` is the consumer's last record, and `previous` the row that set or dropped its position."""
        row, takes = poll.row, self._takes[self._processes[poll.row]]
        since = takes[bisect_right(takes, previous)]
        if before is not None and self._is_after_timeout[previous]:  # that call may act at any time
            since = previous
        may_have_advanced = bool(self._is_after_timeout[row] or self._last_failed_poll[row] >= since)
        is_ahead = before is not None and get_offset(before) < get_offset(poll)
        # Only a member is moved forward by its group. If another consumer skips, that is for `in-order`.
        may_be_own = continues or (is_ahead and bool(may_have_advanced or self._last_subscribe[row] < 0))
        return Observation(since, row, get_offset(poll), False, may_be_own, may_have_advanced)


def _mark_possible(history: History, *functions: str) -> Rows:
    """Return a mask of the calls of these functions that did not fail."""
    is_possible: Rows = history.calls(*functions) & (history.outcome != FAIL)
    return is_possible
