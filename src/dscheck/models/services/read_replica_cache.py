"""Cache invalidation in a region with a lagging read replica.

Writes go to the primary in another region, and reach the replica later. If the cache is invalidated during
this replication lag, the next reader fills it from the stale replica, and the old value stays. So the replica
invalidates the cache, after it applies each write. For read-your-writes, a local writer also sets a remote
marker, which redirects readers to the primary until the replica has caught up. Leases reject the fills of
slow readers (see `cache_aside`).

Facebook's memcache has all three mechanisms (Nishtala et al., "Scaling Memcache at Facebook", NSDI 2013,
sections 3.2.1 and 5). Unlike those here, its markers have no version and can be evicted. The paper accepts
both risks as rare; `UnversionedMarkers` and `EvictsMarkers` show them.

There is one key, whose values are represented by their versions. A local write sets the marker, writes and
invalidates in one step, where the paper has three.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    eventually_always,
    mutant,
    param,
    require,
    sometimes,
    var,
)


class Reader(Node):
    """A client after a cache miss."""

    fetched: int = var(0)
    """The version that it fetched, and has yet to put into the cache; 0 if none."""
    has_lease: bool = var(False)


class ReadReplicaCache(Model):
    """Cache over a read replica: local writers read their writes, and the cache converges."""

    pinned: ClassVar = (
        Count({"readers": 1}, 140, 288),
        Count({}, 702, 1_953),
        Count({"writes": 3}, 2_948, 9_455),
    )
    readers: int = param(2, "readers", least=1)
    writes: int = param(2, "how often the value is changed", least=1)

    primary: int = var(1)
    """The version in the primary database."""
    replica: int = var(1)
    """The version in this region's replica."""
    announced: int = var(1)
    """The last version for which the replica has invalidated the cache."""
    cached: int = var(0)
    """The cached version; 0 if there is no entry."""
    marker: int = var(0)
    """The remote marker: the version that the replica needs before it may be read; 0 if none."""
    written_here: int = var(0)
    """History variable: the last version written from this region."""

    def setup(self) -> None:
        self.make(Reader, self.readers, "r")

    # -- writers

    @action(fair=False)
    def write_elsewhere(self) -> None:
        """Write from another region, which sets no marker here."""
        require(self.primary <= self.writes)
        self.primary += 1

    @action(fair=False)
    def write_here(self) -> None:
        require(self.primary <= self.writes)
        self.primary += 1
        self.written_here = self.primary
        self.set_marker()
        self.invalidate()

    def set_marker(self) -> None:
        self.marker = self.primary

    def invalidate(self) -> None:
        self.cached = 0
        for r in self.all(Reader):
            r.has_lease = False

    # -- replication

    @action
    def replicate(self) -> None:
        require(self.replica < self.primary)
        self.replica += 1

    @action
    def announce(self) -> None:
        """Invalidate the cache for the next replicated write."""
        require(self.announced < self.invalidation_limit())
        self.announced += 1
        self.invalidate()
        if self.may_clear_marker():
            self.marker = 0

    def invalidation_limit(self) -> int:
        """Return the latest version for which the cache may be invalidated."""
        return self.replica

    def may_clear_marker(self) -> bool:
        return self.marker <= self.replica

    # -- readers

    def read_database(self) -> int:
        """Read from the primary if the remote marker is set, and otherwise from the replica."""
        return self.primary if self.marker else self.replica

    @action(fair=False)
    def miss(self, r: Reader) -> None:
        require(not self.cached and not r.fetched)
        r.fetched, r.has_lease = self.read_database(), True

    @action
    def fill(self, r: Reader) -> None:
        require(r.fetched)
        if self.may_fill(r):
            self.cached = r.fetched
        r.fetched, r.has_lease = 0, False

    def may_fill(self, r: Reader) -> bool:
        return r.has_lease

    # -- properties

    @always
    def read_your_writes(self) -> bool:
        """A read would return nothing older than the last local write."""
        return (self.cached or self.read_database()) >= self.written_here

    @eventually_always
    def converges(self) -> bool:
        return self.cached in (0, self.primary)

    @always
    def nothing_invented(self) -> bool:
        """Only versions that the primary has are replicated, invalidated or cached."""
        return max(self.replica, self.announced, self.cached) <= self.primary

    @sometimes
    def reads_from_primary(self) -> bool:
        return self.cached > self.replica


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ReadReplicaCache, breaks="converges", steps=5)
class InvalidatesBeforeReplication(ReadReplicaCache):
    """The cache is invalidated when the primary has the write, and refilled from the stale replica."""

    def invalidation_limit(self) -> int:
        return self.primary


@mutant(of=ReadReplicaCache, breaks="read_your_writes", steps=3)
class FillsWithoutLease(ReadReplicaCache):
    """There are no leases: a slow reader caches a value that has been overwritten."""

    def may_fill(self, r: Reader) -> bool:
        return True


@mutant(of=ReadReplicaCache, breaks="read_your_writes", steps=1)
class NoRemoteMarker(ReadReplicaCache):
    """There is no remote marker: a user saves a change, and then reads the stale replica."""

    def set_marker(self) -> None:
        pass


@mutant(of=ReadReplicaCache, breaks="read_your_writes", steps=4)
class UnversionedMarkers(ReadReplicaCache):
    """Markers have no version: the first of two writes removes the marker of the second."""

    def may_clear_marker(self) -> bool:
        return True


@mutant(of=ReadReplicaCache, breaks="read_your_writes", steps=2)
class EvictsMarkers(ReadReplicaCache):
    """Markers are stored in the cache, which may evict them like any other entry."""

    @action(fair=False)
    def drop(self) -> None:
        require(self.marker)
        self.marker = 0
