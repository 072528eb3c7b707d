"""The `follow` section of the detection benchmark: no forbidden log fits, and no allowed one is refuted."""

from __future__ import annotations

from pathlib import Path

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.follow import section
    from benchmarks.detection.outcomes import Outcome, Request

pytestmark = pytest.mark.slow


@pytest.mark.exhaustive
def test_no_shape_gives_a_wrong_verdict(tmp_path: Path) -> None:
    with CommandLine() as dscheck:
        request = Request(section.NAMES, tmp_path, dscheck, None, seed=0, quick=True, on_trial=id)
        report = section.measure(request)
    assert [trial.describe() for trial in report.trials if trial.outcome.is_wrong] == []
    outcomes = [trial.outcome for trial in report.trials]
    assert min(outcomes.count(Outcome.FOUND), outcomes.count(Outcome.HOLDS)) >= len(section.NAMES) - 2
