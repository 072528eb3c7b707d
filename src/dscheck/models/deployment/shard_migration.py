"""Live migration of a shard: copy the data, then transfer ownership.

The owner copies its data while it serves writes. When the copy is complete, it stops serving and gives up
ownership in one step. It retries the handoff message indefinitely, so each move has an epoch number, and a
server ignores old ones. The shard is unavailable during the handoff, which is the price of never having two
owners. Sharded databases such as MongoDB and Vitess have a similar step.

Clients may contact any server, because their routing may be stale; only the owner accepts. There are no
crashes, and writes only add data; in `resharding` they overwrite it.
"""

from typing import ClassVar, NewType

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
    recoverable,
    require,
    sometimes,
    var,
)

Write = NewType("Write", int)


class Handoff(Message):
    """The transfer of ownership. `move` is its epoch."""

    move: int


class Server(Node):
    owns: bool = durable(False)
    data: set[Write] = durable(set())
    move: int = durable(0)
    """The epoch of the latest move that it has seen."""
    heir: Server | None = durable(None)
    """The server that it has handed the shard to."""


class ShardMigration(Model):
    """Live shard migration: at most one server owns the shard, and it has every acknowledged write."""

    pinned: ClassVar = (
        Count({"writes": 1}, 63, 187),
        Count({}, 165, 559),
        Count({"servers": 3}, 1_385, 6_096),
    )
    servers: int = param(2, "servers", least=2)
    writes: int = param(2, "writes of clients", least=1)
    moves: int = param(2, "times that the shard moves", least=1)
    losses: int = budget("lose", 1)

    accepted: set[Write] = var(set())
    """The acknowledged writes."""

    def setup(self) -> None:
        self.domain(Write, range(1, self.writes + 1))
        first, *_ = self.make(Server, self.servers, "s")
        first.owns = True

    @action
    def write(self, s: Server, w: Write) -> None:
        require(s.owns and w not in self.accepted)
        s.data.add(w)
        self.accepted.add(w)

    # -- the move

    @action
    def copy(self, s: Server, to: Server, w: Write) -> None:
        require(s.owns and w in s.data and w not in to.data)
        to.data.add(w)

    @action
    def start_handoff(self, s: Server, to: Server) -> None:
        require(s is not to and s.owns and s.move < self.moves and self.is_copied(s, to))
        s.heir, s.move = to, s.move + 1
        self.stop_serving(s)

    def is_copied(self, s: Server, to: Server) -> bool:
        return s.data <= to.data

    def stop_serving(self, s: Server) -> None:
        s.owns = False

    @action
    def send_handoff(self, s: Server, to: Server) -> None:
        """Send or retry the handoff."""
        require(s.heir is to)
        s.send(to, Handoff(move=s.move))

    @receive
    def on_handoff(self, s: Server, m: Handoff) -> None:
        if self.is_new(s, m):
            s.owns, s.heir, s.move = True, None, m.move

    def is_new(self, s: Server, m: Handoff) -> bool:
        return m.move > s.move

    # -- properties

    @always
    def one_owner(self, a: Server, b: Server) -> bool:
        return a is b or not (a.owns and b.owns)

    @always
    def nothing_lost(self, s: Server, w: Write) -> bool:
        return not s.owns or w not in self.accepted or w in s.data

    @recoverable
    def is_served(self) -> bool:
        return any(s.owns for s in self.all(Server))

    @always
    def nothing_invented(self, s: Server, w: Write) -> bool:
        return w not in s.data or w in self.accepted

    @sometimes
    def moves_with_its_data(self, s: Server) -> bool:
        return s.owns and s.move == self.moves and any(old.data & s.data for old in s.peers)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ShardMigration, breaks="nothing_lost", steps=5)
class CheckThenAct(ShardMigration):
    """The owner checks the copy, accepts another write, and then hands off the shard."""

    ready: set[Server] = var(set())
    """The servers whose copy was complete when it was checked."""

    @action
    def check_copy(self, s: Server, to: Server) -> None:
        require(s.owns and s.data <= to.data)
        self.ready.add(to)

    def is_copied(self, s: Server, to: Server) -> bool:
        return to in self.ready


@mutant(of=ShardMigration, breaks="one_owner", steps=3)
class OldOwnerKeepsServing(ShardMigration):
    """The old owner keeps serving to avoid downtime, so two servers accept writes."""

    def stop_serving(self, s: Server) -> None:
        pass


@mutant(of=ShardMigration, breaks="one_owner", steps=8)
class NoEpochCheck(ShardMigration):
    """Epochs are ignored, so a duplicate of an old handoff creates a second owner."""

    def is_new(self, s: Server, m: Handoff) -> bool:
        return True


@mutant(of=ShardMigration, breaks="is_served", steps=3)
class NoRetry(ShardMigration):
    """The handoff is not retried: when it is lost, the shard has no owner."""

    def send_handoff(self, s: Server, to: Server) -> None:
        super().send_handoff(s, to)
        s.heir = None
