"""What the report of a simulation selects from a long plan or log, and how it words its limits."""

from __future__ import annotations

import re
import sys
from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from dscheck import Simulation, simulate, verify
from dscheck.common.limits import Budget
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.search import tally, trial
from dscheck.simulation.search.result import build_result, render_junit
from dscheck.simulation.search.starting import quote_lines
from dscheck.simulation.verdict.checking import RunCheck, conclude_check
from faults.simulation.fake_machines import Echo, FakeHost, Json
from history_checker.consistency.builders import build_sequential


class Exits(Echo):
    def on_echo(self, message: Json) -> None:
        self.machine.caveats.outside_files.add("/users/ann/.cache")
        self.machine.caveats.withheld.update(["rseq", "a route to 192.0.2.1", "a route to 192.0.2.53"])
        self.machine.exit_status = 1


class StaysDown(Echo):
    def on_echo(self, message: Json) -> None:
        if len(self.machine.programs) == 1:
            super().on_echo(message)
        else:
            self.machine.log += b"waiting for a lock\n"
            self.send(message["src"], "error", code=11, in_reply_to=message["body"]["msg_id"])


@pytest.fixture(autouse=True)
def fake_host(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trial, "SupervisedHost", lambda program: FakeHost(globals()[program.command[-1]]))


def run(program: type[Echo], **options: Any) -> Simulation:
    defaults = {"workers": 1, "seconds": 1, "rate": 5, "runs": 1, "shrink": 0}
    return simulate("echo", [sys.executable, program.__name__], **defaults | options)


@pytest.mark.parametrize(
    ("seed", "end"), [(0, ")"), (12, "; runs before 12 are executed only because later ones vary them)")]
)
def test_unfinished_run_is_explained_and_its_time_is_counted(
    seed: int, end: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    def cut_off(runner: trial.Runner, plan: Plan, budget: Budget) -> None:
        raise trial.RunCutOff(3 * SECOND)

    monkeypatch.setattr(trial.Runner, "attempt", cut_off)
    result = run(Echo, seed=seed)
    assert f"ended run 0 after 3.0 s of simulated time{end}" in str(result)
    assert "3.0 s simulated in" in str(result)


@pytest.mark.parametrize(
    ("cause", "dump"),
    [
        ("java.io.EOFException", "\tat Log.onError: read(Log.java:7)"),
        ("Segmentation fault", "  rax      0x7e01a0           8257952"),
        ("panic: index out of range", "main.onError(0x1)\n\t/src/main.go:7"),
    ],
)
def test_log_excerpt_has_the_cause_of_a_dump(cause: str, dump: str) -> None:
    log = ["OldError: harmless", *["ready"] * 30, cause, *[dump] * 40, "bye"]
    excerpt = quote_lines("\n".join(log).encode())
    assert (excerpt[1], excerpt[-1], len(excerpt)) == (f"  log: {cause}", "  log: bye", 21)
    assert excerpt[10].endswith("lines not shown")


def test_log_excerpt_has_no_old_error_and_no_colours() -> None:
    log = b"OldError: harmless\n" + b"\x1b[1;32mready\x1b[0m\nidle\n" * 15
    assert quote_lines(log) == ["  log: ready", "  log: idle"] * 10


def test_log_excerpt_has_a_fatal_error_that_a_long_shutdown_follows() -> None:
    log = b"FATAL: no disk\n" + b"error: cannot flush\nclosing\n" * 15
    assert quote_lines(log)[0] == "  log: FATAL: no disk"


def test_log_excerpt_counts_equal_lines() -> None:
    assert quote_lines(b"cause\n" + b"retrying\n" * 30) == ["  log: cause", "  log: retrying (30 times)"]


@pytest.mark.slow
def test_steps_before_the_failure_are_shown_and_gaps_are_in_place() -> None:
    result = run(Exits)
    struck = FaultStep(0, "kill", 1, ("n0",))
    idle = [FaultStep(time * MILLISECOND, "drop", 1, ("n0",)) for time in range(1, 31)]
    steps = (struck, *idle, CallStep(SECOND, "n0", 0), CallStep(9 * SECOND, "n0", 1))
    failed = replace(
        result.failure.run,
        plan=Plan(0, steps),
        step_descriptions=["kill", *["drop"] * 30, "call", "unreached"],
        struck_steps=frozenset([struck]),
        start_time=SECOND,
        simulated_time=2 * SECOND,
    )
    report = str(replace(result, _example=replace(result._example, run=failed)))
    rows = re.findall(r"(?m)^ +(?:[\d.]+ s +(\w+)$|(\d+) steps? not shown)", report)
    assert list(map("".join, rows)) == ["kill", "21", *["drop"] * 9, "call", "1"]


@pytest.mark.slow
def test_run_knows_which_faults_struck() -> None:
    example = run(Echo, faults=["kill"], seconds=3, seed=1)._example.run
    assert len(example.struck_steps) == sum(fault.has_struck for fault in example.faults) > 0
    assert example.struck_steps <= set(example.plan.steps)


@pytest.mark.slow
def test_write_outside_of_the_nodes_folders_has_a_remedy() -> None:
    assert "make it write to its working directory" in str(run(Exits))


@pytest.mark.slow
def test_name_server_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "resolv.conf").write_text("nameserver 192.0.2.53\n", "utf-8")
    monkeypatch.setattr(tally, "_RESOLVER_FILE", tmp_path / "resolv.conf")
    expected = (
        "addresses outside the simulation are unreachable: "
        "192.0.2.1, 192.0.2.53 (the name server, so DNS lookups fail)"
    )
    assert expected in str(run(Exits))


def test_doubt_about_a_failure_comes_first_and_usual_absences_are_details() -> None:
    result = run(Exits)
    assert str(result).splitlines()[2].split()[:5] == ["doubt", "the", "program", "tried", "to"]
    assert "rseq" not in str(result)
    assert any("does not offer rseq" in line.text for line in result.lines(verbose=True))
    assert "rseq" in result.to_json()["caveats"]["withheld"]


def test_node_that_does_not_recover_is_named_with_its_log() -> None:
    result = run(StaysDown, nodes=1, faults=["kill"], seconds=2, seed=1, recovery_timeout=1)
    report = str(result)
    headline, remedy, log, faults, *_ = report.split("\n\n")
    assert report.count(headline.partition(": ")[2]) == 1
    assert "raise recovery_timeout" in remedy
    assert log.startswith("  n0 at the end of run 1:\n    log: waiting for a lock (")
    assert "kill n0" in faults
    assert "echo" not in faults


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "ok", "unknown", "is_doubt"),
    [
        ("write", 3, 40, True),
        ("enqueue", 3, 40, True),
        ("txn", 3, 40, True),
        ("write", 3, 1, False),
        ("write", 30, 400, False),
        ("dequeue", 3, 40, False),
    ],
)
def test_few_acknowledged_writes_are_a_doubt(function: str, ok: int, unknown: int, is_doubt: bool) -> None:
    summary = tally.Summary(seed=0, status="passed")
    summary.statistics.outcomes.update({function: Counter(ok=ok, unknown=unknown), "read": Counter(ok=50)})
    runs = tally.Tally()
    runs.add(summary)
    with trial.open_runner(run(Echo, rate=1)._setup) as runner:
        assert ("few-writes" in [doubt.name for doubt in runs.build_account(runner).doubts]) == is_doubt


@pytest.mark.slow
def test_a_level_that_a_run_gave_up_is_in_the_headline_json_and_junit() -> None:
    runs = tally.Tally()
    runs.add(tally.Summary(seed=0, status="passed", given_up_levels=("linearizable",)))
    with trial.open_runner(run(Echo, rate=1)._setup) as runner:
        result = build_result(runner, runs, None, seconds=0)
    assert result.sentence() == "no violation in 1 run (linearizable was given up)"
    assert result.to_json()["given_up"] == ["linearizable"]
    assert '<skipped message="linearizable was given up"' in render_junit(result)


@pytest.mark.slow
def test_shrinking_follows_the_anomaly_that_the_requested_level_forbids() -> None:
    def check(*calls: tuple[str, int | None]) -> RunCheck:
        history = build_sequential(
            *(
                ("c1", name, value, None) if name == "enqueue" else ("c1", name, None, value)
                for name, value in calls
            )
        )
        levels = ["at-most-once", "at-least-once"]
        result = verify(history, model="unordered-queue", consistency=levels)
        return conclude_check(passed, replace(result, requested_levels=("at-least-once",)))

    passed = run(Echo, rate=1)._example.run
    duplicate = [("enqueue", 1), ("dequeue", 1), ("dequeue", 1)]
    lost, phantom = [("enqueue", 2), ("dequeue", None)], [("dequeue", 3), ("dequeue", None)]
    assert check(*duplicate, *lost).is_same_violation(check(*lost))
    assert not check(*duplicate, *lost).is_same_violation(check(*duplicate, *phantom))


@pytest.mark.slow
def test_progress_shows_no_shrinking_if_that_is_off() -> None:
    calls: list[Any] = []
    assert run(Exits, progress=calls.append).failure
    assert {name for counters in calls for name in counters} == {"runs", "seconds"}


class ForgetsIds(Echo):
    count = 0

    def on_generate(self, message: Json) -> None:
        self.count += 1
        self.send(message["src"], "generate_ok", id=self.count, in_reply_to=message["body"]["msg_id"])


@pytest.mark.slow
def test_report_has_the_recovery_call_and_the_files_of_a_killed_node(tmp_path: Path) -> None:
    options: dict[str, Any] = {"workers": 1, "nodes": 1, "seconds": 2, "rate": 5, "runs": 3, "shrink": 20}
    result = simulate("unique-ids", [sys.executable, "ForgetsIds"], faults=["kill"], **options)
    assert re.search(r"its own calls\n +[\d.]+ s  c\d+ \(line \d+\): generate returned 1\n", str(result))
    assert result._example
    saved = replace(result._example.run, files={"n0": {"ids": b"1", "unsaved": b""}})
    (tmp_path / "n0").mkdir()
    (tmp_path / "n0" / "ids").touch()
    report = str(replace(result, folder=tmp_path, _example=replace(result._example, run=saved)))
    assert f"{tmp_path / 'n0'} has what n0 left at the end of the run: ids\n" in report
