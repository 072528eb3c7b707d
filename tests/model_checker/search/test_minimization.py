"""Counterexamples are minimised: few nodes, few messages, and steps grouped by node."""

from __future__ import annotations

import pytest

from dscheck import Message, Model, Node, action, always, explore, param, receive, replay, require, var
from dscheck.checker.rules.system import System
from dscheck.checker.search.counterexample import find_actors
from dscheck.checker.traces.trace import Trace
from dscheck.models.consensus.raft import Raft, VotesTwice

pytestmark = pytest.mark.slow


class Note(Message):
    text: str


class Peer(Node):
    done: int = var(0)
    received: int = var(0)


class Chatty(Model):
    """Two steps, by one peer or two, violate the property. One of the actions broadcasts a note."""

    peers: int = param(3, "peers", least=1)

    def setup(self) -> None:
        self.make(Peer, self.peers, "p")

    @action
    def act_aloud(self, p: Peer) -> None:
        p.done += 1
        p.broadcast(Note(text="done"))

    @action
    def act_quietly(self, p: Peer) -> None:
        p.done += 1

    @receive
    def on_note(self, p: Peer, m: Note) -> None:
        p.received += 1

    @always
    def at_most_one(self) -> bool:
        return sum(p.done for p in self.all(Peer)) < 2


class TogetherOnly(Chatty):
    """The violation needs two peers that have both acted and received a note."""

    def act_aloud(self, p: Peer) -> None:
        require(not p.done)
        super().act_aloud(p)

    act_quietly = None  # type: ignore[assignment]

    @always
    def at_most_one(self) -> bool:
        return sum(p.done and p.received for p in self.all(Peer)) < 2


def find_trace(model: Model) -> Trace:
    result = explore(model)
    assert result.trace is not None
    replayed = replay(result.to_json(), model)
    assert (replayed.finding, replayed.obstacle, replayed.differences) == (result.finding, None, ())
    return result.trace


@pytest.mark.parametrize("peers", [1, 3])
def test_a_trace_uses_one_node_if_possible(peers: int) -> None:
    steps = find_trace(Chatty(peers=peers)).steps
    assert len({step.actor for step in steps}) == 1
    assert len(steps) == 2


def test_steps_are_grouped_by_node() -> None:
    steps = find_trace(TogetherOnly()).steps
    assert [step.actor for step in steps] in (["p1", "p2", "p2", "p1"], ["p1", "p2", "p1", "p2"])
    assert {step.actor for step in steps} == {"p1", "p2"}, "the third peer is not needed"


class EitherWay(Model):
    """The only first step broadcasts three notes; the violation then needs one reply."""

    def setup(self) -> None:
        self.make(Peer, 4, "p")

    @action
    def a_loud_start(self, p: Peer) -> None:
        require(not any(peer.done for peer in self.all(Peer)))
        p.done = 1
        p.broadcast(Note(text="loud"))

    @receive
    def on_note(self, p: Peer, m: Note) -> None:
        p.received = 1
        if m.text == "loud":
            p.reply(m, Note(text="thanks"))
        else:
            p.done = 2

    @always
    def nobody_is_done(self, p: Peer) -> bool:
        return p.done < 2


def test_a_trace_sends_no_unneeded_messages() -> None:
    steps = find_trace(EitherWay()).steps
    assert [step.name for step in steps] == ["a_loud_start", "on_note", "on_note"]
    assert [len(step.sent) for step in steps] == [3, 1, 0]


def test_minimization_keeps_the_length_and_the_finding() -> None:
    plain = explore(VotesTwice(), depth=8)
    assert plain.finding is not None
    assert plain.trace is not None
    assert (plain.finding.name, len(plain.trace.steps)) == ("election_safety", 8)
    assert {step.actor for step in plain.trace.steps} == {"s1", "s2"}, "two of three servers are enough"


def test_traces_do_not_depend_on_the_number_of_workers() -> None:
    one, two = (explore(VotesTwice(), workers=workers).to_json() for workers in (1, 2))
    assert one["trace"] == two["trace"]


def test_a_restricted_system_has_only_the_allowed_steps() -> None:
    model = Raft(nodes=3)
    nodes = set(model.layout.nodes[:2])
    restricted = System(model, only=lambda instance: find_actors(instance) <= nodes)
    steps = [instance for instance in restricted.instances if instance.kind in ("action", "fault")]
    assert steps
    assert all(find_actors(instance) <= nodes for instance in steps)
    properties = {instance.label() for instance in restricted.instances if instance.kind == "always"}
    assert "election_safety(s1, s3)" in properties, "properties are not restricted"


def test_minimization_works_under_a_time_limit() -> None:
    result = explore(VotesTwice(), time=3600)
    assert result.trace is not None
    assert len(result.trace.steps) == 8
