"""Unique ids without coordination, after Twitter's Snowflake (2010).

An id consists of a timestamp, a worker id and a sequence number within that timestamp. Worker ids must be
distinct, and no server may use a timestamp again. After its clock is set back, a server waits until the clock
reaches its last timestamp, which must therefore survive a restart.

Unlike Snowflake, which keeps them in memory, this model stores the timestamp and the sequence number durably
with every id. Left out: the assignment of worker ids, and the bit layout.
"""

from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    budget,
    durable,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Id(NamedTuple):
    time: int
    server: int
    serial: int


class Server(Node):
    clock: int = durable(1)
    last: int = durable(0)
    """The timestamp of its last id."""
    serial: int = durable(0)
    """The sequence number: how many ids it has generated with that timestamp."""


class IdGenerator(Model):
    """Snowflake id generator: ids are unique despite restarts and clocks that are set back."""

    pinned: ClassVar = (Count({"ids": 2}, 200, 616), Count({}, 384))
    servers: int = param(2, "servers", least=1)
    ids: int = param(3, "ids that are generated", least=1)
    room: int = param(2, "sequence numbers per timestamp", least=1)
    ticks: int = param(2, "largest clock value", least=1)
    corrections: int = param(1, "how often a clock is set back", least=0)
    crashes: int = budget("crash", 1)

    server: ClassVar[type[Server]] = Server

    made: int = var(0)
    """The number of ids generated so far, including duplicates."""
    ids_made: set[Id] = var(set())
    corrected: int = var(0)
    """How often a clock has been set back."""

    def setup(self) -> None:
        self.make(self.server, self.servers, "s")

    @action
    def tick(self, s: Server) -> None:
        require(s.clock < self.ticks)
        s.clock += 1

    @action
    def set_back(self, s: Server) -> None:
        require(s.clock > 1 and self.corrected < self.corrections)
        self.corrected += 1
        s.clock -= 1

    @action
    def make_id(self, s: Server) -> None:
        require(self.made < self.ids and self.clock_has_caught_up(s))
        if s.clock != s.last:
            s.last, s.serial = s.clock, 0
        require(self.has_sequence_number(s))
        self.made += 1
        self.ids_made.add(Id(s.last, self.worker_id(s), s.serial % self.room))
        s.serial += 1

    def clock_has_caught_up(self, s: Server) -> bool:
        return s.clock >= s.last

    def has_sequence_number(self, s: Server) -> bool:
        return s.serial < self.room

    def worker_id(self, s: Server) -> int:
        return self.all(Server).index(s)

    # -- properties

    @always
    def unique(self) -> bool:
        return len(self.ids_made) == self.made

    @sometimes
    def all_made(self) -> bool:
        return self.made == self.ids


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=IdGenerator, breaks="unique", steps=2)
class DuplicateWorkerIds(IdGenerator):
    """All servers are configured with the same worker id."""

    def worker_id(self, s: Server) -> int:
        return 0


class ForgetfulServer(Server):
    """A server whose last timestamp and sequence number are volatile."""

    last: int = volatile(0)
    serial: int = volatile(0)


@mutant(of=IdGenerator, breaks="unique", steps=3)
class VolatileTimestamp(IdGenerator):
    """A server restarts within one clock tick, and generates the same ids again."""

    server = ForgetfulServer


@mutant(of=IdGenerator, breaks="unique", steps=5)
class NoClockRollbackCheck(IdGenerator):
    """A server does not detect that its clock was set back."""

    def clock_has_caught_up(self, s: Server) -> bool:
        return True


@mutant(of=IdGenerator, breaks="unique", steps=3)
class SequenceOverflow(IdGenerator):
    """The sequence number wraps around instead of waiting for the next tick."""

    def has_sequence_number(self, s: Server) -> bool:
        return True
