"""The runner of `benchmarks.deep` tells found bugs, misses, false alarms and failed commands apart."""

import pytest

from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.deep import detection
    from benchmarks.deep.runs import MODELS, Run, explore
    from benchmarks.process import BenchmarkError
    from benchmarks.specifications.checkers import DSCHECK

NEVER_FIXED = """
from dscheck import Model, action, always, param, var

class Counter(Model):
    fixed: bool = param(False)
    count: int = var(0)

    @action
    def add(self):
        self.count += 1

    @always
    def is_small(self):
        return self.count < (4 if self.fixed else 3)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("fixed", "steps", "summary"), [(False, 3, "1 of 1 found"), (True, 4, "false alarms in 1 of 1")]
)
def test_a_violation_is_a_found_bug_or_a_false_alarm(fixed, steps, summary, tmp_path, monkeypatch, capsys):
    monkeypatch.setitem(MODELS, "counter", tmp_path / "counter.py")
    MODELS["counter"].write_text(NEVER_FIXED)
    is_right = detection.report(DSCHECK, ["counter"], "walks", seeds=1, seconds=3600, fixed=fixed)
    printed = capsys.readouterr().out
    assert is_right != fixed
    assert f"violated after {steps} steps" in printed
    assert summary in printed


def test_misses_count_in_the_median():
    early, late = Run(1.0, "violated", trace_length=20), Run(9.0, "violated", trace_length=30)
    missed = Run(2.0, "undecided")
    assert detection.summarize([early, late, missed]) == ["9.0", "2 of 3", "25"]
    assert detection.summarize([early, missed, missed]) == ["none", "1 of 3", "20"]


@pytest.mark.parametrize(
    ("finds", "fixed", "summary"),
    [
        ("nynny", False, "| counter | none | 1 of 4 |"),
        ("nnyyy", False, "| counter | 1.0 | 3 of 5 |"),
        ("nnnny", True, "false alarms in 1 of 5 runs"),
    ],
)
def test_seeds_are_left_out_only_once_the_median_is_a_miss(finds, fixed, summary, monkeypatch, capsys):
    def search(program, name, mode, seed, seconds, fixed):
        return Run(1.0, "violated" if finds[seed] == "y" else "undecided")

    monkeypatch.setattr(detection, "search", search)
    detection.report(DSCHECK, ["counter"], "walks", seeds=5, seconds=60, fixed=fixed)
    assert summary in capsys.readouterr().out


def test_a_killed_command_is_a_miss():
    assert explore(["sh", "-c", "kill -KILL $$"], MODELS["raft_figure8"], []).verdict == "killed"


def test_a_crash_with_the_exit_code_of_a_violation_is_an_error():
    with pytest.raises(BenchmarkError, match="wrote no result:\nTraceback"):
        explore(["sh", "-c", "echo Traceback >&2; exit 1"], MODELS["raft_figure8"], [])
