"""Parses and runs the commands with which a user injects and heals a fault (see `command_faults`).

No shell runs them, so that a node's name can replace `{node}` in an argument without quoting. A command that
relies on a shell is refused, because it would silently do something else:

>>> parse_command("sh -c 'echo $1' sh {node}", "the command")
['sh', '-c', 'echo $1', 'sh', '{node}']
>>> parse_command("echo {node} > log", "the command")
Traceback (most recent call last):
dscheck.common.errors.DscheckError: the command has an unquoted >, but no shell runs it: ...
"""

import os
import re
import shlex
import signal
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import PurePath
from shutil import which
from tempfile import TemporaryFile
from time import monotonic
from typing import IO, Final

from dscheck.common.errors import DscheckError

NODE: Final = "{node}"
_NODE_NAME: Final = re.compile(r"\w[\w.:@/-]*", re.ASCII)
"""A name that cannot be taken for an option, and needs no quoting in a shell, such as ssh's remote one."""
_QUOTED: Final = re.compile(r"""\\.|'[^']*+'|"(?:[^"\\]|\\.)*+\"""", re.DOTALL)
"""What a shell would take literally: an escaped character, or a string in single or double quotes."""
_SHELLS: Final = frozenset({"sh", "bash", "dash", "ash", "ksh", "zsh"})
_SHELL_ADVICE: Final = f"""write sh -c 'SCRIPT' sh {NODE}, with "$1" for the node in SCRIPT"""
_MAX_OUTPUT_BYTES: Final = 2_000


@dataclass(frozen=True, slots=True)
class Completed:
    problem: str
    """Such as "exited with status 1"; empty if it succeeded."""
    output: str
    """The last lines of its standard output and error, not redacted."""


def parse_command(command: str | Sequence[str], label: str) -> list[str]:
    """Return a command's arguments. `label` names the command in errors.

    Raises DscheckError, whose message never quotes the arguments, since they may contain a password.
    """
    if isinstance(command, str):
        try:
            arguments = shlex.split(command)
        except ValueError as error:
            raise DscheckError(f"{label} cannot be split into arguments: {str(error).lower()}") from None
        if operator := re.search(r"[|&;<>$`]", _QUOTED.sub("", command)):
            raise DscheckError(
                f"{label} has an unquoted {operator[0]}, but no shell runs it: {_SHELL_ADVICE}"
            )
    else:
        arguments = [str(argument) for argument in command]
    if not arguments:
        raise DscheckError(f"{label} is empty: use `true` to do nothing")
    # Within a script, the shell would parse the node's name as code. As the argument "$1", it is only data.
    if NODE in _find_script(arguments):
        raise DscheckError(f"{label} has {NODE} within a shell's script: {_SHELL_ADVICE}")
    if NODE not in arguments[0] and not which(arguments[0]):
        raise DscheckError(f"{label} cannot run: its first word is not an executable file or on the PATH")
    return arguments


def _find_script(arguments: Sequence[str]) -> str:
    """Return the script of `sh -c SCRIPT`, also behind `sudo` or the like; empty if there is none."""
    has_shell = False
    for option, following in pairwise(arguments):
        if has_shell and re.fullmatch("-[a-z]*", option) and "c" in option:
            return following
        has_shell = has_shell or PurePath(option).name in _SHELLS
    return ""


def require_safe_name(name: str) -> None:
    if not _NODE_NAME.fullmatch(name):
        raise DscheckError(
            f"{name!r} cannot be the name of a node: with `--node-names`, give names that start with a "
            "letter or digit, and have only those and _ . : @ / -"
        )


def run_commands(commands: Sequence[Sequence[str]], seconds: float) -> list[Completed]:
    """Run commands at the same time, and kill those that take longer than `seconds`.

    Each has its own session, so Ctrl-C does not reach it, and a server that it starts outlives dscheck.
    """
    deadline = monotonic() + seconds
    with ExitStack() as stack:
        # files, because a server that a command starts would keep a pipe open
        outputs = [stack.enter_context(TemporaryFile()) for _ in commands]
        processes = [_start(command, output) for command, output in zip(commands, outputs, strict=True)]
        return [
            Completed(_wait(process, deadline, seconds), _read_end(output))
            for process, output in zip(processes, outputs, strict=True)
        ]


def _start(command: Sequence[str], output: IO[bytes]) -> subprocess.Popen[bytes] | OSError:
    try:
        return subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
        )
    except OSError as error:
        return error


def _wait(process: subprocess.Popen[bytes] | OSError, deadline: float, seconds: float) -> str:
    """Return the `Completed.problem` of a process. At the deadline, `seconds` after its start, kill it."""
    if isinstance(process, OSError):
        return f"could not start ({process.strerror})"
    try:
        status = process.wait(max(0.0, deadline - monotonic()))
    except subprocess.TimeoutExpired:
        with suppress(OSError):  # it has just ended, or belongs to another user
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        return f"did not end within {seconds:g} s (see `--command-timeout`)"
    if status < 0:
        return f"was killed by signal {-status}"
    return f"exited with status {status}" if status else ""


def _read_end(output: IO[bytes]) -> str:
    """Return the last whole lines of a command's output, without control characters."""
    start = max(0, os.fstat(output.fileno()).st_size - _MAX_OUTPUT_BYTES)
    text = os.pread(output.fileno(), _MAX_OUTPUT_BYTES, start).decode(errors="replace")
    if start:  # a password in a line that was cut would not be recognized
        text = text.partition("\n")[2]
    return "".join(char if char.isprintable() or char == "\n" else " " for char in text).strip()
