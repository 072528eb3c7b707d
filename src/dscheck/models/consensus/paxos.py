"""Single-decree Paxos (the Synod protocol): consensus on one value, despite delays and crashes.

Each attempt to choose a value has a number, its ballot, and two phases.

Phase 1. The proposer sends Prepare. An acceptor promises to ignore all lower ballots, and reports its last
vote.

Phase 2. With promises from a majority, the proposer proposes the value of the highest vote among them, or any
value if there is none. An acceptor votes for it, unless it has promised a higher ballot.

A value is chosen once a majority has voted for it in one ballot. Every later majority includes one of those
voters, so every later ballot proposes the same value.

After Lamport, "The Part-Time Parliament" (1998) and "Paxos Made Simple" (2001), in the form of "Paxos: How to
Win a Turing Award" (2019), module Paxos. It refines `voting`. Messages are delayed, duplicated or lost. Left
out: leader election, rejections, separate learners, and liveness.

The rule that the highest-numbered vote counts is tested only with `--ballots 3`.

The proposer departs from "Paxos Made Simple": it has one fixed ballot, and does not store the promises that
it receives. As in the TLA+ module, a sent message stays in the network forever. So on each promise the
proposer picks a quorum, and looks up its members' promises in the network (`promise_from`). An implementation
collects them in a variable instead. Likewise, a value is chosen once the network holds a majority of Accepted
messages for it in one ballot.
"""

from collections.abc import Iterable
from itertools import combinations
from typing import ClassVar, NamedTuple

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    choose,
    durable,
    lemma,
    mutant,
    param,
    receive,
    refines,
    require,
    sometimes,
    volatile,
)
from dscheck.models.consensus.voting import BEFORE_ALL, Ballot, Value, Voting, before, values_named


class Vote(NamedTuple):
    ballot: int
    value: Value | None


NO_VOTE = Vote(BEFORE_ALL, None)


class Prepare(Message):
    """Phase 1a: a request to ignore all lower ballots."""

    ballot: Ballot


class Promise(Message):
    """Phase 1b: the promise, with the last accepted proposal."""

    ballot: Ballot
    last: Vote


class Propose(Message):
    """Phase 2a: the accept request."""

    ballot: Ballot
    value: Value


class Accepted(Message):
    """Phase 2b: the acceptor's vote."""

    ballot: Ballot
    value: Value


class Proposer(Node):
    """The leader of one ballot. Several of them may be one machine, at different times."""

    ballot: Ballot  # constant
    proposed: Value | None = durable(None)


class Acceptor(Node):
    """A voter, which persists its state before it replies."""

    promised: int = durable(BEFORE_ALL)
    """The highest ballot that it has promised or voted in (maxBal)."""
    last: Vote = durable(NO_VOTE)
    """Its vote with the highest ballot (maxVBal and maxVal)."""


class Paxos(Model):
    """Single-decree Paxos consensus: at most one value is chosen, and it was proposed."""

    pinned: ClassVar = (
        Count({"ballots": 1}, 73, 397),
        Count({"nodes": 2}, 145, 730),
        Count({}, 3_921, 31_554),
        Count({"crashes": 1}, 7_842, 82_713),
        Count({"ballots": 3}, 185_369, 1_899_183),
    )
    network = "persistent"
    nodes: int = param(3, "acceptors", least=1)
    values: int = param(2, "possible values", least=1, most=26)
    ballots: int = param(2, "ballots, each with its proposer", least=1)
    crashes: int = budget("crash", 0)

    proposer: ClassVar[type[Proposer]] = Proposer
    acceptor: ClassVar[type[Acceptor]] = Acceptor

    def setup(self) -> None:
        self.choices = values_named(self.values)
        self.domain(Value, self.choices)
        self.acceptors = self.make(self.acceptor, self.nodes, "a")
        self.proposers = self.make(self.proposer, self.ballots, "p")
        for p, b in zip(self.proposers, before(self.ballots), strict=True):
            p.ballot = b

    # -- proposers

    @action
    def prepare(self, p: Proposer) -> None:
        for a in self.acceptors:
            p.send(a, Prepare(ballot=p.ballot))

    @receive
    def on_promise(self, p: Proposer, m: Promise) -> None:
        """With a quorum of promises, propose the value of their highest vote, or any if there is none."""
        require(p.proposed is None)
        quorum = choose(self.quorums())
        votes = [vote for a in quorum if (vote := self.promise_from(a, p))]
        require(m.src in quorum and len(votes) == len(quorum))
        p.proposed = self.highest_vote_value(votes) or choose(self.choices)
        for a in self.acceptors:
            p.send(a, Propose(ballot=p.ballot, value=p.proposed))

    def quorums(self) -> Iterable[tuple[Acceptor, ...]]:
        """Return the minimal majorities."""
        return combinations(self.acceptors, self.nodes // 2 + 1)

    def promise_from(self, a: Acceptor, p: Proposer) -> Vote | None:
        """Return the last vote that `a` reported in its promise to `p`; None if it has sent no promise.

        This tests for each promise that `a` could have sent, so that the step depends only on those messages.
        """
        possible = (NO_VOTE, *(Vote(b, v) for b in before(p.ballot) for v in self.choices))
        promises = (Promise(ballot=p.ballot, last=vote, src=a, dst=p) for vote in possible)
        return next((m.last for m in promises if m in self.in_flight(Promise)), None)

    def highest_vote_value(self, votes: list[Vote]) -> Value | None:
        """Return the value of the vote with the highest ballot; None if no acceptor has voted."""
        return max(votes).value

    @receive
    def on_accepted(self, p: Proposer, m: Accepted) -> None:
        """Learn the chosen value. Nothing is stored, since the messages remain."""
        require(self.is_chosen(m.value, p))

    # -- acceptors

    @receive
    def on_prepare(self, a: Acceptor, m: Prepare) -> None:
        require(m.ballot > a.promised)
        a.promised = m.ballot
        a.reply(m, Promise(ballot=m.ballot, last=a.last))

    @receive
    def on_propose(self, a: Acceptor, m: Propose) -> None:
        require(self.may_accept(a, m))
        a.promised, a.last = m.ballot, Vote(m.ballot, m.value)
        a.reply(m, Accepted(ballot=m.ballot, value=m.value))

    def may_accept(self, a: Acceptor, m: Propose) -> bool:
        return m.ballot >= a.promised

    # -- properties

    @always
    def agreement(self, p: Proposer, q: Proposer, v: Value, w: Value) -> bool:
        """All ballots choose the same value."""
        return v == w or not (self.is_chosen(v, p) and self.is_chosen(w, q))

    @always
    def validity(self, a: Acceptor, v: Value, p: Proposer) -> bool:
        """Acceptors vote only for proposed values."""
        was_proposed = Propose(ballot=p.ballot, value=v, src=p, dst=a) in self.in_flight(Propose)
        return was_proposed or not self.has_accepted(a, v, p)

    # -- lemmas for `dscheck prove`

    @lemma
    def proposes_one_value(self, p: Proposer, v: Value, a: Acceptor) -> bool:
        sent = Propose(ballot=p.ballot, value=v, src=p, dst=a) in self.in_flight(Propose)
        return not sent or p.proposed == v

    @lemma
    def last_vote_is_highest(self, a: Acceptor, v: Value, p: Proposer) -> bool:
        """An acceptor's last vote has its highest ballot."""
        return not self.has_accepted(a, v, p) or p.ballot <= a.last.ballot

    @lemma
    def last_vote_was_sent(self, a: Acceptor, v: Value, p: Proposer) -> bool:
        """An acceptor's last vote was sent, and is not above its promise."""
        return a.last.ballot <= a.promised and (a.last != Vote(p.ballot, v) or self.has_accepted(a, v, p))

    @lemma
    def promise_is_kept(self, a: Acceptor, p: Proposer, q: Proposer, v: Value) -> bool:
        """A promise reports the last vote below its ballot, and no other vote follows below it."""
        last = self.promise_from(a, p)
        if last is None or q.ballot >= p.ballot:
            return last is None or p.ballot <= a.promised
        votes_in_q = self.has_accepted(a, v, q)
        # The reported vote was really cast, and any other vote is in a lower ballot than the reported one.
        return votes_in_q if last == Vote(q.ballot, v) else not votes_in_q or q.ballot < last.ballot

    @lemma
    def proposal_is_safe(self, p: Proposer, q: Proposer) -> bool:
        """In each lower ballot, a quorum has voted for the proposed value or will never vote."""
        if p.proposed is None or q.ballot >= p.ballot:
            return True
        return self.is_majority([a for a in self.acceptors if self.cannot_vote_otherwise(a, p, q)], Acceptor)

    def cannot_vote_otherwise(self, a: Acceptor, p: Proposer, q: Proposer) -> bool:
        """Return whether an acceptor can vote in the ballot of `q` only for the value of `p`."""
        voted = [v for v in self.choices if self.has_accepted(a, v, q)]
        return voted == [p.proposed] if voted else a.promised > q.ballot

    @sometimes
    def chooses(self, v: Value, p: Proposer) -> bool:
        return self.is_chosen(v, p)

    def is_chosen(self, v: Value, p: Proposer) -> bool:
        return self.is_majority([a for a in self.acceptors if self.has_accepted(a, v, p)], Acceptor)

    def has_accepted(self, a: Acceptor, v: Value, p: Proposer) -> bool:
        return Accepted(ballot=p.ballot, value=v, src=a, dst=p) in self.in_flight(Accepted)

    @refines(lambda self: Voting(nodes=self.nodes, values=self.values, ballots=self.ballots))
    def voting(self, spec: Voting, a: Acceptor) -> None:
        """The refinement mapping: an acceptor's votes are the Accepted messages that it has sent."""
        voter = spec.acceptors[self.acceptors.index(a)]
        voter.ballot = a.promised
        for p in self.proposers:
            for v in self.choices:
                if self.has_accepted(a, v, p):
                    voter.votes[p.ballot] = v


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=Paxos, breaks="voting", steps=10)
class IgnoresEarlierVotes(Paxos):
    """A proposer ignores the votes in the promises, and proposes any value."""

    def highest_vote_value(self, votes: list[Vote]) -> Value | None:
        return None


@mutant(of=Paxos, breaks="voting", steps=4)
class QuorumOfOne(Paxos):
    """A proposer proposes after a single promise."""

    def quorums(self) -> Iterable[tuple[Acceptor, ...]]:
        return combinations(self.acceptors, 1)


@mutant(of=Paxos, breaks="voting", steps=7)
class AcceptsBelowItsPromise(Paxos):
    """An acceptor votes in a ballot lower than the one that it has promised."""

    def may_accept(self, a: Acceptor, m: Propose) -> bool:
        return True


@mutant(of=Paxos, breaks="voting", steps=15, params={"ballots": 3})
class PicksTheLowestBallot(Paxos):
    """A proposer takes the value of the vote with the lowest ballot instead of the highest."""

    def highest_vote_value(self, votes: list[Vote]) -> Value | None:
        return min((vote for vote in votes if vote != NO_VOTE), default=NO_VOTE).value


class ForgetfulAcceptor(Acceptor):
    promised: int = volatile(BEFORE_ALL)


@mutant(of=Paxos, breaks="voting", steps=3, params={"crashes": 1})
class ForgetsItsPromise(Paxos):
    """An acceptor does not persist its promise before it replies."""

    acceptor = ForgetfulAcceptor


class ForgetfulProposer(Proposer):
    proposed: Value | None = volatile(None)


@mutant(of=Paxos, breaks="voting", steps=8, params={"crashes": 1})
class ProposesTwice(Paxos):
    """A proposer does not persist its proposal, and reuses its ballot after a crash."""

    proposer = ForgetfulProposer
