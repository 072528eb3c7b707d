"""Methods of a user's system as steps of the plan, simulated and in real time."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from shutil import rmtree
from tempfile import NamedTemporaryFile
from time import monotonic
from typing import Any

import pytest

from dscheck import DscheckError, Simulation, Verdict, simulate_system, verify
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan
from dscheck.recording import Run, Server, sleep, step
from dscheck.recording.systems.steps import list_steps
from dscheck.recording.workloads.objects import Elements
from dscheck.simulation.drawing.styles import draw_rules
from dscheck.simulation.search.trial import Trial
from dscheck.simulation.servers.setup import ServerSetup, SystemWorkloadFactory
from dscheck.simulation.servers.system import SimulatedSystem
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Run as SimulatedRun
from dscheck.simulation.verdict.checking import conclude_check
from faults.simulation import stepping_system
from faults.simulation.stepping_system import Stepping
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")
STEPS = ("snapshot", "move", "upgrade")
Action = Callable[[Stepping, int], object]


def with_step(action: Action) -> type[Stepping]:
    class Acting(Stepping):
        @step
        def act(self, node: int) -> None:
            action(self, node)

    return Acting


def simulate(system: type[Stepping], *faults: str, **options: Any) -> Simulation:
    defaults = {"nodes": 2, "runs": 1, "seconds": 1, "rate": 10, "shrink": 0, "workers": 1}
    return simulate_system(system, faults=faults, **defaults | options)


def execute(system: type[Stepping], *faults: tuple[int, str, int, str]) -> SimulatedRun:
    """Run faults, each with its time and duration in milliseconds, after one call."""
    steps = [
        FaultStep(time * MILLISECOND, name, ms * MILLISECOND, (node,)) for time, name, ms, node in faults
    ]
    settings = Settings(
        nodes=2, duration=SECOND, faults=tuple({step.fault for step in steps}), own_steps=(*STEPS, "act")
    )
    workload = SystemWorkloadFactory("set", options={"keys": 3, "skew": 0.0, "longest": 4})
    setup = ServerSetup.create(SimulatedSystem(system), workload, settings, ())
    host, _ = setup.create_host()
    try:
        return setup.execute(host, Plan(0, (CallStep(0, "n0", 0), *steps)), monotonic() + 600)
    finally:
        host.close()


def record(system: type[Stepping], folder: Path, *faults: str, **options: Any) -> Any:
    """Run one round of the faults on node 1 in real time, and return the result of the check."""
    plan = Plan(0, tuple(FaultStep(0, fault, 0, ("node 1",), "healthy") for fault in faults))
    run = Run(
        database=system,
        workload=Elements(3),
        nodes=2,
        seconds=0.05,
        clients=2,
        rate=200,
        faults=faults,
        plan=plan,
    )
    return verify(
        replace(run, **options).record(folder / "run", raise_on_violation=False), accept=["few-writes"]
    )


def test_steps_are_inherited_and_must_be_plain_methods_of_a_node() -> None:
    assert list_steps(type("Child", (Stepping,), {"move": lambda *_: None})) == sorted(STEPS)

    async def later(self: Stepping, node: int) -> None: ...

    with pytest.raises(DscheckError, match="without `async`"):
        step(later)
    with pytest.raises(DscheckError, match="gets the index of a node"):
        step(lambda self: None)  # type: ignore[type-var]
    with pytest.raises(DscheckError, match="the step pause of stepping is named like a fault"):
        simulate(type("Pausing", (Stepping,), {"pause": step(lambda self, node: None)}))


@pytest.mark.sampled(3)
@pytest.mark.parametrize("mode", [(), ("--simulate",)])
@pytest.mark.parametrize(("fault", "advice"), [("snapshto", "snapshot"), ("insist", "mark it with @step")])
def test_unknown_fault_is_a_usage_error(mode: tuple[str, ...], fault: str, advice: str) -> None:
    result = dscheck("record", stepping_system.__file__, "--fault", fault, *mode)
    assert (result.exit_code, advice in result.stderr) == (2, True), result.stderr


def test_only_settings_with_steps_store_and_draw_them() -> None:
    plain = Settings(faults=("kill",))
    stepping = replace(plain, faults=("kill", "move"), own_steps=("move",))
    assert "own_steps" not in plain.to_json()
    assert Settings.from_json(stepping.to_json()) == stepping
    drawn = [
        {action.fault for rule in draw_rules(stepping, seed) for action in rule.actions} for seed in range(20)
    ]
    assert ("move" in drawn[0], sum("move" in faults for faults in drawn) > 10) == (True, True)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize("name", STEPS)
def test_bug_is_shrunk_to_its_step_and_replayed(name: str, tmp_path: Path) -> None:
    folder = tmp_path / "run"
    options = {"server_settings": {"bug": name}, "runs": 4, "shrink": 30, "into": folder}
    result = simulate(Stepping, name, "pause", **options)
    assert result.failure
    assert [step.fault for step in result.failure.plan.steps if isinstance(step, FaultStep)] == [name]
    assert f"{name}: without it, the run passes" in str(result)
    assert "it repeated exactly" in dscheck("replay", str(folder)).stdout
    assert f"{name}: n0" in (folder / "page.html").read_text("utf-8")
    assert f'"{name}"' in (folder / "history.jsonl").read_text("utf-8").partition("\n")[2]


@pytest.mark.exhaustive
@supervised
def test_correct_twin_holds_under_all_steps_and_faults() -> None:
    faults = ("snapshot:leader", "move", "upgrade:all", "kill", "power", "pause", "disk-error")
    result = simulate(Stepping, *faults, runs=8, seconds=2)
    assert (result.verdict, result.differing) == (Verdict.HOLDS, ()), str(result)


@pytest.mark.slow
@supervised
def test_upgrade_is_graceful_waits_for_a_fault_and_outlasts_later_crashes() -> None:
    run = execute(
        Stepping,
        (10, "kill", 200, "n0"),
        (20, "upgrade", 0, "n0"),
        (30, "snapshot", 0, "n0"),
        (600, "power", 10, "n0"),
        (610, "power", 10, "n1"),
        (900, "upgrade", 0, "n0"),
    )
    versions = ["version 1", "version 2", "version 2", "shutting down", "version 2"]
    assert (run.logs["n0"].decode().splitlines(), run.logs["n1"]) == (versions, b"")
    kill, upgrade, *_ = run.faults
    assert (upgrade.has_struck, upgrade.end > kill.end) == (True, True)
    assert "snapshot n0 (skipped, since another step was running)" in run.step_descriptions
    assert (run.failure, run.account.untested, run.account.left_out) == (None, (), ())


@pytest.mark.slow
@supervised
def test_node_that_a_step_stops_stays_down_after_a_fault_and_is_not_read() -> None:
    system = with_step(lambda system, node: system.servers[node].kill())
    run = execute(system, (10, "kill", 50, "n0"), (20, "act", 0, "n0"))
    assert (run.logs["n0"], run.failure) == (b"version 1\n", None)
    assert "no node was running at the end of the run" in [doubt.reason for doubt in run.account.untested]


def refuse(system: Stepping, node: int) -> None:
    raise ConnectionResetError("not now")


def hang(system: Stepping, node: int) -> None:
    for _ in range(100):
        sleep(1)


def wait_in_vain(system: Stepping, node: int) -> None:
    system.servers[0].wait_until(lambda: False, "the snapshot")


def break_node(system: Stepping, node: int) -> None:
    system.servers[0].kill()
    system.servers[0].set_command(system.command(0, "broken"))
    system.restart([0])


def replace_server(system: Stepping, node: int) -> None:
    """End the server by a request, and put another in its place."""
    system.servers[0].expect_exit()
    with pytest.raises((OSError, ValueError)):
        system.request(0, "exit")
    system.servers[0].stop()
    system.servers[0] = Server(
        system.command(0, "2"), system.folder / "new.log", host=system.network.hosts[0]
    )
    system.restart([0])
    assert system.request(0, "version") == "2"


OUTCOMES = [
    (refuse, Verdict.UNDECIDED, "the step act never succeeded (last error: not now)"),
    (hang, Verdict.UNDECIDED, "did not finish: it was still running after"),
    (wait_in_vain, Verdict.UNDECIDED, "for the snapshot"),
    (break_node, Verdict.VIOLATED, "exited with status 1"),
    (replace_server, Verdict.HOLDS, "act fault"),
]


@pytest.mark.slow
@pytest.mark.sampled(ci=6)
@supervised
@pytest.mark.parametrize(("action", "verdict", "text"), OUTCOMES)
def test_outcome_of_a_simulated_step(action: Action, verdict: Verdict, text: str) -> None:
    result = simulate(with_step(action), "act", start_timeout=2, recovery_timeout=2)
    report = "\n".join(line.text for line in result.lines(verbose=True))
    assert (result.verdict, text in report) == (verdict, True), report


@pytest.mark.exhaustive
@pytest.mark.parametrize(("action", "verdict", "text"), OUTCOMES)
def test_outcome_of_a_real_step(action: Action, verdict: Verdict, text: str, tmp_path: Path) -> None:
    seconds = 3 if action in (hang, wait_in_vain) else 60
    result = record(with_step(action), tmp_path, "act", start_timeout=seconds, recovery_timeout=seconds)
    assert (result.verdict, text in str(result)) == (verdict, True), str(result)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@supervised
@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda *_: 1 // 0, "the step act failed: .*ZeroDivisionError"),
        (lambda system, _: system.restart([0]), "starts a server on a running node"),
        (lambda system, _: system.servers[0].set_command(["no-such-program"]), "cannot find the program"),
        (lambda system, _: rmtree(system.folder / "data-0", ignore_errors=True), "step that deletes data-0"),
    ],
)
def test_mistake_in_a_step_is_an_error(action: Action, message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        simulate(with_step(action), "act")


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("action", "message"),
    [
        (lambda *_: 1 // 0, "the step act failed: .*ZeroDivisionError"),
        (lambda system, _: system.restart([0]), "starts a server that is running"),
        (
            lambda system, _: Server(["no-such-program"], system.folder / "log").start(),
            "cannot start no-such",
        ),
    ],
)
def test_mistake_in_a_real_step_is_an_error(action: Action, message: str, tmp_path: Path) -> None:
    with pytest.raises(DscheckError, match=message):
        record(with_step(action), tmp_path, "act")


@pytest.mark.slow
@supervised
def test_unfinished_step_is_not_excused_by_the_size_of_its_run() -> None:
    run = execute(with_step(lambda *_: sleep(10**6)), (10, "act", 0, "n0"))
    assert run.limit
    assert not Trial(run, conclude_check(run, None), None).is_too_large


@pytest.mark.slow
@supervised
def test_new_command_that_the_node_cannot_see_is_refused() -> None:
    with (
        NamedTemporaryFile(dir="/tmp") as file,
        pytest.raises(DscheckError, match="its own temporary folders"),
    ):
        simulate(with_step(lambda system, _: system.servers[0].set_command(["cat", file.name])), "act")


@pytest.mark.slow
def test_real_faults_spare_a_node_that_has_left(tmp_path: Path) -> None:
    result = record(Stepping, tmp_path, "upgrade", "move", "kill")
    assert [doubt.reason for doubt in result.account.untested] == ["the fault kill never took effect"]
    logs = [(tmp_path / "run" / f"node-{node}.log").read_text("utf-8").splitlines() for node in (1, 2)]
    assert logs == [["version 1", "shutting down", "version 2", "shutting down"], ["version 1"]]


@pytest.mark.exhaustive
@pytest.mark.parametrize("name", STEPS)
def test_bug_is_found_in_real_time_and_again_from_the_plan(name: str, tmp_path: Path) -> None:
    def run(folder: str, *options: str) -> int:
        arguments = (stepping_system.__file__, "--verify", "--into", str(tmp_path / folder), *options)
        return dscheck("record", *arguments).exit_code

    options = f"--nodes 2 --for 0.2s --rate 200 --fault {name}:leader --setting bug={name}"
    assert run("first", *options.split()) == 1
    steps = json.loads((tmp_path / "first" / "plan.json").read_text("utf-8"))["plan"]["steps"]
    assert {step["fault"] for step in steps} == {f"{name}:leader"}
    assert run("again", "--plan", str(tmp_path / "first")) == 1
    assert run("fixed", "--plan", str(tmp_path / "first"), "--setting", "bug=none") == 0
