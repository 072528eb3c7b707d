"""Voting and consensus: TLC's state counts, and the failure of refinement for every mutant."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.consensus.voting import Consensus, Voting

pytestmark = pytest.mark.slow


def test_state_counts_match_tlc() -> None:
    """MCVoting and MCConsensus of tlaplus/Examples, PaxosHowToWinATuringAward.

    Levels include the initial one.
    """
    result = explore(Voting(nodes=3, values=2, ballots=3))
    assert (result.states, len(result.levels)) == (6_752, 16)
    result = explore(Consensus(values=3))
    assert (result.states, len(result.levels)) == (4, 2)


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("mutant", Voting.mutants, ids=lambda mutant: mutant.__name__)
def test_every_mutant_chooses_two_values(mutant: type[Voting]) -> None:
    result = explore(mutant(), properties=["consensus"])
    assert (result.verdict, result.sentence().partition(":")[0]) == (
        Verdict.VIOLATED,
        f"{mutant.__name__} violates consensus",
    )
