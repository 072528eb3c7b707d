"""The JSON, state graph and text of a `Result`."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from dscheck import DscheckError, explore
from model_checker.ladder_models import Anywhere, Greets, Ladder, Overshoots
from support.doubts import list_doubts


def test_json_is_plain_and_complete() -> None:
    data = json.loads(json.dumps(explore(Overshoots()).to_json()))
    assert data["schema"] == "dscheck.result/2"
    assert data["model"]["name"] == "Overshoots"
    assert data["model"]["params"] == {"climbers": 1, "top": 3}
    assert (data["verdict"], data["exit_code"], data["stop"]) == ("violated", 1, "violation")
    assert data["finding"]["arguments"] == {"c": "c1"}
    assert [step["chosen"] for step in data["trace"]["steps"]] == [["2"], ["2"]]
    assert data["covered"]["actions"] == {"climb": data["covered"]["transitions"]}
    assert data["cost"]["python_calls"] > 0
    assert 0 < data["cost"]["python_seconds"] <= data["cost"]["seconds"]


def test_json_has_nulls_without_a_finding() -> None:
    data = explore(Ladder()).to_json()
    assert (data["finding"], data["trace"]) == (None, None)
    [goal] = data["covered"]["goals"]
    assert goal == {"name": "arrives", "reached": True, "depth": 2, "state": 3, "is_only_walked": False}


@pytest.mark.slow
def test_actions_that_are_never_enabled_are_reported() -> None:
    result = explore(Greets(climbers=1, top=2))
    assert result.actions == {"climb": 4, "greet": 0, "look_down": 0, "on_hello": 0}
    assert result.never_enabled == ("greet", "look_down", "on_hello")
    assert list_doubts(result) == tuple(
        f"never enabled in any of 4 states: {name}" for name in result.never_enabled
    )


def test_the_state_graph_has_all_states_and_transitions() -> None:
    graph = explore(Ladder(top=2)).to_networkx()
    heights = {node: data["variables"]["c1.height"] for node, data in graph.nodes(data=True)}
    assert sorted(heights.values()) == ["0", "1", "2", "3"]
    edges = sorted((heights[a], heights[b]) for a, b in graph.edges())
    assert edges == [("0", "1"), ("0", "2"), ("1", "2"), ("1", "3")]
    assert {data["label"] for _, _, data in graph.edges(data=True)} == {"climb(c1)"}
    assert [node for node, initial in graph.nodes(data="initial") if initial] == [0]


@pytest.mark.slow
def test_the_state_graph_shows_messages() -> None:
    graph = explore(Greets(climbers=2, top=1), properties=["stays_near"]).to_networkx()
    assert ("Hello(height=1) c1->c2",) in [data["messages"] for _, data in graph.nodes(data=True)]


def test_a_large_or_missing_state_graph_is_refused() -> None:
    with pytest.raises(DscheckError, match="16 states, more than limit=15"):
        explore(Ladder(climbers=2, top=2)).to_networkx(limit=15)
    with pytest.raises(DscheckError, match="random walks keep no state graph"):
        explore(Ladder(), walks=2).to_networkx()


@pytest.mark.slow
def test_text_has_the_verdict_first_and_then_the_reason() -> None:
    lines = str(explore(Anywhere(top=4))).splitlines()
    assert lines[0] == "Anywhere violates never_above for c = c1, after 2 steps"
    assert lines[4:7] == ["     c.height != rung", "       rung = 5", "       c.height = 5"]
    assert "  0  set-up" in lines


def test_time_in_python_is_reported_if_it_dominates() -> None:
    result = explore(Ladder())
    slow = replace(result, shows_states=True, seconds=2.8, python_seconds=2.7)
    assert f"2.8 s, {result.python_calls} Python calls and 2.7 s in methods" in str(slow)
    for cheap in (replace(slow, python_seconds=1.3), replace(slow, seconds=0.5, python_seconds=0.4)):
        assert "in Python" not in str(cheap)
