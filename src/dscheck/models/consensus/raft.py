"""Raft: consensus on a replicated log, by leader election and log replication.

After Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014). Its five safety
properties are checked over the whole history of a run. Messages are reordered, delayed or lost. Left out:
snapshots, client sessions, membership changes (see `raft_membership`) and pre-votes (see `raft_prevote`).

The default size has too many states to finish: use `--depth 12`, `--nodes 2`, or `--terms 1 --engine
symbolic`. None of these tests the election restriction, which takes three servers, two terms and `--crashes 0
--depth 13`.

Comments give the names of figure 2 of the paper. Unlike there, an AppendEntries request carries at most one
entry, and the leader instead of the follower caps leaderCommit at that entry. The response carries the new
matchIndex instead of a success flag. A server does not reply when it refuses a vote in its current term.
"""

from typing import ClassVar, Literal, NamedTuple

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
    require,
    sometimes,
    var,
    volatile,
)


class Entry(NamedTuple):
    """A log entry."""

    term: int
    leader: Server  # stands for the command, so that the entries of two leaders differ


Log = tuple[Entry, ...]


class RequestVote(Message):
    term: int
    last: tuple[int, int]  # lastLogTerm and lastLogIndex


class Vote(Message):
    term: int
    granted: bool


class AppendEntries(Message):
    """A request to append entries. Without entries, it is a heartbeat."""

    term: int
    prev: int  # prevLogIndex
    prev_term: int  # prevLogTerm
    entries: Log
    commit: int  # leaderCommit


class Ack(Message):
    """The AppendEntries response."""

    term: int
    match: int | None  # the new matchIndex; None: the request was rejected


class Server(Node):
    """A member of the cluster."""

    term: int = durable(0)
    voted_for: Server | None = durable(None)
    log: Log = durable(())

    role: Literal["follower", "candidate", "leader"] = volatile("follower")
    votes: set[Server] = volatile(set())
    commit: int = volatile(0)  # commitIndex
    next: dict[Server, int] = volatile(each(1))  # nextIndex
    match: dict[Server, int] = volatile(each(0))  # matchIndex

    # History variables: only properties read them, and a crash does not erase them.
    overwrote: bool = var(False)  # it has dropped entries while it was leader
    logs: frozenset[Log] = var(frozenset())  # every log that it has written
    elections: frozenset[tuple[int, Log]] = var(frozenset())  # its term and log whenever it was elected
    commits: frozenset[tuple[int, Log]] = var(frozenset())  # its term and committed prefix at each commit

    def term_at(self, index: int) -> int:
        return self.log[index - 1].term if index else 0

    @property
    def last(self) -> tuple[int, int]:
        return self.term_at(len(self.log)), len(self.log)

    @property
    def committed(self) -> Log:
        return self.log[: self.commit]

    def reset_progress(self, next_index: int) -> None:
        """Initialize nextIndex and matchIndex for all followers."""
        self.next, self.match = each(next_index), each(0)

    def commit_up_to(self, index: int) -> None:
        """Raise commitIndex, and apply the newly committed entries to the state machine."""
        if index > self.commit:
            self.commit = index
            self.commits |= {(self.term, self.committed)}

    # Each of these includes the present, in case a subclass changes a variable without recording it.

    @property
    def terms_led(self) -> set[int]:
        """The terms in which it is or was leader."""
        return {term for term, _ in self.elections} | ({self.term} if self.role == "leader" else set())

    @property
    def prefixes(self) -> set[Log]:
        """The non-empty prefixes of every log that it has or had."""
        return {log[:index] for log in (self.log, *self.logs) for index in range(1, len(log) + 1)}

    @property
    def applied(self) -> set[tuple[int, Entry]]:
        """Every entry that it has ever applied, with its index."""
        logs = (self.committed, *(prefix for _, prefix in self.commits))
        return {item for log in logs for item in enumerate(log, 1)}

    def commits_missed_by(self, leader: Server) -> set[Log]:
        """Return its committed prefixes that `leader` lacked when it won a later term."""
        return {
            prefix
            for committed_in, prefix in self.commits
            for elected_in, log in leader.elections
            if elected_in > committed_in and log[: len(prefix)] != prefix
        }


class Raft(Model):
    """Raft consensus: an elected leader replicates its log, and a committed entry is never lost."""

    pinned: ClassVar = (
        Count({"nodes": 2, "losses": 1}, 1_402, depth=8),
        Count({"nodes": 1}, 34, 34),
        Count({"nodes": 2}, 79_586, 433_788),
        Count({"nodes": 3}, 112_948, depth=9),
    )
    nodes: int = param(3, "servers", least=1)
    terms: int = param(2, "highest term", least=1)
    requests: int = param(1, "longest log", least=1)
    crashes: int = budget("crash", 1)
    losses: int = budget("lose", 0)

    server: ClassVar[type[Server]] = Server

    def setup(self) -> None:
        self.make(self.server, self.nodes, "s")

    # -- election

    @action
    def timeout(self, s: Server) -> None:
        require(s.role != "leader" and s.term < self.terms)
        s.term += 1
        s.role, s.voted_for, s.votes = "candidate", s, {s}
        s.broadcast(RequestVote(term=s.term, last=s.last))

    @receive
    def on_request_vote(self, s: Server, m: RequestVote) -> None:
        self.step_down_if_newer(s, m.term)
        granted = m.term == s.term and self.may_vote(s, m)
        if granted:
            s.voted_for = m.src
        if granted or m.term < s.term:  # a refusal in the same term would have no effect
            s.reply(m, Vote(term=s.term, granted=granted))

    def may_vote(self, s: Server, m: RequestVote) -> bool:
        return s.voted_for in (None, m.src) and self.is_up_to_date(s, m)

    def is_up_to_date(self, s: Server, m: RequestVote) -> bool:
        """Apply the election restriction: the candidate's log must be at least as up to date."""
        return m.last >= s.last

    @receive
    def on_vote(self, s: Server, m: Vote) -> None:
        self.step_down_if_newer(s, m.term)
        if m.granted and m.term == s.term and s.role == "candidate":
            s.votes.add(m.src)

    @action
    def become_leader(self, s: Server) -> None:
        require(s.role == "candidate" and self.is_majority(s.votes, Server))
        s.role, s.votes = "leader", set()
        s.reset_progress(len(s.log) + 1)
        s.elections |= {(s.term, s.log)}

    def step_down_if_newer(self, s: Server, term: int) -> None:
        """Step down if the term is later."""
        if term > s.term:
            s.term, s.voted_for = term, None
            self.become_follower(s)

    def become_follower(self, s: Server) -> None:
        s.role, s.votes = "follower", set()
        s.reset_progress(1)

    # -- replication

    @action
    def client_request(self, s: Server) -> None:
        require(s.role == "leader" and len(s.log) < self.requests)
        self.write(s, (*s.log, Entry(s.term, s)))

    def write(self, s: Server, log: tuple[Entry, ...]) -> None:
        """Replace the log, and record that in the history."""
        if s.role == "leader" and log[: len(s.log)] != s.log:
            s.overwrote = True
        s.log, s.logs = log, s.logs | {log}

    @action
    def append_entries(self, s: Server, to: Server) -> None:
        require(s is not to and s.role == "leader")
        prev = s.next[to] - 1
        entries = s.log[prev : prev + 1]
        commit = min(s.commit, prev + len(entries))
        s.send(
            to,
            AppendEntries(term=s.term, prev=prev, prev_term=s.term_at(prev), entries=entries, commit=commit),
        )

    @receive
    def on_append(self, s: Server, m: AppendEntries) -> None:
        self.step_down_if_newer(s, m.term)
        if m.term == s.term and s.role == "candidate":
            self.become_follower(s)
        if m.term < s.term or not self.log_matches(s, m):
            s.reply(m, Ack(term=s.term, match=None))
            return
        match = m.prev + len(m.entries)
        if s.log[m.prev : match] != m.entries:
            self.write(s, s.log[: m.prev] + m.entries)
        s.commit_up_to(m.commit)
        s.reply(m, Ack(term=s.term, match=match))

    def log_matches(self, s: Server, m: AppendEntries) -> bool:
        """Apply the consistency check: the log must contain the entry that precedes the new ones."""
        return m.prev <= len(s.log) and s.term_at(m.prev) == m.prev_term

    @receive
    def on_ack(self, s: Server, m: Ack) -> None:
        self.step_down_if_newer(s, m.term)
        if s.role != "leader" or m.term != s.term:
            return
        if m.match is None:
            s.next[m.src] = max(1, s.next[m.src] - 1)
        else:
            s.match[m.src] = max(s.match[m.src], m.match)
            s.next[m.src] = s.match[m.src] + 1

    @action
    def advance_commit(self, s: Server) -> None:
        require(s.role == "leader")
        ready = [i for i in range(s.commit + 1, len(s.log) + 1) if self.may_commit(s, i)]
        require(ready)
        s.commit_up_to(ready[-1])

    def may_commit(self, s: Server, index: int) -> bool:
        """Count replicas only for an entry of the leader's own term (figure 8)."""
        return s.term_at(index) == s.term and self.is_replicated(s, index)

    def is_replicated(self, s: Server, index: int) -> bool:
        holders = [s, *(peer for peer in s.peers if s.match[peer] >= index)]
        return self.is_majority(holders, Server)

    # -- properties (figure 3)

    @always
    def election_safety(self, a: Server, b: Server) -> bool:
        """At most one leader is ever elected in a term."""
        return a is b or a.terms_led & b.terms_led == set()

    @always
    def leader_append_only(self, s: Server) -> bool:
        """A leader never overwrites or deletes entries in its log."""
        return not s.overwrote

    @always
    def log_matching(self, a: Server, b: Server) -> bool:
        """Two logs, past or present, with the same term at an index are identical up to that index."""
        pairs = ((x, y) for x in a.prefixes for y in b.prefixes if len(x) == len(y))
        conflicts = {(x, y) for x, y in pairs if x[-1].term == y[-1].term and x != y}
        return not conflicts

    @always
    def leader_completeness(self, a: Server, leader: Server) -> bool:
        """An entry that was committed in a term is in the log of the leader of every later term."""
        is_due = a.commit > 0 and leader.role == "leader" and leader.term >= a.term
        return (not is_due or leader.log[: a.commit] == a.committed) and a.commits_missed_by(leader) == set()

    @always
    def state_machine_safety(self, a: Server, b: Server) -> bool:
        """No two different entries are ever applied at one index, not even by one server after a crash."""
        conflicts = {(x, y) for i, x in a.applied for j, y in b.applied if i == j and x != y}
        return not conflicts

    @sometimes
    def elects(self, s: Server) -> bool:
        return s.role == "leader"

    @sometimes
    def commits(self, s: Server) -> bool:
        return s.commit > 0

    @sometimes
    def follower_commits(self, s: Server) -> bool:
        return (s.commit > 0 and not s.elections) or self.nodes == 1

    @sometimes
    def changes_leader(self, a: Server, b: Server) -> bool:
        """A leader steps down and votes for its successor, if the size allows two."""
        has_changed = a is not b and b.role == "leader" and a.voted_for is b and bool(a.elections)
        return has_changed or 1 in (self.nodes, self.terms)


# -- deliberately wrong variants: each must be caught by the property that it names


class ForgetfulServer(Server):
    voted_for: Server | None = volatile(None)


@mutant(of=Raft, breaks="election_safety", steps=9)
class ForgetsItsVote(Raft):
    """votedFor is not persisted, so a server votes again in the same term after a crash."""

    server = ForgetfulServer


@mutant(of=Raft, breaks="election_safety", steps=8)
class VotesTwice(Raft):
    """A server votes for every candidate of its term."""

    def may_vote(self, s: Server, m: RequestVote) -> bool:
        return self.is_up_to_date(s, m)


@mutant(of=Raft, breaks="election_safety", steps=9, params={"crashes": 0})
class CountsOldVotes(Raft):
    """A candidate counts votes from an earlier term."""

    def on_vote(self, s: Server, m: Vote) -> None:
        self.step_down_if_newer(s, m.term)
        if m.granted and s.role == "candidate":
            s.votes.add(m.src)


@mutant(of=Raft, breaks="leader_completeness", steps=13, params={"crashes": 0})
class ElectsStaleLeader(Raft):
    """There is no election restriction: a server votes for a candidate whose log is behind its own."""

    def is_up_to_date(self, s: Server, m: RequestVote) -> bool:
        return True


@mutant(of=Raft, breaks="leader_completeness", steps=10)
class CommitsWithoutQuorum(Raft):
    """A leader commits an entry before a majority has stored it."""

    def is_replicated(self, s: Server, index: int) -> bool:
        return True


@mutant(of=Raft, breaks="leader_append_only", steps=12, params={"crashes": 0})
class StaysLeader(Raft):
    """A leader does not step down when it sees a later term."""

    def step_down_if_newer(self, s: Server, term: int) -> None:
        if s.role != "leader":
            super().step_down_if_newer(s, term)


class Figure8(Raft):
    """Raft from the state of figure 8 (b): two former leaders each have an unreplicated entry."""

    terms: int = param(4, "highest term", least=3)
    requests: int = param(2, "longest log", least=1)
    crashes: int = budget("crash", 0)

    def setup(self) -> None:
        # Twelve steps of Raft lead here; their remaining messages are lost.
        super().setup()
        for s, led in zip(self.all(Server), (1, 2), strict=False):
            s.log = (Entry(led, s),)
        for s in self.all(Server):
            s.term = 2


@mutant(of=Raft, breaks="leader_completeness", steps=16, params={"requests": 1})
class CommitsEarlierTerm(Figure8):
    """A leader commits an entry of an earlier term by counting its replicas."""

    def may_commit(self, s: Server, index: int) -> bool:
        return self.is_replicated(s, index)


@mutant(of=Raft, breaks="log_matching", steps=7)
class NoConsistencyCheck(Figure8):
    """A follower appends entries without the consistency check."""

    def log_matches(self, s: Server, m: AppendEntries) -> bool:
        return True
