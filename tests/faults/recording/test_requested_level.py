"""`record --verify` decides by the level that the run requested."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path
from xml.etree import ElementTree

import pytest

from dscheck import Verdict
from dscheck.recording.systems import load_system_class
from dscheck.simulation.verdict import recorded_check
from dscheck.simulation.verdict.recorded_check import check_run
from history_checker.consistency.builders import build_sequential
from support.command import dscheck
from support.fast_clock import speed_up_clock

SYSTEM = """
from dscheck.recording.systems.databases import sqlite
class Mine(sqlite.Sqlite):
    name = "mine"
    levels = {"read-committed": "BEGIN IMMEDIATE", "fast": "BEGIN IMMEDIATE"}
    consistency_names = %r
"""
BRIEFLY = ("--clients", 1, "--for", "0.01s", "--into", "run")
STALE_SET = [("add", 0, None), ("add", 1, None), ("read", None, []), ("read", None, [1])]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def write_history(calls: list[tuple[str, object, object]]) -> Path:
    """Write consecutive calls, each by a process of its own."""
    rows = (
        {"process": n, "f": f, "argument": argument, "result": result, "call": 2 * n, "return": 2 * n + 1}
        for n, (f, argument, result) in enumerate(calls)
    )
    (file := Path("history.jsonl")).write_text("".join(f"{json.dumps(row)}\n" for row in rows))
    return file


def test_a_level_outside_the_default_results_is_checked() -> None:
    etcd = load_system_class("etcd")
    result = check_run(write_history(STALE_SET), etcd, "serializable")
    assert result.sentence() == "history.jsonl is consistent-prefix"
    assert result.level_result("linearizable").verdict is Verdict.VIOLATED
    assert check_run(write_history(STALE_SET), etcd, "linearizable").verdict is Verdict.VIOLATED
    forked = [("add", 1, None), ("add", 2, None), ("read", None, [1]), ("read", None, [2])]
    result = check_run(write_history(forked), etcd, "serializable")
    assert result.sentence() == "history.jsonl is not consistent-prefix"


def test_a_slow_machine_checks_the_same_levels() -> None:
    def check() -> dict[str, Verdict]:
        result = check_run(write_history(STALE_SET), load_system_class("etcd"), "serializable")
        return {entry.level: entry.verdict for entry in result.level_results}

    expected = check()
    with speed_up_clock(10**6):
        assert check() == expected


def test_a_check_that_reaches_the_default_limit_says_so() -> None:
    file = write_history([("write", 1, None), ("read", None, None), ("read", None, 1)])
    result = check_run(file, load_system_class("etcd"), "linearizable", "causal-consistency", work=0)
    assert result.verdict is Verdict.UNDECIDED
    assert "of work was reached: raise --time" in result.remarks[-1]


def test_postgres_replicas_are_checked_for_snapshot_isolation() -> None:
    write, stale, fresh = [["append", 0, 1]], [["r", 0, []]], [["r", 0, [1]]]
    file = write_history([("txn", steps, steps) for steps in (write, stale, fresh)])
    result = check_run(file, load_system_class("postgres-replica"), "asynchronous")
    assert result.sentence() == "history.jsonl is snapshot-isolation"


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("system", "level", "calls", "reason"),
    [
        ("postgres", "serializable", STALE_SET, "serializable does not apply to this set history"),
        ("etcd", "serializable", [("acquire", None, None)] * 2, "consistent-prefix does not apply"),
        ("redis", "replica", STALE_SET, "redis declares no consistency level for its mode 'replica'"),
        ("redis", "primary", STALE_SET, "no consistency level for its default mode 'primary'"),
    ],
)
def test_a_substitute_level_is_explained(system: str, level: str, calls: list, reason: str) -> None:
    result = check_run(write_history(calls), load_system_class(system), level)
    assert result.sentence() == "history.jsonl is not linearizable"
    assert reason in str(result)
    assert "checked linearizable instead" in str(result)


@pytest.mark.slow
@pytest.mark.parametrize(("level", "checked"), [("read-committed",) * 2, ("fast", "snapshot-isolation")])
def test_levels_of_a_user_system(level: str, checked: str, require_steps) -> None:
    require_steps(30)
    Path("mine.py").write_text(SYSTEM % {"fast": "si"})
    completed = dscheck("record", "./mine.py", "--isolation", level, *BRIEFLY, "--junit", "out.xml")
    assert (completed.exit_code, f"history.jsonl is {checked}\n" in completed.output) == (0, True)
    [case] = ElementTree.parse("out.xml").getroot()
    assert (case.get("name"), [child.tag for child in case]) == (checked, ["system-out"])


@pytest.mark.parametrize(
    ("names", "typo", "fix"),
    [({"fast": "serialisble"}, "'serialisble'", "serializable"), ({"fsat": "si"}, "'fsat'", "fast")],
)
def test_a_typo_in_consistency_names_is_rejected_before_the_run(names: dict, typo: str, fix: str) -> None:
    Path("mine.py").write_text(SYSTEM % names)
    completed = dscheck("record", "./mine.py", *BRIEFLY, "--verify")
    assert completed.exit_code == 4
    assert all(text in completed.output for text in ("consistency_names", typo, fix)), completed.output
    assert not Path("run").exists()


@pytest.mark.slow
def test_junit_does_not_replace_a_foreign_file() -> None:
    Path("notes.xml").write_text("<notes/>")
    assert "is not junit output" in dscheck("record", "sqlite", *BRIEFLY, "--junit", "notes.xml").output
    assert not Path("run").exists()


def test_levels_that_were_not_requested_have_a_limit_of_their_own(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(recorded_check, "_SIDE_SECONDS", 0)
    monkeypatch.setattr(recorded_check, "_SIDE_SECONDS_PER_OPERATION", 0)
    etcd, file = load_system_class("etcd"), write_history(STALE_SET)
    assert check_run(file, etcd, "serializable").sentence() == "history.jsonl is consistent-prefix"
    assert check_run(file, etcd, "linearizable").verdict is Verdict.VIOLATED
    assert check_run(file, load_system_class("postgres"), "serializable").verdict is Verdict.VIOLATED


@pytest.mark.slow
def test_a_level_that_was_not_promised_is_named_if_it_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recorded_check, "_SIDE_SECONDS", 0)
    monkeypatch.setattr(recorded_check, "_SIDE_SECONDS_PER_OPERATION", 0)
    Path("mine.py").write_text(SYSTEM % {"fast": "read-your-writes"})
    system = load_system_class("mine.py:Mine")
    steps = []
    for client in range(2000):  # repeated values need a search
        steps += [(client, "write", client % 3, None), (client, "read", None, client % 3)]
    history = build_sequential(*steps, (0, "read", None, 1999 % 3))
    result = check_run(history, system, "fast")
    assert result.sentence().endswith("is read-your-writes (linearizable was given up)")
    assert replace(result.account, strict=True).doubts == ()
    assert check_run(history, system, "fast", "read-your-writes").given_up_levels == ()


@pytest.mark.slow
def test_the_time_limit_leaves_the_run_undecided() -> None:
    completed = dscheck("record", "sqlite", *BRIEFLY, "--verify", "--time", "0.000001s")
    assert (completed.exit_code, "raise --time" in completed.output) == (3, True), completed.output


@pytest.mark.slow
def test_a_recorded_history_declares_its_final_reads_complete() -> None:
    dscheck("record", "sqlite", *BRIEFLY)
    lines = Path("run/history.jsonl").read_text().splitlines(keepends=True)
    end = next(index for index, line in enumerate(lines) if '"final":true' in line)
    Path("run/history.jsonl").write_text("".join(lines[: end + 1]))
    completed = dscheck("verify", "run", "--consistency", "read-committed")
    assert (completed.exit_code, "but no final read" in completed.output) == (3, True), completed.output


@pytest.mark.slow
def test_a_violation_names_the_mode_of_the_system(monkeypatch: pytest.MonkeyPatch) -> None:
    stale = write_history(STALE_SET)
    monkeypatch.setattr(recorded_check, "check_run", lambda _, *others: check_run(stale, *others))
    output = dscheck(
        "record", "sqlite", *BRIEFLY, "--isolation", "deferred", "--consistency", "linearizable"
    ).output
    assert output.endswith(
        " ran in the mode deferred\n"
        "to run the same workload again: dscheck replay run --consistency linearizable\n"
    )
