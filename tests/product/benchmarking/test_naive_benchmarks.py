"""Each naive model of the benchmarks has the states of its search by hand."""

from __future__ import annotations

import subprocess
import sys

import pytest

from support.source_tree import ROOT

pytestmark = pytest.mark.slow

MODULES = sorted(file.stem for file in (ROOT / "benchmarks" / "naive" / "models").glob("[a-z]*.py"))


@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("name", MODULES)
def test_search_by_hand_has_the_same_states(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.syspath_prepend(ROOT)
    from benchmarks.naive.child import time_search
    from benchmarks.naive.suite import CASES

    explored = time_search(name, CASES[name].small, {"workers": 1})
    assert explored["complete"]
    assert explored["states"] == time_search(name, CASES[name].small, None)["states"] > 10


@pytest.mark.exhaustive
def test_command_prints_a_row_for_the_selected_model() -> None:
    command = [sys.executable, "-m", "benchmarks.naive", "--only", "commit", "--param", "n=2", "--runs", "1"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    assert [row.split(" | ")[:2] for row in done.stdout.splitlines()[2:]] == [["| commit", "38"]]


@pytest.mark.exhaustive
def test_walks_are_compared_with_independent_processes() -> None:
    command = [sys.executable, "-m", "benchmarks.naive.walks", "--only", "load_balancing", "--time", "1"]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True)
    assert done.stdout.splitlines()[-1].startswith("| load_balancing |")
