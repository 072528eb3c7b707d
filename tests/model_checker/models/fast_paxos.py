"""Fast Paxos with one coordinator, translated step for step so that its states match TLC's.

After "SimplifiedFastPaxos" of github.com/tlaplus/Examples, which follows Lamport, "Fast Paxos" (2006). It is
used for its published state count under the symmetry of acceptors and values.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import combinations
from typing import NewType

from dscheck import Model, Node, action, always, each, require, var

Ballot = NewType("Ballot", int)
Value = NewType("Value", str)

FAST = (1, 3)
"""Ballots in which acceptors may vote for any value."""
CLASSIC = (0, 2, 4)
"""Ballots in which acceptors vote for the coordinator's proposal."""


class Acceptor(Node):
    ballot: int = var(0)
    last: int = var(0)
    value: Value | None = var(None)
    votes: dict[Ballot, Value | None] = var(each(None))
    """Every vote that it has sent."""


class FastPaxos(Model):
    """A fast ballot saves a round if a quorum votes for one value. Otherwise a classic ballot decides."""

    opened: dict[Ballot, bool] = var(each(False))
    proposed: dict[Ballot, Value | None] = var(each(None))
    resolved: Value | None = var(None)
    """The coordinator's proposal after a collision."""
    decision: Value | None = var(None)

    def setup(self) -> None:
        self.domain(Ballot, range(5))
        self.domain(Value, ("v1", "v2", "v3"))
        self.acceptors = self.make(Acceptor, 4, "a")

    def quorums(self) -> Iterable[tuple[Acceptor, ...]]:
        return combinations(self.acceptors, 3)

    @action
    def open(self, b: Ballot) -> None:
        require(b in FAST)
        self.opened[b] = True

    @action
    def vote_freely(self, a: Acceptor, b: Ballot, v: Value) -> None:
        require(b in FAST and self.opened[b] and a.ballot <= b and a.value in (None, v) and not a.votes[b])
        self.vote(a, b, v)

    @action
    def vote_as_proposed(self, a: Acceptor, b: Ballot, v: Value) -> None:
        require(b in CLASSIC and self.proposed[b] == v and a.ballot <= b)
        self.vote(a, b, v)

    def vote(self, a: Acceptor, b: Ballot, v: Value) -> None:
        a.ballot = a.last = b
        a.value = a.votes[b] = v

    @action
    def decide(self, b: Ballot, v: Value) -> None:
        """Decide a value for which a whole quorum voted, in a fast or a classic ballot."""
        require(any(all(a.votes[b] == v for a in quorum) for quorum in self.quorums()))
        self.decision = v

    @action
    def resolve(self, b: Ballot, fast: Ballot, v: Value) -> None:
        """After a collision, propose the majority value of a quorum, or else any of its values."""
        require(b in CLASSIC and fast in FAST and fast < b)
        require(self.proposed[b] is None and self.resolved in (None, v))
        require(any(self.leads_to(v, [a.votes[fast] for a in quorum]) for quorum in self.quorums()))
        self.resolved = self.proposed[b] = v

    def leads_to(self, v: Value, votes: list[Value | None]) -> bool:
        if None in votes or len(set(votes)) == 1:
            return False
        majority = [vote for vote in votes if votes.count(vote) > len(votes) // 2]
        return v in (majority or votes)

    @always
    def decides_what_was_voted_for(self, v: Value) -> bool:
        return self.decision != v or any(a.votes[b] == v for a in self.acceptors for b in FAST)
