"""Paxos Commit: TLC's state count, and an inconsistent commit without a majority of acceptors."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.commit.paxos_commit import DecidesOnOneVote, PaxosCommit

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_state_count_matches_tlc() -> None:
    """PaxosCommit of tlaplus/Examples, transaction_commit: 1,321,761 states in 28 levels."""
    result = explore(PaxosCommit(nodes=2, acceptors=3, ballots=2))
    assert (result.verdict, result.states, len(result.levels)) == (Verdict.HOLDS, 1_321_761, 28)
    assert (result.transitions, result.never_enabled) == (19_263_560, ())
    assert [(goal.name, goal.depth) for goal in result.goals[:2]] == [("all_commit", 9), ("all_abort", 2)]


def test_single_ballot_disables_takeover() -> None:
    result = explore(PaxosCommit(ballots=1), allow_vacuous=True)
    assert (result.verdict, result.states) == (Verdict.HOLDS, 545)
    assert result.never_enabled == ("take_over", "on_prepare", "on_promise")


@pytest.mark.exhaustive
def test_one_acceptor_is_not_enough() -> None:
    result = explore(DecidesOnOneVote(), properties=["consistent"])
    assert result.finding is not None
    assert result.finding.arguments_text == "a = rm1, b = rm2"
