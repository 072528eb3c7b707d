"""A write-through cache with versioned entries and a time to live (TTL).

No transaction covers both the database and the cache, and a client can crash between its two writes. It must
write the database first, or readers could see a value that is never stored. Two clients can also overtake
each other between the writes. So each value carries its database version, and the cache rejects older
versions. The TTL removes a stale entry that a crash leaves behind.

The cache is only eventually consistent: after an entry expires, a slow client can even insert an older one.
`cache_aside` prevents that with leases. There is one key, and values are represented by their versions.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Client(Node):
    version: int = volatile(0)
    """The version that it wrote or loaded, and has yet to put into the cache; 0 if none."""


class WriteThrough(Model):
    """Write-through cache: it holds only stored values, replaces none by an older one, and converges."""

    pinned: ClassVar = (
        Count({"clients": 1}, 25, 50),
        Count({}, 122, 412),
        Count({"clients": 3, "writes": 3}, 1_227, 5_894),
    )
    clients: int = param(2, "clients", least=1)
    writes: int = param(2, "how often the value is changed", least=1)
    crashes: int = budget("crash", 1)

    database: int = var(1)
    """The latest version."""
    cached: int = var(1)
    """The cached version; 0 if there is no entry."""

    def setup(self) -> None:
        self.make(Client, self.clients, "c")

    @action(fair=False)
    def write(self, c: Client) -> None:
        require(not c.version and self.database <= self.writes)
        self.database += 1
        c.version = self.database

    @action(fair=False)
    def load(self, c: Client) -> None:
        """Read the database after a cache miss."""
        require(not c.version and not self.cached)
        c.version = self.database

    @action
    def put(self, c: Client) -> None:
        require(c.version)
        if self.is_newer(c.version):
            self.cached = c.version
        c.version = 0

    def is_newer(self, version: int) -> bool:
        """Compare versions, atomically with the update. In Redis this needs a script."""
        return version > self.cached

    @action
    def expire_entry(self) -> None:
        require(self.cached)
        self.cached = 0

    # -- properties

    @always
    def nothing_invented(self) -> bool:
        """The cached version is stored, or a client is about to store it."""
        return self.cached <= self.database or any(c.version == self.cached for c in self.all(Client))

    @every_step
    def monotonic_versions(self) -> bool:
        """No step replaces an entry by an older one. Once it has expired, any version may be inserted."""
        return not self.cached or self.cached >= before(lambda: self.cached)

    @eventually_always
    def converges(self) -> bool:
        return self.cached in (0, self.database)

    @every_step
    def writes_through(self) -> bool:
        """A cached entry is updated with every write, unless the writer crashes."""

        def is_left_stale() -> bool:
            is_pending = any(c.version == self.database for c in self.all(Client))
            return 0 < self.cached < self.database and not is_pending

        # `crashes` is the remaining budget, so a crash decreases it.
        has_crashed = self.crashes < before(lambda: self.crashes)
        # A stale entry is allowed after a crash, after filling an empty cache, or if it was already stale.
        return not is_left_stale() or has_crashed or before(lambda: not self.cached or is_left_stale())

    @sometimes
    def caches_the_last_write(self) -> bool:
        return self.cached == self.writes + 1

    @sometimes
    def loads_after_a_miss(self, c: Client) -> bool:
        """A client has the initial version, which it can only have loaded."""
        return c.version == 1


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=WriteThrough, breaks="nothing_invented", steps=2)
class WritesTheCacheFirst(WriteThrough):
    """The cache is written first, and the client crashes: readers see a value that is never stored."""

    def write(self, c: Client) -> None:
        require(not c.version and self.database <= self.writes)
        self.cached = c.version = self.database + 1

    def put(self, c: Client) -> None:
        require(c.version)
        self.database, c.version = c.version, 0


@mutant(of=WriteThrough, breaks="monotonic_versions", steps=4)
class NoVersionCheck(WriteThrough):
    """The cache ignores versions, so the slower of two clients leaves the older value."""

    def is_newer(self, version: int) -> bool:
        return True


@mutant(of=WriteThrough, breaks="converges", steps=2)
class NoExpiry(WriteThrough):
    """Entries have no TTL: after a crash, the stale value is served until the next write."""

    expire_entry = None  # type: ignore[assignment]
