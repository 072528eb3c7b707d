"""Find the consumer groups that are behind an offset whose commit was confirmed.

    bob   poll() -> [[0, a], [1, b]],  commit(2)
    cat                                           subscribe(),  poll() -> [[0, a]]

A group's offset in a partition is like a register: commits write it, and observations read it. An observation
is compared with the last commit that was confirmed before it. If it is lower, another commit must explain it,
by having taken effect later. One that timed out can do so once, and only for an observation of its very
offset: otherwise one early timeout would excuse every later rewind.

The example is a violation only if bob and cat are of one group. If the history does not say so, they are
taken for one, but a rewind behind the commit of another process leaves the level undecided.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property
from itertools import accumulate, takewhile
from typing import Final, NamedTuple

from dscheck.consistency.deliveries.consumers import UNNAMED
from dscheck.consistency.deliveries.group_offsets import Commit, GroupOffsets, Observation
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence, format_offset
from dscheck.consistency.log_records import LogRecord
from dscheck.consistency.operation_formatting import cite, format_transaction
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import NEVER, OK

_GROUP_REMEDY: Final = (
    'give each subscribe an argument such as {"group": "billing"}, or add the hint one_group'
)
_SHAPE_REMEDY: Final = "record an offset and the key of its partition, or a map from partitions to offsets"
_OFFSET_REMEDY: Final = "record the offsets of commits"
_POSITION_REMEDY: Final = "record a call of committed whenever a member gets a partition"


class Rewinds:
    def __init__(self, log: IndexedLog) -> None:
        self.violations: list[Occurrence] = []
        self.doubt: str | None = None
        """Why the level is undecided if there is no violation."""
        self.untested = "no commit of an offset was confirmed"
        """Why no commit was put to the test; empty if one was."""
        history = log.history
        if not (history.calls("commit") & (history.outcome == OK)).any():
            return
        offsets = GroupOffsets(log)
        partitions = [_Partition(log, offsets, key) for key in offsets.list_observed_partitions()]
        self.violations = sorted(
            (case for one in partitions for case in one.violations), key=lambda case: case.records[-1].row
        )
        self.untested = "no consumer resumed from its group, or called committed, after a confirmed commit"
        if any(partition.is_tested for partition in partitions):
            self.untested = ""
        self.doubt = next((partition.doubt for partition in partitions if partition.doubt), None)
        if unplaced := [poll for poll in log.polled_without_offset if not log.locate([poll])]:
            self.doubt = f"{log.format_poll(unplaced[0])}: record the offsets"
        if offsets.unreadable:
            self.doubt = f"{cite(history, offsets.unreadable[0])} has no readable offset: {_SHAPE_REMEDY}"


class _Scope(NamedTuple):
    """The processes whose commits are compared with an observation."""

    group: int | None = None
    """None for all groups."""
    process: int | None = None


class _Timeline:
    """Commits of one partition, which are given in order of invocation."""

    def __init__(self, commits: Sequence[Commit], returned: Sequence[int]) -> None:
        self.commits = commits
        self._timed_out = [commit for commit in commits if returned[commit.row] == NEVER]
        self._by_row = [commit for commit in commits if returned[commit.row] != NEVER]
        self._confirmed = sorted(self._by_row, key=lambda commit: returned[commit.row])
        self._times = [returned[commit.row] for commit in self._confirmed]
        self._latest = list(accumulate(self._confirmed, max))
        """By index in `_confirmed`, the last to begin of those up to there."""

    @cached_property
    def _earliest(self) -> list[Commit]:
        """By index in `_confirmed`, the first to begin of those from there on."""
        return list(accumulate(reversed(self._confirmed), min))[::-1]

    def find_last(self, time: int) -> Commit | None:
        """Return the last to begin of the commits that were confirmed before this time."""
        count = bisect_left(self._times, time)
        return self._latest[count - 1] if count else None

    def find_last_before_row(self, row: int) -> Commit | None:
        """Return the last confirmed commit that began before a row."""
        count = bisect_left(self._by_row, row, key=lambda commit: commit.row)
        return self._by_row[count - 1] if count else None

    def list_between(self, time: int, end_row: int) -> Iterator[Commit]:
        """Yield the commits that may have taken effect after a time, and that began before a row."""
        for index in range(bisect_right(self._times, time), len(self._confirmed)):
            if self._earliest[index].row >= end_row:
                break
            if self._confirmed[index].row < end_row:
                yield self._confirmed[index]
        yield from takewhile(lambda commit: commit.row < end_row, self._timed_out)


class _Partition:
    """Checks the observations of one partition. Its results are `violations`, `doubt` and `is_tested`."""

    def __init__(self, log: IndexedLog, offsets: GroupOffsets, key: str) -> None:
        self.violations: list[Occurrence] = []
        self.doubt: str | None = None
        self.is_tested = False
        self._history, self._offsets, self._key = log.history, offsets, key
        self._invoked, self._returned = offsets.times
        self._processes, self._groups = offsets.processes, offsets.groups
        self._timelines: dict[_Scope, _Timeline] = {}
        self._effects: dict[Commit, int] = {}
        """For the commits that have explained an observation, the time by which they took effect."""
        self._reads = defaultdict[int, list[Observation]](list)
        """By process, its calls of `committed` so far."""
        for seen in offsets.observations[key]:
            self._check(seen)

    def _check(self, seen: Observation) -> None:
        if seen.is_read:
            self._reads[self._processes[seen.row]].append(seen)
        last = self._find_last(self._guess_scope(seen), seen, seen.row)
        if last and last.offset > 0 and not _is_behind(seen, last):
            self.is_tested = True
        if seen.may_be_own:
            return
        certain = self._find_last(self._identify_scope(seen), seen, seen.since)
        guessed = self._find_last(self._guess_scope(seen), seen, seen.since)
        if certain and _is_behind(seen, certain) and not any(self._list_explanations(seen, certain)):
            self._report(seen, certain)
        elif guessed and _is_behind(seen, guessed):
            self._choose_explanation(seen, guessed)
        elif last and _is_behind(seen, last) and not any(self._list_explanations(seen, last)):
            reads = self._reads[self._processes[seen.row]]
            recent = reads[bisect_left(reads, seen.since, key=lambda read: read.row) :]
            if not any(read.offset <= seen.offset for read in recent):
                self._doubt(
                    seen, last, f"it may have got that position before the commit: {_POSITION_REMEDY}"
                )
        elif commit := self._find_probable(seen):
            self._doubt(seen, commit, f"a rebalance may have preceded the commit: {_OFFSET_REMEDY}")

    def _find_probable(self, seen: Observation) -> Commit | None:
        """Return a commit that the observation is behind, if that commit included this partition."""
        commit = self._probable.find_last(self._invoked[seen.since])
        if not commit or self._guess_scope(seen).group not in (None, self._groups[commit.row]):
            return None
        return commit if _is_behind(seen, commit) and not any(self._list_explanations(seen, commit)) else None

    def _report(self, seen: Observation, commit: Commit) -> None:
        """Report a rewind that no commit of a known offset explains, unless one of an unknown offset may."""
        if self._groups[seen.row] == UNNAMED and self._offsets.may_have_switched(commit.row, seen.row):
            self._doubt(seen, commit, f"it may have changed its group: {_GROUP_REMEDY}")
            return
        for other in self._list_later(self._unknown, seen, commit):
            if not self._offsets.repeats(commit, other):
                call = cite(self._history, other.row)
                self._doubt(seen, commit, f"{call} may have committed less: {_OFFSET_REMEDY}")
                return
        records = self._locate(commit), self._locate(seen)
        self.violations.append(Occurrence("forgotten-commit", self._describe(seen, commit), records))

    def _choose_explanation(self, seen: Observation, commit: Commit) -> None:
        """Choose the commit of the same group that has lowered the offset, or record why there is none."""
        scope, effects = self._guess_scope(seen), self._effects
        candidates = [
            other
            for other in self._list_explanations(seen, commit)
            if scope.group in (None, self._groups[other.row])
        ]
        if unspent := [one for one in candidates if effects.get(one, NEVER) > self._invoked[commit.row]]:
            best = min(unspent, key=lambda other: effects.get(other, self._returned[other.row]))
            effects.setdefault(best, min(self._returned[best.row], self._returned[seen.row]))
        elif candidates:
            call = cite(self._history, candidates[0].row)
            self._doubt(seen, commit, f"{call} could explain that, but is needed for an earlier rewind")
        else:
            self._doubt(seen, commit, f"they may be of different groups: {_GROUP_REMEDY}")

    def _list_explanations(self, seen: Observation, commit: Commit) -> Iterator[Commit]:
        """Yield the commits that may have replaced `commit` by the offset that was observed."""
        for other in self._list_later(self._get_timeline(_Scope()), seen, commit):
            if not _is_behind(seen, other) and (
                self._returned[other.row] != NEVER
                or seen.may_have_advanced
                or not self._offsets.records.find_between(self._locate(other), self._locate(seen))
            ):
                yield other

    def _list_later(self, timeline: _Timeline, seen: Observation, commit: Commit) -> Iterator[Commit]:
        """Yield the commits that may be of the observer's group, and may lie between `commit` and `seen`."""
        processes, group = self._processes, self._groups[seen.row]
        others: Iterable[Commit] = timeline.commits
        if self._history.ordered_in_time:
            end_row = bisect_left(self._invoked, self._returned[seen.row])
            others = timeline.list_between(self._invoked[commit.row], end_row)
        for other in others:
            is_confirmed = self._returned[other.row] != NEVER
            is_early = (
                is_confirmed and processes[other.row] == processes[commit.row] and other.row < commit.row
            )
            is_late = processes[other.row] == processes[seen.row] and other.row > seen.row
            if (
                not is_early
                and not is_late
                and (group == UNNAMED or self._groups[other.row] in (group, UNNAMED))
            ):
                yield other

    def _find_last(self, scope: _Scope, seen: Observation, row: int) -> Commit | None:
        """Return the last commit that was confirmed before a row of the observer.

        Its own calls are in order even if their times touch, or if there is no real time.
        """
        own = self._get_timeline(self._get_own_scope(seen)).find_last_before_row(row)
        if not self._history.ordered_in_time:
            return own
        last = self._get_timeline(scope).find_last(self._invoked[row])
        return max(own, last) if own and last else own or last

    def _get_own_scope(self, seen: Observation) -> _Scope:
        return _Scope(self._groups[seen.row], self._processes[seen.row])

    def _identify_scope(self, seen: Observation) -> _Scope:
        """Return what is certain: the group that the process has named, or else the process itself."""
        group = self._groups[seen.row]
        return self._get_own_scope(seen) if group == UNNAMED else _Scope(group)

    def _guess_scope(self, seen: Observation) -> _Scope:
        """Take all unnamed groups for one, and for the named one if there is only one."""
        return _Scope(self._groups[seen.row]) if self._offsets.has_several_names else _Scope()

    def _get_timeline(self, scope: _Scope) -> _Timeline:
        if scope not in self._timelines:
            commits = self._offsets.commits[self._key]
            if scope.process is not None:
                commits = self._by_process[scope.process]
            own = [commit for commit in commits if scope.group in (None, self._groups[commit.row])]
            self._timelines[scope] = _Timeline(own, self._returned)
        return self._timelines[scope]

    @cached_property
    def _by_process(self) -> dict[int, list[Commit]]:
        commits = defaultdict[int, list[Commit]](list)
        for commit in self._offsets.commits[self._key]:
            commits[self._processes[commit.row]].append(commit)
        return commits

    @cached_property
    def _unknown(self) -> _Timeline:
        return _Timeline(self._offsets.list_unknown_commits(self._key), self._returned)

    @cached_property
    def _probable(self) -> _Timeline:
        return _Timeline(self._offsets.list_probable_commits(self._key), self._returned)

    def _locate(self, call: Commit | Observation) -> LogRecord:
        return LogRecord(call.row, self._key, call.offset, value=0, position=0)

    def _doubt(self, seen: Observation, commit: Commit, reason: str) -> None:
        self.doubt = self.doubt or Reason(f"{self._describe(seen, commit)}; {reason}", Remedy.NONE)

    def _describe(self, seen: Observation, commit: Commit) -> str:
        committer, observer = (format_transaction(self._history, call.row) for call in (commit, seen))
        offset = format_offset(self._locate(commit))
        if commit.is_bare:
            offset = f"its position, {offset},"
        if not seen.is_read:
            event = f"resumed at offset {seen.offset}"
        elif seen.offset < 0:
            event = "found no committed offset"
        else:
            event = f"read the committed offset {seen.offset}"
        return f"{committer} committed {offset} and got a confirmation, but {observer} later {event}"


def _is_behind(seen: Observation, commit: Commit) -> bool:
    # A bare commit may store the last offset that was consumed, which is one less than the position.
    stored = commit.offset - 1 if seen.is_read and commit.is_bare else commit.offset
    return max(seen.offset, 0) < stored
