"""Raft as etcd's Go library runs it, with a mapping for the library's trace output.

The library does no I/O itself. It hands the application a batch, called a Ready, with the state to write to
disk and the messages to send afterwards. So here messages wait in an outbox until the action `ready`. A
server counts its own vote and its own entries only through a message to itself, and thus only once they are
on disk. For the protocol, see `raft`.

The model exists mainly for `dscheck follow`, which checks the library's traces against it. `--extensions`
adds snapshots and the effects of two options: with PreVote, a server polls the others before it starts a new
term; with CheckQuorum, a leader steps down when it loses contact with a majority.

After go.etcd.io/raft 3.6 (raft.go, rawnode.go and state_trace.go). Left out: flow control and timers (so the
model may send more than the library), asynchronous storage writes, a crash in the middle of a Ready, and
read-only requests. Changes of membership are taken from the log; they are not checked or explored.
"""

from typing import ClassVar

from dscheck import (
    Count,
    Model,
    action,
    always,
    bound,
    budget,
    choose,
    each,
    mutant,
    param,
    receive,
    require,
    sometimes,
)
from dscheck.models.consensus._etcd_log import read_event
from dscheck.models.consensus._etcd_server import (
    MsgApp,
    MsgAppResp,
    MsgHeartbeat,
    MsgHeartbeatResp,
    MsgSnap,
    MsgVote,
    MsgVoteResp,
    RaftMessage,
    Server,
)


class EtcdRaft(Model):
    """Raft as in etcd's library: Ready batches, pipelined appends, heartbeats and snapshots."""

    pinned: ClassVar = (Count({}, 134_412, 2_066_016), Count({"nodes": 2, "extensions": True}, 5_322, 80_538))
    # These steps need `extensions`.
    accepted_doubts = (
        "never-enabled:learn_term",
        "never-enabled:report_term",
        "never-enabled:send_snapshot",
        "never-enabled:on_snapshot",
    )
    nodes: int = param(3, "servers", least=1, most=64)
    terms: int = param(1, "bound: the highest term")
    entries: int = param(1, "bound: the longest log")
    messages: int = param(1, "bound: messages in flight or in outboxes")
    restarts: int = param(1, "bound: restarts of all servers")
    batch: int = param(1, "the most entries in one proposal", least=1)
    extensions: bool = param(False, "snapshots, and the effects of PreVote and CheckQuorum")
    duplicates: int = budget("duplicate", 0)
    log_mapping = read_event

    def setup(self) -> None:
        servers = self.make(Server, self.nodes, "s")
        for s in servers:
            s.voters = frozenset(servers)

    def become_follower(self, s: Server, term: int) -> None:
        if s.role == "leader":
            s.match = each(0)
        if term != s.term:
            s.term, s.vote = term, None
        s.role, s.votes = "follower", frozenset()

    def check_term(self, s: Server, m: RaftMessage) -> bool:
        """Adopt a newer term, and return whether the message is of the current one."""
        if m.term > s.term:
            self.become_follower(s, m.term)
        return m.term == s.term

    def is_from_leader(self, s: Server, m: RaftMessage) -> bool:
        """Return whether the message is from the current term's leader. If so, a candidate steps down."""
        if not self.check_term(s, m) or s.role == "leader":
            return False
        if s.role == "candidate":
            self.become_follower(s, m.term)
        return True

    @action
    def ready(self, s: Server) -> None:
        """Process a Ready: write the state to the disk, and then send the outbox."""
        s.disk = s.term, s.vote, s.terms, s.last, s.commit
        for m in s.outbox:
            s.send(m.dst, m)
        s.outbox = ()

    @action
    def restart(self, s: Server) -> None:
        s.term, s.vote, s.terms, s.last, s.commit = s.disk
        s.outbox, s.restarts = (), s.restarts + 1
        self.become_follower(s, s.term)

    # -- elections

    @action
    def campaign(self, s: Server) -> None:
        require(s.role != "leader" and s in s.voters | s.outgoing)
        s.term, s.vote, s.role, s.votes = s.term + 1, s, "candidate", frozenset()

    @action
    def request_vote(self, s: Server, to: Server) -> None:
        require(s.role == "candidate")
        request = MsgVote(term=s.term, log_term=s.term_at(s.last), index=s.last)
        s.enqueue(to, MsgVoteResp(term=s.term, reject=False) if to is s else request)

    @receive
    def on_vote(self, s: Server, m: MsgVote) -> None:
        is_newer = m.term > s.term
        if is_newer and self.extensions and choose((False, True)):
            return  # CheckQuorum: a leader has contacted it recently
        if self.check_term(s, m):
            grants = s.vote in (None, m.src) and (m.log_term, m.index) >= (s.term_at(s.last), s.last)
            if grants and s.vote is None and not is_newer:
                grants = choose((True, False))  # it refuses if it knows a leader
            if grants:
                s.vote = m.src
            s.enqueue(m.src, MsgVoteResp(term=s.term, reject=not grants))

    @receive
    def on_vote_response(self, s: Server, m: MsgVoteResp) -> None:
        if self.check_term(s, m) and s.role == "candidate" and not m.reject:
            s.votes |= {m.src}

    @action
    def become_leader(self, s: Server) -> None:
        require(s.role == "candidate")
        require(all(2 * len(s.votes & group) > len(group) for group in s.list_quorum_groups()))
        s.role, s.votes, s.led = "leader", frozenset(), s.term

    @action
    def step_down(self, s: Server) -> None:
        """The election is lost, a pre-vote begins, or CheckQuorum finds no quorum."""
        require(s.role != "follower")
        self.become_follower(s, s.term)

    @action
    def learn_term(self, s: Server) -> None:
        """Adopt a newer term from a rejected pre-vote, which the library does not log."""
        require(self.extensions)
        self.become_follower(s, s.term + 1)

    @action
    def report_term(self, s: Server, to: Server) -> None:
        """With PreVote or CheckQuorum, this answers an append or heartbeat of an older term."""
        require(self.extensions)
        s.enqueue(to, MsgAppResp(term=s.term, index=0, reject=False))

    # -- replication

    @action
    def propose(self, s: Server) -> None:
        require(s.role == "leader")
        count = choose(range(1, self.batch + 1))
        for _ in range(count):
            s.store(s.last + 1, s.term)
        s.enqueue(s, MsgAppResp(term=s.term, index=s.last, reject=False))

    @action
    def send_append(self, s: Server, to: Server) -> None:
        require(s.role == "leader" and to is not s)
        index = choose(range(s.last + 1))
        count = choose(range(s.last - index + 1))
        entries = tuple(map(s.term_at, range(index + 1, index + count + 1)))
        s.enqueue(
            to, MsgApp(term=s.term, index=index, log_term=s.term_at(index), entries=entries, commit=s.commit)
        )

    @receive
    def on_append(self, s: Server, m: MsgApp) -> None:
        if not self.is_from_leader(s, m):
            return
        if m.index < s.commit:  # a late message: report how far the log is committed
            s.enqueue(m.src, MsgAppResp(term=s.term, index=s.commit, reject=False))
        elif s.term_at(m.index) != m.log_term:  # the consistency check fails
            s.enqueue(m.src, MsgAppResp(term=s.term, index=m.index, reject=True))
        else:
            for index, term in enumerate(m.entries, m.index + 1):
                if s.term_at(index) != term:
                    s.store(index, term)
            end = m.index + len(m.entries)
            s.commit = max(s.commit, min(m.commit, end))
            s.enqueue(m.src, MsgAppResp(term=s.term, index=end, reject=False))

    @receive
    def on_append_response(self, s: Server, m: MsgAppResp) -> None:
        if self.check_term(s, m) and s.role == "leader" and not m.reject:
            s.match[m.src] = max(s.match[m.src], m.index)

    @action
    def advance_commit(self, s: Server) -> None:
        require(s.role == "leader")
        index = min(self.find_replicated(s, group) for group in s.list_quorum_groups())
        if index > s.commit and s.term_at(index) == s.term:
            s.commit = index

    def find_replicated(self, s: Server, group: frozenset[Server]) -> int:
        """Return the highest index that a majority of the group has acknowledged."""
        return sorted(s.match[voter] for voter in sorted(group))[(len(group) - 1) // 2]

    @action
    def send_heartbeat(self, s: Server, to: Server) -> None:
        require(s.role == "leader" and to is not s)
        s.enqueue(to, MsgHeartbeat(term=s.term, commit=min(s.commit, s.match[to])))

    @receive
    def on_heartbeat(self, s: Server, m: MsgHeartbeat) -> None:
        if self.is_from_leader(s, m):
            s.commit = max(s.commit, m.commit)
            s.enqueue(m.src, MsgHeartbeatResp(term=s.term))

    @receive
    def on_heartbeat_response(self, s: Server, m: MsgHeartbeatResp) -> None:
        self.check_term(s, m)

    @action
    def send_snapshot(self, s: Server, to: Server) -> None:
        require(self.extensions and s.role == "leader" and to is not s)
        index = choose(range(1, s.commit + 1))
        s.enqueue(to, MsgSnap(term=s.term, index=index, terms=s.terms_up_to(index)))

    @receive
    def on_snapshot(self, s: Server, m: MsgSnap) -> None:
        if self.is_from_leader(s, m):
            if m.index > s.commit and s.term_at(m.index) != m.terms[-1][1]:
                s.terms, s.last = m.terms, m.index
            s.commit = max(s.commit, m.index)
            s.enqueue(m.src, MsgAppResp(term=s.term, index=s.commit, reject=False))

    # -- properties

    @always
    def election_safety(self, a: Server, b: Server) -> bool:
        """A leader has won its current term, and no two servers have last led the same term."""
        # `led` is the last term that a server has led. `a >= b` skips a pair that is checked the other way.
        has_won_its_term = a is not b or a.role != "leader" or a.led == a.term
        return has_won_its_term and (a >= b or a.led == 0 or a.led != b.led)

    @always
    def log_matching(self, a: Server, b: Server) -> bool:
        """Two logs that have entries of the same term are equal up to the first of those entries."""
        term = a.find_common_term(b) if a < b else 0
        return not term or a.terms_until(term) == b.terms_until(term)

    @always
    def leader_completeness(self, a: Server, leader: Server) -> bool:
        if a is leader or leader.role != "leader" or leader.term < a.term:
            return True
        return leader.term_at(a.commit) == a.term_at(a.commit)

    @always
    def state_machine_safety(self, a: Server, b: Server) -> bool:
        """With log matching, the last index that both have committed stands for all before it."""
        index = min(a.commit, b.commit) if a < b else 0
        return not index or a.term_at(index) == b.term_at(index) != 0

    @sometimes
    def follower_commits(self, s: Server) -> bool:
        return s.commit > 0 and not s.led

    @bound
    def is_small(self, s: Server) -> bool:
        return s.term <= self.terms and s.last <= self.entries

    @bound
    def has_few_restarts(self) -> bool:
        return sum(s.restarts for s in self.all(Server)) <= self.restarts

    @bound
    def has_few_messages(self) -> bool:
        waiting = sum(len(s.outbox) for s in self.all(Server))
        return waiting + len(self.in_flight(RaftMessage)) <= self.messages


@mutant(of=EtcdRaft, breaks="election_safety", steps=21, params={"entries": 0})
class ForgetsItsVote(EtcdRaft):
    """The vote is not written to the disk."""

    def ready(self, s: Server) -> None:
        super().ready(s)
        s.disk = s.term, None, s.terms, s.last, s.commit


@mutant(of=EtcdRaft, breaks="election_safety", steps=21, params={"entries": 0})
class SendsBeforeWriting(EtcdRaft):
    """A Ready sends its messages, and leaves the disk to the next: a restart undoes a vote."""

    def ready(self, s: Server) -> None:
        old, has_messages = s.disk, bool(s.outbox)
        super().ready(s)
        if has_messages:
            s.disk = old


@mutant(of=EtcdRaft, breaks="leader_completeness", steps=22, params={"restarts": 0})
class HeartbeatCommitsTooMuch(EtcdRaft):
    """A heartbeat carries the leader's commit index, even if the follower lacks that entry."""

    def send_heartbeat(self, s: Server, to: Server) -> None:
        require(s.role == "leader" and to is not s)
        s.enqueue(to, MsgHeartbeat(term=s.term, commit=s.commit))
