"""Raft's leader election. With --bug, a candidate counts the votes of earlier terms."""

from __future__ import annotations

from dscheck import Message, Model, Node, action, always, lemma, param, receive, require, var


class RequestVote(Message):
    term: int


class Vote(Message):
    term: int


class Server(Node):
    term: int = var(0)
    role: str = var("follower")
    voted_for: Server | None = var(None)
    votes: set[Server] = var(set())


class RaftElection(Model):
    nodes: int = param(3)
    terms: int = param(2)
    bug: bool = param(False)

    def setup(self) -> None:
        self.make(Server, self.nodes, "s")

    @action
    def time_out(self, s: Server) -> None:
        require(s.role != "leader" and s.term < self.terms)
        s.term += 1
        s.role, s.voted_for, s.votes = "candidate", s, {s}
        s.broadcast(RequestVote(term=s.term))

    @receive
    def on_request(self, s: Server, m: RequestVote) -> None:
        if m.term > s.term:
            s.term, s.role, s.voted_for = m.term, "follower", None
        if m.term == s.term and s.voted_for in (None, m.src):
            s.voted_for = m.src
            s.reply(m, Vote(term=s.term))

    @receive
    def on_vote(self, s: Server, m: Vote) -> None:
        if s.role == "candidate" and (m.term == s.term or self.bug):
            s.votes.add(m.src)
            if len(s.votes) > self.nodes // 2:
                s.role = "leader"

    @always
    def one_leader_per_term(self, a: Server, b: Server) -> bool:
        return a is b or a.term != b.term or not (a.role == b.role == "leader")

    def counts(self, s: Server, voter: Server) -> bool:
        return s.role != "follower" and voter in s.votes

    def is_bound(self, voter: Server, term: int, candidate: Server) -> bool:
        return voter.term > term or (voter.term == term and voter.voted_for is candidate)

    @lemma
    def leader_has_majority(self, s: Server) -> bool:
        return s.role != "leader" or self.is_majority(s.votes, Server)

    @lemma
    def counted_voter_is_bound(self, s: Server, voter: Server) -> bool:
        return not self.counts(s, voter) or self.is_bound(voter, s.term, s)

    @lemma
    def sender_is_bound(self) -> bool:
        return all(self.is_bound(m.src, m.term, m.dst) for m in self.in_flight(Vote))

    @lemma
    def counted_once(self, a: Server, b: Server, voter: Server) -> bool:
        return a is b or a.term != b.term or not (self.counts(a, voter) and self.counts(b, voter))

    @lemma
    def counted_or_sent(self, s: Server) -> bool:
        return all(m.dst is s for m in self.in_flight(Vote, term=s.term) if self.counts(s, m.src))

    @lemma
    def sent_once(self) -> bool:
        return all(
            n.dst is m.dst for m in self.in_flight(Vote) for n in self.in_flight(Vote, src=m.src, term=m.term)
        )
