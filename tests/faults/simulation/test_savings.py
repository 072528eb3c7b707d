"""What saves time in a run of servers must not change what its programs see."""

import sys
from contextlib import closing

import pytest

from dscheck.harness.plan import SECOND
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import ServerMachine
from dscheck.simulation.servers.files import SystemFolder
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.segments import Kind, Segment, decode_segments, pack_host


@pytest.fixture
def start(needs_supervisor):
    def start(code):
        program = Program((sys.executable, "-ISuc", code), {})
        machine = host.create_machine_for(program, ServerMachine)
        machine.join_network(pack_host(1))
        machine.add_program(program, None)
        machine.start(0)
        return machine

    with closing(ServerHost()) as host:
        yield start


@pytest.mark.slow
def test_most_writes_of_a_burst_are_joined(start):
    code = """
import _socket
peer = _socket.socket(); peer.connect(("127.77.0.2", 80))
for number in range(200): peer.send(bytes([number]))
peer.recv(1)
"""
    machine = start(code)
    [(_, own, peer, _)] = decode_segments(machine.run(0, SECOND).output[0].data)
    turn = machine.run(SECOND, 2 * SECOND, Segment(Kind.ACCEPT, peer, own).encode())
    segments = decode_segments(b"".join(chunk.data for chunk in turn.output))
    assert {segment[:3] for segment in segments} == {(Kind.DATA, own, peer)}
    assert b"".join(segment.data for segment in segments) == bytes(range(200))
    assert 2 <= len(segments) < 100


@pytest.mark.slow
def test_a_run_is_the_same_once_its_busy_loop_is_familiar(start):
    code = """
import ctypes, threading, time
libc, lock = ctypes.CDLL(None), ctypes.byref(ctypes.c_int())
libc.pthread_spin_init(lock, 0); libc.pthread_spin_lock(lock)
threading.Timer(0.05, libc.pthread_spin_unlock, [lock]).start()
libc.pthread_spin_lock(lock); print("locked")
"""
    first, second = (start(code).run(0, SECOND) for _ in range(2))
    assert first.log[0].data == b"locked"
    assert first == second


def test_deferred_results_of_a_setup_command_read_like_real_ones(tmp_path):
    results, seen = {}, []

    def prepare():
        (real / "db").mkdir()
        for name in ("db/old", "db/path", "db.conf", "server"):
            (real / name).write_text(str(real), "utf-8")
        (real / "server").chmod(0o755)
        return 0

    for real in (tmp_path / "first", tmp_path / "cached"):
        real.mkdir()
        folder = SystemFolder(real, "/node", results)
        folder.defers_results = True
        folder.run_once(["prepare"], prepare)
        folder.remove(["./db/old"])
        seen.append([list(folder.read(skipped).items()) for skipped in ((), ["./db"])])
    assert seen[0] == seen[1]
    assert [name for name, _ in seen[1][0]] == [".", "./db", "./db/path", "./db.conf", "./server"]
    assert sorted(path.name for path in real.rglob("*")) == ["db", "server"]
    folder.run_once(["another"], lambda: 0)
    assert (real / "db/path").read_text("utf-8") == str(real)


@pytest.mark.slow
def test_no_search_for_a_busy_loop_cuts_a_long_copy_short(start):
    code = """
import ctypes, os
libc = ctypes.CDLL(None)  # not every build of Python has these two calls
source, target = (libc.memfd_create(b"", 0) for _ in range(2))
os.ftruncate(source, 256 << 20)
print(libc.copy_file_range(source, None, target, None, ctypes.c_size_t(1 << 30), 0) >> 20)
"""
    assert start(code).run(0, SECOND).log[0].data == b"256"
