"""Active-passive failover between two regions, with a recovery point objective (RPO).

Replication between regions is asynchronous, so a disaster loses the unreplicated tail of acknowledged writes.
The RPO limits that tail. It holds only if the primary blocks writes when replication lags too far, as Aurora
PostgreSQL does with `rds.global_db_rpo`. A region on its own therefore soon blocks too, until the other
returns or the objective is waived.

When the failed region returns, its tail is replicated, and must not overwrite newer writes. With `--restarts
0` it never returns.

The primary may be only partitioned, so it must stop before the secondary takes over. It therefore writes
under a lease. The lease itself is left out (see `leader_lease`): the secondary sees when it has ended. So is
the routing of clients (see `dns_failover`).
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    durable,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)

Write = NewType("Write", int)


class Region(Node):
    has: set[Write] = durable(set())
    """The writes that it stores."""
    shows: int = durable(0)
    """The write that reads return."""
    writable: bool = volatile(False)

    def lacks(self, other: Region) -> set[Write]:
        """Return the writes that only the other region has."""
        return {w for w in other.has if w not in self.has}


class MultiRegionFailover(Model):
    """Multi-region failover: one region accepts writes, and a disaster loses no more than the RPO."""

    pinned: ClassVar = (
        Count({"writes": 1}, 80, 276),
        Count({}, 440, 1_576),
        Count({"writes": 5, "window": 2, "crashes": 2, "restarts": 2}, 5_760),
    )
    writes: int = param(3, "writes, all of them to one record", least=1)
    window: int = param(1, "the RPO: writes that a disaster may lose", least=1)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 1)

    region: ClassVar[type[Region]] = Region

    linked: bool = var(True)
    """Whether the link between the regions is up."""
    told: int = var(0)
    """The number of acknowledged writes. Writes are numbered from 1, so this is also the latest."""

    def setup(self) -> None:
        self.domain(Write, range(1, self.writes + 1))
        [east] = self.make(self.region, 1, "east")
        self.make(self.region, 1, "west")
        east.writable = True

    # -- replication

    @action
    def write(self, r: Region) -> None:
        """Accept a write, and acknowledge it before it is replicated."""
        [other] = r.peers
        require(r.writable and self.told < self.writes and self.may_write(len(other.lacks(r))))
        self.told += 1
        r.has.add(Write(self.told))
        r.shows = self.told

    def may_write(self, tail: int) -> bool:
        """Return whether the RPO allows another write, when `tail` writes are not yet replicated."""
        return tail < self.window

    @action
    def copy(self, r: Region, to: Region) -> None:
        """Replicate the oldest missing write, which may be from the tail of a failed region."""
        missing = to.lacks(r)
        require(self.linked and missing)
        to.has.add(min(missing))
        to.shows = self.newer(min(missing), to.shows)

    def newer(self, copied: int, shown: int) -> int:
        return max(copied, shown)

    @action
    def toggle_link(self) -> None:
        """Break or repair the link between the regions."""
        self.linked = not self.linked

    # -- failover

    @action
    def stop(self, r: Region) -> None:
        """End the primary's lease, after a failed health check or for a planned switchover."""
        require(r.writable)
        r.writable = False

    @action
    def take_over(self, r: Region) -> None:
        [other] = r.peers
        require(not r.writable and self.has_stopped(other) and self.may_take_over(r, other))
        r.writable = True

    def has_stopped(self, r: Region) -> bool:
        return not (r.up and r.writable)

    def may_take_over(self, r: Region, other: Region) -> bool:
        """A region must catch up first, unless the other one is unreachable."""
        return not self.is_reachable(other) or not r.lacks(other)

    def is_reachable(self, other: Region) -> bool:
        return other.up and self.linked

    # -- properties

    @always
    def one_primary(self, a: Region, b: Region) -> bool:
        return a is b or not (a.up and a.writable and b.up and b.writable)

    @always
    def within_rpo(self, r: Region) -> bool:
        """The primary lacks at most `window` acknowledged writes."""
        return not r.writable or self.told - len(r.has) <= self.window

    @every_step
    def lossless_switchover(self, r: Region) -> bool:
        """A switchover between two connected regions loses no write."""
        [other] = r.peers
        takes_over = r.writable and not before(lambda: r.writable)
        return not takes_over or not self.is_reachable(other) or not r.lacks(other)

    @always
    def reads_newest_write(self, r: Region, w: Write) -> bool:
        return w not in r.has or w <= r.shows

    @recoverable
    def nothing_is_lost(self, w: Write) -> bool:
        """Every acknowledged write can still reach a writable region."""
        return w > self.told or any(r.writable and w in r.has for r in self.all(Region))

    @every_step
    def only_the_primary_writes(self, r: Region) -> bool:
        """A new write is accepted only by a writable region."""
        is_new = self.told > before(lambda: self.told)
        return not is_new or r.writable or self.told not in r.has

    @sometimes
    def primary_lacks_a_write(self, r: Region, w: Write) -> bool:
        return r.writable and w <= self.told and w not in r.has

    @sometimes
    def all_replicated(self) -> bool:
        return all(len(r.has) == self.writes for r in self.all(Region))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=MultiRegionFailover, breaks="one_primary", steps=2)
class FailoverWithoutFencing(MultiRegionFailover):
    """An unreachable primary is presumed dead, but still accepts writes: split brain."""

    def has_stopped(self, r: Region) -> bool:
        return not self.is_reachable(r) or super().has_stopped(r)


class ProudRegion(Region):
    """A region that is still the primary after a restart."""

    writable: bool = durable(False)


@mutant(of=MultiRegionFailover, breaks="one_primary", steps=3)
class RestartsAsPrimary(MultiRegionFailover):
    """The primary role is stored in the region's own configuration, and so survives a restart."""

    region = ProudRegion


@mutant(of=MultiRegionFailover, breaks="within_rpo", steps=4)
class UnboundedLag(MultiRegionFailover):
    """Writes are never blocked, so replication lag can exceed the RPO."""

    def may_write(self, tail: int) -> bool:
        return True


@mutant(of=MultiRegionFailover, breaks="lossless_switchover", steps=3)
class SwitchesBeforeCatchUp(MultiRegionFailover):
    """A planned switchover does not wait for replication to catch up."""

    def may_take_over(self, r: Region, other: Region) -> bool:
        return True


@mutant(of=MultiRegionFailover, breaks="reads_newest_write", steps=6)
class ReplayOverwritesNewer(MultiRegionFailover):
    """The tail of the failed region is replayed over newer writes."""

    def newer(self, copied: int, shown: int) -> int:
        return copied


@mutant(of=MultiRegionFailover, breaks="nothing_is_lost", steps=5, params={"writes": 1})
class RestoreDiscardsTail(MultiRegionFailover):
    """A returning region is restored from a copy of the other one, which discards its tail."""

    def copy(self, r: Region, to: Region) -> None:
        require(self.linked and r.writable)
        to.has, to.shows = set(r.has), r.shows
