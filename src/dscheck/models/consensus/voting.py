"""Lamport's Voting algorithm: the abstract form of Paxos, without messages or proposers.

Ballots are numbered rounds of voting, and a value is chosen once a quorum has voted for it in one ballot. A
quorum shows that a value is safe in ballot b if its members have promised to vote in no ballot below b any
more, and their latest vote below b, if any, was for that value.

An acceptor votes only for a safe value. Quorums intersect, so no lower ballot has chosen another value, or
ever will. `paxos` refines this model, and this model refines `Consensus`.

After Lamport, "Paxos: How to Win a Turing Award" (2019), module Voting, whose names the docstrings give.
Quorums are majorities here, and liveness is left out.
"""

from collections.abc import Iterable
from itertools import combinations
from string import ascii_uppercase
from typing import ClassVar, NewType

from dscheck import Count, Model, Node, action, always, each, mutant, param, refines, require, sometimes, var

Ballot = NewType("Ballot", int)
Value = NewType("Value", str)

BEFORE_ALL = -1
"""Lower than every ballot."""


def values_named(many: int) -> tuple[Value, ...]:
    """Return the values A, B, ..."""
    return tuple(map(Value, ascii_uppercase[:many]))


def before(b: int) -> tuple[Ballot, ...]:
    """Return the ballots lower than `b`."""
    return tuple(map(Ballot, range(b)))


class Consensus(Model):
    """The specification of consensus: at most one value is ever chosen."""

    pinned: ClassVar = (Count({"values": 2}, 3, 2), Count({"values": 3}, 4, 3))
    values: int = param(2, "possible values", least=1, most=26)
    chosen: set[Value] = var(set())

    def setup(self) -> None:
        self.domain(Value, values_named(self.values))

    @action
    def choose(self, v: Value) -> None:
        require(not self.chosen)
        self.chosen.add(v)


class Acceptor(Node):
    ballot: int = var(BEFORE_ALL)
    """Its promise (maxBal): it votes in no lower ballot."""
    votes: dict[Ballot, Value | None] = var(each(None))
    """Its vote in each ballot; None if it has not voted there."""


Quorum = tuple[Acceptor, ...]


class Voting(Model):
    """Voting, the abstract Paxos: a value is chosen by a quorum in one ballot, and no other ever is."""

    pinned: ClassVar = (
        Count({"ballots": 1}, 40, 102),
        Count({"ballots": 2}, 599, 2_079),
        Count({}, 6_752, 26_904),
    )
    nodes: int = param(3, "acceptors", least=1)
    values: int = param(2, "possible values", least=1, most=26)
    ballots: int = param(3, "ballots", least=1)

    def setup(self) -> None:
        self.domain(Value, values_named(self.values))
        self.domain(Ballot, before(self.ballots))
        self.acceptors = self.make(Acceptor, self.nodes, "a")

    @action
    def promise(self, a: Acceptor, b: Ballot) -> None:
        """Promise to vote in no ballot below `b` (IncreaseMaxBal)."""
        require(a.ballot < b)
        a.ballot = b

    @action
    def vote(self, a: Acceptor, b: Ballot, v: Value) -> None:
        """Vote for a value that is safe in this ballot (VoteFor)."""
        require(self.may_vote(a, b) and a.votes[b] is None)
        require(self.is_unopposed(v, b) and any(self.shows_safe(q, v, b) for q in self.quorums()))
        a.ballot, a.votes[b] = b, v

    def may_vote(self, a: Acceptor, b: Ballot) -> bool:
        return a.ballot <= b

    def is_unopposed(self, v: Value, b: Ballot) -> bool:
        """Return whether no acceptor has voted for another value in this ballot."""
        return all(a.votes[b] in (None, v) for a in self.acceptors)

    def quorums(self) -> Iterable[Quorum]:
        """Return the minimal majorities."""
        return combinations(self.acceptors, self.nodes // 2 + 1)

    def shows_safe(self, quorum: Quorum, v: Value, b: Ballot) -> bool:
        """ShowsSafeAt: the quorum votes in no lower ballot any more, and its last vote there was for v."""
        return all(a.ballot >= b for a in quorum) and self.highest_vote_value(quorum, b) in (None, v)

    def highest_vote_value(self, quorum: Quorum, b: Ballot) -> Value | None:
        """Return the value of the quorum's last vote in a ballot lower than b."""
        votes = (a.votes[c] for c in reversed(before(b)) for a in quorum)
        return next(filter(None, votes), None)

    # -- properties

    @always
    def one_value_per_ballot(self, a: Acceptor, c: Acceptor, b: Ballot) -> bool:
        return None in (a.votes[b], c.votes[b]) or a.votes[b] == c.votes[b]

    @always
    def votes_are_safe(self, a: Acceptor, b: Ballot) -> bool:
        """VotesSafe: no ballot below a vote can choose another value, now or later."""
        v = a.votes[b]
        return v is None or all(self.none_other_choosable(v, c) for c in before(b))

    def none_other_choosable(self, v: Value, b: Ballot) -> bool:
        """NoneOtherChoosableAt: a quorum has voted for v, or can no longer vote in this ballot."""
        bound = [a for a in self.acceptors if a.votes[b] == v or (a.votes[b] is None and a.ballot > b)]
        return self.is_majority(bound, Acceptor)

    @refines(lambda self: Consensus(values=self.values))
    def consensus(self, spec: Consensus, v: Value) -> None:
        if any(self.is_chosen(v, b) for b in before(self.ballots)):
            spec.chosen.add(v)

    def is_chosen(self, v: Value, b: Ballot) -> bool:
        return self.is_majority([a for a in self.acceptors if a.votes[b] == v], Acceptor)

    @sometimes
    def chooses(self, v: Value, b: Ballot) -> bool:
        return self.is_chosen(v, b)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Voting, breaks="votes_are_safe", steps=5)
class IgnoresEarlierVotes(Voting):
    """An acceptor ignores the votes of lower ballots."""

    def highest_vote_value(self, quorum: Quorum, b: Ballot) -> Value | None:
        return None


@mutant(of=Voting, breaks="one_value_per_ballot", steps=4)
class TwoValuesInOneBallot(Voting):
    """An acceptor ignores the other votes of the same ballot."""

    def is_unopposed(self, v: Value, b: Ballot) -> bool:
        return True


@mutant(of=Voting, breaks="votes_are_safe", steps=4)
class VotesBelowItsPromise(Voting):
    """An acceptor votes in a ballot lower than the one that it has promised."""

    def may_vote(self, a: Acceptor, b: Ballot) -> bool:
        return True


@mutant(of=Voting, breaks="votes_are_safe", steps=2)
class QuorumOfOne(Voting):
    """A single acceptor counts as a quorum."""

    def quorums(self) -> Iterable[Quorum]:
        return combinations(self.acceptors, 1)
