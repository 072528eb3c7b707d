"""Traces in the Informal Trace Format, read back by the `itf-py` library."""

from __future__ import annotations

import json
from enum import Enum
from typing import NamedTuple

import itf_py
import pytest

from dscheck import (
    Message,
    Model,
    Node,
    action,
    always,
    choose,
    each,
    explore,
    follow,
    models,
    receive,
    require,
    var,
)
from dscheck.checker.traces.itf import render_itf
from dscheck.checker.traces.itf_values import encode_value
from dscheck.cli.loading import load
from support.command import dscheck

ONE, NONE = {"#bigint": "1"}, {"tag": "Null", "value": {}}


class Role(Enum):
    LEADER = 1


class Pair(NamedTuple):
    left: int
    right: str


class Host(Node):
    x: dict[Host, int] = var(each(0))


class Vote(Message):
    term: int


class Hosts(Model):
    """The names of its nodes are not identifiers, and a variable has the name of one of theirs."""

    x: int = var(1)
    voters: set[Host] = var(set())

    def setup(self) -> None:
        self.hosts = self.make(Host, 2, "host-")

    @action
    def vote(self, voter: Host) -> None:
        require(voter is self.hosts[0])
        voter.send(self.hosts[1], Vote(term=choose([1, 2])))

    @receive
    def on_vote(self, host: Host, vote: Vote) -> None:
        self.voters.add(vote.src)
        host.x[vote.src] = vote.term

    @always
    def no_voter(self) -> bool:
        return not self.voters


@pytest.mark.parametrize(
    ("value", "expected"),
    [
        (-1, {"#bigint": "-1"}),
        (True, True),
        ("a) b->c", "a) b->c"),
        (("s1", None), {"#tup": ["s1", NONE]}),
        ([Role.LEADER], ["LEADER"]),
        (frozenset(), {"#set": []}),
        (frozenset([Pair(1, "a")]), {"#set": [{"tag": "Pair", "value": {"left": ONE, "right": "a"}}]}),
        (Vote(term=1), {"tag": "Vote", "value": {"term": ONE, "src": NONE, "dst": NONE}}),
        (0.5, {"#unserializable": "0.5"}),
    ],
)
def test_values(value, expected):
    assert encode_value(value) == expected


@pytest.mark.slow
@pytest.mark.parametrize("source", ["explore", "follow"])
def test_steps_and_variables_are_encoded_from_their_values(source):
    if source == "explore":
        text = render_itf(explore(Hosts()).trace, "")
    else:
        log = [{"action": "vote", "voter": "host-1"}, {"action": "on_vote", "host": "host-2", "term": 1}]
        text = follow(Hosts(), log, properties=[], keep_run=True, allow_vacuous=True).to_itf()
    start, voted, received = json.loads(text)["states"]
    vote = {"tag": "Vote", "value": {"term": ONE, "src": "host-1", "dst": "host-2"}}
    assert [state["mbt::actionTaken"] for state in (start, voted, received)] == ["init", "vote", "on_vote"]
    assert start["mbt::nondetPicks"] == {}
    assert voted["mbt::nondetPicks"] == {"voter": "host-1", "choice1": ONE}
    assert received["mbt::nondetPicks"] == {"host": "host-2", "vote": vote}
    assert (voted["network::in_flight"], received["network::in_flight"]) == ([vote], [])
    assert (received["model::x"], received["voters"]) == (ONE, {"#set": ["host-1"]})
    assert received["x"]["#map"][1] == ["host-2", {"#map": [["host-1", ONE], ["host-2", {"#bigint": "0"}]]}]


@pytest.mark.slow
def test_messages_on_a_channel_keep_their_order():
    class Channel(Hosts):
        network = "fifo"

        @action
        def vote(self, voter: Host) -> None:
            for term in (2, 1, 2):
                voter.send(voter, Vote(term=term))

    sent = json.loads(render_itf(explore(Channel(), depth=2).trace, ""))["states"][1]["network::in_flight"]
    assert [message["value"]["term"]["#bigint"] for message in sent] == ["2", "1", "2"]


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", [name for name in models.names() if name != "etcd_raft"][::3][::-1])
def test_counterexamples_of_the_catalogue_can_be_read(name, tmp_path):
    mutant = min(load(name).mutants, key=lambda one: one.caught.steps)
    assert dscheck("explore", name, "--mutant", mutant.__name__, "--itf", tmp_path / "t.json").exit_code == 1
    trace = itf_py.trace_from_json(json.loads((tmp_path / "t.json").read_text()))
    assert len(trace.states) == mutant.caught.steps + 1
    assert all(list(state.values) == trace.vars for state in trace.states)
