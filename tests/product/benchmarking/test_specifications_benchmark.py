"""The ports of TLA+ specifications have the states that TLC finds. No test here needs TLC."""

from __future__ import annotations

import os
import subprocess
import sys
from pathlib import Path

import pytest

from support.source_tree import ROOT

MODULES = sorted(file.stem for file in (ROOT / "benchmarks" / "specifications" / "models").glob("[a-z]*.py"))

FAKE_UNSHARE = """
import pathlib, sys
[home] = [word.removeprefix("-Duser.home=") for word in sys.argv if word.startswith("-Duser.home=")]
assert pathlib.Path(home, ".tlaplus", "esc.txt").read_text() == "NO_STATISTICS\\n"
assert sys.argv[1:4] == ["--map-root-user", "--net", "java"]
assert "MaxVersion = 2" in pathlib.Path(sys.argv[sys.argv.index("-config") + 1]).read_text()
print("Model checking completed. No error has been found.")
print("9999 states generated, 4088 distinct states found, 0 states left on queue.")
"""


@pytest.fixture(autouse=True)
def _benchmarks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT)


def test_each_model_has_a_configuration_for_both_sizes() -> None:
    from benchmarks.specifications.suite import CASES

    assert sorted(case.name for case in CASES) == MODULES
    for case in CASES:
        for size in (case.small, case.full):
            assert "INVARIANT" in case.configure(**size.params)


def test_visited_states_are_parsed_apart_from_covered_states() -> None:
    from benchmarks.specifications.checkers import parse_dscheck

    covered = "  covered   8,832 states, 58,145 transitions, 16 steps deep\n"
    assert parse_dscheck(covered).visited is None
    stats = parse_dscheck(covered + "  visited   1,314 of them; the others differ only by a renaming\n")
    assert (stats.states, stats.visited) == (8_832, 1_314)


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", MODULES)
def test_model_has_the_states_of_its_specification(name: str) -> None:
    from benchmarks.process import measure
    from benchmarks.specifications.checkers import DSCHECK, build_dscheck
    from benchmarks.specifications.suite import CASES

    [case] = [case for case in CASES if case.name == name]
    checker = build_dscheck(case, case.small, DSCHECK)
    printed, _ = measure(checker.command)
    assert checker.read(printed).states == case.small.states


@pytest.mark.slow
@pytest.mark.parametrize("states", [4_088, 4_087])
def test_command_prints_a_row_only_for_equal_counts(
    states: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scripts = {"unshare": FAKE_UNSHARE, "java": "", "dscheck": f"print('  covered   {states:,} states')"}
    for name, script in scripts.items():
        (tmp_path / name).write_text(f"#!{sys.executable}\n{script}")
        (tmp_path / name).chmod(0o755)
    (tmp_path / "tla2tools.jar").touch()
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    command = [sys.executable, "-m", "benchmarks.specifications", "--only", "lists_of_dicts", "--small"]
    command += ["--tlc", str(tmp_path / "tla2tools.jar"), "--examples", str(tmp_path)]
    command += ["--dscheck", "dscheck", "--runs", "1"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    if states == 4_088:
        assert done.stdout.splitlines()[2].startswith("| lists_of_dicts | 4,088 | no |"), done.stderr
    else:
        assert done.returncode == 1
        assert "different numbers of states" in done.stderr
