"""Runs a program on a server's machine, or on Linux in the same namespaces. Both return its output."""

from __future__ import annotations

import os
import select
import subprocess
import sys
import time
from contextlib import closing
from pathlib import Path
from typing import Final

from dscheck import _engine
from dscheck.harness.plan import SECOND
from dscheck.simulation.machines.machine import Caveats
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import ServerMachine
from dscheck.simulation.servers.host import ServerHost

_SILENT_SECONDS: Final = 30
"""A program is ended when it has printed nothing for so long in real time."""
_SILENT_TIME: Final = 100 * SECOND
"""The same in virtual time."""


def run_on_linux(program: Program) -> str:
    variables = [f"{name}={value}" for name, value in program.environment.items()]
    command = [sys.executable, __file__, "/usr/bin/env", "-i", *variables, *program.command]
    output = b""
    with subprocess.Popen(
        command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, process_group=0
    ) as process:
        assert process.stdout
        while select.select([process.stdout], [], [], _SILENT_SECONDS)[0]:
            if not (data := os.read(process.stdout.fileno(), 1 << 16)):
                break
            output += data
        os.killpg(process.pid, 9)
    return output.decode(errors="replace")


def run_supervised(program: Program, caveats: Caveats | None = None) -> str:
    """The machine's caveats are added to `caveats`."""
    with closing(ServerHost()) as host:
        machine = host.create_machine_for(program, ServerMachine)
        machine.join_network(bytes([127, 77, 0, 1]))
        machine.add_program(program, None)
        machine.start(0)
        output, now, deadline, real_deadline = b"", 0, _SILENT_TIME, time.monotonic() + _SILENT_SECONDS
        while now < deadline and time.monotonic() < real_deadline:
            turn = machine.run(now, now + SECOND // 10)
            output += b"".join(chunk.data for chunk in turn.log)
            if turn.log:
                deadline, real_deadline = turn.time + _SILENT_TIME, time.monotonic() + _SILENT_SECONDS
            if turn.wake_time is None:
                break
            now = turn.wake_time
        if caveats is not None:
            caveats.update(machine.caveats)
    return output.decode(errors="replace")


def _execute_isolated(command: list[str]) -> None:
    folders = ["/tmp", "/var/tmp", "/dev/shm"]
    paths = (path for word in command for path in (Path(word), *Path(word).parents))
    kept = {str(path) for path in paths if str(path.parent) in folders}
    _engine.enter_namespaces()
    if child := os.fork():
        os.waitpid(child, 0)
        return
    _engine.set_up_namespaces(folders, sorted(kept))
    os.mkdir("/tmp/work")
    subprocess.run(command, cwd="/tmp/work", check=False)


if __name__ == "__main__":
    _execute_isolated(sys.argv[1:])
