"""The processes of a user's server or command."""

import os
import re
import sys
from collections.abc import Sequence
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path
from shutil import which
from tempfile import TemporaryDirectory
from time import monotonic, sleep
from typing import Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import join_first
from dscheck.common.launching.access import Access, Paths, Variables
from dscheck.common.launching.denials import explain_denied_write
from dscheck.common.launching.sandbox import Sandbox
from dscheck.recording.processes import Server, split_command
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.programs.idleness import IdlenessProbe
from dscheck.testing.handlers.programs.sockets import Sockets, list_sockets
from dscheck.testing.scheduling.threads import leave_scheduler

DEFAULT_MAX_SLEEP: Final = 0.1
POLL_SECONDS: Final = 0.0002
_MAX_BUSY_SECONDS: Final = 60.0
_EXECUTE: Final = 'exec "$@"'
"""A shell reports a program that cannot be executed in the log, and also runs a script without a #! line."""

Words = str | Sequence[str | os.PathLike[str]]

running_programs: Final[list[Program]] = []


class _SharedFiles(NamedTuple):
    sandbox: Sandbox
    run: object
    """The run in which its first program started; None outside of one, as in a fixture."""


_shared_files: Final[dict[tuple[object, ...], _SharedFiles]] = {}
"""Programs with the same folders share their files, as they would outside a test: one may be a lock."""


class ProgramFailed(Exception):  # noqa: N818 - it names a finding
    """A server has answered with the status 500 or not at all, or a command's exit status is not 0."""


class Program:
    """A user's program, which can be started again after `stop`.

    Args:
        env: Further environment variables.
        cwd: Its working folder.
        writable: The user's files and folders that it may change.
    """

    def __init__(
        self,
        words: Words,
        env: Variables | None,
        cwd: str | os.PathLike[str] | None,
        max_sleep: float,
        writable: Paths,
    ) -> None:
        if sys.platform != "linux":
            raise DscheckError(
                "dscheck can schedule another process only on Linux, where /proc shows its threads: "
                "run this test in a container"
            )
        access = Access.parse(env, writable)
        self.words, self.env, self.max_sleep = split_command(words), dict(access.variables), max_sleep
        self._writable = access.writable
        self._cwd = Path(cwd or "").resolve()
        if not self.words:
            raise DscheckError('the command is empty: give one such as "node server.js"')
        if not self._cwd.is_dir():
            raise DscheckError(f"cwd= names no folder: {self._cwd}")
        first = str(self._cwd / self.words[0]) if "/" in self.words[0] else self.words[0]
        if not which(first, path=self.env.get("PATH")):
            raise DscheckError(
                f"there is no program {self.words[0]!r}: check its path, and give variables with env="
            )
        self.name = f"`{_name_command(self.words)}`"
        self.port = 0
        """The port at which it serves HTTP, if any."""
        self.restarts = False
        """Whether each run gets a new process."""
        self.has_unanswered_request = False
        self._cleanup = ExitStack()

    def start(self, run: object = None) -> None:
        """`run` is the run of a test that starts it, if any."""
        with leave_scheduler():
            self._sandbox = self._find_sandbox(run)
            folder = TemporaryDirectory(
                prefix="dscheck-program-", dir=self._sandbox.create_folder("programs")
            )
            self.folder = Path(self._cleanup.enter_context(folder))
            self._log = self.folder / "output.log"
            self.server = Server(
                ["sh", "-c", _EXECUTE, "sh", *self._build_command()], self._log, settings=self.env
            )
            self.server._sandbox = self._sandbox
            self._cleanup.callback(self.server.kill)
            self.server.start()
        self.probe = IdlenessProbe(lambda: self.server.processes, self.max_sleep)
        self.has_unanswered_request = False
        running_programs.append(self)
        self._cleanup.callback(running_programs.remove, self)

    def _find_sandbox(self, run: object) -> Sandbox:
        """A test cannot reset private files, so those of an earlier run are discarded."""
        key = (self._cwd, Path.cwd(), self._writable)
        if shared := _shared_files.get(key):
            is_used = any(program._sandbox is shared.sandbox for program in running_programs)
            if is_used or shared.run is None or shared.run is run:
                return shared.sandbox
            shared.sandbox.close()
        _shared_files[key] = _SharedFiles(
            Sandbox(Access(writable=self._writable), project=str(self._cwd)), run
        )
        return _shared_files[key].sandbox

    def refuse_denied_write(self, log: str) -> None:
        """Raise DscheckError if this part of its log shows a denied write, which may have made it fail."""
        if line := self._sandbox.find_denied_write(log):
            raise DscheckError(explain_denied_write(self.name, line))

    def _build_command(self) -> Sequence[str]:
        return self.words

    def stop(self) -> None:
        with leave_scheduler():
            self._cleanup.close()

    def prepare_run(self) -> None:
        """Start it again if that is wanted, or if an earlier run has left it unusable."""
        if self.restarts or self.has_unanswered_request or self.server.describe_failure():
            self.stop()
            self.start()

    def measure_log(self) -> int:
        return self._log.stat().st_size if self in running_programs else 0

    def read_log(self, start: int = 0) -> str:
        if self not in running_programs:
            return ""
        with self._log.open("rb") as log:
            log.seek(start)
            return log.read().decode(errors="replace")

    def allow_sleep(self, seconds: float) -> None:
        self.max_sleep = self.probe.max_sleep = max(self.max_sleep, seconds)

    def list_assumptions(self) -> list[str]:
        if names := list(self._sandbox.list_changed_files()):
            return [f"the test needs no change that {self.name} makes to {join_first(names)} (writable=)"]
        return []

    def list_sockets(self) -> Sockets:
        return list_sockets(self.probe.list_processes())


def _name_command(words: Sequence[str]) -> str:
    """Return the program and its first operand. Options and URLs may contain a password.

    >>> _name_command(["/bin/java", "-cp", "lib", "Shop", "ann"]), _name_command(["psql", "postgres://a:b@c"])
    ('java Shop', 'psql')
    """
    operands = [
        word
        for before, word in pairwise(words)
        if before[:1] != "-" and re.fullmatch(r"[\w./][\w./-]*", word)
    ]
    return " ".join(Path(word).name for word in [words[0], *operands[:1]])


def find_program_at(port: int) -> Program | None:
    return next((program for program in running_programs if program.port == port), None)


def wait_until_idle(programs: Sequence[Program]) -> None:
    """Wait until the programs and the relay have nothing left to do."""
    relay, deadline = get_relay(), monotonic() + _MAX_BUSY_SECONDS
    for program in programs:
        program.probe.note_input()
    while True:
        with relay.lock():  # so the relay sends nothing while the threads are read
            relay.pump()
            busy = [program for program in programs if not program.probe.is_idle()]
            if not busy and not relay.has_input():
                return
            if busy and monotonic() > deadline:
                busy[0].has_unanswered_request = True
                raise DscheckError(
                    f"no verdict: {busy[0].name} has been busy for {_MAX_BUSY_SECONDS:.0f} s. dscheck waits "
                    "until all its threads sleep, so turn off any work that it does in the background"
                )
        sleep(POLL_SECONDS)
