"""Raft's Pre-Vote phase: a server increments its term only if a majority would vote for it.

In plain Raft, one server that misses the heartbeats can depose a healthy leader. In November 2020 a faulty
switch did that to an etcd cluster at Cloudflare, until it accepted no writes. Pre-Vote prevents it, since a
server that has a leader grants no pre-vote (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section
9.6).

Pre-Vote has a danger of its own. A real vote request makes its receiver adopt the term, but a pre-vote
request does not. Suppose that only two servers are up, one with the later term and one with the longer log.
Each refuses the other, and no leader is elected again, unless a rejection passes on the later term. etcd had
two such bugs (issues 8243 and 8501).

An election is one step, and a log is only its last term and index. Left out: messages, commits, and links
that stay broken, for which a leader must also step down without a majority (CheckQuorum in etcd).
"""

from itertools import combinations
from typing import ClassVar

from dscheck import (
    Count,
    Model,
    Node,
    action,
    always,
    before,
    budget,
    choose,
    durable,
    every_step,
    mutant,
    param,
    recoverable,
    require,
    sometimes,
    volatile,
)


class Server(Node):
    term: int = durable(0)
    last: tuple[int, int] = durable((0, 0))
    """The term and index of its last entry."""
    leads: bool = volatile(False)
    hears: bool = volatile(False)
    """Whether it has a leader: it leads itself, or has had a heartbeat within the election timeout."""


class RaftPrevote(Model):
    """Raft with Pre-Vote: no server disrupts a healthy leader, and a leader can always be elected."""

    pinned: ClassVar = (Count({"terms": 2}, 1_807, 5_985), Count({}, 6_535))
    servers: int = param(3, "servers", least=3)
    terms: int = param(3, "highest term", least=2)
    entries: int = param(1, "longest log", least=0)
    crashes: int = budget("crash", 1)
    restarts: int = budget("restart", 0)

    def setup(self) -> None:
        self.make(Server, self.servers, "s")

    # -- elections

    @action
    def timeout(self, s: Server) -> None:
        """The election timeout expires: the leader is down or slow, or a link is bad."""
        require(s.hears and not s.leads)
        s.hears = False

    def pre_votes(self, s: Server) -> tuple[Server, ...]:
        """Choose peers that grant a pre-vote and, with the candidate, form a majority."""
        require(not s.hears and s.term < self.terms)
        voters = choose(combinations(s.peers, self.servers // 2))
        require(all(v.up and self.would_vote(v, s) for v in voters))
        return voters

    def would_vote(self, v: Server, s: Server) -> bool:
        """Return whether voter `v` grants candidate `s` a pre-vote."""
        return not v.hears and v.term <= s.term and v.last <= s.last

    @action
    def campaign(self, s: Server) -> None:
        """Win the pre-votes and start a new term, but lose the RequestVote messages."""
        self.pre_votes(s)
        s.term += 1

    @action
    def win_election(self, s: Server) -> None:
        """Win the pre-votes, start a new term, and win the election."""
        voters = self.pre_votes(s)
        s.term, s.leads, s.hears = s.term + 1, True, True
        for v in voters:
            self.become_follower(v, s)

    def become_follower(self, s: Server, leader: Server) -> None:
        s.term, s.leads, s.hears = leader.term, False, True

    @action
    def learn_term(self, s: Server, v: Server) -> None:
        """Learn a later term from a rejection; a leader steps down."""
        require(s.term < v.term)
        s.term, s.leads, s.hears = v.term, False, False

    # -- the log

    @action
    def write(self, s: Server) -> None:
        require(s.leads and s.last[1] < self.entries)
        s.last = (s.term, s.last[1] + 1)

    @action
    def append(self, s: Server, to: Server) -> None:
        """Replicate the leader's log to a server. This also serves as a heartbeat."""
        require(s.leads and s is not to and to.term <= s.term)
        to.last = s.last
        self.become_follower(to, s)

    # -- properties

    @always
    def election_safety(self, a: Server, b: Server) -> bool:
        """There is at most one leader per term."""
        return a is b or not (a.leads and b.leads and a.term == b.term)

    @every_step
    def no_needless_election(self) -> bool:
        """No new term starts while a majority has a leader."""
        if self.newest_term() == before(self.newest_term):
            return True
        return not before(lambda: self.is_majority([s for s in self.all(Server) if s.hears], Server))

    def newest_term(self) -> int:
        return max(s.term for s in self.all(Server))

    @recoverable
    def can_elect_leader(self) -> bool:
        """A leader can be elected, unless a server has reached the bound on terms."""
        return any(s.leads or (s.up and s.term == self.terms) for s in self.all(Server))

    @sometimes
    def second_leader(self, s: Server) -> bool:
        return s.leads and s.term == 2

    @every_step
    def election_restriction(self, s: Server) -> bool:
        """A new leader's log is at least as up to date as those of a majority."""
        if not s.leads or before(lambda: s.leads):
            return True
        return self.is_majority([v for v in self.all(Server) if v.up and v.last <= s.last], Server)

    @every_step
    def only_leaders_write(self, s: Server) -> bool:
        """A log changes only to that of the leader of the server's term, and a leader's only grows."""
        if s.last == before(lambda: s.last):
            return True
        if s.leads:
            return s.last[1] == before(lambda: s.last[1]) + 1
        return any(v.leads and (v.term, v.last) == (s.term, s.last) for v in s.peers)

    @sometimes
    def replicates(self) -> bool:
        """All servers follow the first leader, and have a full log."""
        return all(s.term == 1 and s.hears and s.last[1] == self.entries for s in self.all(Server))

    @sometimes
    def election_fails(self, s: Server) -> bool:
        """A candidate has started a term that no other server has seen."""
        return s.term == 1 and all(v.term == 0 for v in s.peers)


# -- deliberately wrong variants: each must be caught by the property that it names


@mutant(of=RaftPrevote, breaks="no_needless_election", steps=3)
class NoPreVote(RaftPrevote):
    """There is no Pre-Vote: every election timeout starts a new term."""

    def campaign(self, s: Server) -> None:
        require(not s.hears and s.term < self.terms)
        s.term += 1


@mutant(of=RaftPrevote, breaks="no_needless_election", steps=3)
class NoLeaderStickiness(RaftPrevote):
    """There is no leader stickiness: a server grants a pre-vote although it has a leader."""

    def would_vote(self, v: Server, s: Server) -> bool:
        return v.term <= s.term and v.last <= s.last


@mutant(of=RaftPrevote, breaks="can_elect_leader", steps=2)
class IgnoresEarlierTerms(RaftPrevote):
    """A server drops every message of an earlier term, even the replies to its own pre-vote requests.

    This is etcd's issue 8243.
    """

    def would_vote(self, v: Server, s: Server) -> bool:
        return v.term == s.term and super().would_vote(v, s)

    def learn_term(self, s: Server, v: Server) -> None:
        require(s.leads)
        super().learn_term(s, v)


@mutant(of=RaftPrevote, breaks="can_elect_leader", steps=6)
class RejectionWithoutTerm(RaftPrevote):
    """The rejection of a pre-vote does not carry the later term.

    This is etcd's issue 8501: one server has the later term, and the other has the longer log.
    """

    def learn_term(self, s: Server, v: Server) -> None:
        require(s.leads)
        super().learn_term(s, v)
