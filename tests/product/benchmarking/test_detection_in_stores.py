"""The `stores` section of the detection benchmark: its labels are right, and so are dscheck's verdicts."""

from __future__ import annotations

from pathlib import Path

import pytest

from history_checker.brute.versioned_kv import Options, is_linearizable
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.outcomes import Request
    from benchmarks.detection.stores import section
    from benchmarks.versioned_kv.bugs import BUGS
    from benchmarks.versioned_kv.simulation import Simulation
    from benchmarks.versioned_kv.workload import Settings


@pytest.mark.sampled(35)
@pytest.mark.parametrize("name", BUGS)
def test_brute_force_rejects_exactly_the_buggy_script(name: str) -> None:
    bug = BUGS[name]
    for versions in bug.versions:
        settings = Settings(operations=0, parts=bug.parts, versions=versions)
        options = Options("tags" if versions == "none" else versions)
        assert is_linearizable(list(Simulation(settings, bug.script).run()), options)
        assert not is_linearizable(list(Simulation(settings, bug.script, buggy=True).run()), options)


@pytest.mark.exhaustive
def test_only_a_table_without_a_mapping_may_lack_the_right_verdict(tmp_path: Path) -> None:
    with CommandLine() as dscheck:
        request = Request(section.NAMES, tmp_path, dscheck, None, seed=0, quick=True, on_trial=id)
        trials = section.measure(request).trials
    assert len(trials) > 2 * len(BUGS)
    for trial in trials:
        assert not trial.outcome.is_wrong, trial.describe()
        if "-native" in trial.reply.arguments[1] or "--mapping" in trial.reply.arguments:
            assert trial.outcome.is_right, trial.describe()
