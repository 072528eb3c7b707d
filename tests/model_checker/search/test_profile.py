"""The profile of a search: runs by method, the line to change, and where they are shown."""

from __future__ import annotations

import json
import linecache
from collections.abc import Mapping
from dataclasses import replace
from importlib import import_module
from itertools import count
from pathlib import Path
from typing import Any

import pytest

from dscheck import Model, Node, Result, action, always, eventually, explore, param, require, var
from dscheck.checker.rules import phases
from dscheck.checker.search.diagnostics import profile
from dscheck.cli.output.progress import format_search_progress
from dscheck.common.phases import Phase
from support.command import dscheck


class Worker(Node):
    jobs: int = var(0)


class Pool(Model):
    n: int = param(3)
    is_open: bool = var(True)
    log: list[int] = var([])

    def setup(self) -> None:
        self.workers = self.make(Worker, self.n, "w")

    def total(self) -> int:
        return sum(w.jobs for w in self.workers)

    @action
    def accept(self, w: Worker) -> None:
        require(w.jobs < 3)
        w.jobs += 1
        self.log.reverse()

    @always
    def bounded(self) -> bool:
        if not self.is_open:
            return False
        return self.total() <= 3 * self.n


def slow_down(result: Result, name: str) -> Result:
    """Return the result as if one method had taken most of the time."""
    costs = [replace(cost, seconds=2.4 if cost.name == name else 0.1) for cost in result.profile]
    costs.sort(key=lambda cost: -cost.seconds)
    return replace(result, seconds=3.2, python_seconds=3.0, profile=tuple(costs))


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["explicit", "symbolic"])
def test_profile_counts_runs_and_finds_the_line_that_reads_most(engine: str) -> None:
    result = explore(Pool(), engine=engine)  # type: ignore[arg-type]
    costs = {cost.name: cost for cost in result.profile}
    assert {name: cost.tracked_runs for name, cost in costs.items()} == {
        "accept": 12,
        "bounded": 64,
        "updates of log": 0,
    }
    assert "sum(w.jobs" in linecache.getline(costs["bounded"].file, costs["bounded"].line)
    assert [cost.seconds for cost in result.profile] == sorted(
        (c.seconds for c in costs.values()), reverse=True
    )
    assert 0 < sum(cost.seconds for cost in result.profile) <= result.seconds


def test_profile_counts_direct_runs() -> None:
    result = explore(Pool(), direct="on", compile="off")
    costs = {cost.name: cost for cost in result.profile}
    assert sum(cost.tracked_runs + cost.direct_runs for cost in result.profile) == result.python_calls
    assert costs["accept"].direct_runs > costs["accept"].tracked_runs
    assert 0 < costs["accept"].seconds <= result.python_seconds


def test_slowest_method_is_named_only_if_python_dominates() -> None:
    slow = slow_down(explore(Pool()), "bounded")
    rows = dict(slow.summary_rows())
    assert rows["slowest"] == f"bounded 80% at test_profile.py:{slow.profile[0].line}"
    assert rows["change"] == "return sum(w.jobs for w in self.workers)"
    assert "slowest" not in dict(replace(slow, seconds=7.0).summary_rows())
    rows = dict(slow_down(slow, "updates of log").summary_rows())
    assert (rows["slowest"], rows.get("change")) == ("updates of log 80%", None)


@pytest.mark.slow
def test_times_stay_out_of_the_text_and_the_json_unless_requested() -> None:
    plain, profiled = explore(Pool()), explore(Pool(), profile=True)
    assert "tracked runs" not in str(plain)
    assert "profile" not in plain.to_json()["cost"]
    assert "tracked runs" in str(profiled)
    assert [row["name"] for row in profiled.to_json()["cost"]["profile"]] == [
        c.name for c in profiled.profile
    ]


@pytest.mark.slow
def test_progress_line_names_the_slowest_method(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(profile, "_MIN_PYTHON_SECONDS", 0.0)
    lines = []

    class Endless(Model):
        count: int = var(0)

        @action
        def grind(self) -> None:
            self.count += 1 + 0 * sum(range(100_000))

    def stop_when_named(counters: Mapping[str, float]) -> None:
        assert all(isinstance(value, int | float) for value in counters.values())
        lines.append(format_search_progress(counters))
        if "slowest" in lines[-1]:
            raise KeyboardInterrupt

    explore(Endless(), progress=stop_when_named, states=100_000)
    assert "slowest: grind " in lines[-1]
    assert " at test_profile.py:" in lines[-1]


@pytest.mark.slow
def test_command_prints_the_table() -> None:
    lines = dscheck("explore", "two_phase_commit", "--profile").output.splitlines()
    start = next(index for index, line in enumerate(lines) if line.split()[:3] == ["method", "time", "share"])
    assert "two_phase_commit.py:" in lines[start + 1]


@pytest.mark.slow
def test_rows_of_the_command_add_up_to_its_cpu_time(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    clock = count(1000)
    for module in ("dscheck.common.phases", "dscheck.cli.commands.explore"):
        monkeypatch.setattr(import_module(module), "read_cpu_seconds", lambda: next(clock))
    output = dscheck("explore", "two_phase_commit", "--profile", "--json", tmp_path / "out.json").output
    table = [line.rsplit(maxsplit=6) for line in output.rpartition("serial  share\n")[2].splitlines()]
    rows = {name.strip(): float(seconds.replace(",", "")) for name, seconds, *_ in table}
    assert rows.pop("total") == sum(rows.values()) == next(clock) - 1
    assert rows[phases.START_UP] == 1000
    cost = json.loads((tmp_path / "out.json").read_text())["cost"]
    assert {row["phase"] for row in cost["phases"]} == set(rows)
    assert sum(row["cpu_seconds"] for row in cost["profile"]) == pytest.approx(rows[phases.METHODS])


@pytest.mark.slow
@pytest.mark.parametrize("workers", [1, 3])
def test_only_the_engine_has_parallel_time(workers: int) -> None:
    result = explore("two_phase_commit", nodes=6, symmetry="off", workers=workers, profile=True)
    rows = {row["phase"]: row for row in result.to_json()["cost"]["phases"]}
    assert 0 < result.parallel_phases[phases.ENGINE] < result.phases[phases.ENGINE]
    assert rows[phases.METHODS]["serial_seconds"] == rows[phases.METHODS]["cpu_seconds"]


@pytest.mark.slow
def test_walks_during_a_call_of_python_count_for_the_engine() -> None:
    result = explore("raft", walks=600, compile="off", workers=3, profile=True)
    assert result.parallel_phases[phases.METHODS] == 0
    assert 0 < result.parallel_phases[phases.ENGINE] < result.phases[phases.ENGINE]


class Overflowing(Pool):
    @always
    def is_small(self) -> bool:
        return self.total() < 2


class Filling(Pool):
    @eventually
    def is_busy(self) -> bool:
        return self.total() > 0


class Reordering(Model):
    cell: dict[str, int] = var({})

    @action
    def take_first(self) -> None:
        self.cell.update(a=0, b=0)
        self.cell[next(iter(self.cell))] = 1

    @action
    def move_to_end(self) -> None:
        self.cell["a"] = self.cell.pop("a", 0)
        self.cell.setdefault("b", 0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "options", "expected"),
    [
        (Pool, {}, [phases.SETUP, phases.ANALYSES, phases.ENGINE, phases.METHODS, phases.LINT]),
        (Pool, {"symmetry": "on"}, [phases.SYMMETRY]),
        (Pool, {"depth": 2}, [phases.WALKS]),
        (Pool, {"engine": "auto"}, [phases.ENGINE, phases.METHODS]),
        (Overflowing, {}, [phases.COUNTEREXAMPLE]),
        (Filling, {}, [phases.LIVENESS]),
        (Reordering, {}, [phases.DISCARDED]),
    ],
)
def test_each_kind_of_work_has_a_phase(
    model: type[Model], options: dict[str, Any], expected: list[str]
) -> None:
    assert set(expected) <= set(explore(model, **options).phases)


def test_audits_have_the_times_of_their_phases() -> None:
    result = explore(Pool())
    assert result.audit_seconds["hidden state"] == result.phases["audit of hidden state"]
    assert phases.DISCARDED not in result.phases


def test_progress_line_names_a_running_audit() -> None:
    numbers = {"depth": 1, "states": 2, "frontier": 0, "python_calls": 3, "seconds": 1.0}
    with Phase(phases.ORDERED_SEARCH), phases.auditing("proxies"):
        counters = profile.Counters(numbers)
    line = format_search_progress(profile.update_counters(counters, {"depth": 7}))
    assert line.startswith("the search with ordered keys:  depth 7")
    assert format_search_progress(profile.Counters(numbers)).startswith("depth 1")


def test_parameter_named_profile_stays_the_models(tmp_path: Path) -> None:
    file = tmp_path / "tuned.py"
    file.write_text(
        "from dscheck.checker.notation import *\n"
        "class Tuned(Model):\n"
        "    profile: int = param(1)\n"
        "    x: int = var(0)\n"
        "    @action\n"
        "    def step(self): self.x = min(self.x + 1, self.profile)\n"
    )
    output = dscheck("explore", file, "--profile", 4, "--dscheck-profile").output
    assert "5 states" in output
    assert "tracked runs" in output
