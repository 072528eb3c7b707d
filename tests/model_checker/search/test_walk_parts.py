"""Walks that are bound by Python: their parts give one result in any number of processes."""

from __future__ import annotations

import multiprocessing
import os
import subprocess
import sys
import traceback
from collections.abc import Iterator
from typing import Any

import pytest

from dscheck import Model, ModelError, Verdict, action, always, choose, explore, param, var
from dscheck.checker.search import walk_parts, walk_processes, walks
from dscheck.common.cluster import Cluster
from model_checker.differential.agreement import check_trace, without_measurements

pytestmark = pytest.mark.slow

OPTIONS: dict[str, Any] = {"length": 6, "direct": "on", "memory": 1 << 40}
FIRST_PART = 16


@pytest.fixture(autouse=True)
def small_parts(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """End the first part after one generation, and check that no process is left."""
    monkeypatch.setattr(walks, "MIN_DIRECT_RUNS", 1)
    monkeypatch.setattr(walk_parts, "_free_cache", lambda: None)  # it would scan the objects of all tests
    before = multiprocessing.active_children()
    yield
    assert multiprocessing.active_children() == before


class Digits(Model):
    """The walks reach three given digits in a row only after some parts."""

    bug: str = param("none")
    digits: tuple[int, ...] = var(())

    @action
    def append(self) -> None:
        self.digits = (*self.digits, choose(range(8)))
        if self.digits[-4:-1] == (7, 1, 4):
            if self.bug == "violation":
                self.digits = (-1,)
            elif self.bug == "exception":
                raise ValueError("rare")
            elif self.bug == "misuse":
                self.undeclared = 1

    @always
    def is_valid(self) -> bool:
        return min(self.digits, default=0) >= 0


@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("bug", ["none", "violation", "exception"])
def test_the_result_does_not_depend_on_the_processes(bug: str) -> None:
    def walk(**options: Any) -> dict[str, Any]:
        result = explore(Digits(bug=bug), walks=200, **OPTIONS, **options)
        assert result.states_accuracy == "lower bound"
        assert (result.verdict is Verdict.UNDECIDED) == (result.walks == 200) == (bug == "none")
        data = without_measurements(result)
        del data["request"], data["cost"]["cluster"]
        return data

    assert walk(workers=1) == walk(workers=3) == walk(cluster=Cluster(2))


def test_a_counterexample_from_another_process_is_a_run_of_the_model() -> None:
    model = Digits(bug="violation")
    result = explore(model, walks=10**15, workers=2, **OPTIONS)
    assert result.walks > FIRST_PART
    check_trace(model, result)


def test_the_account_counts_all_parts() -> None:
    result = explore(Digits(), walks=100, workers=2, **OPTIONS)
    assert result.actions == {"append": result.transitions}
    assert 500 < result.transitions <= 600  # some walks begin with the steps of earlier ones
    assert {one.unit: one.count for one in result.account.exercised}["transition"] == result.transitions
    plain = explore(Digits(), walks=100, workers=2, compile="off", **OPTIONS)
    assert sum(cost.direct_runs + cost.tracked_runs for cost in plain.profile) == plain.python_calls
    direct_runs = sum(cost.direct_runs for cost in plain.profile)
    assert sum(cost.compiled_runs for cost in result.profile) == direct_runs > 0


def test_the_omissions_of_the_audits_are_kept() -> None:
    log = []

    class Logging(Digits):
        def append(self) -> None:
            log.append(1)
            super().append()

    result = explore(Logging(), walks=40, workers=2, audit="none", **OPTIONS)
    assert result.states_accuracy == "lower bound"
    assert [omission.name for omission in result.account.left_out] == ["sampled-changes"]


def test_the_fallbacks_of_all_parts_are_counted() -> None:
    class Printing(Digits):
        def append(self) -> None:
            print(end="")
            super().append()

    profile = explore(Printing(), walks=100, workers=2, **OPTIONS).profile
    (cost,) = (cost for cost in profile if cost.name == "append")
    assert [fallback.runs for fallback in cost.fallbacks] == [cost.direct_runs]


def test_walks_that_revisit_their_states_stay_in_one_part() -> None:
    assert (
        explore(Digits(), walks=400, **OPTIONS | {"length": 1, "direct": "auto"}).states_accuracy == "exact"
    )


def test_an_error_of_the_model_has_its_traceback() -> None:
    with pytest.raises(ModelError, match="undeclared") as raised:
        explore(Digits(bug="misuse"), walks=10**15, workers=2, **OPTIONS)
    frames = [frame.name for frame in traceback.extract_tb(raised.tb)]
    assert {"_take_parts", "append"} <= set(frames)


def test_the_part_of_a_process_that_dies_is_repeated(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(walk_processes.WalkProcesses, "_take_part_in_child", lambda *_: os._exit(1))
    first, second = (explore(Digits(), walks=100, workers=workers, **OPTIONS) for workers in (1, 2))
    assert without_measurements(first) == without_measurements(second)


def test_ctrl_c_keeps_the_walks_of_unfinished_parts(monkeypatch: pytest.MonkeyPatch) -> None:
    reported = []

    def interrupt(counters: Any) -> None:
        if counters["walks"] > FIRST_PART:
            reported.append(counters["walks"])
            raise KeyboardInterrupt

    monkeypatch.setattr(walk_parts, "_divide", lambda *_: (range(n << 40, n + 1 << 40) for n in (1, 2)))
    monkeypatch.setattr(walk_processes, "_GRACE_SECONDS", 600)
    result = explore(Digits(), walks=10**15, workers=2, progress=interrupt, **OPTIONS)
    assert result.stop == "interrupted"
    assert result.walks >= reported[0]


def test_a_time_limit_ends_all_processes() -> None:
    result = explore(Digits(), walks=10**15, workers=2, time=0.3, **OPTIONS)
    assert (result.stop, result.verdict) == ("time", Verdict.UNDECIDED)


AT_A_PROMPT = """
import os
from dscheck import *
from dscheck.checker.search import walks

walks.MIN_DIRECT_RUNS = 1

class Digits(Model):
    digits = var(())
    @action
    def append(self):
        require(len(self.digits) < 9)
        self.digits = (*self.digits, choose(range(8)))

def report(counters):
    if counters["walks"] > 16:
        print("walking", flush=True)

explore(Digits, walks=10**15, direct="on", workers=2, memory=1 << 40, progress=report)
"""


def test_the_processes_of_a_model_from_a_prompt_end_with_their_parent() -> None:
    with subprocess.Popen([sys.executable, "-c", AT_A_PROMPT], stdout=subprocess.PIPE, text=True) as parent:
        assert parent.stdout is not None
        assert parent.stdout.readline() == "walking\n"
        parent.kill()
        parent.communicate(timeout=120)  # the pipe closes when the last process has ended
