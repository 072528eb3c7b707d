"""Faults that a user's commands inject and heal. SQLite stands in for the system."""

from __future__ import annotations

import json
import signal
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from dscheck import DscheckError, Verdict, verify
from dscheck.recording.command_faults import CommandFault
from dscheck.recording.commands import run_commands
from dscheck.recording.nodes import RealNodes
from dscheck.recording.processes import wait_until
from dscheck.recording.run import Run
from dscheck.recording.systems.databases.sqlite import Sqlite
from dscheck.recording.workloads import load_workload_class
from faults.recording.conftest import TIMEOUT_SECONDS
from support.command import dscheck, popen

BRIEFLY = ("sqlite", "--for", "0.01s", "--clients", 1, "--rate", 500, "--into", "run", "--verify")
INJECT, HEAL = "touch injected-{node}", "touch healed-{node}"


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def record(name: str, inject: str, heal: str, *options: object) -> Any:
    fault = ("--fault-command", name, inject, heal, "--fault-duration", "0.05s")
    return dscheck("record", *BRIEFLY, *fault, *options)


def list_nodes(step: str) -> list[str]:
    return sorted(path.name.partition("-")[2] for path in Path().glob(f"{step}-*"))


@pytest.mark.slow
@pytest.mark.parametrize(("target", "count"), [("", 1), (":minority", 2), (":majority", 3), (":all", 5)])
def test_each_target_is_injected_and_healed(target: str, count: int) -> None:
    result = record(f"crash{target}", INJECT, HEAL, "--node-names", "a,b,c,d,e")
    assert (result.exit_code, "1 struck" in result.output) == (0, True), result.output
    assert len(list_nodes("injected")) == count
    assert list_nodes("healed") == list_nodes("injected")
    assert json.loads(Path("run/run.json").read_text())["faults"] == [f"crash{target}"]


@pytest.mark.slow
def test_failed_injection_is_reported_and_healed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PGPASSWORD", "zebra")
    result = record("crash", """sh -c 'echo "no $1 $2 $3"; exit 7' sh {node} zebra --password=quux""", HEAL)
    assert result.exit_code == 3, result.output
    assert "exited with status 7 on node 1: no 1 *** --password=***" in result.output
    assert "crash never took effect" in result.output
    assert list_nodes("healed") == ["1"]
    assert not any("quux" in path.read_text() for path in Path("run").iterdir())


def test_a_fault_is_not_injected_into_a_system_that_does_not_respond(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RealNodes, "is_ready_for", lambda *_: False)
    result = record("crash", INJECT, HEAL, "--recovery-timeout", "0.01s")
    assert list_nodes("injected") == []
    assert (result.exit_code, "crash was not injected" in result.output) == (3, True), result.output


@pytest.mark.slow
def test_failed_heal_ends_the_run_undecided() -> None:
    result = record("crash", INJECT, "false", "--for", "1h")
    assert (result.exit_code, "may still be in effect" in result.output) == (3, True), result.output


@pytest.mark.slow
@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_signal_waits_for_the_injection_and_heals(number: signal.Signals) -> None:
    inject = "sh -c 'touch started; until test -e signalled; do sleep 0.02; done; touch injected'"
    fault = ("--fault-command", "crash", inject, "mv injected healed", "--fault-duration", "1h")
    with popen("record", *BRIEFLY, *fault) as process:
        assert wait_until(Path("started").exists, TIMEOUT_SECONDS)
        process.send_signal(number)
        Path("signalled").touch()
        process.communicate()
    assert (process.returncode, Path("healed").exists()) == (3, True)


def test_command_that_hangs_or_cannot_start_fails() -> None:
    hung, missing = run_commands([["sleep", "1000"], ["./missing"]], 0)
    assert hung.problem.startswith("did not end within 0 s")
    assert missing.problem.startswith("could not start")


@pytest.mark.sampled(7)
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("crash:first", INJECT, HEAL), "cannot be the name of a fault"),
        (("crash:all", "true", "true"), "needs {node}"),
        (("crash", "true", HEAL), "inject command needs it too"),
        (("crash", "true && true", HEAL), "unquoted &"),
        (("crash", "env bash -ec 'echo {node}'", HEAL), "within a shell's script"),
        (("crash", "echo 'a", HEAL), "no closing quotation"),
        (("crash", INJECT, ""), "heal command of crash is empty"),
        (("crash", INJECT, "./missing"), "heal command of crash cannot run"),
        (("crash", INJECT, HEAL, "--node-names", "a,-b"), "'-b' cannot be the name"),
        (("crash", INJECT, HEAL, "--node-names", "a;b"), "'a;b' cannot be the name"),
        (("crash", INJECT, HEAL, "--node-names", "a,a"), "without repetitions"),
        (("crash:leader", INJECT, HEAL, "--node-names", "a,b"), "one name for each node"),
        (("crash:minority", INJECT, HEAL), "at least three"),
        (("crash", INJECT, HEAL, "--plan", "missing"), "cannot read missing"),
        (("kill", INJECT, HEAL, "--fault", "kill"), "two faults have the name"),
    ],
)
def test_bad_fault_is_refused_before_any_command_runs(arguments: tuple[str, ...], message: str) -> None:
    result = record(*arguments)
    assert (result.exit_code, message in result.output) == (4, True), result.output
    assert not list(Path().iterdir())


@pytest.mark.parametrize("target", ["leader", "minority", "majority", "all"])
def test_too_few_names_are_refused(target: str) -> None:
    system = SimpleNamespace(schema_name="", network=SimpleNamespace(hosts=range(5)))
    with pytest.raises(DscheckError, match="3 names for 5 nodes"):
        CommandFault(f"crash:{target}", INJECT, HEAL, nodes=["a", "b", "c"]).check(system)


def test_a_subclass_may_override_strike() -> None:
    results = []

    class Logged(CommandFault):
        def strike(self, *arguments):
            results.append(super().strike(*arguments))
            return results[-1]

    faults = (Logged("crash", INJECT, HEAL, seconds=0),)
    workload = load_workload_class("read-your-writes")(2)
    history = Run(database=Sqlite, workload=workload, faults=faults, seconds=0, clients=1).record(Path("run"))
    assert (results, list_nodes("healed"), verify(history).verdict) == ([True], ["1"], Verdict.HOLDS)
