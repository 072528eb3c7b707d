"""`command`, a handler that runs a program to its end."""

import os
import re
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from math import inf
from pathlib import Path
from typing import Final

from dscheck.common.launching.access import Access, Paths, Variables
from dscheck.recording.log_errors import quote_fatal_error
from dscheck.recording.processes import wait_until
from dscheck.testing.handlers.execution.run import Run
from dscheck.testing.handlers.programs.program import DEFAULT_MAX_SLEEP, Program, ProgramFailed, Words
from dscheck.testing.scheduling.threads import leave_scheduler

_RECORD_RESULT: Final = '"$@" >"$0/output"; echo $? >"$0/new"; mv "$0/new" "$0/status"'
_POLL_SECONDS: Final = 0.002


@dataclass(frozen=True)
class Exit:
    """The result of a command. Its status and its output are compared with the serial orders."""

    status: int
    output: str
    errors: str = field(compare=False)
    """Its standard error."""


class _Command(Program):
    def _build_command(self) -> Sequence[str]:
        return ["sh", "-c", _RECORD_RESULT, str(self.folder), *self.words]

    def run(self) -> Exit:
        if Run.current:
            Run.current.note_program_call(self, f"runs {self.name}")
        self.start(Run.current)
        try:
            status = self.folder / "status"
            if not (Run.current and Run.current.wait_for_program(self, status.exists)):
                with leave_scheduler():
                    wait_until(
                        lambda: status.exists() or bool(self.server.describe_failure()), inf, _POLL_SECONDS
                    )
            output = (self.folder / "output").read_text("utf-8", errors="backslashreplace")
            return Exit(int(status.read_text("ascii")), output, self.read_log())
        finally:
            self.stop()


def command(
    words: Words,
    *,
    env: Variables | None = None,
    cwd: str | os.PathLike[str] | None = None,
    max_sleep: float = DEFAULT_MAX_SLEEP,
    check: bool = True,
    writable: Paths = (),
) -> Callable[[], Exit]:
    """On Linux, return a handler that runs a program, and returns its `status`, `output` and `errors`.

    With `check`, the handler raises `ProgramFailed` unless the status is 0. The other arguments are those of
    `serve`.
    """
    access = Access.parse(env, writable)
    name = Path(_Command(words, access.variables, cwd, max_sleep, access.writable).words[0]).name

    def run() -> Exit:
        program = _Command(words, access.variables, cwd, max_sleep, access.writable)
        result = program.run()
        if result.status:
            program.refuse_denied_write(result.errors + result.output)
        if check and result.status:
            cause = quote_fatal_error(result.errors or result.output)
            raise ProgramFailed(f"{program.name} exited with status {result.status}: {cause}")
        return result

    run.__name__ = re.sub(r"\W", "_", name)
    return run
