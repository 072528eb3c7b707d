"""Paxos Commit, with frozen dataclasses as records and one growing set of all messages.

A port of `PaxosCommit` by Jim Gray and Leslie Lamport, in specifications/transaction_commit of
https://github.com/tlaplus/Examples. Each resource manager has its own instance of Paxos.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from itertools import combinations
from typing import Literal

from dscheck import Model, action, always, choose, param, require, var

Vote = Literal["prepared", "aborted"]


@dataclass(frozen=True)
class AcceptorState:
    promised: int = 0
    accepted: int = -1
    vote: Vote | None = None


@dataclass(frozen=True)
class Phase1a:
    rm: str
    ballot: int


@dataclass(frozen=True)
class Phase1b:
    rm: str
    ballot: int
    acceptor: str
    accepted: int
    vote: Vote | None


@dataclass(frozen=True)
class Phase2a:
    rm: str
    ballot: int
    vote: Vote


@dataclass(frozen=True)
class Phase2b:
    rm: str
    ballot: int
    acceptor: str
    vote: Vote


@dataclass(frozen=True)
class Decision:
    outcome: Literal["committed", "aborted"]


class PaxosCommit(Model):
    rm_count: int = param(1)
    acceptor_count: int = param(4)
    ballots: int = param(3)

    rm_state: dict[str, str] = var({})
    paxos: dict[str, dict[str, AcceptorState]] = var({})
    sent: set[Phase1a | Phase1b | Phase2a | Phase2b | Decision] = var(set())

    def setup(self) -> None:
        self.rms = tuple(f"r{i}" for i in range(self.rm_count))
        self.acceptors = tuple(f"a{i}" for i in range(self.acceptor_count))
        self.majority = self.acceptor_count // 2 + 1
        for rm in self.rms:
            self.rm_state[rm] = "working"
            self.paxos[rm] = {acceptor: AcceptorState() for acceptor in self.acceptors}

    def list_sent(self, kind: type) -> list:
        return [m for m in self.sent if isinstance(m, kind)]

    @action
    def cast_vote(self, vote: Vote) -> None:
        rm = choose(self.rms)
        require(self.rm_state[rm] == "working")
        self.rm_state[rm] = vote
        self.sent.add(Phase2a(rm, 0, vote))

    @action
    def learn(self) -> None:
        decision = choose(self.list_sent(Decision))
        self.rm_state[choose(self.rms)] = decision.outcome

    @action
    def phase1a(self) -> None:
        self.sent.add(Phase1a(choose(self.rms), choose(range(1, self.ballots))))

    @action
    def phase1b(self) -> None:
        m, acceptor = choose(self.list_sent(Phase1a)), choose(self.acceptors)
        state = self.paxos[m.rm][acceptor]
        require(state.promised < m.ballot)
        self.paxos[m.rm][acceptor] = replace(state, promised=m.ballot)
        self.sent.add(Phase1b(m.rm, m.ballot, acceptor, state.accepted, state.vote))

    @action
    def phase2a(self) -> None:
        rm, ballot = choose(self.rms), choose(range(1, self.ballots))
        require(not any(m.rm == rm and m.ballot == ballot for m in self.list_sent(Phase2a)))
        promises = {m.acceptor: m for m in self.list_sent(Phase1b) if m.rm == rm and m.ballot == ballot}
        quorum = choose(list(combinations(sorted(promises), self.majority)))
        latest = max((promises[acceptor] for acceptor in quorum), key=lambda m: m.accepted)
        self.sent.add(Phase2a(rm, ballot, latest.vote or "aborted"))

    @action
    def phase2b(self) -> None:
        m, acceptor = choose(self.list_sent(Phase2a)), choose(self.acceptors)
        require(self.paxos[m.rm][acceptor].promised <= m.ballot)
        self.paxos[m.rm][acceptor] = AcceptorState(m.ballot, m.ballot, m.vote)
        self.sent.add(Phase2b(m.rm, m.ballot, acceptor, m.vote))

    def find_chosen(self, vote: Vote) -> set[str]:
        """Return the resource managers whose instance has chosen this vote."""
        tally = Counter((m.rm, m.ballot) for m in self.list_sent(Phase2b) if m.vote == vote)
        return {rm for (rm, _), count in tally.items() if count >= self.majority}

    @action
    def commit(self) -> None:
        require(self.find_chosen("prepared") == set(self.rms))
        self.sent.add(Decision("committed"))

    @action
    def abort(self) -> None:
        require(self.find_chosen("aborted"))
        self.sent.add(Decision("aborted"))

    def is_well_formed(self, record: object) -> bool:
        ballots, votes = range(self.ballots), ("prepared", "aborted")
        match record:
            case AcceptorState(promised, accepted, vote):
                return promised in ballots and -1 <= accepted < self.ballots and vote in (*votes, None)
            case Phase1a(rm, ballot):
                return rm in self.rms and ballot in ballots[1:]
            case Phase1b(rm, ballot, acceptor, accepted, vote):
                state = AcceptorState(ballot, accepted, vote)
                return rm in self.rms and acceptor in self.acceptors and self.is_well_formed(state)
            case Phase2a(rm, ballot, vote):
                return rm in self.rms and ballot in ballots and vote in votes
            case Phase2b(rm, ballot, acceptor, vote):
                return rm in self.rms and ballot in ballots and acceptor in self.acceptors and vote in votes
        return isinstance(record, Decision)

    @always
    def type_ok(self) -> bool:
        states = [state for instance in self.paxos.values() for state in instance.values()]
        known = set(self.rm_state.values()) <= {"working", "prepared", "committed", "aborted"}
        return known and all(self.is_well_formed(record) for record in [*states, *self.sent])
