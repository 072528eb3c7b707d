"""Running the `dscheck` command in tests, in this process or in a subprocess."""

from __future__ import annotations

import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO, TextIOWrapper
from typing import Any

from click import testing
from click.testing import Result

from dscheck.cli import main


class _Tee(BytesIO):
    def __init__(self, *targets: BytesIO) -> None:
        super().__init__()
        self._targets = targets

    def write(self, data: Any) -> int:
        for target in self._targets:
            target.write(data)
        return len(data)


class _InterleavedResult(Result):
    output = ""  # replaces the read-only property


class _InterleavingRunner(testing.CliRunner):
    """Gives click 8.1 the results of later versions: `stdout`, `stderr`, and both together in `output`."""

    @contextmanager
    def isolation(self, *args: Any, **options: Any) -> Iterator[tuple[BytesIO, BytesIO]]:
        self.mix_stderr = False
        stdout, stderr, self._output = BytesIO(), BytesIO(), BytesIO()
        with super().isolation(*args, **options):  # it restores the streams
            sys.stdout = TextIOWrapper(_Tee(stdout, self._output), self.charset)
            sys.stderr = TextIOWrapper(
                _Tee(stderr, self._output), self.charset, "backslashreplace", write_through=True
            )
            yield stdout, stderr

    def invoke(self, *args: Any, **options: Any) -> Result:
        result = _InterleavedResult(**vars(super().invoke(*args, **options)))
        result.output = self._output.getvalue().decode(self.charset, "replace").replace("\r\n", "\n")
        return result


CliRunner = _InterleavingRunner if hasattr(testing.CliRunner(), "mix_stderr") else testing.CliRunner


def dscheck(*args: object, color: bool = False) -> Result:
    """Run the command in this process."""
    return CliRunner().invoke(main, [str(arg) for arg in args], color=color, prog_name="dscheck")


def popen(
    *args: object, stdin: int | None = None, stdout: int = subprocess.PIPE, **environment: str
) -> subprocess.Popen[str]:
    """Start the command in a subprocess."""
    streams = {"stdin": stdin, "stdout": stdout, "stderr": subprocess.PIPE}
    options: dict[str, Any] = {**streams, "text": True}
    # A test run in the background inherits an ignored SIGINT, so restore the handler.
    start = "import signal; signal.signal(signal.SIGINT, signal.default_int_handler); "
    command = [sys.executable, "-c", f"{start}from dscheck.cli import main; main()", *map(str, args)]
    return subprocess.Popen(command, env={**os.environ, **environment}, **options)
