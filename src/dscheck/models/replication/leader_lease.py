"""Leader leases: a leader serves linearizable reads locally, assuming bounded clock drift.

After a heartbeat, a follower grants no vote for the duration of a lease. A leader whose heartbeat a majority
has acknowledged can therefore serve reads without contacting them, counting from when it sent the heartbeat
(Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.4.1). A slow clock would extend the lease,
so the leader ends it early, by the bound on clock drift.

The drift bound is a number of ticks here, and a ratio in the dissertation. Elections and writes are atomic
steps that stand for any consensus protocol: a new leader has all committed writes, and only the latest leader
can commit. Leadership transfer is left out.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Counter,
    Model,
    Node,
    action,
    always,
    budget,
    counter,
    durable,
    mutant,
    param,
    require,
    sometimes,
    var,
    volatile,
)


class Server(Node):
    term: int = durable(0)
    """The term of the leader that it follows."""
    value: int = durable(0)
    """The latest write that it has."""
    heard: Counter = volatile(counter(0))
    """The local time since the last heartbeat. A crash resets it, as if one had just arrived."""

    leads: bool = volatile(False)
    answers: set[Server] = volatile(set())
    """The servers that have acknowledged this leader's pending heartbeat."""
    lease: Counter = volatile(counter(0))
    """The age of this leader's lease."""


class LeaderLease(Model):
    """Leader lease: local reads are never stale, as long as clock drift is bounded."""

    pinned: ClassVar = (Count({"crashes": 0}, 16_032), Count({}, 42_266, 281_034))
    servers: int = param(3, "servers", least=3)
    ttl: int = param(3, "how long a lease lasts, in ticks of a clock", least=1)
    margin: int = param(1, "ticks by which the leader ends its lease early", least=0)
    drift: int = param(1, "ticks that slow clocks may miss in all", least=0)
    elections: int = param(1, "elections", least=1)
    crashes: int = budget("crash", 1)

    server: ClassVar[type[Server]] = Server

    last_term: int = var(0)
    """The term of the latest election."""
    written: int = var(0)
    """The committed value: 0 initially, and 1 after the only write."""
    missed: int = var(0)
    """The number of ticks that slow clocks have missed so far."""

    def setup(self) -> None:
        self.make(self.server, self.servers, "s")[0].leads = True

    # -- time

    @action
    def tick(self) -> None:
        self.advance(*self.all(Server))

    @action
    def tick_without(self, slow: Server) -> None:
        """Advance all clocks but a slow one."""
        require(self.missed < self.drift)
        self.missed += 1
        self.advance(*slow.peers)

    def advance(self, *clocks: Server) -> None:
        """Advance the timers of these servers, capped at the duration of a lease."""
        for s in clocks:
            if s.heard < self.ttl:
                s.heard += 1
            if s.leads and s.lease < self.ttl:
                s.lease += 1

    # -- the lease

    @action
    def send_heartbeat(self, leader: Server) -> None:
        require(leader.leads)
        leader.heard.reset()
        leader.answers = {leader}

    @action
    def acknowledge_heartbeat(self, s: Server, leader: Server) -> None:
        require(leader.answers and s not in leader.answers and s.term <= leader.term)
        self.follow(s, leader.term)
        leader.answers.add(s)

    def follow(self, s: Server, term: int) -> None:
        if s.term < term:
            s.term, s.leads, s.answers = term, False, set()
            s.lease.reset()
        s.heard.reset()

    @action
    def renew(self, leader: Server) -> None:
        """Renew the lease, once a majority has acknowledged the heartbeat."""
        require(self.is_majority(leader.answers, Server))
        leader.lease.reset(self.age_of_lease(leader))
        leader.answers = set()

    def age_of_lease(self, leader: Server) -> int:
        """Return the time since the heartbeat was sent."""
        return leader.heard.value

    # -- elections and writes

    @action
    def elect(self, s: Server, absent: Server) -> None:
        """Elect `s` with the votes of all servers that may vote, except `absent`."""
        require(s is not absent and self.last_term < self.elections)
        voters = [v for v in absent.peers if self.may_vote(v)]
        require(s in voters and self.is_majority(voters, Server))
        self.last_term += 1
        for v in voters:
            self.follow(v, self.last_term)
        s.leads, s.value = True, self.written

    def may_vote(self, s: Server) -> bool:
        return s.heard >= self.ttl

    @action
    def write(self, leader: Server) -> None:
        require(leader.leads and leader.term == self.last_term and self.written == 0)
        self.written = leader.value = 1

    # -- properties

    @always
    def reads_are_fresh(self, s: Server) -> bool:
        return not self.may_read(s) or s.value == self.written

    def may_read(self, s: Server) -> bool:
        return s.leads and s.lease < self.ttl - self.margin

    @sometimes
    def two_leaders(self, old: Server, new: Server) -> bool:
        """A deposed leader and its successor coexist, and only the successor may serve reads."""
        return old.leads and new.leads and self.may_read(new) and not self.may_read(old)

    @sometimes
    def renews(self, leader: Server, other: Server) -> bool:
        """The first leader may still read after its initial lease, although no clock was slow."""
        return leader.term == 0 and self.may_read(leader) and other.heard >= self.ttl and not self.missed

    @sometimes
    def successor_has_the_write(self, s: Server) -> bool:
        return s.term > 0 and s.value > 0


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=LeaderLease, breaks="reads_are_fresh", steps=5)
class NoDriftMargin(LeaderLease):
    """The leader leaves no margin for clock drift, and its clock is slow."""

    margin: int = param(0, "ticks by which the leader ends its lease early", least=0)


@mutant(of=LeaderLease, breaks="reads_are_fresh", steps=8)
class LeaseStartsAtAck(LeaderLease):
    """The lease starts when the acknowledgements arrive, not when the heartbeat was sent.

    If they are delayed, the lease begins when the followers are already free to elect another leader.
    """

    def age_of_lease(self, leader: Server) -> int:
        return 0


@mutant(of=LeaderLease, breaks="reads_are_fresh", steps=2)
class VotesDuringLease(LeaderLease):
    """A server votes during a lease, as it may in a protocol without leases."""

    def may_vote(self, s: Server) -> bool:
        return True


class Forgetful(Server):
    """A server whose election timer has already expired after a restart."""

    heard: Counter = volatile(counter(1_000))


@mutant(of=LeaderLease, breaks="reads_are_fresh", steps=9)
class VotesAfterRestart(LeaderLease):
    """A restarted server votes at once, although it may just have acknowledged a heartbeat."""

    server = Forgetful

    def setup(self) -> None:
        super().setup()
        for s in self.all(Server):
            s.heard.reset()
