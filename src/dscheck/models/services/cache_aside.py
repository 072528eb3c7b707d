"""A cache-aside (look-aside) cache, with invalidation and leases that keep old values out.

After a miss, a reader fetches the value from the database and fills the cache. A writer updates the database
and then invalidates the entry. If a write falls between the fetch and the fill, the reader caches a stale
value indefinitely: a stale set. So the cache grants a lease on a miss, revokes it on invalidation, and
ignores a fill without a valid lease (Nishtala et al., "Scaling Memcache at Facebook", NSDI 2013, section
3.2.1).

There is one key and one cache server. Left out: serving stale values while a lease is held, and replication
(see `read_replica_cache`).
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Reader(Node):
    """A client that reads. Only its misses are modelled, because a hit changes nothing."""

    missed: bool = var(False)
    """Whether it is handling a cache miss."""
    fetched: str | None = var(None)
    """The value that it read from the database, and has yet to put into the cache."""


class Writer(Node):
    """A client that writes once."""

    phase: Literal["ready", "writing", "done"] = var("ready")


class CacheAside(Model):
    """Cache-aside with leases: unless a write is in progress, the cache holds no stale value.

    There are no messages. Each step is one request to the database or the cache, and a delayed message is
    equivalent to a delayed step.
    """

    pinned: ClassVar = (
        Count({"readers": 1}, 114, 294),
        Count({}, 758, 2_707),
        Count({"readers": 3, "writers": 3}, 29_974),
    )
    readers: int = param(2, "clients that read", least=1)
    writers: int = param(2, "clients that write, once each", least=1)
    writer: ClassVar[type[Writer]] = Writer

    database: str = var("old")
    """The stored value: "old" initially, and then the name of the last writer."""
    cached: str | None = var(None)
    lease: Reader | None = var(None)
    """The reader that may fill the cache. Having only one also prevents a thundering herd."""

    def setup(self) -> None:
        self.make(Reader, self.readers, "r")
        self.make(self.writer, self.writers, "w")

    # -- readers

    @action
    def miss(self, r: Reader) -> None:
        require(not r.missed and self.cached is None and self.lease is None)
        r.missed = True
        self.lease = r

    @action
    def fetch(self, r: Reader) -> None:
        require(r.missed and r.fetched is None)
        r.fetched = self.database

    @action
    def fill(self, r: Reader) -> None:
        require(r.fetched is not None)
        if self.may_fill(r):
            self.cached, self.lease = r.fetched, None
        r.missed, r.fetched = False, None

    def may_fill(self, r: Reader) -> bool:
        return self.lease is r

    # -- writers

    @action
    def begin(self, w: Writer) -> None:
        require(w.phase == "ready")
        w.phase = "writing"
        self.write(w)

    @action
    def finish(self, w: Writer) -> None:
        require(w.phase == "writing")
        w.phase = "done"
        self.invalidate(w)

    def write(self, w: Writer) -> None:
        self.database = w.name

    def invalidate(self, w: Writer) -> None:
        self.cached = self.lease = None

    # -- the cache

    @action
    def forget(self) -> None:
        """Evict the entry, or expire the lease of a slow reader."""
        require(self.cached is not None or self.lease is not None)
        self.cached = self.lease = None

    # -- properties

    @always
    def coherent(self) -> bool:
        is_written = any(w.phase == "writing" for w in self.all(Writer))
        return self.cached in (None, self.database) or is_written

    @sometimes
    def caches_a_write(self, w: Writer) -> bool:
        return w.phase == "done" and self.cached == w.name


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CacheAside, breaks="coherent", steps=5)
class FillsWithoutLease(CacheAside):
    """The cache accepts every fill, as in plain cache-aside without leases."""

    def may_fill(self, r: Reader) -> bool:
        return True


@mutant(of=CacheAside, breaks="coherent", steps=5)
class KeepsTheLease(CacheAside):
    """Invalidation does not revoke the lease."""

    def invalidate(self, w: Writer) -> None:
        self.cached = None


@mutant(of=CacheAside, breaks="coherent", steps=5)
class InvalidatesFirst(CacheAside):
    """A writer invalidates before it writes: in between, a reader caches the old value."""

    def write(self, w: Writer) -> None:
        super().invalidate(w)

    def invalidate(self, w: Writer) -> None:
        super().write(w)


@mutant(of=CacheAside, breaks="coherent", steps=4)
class UpdatesTheCache(CacheAside):
    """Writers update the cache instead of invalidating it, and may do so out of order."""

    def invalidate(self, w: Writer) -> None:
        self.cached, self.lease = w.name, None


class MortalWriter(Writer):
    """A writer that loses its progress in a crash."""

    phase: Literal["ready", "writing", "done"] = volatile("ready")


@mutant(of=CacheAside, breaks="coherent", steps=5)
class CrashBeforeInvalidation(CacheAside):
    """A writer crashes before it invalidates. The paper also invalidates from the commit log (4.1)."""

    writer = MortalWriter
    crashes: int = budget("crash", 1)
