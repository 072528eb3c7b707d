"""Chang-Roberts leader election on a ring: the initiator with the smallest number wins.

After Chang and Roberts, "An Improved Algorithm for Decentralized Extrema-Finding in Circular Configurations
of Processes" (1979). Follows ChangRoberts.tla (Merz, TLA+ Examples) step by step.
"""

from __future__ import annotations

from typing import Literal

from dscheck import Message, Model, Node, action, always, choose, eventually, receive, require, var


class Candidacy(Message):
    of: Member


class Member(Node):
    has_begun: bool = var(False)
    wants_to_lead: bool = var(False)
    state: Literal["candidate", "lost", "won"] = var("lost")


class RingElection(Model):
    """A candidacy circulates until it meets a better candidate or returns to its origin."""

    def setup(self) -> None:
        self.ring = self.make(Member, 3, "m")
        for m in self.ring:
            m.wants_to_lead = choose((False, True))
            m.state = "candidate" if m.wants_to_lead else "lost"

    def forward(self, m: Member, candidate: Member) -> None:
        m.send(self.ring[(self.ring.index(m) + 1) % len(self.ring)], Candidacy(of=candidate))

    @action
    def begin(self, m: Member) -> None:
        require(not m.has_begun)
        m.has_begun = True
        if m.wants_to_lead:
            self.forward(m, m)

    @receive
    def on_candidacy(self, m: Member, c: Candidacy) -> None:
        require(m.has_begun)
        if m.state == "lost" or c.of < m:
            m.state = "lost"
            self.forward(m, c.of)
        elif c.of is m:
            m.state = "won"

    @always
    def the_first_wins(self, m: Member, other: Member) -> bool:
        has_lost = other.state == "lost" and (other > m or not other.wants_to_lead)
        return m.state != "won" or other is m or has_lost

    @eventually
    def elects_a_leader(self) -> bool:
        return any(m.state == "won" for m in self.ring) or not any(m.wants_to_lead for m in self.ring)
