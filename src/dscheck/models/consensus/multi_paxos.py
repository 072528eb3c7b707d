"""Multi-Paxos: a replicated log, with one Paxos instance per slot and one phase 1 for all slots.

A stable leader needs only phase 2 for each command, and can pipeline several slots. If it fails, it may leave
gaps. Replicas execute the log in order, so the next leader fills the gaps with no-ops (Lamport, "Paxos Made
Simple", 2001, section 3). For a single instance, see `paxos`.

Messages are delayed, duplicated or lost; `no_permanent_gap` assumes that none is lost forever. Left out:
learners, client retries, reconfiguration and log compaction.

Unlike in the paper, a proposer never skips a ballot. The servers own the ballots in turn, and one starts its
ballot only after it has adopted the one before. So no run is searched in which the third server takes over
from the first without a message from the second.

A new leader must take the vote with the highest ballot. Two different votes can meet only with `--ballots 3`,
which is a long search here. `paxos --ballots 3` tests that rule in seconds.

The first server starts as the leader of ballot 1, without a phase 1, since there is no lower ballot. A sent
message stays in the network, so a leader counts promises and votes there instead of storing them.
"""

from typing import ClassVar, NamedTuple, NewType

from dscheck import (
    Count,
    Message,
    Model,
    Node,
    action,
    always,
    budget,
    durable,
    each,
    mutant,
    param,
    receive,
    recoverable,
    require,
    sometimes,
    var,
    volatile,
)

Slot = NewType("Slot", int)

NO_OP = 0
"""The command that fills a gap."""


class Vote(NamedTuple):
    """An accepted proposal. The one with the highest ballot counts, which matters from three ballots on."""

    ballot: int
    request: int


NO_VOTE = Vote(0, NO_OP)


class Prepare(Message):
    """Phase 1a: a request to ignore all lower ballots."""

    ballot: int


class Promise(Message):
    """Phase 1b: the promise, with the last accepted proposal of each slot."""

    ballot: int
    votes: tuple[Vote, ...]


class Propose(Message):
    """Phase 2a: the accept request for one slot."""

    ballot: int
    slot: Slot
    request: int


class Accepted(Message):
    """Phase 2b: the acceptor's vote."""

    ballot: int
    slot: Slot
    request: int


class Server(Node):
    ballot: int = durable(1)
    """The highest ballot that it has promised."""
    votes: dict[Slot, Vote] = durable(each(NO_VOTE))
    """Its last accepted proposal in each slot."""

    called: int = volatile(0)
    """The ballot of its own phase 1; after a restart it needs a new one."""
    leads: bool = volatile(False)
    next: int = volatile(1)
    """The leader's next free slot."""


class MultiPaxos(Model):
    """Multi-Paxos consensus: each slot of a log gets one command, and no gap stays open."""

    pinned: ClassVar = (
        Count({"servers": 2}, 878, 4_544),
        Count({"servers": 2, "ballots": 3}, 20_092),
        Count({}, 64_318, 581_202),
    )
    network = "persistent"
    servers: int = param(3, "servers", least=1)
    slots: int = param(2, "length of the log", least=2)
    ballots: int = param(2, "ballots, each with its leader", least=2)
    crashes: int = budget("crash", 0)

    server: ClassVar[type[Server]] = Server

    requests: int = var(0)
    """The number of commands so far. A `request` in a vote or a message is a command's number."""
    chosen: dict[Slot, set[int]] = var(each(set()))
    """History: the commands that leaders have learned to be chosen."""

    def setup(self) -> None:
        self.domain(Slot, range(1, self.slots + 1))
        self.make(self.server, self.servers, "s")[0].leads = True

    # -- phase 1, for all slots at once

    @action
    def prepare(self, s: Server) -> None:
        """Time out on the leader, and start phase 1 of the next ballot."""
        require(s.ballot < self.ballots and s is self.leader_of(s.ballot + 1))
        s.called = s.ballot + 1
        self.send_to_all(s, Prepare(ballot=s.called))

    def leader_of(self, ballot: int) -> Server:
        """Assign ballots round-robin, so that each has one proposer."""
        return self.all(Server)[(ballot - 1) % self.servers]

    def send_to_all(self, s: Server, m: Message) -> None:
        """Send to all servers, including the sender, which is an acceptor too."""
        for other in self.all(Server):
            s.send(other, m)

    @receive
    def on_prepare(self, s: Server, m: Prepare) -> None:
        require(m.ballot > s.ballot)
        self.adopt_ballot(s, m.ballot)
        s.reply(m, Promise(ballot=m.ballot, votes=tuple(s.votes.values())))

    def adopt_ballot(self, s: Server, ballot: int) -> None:
        if ballot > s.ballot:
            s.ballot, s.leads, s.next = ballot, False, 1

    @receive
    def on_promise(self, s: Server, promises: tuple[Promise, ...]) -> None:
        """With a quorum of promises, complete the slots that earlier leaders have used."""
        require(not s.leads and s.called == s.ballot and all(m.ballot == s.ballot for m in promises))
        require(self.is_majority(promises, Server))
        s.leads = True
        latest = [self.highest_vote(votes) for votes in zip(*(m.votes for m in promises), strict=True)]
        # Slots after the last vote are free. Only empty slots before it are gaps.
        while latest and latest[-1] == NO_VOTE:
            latest.pop()
        for vote in latest:
            self.repropose(s, vote)

    def highest_vote(self, votes: tuple[Vote, ...]) -> Vote:
        """Return the vote with the highest ballot, the only one that may have been chosen."""
        return max(votes)

    def repropose(self, s: Server, vote: Vote) -> None:
        """Propose the vote's command again, or a no-op for a gap."""
        self.propose(s, vote.request)

    # -- phase 2, for each request

    @action
    def take_request(self, s: Server) -> None:
        require(s.leads and s.next <= self.slots)
        self.requests += 1
        self.propose(s, self.requests)

    def propose(self, s: Server, request: int) -> None:
        self.send_to_all(s, Propose(ballot=s.ballot, slot=Slot(s.next), request=request))
        s.next += 1

    @receive
    def on_propose(self, s: Server, m: Propose) -> None:
        require(m.ballot >= s.ballot)
        self.adopt_ballot(s, m.ballot)
        s.votes[m.slot] = Vote(m.ballot, m.request)
        s.reply(m, Accepted(ballot=m.ballot, slot=m.slot, request=m.request))

    @receive
    def on_accepted(self, s: Server, m: Accepted) -> None:
        """Learn that a command is chosen once a quorum has accepted it."""
        votes = self.in_flight(Accepted, dst=s, ballot=m.ballot, slot=m.slot, request=m.request)
        require(s.leads and self.is_majority(votes, Server))
        self.chosen[m.slot].add(m.request)

    # -- properties

    @always
    def agreement(self, slot: Slot) -> bool:
        return len(self.chosen[slot]) <= 1

    @recoverable
    def no_permanent_gap(self, slot: Slot, later: Slot) -> bool:
        """Every slot before a chosen one can be filled, unless the last ballot's leader has crashed."""
        last = self.leader_of(self.ballots)
        # A crash resets `called` but not `ballot`, and there is no higher ballot left to start.
        is_over = last.called < last.ballot == self.ballots
        return slot > later or bool(self.chosen[slot]) or not self.chosen[later] or is_over

    @sometimes
    def fills_a_gap(self, slot: Slot) -> bool:
        return NO_OP in self.chosen[slot]

    @sometimes
    def chooses_commands(self) -> bool:
        """The first two slots get different commands."""
        return 1 in self.chosen[Slot(1)] and 2 in self.chosen[Slot(2)]


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=MultiPaxos, breaks="agreement", steps=12)
class IgnoresEarlierVotes(MultiPaxos):
    """A new leader ignores the votes in the promises, and starts again at the first slot."""

    def highest_vote(self, votes: tuple[Vote, ...]) -> Vote:
        return NO_VOTE


@mutant(of=MultiPaxos, breaks="agreement", steps=12)
class PicksTheLowestBallot(MultiPaxos):
    """A new leader treats a slot as a gap if any acceptor of its quorum has not voted there."""

    def highest_vote(self, votes: tuple[Vote, ...]) -> Vote:
        return min(votes)


@mutant(of=MultiPaxos, breaks="no_permanent_gap", steps=9)
class LeavesGaps(MultiPaxos):
    """A new leader proposes no no-ops, so execution never gets past a gap."""

    def repropose(self, s: Server, vote: Vote) -> None:
        if vote == NO_VOTE:
            s.next += 1
        else:
            super().repropose(s, vote)


class StubbornServer(Server):
    """A server that still considers itself the leader after a restart."""

    leads: bool = durable(False)


@mutant(of=MultiPaxos, breaks="agreement", steps=9, params={"crashes": 1})
class ReusesBallotAfterRestart(MultiPaxos):
    """A restarted leader continues in its old ballot, and reuses its slots."""

    server = StubbornServer


class ForgetfulServer(Server):
    """A server whose votes are volatile."""

    votes: dict[Slot, Vote] = volatile(each(NO_VOTE))


@mutant(of=MultiPaxos, breaks="agreement", steps=13, params={"crashes": 1})
class ForgetsItsVotes(MultiPaxos):
    """An acceptor does not persist its votes before it replies."""

    server = ForgetfulServer
