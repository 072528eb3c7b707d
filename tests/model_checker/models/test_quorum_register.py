"""A quorum register without write-back is regular and monotonic, but not atomic."""

from __future__ import annotations

import pytest

from dscheck import Verdict, explore
from dscheck.models.registers.quorum_register import ClaimsLinearizability
from support.doubts import decide_without_coverage

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_later_reader_may_see_the_older_value() -> None:
    result = explore(ClaimsLinearizability(), properties=["atomic"])
    assert result.finding is not None
    operations, _ = result.finding.reasons
    first, second = [text for name, text in operations.values if name.startswith("r")]
    assert (first.split(",")[0], second.split(",")[0]) == ("'A1'", "None")
    weaker = explore(ClaimsLinearizability(), properties=["regular", "sequential_consistency"], depth=16)
    assert decide_without_coverage(weaker) is Verdict.HOLDS
    assert explore(ClaimsLinearizability(readers=1)).verdict is Verdict.HOLDS, "one reader never goes back"
