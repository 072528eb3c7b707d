"""A distributed lock with leases and fencing tokens.

A lease is a lock that expires, so that a crashed client does not hold it forever (Gray and Cheriton 1989). A
client that is paused, by garbage collection or by the network, can continue after its lease has expired. So
each lease has a fencing token greater than all earlier ones, and the storage rejects a token lower than one
that it has seen (Kleppmann, "How to do distributed locking", 2016).

The storage checks the tokens of reads as well as writes, which a read-modify-write needs. Left out: renewal
and release of leases, and replication of the lock service.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    durable,
    mutant,
    param,
    receive,
    require,
    sometimes,
    volatile,
)


class Acquire(Message): ...


class Lease(Message):
    token: int


class Read(Message):
    token: int


class Value(Message):
    token: int  # of the read that is answered
    value: int


class Write(Message):
    token: int
    value: int


class Client(Node):
    """A client that increments the stored number: it acquires the lock, reads and writes."""

    token: int | None = volatile(None)
    """The fencing token of its lease, which may have expired."""


class LockService(Node):
    token: int = durable(0)
    """The last fencing token that was issued."""
    holder: Client | None = volatile(None)
    """A crash clears it, which is equivalent to the lease expiring."""


class Storage(Node):
    value: int = durable(0)
    fence: int = durable(0)
    """The highest token that it has seen."""
    writes: int = durable(0)
    """History variable: the number of accepted writes."""


class LeaseLock(Model):
    """Distributed lock with leases and fencing tokens: a paused client causes no lost update.

    There are no clocks: a lease may expire at any time, and clients and messages may be delayed arbitrarily.
    """

    pinned: ClassVar = (Count({"leases": 1}, 208), Count({}, 2_912, 16_684), Count({"leases": 3}, 39_996))
    clients: int = param(2, "clients", least=1)
    leases: int = param(2, "leases that are handed out", least=1)
    crashes: int = budget("crash", 1)

    lock_class: ClassVar[type[LockService]] = LockService

    def setup(self) -> None:
        self.make(Client, self.clients, "c")
        [self.lock] = self.make(self.lock_class, 1, "lock")
        [self.storage] = self.make(Storage, 1, "storage")

    # -- clients

    @action
    def acquire(self, c: Client) -> None:
        """Request a lease, abandoning the previous one."""
        c.token = None
        c.send(self.lock, Acquire())

    @receive
    def on_lease(self, c: Client, m: Lease) -> None:
        c.token = m.token
        c.send(self.storage, Read(token=m.token))

    @receive
    def on_value(self, c: Client, m: Value) -> None:
        require(m.token == c.token)
        c.token = None
        c.send(self.storage, Write(token=m.token, value=m.value + 1))

    # -- the lock service

    @receive
    def on_acquire(self, lock: LockService, m: Acquire) -> None:
        require(lock.holder is None and lock.token < self.leases)
        lock.token += 1
        lock.holder = m.src
        lock.reply(m, Lease(token=lock.token))

    @action
    def expire(self, lock: LockService) -> None:
        """Expire the lease. Its holder may be finished, dead or only paused."""
        require(lock.holder is not None)
        lock.holder = None

    # -- the storage

    @receive
    def on_read(self, s: Storage, m: Read) -> None:
        if self.admits(s, m.token):
            s.reply(m, Value(token=m.token, value=s.value))

    @receive
    def on_write(self, s: Storage, m: Write) -> None:
        if self.admits(s, m.token):
            s.value, s.writes = m.value, s.writes + 1

    def admits(self, s: Storage, token: int) -> bool:
        """Reject a token below the fence; otherwise raise the fence to it."""
        if token < s.fence:
            return False
        s.fence = token
        return True

    # -- properties

    @always
    def no_lost_update(self, s: Storage) -> bool:
        return s.value == s.writes

    @sometimes
    def all_increments_applied(self, s: Storage) -> bool:
        return s.value == self.leases


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LeaseLock, breaks="no_lost_update", steps=13)
class IgnoresTokens(LeaseLock):
    """The storage does not check fencing tokens."""

    def admits(self, s: Storage, token: int) -> bool:
        return True


@mutant(of=LeaseLock, breaks="no_lost_update", steps=13)
class FencesWritesOnly(LeaseLock):
    """Only writes are fenced, so a write with an old token can follow a read with a newer one.

    Both tokens read 0. The write with token 1 arrives first, so the fence admits both, and both write 1.
    """

    def on_read(self, s: Storage, m: Read) -> None:
        s.reply(m, Value(token=m.token, value=s.value))


class ForgetfulLockService(LockService):
    """A lock service whose token counter is volatile."""

    token: int = volatile(0)


@mutant(of=LeaseLock, breaks="no_lost_update", steps=13)
class ReusesTokens(LeaseLock):
    """The lock service reuses tokens after a crash."""

    lock_class = ForgetfulLockService


@mutant(of=LeaseLock, breaks="mutual_exclusion", steps=7)
class ClaimsMutualExclusion(LeaseLock):
    """The same lock with a claim of mutual exclusion: two clients can both have a token."""

    @always
    def mutual_exclusion(self, a: Client, b: Client) -> bool:
        return a is b or a.token is None or b.token is None
