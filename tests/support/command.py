"""Running the `dscheck` command in tests, in this process or in a subprocess."""

from __future__ import annotations

import os
import subprocess
import sys
from typing import Any

from click.testing import CliRunner, Result

from dscheck.cli import main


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
