"""Stories: the shortest run with given steps, or the first impossible step."""

from __future__ import annotations

import pytest

from dscheck import DscheckError, Verdict, explore, follow, retrace
from dscheck.models.consensus.raft import ForgetsItsVote, Raft
from model_checker.trace_validation.locks import Dice, Lock


def labels(result):
    return [step.label.partition(" ")[0] for step in result.trace.steps]


@pytest.mark.slow
def test_gaps_are_filled_with_the_fewest_steps():
    result = follow(Lock, story="ask(c1) ... crash(s1); ask(c2) ... on_grant(c2)")
    assert result.verdict is Verdict.HOLDS
    assert labels(result) == ["ask(c1)", "crash(s1)", "ask(c2)", "on_acquire(s1)", "on_grant(c2)"]
    assert result.params["crashes"] == 1
    assert result.step_lines[2:4] == ("step 3 of the story", "")
    assert "story_position" not in str(result.to_json())


@pytest.mark.slow
def test_a_later_occurrence_of_a_step_may_be_the_one():
    story = "... on_grant(c1); release(c1); on_release; "
    story += "on_acquire(s1) Acquire() c2->s1; on_grant(c2) Grant(token=2)"
    result = follow(Lock, story=story)
    assert len(result.trace.steps) == 8
    replayed = retrace(
        Lock(), *((step.label, *step.picks) for step in result.trace.steps), breaks="one_holder"
    )
    assert replayed.obstacle is None


def test_choices_can_be_given():
    assert follow(Dice, story="roll chose 6, 3; double").trace.steps[-1].changes[0].after == "18"
    assert follow(Dice, story="roll chose 7, 3").verdict is Verdict.VIOLATED


@pytest.mark.slow
@pytest.mark.parametrize(
    ("story", "step", "reason"),
    [
        ("release(c1)", 1, "at the start, release(c1) requires c.phase is Phase.HOLDING"),
        ("ask(c1); ask(c1); ask(c2)", 2, "after the run below, ask(c1) requires c.phase is Phase.IDLE"),
        ("... on_grant(c1); on_grant(c2)", 2, "is not in flight"),
        ("ask(c1) ... on_grant(c1) Grant(token=9)", 2, "no run gets there with clients=2"),
    ],
)
def test_first_impossible_step_and_why(story, step, reason):
    result = follow(Lock, story=story)
    assert (result.verdict, result.line) == (Verdict.VIOLATED, step)
    assert reason in str(result)


def test_cut_search_is_undecided():
    assert follow(Lock, story="... release(c1)", depth=2).verdict is Verdict.UNDECIDED


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("story", "problem"),
    [
        ("...", "no steps"),
        ("ask(c1", "unbalanced"),
        ("asks", "mean ask"),
        ("ask(c3)", "c3 is not a node"),
        ("ask(s1)", "no step ask"),
        ("ask(c1), ask(c2)", "step 1 of the story"),
        ("... on_grant(c1) Grant()", "all fields"),
        ("... on_grant(c1) Grant(token=true)", "mean True"),
        ("... on_grant(c1) Grand(token=1)", "mean Grant"),
    ],
)
def test_invalid_stories(story, problem):
    with pytest.raises(DscheckError, match=problem):
        follow(Lock, story=story)


@pytest.mark.exhaustive
def test_an_incident_is_possible_only_in_the_faulty_model():
    incident = "; ".join(
        step.label for step in explore(ForgetsItsVote(**ForgetsItsVote.caught.params)).trace.steps
    )
    assert follow(ForgetsItsVote(**ForgetsItsVote.caught.params), story=incident)
    assert follow(Raft(**ForgetsItsVote.caught.params), story=incident).verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_catalogue_model_may_be_given_by_name():
    assert follow("raft", story="timeout(s1)").verdict is Verdict.HOLDS
