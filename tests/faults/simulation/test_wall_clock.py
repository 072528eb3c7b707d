"""A wait for a reading of the wall clock follows that clock when the fault `clock` sets it.

A test cannot set the clock of real Linux, so the expectations are those of clock_settime(2).
"""

from __future__ import annotations

import sys
from contextlib import closing

import pytest

from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import find_workload
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.supervised import SupervisedHost
from dscheck.simulation.settings import Settings

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("needs_supervisor")]

NODE = """
import _thread, ctypes, json, os, sys, time
libc, start = ctypes.CDLL(None), time.monotonic()
wall, absolute = time.time() + 10, 1
end = (ctypes.c_long * 2)(int(wall), int(wall % 1 * 1e9))

def wait_for_timer(value, flags):
    timer = libc.timerfd_create(time.CLOCK_REALTIME, 0)
    libc.timerfd_settime(timer, flags, (ctypes.c_long * 4)(0, 0, *value), None)
    os.read(timer, 8)

def measure(name, wait, *arguments):
    wait(*arguments)
    os.write(2, f"{name}={round(time.monotonic() - start)} ".encode())

for wait in [
    ("sleep", libc.clock_nanosleep, time.CLOCK_REALTIME, absolute, end, None),
    ("futex", libc.sem_timedwait, (ctypes.c_long * 4)(), end),
    ("timer", wait_for_timer, end, absolute),
    ("relative-sleep", libc.sleep, 10),
    ("relative-timer", wait_for_timer, (10, 0), 0),
]:
    _thread.start_new_thread(measure, wait)
for message in map(json.loads, sys.stdin):
    body = message["body"]
    body |= {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"""


@pytest.mark.parametrize(("jump", "duration", "expected"), [(3, 18, 7), (30, 18, 1), (-30, 11, 12)])
def test_only_absolute_waits_follow_a_jump(jump: int, duration: int, expected: int) -> None:
    fault = FaultStep(SECOND, "clock", duration * SECOND, ("n0",), amount=jump * SECOND)
    settings = Settings(nodes=1, duration=20 * SECOND, faults=("clock",))
    with closing(SupervisedHost(Program.resolve([sys.executable, "-ISc", NODE]))) as host:
        run = execute(host, find_workload("echo"), settings, Plan(0, (fault, CallStep(20 * SECOND, "n0", 0))))
    waits = {f"{name}={expected}" for name in ("sleep", "futex", "timer")}
    assert set(run.logs["n0"].decode().split()) == waits | {"relative-sleep=10", "relative-timer=10"}
