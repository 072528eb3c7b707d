"""Peterson's filter lock: BEEM's state counts, and the need for every level."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.mutual_exclusion.peterson import PassesSameLevel, Peterson, SkipsTheFirstLevel

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_state_counts_match_beem() -> None:
    """peterson.1 and peterson.4 of the benchmark (Pelanek 2007): three and four processes."""
    result = explore(Peterson(nodes=3))
    assert (result.states, result.transitions) == (12_498, 33_369)
    result = explore(Peterson(nodes=4), states=1_200_000)
    assert (result.verdict, result.states, result.transitions) == (Verdict.HOLDS, 1_119_560, 3_864_896)


@pytest.mark.parametrize("mutant", [PassesSameLevel, SkipsTheFirstLevel])
def test_missing_level_violates_mutual_exclusion(mutant: type[Peterson]) -> None:
    result = explore(mutant(nodes=3), properties=["mutual_exclusion"])
    assert (result.verdict, result.finding and result.finding.name) == (Verdict.VIOLATED, "mutual_exclusion")


def test_skipping_the_first_level_changes_nothing_for_two_processes() -> None:
    assert explore(SkipsTheFirstLevel(nodes=2)).states == explore(Peterson(nodes=2)).states
