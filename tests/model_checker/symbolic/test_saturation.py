"""Saturation finds only the states, so it checks deadlocks and step properties in a pass of their own."""

from __future__ import annotations

from unittest.mock import patch

import pytest

from dscheck import Model, Verdict, action, always, before, every_step, explore, param, require, var
from dscheck.checker.search.symbolic import warmup


class Clock(Model):
    flaw: str = param("none")
    hour: range(6) = var(0)

    @action
    def tick(self):
        require(self.hour < 5 or self.flaw != "stops")
        self.hour = (self.hour + (2 if self.hour == 4 and self.flaw == "skips" else 1)) % 6

    @every_step
    def advances_by_one(self):
        return self.hour == (before(lambda: self.hour) + 1) % 6

    @always
    def is_early(self):
        return self.hour < 5 or self.flaw != "is_late"


@pytest.mark.sampled(3)
@pytest.mark.parametrize(("flaw", "steps"), [("none", None), ("skips", 5), ("stops", 5), ("is_late", 5)])
def test_each_kind_of_violation_is_found_beyond_the_warm_up(flaw, steps):
    with patch.multiple(warmup, _BFS_STATES=1, _MAX_BATCHES=0):
        result = explore(Clock(flaw=flaw), engine="symbolic", layers=False, deadlock=True)
    assert result.verdict is (Verdict.HOLDS if steps is None else Verdict.VIOLATED)
    assert (result.trace and len(result.trace.steps)) == steps
