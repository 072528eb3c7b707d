"""The conditions that sustain a metastable failure."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.services.load_levelling_queue import NoLoadShedding

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("params", "verdict"),
    [({}, Verdict.VIOLATED), ({"retries": False}, Verdict.HOLDS), ({"room": 4}, Verdict.HOLDS)],
    ids=str,
)
def test_metastable_failure_needs_both_retries_and_a_long_queue(
    params: dict[str, int], verdict: Verdict
) -> None:
    assert explore(NoLoadShedding(**params), accept="vacuous:sheds_all_expired").verdict is verdict
