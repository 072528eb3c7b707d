"""Runs node programs as ordinary processes, on any POSIX system. Such runs do not repeat.

This is for systems that cannot trace programs. A program here runs all the time, so a turn only writes its
input and polls its output, once a millisecond. A pause is SIGSTOP.

Polling makes the triggers of faults inexact. Each program has its own working folder, and a sandbox. The
faults `clock`, `power` and `disk-error` are not injected, so a simulation that asks for them cannot pass.
"""

import os
import signal
import subprocess
from collections.abc import Collection
from contextlib import ExitStack, suppress
from shutil import rmtree
from tempfile import mkdtemp
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.launching.sandbox import Sandbox, Started
from dscheck.simulation.machines.launcher import read_files
from dscheck.simulation.machines.machine import Chunk, Host, Machine, Turn
from dscheck.simulation.machines.program import Program

_POLL_INTERVAL: Final = 1_000_000
_READ_BYTES: Final = 2**20
_REMOVE_AT_EOF: Final = 'read line; rm -rf -- "$0" || { sleep 1; chmod -R u+rwX "$0"; rm -rf -- "$0"; }'
"""A shell script that removes the nodes' folder when its input ends, which happens if dscheck is killed.

It tries twice, because the nodes may create files for a moment longer, and overlays leave closed folders.
"""


class RealTimeHost(Host):
    is_virtual = False

    def __init__(self, program: Program) -> None:
        super().__init__()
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
        return _RealTimeMachine(self._program, Sandbox(self.access, parent=self._folder))

    def describe_outside_files(self, paths: Collection[str]) -> str:
        return f"the program tried to write outside its own folders, which is denied ({min(paths)})"

    def close(self) -> None:
        rmtree(self._folder, ignore_errors=True)
        with self._remover:
            self._remover.kill()


class _RealTimeMachine(Machine):
    def __init__(self, program: Program, sandbox: Sandbox) -> None:
        super().__init__()
        self._program, self._sandbox = program, sandbox
        self._folders = {"data": sandbox.create_folder("data"), "tmp": sandbox.temporary}
        self._cleanup = ExitStack()
        """Closing it terminates the supervisor, and so the program, and closes the pipes."""
        self._process: Started | None = None
        """None unless the program runs."""
        self._unwritten = bytearray()
        """The input that did not fit into the pipe yet."""
        self._input = self._output = self._log = -1
        """Our ends of the pipes of the program's standard streams."""

    def start(self, seed: int) -> None:
        """The seed is unused, because nothing here is deterministic."""
        stdin, self._input = self._open_pipe()
        self._output, stdout = self._open_pipe()
        self._log, stderr = self._open_pipe()
        try:
            self._process = self._sandbox.start(
                self._program.command,
                self._program.environment,
                log=stderr,
                stdin=stdin,
                stdout=stdout,
                # Otherwise, if dscheck died, the program might see its pipes close, and exit before its
                # supervisor notices that death.
                held=(self._input, self._output, self._log),
                folder=self._folders["data"],
                inherits=False,
            )
        except OSError as error:
            problem = f"cannot execute {self._program.command[0]}: {error.strerror}"
            raise DscheckError(f"{problem}; if it is a script, check its #! line") from None
        self._cleanup.callback(self._process.kill)
        for descriptor in (self._input, self._output, self._log):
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
        # Read the exit status before the output. In the other order, the program could write and exit between
        # the two reads, and its last output would be missed.
        try:
            status = self._process.wait(0) if self._process else None
        except ChildProcessError as error:
            raise DscheckError(f"{error}; run again") from None
        if status is not None:
            self._process = None
        output, log = _read(self._output), _read(self._log)
        if log and (line := self._sandbox.find_denied_write(log.decode(errors="replace"))):
            self.caveats.outside_files.add(line)
        # All nodes are polled at the same times, so that the run sleeps less often.
        next_poll = (now // _POLL_INTERVAL + 1) * _POLL_INTERVAL
        return Turn(
            now, next_poll, [Chunk(now, output)] if output else [], [Chunk(now, log)] if log else [], status
        )

    def set_paused(self, is_paused: bool) -> None:
        if self._process is not None:
            with suppress(ProcessLookupError, PermissionError):  # macOS raises the latter for a zombie
                os.killpg(self._process.pid, signal.SIGSTOP if is_paused else signal.SIGCONT)

    def kill(self) -> None:
        self._process = None
        self._unwritten.clear()
        self._cleanup.close()

    def lose_power(self, seed: int) -> int:
        raise DscheckError("the fault power does not work in real time")

    def read_files(self) -> dict[str, bytes]:
        self.kill()
        files, unread = read_files(self._folders)
        self._note_unread_files(unread)
        return files

    def close(self) -> None:
        self.kill()
        self._sandbox.close()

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
