"""The fault `disk-error`. test_real_disks.py compares its effect on files with Linux."""

from __future__ import annotations

import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest

from dscheck import DscheckError, Simulation, Verdict, simulate
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.drawing.plan import draw_plan
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.machine import ErrorRates, Turn
from dscheck.simulation.settings import FAULT_KINDS, Settings
from faults.simulation.fake_machines import Echo, FakeHost, FakeMachine, Json
from faults.simulation.test_power_loss import FOREVER, open_host, python
from support.command import dscheck

supervised = pytest.mark.usefixtures("needs_supervisor")


class Syncs(Echo):
    """It syncs at each `echo`, and carries on after an error."""

    def on_init(self, message: Json) -> None:
        self.machine.exit_status = None
        super().on_init(message)


class Stops(Syncs):
    def on_echo(self, message: Json) -> None:
        if self.machine.error_rates.syncs == 100:
            self.machine.exit_status = 1
        else:
            super().on_echo(message)


class AlwaysExits(Syncs):
    def on_echo(self, _: Json) -> None:
        self.machine.exit_status = 1


@pytest.fixture
def _failing_syncs(monkeypatch: pytest.MonkeyPatch) -> None:
    take_turn = FakeMachine.run

    def run(machine: FakeMachine, now: int, until: int, data: bytes, **stops: bool) -> Turn:
        fails = machine.error_rates.syncs == 100 and b"echo" in data
        return take_turn(machine, now, until, data, **stops)._replace(disk_error="EIO" if fails else "")

    monkeypatch.setattr(FakeMachine, "run", run)


def disk_error(time: int, only: str = "sync") -> FaultStep:
    return FaultStep(time, "disk-error", SECOND, ("n0",), only=only)


CALL = CallStep(SECOND // 2, "n0", 0)


@pytest.mark.sampled(9)
@pytest.mark.usefixtures("_failing_syncs")
@pytest.mark.parametrize("program", [Syncs, Stops])
@pytest.mark.parametrize(
    ("faults", "struck", "starts"),
    [
        ([disk_error(0)], [True], 2),
        ([disk_error(0, only="write")], [False], 1),
        ([disk_error(SECOND)], [False], 1),
        ([disk_error(0), disk_error(MILLISECOND)], [False, True], 2),
        ([disk_error(0), FaultStep(900 * MILLISECOND, "kill", SECOND, ("n0",))], [True], 2),
    ],
)
def test_a_node_is_restarted_after_an_error_and_only_then(
    program: type[Echo], faults: list[FaultStep], struck: list[bool], starts: int
) -> None:
    host = FakeHost(program)
    run = host.run(CALL, *faults, nodes=1)
    assert (run.failure, run.recovery_doubts, len(host.machines[0].programs)) == (None, (), starts)
    assert [fault.has_struck for fault in run.faults if fault.kind == "disk-error"] == struck


@pytest.mark.usefixtures("_failing_syncs")
@pytest.mark.parametrize(("only", "starts"), [("write", 1), ("sync", 2)])
def test_only_the_process_that_had_an_error_may_exit(only: str, starts: int) -> None:
    host = FakeHost(AlwaysExits)
    run = host.run(CALL, disk_error(0, only), CallStep(2 * SECOND, "n0", 1), nodes=1)
    assert run.failure
    assert (run.failure.kind, len(host.machines[0].programs)) == ("exit", starts)


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.usefixtures("_failing_syncs")
@pytest.mark.parametrize("seed", range(30))
def test_a_drawn_plan_repeats_among_all_other_faults(seed: int) -> None:
    settings, workload = Settings(faults=FAULT_KINDS, duration=3 * SECOND), find_workload("echo")
    run = execute(FakeHost(Stops), workload, settings, draw_plan(settings, seed))
    again = execute(FakeHost(Stops), workload, settings, Plan.from_json(run.plan.to_json()))
    assert (run.failure, run.recovery_doubts, run.digest) == (None, (), again.digest)


def test_a_plan_with_an_unknown_kind_of_call_is_refused() -> None:
    with pytest.raises(DscheckError, match="only='read'"):
        FakeHost(Echo).run(CALL, disk_error(0, only="read"))


def test_real_time_refuses_it() -> None:
    with pytest.raises(ValueError, match="disk-error needs simulated time"):
        simulate("echo", ["true"], faults=["disk-error:all"], real_time=True)


@pytest.mark.slow
def test_real_servers_refuse_it() -> None:
    assert "--fault disk-error needs --simulate" in dscheck("record", "redis", "--fault", "disk-error").output


@pytest.mark.slow
@supervised
def test_a_failed_write_has_no_effect_and_an_overwrite_needs_no_space() -> None:
    code = """
f = os.open("a", os.O_RDWR | os.O_CREAT); os.write(f, b"old"); print()
for offset in 0, 3:
    errors = set()
    for _ in range(20):
        try: os.pwrite(f, b"new", offset)
        except OSError as error: errors.add(error.errno)
    print(sorted(errors), open("a").read())
"""
    with open_host(python(code)) as host, closing(host.create_machine()) as machine:
        machine.start(1)
        turns = [machine.run(0, FOREVER, stop_at_output=True)]
        machine.error_rates = ErrorRates(writes=100, syncs=0)
        while turns[-1].exit_status is None:
            turns.append(machine.run(turns[-1].time, FOREVER))
    assert b"".join(chunk.data for turn in turns for chunk in turn.output) == b"\n[5] old\n[5, 28] old\n"
    assert turns[1].disk_error == "pwrite64 of a failed with EIO"


def simulate_log(reaction: str, **options: Any) -> Simulation:
    command = [sys.executable, "-IS", str(Path(__file__).with_name("log_node.py")), reaction]
    options = {"faults": ["disk-error"], "nodes": 1, "seconds": 2, "rate": 10, "workers": 1, **options}
    return simulate("g-set", command, **options)


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize("reaction", ["stop", "refuse", "hang"])
def test_a_program_that_acknowledges_only_what_it_has_stored_passes(reaction: str) -> None:
    result = simulate_log(reaction, runs=3)
    assert (result.verdict, result.differing) == (Verdict.HOLDS, ())
    assert result.statistics.struck["disk-error"] > 1


@pytest.mark.exhaustive
@supervised
@pytest.mark.parametrize("reaction", ["retry", "ignore"])
def test_acknowledging_after_an_error_is_found_shrunk_and_replayed(reaction: str, tmp_path: Path) -> None:
    assert simulate_log(reaction, runs=3, faults=["kill", "power"]).verdict is Verdict.HOLDS
    failure = simulate_log(reaction, runs=20, into=tmp_path / "run").failure
    assert failure
    assert (failure.needed_faults, failure.repeats) == (("disk-error",), True)
    assert len(failure.plan.steps) <= 4
    assert "outage disk-error" in (tmp_path / "run/page.html").read_text()
    assert "repeated exactly" in dscheck("replay", tmp_path / "run").output
