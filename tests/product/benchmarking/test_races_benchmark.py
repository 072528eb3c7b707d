"""The runner of `benchmarks.races` distinguishes found races, misses, false alarms and broken tests."""

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.races.__main__ import CASES, Run, choose_test, describe


@pytest.mark.parametrize(
    ("exit_code", "output", "on_bug", "on_fix"),
    [
        (0, "1 passed", "missed", "passed"),
        (1, "picked twice", "found", "alarm"),
        (1, "ImportError", "error", "error"),
        (2, "picked twice", "error", "error"),
        (1, "InconclusiveExploration", "inconclusive", "inconclusive"),
        (124, "", "timeout", "timeout"),
    ],
)
def test_only_the_expected_failure_counts(exit_code, output, on_bug, on_fix):
    result = Run(exit_code, output, cpu=1.0)
    assert describe(result, ["picked twice"], is_fixed=False)[0] == on_bug
    assert describe(result, ["picked twice"], is_fixed=True)[0] == on_fix


def test_each_case_has_its_tests_for_both_checkers():
    folder = ROOT / "benchmarks" / "races"
    for name, case in CASES.items():
        for path in (folder / "cases" / name / "test_race.py", folder / "peer" / f"test_{name}.py"):
            for is_fixed in (False, True):
                assert f"def {choose_test(case, is_fixed=is_fixed)}(" in path.read_text(), path
