"""What a call reads, changes and locks when it runs alone, and which preemptions are likely to fail.

    def add(self, key):
        self.calls += 1
                                    # point 1
        if key not in self.items:
                                    # point 2
            self.items.append(key)

Let another call B run at a point of a call A. Two accesses conflict if one changes what the other uses. Let B
be `self.items.clear()`. At point 1, it conflicts only with what A does afterwards, so the run equals the
order B, A. Likewise, if it conflicted only with what A did before, the run would equal A, B. A race needs a
conflict on both sides, as at point 2. This is Lipton's reduction ("Reduction: a method of proving properties
of parallel programs").

The `Footprint` of a call is only an estimate, so the ranks order the preemptions, and exclude none.
"""

from collections.abc import Hashable
from enum import Enum, auto
from typing import NamedTuple

from dscheck.testing.concurrency.execution.fingerprints import Lock
from dscheck.testing.concurrency.search.pairs import Preemption


class Rank(Enum):
    LIKELY = auto()
    """The other call conflicts with accesses before and after the point, and with those since the previous
    point. If it did not conflict with these latest ones, a switch at the previous point would do the same."""
    POSSIBLE = auto()
    """The other call can run, and conflicts with what the preempted call has done."""
    UNLIKELY = auto()


class Accesses(NamedTuple):
    """Names of attributes, globals and locks. A change of a name conflicts with each use of it."""

    used: frozenset[Hashable] = frozenset()
    changed: frozenset[Hashable] = frozenset()

    def join(self, other: Accesses) -> Accesses:
        is_included = other.used <= self.used and other.changed <= self.changed
        return self if is_included else Accesses(self.used | other.used, self.changed | other.changed)

    def affects(self, other: Accesses) -> bool:
        return not self.changed.isdisjoint(other.used)

    def conflicts(self, other: Accesses) -> bool:
        return self.affects(other) or other.affects(self)


class Point(NamedTuple):
    preemption: Preemption
    instruction: Hashable
    """The last instruction before the point."""
    before: Accesses
    after: Accesses
    latest: Accesses
    """The accesses since the previous point. Empty in the later rounds of a loop."""
    locks: frozenset[Lock]


class Footprint(NamedTuple):
    points: tuple[Point, ...]
    total: Accesses
    inputs: frozenset[str]
    """The names that it depends on: all that it uses, except for counters that it only adds to."""
    acquisitions: tuple[tuple[Lock, Accesses], ...]
    """Each lock that it acquires, in order, with its accesses up to then."""
    is_alone: bool
    """Whether nothing but the clients could run, so that `points` has all its preemptions."""

    def get_accesses_until_blocked(self, locks: frozenset[Lock]) -> Accesses:
        """Return the accesses that it can make while another call holds these locks."""
        return next((accesses for lock, accesses in self.acquisitions if lock in locks), self.total)

    def may_run_at(self, point: Point) -> bool:
        return all(lock not in point.locks for lock, _ in self.acquisitions)


def rank_preemption(point: Point, other: Footprint) -> Rank:
    """Return the rank of a switch to another call.

    Only what that call can do before it blocks on a lock held at the point counts. A conflict with the
    earlier accesses alone is still POSSIBLE if the call does not block, because footprints are estimates.
    """
    accesses = other.get_accesses_until_blocked(point.locks)
    if accesses.conflicts(point.before) and accesses.conflicts(point.after):
        return Rank.LIKELY if accesses.conflicts(point.latest) else Rank.POSSIBLE
    return Rank.POSSIBLE if other.may_run_at(point) and accesses.conflicts(point.before) else Rank.UNLIKELY


def sees_partial_update(point: Point, second: Accesses, third: Accesses) -> bool:
    """Return whether two calls at a point would see half of an update.

    `second` and `third` are the accesses of two other calls, which both run while the first is preempted.
    Between `self.low = 1` and `self.high = 1`, that is so if `second` reads `low` and `third` reads `high`.
    """
    second_reads, third_reads = second.used - second.changed, third.used - third.changed
    return bool(point.latest.changed & second_reads and point.after.changed & third_reads)


def may_come_between(point: Point, second: Accesses, third: Accesses) -> bool:
    """Return whether one of two calls conflicts with the latest access, and the other with a later one."""
    orders = (second, third), (third, second)
    return any(one.conflicts(point.latest) and other.conflicts(point.after) for one, other in orders)
