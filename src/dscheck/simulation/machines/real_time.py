"""Runs node programs as ordinary processes, on any POSIX system. Such runs do not repeat.

This is the fallback where programs cannot be traced. A program here runs all the time, so a turn only writes
its input and polls its output, once a millisecond. A pause is SIGSTOP.

In this file, the supervisor is not the engine's tracer, but `recording/supervisor.py`: a small parent process
that starts the program, reports its exit, and kills it if dscheck dies.

Polling makes the triggers of faults inexact. Each program has its own working folder and `TMPDIR`. The faults
`clock`, `power` and `disk-error` are not injected, so a simulation that asks for them cannot pass.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from shutil import rmtree
from tempfile import TemporaryDirectory, mkdtemp
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.recording import supervisor
from dscheck.simulation.machines.launcher import create_home, read_files
from dscheck.simulation.machines.machine import Chunk, Host, Machine, Turn
from dscheck.simulation.machines.program import Program, build_home_variables

_POLL_INTERVAL: Final = 1_000_000
_READ_BYTES: Final = 2**20
_REMOVE_AT_EOF: Final = 'read line; rm -rf -- "$0" || { sleep 1; rm -rf -- "$0"; }'
"""A shell script that removes the nodes' folder when its input ends, which happens if dscheck is killed.

It tries twice, because the nodes may create files for a moment longer.
"""


class RealTimeHost(Host):
    is_virtual = False

    def __init__(self, program: Program) -> None:
        self._program = program
        self._folder = mkdtemp(prefix="dscheck-nodes-")
        self._remover = subprocess.Popen(
            ["/bin/sh", "-c", _REMOVE_AT_EOF, self._folder],
            stdin=subprocess.PIPE,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )

    def create_machine(self) -> Machine:
        return _RealTimeMachine(self._program, self._folder)

    def close(self) -> None:
        rmtree(self._folder, ignore_errors=True)
        with self._remover:
            self._remover.kill()


class _RealTimeMachine(Machine):
    def __init__(self, program: Program, parent_folder: str) -> None:
        super().__init__()
        self._program = program
        self._folder = TemporaryDirectory(dir=parent_folder, ignore_cleanup_errors=True)
        self._home = create_home(self._folder.name, os.path.expanduser("~"))
        self._cleanup = ExitStack()
        """Closing it terminates the supervisor, and so the program, and closes the pipes."""
        self._group: int | None = None
        """The program's process group, while it runs."""
        self._unwritten = bytearray()
        """The input that did not fit into the pipe yet."""
        self._input = self._output = self._log = self._reports = -1
        """Our ends of the pipes: the program's three standard streams, and the supervisor's reports."""

    def start(self, seed: int) -> None:
        """The seed is unused, because nothing here is deterministic."""
        data, temporary = Path(self._folder.name, "data"), Path(self._folder.name, "tmp")
        data.mkdir(exist_ok=True)
        temporary.mkdir(exist_ok=True)
        stdin, self._input = self._open_pipe()
        self._output, stdout = self._open_pipe()
        self._log, stderr = self._open_pipe()
        home = build_home_variables(None if "HOME" in self._program.environment else self._home)
        options = {
            "cwd": str(data),
            "env": {"TMPDIR": str(temporary), **home, **self._program.environment},
            "stdin": stdin,
            "stdout": stdout,
        }
        request = {
            "command": self._program.command,
            "options": options,
            "parent": os.getpid(),
            "folder": self._folder.name,
        }
        process = subprocess.Popen(
            [sys.executable, "-I", "-S", supervisor.__file__],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=stderr,
            bufsize=0,
            # The supervisor holds our ends open too. Otherwise, if dscheck died, the program might see its
            # pipes close and exit before the supervisor notices that death.
            pass_fds=(stdin, stdout, self._input, self._output, self._log),
            start_new_session=True,
        )
        self._cleanup.enter_context(process)
        self._cleanup.callback(process.terminate)
        assert process.stdin is not None
        assert process.stdout is not None
        process.stdin.write(json.dumps(request).encode() + b"\n")
        report = json.loads(process.stdout.readline() or '{"error": [0, "its supervisor has ended", null]}')
        if "error" in report:
            _, reason, _ = report["error"]
            raise DscheckError(
                f"cannot execute {self._program.command[0]}: {reason}; if it is a script, check its #! line"
            )
        self._group, self._reports = report["pid"], process.stdout.fileno()
        for descriptor in (self._input, self._output, self._log, self._reports):
            os.set_blocking(descriptor, False)

    def run(
        self,
        now: int,
        until: int,
        data: bytes = b"",
        *,
        stop_at_output: bool = False,
        stop_at_file_change: bool = False,
    ) -> Turn:
        """Pass `data` to the program, and return its output since the last turn. The limits are ignored."""
        self._unwritten += data
        if self._unwritten:
            with suppress(BlockingIOError):
                del self._unwritten[: os.write(self._input, self._unwritten)]
        status = None
        # Read the exit status before the output. In the other order, the program could write and exit between
        # the two reads, and its last output would be missed.
        if report := _read(self._reports):
            status, self._group = json.loads(report)["status"], None
        elif report is not None:  # the pipe was closed without a status
            raise DscheckError("the supervisor of a node was killed by another process; run again")
        output, log = _read(self._output), _read(self._log)
        # All nodes are polled at the same times, so that the run sleeps less often.
        next_poll = (now // _POLL_INTERVAL + 1) * _POLL_INTERVAL
        return Turn(
            now, next_poll, [Chunk(now, output)] if output else [], [Chunk(now, log)] if log else [], status
        )

    def set_paused(self, is_paused: bool) -> None:
        if self._group is not None:
            with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter for a zombie
                os.killpg(self._group, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def kill(self) -> None:
        self._group = None
        self._unwritten.clear()
        self._cleanup.close()

    def lose_power(self, seed: int) -> int:
        raise DscheckError("the fault power does not work in real time")

    def read_files(self) -> dict[str, bytes]:
        self.kill()
        files, unread = read_files({name: os.path.join(self._folder.name, name) for name in ("data", "tmp")})
        self._note_unread_files(unread)
        return files

    def close(self) -> None:
        self.kill()
        self._folder.cleanup()

    def _open_pipe(self) -> tuple[int, int]:
        ends = os.pipe()
        for end in ends:
            self._cleanup.callback(os.close, end)
        return ends


def _read(descriptor: int) -> bytes | None:
    """Return the available bytes: None if there are none yet, and b"" if the pipe is closed."""
    try:
        return os.read(descriptor, _READ_BYTES)
    except BlockingIOError:
        return None
