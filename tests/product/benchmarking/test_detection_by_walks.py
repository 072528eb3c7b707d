"""The `walks` section of the detection benchmark, on a sample of the catalogue."""

from __future__ import annotations

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.outcomes import Outcome, Request
    from benchmarks.detection.walks import section

pytestmark = pytest.mark.slow


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", ["two_phase_commit", "lease_lock", "xa_recovery", "url_frontier"])
def test_every_mutant_is_found_and_the_correct_model_is_not_blamed(name, tmp_path, monkeypatch):
    monkeypatch.setattr(section, "CPU_SECONDS", 0)  # no limit
    with CommandLine() as dscheck:
        report = section.measure(Request([name], tmp_path, dscheck, None, 0, False, lambda _: None))
    correct, *mutants = report.trials
    assert correct.outcome is Outcome.NO_VERDICT
    assert {trial.outcome for trial in mutants} == {Outcome.FOUND}
