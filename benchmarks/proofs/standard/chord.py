"""Chord's ring maintenance: peers join, fail and repair their pointers, and all stay connected to the origin.
With --bug, a peer that adopts a closer successor does not keep the old one as its backup.
After protocols/chord/chord.ivy in VeriGu/DistAI."""

from __future__ import annotations

from dscheck import Model, Node, action, always, choose, param, require, var


class Peer(Node):
    active: bool = var(False)
    successor: Peer | None = var(None)
    backup: Peer | None = var(None)
    predecessor: Peer | None = var(None)


class Chord(Model):
    nodes: int = param(3, "peers", least=2)
    bug: bool = param(False, "drop the old successor when adopting a closer one")

    def setup(self) -> None:
        self.ring = self.make(Peer, self.nodes, "p")
        self.origin = self.ring[0]  # never fails
        partner = choose(self.ring[1:])
        for p, q in ((self.origin, partner), (partner, self.origin)):
            p.active = True
            p.successor = p.predecessor = q

    def is_between(self, start: Peer, p: Peer, end: Peer) -> bool:
        """Whether `p` is strictly inside the clockwise arc, which is a full turn if its ends are equal."""
        i, j, k = (self.ring.index(q) for q in (start, p, end))
        return 0 < (j - i) % self.nodes < ((k - i) % self.nodes or self.nodes)

    def next_alive(self, p: Peer, without: Peer | None = None) -> Peer | None:
        for q in (p.successor, p.backup):
            if q is not None and q is not without and q.active:
                return q
        return None

    @action
    def join(self, p: Peer, contact: Peer) -> None:
        require(not p.active and contact.active)
        require(not self.is_between(p, self.origin, contact))
        p.active = True
        p.successor = contact

    @action
    def stabilize(self, p: Peer, old: Peer, closer: Peer) -> None:
        require(p.successor is old and old.active and old.predecessor is closer)
        require(self.is_between(p, closer, old))
        p.successor = closer
        p.backup = None if self.bug else old

    @action
    def notify(self, p: Peer, q: Peer) -> None:
        require(p.successor is q and q.active and p is not q)
        require(q.predecessor is None or self.is_between(q.predecessor, p, q))
        q.predecessor = p

    @action
    def refresh_backup(self, p: Peer, q: Peer) -> None:
        require(p.successor is q and q.active)
        p.backup = q.successor

    @action
    def skip_failed(self, p: Peer, q: Peer) -> None:
        require(p.successor is q and not q.active and p.backup is not None)
        p.successor, p.backup = p.backup, None

    @action
    def fail(self, p: Peer) -> None:
        """Chord assumes that a failure leaves every peer a live pointer."""
        require(p.active and p is not self.origin)
        for q in self.ring:
            if q.successor is p or q.backup is p:
                require(self.next_alive(q, without=p) is not None)
        p.active = False
        p.successor = p.backup = p.predecessor = None

    @always
    def reaches_origin(self, p: Peer) -> bool:
        if not p.active:
            return True
        hop: Peer | None = p
        for _ in range(self.nodes):
            if hop is None or hop is self.origin:
                break
            hop = self.next_alive(hop)
        return hop is self.origin
