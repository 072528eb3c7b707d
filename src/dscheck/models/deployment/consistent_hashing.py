"""Consistent hashing, with handoff of keys and clients whose view of the ring is stale.

Servers and keys are hashed onto a ring, and a key belongs to the next server. A new server takes keys only
from its successor, and all others stay in place (monotonicity; Karger et al., "Consistent Hashing and Random
Trees", 1997). The data must move too: a server owns a key only after the previous owner has handed it over,
and a leaving server hands over all its keys. A server rejects requests for keys that it does not own, and the
client then refreshes its view.

Each key is written once, and handed over in one step; `shard_migration` has the details. Left out: crashes,
and the replication and virtual nodes of Amazon's Dynamo.
"""

from typing import ClassVar, NewType

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    eventually_always,
    every_step,
    mutant,
    param,
    require,
    sometimes,
    var,
)

Key = NewType("Key", int)


class Server(Node):
    answers_for: set[Key] = var(set())
    """The keys that it owns."""
    data: set[Key] = var(set())
    """The keys whose values it stores."""


Ring = frozenset[Server]
"""The servers that are on the ring. Each has a fixed position: its index in `places`."""


class Client(Node):
    view: Ring = var(frozenset())
    """Its cached copy of the ring."""


class ConsistentHashing(Model):
    """Consistent hashing: few keys move, owners have their keys' data, and clients find them."""

    pinned: ClassVar = (
        Count({"keys": 1, "clients": 1}, 54, 111),
        Count({"keys": 2}, 152, 386),
        Count({}, 1_808, 6_872),
    )
    servers: int = param(3, "servers, not all on the ring at first", least=2)
    keys: int = param(4, "keys", least=1)
    clients: int = param(1, "clients", least=1)
    changes: int = param(2, "joins and leaves", least=1)

    ring: Ring = var(frozenset())
    changed: int = var(0)
    """The number of joins and leaves so far."""
    written: set[Key] = var(set())
    """The keys whose writes were acknowledged."""

    def setup(self) -> None:
        self.places = tuple(self.make(Server, self.servers, "s"))
        self.domain(Key, range(self.keys))
        self.ring = self.start = frozenset(self.places[:-1])
        for k in range(self.keys):
            self.successor(Key(k), self.start).answers_for.add(Key(k))
        for c in self.make(Client, self.clients, "c"):
            c.view = self.start

    def successor(self, k: Key, ring: Ring) -> Server:
        """Return the key's successor on the ring."""
        place = k % self.servers
        return next(s for s in self.places[place:] + self.places[:place] if s in ring)

    # -- membership changes

    @action(fair=False)
    def join(self, s: Server) -> None:
        require(s not in self.ring)
        self.change_ring(self.ring | {s})

    @action(fair=False)
    def leave(self, s: Server) -> None:
        """Leave the ring. The server's keys are handed over afterwards."""
        require(s in self.ring and len(self.ring) > 1)
        self.change_ring(self.ring - {s})

    def change_ring(self, ring: Ring) -> None:
        require(self.changed < self.changes)
        self.ring, self.changed = ring, self.changed + 1

    @action
    def hand_over(self, s: Server, k: Key) -> None:
        heir = self.successor(k, self.ring)
        require(k in s.answers_for and heir is not s)
        s.answers_for.remove(k)
        heir.answers_for.add(k)
        self.copy(s, heir, k)

    def copy(self, s: Server, heir: Server, k: Key) -> None:
        if k in s.data:
            s.data.remove(k)
            heir.data.add(k)

    # -- clients

    @action
    def write(self, c: Client, k: Key) -> None:
        s = self.successor(k, c.view)
        require(k not in self.written and self.accepts(s, k))
        s.data.add(k)
        self.written.add(k)

    def accepts(self, s: Server, k: Key) -> bool:
        return k in s.answers_for

    @action
    def refresh_view(self, c: Client) -> None:
        """Refresh the view, after a rejection or a notification."""
        require(c.view != self.ring)
        c.view = self.ring

    # -- properties

    @always
    def nothing_lost(self, s: Server, k: Key) -> bool:
        """The owner of a written key has its data."""
        return k not in s.answers_for or k not in self.written or k in s.data

    @every_step
    def monotonicity(self, k: Key) -> bool:
        """A key moves only to a joining server, or from a leaving one."""
        old_ring, new_ring = before(lambda: self.ring), self.ring
        old, new = self.successor(k, old_ring), self.successor(k, new_ring)
        return old is new or old not in new_ring or new not in old_ring

    @eventually_always
    def routing_converges(self, c: Client, k: Key) -> bool:
        """Eventually every client routes each key to its owner."""
        return k in self.successor(k, c.view).answers_for

    @sometimes
    def key_moves(self, s: Server, k: Key) -> bool:
        return k in s.data and s is not self.successor(k, self.start)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=ConsistentHashing, breaks="monotonicity", steps=1)
class ModuloHashing(ConsistentHashing):
    """Keys are placed by hash modulo the number of servers, so a new server moves most of them."""

    def successor(self, k: Key, ring: Ring) -> Server:
        return sorted(ring)[k % len(ring)]


@mutant(of=ConsistentHashing, breaks="nothing_lost", steps=3)
class HandoffWithoutData(ConsistentHashing):
    """Ownership moves without the data, so the new owner reports the key as missing."""

    def copy(self, s: Server, heir: Server, k: Key) -> None:
        pass


@mutant(of=ConsistentHashing, breaks="nothing_lost", steps=3)
class NoOwnershipCheck(ConsistentHashing):
    """The previous owner accepts a write from a client with a stale view, and the write is lost."""

    def accepts(self, s: Server, k: Key) -> bool:
        return True


@mutant(of=ConsistentHashing, breaks="routing_converges", steps=5)
class NoViewRefresh(ConsistentHashing):
    """A client never refreshes its view, and keeps contacting a former owner."""

    refresh_view = None  # type: ignore[assignment]
