"""Node programs as ordinary processes."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.launching.supervisor import parent_of
from dscheck.harness.plan import MILLISECOND, SECOND, FaultStep, Plan
from dscheck.recording.processes import wait_until
from dscheck.simulation.execution.run import Run, execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.real_time import RealTimeHost
from dscheck.simulation.settings import Settings

pytestmark = pytest.mark.slow

ECHO = """
import json, os, sys
print(os.getcwd(), os.path.exists("mark"), file=sys.stderr, flush=True)
open("mark", "w").close()
for message in map(json.loads, sys.stdin):
    body = message["body"]
    body |= {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": "n0", "dest": message["src"], "body": body}), flush=True)
"""
OWNER = """
import sys, time
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.real_time import RealTimeHost
machine = RealTimeHost(Program.resolve(["sh", "-c", "sleep 600 & echo $!; wait"])).create_machine()
machine.start(0)
while not (output := machine.run(0, 0).output):
    time.sleep(0.01)
machine.set_paused(True)
print(output[0].data.decode(), flush=True)
sys.stdin.read()
"""


def run_node(*command: str, faults: tuple[str, ...] = ()) -> Run:
    plan = Plan(0, tuple(FaultStep(0, fault, MILLISECOND, ("n0",)) for fault in faults))
    settings = Settings(nodes=1, faults=faults, init_timeout=100 * SECOND)
    with closing(RealTimeHost(Program.resolve(command))) as host:
        return execute(host, find_workload("echo"), settings, plan)


def test_files_survive_a_kill_and_power_is_not_injected() -> None:
    run = run_node(sys.executable, "-c", ECHO, faults=("pause", "kill", "power"))
    folder = run.logs["n0"].decode().split()[0]
    assert run.logs["n0"].decode() == f"{folder} False\n{folder} True\n"
    assert not Path(folder).exists()
    assert run.outcomes["echo"]["ok"]
    assert [fault.name for fault in run.faults] == ["pause", "kill"]
    assert [doubt.reason for doubt in run.account.doubts] == ["the fault power was not injected"]


def test_an_exit_is_reported_with_the_log() -> None:
    run = run_node("sh", "-c", "echo bye >&2; exit 3")
    assert (run.failure, run.logs) == (("exit", "n0", "n0 exited with status 3"), {"n0": b"bye\n"})


def test_a_node_does_not_inherit_the_signal_mask_of_a_worker() -> None:
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
    try:
        run = run_node(sys.executable, "-c", "from signal import *; exit(pthread_sigmask(SIG_BLOCK, []))")
    finally:
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    assert run.logs["n0"] == b"set()\n"


def test_a_script_without_an_interpreter_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "node").touch(0o755)
    with pytest.raises(DscheckError, match="#! line"):
        run_node(str(tmp_path / "node"))


def test_nothing_outlives_a_killed_dscheck(tmp_path: Path) -> None:
    command, environment = [sys.executable, "-c", OWNER], {**os.environ, "TMPDIR": str(tmp_path)}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as owner:
        assert owner.stdout is not None
        child = owner.stdout.readline()
        owner.kill()
    assert wait_until(lambda: parent_of(int(child)) is None and not any(tmp_path.iterdir()), 60)
