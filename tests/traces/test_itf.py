"""Traces in the Informal Trace Format, read back by the `itf-py` library."""

from __future__ import annotations

import json

import itf_py
import pytest

from command import dscheck
from dscheck import models
from dscheck.checker.traces.itf import render_itf
from dscheck.checker.traces.trace import Trace
from dscheck.cli.loading import load

ONE, NONE = {"#bigint": "1"}, {"tag": "Null", "value": {}}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-1", {"#bigint": "-1"}),
        ("True", True),
        ("'a) b->c'", "a) b->c"),
        ("(s1, None)", {"#tup": ["s1", NONE]}),
        ("[Role.LEADER]", ["LEADER"]),
        ("{}", {"#set": []}),
        ("{Ping() ->s2}", {"#set": [{"tag": "Ping", "value": {"src": NONE, "dst": "s2"}}]}),
        ("Vote(term=1) s1->s2", {"tag": "Vote", "value": {"term": ONE, "src": "s1", "dst": "s2"}}),
        ("0.5", {"#unserializable": "0.5"}),
        ("nothing is possible!", {"#unserializable": "nothing is possible!"}),
    ],
)
def test_values(text, expected):
    assert json.loads(render_itf(Trace({"x": text}, (), ()), ""))["states"][0]["x"] == expected


def test_variables_of_nodes_and_tables_are_maps():
    [state] = json.loads(render_itf(Trace({"x": "1", "s1.x[s2]": "1"}, (), ()), ""))["states"]
    assert (state["model::x"], state["x"]) == (ONE, {"#map": [["s1", {"#map": [["s2", ONE]]}]]})


@pytest.mark.sampled(17)
@pytest.mark.parametrize("name", [name for name in models.names() if name != "etcd_raft"][::3][::-1])
def test_counterexamples_of_the_catalogue_can_be_read(name, tmp_path):
    mutant = min(load(name).mutants, key=lambda one: one.caught.steps)
    assert dscheck("explore", name, "--mutant", mutant.__name__, "--itf", tmp_path / "t.json").exit_code == 1
    trace = itf_py.trace_from_json(json.loads((tmp_path / "t.json").read_text()))
    assert len(trace.states) == mutant.caught.steps + 1
    assert all(list(state.values) == trace.vars for state in trace.states)
