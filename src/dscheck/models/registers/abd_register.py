"""The ABD algorithm: a linearizable (atomic) register from majority quorums, without consensus.

After Attiya, Bar-Noy and Dolev, "Sharing Memory Robustly in Message-Passing Systems" (1995), with the
multi-writer tags of Lynch and Shvartsman (1997). Each server stores a value with a timestamp, and each
operation has two phases.

Query. The client gets the values of a majority, and takes the newest. Any two majorities intersect, so that
is at least as new as the value of every completed operation.

Propagation. A writer stores its own value at a majority, with a greater timestamp. A reader stores the value
that it is about to return (the write-back). Otherwise it could return the value of an unfinished write, and a
later read could return the older one: a new-old inversion.

A crashed server is a slow one. Left out: recovery, bounded timestamps and reconfiguration.
"""

from typing import ClassVar, Literal, NamedTuple

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    invoke,
    linearizable,
    mutant,
    param,
    receive,
    require,
    respond,
    sometimes,
    var,
)
from dscheck.specifications import Register


class Stamp(NamedTuple):
    """A timestamp (tag); the writer's number breaks ties."""

    time: int
    writer: int


class Held(NamedTuple):
    """A value with its timestamp."""

    stamp: Stamp
    value: str | None


NOTHING = Held(Stamp(0, 0), None)


class Query(Message):
    """The request of the query phase. In every message, `turn` is the number of the client's operation."""

    turn: int


class TaggedValue(Message):
    """The reply to a query: the server's value and its timestamp."""

    turn: int
    held: Held


class Store(Message):
    """The request of the propagation phase."""

    turn: int
    held: Held


class Stored(Message):
    """The acknowledgement of a Store."""

    turn: int


class Server(Node):
    held: Held = var(NOTHING)


class Client(Node):
    """A client, which reads unless it is a Writer."""

    turn: int = var(0)
    """The number of operations that it has invoked."""
    phase: Literal["idle", "ask", "store"] = var("idle")
    """The query phase is "ask", and the propagation phase is "store"."""
    newest: Held = var(NOTHING)
    """The newest value of the query phase, and then the one that it propagates."""
    heard: set[Server] = var(set())
    """The servers that have replied in this phase."""


class Writer(Client):
    """A client that writes."""


class ReplicatedRegister(Model):
    """A register that clients read and write through majority quorums."""

    reader: ClassVar[type[Client]] = Client
    servers: int = param(3, "servers", least=1)
    writers: int = param(1, "clients that write", least=0, most=26)
    readers: int = param(1, "clients that read", least=0)
    writes: int = param(1, "operations of each writer", least=1)
    reads: int = param(1, "operations of each reader", least=1)

    def setup(self) -> None:
        self.replicas = self.make(Server, self.servers, "s")
        self.authors = self.make(Writer, self.writers, "w")
        self.make(self.reader, self.readers, "r")

    # -- clients

    @action
    def begin(self, c: Client) -> None:
        require(c.phase == "idle" and c.turn < self.operation_count(c))
        if isinstance(c, Writer):
            invoke(c, "write", self.value_to_write(c, c.turn + 1))
        else:
            invoke(c, "read")
        c.turn += 1
        c.phase = "ask"
        for s in self.replicas:
            c.send(s, Query(turn=c.turn))

    def operation_count(self, c: Client) -> int:
        """Return the number of operations of a client."""
        return self.writes if isinstance(c, Writer) else self.reads

    def value_to_write(self, c: Writer, turn: int) -> str:
        """Return the value of a write: the writer's letter and the operation's number."""
        return chr(ord("A") + self.authors.index(c)) + str(turn)

    @receive
    def on_tagged_value(self, c: Client, m: TaggedValue) -> None:
        require(c.phase == "ask" and m.turn == c.turn)
        c.newest = max(c.newest, m.held)
        c.heard.add(m.src)
        if self.has_quorum(c):
            c.heard = set()
            self.finish_query(c)

    def has_quorum(self, c: Client) -> bool:
        """Return whether a quorum has replied."""
        return self.is_majority(c.heard, Server)

    def finish_query(self, c: Client) -> None:
        """End the query phase; a writer picks the next timestamp."""
        if isinstance(c, Writer):
            c.newest = Held(
                Stamp(c.newest.stamp.time + 1, 1 + self.authors.index(c)), self.value_to_write(c, c.turn)
            )
        self.store(c)

    def store(self, c: Client) -> None:
        """Start the propagation phase."""
        c.phase = "store"
        for s in self.replicas:
            c.send(s, Store(turn=c.turn, held=c.newest))

    @receive
    def on_stored(self, c: Client, m: Stored) -> None:
        require(c.phase == "store" and m.turn == c.turn)
        c.heard.add(m.src)
        if self.has_quorum(c):
            self.finish(c)

    def finish(self, c: Client) -> None:
        """Respond, and reset the operation's state."""
        respond(c, None if isinstance(c, Writer) else c.newest.value)
        c.phase, c.newest, c.heard = "idle", NOTHING, set()

    # -- servers

    @receive
    def on_query(self, s: Server, m: Query) -> None:
        s.reply(m, TaggedValue(turn=m.turn, held=s.held))

    @receive
    def on_store(self, s: Server, m: Store) -> None:
        s.held = max(s.held, m.held)
        s.reply(m, Stored(turn=m.turn))

    @sometimes
    def all_done(self) -> bool:
        return all(c.phase == "idle" and c.turn == self.operation_count(c) for c in self.all(Client))

    @sometimes
    def propagates(self) -> bool:
        """A write reaches every server, if there is a writer."""
        return all(s.held != NOTHING for s in self.replicas) or self.writers == 0


class AbdRegister(ReplicatedRegister):
    """The ABD register: linearizable reads and writes with majority quorums and a write-back."""

    pinned: ClassVar = (
        Count({"servers": 2}, 483, 1_292),
        Count({"servers": 2, "writers": 2}, 29_650, 112_024),
        Count({}, 111_618, 499_158),
    )

    @linearizable(Register())
    def atomic(self) -> None:
        """Linearizability: every operation takes effect at one point between invocation and response."""


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=AbdRegister, breaks="atomic", steps=16, params={"reads": 2})
class NoWriteBack(AbdRegister):
    """A reader returns the newest value without the write-back: a new-old inversion."""

    reads: int = param(2, "operations of each reader", least=1)

    def finish_query(self, c: Client) -> None:
        if isinstance(c, Writer):
            super().finish_query(c)
        else:
            self.finish(c)


@mutant(of=AbdRegister, breaks="atomic", steps=14)
class WriteQuorumOfOne(AbdRegister):
    """The propagation phase ends after one acknowledgement."""

    def has_quorum(self, c: Client) -> bool:
        return c.phase == "store" or super().has_quorum(c)
