"""Paxos Commit: atomic commit in which a majority of acceptors replaces the single coordinator.

In two-phase commit, prepared resource managers block if the coordinator crashes, because only it knows their
votes. Here each vote is stored by a majority of acceptors, from which any leader can learn it. The
transaction commits if every vote is "prepared". For Paxos itself, see `paxos`.

After Gray and Lamport, "Consensus on Transaction Commit" (2006), section 4. One Paxos instance for each
resource manager chooses "prepared" or "aborted". The resource manager proposes in ballot 0. After a timeout a
leader starts a higher ballot, and proposes "aborted" unless an acceptor reports a vote.

As in the paper's specification, leader election, the registrar, the request to prepare and liveness are left
out.

A sent message stays in the network forever. So the leader does not store promises and votes, as an
implementation would: it looks them up in the network.
"""

from collections.abc import Iterable
from itertools import combinations
from typing import ClassVar, Literal, NamedTuple, NewType

from dscheck import (
    Count,
    Message,
    Node,
    action,
    choose,
    each,
    mutant,
    param,
    receive,
    require,
    sometimes,
    var,
)
from dscheck.models.commit.two_phase_commit import RM, Abort, Commit, CommitProtocol

Ballot = NewType("Ballot", int)
Fate = Literal["prepared", "aborted"]
"""The value that the Paxos instance of a resource manager chooses."""


class Vote(NamedTuple):
    ballot: int
    fate: Fate | None


NO_VOTE = Vote(-1, None)


class Prepare(Message):
    """Phase 1a of the instance for rm."""

    rm: RM
    ballot: int


class Promise(Message):
    """Phase 1b, with the acceptor's last vote."""

    rm: RM
    ballot: int
    last: Vote


class Propose(Message):
    """Phase 2a."""

    rm: RM
    ballot: int
    fate: Fate


class Accepted(Message):
    """Phase 2b."""

    rm: RM
    ballot: int
    fate: Fate


class Acceptor(Node):
    """A voter in every instance."""

    promised: dict[RM, int] = var(each(0))
    """For each instance, the highest ballot that it has promised or voted in."""
    last: dict[RM, Vote] = var(each(NO_VOTE))
    """For each instance, its vote with the highest ballot."""


class Leader(Node):
    """All leaders as one node, which is sound because each ballot belongs to one of them."""

    proposed: set[tuple[RM, Ballot]] = var(set())
    """The instances and ballots for which phase 2a was sent."""


class PaxosCommit(CommitProtocol):
    """Paxos Commit: non-blocking atomic commit, with one consensus instance per resource manager.

    Messages are delayed, duplicated or lost.
    """

    pinned: ClassVar = (
        Count({"nodes": 1, "acceptors": 2}, 119, 589),
        Count({"acceptors": 2}, 10_821, 98_614),
        Count({}, 1_321_761, 19_263_560),
    )
    nodes: int = param(2, "resource managers", least=1)
    acceptors: int = param(3, "acceptors", least=1)
    ballots: int = param(2, "ballots, the first of which belongs to the resource manager", least=1)

    def setup(self) -> None:
        super().setup()
        self.domain(Ballot, range(1, self.ballots))
        self.voters = self.make(Acceptor, self.acceptors, "a")
        [self.leader] = self.make(Leader, 1, "leader")

    # -- resource managers

    @action
    def prepare(self, rm: RM) -> None:
        require(rm.state == "working")
        rm.state = "prepared"
        for a in self.voters:
            rm.send(a, Propose(rm=rm, ballot=0, fate="prepared"))

    @action
    def give_up(self, rm: RM) -> None:
        require(rm.state == "working")
        rm.state = "aborted"
        for a in self.voters:
            rm.send(a, Propose(rm=rm, ballot=0, fate="aborted"))

    # -- acceptors

    @receive
    def on_prepare(self, a: Acceptor, m: Prepare) -> None:
        require(m.ballot > a.promised[m.rm])
        a.promised[m.rm] = m.ballot
        a.reply(m, Promise(rm=m.rm, ballot=m.ballot, last=a.last[m.rm]))

    @receive
    def on_propose(self, a: Acceptor, m: Propose) -> None:
        require(self.may_accept(a, m))
        a.promised[m.rm], a.last[m.rm] = m.ballot, Vote(m.ballot, m.fate)
        a.send(self.leader, Accepted(rm=m.rm, ballot=m.ballot, fate=m.fate))

    def may_accept(self, a: Acceptor, m: Propose) -> bool:
        return m.ballot >= a.promised[m.rm]

    # -- the leader

    @action
    def take_over(self, leader: Leader, rm: RM, b: Ballot) -> None:
        """Time out on a resource manager, and start a higher ballot of its instance."""
        for a in self.voters:
            leader.send(a, Prepare(rm=rm, ballot=b))

    @receive
    def on_promise(self, leader: Leader, m: Promise) -> None:
        """With a quorum of promises, propose the value of their highest vote, or else to abort."""
        require((m.rm, m.ballot) not in leader.proposed)
        quorum = choose(self.quorums())
        votes = [vote for a in quorum if (vote := self.promise_from(a, m.rm, m.ballot))]
        require(m.src in quorum and len(votes) == len(quorum))
        leader.proposed.add((m.rm, Ballot(m.ballot)))
        for a in self.voters:
            leader.send(
                a, Propose(rm=m.rm, ballot=m.ballot, fate=self.highest_vote_value(votes) or "aborted")
            )

    def quorums(self) -> Iterable[tuple[Acceptor, ...]]:
        """Return the minimal majorities."""
        return combinations(self.voters, self.acceptors // 2 + 1)

    def promise_from(self, a: Acceptor, rm: RM, ballot: int) -> Vote | None:
        """Return the last vote that `a` reported in its promise; None if it has sent no promise.

        This tests for each promise that `a` could have sent, so that the step depends only on those messages.
        """
        fates: tuple[Fate, ...] = ("prepared", "aborted")
        possible = (NO_VOTE, *(Vote(b, fate) for b in range(ballot) for fate in fates))
        promises = (Promise(rm=rm, ballot=ballot, last=vote, src=a, dst=self.leader) for vote in possible)
        return next((m.last for m in promises if m in self.in_flight(Promise)), None)

    def highest_vote_value(self, votes: list[Vote]) -> Fate | None:
        """Return the value of the vote with the highest ballot; None if no acceptor has voted."""
        return max(votes).fate

    @receive
    def on_accepted(self, leader: Leader, m: Accepted) -> None:
        """Commit once every instance has chosen "prepared"; abort once any has chosen to abort."""
        concerned = [m.rm] if m.fate == "aborted" else self.rms
        require(all(self.is_chosen(rm, m.fate) for rm in concerned))
        for rm in self.rms:
            leader.send(rm, Abort() if m.fate == "aborted" else Commit())

    def is_chosen(self, rm: RM, fate: Fate) -> bool:
        return any(self.is_chosen_in(b, rm, fate) for b in range(self.ballots))

    def is_chosen_in(self, ballot: int, rm: RM, fate: Fate) -> bool:
        votes = (Accepted(rm=rm, ballot=ballot, fate=fate, src=a, dst=self.leader) for a in self.voters)
        return self.is_quorum([m.src for m in votes if m in self.in_flight(Accepted)])

    def is_quorum(self, voters: list[Acceptor]) -> bool:
        return self.is_majority(voters, Acceptor)

    @sometimes
    def aborts_after_a_takeover(self, rm: RM) -> bool:
        """A later ballot aborts a resource manager that has prepared, if there is such a ballot."""
        if rm.state != "aborted":
            return False
        prepared = Propose(rm=rm, ballot=0, fate="prepared", src=rm, dst=self.voters[0])
        return self.ballots == 1 or (prepared in self.in_flight(Propose) and self.is_chosen(rm, "aborted"))


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=PaxosCommit, breaks="transaction_commit", steps=16)
class IgnoresEarlierVotes(PaxosCommit):
    """A new leader ignores the votes in the promises, and proposes to abort."""

    def highest_vote_value(self, votes: list[Vote]) -> Fate | None:
        return None


@mutant(of=PaxosCommit, breaks="transaction_commit", steps=13)
class DecidesOnOneVote(PaxosCommit):
    """A leader treats a value as chosen after a single vote."""

    def is_quorum(self, voters: list[Acceptor]) -> bool:
        return len(voters) > 0


@mutant(of=PaxosCommit, breaks="transaction_commit", steps=13, params={"nodes": 1})
class AcceptsBelowItsPromise(PaxosCommit):
    """An acceptor votes in a ballot lower than the one that it has promised."""

    def may_accept(self, a: Acceptor, m: Propose) -> bool:
        return True
