"""Multi-Paxos: a leader puts request after request into a log, and the next one finishes what it has begun.

Each slot of the log is decided by a Paxos of its own (see the model `paxos`), but phase 1 is done once for
all of them.  So a request needs one round of votes, and the leader need not wait for one slot before it goes
on with the next.  When it dies, it may leave gaps.  Everybody executes the log in order, and so the next
leader fills them with requests that do nothing.

After Lamport, "Paxos Made Simple" (2001), section 3.  The network never forgets a message: it may be read
late, twice or never.  `no_gap_stays` assumes that a message can still arrive at any time: none is lost
forever.  How followers hear of what was chosen is left out, and so are clients that ask again.
"""

from __future__ import annotations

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
"""The request that does nothing."""


class Vote(NamedTuple):
    """Of two votes for a slot, the one in the later ballot counts; it takes three ballots to matter."""

    ballot: int
    request: int


NO_VOTE = Vote(0, NO_OP)


class Prepare(Message):
    """Phase 1a: will you take part in my ballot, and in no earlier one?"""

    ballot: int


class Promise(Message):
    """Phase 1b: I will; and this was my last vote for each slot."""

    ballot: int
    votes: tuple[Vote, ...]


class Propose(Message):
    """Phase 2a: vote for this request in this slot."""

    ballot: int
    slot: Slot
    request: int


class Accepted(Message):
    """Phase 2b: I have voted for it."""

    ballot: int
    slot: Slot
    request: int


class Server(Node):
    ballot: int = durable(1)
    """It takes part in no earlier one."""
    votes: dict[Slot, Vote] = durable(each(NO_VOTE))

    called: int = volatile(0)
    """The ballot that it wants to lead; after a restart it needs a new one."""
    leads: bool = volatile(False)
    next: int = volatile(1)
    """The slot in which this leader puts the next request."""


class MultiPaxos(Model):
    """In each slot one request is chosen, whoever leads, and none waits for ever for one before it."""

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
    """How many there were so far; each is called by its number."""
    chosen: dict[Slot, set[int]] = var(each(set()))
    """What leaders know to be chosen."""

    def setup(self) -> None:
        self.domain(Slot, range(1, self.slots + 1))
        self.make(self.server, self.servers, "s")[0].leads = True

    # -- phase 1, for all slots at once

    @action
    def prepare(self, s: Server) -> None:
        """Nothing is heard of the leader."""
        require(s.ballot < self.ballots and s is self.leader_of(s.ballot + 1))
        s.called = s.ballot + 1
        self.tell_all(s, Prepare(ballot=s.called))

    def leader_of(self, ballot: int) -> Server:
        """They take turns, so that no two lead the same ballot."""
        return self.all(Server)[(ballot - 1) % self.servers]

    def tell_all(self, s: Server, m: Message) -> None:
        """Itself, too: it votes like any other."""
        for other in self.all(Server):
            s.send(other, m)

    @receive
    def on_prepare(self, s: Server, m: Prepare) -> None:
        require(m.ballot > s.ballot)
        self.join(s, m.ballot)
        s.reply(m, Promise(ballot=m.ballot, votes=tuple(s.votes.values())))

    def join(self, s: Server, ballot: int) -> None:
        if ballot > s.ballot:
            s.ballot, s.leads, s.next = ballot, False, 1

    @receive
    def on_promise(self, s: Server, promises: tuple[Promise, ...]) -> None:
        """Once most have promised, finish what earlier leaders have begun."""
        require(not s.leads and s.called == s.ballot and all(m.ballot == s.ballot for m in promises))
        require(self.is_majority(promises, Server))
        s.leads = True
        latest = [self.latest(votes) for votes in zip(*(m.votes for m in promises), strict=True)]
        while latest and latest[-1] == NO_VOTE:
            latest.pop()
        for vote in latest:
            self.finish(s, vote)

    def latest(self, votes: tuple[Vote, ...]) -> Vote:
        """Only this one may have been chosen, of all that was voted for in a slot."""
        return max(votes)

    def finish(self, s: Server, vote: Vote) -> None:
        """Propose it again, or the request that does nothing, if others have only voted in later slots."""
        self.propose(s, vote.request)

    # -- phase 2, for each request

    @action
    def take_request(self, s: Server) -> None:
        require(s.leads and s.next <= self.slots)
        self.requests += 1
        self.propose(s, self.requests)

    def propose(self, s: Server, request: int) -> None:
        self.tell_all(s, Propose(ballot=s.ballot, slot=Slot(s.next), request=request))
        s.next += 1

    @receive
    def on_propose(self, s: Server, m: Propose) -> None:
        require(m.ballot >= s.ballot)
        self.join(s, m.ballot)
        s.votes[m.slot] = Vote(m.ballot, m.request)
        s.reply(m, Accepted(ballot=m.ballot, slot=m.slot, request=m.request))

    @receive
    def on_accepted(self, s: Server, m: Accepted) -> None:
        """Once most have voted for a request, it is chosen."""
        votes = self.in_flight(Accepted, dst=s, ballot=m.ballot, slot=m.slot, request=m.request)
        require(s.leads and self.is_majority(votes, Server))
        self.chosen[m.slot].add(m.request)

    # -- what must hold

    @always
    def agreement(self, slot: Slot) -> bool:
        return len(self.chosen[slot]) <= 1

    @recoverable
    def no_gap_stays(self, slot: Slot, later: Slot) -> bool:
        """Or the last leader has crashed, and the search looks no further."""
        last = self.leader_of(self.ballots)
        is_over = last.called < last.ballot == self.ballots
        return slot > later or bool(self.chosen[slot]) or not self.chosen[later] or is_over

    @sometimes
    def fills_a_gap(self, slot: Slot) -> bool:
        return NO_OP in self.chosen[slot]


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=MultiPaxos, breaks="agreement", steps=12)
class BeginsAnew(MultiPaxos):
    """A new leader does not care what others have voted for, and puts its requests into the first slots."""

    def latest(self, votes: tuple[Vote, ...]) -> Vote:
        return NO_VOTE


@mutant(of=MultiPaxos, breaks="agreement", steps=12)
class WantsAllToAgree(MultiPaxos):
    """A new leader takes a slot for a gap if one of those who answer has not voted there."""

    def latest(self, votes: tuple[Vote, ...]) -> Vote:
        return min(votes)


@mutant(of=MultiPaxos, breaks="no_gap_stays", steps=9)
class LeavesGaps(MultiPaxos):
    """A new leader proposes again what it hears of, and nothing in between: nobody gets past the gap."""

    def finish(self, s: Server, vote: Vote) -> None:
        if vote == NO_VOTE:
            s.next += 1
        else:
            super().finish(s, vote)


class StubbornServer(Server):
    leads: bool = durable(False)


@mutant(of=MultiPaxos, breaks="agreement", steps=9, params={"crashes": 1})
class KeepsItsOldBallot(MultiPaxos):
    """A leader that was restarted goes on in its old ballot, and does not know which slots it has used."""

    server = StubbornServer


class ForgetfulServer(Server):
    votes: dict[Slot, Vote] = volatile(each(NO_VOTE))


@mutant(of=MultiPaxos, breaks="agreement", steps=13, params={"crashes": 1})
class ForgetsItsVotes(MultiPaxos):
    """A server answers before its vote is on disk, or comes back with an empty one."""

    server = ForgetfulServer
