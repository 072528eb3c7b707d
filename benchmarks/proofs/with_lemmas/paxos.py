"""Single-decree Paxos; each proposer has one ballot. With --bug, a proposer ignores the votes in promises."""

from __future__ import annotations

from dscheck import Message, Model, Node, action, always, choose, lemma, param, receive, require, var


class Prepare(Message):
    ballot: int


class Promise(Message):
    voted_in: int
    value: str | None


class Propose(Message):
    ballot: int
    value: str


class Accepted(Message): ...


class Acceptor(Node):
    promised: int = var(0)
    voted_in: int = var(0)
    value: str | None = var(None)


class Proposer(Node):
    ballot: int
    promises: set[Acceptor] = var(set())
    highest: int = var(0)
    value: str | None = var(None)
    has_proposed: bool = var(False)
    accepts: set[Acceptor] = var(set())


class SimplePaxos(Model):
    network = "persistent"
    nodes: int = param(3)
    ballots: int = param(2)
    bug: bool = param(False)

    def setup(self) -> None:
        self.acceptors = self.make(Acceptor, self.nodes, "a")
        for number, p in enumerate(self.make(Proposer, self.ballots, "p"), 1):
            p.ballot = number

    @action
    def prepare(self, p: Proposer) -> None:
        for a in self.acceptors:
            p.send(a, Prepare(ballot=p.ballot))

    @receive
    def on_prepare(self, a: Acceptor, m: Prepare) -> None:
        require(m.ballot > a.promised)
        a.promised = m.ballot
        a.reply(m, Promise(voted_in=a.voted_in, value=a.value))

    @receive
    def on_promise(self, p: Proposer, m: Promise) -> None:
        require(not p.has_proposed)
        p.promises.add(m.src)
        if m.voted_in > p.highest and not self.bug:
            p.highest, p.value = m.voted_in, m.value

    @action
    def propose(self, p: Proposer) -> None:
        require(not p.has_proposed and self.is_majority(p.promises, Acceptor))
        p.has_proposed = True
        if p.value is None:
            p.value = choose(["red", "blue"])
        for a in self.acceptors:
            p.send(a, Propose(ballot=p.ballot, value=p.value))

    @receive
    def on_propose(self, a: Acceptor, m: Propose) -> None:
        require(m.ballot >= a.promised)
        a.promised, a.voted_in, a.value = m.ballot, m.ballot, m.value
        a.reply(m, Accepted())

    @receive
    def on_accepted(self, p: Proposer, m: Accepted) -> None:
        p.accepts.add(m.src)

    def has_chosen(self, p: Proposer) -> bool:
        return self.is_majority(p.accepts, Acceptor)

    @always
    def agreement(self, p: Proposer, q: Proposer) -> bool:
        return p.value == q.value or not (self.has_chosen(p) and self.has_chosen(q))

    def has_voted(self, a: Acceptor, p: Proposer) -> bool:
        return Accepted(src=a, dst=p) in self.in_flight(Accepted)

    def is_truthful(self, a: Acceptor, reported: int, p: Proposer, q: Proposer) -> bool:
        """A vote for `q` below the ballot of `p` is covered by what `a` has reported to `p`."""
        return a.promised >= p.ballot and (
            not self.has_voted(a, q) or q.ballot >= p.ballot or q.ballot <= reported
        )

    @lemma
    def proposal_is_stored(self) -> bool:
        return all(
            m.src.has_proposed and (m.ballot, m.value) == (m.src.ballot, m.src.value)
            for m in self.in_flight(Propose)
        )

    @lemma
    def request_has_ballot(self) -> bool:
        return all(m.ballot == m.src.ballot for m in self.in_flight(Prepare))

    @lemma
    def votes_are_recorded(self, a: Acceptor, p: Proposer) -> bool:
        if self.has_voted(a, p):
            return p.has_proposed and p.ballot <= a.voted_in
        return a not in p.accepts

    @lemma
    def last_vote_was_proposed(self, a: Acceptor, q: Proposer) -> bool:
        return 0 <= a.voted_in <= a.promised and self.was_proposed(a.voted_in, a.value, q)

    def was_proposed(self, ballot: int, value: str | None, q: Proposer) -> bool:
        exists = ballot == 0 or (value is not None and any(r.ballot == ballot for r in self.all(Proposer)))
        return exists and (q.ballot != ballot or (q.has_proposed and q.value == value))

    @lemma
    def promises_are_kept(self, q: Proposer) -> bool:
        return all(
            self.is_truthful(m.src, m.voted_in, m.dst, q)
            and 0 <= m.voted_in < m.dst.ballot
            and self.was_proposed(m.voted_in, m.value, q)
            for m in self.in_flight(Promise)
        )

    @lemma
    def counted_promises_are_kept(self, a: Acceptor, p: Proposer, q: Proposer) -> bool:
        return a not in p.promises or self.is_truthful(a, p.highest, p, q)

    @lemma
    def highest_was_proposed(self, p: Proposer, q: Proposer) -> bool:
        return p.has_proposed or (0 <= p.highest < p.ballot and self.was_proposed(p.highest, p.value, q))

    @lemma
    def proposal_is_safe(self, p: Proposer, q: Proposer) -> bool:
        """A ballot below a proposal has the same value, or a majority will never vote in it."""
        if not p.has_proposed or q.ballot >= p.ballot or (q.has_proposed and p.value == q.value):
            return True
        return self.is_majority(
            [a for a in self.acceptors if a.promised > q.ballot and not self.has_voted(a, q)], Acceptor
        )
