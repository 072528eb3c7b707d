"""The lost update: clients increment a counter by read-modify-write.

If two clients read before either writes, both write the same number (P4 of Berenson et al., "A Critique of
ANSI SQL Isolation Levels", 1995). There are three remedies: optimistic concurrency control with a version,
compare-and-set (CAS) on the value, and a pessimistic lock from the read to the write.
"""

from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    ModelError,
    Node,
    action,
    always,
    budget,
    durable,
    ends,
    lemma,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Seen(NamedTuple):
    """The result of a read."""

    value: int
    version: int


STRATEGY_HELP = "concurrency control: version, value or lock"


class Client(Node):
    counted: int = durable(0)
    """The number of its successful increments."""
    seen: Seen | None = volatile(None)
    """The read of its current increment; None if it has not read yet."""


class LostUpdate(Model):
    """Lost update, and its remedies: optimistic locking, compare-and-set and pessimistic locking.

    Each step is one atomic request to the store. A client that crashes with the lock keeps it forever.
    """

    pinned: ClassVar = (
        Count({}, 41, 64),
        Count({"strategy": "value"}, 41, 64),
        Count({"strategy": "lock", "clients": 3}, 81, 108),
        Count({"clients": 3}, 485, 1_140),
    )
    strategy: str = param("version", STRATEGY_HELP)
    clients: int = param(2, "clients", least=1)
    updates: int = param(2, "increments of each client", least=1)
    crashes: int = budget("crash", 0)

    value: int = var(0)
    version: int = var(0)
    holder: Client | None = var(None)
    """The client that holds the lock."""

    def setup(self) -> None:
        if self.strategy not in ("version", "value", "lock"):
            raise ModelError(f"strategy={self.strategy!r}; write version, value or lock")
        self.make(Client, self.clients, "c")

    @action
    def read(self, c: Client) -> None:
        require(c.seen is None and c.counted < self.updates)
        if self.strategy == "lock":
            self.lock(c)
        c.seen = Seen(self.value, self.version)

    def lock(self, c: Client) -> None:
        """Take the lock until the write, as SELECT FOR UPDATE does."""
        require(self.holder is None)
        self.holder = c

    @action
    def write(self, c: Client) -> None:
        seen = self.seen_by(c)
        if self.admits(seen):
            c.counted += 1
            self.value, self.version = seen.value + 1, self.version + 1
            c.seen = self.holder = None
        else:
            self.retry(c)

    def seen_by(self, c: Client) -> Seen:
        """Return a client's read; the step is disabled if there is none."""
        require(c.seen is not None)
        assert c.seen is not None
        return c.seen

    def admits(self, seen: Seen) -> bool:
        """Validate the write: no other write may have come since the read."""
        match self.strategy:
            case "version":
                return seen.version == self.version
            case "value":
                return seen.value == self.value  # ABA is harmless here
        return True

    def retry(self, c: Client) -> None:
        c.seen = None

    # -- properties

    @always
    def no_lost_update(self) -> bool:
        return self.value == sum(c.counted for c in self.all(Client))

    # -- lemmas for `dscheck prove`

    @lemma
    def reader_has_increment_left(self, c: Client) -> bool:
        """A client reads only if it has an increment left, which bounds the counter."""
        return c.seen is None or c.counted < self.updates

    @lemma
    def version_equals_value(self) -> bool:
        """An equal version means an equal value."""
        return self.version == self.value

    @lemma
    def read_is_consistent(self, c: Client) -> bool:
        return c.seen is None or c.seen.version == c.seen.value

    @lemma
    def locked_read_is_current(self, c: Client) -> bool:
        """With locking, a client that has read holds the lock, and its value is current."""
        waits = self.strategy == "lock" and c.seen is not None
        return not waits or (self.holder is c and c.seen is not None and c.seen.value == self.value)

    @ends
    def all_done(self, c: Client) -> bool:
        """In a terminal state, every client has made all its increments."""
        return c.counted == self.updates

    @sometimes
    def all_counted(self) -> bool:
        return self.value == self.clients * self.updates


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LostUpdate, breaks="no_lost_update", steps=4)
class NoValidation(LostUpdate):
    """The store accepts every write without validation."""

    def admits(self, seen: Seen) -> bool:
        return True


@mutant(of=LostUpdate, breaks="no_lost_update", steps=5)
class RetriesWithStaleValue(LostUpdate):
    """After a conflict, a client refreshes the version but not the value."""

    def retry(self, c: Client) -> None:
        c.seen = Seen(self.seen_by(c).value, self.version)


@mutant(of=LostUpdate, breaks="no_lost_update", steps=6)
class ChecksThenWrites(LostUpdate):
    """Check-then-act: the store checks the version in one step, and writes in another."""

    checked: set[Client] = var(set())
    """The clients that have passed the version check, and have yet to write."""

    @action
    def check(self, c: Client) -> None:
        require(c not in self.checked)
        if super().admits(self.seen_by(c)):
            self.checked.add(c)
        else:
            self.retry(c)

    def admits(self, seen: Seen) -> bool:
        return True

    def write(self, c: Client) -> None:
        require(c in self.checked)
        self.checked.discard(c)
        super().write(c)


@mutant(of=LostUpdate, breaks="no_lost_update", steps=4)
class UnlocksBeforeWrite(LostUpdate):
    """A client releases the lock between its read and its write."""

    strategy: str = param("lock", STRATEGY_HELP)

    def lock(self, c: Client) -> None:
        require(self.holder is None)
