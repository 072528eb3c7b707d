"""The Ricart-Agrawala algorithm: a node enters once all others have permitted its request.

A request has the sender's logical clock. A node permits it at once, unless it has an earlier request itself.
It then defers its reply until it has left the critical section. So an entry takes two messages for each other
node, where Lamport's algorithm takes three. Channels are reliable but may reorder, and crashes are left out.
"""

from collections.abc import Generator
from typing import Any, ClassVar

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    always,
    at,
    ends,
    leads_to,
    mutant,
    param,
    process,
    receive,
    sometimes,
    var,
)


class Peer(Node):
    clock: int = var(0)
    request: int | None = var(None)
    """The timestamp of its own request, until it leaves the critical section."""
    deferred: set[Peer] = var(set())


class Request(Message):
    timestamp: int


class Permission(Message):
    pass


class RicartAgrawala(Model):
    """Distributed mutual exclusion by deferred replies, with a process that waits for messages."""

    pinned: ClassVar = (Count({}, 191, 300), Count({"nodes": 3, "turns": 1}, 3_758, 12_105))
    nodes: int = param(2, "nodes", least=2)
    turns: int = param(2, "entries of each node into the critical section", least=1)

    def setup(self) -> None:
        self.peers = self.make(Peer, self.nodes, "p")

    @process(fair_at={"idle": False})
    def compete(self, me: Peer) -> Generator[object, Any]:
        yield "idle"
        for _ in range(self.turns):
            me.request = me.clock = me.clock + 1
            me.broadcast(Request(timestamp=me.clock))
            for _ in range(self.count_needed_permissions()):
                yield "waiting", Permission
            yield "critical"
            for other in me.deferred:
                me.send(other, Permission())
            me.request, me.deferred = None, set()
            yield "idle"

    def count_needed_permissions(self) -> int:
        return self.nodes - 1

    @receive
    def on_request(self, me: Peer, m: Request) -> None:
        self.update_clock(me, m)
        if me.request is not None and self.is_earlier((me.request, me), (m.timestamp, m.src)):
            me.deferred.add(m.src)
        else:
            me.reply(m, Permission())

    def update_clock(self, me: Peer, m: Request) -> None:
        me.clock = max(me.clock, m.timestamp)

    def is_earlier(self, own: tuple[int, Peer], other: tuple[int, Peer]) -> bool:
        return own < other

    # -- properties

    @always
    def mutual_exclusion(self) -> bool:
        return sum(at("critical", self.compete, p) for p in self.peers) <= 1

    @always
    def defers_only_while_it_competes(self, p: Peer) -> bool:
        return not p.deferred or at({"waiting", "critical"}, self.compete, p)

    @leads_to
    def no_starvation(self, p: Peer) -> tuple[bool, bool]:
        return p.request is not None, at("critical", self.compete, p)

    @ends
    def all_have_finished(self, p: Peer) -> bool:
        return at("done", self.compete, p) and not self.in_flight(Permission)

    @sometimes
    def two_requests_have_one_timestamp(self, a: Peer, b: Peer) -> bool:
        return a is not b and a.request is not None and a.request == b.request


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=RicartAgrawala, breaks="mutual_exclusion", steps=6)
class NoTieBreak(RicartAgrawala):
    """Requests are compared by their timestamps alone, so two nodes with equal ones permit each other."""

    def is_earlier(self, own: tuple[int, Peer], other: tuple[int, Peer]) -> bool:
        return own[0] < other[0]


@mutant(of=RicartAgrawala, breaks="mutual_exclusion", steps=6)
class IgnoresTimestamps(RicartAgrawala):
    """A node does not advance its clock, so its request can be earlier than one that it has permitted."""

    def update_clock(self, me: Peer, m: Request) -> None:
        pass


@mutant(of=RicartAgrawala, breaks="mutual_exclusion", steps=6, params={"nodes": 3, "turns": 1})
class AcceptsOnePermission(RicartAgrawala):
    """A node enters with the first permission."""

    def count_needed_permissions(self) -> int:
        return 1
