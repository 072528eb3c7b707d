"""One round of voting elects a leader by majority, which decides a value; all decisions agree.
With --bug, a server that becomes a candidate votes for itself even if it has voted already.
After protocols/consensus_epr/consensus_epr.ivy in VeriGu/DuoAI."""

from __future__ import annotations

from typing import NewType

from dscheck import Message, Model, Node, action, always, param, receive, require, var

Value = NewType("Value", str)


class AskForVote(Message): ...


class Vote(Message): ...


class Server(Node):
    has_voted: bool = var(False)
    supporters: set[Server] = var(set())
    is_leader: bool = var(False)
    decision: Value | None = var(None)


class ConsensusWithDecide(Model):
    network = "persistent"

    nodes: int = param(3, "servers", least=1)
    values: int = param(2, "values", least=1)
    bug: bool = param(False, "let a candidate vote for itself after voting for another")

    def setup(self) -> None:
        self.make(Server, self.nodes, "s")
        self.domain(Value, [Value(f"v{i + 1}") for i in range(self.values)])

    @action
    def campaign(self, s: Server) -> None:
        s.broadcast(AskForVote())
        s.send(s, AskForVote())

    @receive
    def on_ask(self, s: Server, m: AskForVote) -> None:
        if not s.has_voted or (self.bug and m.src is s):
            s.has_voted = True
            s.reply(m, Vote())

    @receive
    def on_vote(self, s: Server, m: Vote) -> None:
        s.supporters.add(m.src)

    @action
    def take_office(self, s: Server) -> None:
        require(self.is_majority(s.supporters, Server))
        s.is_leader = True

    @action
    def decide(self, s: Server, value: Value) -> None:
        require(s.is_leader and s.decision is None)
        s.decision = value

    @always
    def agreement(self, a: Server, b: Server) -> bool:
        return a.decision is None or b.decision is None or a.decision == b.decision
