"""The text, the page and the JSON header of a result of `follow`."""

from __future__ import annotations

import re

import pytest

from dscheck import follow
from model_checker.trace_validation.locks import Dice, Lock, cycle

ASK = {"action": "ask", "node": "c1"}


def list_stripes(page):
    """Return the classes of each row of the diagram."""
    return re.findall(r'<g class="(stripe[^"]*)"', page)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("record", "label", "actor"),
    [
        ({"action": "release", "node": "c2"}, "release(c2)", "c2"),
        ({"receives": {"type": "Acquire"}, "tokens": 7}, "on_acquire(s1) Acquire() c1->s1", "s1"),
        ({"receives": {"type": "Grant", "dst": "c2"}}, "receive Grant(dst='c2')", "c2"),
        ({"node": "s1", "tokens": 7}, "values in the log", "s1"),
        ({"s1.tokens": 7}, "values in the log", ""),
    ],
)
def test_the_page_draws_the_step_that_does_not_fit(record, label, actor):
    result = follow(Lock, [ASK, record], hidden=())
    assert (result.rejected_step.label, result.rejected_step.actor) == (label, actor)
    assert [step.label for step in result.trace.steps] == ["ask(c1)"]
    page = result.to_html()
    assert list_stripes(page) == ["stripe", "stripe rejected"]
    assert "line 2 does not fit the model" in page
    assert '<p class="warning">' not in page


@pytest.mark.slow
@pytest.mark.parametrize(("story", "possible"), [("release(c1)", 0), ("release", 0), ("ask(c1); ask(c1)", 1)])
def test_the_page_draws_the_impossible_step_of_a_story(story, possible):
    page = follow(Lock, story=story).to_html()
    assert list_stripes(page) == ["stripe"] * possible + ["stripe rejected"]


@pytest.mark.slow
def test_steps_that_the_model_takes_are_not_drawn_as_rejected():
    fitting = follow(Lock, cycle("c1", 1))
    violating = follow(Dice, [{"action": "roll"}, {"action": "reset"}])
    assert violating.finding.name == "grows"
    for result in (fitting, violating):
        assert set(list_stripes(result.to_html())) == {"stripe"}


def test_the_page_escapes_the_rejected_step():
    result = follow(Lock, [{"receives": {"type": "Grant", "token": "<b>x"}}])
    assert "<b>x" in result.rejected_step.label
    assert "<b>x" not in result.to_html()


def test_a_failing_run_is_reported_once():
    result = follow(Lock, [ASK], [ASK, ASK], separate=True, hidden=())
    for report in (str(result), result.to_html()):
        assert report.count("log 2 does not fit Lock") == 1
        assert report.count("ask(c1) requires") == 1


@pytest.mark.slow
def test_json_begins_with_the_common_header():
    data = follow(Lock, [ASK, ASK], hidden=()).to_json()
    assert list(data)[:5] == ["schema", "dscheck", "verdict", "exit_code", "notices"]
    assert data["exit_code"] == 1
