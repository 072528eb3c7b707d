"""Measure the staleness of sets: how much earlier reads would have to start to be linearizable.

    bounded-staleness:t=100ms  each read returns the state of the set at some time between 100 ms before its
                               invocation and its completion (Golab, Li, Shah, PODC 2011)

Elements that are ever removed are ignored, so the set only grows. Its states then form a chain, which orders
the reads and the additions. Here the read lacks a, so it must precede the addition. But it began 3 ms after
that had ended. This inversion needs t=3ms:

    time (ms)  process  operation
    1-2        ann      add(a)
    5-6        bob      read() -> {}

The exact bound is the greatest inversion. It is found in one pass over the chain, by comparing the latest
start so far with the earliest end at each chain position. Times are in the ticks of `AccessTimes`.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from dscheck.consistency.sessions.intervals import AccessTimes
from dscheck.consistency.sessions.sets.chains import Chain
from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead
from dscheck.histories.history import NEVER


class _Event(NamedTuple):
    time: int
    row: int


_NOT_BEGUN = _Event(-(2**63), -1)
_NOT_ENDED = _Event(NEVER, -1)


@dataclass(frozen=True, slots=True)
class Inversion:
    """An operation that must precede another, but began after that one completed."""

    lag: int
    """Nanoseconds from the other operation's completion to this operation's start; at least 1."""
    row: int
    completed_row: int
    is_read: bool
    """Whether the late operation is a read. If not, no bound suffices, because only reads may start earlier.
    """

    @property
    def needed_bound(self) -> int:
        """The least bound on staleness that allows it; NEVER if none does."""
        return self.lag if self.is_read else NEVER


def select_worst(inversions: Iterable[Inversion]) -> Inversion | None:
    return max(inversions, key=lambda inversion: (not inversion.is_read, inversion.lag), default=None)


@dataclass(slots=True)
class _Extremes:
    """The extreme times of the operations at one position of a chain."""

    last_add_start: _Event = _NOT_BEGUN
    last_read_start: _Event = _NOT_BEGUN
    first_end: _Event = _NOT_ENDED

    def merge(self, other: _Extremes) -> None:
        self.last_add_start = max(self.last_add_start, other.last_add_start)
        self.last_read_start = max(self.last_read_start, other.last_read_start)
        self.first_end = min(self.first_end, other.first_end)


@dataclass(frozen=True)
class InversionFinder:
    changes: SetChanges
    reads: Sequence[SetRead]
    times: AccessTimes
    """Indexed by history row."""

    def find_worst(self, chain: Chain) -> Inversion | None:
        # Chain position 2n has the additions that state n is the first to contain, and 2n + 1 has its reads.
        # The last position has the additions that no read saw. Each operation must precede all those at later
        # positions.
        positions = [_Extremes() for _ in range(2 * len(chain.states) + 1)]
        inversions: list[Inversion] = []
        for element, first_state in zip(chain.elements, chain.first_state.tolist(), strict=True):
            inversions += self._merge_element(chain.key, element, positions[2 * first_state])
        for number, reads in enumerate(chain.states):
            for read in reads:
                start, end = self._get_start(read.row), self._get_end(read.row)
                positions[2 * number + 1].merge(_Extremes(last_read_start=start, first_end=end))
        before = _Extremes()
        for position in positions:
            inversions += self._find_inversions(before, position.first_end)
            before.merge(position)
        return select_worst(inversions)

    def _merge_element(self, key: int, element: int, position: _Extremes) -> Iterator[Inversion]:
        """Merge an element's operations into its position, and yield the inversions among them.

        They must take effect in this order: the tests, such as `contains`, that did not find the element;
        its first addition; and the tests that found it.
        """
        adds = self.changes.rows[self.changes.list_additions(key, element)].tolist()
        # The element enters the set after the earliest start of an addition, and by the earliest end of one.
        add_start = min(map(self._get_start, adds))
        add_end = min(map(self._get_end, adds))
        last_absent_start, first_present_end = _NOT_BEGUN, _NOT_ENDED
        for row, is_present in self._membership_reads.get((key, element), ()):
            if is_present:
                first_present_end = min(first_present_end, self._get_end(row))
            else:
                last_absent_start = max(last_absent_start, self._get_start(row))
        # A test that missed the element must start before an addition ends. Both it and the first addition
        # must start before a test that found the element ends.
        yield from self._find_inversions(_Extremes(last_read_start=last_absent_start), add_end)
        yield from self._find_inversions(_Extremes(add_start, last_absent_start), first_present_end)
        position.merge(_Extremes(add_start, last_absent_start, min(add_end, first_present_end)))

    @cached_property
    def _membership_reads(self) -> dict[tuple[int, int], list[tuple[int, bool]]]:
        """For each element, the rows that tested only for it, and whether it was present."""
        history, by_element = self.changes.history, defaultdict(list)
        is_full_read = history.calls("read")
        for read in self.reads:
            if not is_full_read[read.row]:
                element = int(history.key[read.row]), int(history.argument[read.row])
                by_element[element].append((read.row, not read.observation.missing))
        return by_element

    def _get_start(self, row: int) -> _Event:
        return _Event(int(self.times.columns["started"][row]), row)

    def _get_end(self, row: int) -> _Event:
        return _Event(int(self.times.columns["ended"][row]), row)

    def _find_inversions(self, before: _Extremes, end: _Event) -> Iterator[Inversion]:
        for start, is_read in ((before.last_add_start, False), (before.last_read_start, True)):
            if start.time > end.time:
                lag = start.time // self.times.ticks_per_ns - end.time // self.times.ticks_per_ns
                yield Inversion(max(lag, 1), start.row, end.row, is_read)
