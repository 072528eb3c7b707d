"""Raft: its five safety properties within bounds, pinned state counts, and mutants."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.consensus.raft import CommitsEarlierTerm, ElectsStaleLeader, Figure8, ForgetsItsVote, Raft
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow


def test_holds_for_three_servers_up_to_depth_9() -> None:
    result = explore(Raft(nodes=3), depth=9, accept="unreached:follower_commits")
    assert (result.verdict, result.stop) == (Verdict.HOLDS, "depth")
    assert result.levels == (1, 4, 18, 73, 283, 1_002, 3_309, 10_107, 28_051, 70_100)
    assert {goal.name: goal.depth for goal in result.goals if goal.reached} == {
        "elects": 4,
        "commits": 9,
        "changes_leader": 8,
        "follower_commits": None,  # only walks beyond the depth reach it
    }
    assert result.never_enabled == ()


def test_holds_with_message_loss() -> None:
    result = explore(Raft(nodes=2, losses=1), depth=12)
    assert result.verdict is Verdict.HOLDS
    assert result.actions["lose"] > 0


@pytest.mark.exhaustive
def test_forgotten_vote_elects_two_leaders_in_one_term() -> None:
    result = explore(ForgetsItsVote())
    assert result.finding is not None
    assert result.finding.arguments_text == "a = s1, b = s3"
    [reason] = result.finding.reasons
    assert dict(reason.values) == {
        "a.terms_led": "{1}",
        "b.terms_led": "{1}",
        "a.terms_led & b.terms_led": "{1}",
    }
    assert (
        decide_without_coverage(explore(ForgetsItsVote(crashes=0), depth=9, auto_walks=False))
        is Verdict.HOLDS
    )


def test_electing_a_stale_leader_is_harmless_with_two_servers() -> None:
    assert (
        decide_without_coverage(explore(ElectsStaleLeader(nodes=2, crashes=0), depth=9, auto_walks=False))
        is Verdict.HOLDS
    )


@pytest.mark.exhaustive
def test_figure_8_scenario_is_safe() -> None:
    """An entry of an earlier term is committed only together with one of the leader's own term."""
    result = explore(Figure8(nodes=2))
    assert (result.verdict, result.states, result.never_enabled) == (Verdict.HOLDS, 47_914, ())
    assert (
        decide_without_coverage(explore(Figure8(requests=1), depth=16, auto_walks=False)) is Verdict.HOLDS
    ), "the depth at which the mutant fails"


@pytest.mark.exhaustive
def test_figure_8_breaks_a_leader_that_commits_by_counting_replicas() -> None:
    result = explore(CommitsEarlierTerm(requests=1))
    assert result.finding is not None
    assert result.trace is not None
    assert result.trace.steps[-1].label == "advance_commit(s1)"
    *_, reason = result.finding.reasons
    assert dict(reason.values) == {
        "leader.log[: a.commit]": "(Entry(term=2, leader=s2),)",
        "a.committed": "(Entry(term=1, leader=s1),)",
    }
