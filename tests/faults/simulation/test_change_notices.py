"""A server's supervisor reports each change of its disk."""

import sys
from contextlib import closing

import pytest

from dscheck.harness.plan import SECOND
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import ServerMachine
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.segments import Kind, decode_segments, pack_host

pytestmark = pytest.mark.slow

CHANGES = """
import ctypes, os
os.mkdir("d")
file = os.open("d/a", os.O_RDWR | os.O_CREAT)
os.write(file, b"one"); os.write(file, b""); os.write(1, b"printed")
os.ftruncate(file, 2); os.truncate("d/a", 1); os.posix_fallocate(file, 0, 10)
copy = os.open("b", os.O_WRONLY | os.O_CREAT)
os.sendfile(copy, file, 0, 1)
ctypes.CDLL(None).copy_file_range(file, None, copy, None, 1, 0)  # conda's `os` lacks it
os.open("b", os.O_WRONLY); os.open("b", os.O_WRONLY | os.O_TRUNC)
os.link("b", "c"); os.symlink("b", "s"); os.rename("c", "d/a"); os.unlink("b")
os.write(file, b"to a file without a name")
os.write(os.open("dscheck-assertions.jsonl", os.O_WRONLY | os.O_CREAT), b"{}")
os.mkdir("d")
"""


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


def list_changes(turn):
    segments = decode_segments(b"".join(chunk.data for chunk in turn.output))
    return [one.data.decode().replace("\0", " ") for one in segments if one.kind is Kind.CHANGE]


def test_each_successful_change_is_reported(start):
    assert list_changes(start(CHANGES).run(0, SECOND)) == [
        "mkdir d",
        "openat d/a",
        "write d/a",
        "ftruncate d/a",
        "truncate d/a",
        "fallocate d/a",
        "openat b",
        "sendfile b",
        "copy_file_range b",
        "openat b",
        "linkat b c",
        "symlink s",
        "rename c d/a",
        "unlink b",
    ]


def test_a_turn_can_end_directly_after_a_change(start):
    machine = start("import os; os.mkdir('a'); os.mkdir('b')")
    assert list_changes(machine.run(0, SECOND, stop_at_output=True)) == ["mkdir a"]
    assert set(machine.take_changes()[0]) == {".", "./a"}
