"""Dijkstra's self-stabilising token ring: from any initial counters, exactly one token remains.

After Dijkstra, "Self-stabilizing Systems in Spite of Distributed Control" (1974). Follows TokenRing.tla
(Demirbas and Kuppe, TLA+ Examples) step by step.
"""

from __future__ import annotations

from dscheck import Model, Node, action, choose, eventually_always, param, require, var


class Station(Node):
    count: int = var(0)


class TokenRing(Model):
    """The only fairness assumption is that some enabled step is taken."""

    counts: int = param(6, "the modulus of the counters", least=2)

    def setup(self) -> None:
        self.ring = self.make(Station, 6, "s")
        for station in self.ring:
            station.count = choose(range(self.counts))

    @action
    def step(self) -> None:
        """Pass a token. The first station has one if it equals its predecessor, others if they differ."""
        station = choose(self.ring)
        before = self.ring[self.ring.index(station) - 1].count
        if station is self.ring[0]:
            require(station.count == before)
            station.count = (before + 1) % self.counts
        else:
            require(station.count != before)
            station.count = before

    @eventually_always
    def one_token(self, station: Station) -> bool:
        """The counters equal the first station's up to some station, and are one less from there on."""
        first, before = self.ring[0].count, self.ring[self.ring.index(station) - 1].count
        return (
            station is self.ring[0]
            or station.count == before
            or (before == first and station.count == (first - 1) % self.counts)
        )
