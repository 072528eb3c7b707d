"""Cache stampede (thundering herd) prevention with a lock: only one client reloads an expired entry.

After a miss, a client takes a lock and checks the cache again, because another may have filled it meanwhile
(double-checked locking). The lock expires, so that a crashed client does not hold it forever. A client whose
lock has expired must not release its successor's. In 2010 Facebook was down for two and a half hours, because
all clients queried the databases at once to repair a bad cached value.

There is one key, and its value is left out; `cache_aside` covers stale values.
"""

from typing import ClassVar, Literal

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)


class Client(Node):
    state: Literal["idle", "missed", "loading"] = volatile("idle")
    is_late: bool = volatile(False)
    """Whether its lock expired while it was loading."""


class CacheStampede(Model):
    """Cache stampede lock: one client at a time loads an entry, and only if it is missing."""

    pinned: ClassVar = (Count({}, 260, 1_031), Count({"clients": 4}, 1_028, 5_022))
    clients: int = param(3, "clients", least=2)
    crashes: int = budget("crash", 1)

    is_full: bool = var(False)
    """Whether the entry is cached."""
    lock: Client | None = var(None)

    def setup(self) -> None:
        self.make(Client, self.clients, "c")

    @action
    def miss(self, c: Client) -> None:
        require(c.state == "idle" and not self.is_full)
        c.state = "missed"

    @action
    def take_lock(self, c: Client) -> None:
        require(c.state == "missed" and self.lock is None)
        if self.must_load():
            c.state, self.lock = "loading", c
        else:
            c.state = "idle"

    def must_load(self) -> bool:
        return not self.is_full

    @action
    def fill(self, c: Client) -> None:
        require(c.state == "loading")
        self.is_full = True
        c.state, c.is_late = "idle", False
        self.release(c)

    def release(self, c: Client) -> None:
        """Compare and delete atomically. In Redis this needs a script."""
        if self.lock is c:
            self.lock = None

    # -- expiry

    @action
    def expire_entry(self) -> None:
        require(self.is_full)
        self.is_full = False

    @action
    def unlock(self, c: Client) -> None:
        """Expire the lock, whose holder has crashed or is slow."""
        require(self.lock is c)
        self.lock, c.is_late = None, c.state == "loading"

    # -- properties

    @always
    def single_loader(self, a: Client, b: Client) -> bool:
        """At most one client is loading, apart from those whose lock has expired."""
        both = a is not b and a.state == b.state == "loading"
        return not both or a.is_late or b.is_late

    @every_step
    def no_redundant_load(self, c: Client) -> bool:
        """No client starts to load while the entry is cached."""
        begins = c.state == "loading" and before(lambda: c.state) != "loading"
        return not begins or not self.is_full

    @recoverable
    def can_refill(self) -> bool:
        return self.is_full

    @sometimes
    def others_wait(self, a: Client, b: Client) -> bool:
        return a.state == "loading" and b.state == "missed"


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=CacheStampede, breaks="single_loader", steps=4)
class NoLock(CacheStampede):
    """There is no lock: all clients that miss query the database at once."""

    def take_lock(self, c: Client) -> None:
        require(c.state == "missed")
        c.state = "loading"


@mutant(of=CacheStampede, breaks="no_redundant_load", steps=5)
class NoDoubleCheck(CacheStampede):
    """The cache is not checked again under the lock, so all clients load, one after another."""

    def must_load(self) -> bool:
        return True


@mutant(of=CacheStampede, breaks="single_loader", steps=9)
class ReleasesAnyLock(CacheStampede):
    """A client whose lock has expired releases its successor's, and admits a third client."""

    def release(self, c: Client) -> None:
        self.lock = None


@mutant(of=CacheStampede, breaks="can_refill", steps=3)
class NoLockExpiry(CacheStampede):
    """The lock never expires: after its holder crashes, the entry is never loaded."""

    unlock = None  # type: ignore[assignment]
