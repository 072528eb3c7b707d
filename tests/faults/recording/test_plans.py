"""A recorded run saves its plan, and can be run again from it."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from dscheck import Verdict, read, verify
from dscheck.recording.plan_file import read_plan
from dscheck.recording.run import Run
from dscheck.recording.workloads import load_workload_class
from faults.recording.conftest import TIMEOUT_SECONDS
from faults.recording.test_recovery import build_system
from support.command import dscheck

LOAD = ("--workload", "read-your-writes", "--for", "0.01s", "--clients", 1, "--keys", 3, "--seed", 7)
CRASH = (
    "--fault-command",
    "crash:minority",
    "true {node} --password=zebra",
    "true",
    "--node-names",
    "a,b,c,d,e",
)


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("plans") / "run"
    assert (
        dscheck(
            "record",
            "sqlite",
            *LOAD,
            *CRASH,
            "--fault-duration",
            "0.01s",
            "--setting",
            "synchronous=off",
            "--into",
            folder,
        ).exit_code
        == 0
    )
    return folder


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def list_faults(folder: Path) -> list[tuple[str, int, tuple[str, ...]]]:
    return [(step.fault, step.duration, step.nodes) for step in read_plan(folder).plan.steps]


@pytest.mark.slow
def test_a_plan_supplies_the_faults_and_the_options_that_are_not_given(saved: Path) -> None:
    changes = ("--keys", 5, "--seed", 8, "--setting", "cache_size=100")
    completed = dscheck("record", "sqlite", "--plan", saved, *CRASH[:-2], *changes, "--into", "again")
    assert completed.exit_code == 0, completed.output
    assert list_faults(Path("again")) == list_faults(saved) != []
    first, second = (json.loads((folder / "run.json").read_text()) for folder in (saved, Path("again")))
    assert {name for name in first if first[name] != second[name]} - {"account"} == {
        "keys",
        "seed",
        "server_settings",
    }
    assert second["server_settings"] == {"synchronous": "off", "cache_size": "100"}
    assert "zebra" not in (saved / "plan.json").read_text()


def test_replay_names_the_command_that_a_plan_lacks(saved: Path) -> None:
    completed = dscheck("replay", saved)
    assert completed.exit_code == 4
    assert "--fault-command crash:minority INJECT HEAL" in completed.output


@pytest.mark.sampled(5)
@pytest.mark.parametrize(
    ("old", "new", "options", "message"),
    [
        ("", "", (), "add `--fault-command crash:minority INJECT HEAL`"),
        ("", "", (*CRASH, "--fault", "kill"), "remove --fault"),
        ("", "", (*CRASH, "--fault-command", "other", "true", "true"), "no step of the fault other"),
        ("", "", (*CRASH[:-1], "x,y,z"), "there is no node"),
        ('"healthy"', '"time"', CRASH, 'with the trigger "healthy"'),
        ('"fault": "crash:minority"', '"fault": "flood"', (), "has no fault 'flood'"),
        ('"clients": 1', '"clients": 0', CRASH, "invalid clients"),
        ('"seconds": 0.01', '"seconds": -1', CRASH, "invalid seconds"),
        ('"clients": 1', '"clients": "1"', CRASH, "is damaged"),
        ("recording-plan/1", "recording-plan/2", CRASH, "upgrade dscheck"),
        ("recording-plan/1", "plan/1", CRASH, "is not the plan of a recorded run"),
    ],
)
def test_a_plan_that_does_not_fit_is_refused(saved: Path, old: str, new: str, options, message: str) -> None:
    Path("plan.json").write_text((saved / "plan.json").read_text().replace(old, new))
    completed = dscheck("record", "sqlite", "--plan", "plan.json", *options)
    assert (completed.exit_code in (2, 4), message in completed.output) == (True, True), completed.output


@pytest.mark.slow
def test_a_replay_that_passes_is_undecided() -> None:
    assert dscheck("record", "sqlite", *LOAD, "--into", "run").exit_code == 0
    completed = dscheck("replay", "run", "--into", "again")
    assert (completed.exit_code, "is linearizable" in completed.output) == (3, True), completed.output
    Path("run/plan.json").unlink()
    assert "an earlier release saved none" in dscheck("replay", "run").output


@pytest.mark.exhaustive
def test_a_plan_loses_the_same_writes_again(require_steps, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", TIMEOUT_SECONDS)
    monkeypatch.setattr("dscheck.recording.faults._SINGLE_NODE_FAULT_SECONDS", 0)
    require_steps(30)
    options = {"database": build_system("leader"), "seconds": 0, "faults": ("pause", "kill")}
    Run(workload=load_workload_class("set")(2), **options).record(Path("run"))
    plan = read_plan(Path("run")).plan
    history = Run(workload=load_workload_class("set")(2), plan=plan, **options).record(Path("again"))
    assert [event.name for event in read(history).events] == ["pause", "kill"]
    assert verify(history).verdict is Verdict.VIOLATED
