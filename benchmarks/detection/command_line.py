"""The command line of one version of dscheck, kept in one process to save its start-up time."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Self

from benchmarks.process import BenchmarkError

_CHILD: Final = Path(__file__).with_name("child.py")


@dataclass(frozen=True)
class Reply:
    arguments: tuple[str, ...]
    code: int
    output: str


class CommandLine:
    """The dscheck that `python` has installed; by default, the one of this interpreter."""

    def __init__(
        self, python: str | None = None, script: Path = _CHILD, variables: Mapping[str, str] | None = None
    ) -> None:
        self.python, self._given_python = python or sys.executable, python
        self._environment = {**os.environ, **(variables or {})}
        if python:
            self._environment.pop("PYTHONPATH", None)
        try:
            self._child = subprocess.Popen(
                [self.python, "-P", script],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                env=self._environment,
                text=True,
            )
        except OSError as error:
            raise BenchmarkError(f"cannot start {self.python}: {error.strerror}") from None

    def start_script(self, script: Path, variables: Mapping[str, str]) -> CommandLine:
        """Return another process with the same dscheck, in which `script` replies as child.py does."""
        return CommandLine(self._given_python, script, variables)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._child.kill()
        self._child.communicate()

    def run(self, *arguments: str | Path) -> Reply:
        words = tuple(map(str, arguments))
        try:
            print(json.dumps(words), file=self._child.stdin, flush=True)
            code, output = json.loads(self._child.stdout.readline())
        except BrokenPipeError, json.JSONDecodeError:
            raise BenchmarkError(f"{self.python} gave no reply to: dscheck {' '.join(words)}") from None
        return Reply(words, code, output)

    def version(self) -> str:
        return self.run("--version").output.split()[-1]

    def run_in_new_process(self, *arguments: str) -> Reply:
        """Run a command that starts servers. Several threads may call this at once."""
        process = subprocess.run(
            [self.python, "-P", "-m", "dscheck", *arguments],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            env=self._environment,
            text=True,
            check=False,
        )
        return Reply(arguments, process.returncode, process.stdout)
