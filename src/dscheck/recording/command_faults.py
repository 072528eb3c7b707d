"""Faults that a user's pair of commands injects and heals, for nodes that dscheck does not control."""

from __future__ import annotations

import os
import re
import shlex
import signal
import subprocess
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import KW_ONLY, dataclass, field
from itertools import pairwise
from pathlib import PurePath
from random import Random
from shutil import which
from tempfile import TemporaryFile
from time import monotonic, sleep
from typing import IO, Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.health import count_nodes, list_silent_nodes
from dscheck.recording.processes import interrupt_once, wait_until
from dscheck.recording.systems.system import System
from dscheck.recording.systems.urls import list_addresses

NODE: Final = "{node}"
_NODE_NAME: Final = re.compile(r"\w[\w.:@/-]*", re.ASCII)
"""A name that cannot be taken for an option, and needs no quoting in a shell, such as ssh's remote one."""
_QUOTED: Final = re.compile(r"""\\.|'[^']*+'|"(?:[^"\\]|\\.)*+\"""", re.DOTALL)
_SHELLS: Final = frozenset({"sh", "bash", "dash", "ash", "ksh", "zsh"})
_SHELL_ADVICE: Final = f"""write sh -c 'SCRIPT' sh {NODE}, with "$1" for the node in SCRIPT"""
_MAX_OUTPUT_BYTES: Final = 2_000


@dataclass(frozen=True, slots=True)
class Completed:
    """A command that has ended."""

    problem: str
    """Such as "exited with status 1"; empty if it succeeded."""
    output: str
    """The last lines of its standard output and error, not redacted."""


def parse_command(command: str | Sequence[str], label: str) -> list[str]:
    """Return a command's arguments. Raises DscheckError, which never quotes them: they may be secret."""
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
    """Raise DscheckError unless a node's name can be put into any argument."""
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
    start = max(0, os.fstat(output.fileno()).st_size - _MAX_OUTPUT_BYTES)
    text = os.pread(output.fileno(), _MAX_OUTPUT_BYTES, start).decode(errors="replace")
    if start:  # a password in a line that was cut would not be recognized
        text = text.partition("\n")[2]
    return "".join(char if char.isprintable() or char == "\n" else " " for char in text).strip()


_TARGETS: Final = ("one", "leader", "minority", "majority", "all")
_POLL_SECONDS: Final = 0.1


class HealError(DscheckError):
    """A heal command failed, so the fault may still be in effect."""


@dataclass(frozen=True)
class CommandFault:
    """A fault that one command injects and another heals. No shell runs them.

    A command with `{node}` in an argument runs once for each target, with the node's name in that place.

    Args:
        name: The fault's name. The suffix `:leader`, `:minority`, `:majority` or `:all` chooses the
            targets; by default, or with `:one`, it is one random node.
        inject: A list of arguments, or a string that is split as a shell would.
        heal: The same for the command that ends the fault. It also runs after an error or Ctrl-C.
        nodes: The nodes' names in order; by default the URL's hosts, or else the numbers from 1.
        seconds: The time between the two commands.
        timeout: The time limit for each command, in seconds.

    Raises:
        DscheckError: If a name or a command is invalid.
    """

    name: str
    inject: str | Sequence[str] = field(repr=False)  # it may have a password
    heal: str | Sequence[str] = field(repr=False)
    _: KW_ONLY
    nodes: Sequence[str] = ()
    seconds: float = 5.0
    timeout: float = 60.0
    _arguments: dict[str, list[str]] = field(default_factory=dict, init=False, repr=False, compare=False)

    def __post_init__(self) -> None:
        if not re.fullmatch(rf"\w[\w-]*(:({'|'.join(_TARGETS)}))?", self.name):
            raise DscheckError(
                f"{self.name!r} cannot be the name of a fault: write a word such as crash, "
                f"optionally with one of :{', :'.join(_TARGETS)}"
            )
        if isinstance(self.nodes, str) or len(set(self.nodes)) < len(self.nodes):
            raise DscheckError(f"the nodes' names must be a list without repetitions, not {self.nodes!r}")
        for node in self.nodes:
            require_safe_name(node)
        for step, command in (("inject", self.inject), ("heal", self.heal)):
            self._arguments[step] = parse_command(command, f"the {step} command of {self.name}")
        if not self._has_targets and ":" in self.name:
            raise DscheckError(f"the inject command of {self.name} needs {NODE}, for the name of its target")
        if not self._has_targets and NODE in " ".join(self._arguments["heal"]):
            raise DscheckError(
                f"the heal command of {self.name} has {NODE}, so the inject command needs it too"
            )

    @property
    def _has_targets(self) -> bool:
        return NODE in " ".join(self._arguments["inject"])

    @property
    def _target(self) -> str:
        return self.name.partition(":")[2] or "one"

    def _list_names(self, system: System) -> list[str]:
        return list(self.nodes) or _list_default_names(system)

    def check(self, system: System) -> None:
        """Raise DscheckError unless the fault's targets can be named in this system."""
        names, count = self._list_names(system), count_nodes(system)
        if self._has_targets:
            for name in names:
                require_safe_name(name)
        has_too_few = self._target != "one" and len(names) < count
        if has_too_few or (self._target == "leader" and len(names) != count):
            raise DscheckError(
                f"{self.name} needs one name for each node, in the same order, but there are "
                f"{len(names)} names for {count} nodes: correct `--node-names`"
            )
        if self._target == "minority" and len(names) < 3:
            raise DscheckError(f"{self.name} needs at least three nodes, but there are {len(names)}")

    def strike(
        self, system: System, recorder: Recorder, rng: Random, report: Callable[[str], None], timeout: float
    ) -> bool:
        """Inject the fault into a healthy system, and heal it. Return whether the inject command succeeded.

        A run takes these steps itself, unless a subclass overrides this method. `timeout` limits the wait for
        health. Raises HealError if the heal command fails.
        """
        leader: int | None = None

        def is_healthy() -> bool:
            nonlocal leader
            if self._target != "leader":
                return not list_silent_nodes(system)
            leader = system.leader()
            return leader is not None

        if not wait_until(is_healthy, timeout, _POLL_SECONDS):
            report(f"{self.name} was not injected: a node did not respond, or no single leader was known")
            return False
        targets = self._draw_targets(system, rng) if leader is None else [self._list_names(system)[leader]]
        with (
            recorder.fault(self.name, self._describe(targets)),
            self._keep_active(targets, system, report) as is_injected,
        ):
            sleep(self.seconds if is_injected else 0)
        return is_injected

    def _draw_targets(self, system: System, rng: Random) -> list[str]:
        """Return the targets' names; for `:leader` all names, since the leader is only known later."""
        names = self._list_names(system)
        size = len(names)
        count = {"one": 1, "minority": (size - 1) // 2, "majority": size // 2 + 1}.get(self._target, size)
        return sorted(rng.sample(names, count), key=names.index) if self._has_targets else []

    def _describe(self, targets: Sequence[str]) -> str:
        return f"node {', '.join(targets)}" if targets else "by a command"

    @contextmanager
    def _keep_active(
        self, targets: Sequence[str], system: System, report: Callable[[str], None]
    ) -> Iterator[bool]:
        """Inject the fault, yield whether that succeeded, and heal it. Raises HealError."""
        with interrupt_once() as defer_signals:
            try:
                try:
                    yield self._run("inject", targets, system, report)
                finally:
                    defer_signals()  # a signal just before this call must not skip the next block
            finally:
                is_healed = self._run("heal", targets, system, report)
        if not is_healed:
            raise HealError(f"the heal command of {self.name} failed ({self._describe(targets)})")

    def _run(self, step: str, targets: Sequence[str], system: System, report: Callable[[str], None]) -> bool:
        """Run the inject or heal command, report its failures, and return whether there were none."""
        arguments = self._arguments[step]
        nodes = targets if NODE in " ".join(arguments) else [""]
        commands = [[argument.replace(NODE, node) for argument in arguments] for node in nodes]
        with interrupt_once() as defer_signals:
            defer_signals()  # an injection that was cut short could take effect after the heal command
            results = run_commands(commands, self.timeout)
            for node, command, result in zip(nodes, commands, results, strict=True):
                if result.problem:
                    output = redact(redact(result.output, [system.url]), command) or "it printed nothing"
                    place = f" on node {node}" if node else ""
                    report(f"the {step} command of {self.name} {result.problem}{place}: {output}")
        return not any(result.problem for result in results)


def _list_default_names(system: System) -> list[str]:
    """Return the URL's hosts, with their ports if two are the same; without a URL, the numbers from 1."""
    if not system.schema_name:
        return [str(number) for number in range(1, len(system.network.hosts) + 1)]
    addresses = list_addresses(system.url)
    hosts = [re.sub(r":\d*$", "", address).strip("[]") for address in addresses]
    return hosts if len(set(hosts)) == len(hosts) else addresses
