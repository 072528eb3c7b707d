"""The same programs run on Linux and on a server's machine, and must see the same."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program
from support.source_tree import ROOT

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(ROOT)
    from benchmarks.simulation.linux.machines import run_on_linux, run_supervised
    from benchmarks.simulation.linux.suites import find_python_with_tests

pytestmark = pytest.mark.usefixtures("needs_supervisor")

SCRIPT = Path(__file__).with_name("linux_calls.py")


def run_python(*arguments: str) -> Program:
    return Program((sys.executable, "-IS", *arguments), {})


@pytest.mark.slow
def test_calls_have_the_results_that_they_have_on_linux() -> None:
    names = re.findall(r"^def (see_\w+)", SCRIPT.read_text(), re.MULTILINE)
    program, caveats = run_python(str(SCRIPT), *names), Caveats()
    expected = run_on_linux(program).splitlines()
    assert expected[-1].startswith(names[-1]), expected
    assert run_supervised(program, caveats=caveats).splitlines() == expected
    # glibc probes for the first, newer Pythons read /proc/self/maps, and the last depends on the host.
    harmless = {"rseq", "epoll on /proc", "TCP buffers above net.core.wmem_max within a node"}
    assert caveats == Caveats(withheld=caveats.withheld & harmless)


@pytest.mark.slow
def test_a_wait_reduces_the_timeout_of_select_and_takes_no_cpu_time() -> None:
    code = """
import _thread, ctypes, os, time
read_end, write_end = os.pipe()
_thread.start_new_thread(lambda: (time.sleep(10), os.write(write_end, b"a")), ())
readable, left = (ctypes.c_long * 16)(1 << read_end), (ctypes.c_long * 2)(100, 500_000)
ctypes.CDLL(None).select(read_end + 1, readable, None, None, left)
print(left[0], int(time.process_time()))
"""
    assert run_supervised(run_python("-c", code)) == "90 0\n"


@pytest.mark.slow
def test_the_main_thread_gets_the_signals_of_its_process() -> None:
    code = """
import _signal, _thread, time
for _ in range(8): _thread.start_new_thread(time.sleep, (1000,))
_signal.signal(_signal.SIGALRM, lambda *_: print(end="."))
for _ in range(5): _signal.alarm(1); _signal.pause()
"""
    assert run_supervised(run_python("-c", code)) == "....."


@pytest.mark.slow
def test_a_server_that_spins_in_one_loop_again_repeats_exactly() -> None:
    code = """
import ctypes, threading, time
libc, lock = ctypes.CDLL(None), ctypes.byref(ctypes.c_int())
libc.pthread_spin_init(lock, 0); libc.pthread_spin_lock(lock)
for seconds in (0.001, 0.001, 0.05):
    threading.Timer(seconds, libc.pthread_spin_unlock, [lock]).start()
    libc.pthread_spin_lock(lock); print(time.time_ns())
"""
    caveats = Caveats()
    first, second = (run_supervised(run_python("-c", code), caveats=caveats) for _ in range(2))
    assert first == second
    assert len(first.split()) == 3
    assert not caveats.was_preempted


@pytest.mark.slow
def test_short_sleeps_are_stretched_only_while_a_thread_does_nothing_else() -> None:
    code = """
import os, time
for action in (int, lambda: os.write(1, b"")):
    start = time.monotonic()
    for _ in range(50): action(); time.sleep(1e-5)
    print(time.monotonic() - start > 0.1)
"""
    assert run_supervised(run_python("-c", code)).split() == ["True", "False"]


@pytest.mark.slow
def test_what_differs_from_linux_is_named() -> None:
    code = """
from _socket import *
socket().setsockopt(SOL_SOCKET, SO_RCVLOWAT, 2)
try: socket(AF_INET, SOCK_STREAM, IPPROTO_SCTP)
except OSError: pass
open("/proc/self/mounts")
listener = socket(); listener.bind(("127.0.0.1", 7)); listener.listen(0)
for client in [socket(), socket()]: client.setblocking(False); client.connect_ex(("127.0.0.1", 7))
"""
    caveats = Caveats()
    assert run_supervised(run_python("-c", code), caveats=caveats) == ""
    full_queue = "a pending connection to a full accept queue of the same node"
    assert caveats.denials == {"the effect of SO_RCVLOWAT", full_queue}
    assert {"SCTP", "epoll on /proc"} <= caveats.withheld


@pytest.mark.slow
def test_a_sample_of_the_tests_of_cpython_passes() -> None:
    if not (os.environ.get("DSCHECK_REQUIRE_SYSTEMS") or find_python_with_tests()):
        pytest.skip("no Python has CPython's own tests")
    if subprocess.run(["sh", "-c", "unshare --map-root-user --net true"], check=False).returncode:
        pytest.skip("there are no user namespaces")
    sample = r"\.(BasicTCPTest|CreateServer\w*|RecvmsgRFC3542AncillaryUDP6Test|ContextManagersTest)\."
    command = [
        sys.executable,
        "-m",
        "benchmarks.simulation.linux",
        "test_socket",
        "--verbose",
        "--tests",
        sample,
    ]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert re.search(r"in all: (\d\d+) of \1 ", result.stdout), result.stdout + result.stderr
