"""The `record` section of the detection benchmark: a bug that took effect is found, and no twin is blamed."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.detection.command_line import CommandLine
    from benchmarks.detection.outcomes import Outcome
    from benchmarks.detection.record import section


@pytest.mark.parametrize("quick", [False, True])
def test_each_buggy_twin_has_one_correct_twin(quick: bool) -> None:
    cases = section.list_cases(list(section.FAULTS), 0, quick=quick)
    assert len(set(cases)) == len(cases)
    assert {case.bug for case in cases} == {None, *section.FAULTS}
    assert all(replace(case, bug=None) in cases for case in cases)


@pytest.mark.slow
@pytest.mark.server
@pytest.mark.parametrize(("bug", "workload"), [("forgets_everything", "set"), ("does_not_restart", "cas")])
def test_only_the_twin_with_the_bug_is_violated(bug: str, workload: str, tmp_path: Path) -> None:
    cases = [section.Case(one, workload, "kill:all", quick=True) for one in (None, bug)]
    with CommandLine() as dscheck, ThreadPoolExecutor() as pool:
        correct, buggy = pool.map(lambda case: section.run_case(case, tmp_path, dscheck), cases)
    assert correct.outcome is Outcome.HOLDS, correct.reply.output
    assert buggy.outcome is Outcome.FOUND, buggy.reply.output
