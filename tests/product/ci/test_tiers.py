"""The tiers of tiers.py, in a small project of its own."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from product.ci.project import list_passed, run_pytest, write_files
from support.source_tree import ROOT
from support.tiers import ON_BOTH_VERSIONS

TESTS = """\
import pytest

def test_quick(): assert True

@pytest.mark.slow
def test_slow(): assert True

@pytest.mark.slow
@pytest.mark.exhaustive
def test_long(): assert True

@pytest.mark.server
@pytest.mark.parametrize("case", [0, pytest.param(1, marks=pytest.mark.smoke)])
def test_server(case): assert case < 2

@pytest.mark.sampled(3, ci=2)
@pytest.mark.parametrize("case", range(6))
def test_many(case): assert case < 6

@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("case", range(2))
def test_both(case): assert case < 2
"""
QUICK = "quick many[0] many[3]"
CI = "slow server[1] many[2] many[4] both[0]"
FULL = "long server[0] many[1] many[5] both[1]"


def run_tests(project: Path, tests: str, arguments: str, exit_code: int) -> str:
    write_files(project, {"tests/test_some.py": tests})
    return run_pytest(project, arguments, exit_code)


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("arguments", "passed"),
    [
        ("-n2", QUICK),
        ("-n0 -k many", "many[0] many[3]"),
        ("-n0 --ci", CI),
        ("-n0 --ci -k both", "both[0]"),
        ("-n0 --thorough", f"{QUICK} {CI} {FULL}"),
        ("tests/test_some.py::test_slow", "slow"),
        ("tests/test_some.py::test_many[1]", "many[1]"),
        ("-n1 tests/test_some.py::test_both tests/test_some.py::test_long", "both[0] both[1] long"),
    ],
)
def test_each_case_runs_in_its_tier(tmp_path: Path, arguments: str, passed: str) -> None:
    output = run_tests(tmp_path, TESTS, arguments, exit_code=0)
    assert list_passed(output) == sorted(passed.split())
    is_quick = "--ci" not in arguments and "--thorough" not in arguments
    assert ("This was the quick selection" in output) == is_quick


@pytest.mark.slow
def test_the_quick_tier_does_not_import_a_slow_file(tmp_path: Path) -> None:
    write_files(tmp_path, {"tests/test_slow.py": "import pytest\npytestmark = pytest.mark.slow\n1 / 0"})
    assert list_passed(run_tests(tmp_path, TESTS, "", exit_code=0)) == sorted(QUICK.split())
    assert "ZeroDivisionError" in run_tests(tmp_path, TESTS, "--ci", exit_code=2)


@pytest.mark.slow
def test_a_sampled_case_that_failed_is_run_again(tmp_path: Path) -> None:
    failing = TESTS.replace("case < 6", "case not in (0, 3)")
    assert "2 failed" in run_tests(tmp_path, failing, "-n0", exit_code=1)
    assert "2 failed" in run_tests(tmp_path, failing, "-n0 --lf", exit_code=1)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("arguments", ["0", "", "n=2", "2, 3"])
def test_a_wrong_sample_names_its_test(tmp_path: Path, arguments: str) -> None:
    output = run_tests(tmp_path, TESTS.replace("3, ci=2", arguments), "-n0", exit_code=2)
    assert "test_some.py::test_many[0]: write sampled(N)" in output


@pytest.mark.slow
def test_the_two_shares_have_every_test_of_ci(tmp_path: Path) -> None:
    (tmp_path / "tests/model_checker/rules").mkdir(parents=True)
    for file in ("test_other.py", "test_third.py", "model_checker/rules/test_frames.py"):
        (tmp_path / "tests" / file).write_text(TESTS)
    oldest, newest = (
        set(
            re.findall(
                r"^PASSED tests/(\S+)", run_tests(tmp_path, TESTS, f"-n0 --ci --share {share}", 0), re.M
            )
        )
        for share in ("oldest", "newest")
    )

    def name(file: str, tests: str) -> set[str]:
        return {f"{file}.py::test_{test}" for test in tests.split()}

    assert oldest
    assert not oldest & newest
    assert newest >= (on_both := name("model_checker/rules/test_frames", f"{QUICK} {CI}"))
    assert oldest | newest == on_both.union(
        *(name(f"test_{file}", CI) for file in ("some", "other", "third"))
    )


def test_the_files_for_both_versions_exist() -> None:
    assert [pattern for pattern in ON_BOTH_VERSIONS if not any((ROOT / "tests").glob(pattern))] == []
