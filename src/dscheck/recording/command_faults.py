"""Faults that a user's pair of commands injects and heals, for nodes that dscheck does not control."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass, field
from random import Random
from time import sleep
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.histories.recorder import Recorder
from dscheck.recording.commands import NODE, parse_command, require_safe_name, run_commands
from dscheck.recording.health import count_nodes, list_silent_nodes
from dscheck.recording.processes import interrupt_once, wait_until
from dscheck.recording.systems.system import System
from dscheck.recording.systems.urls import list_addresses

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
        for name in names if self._has_targets else ():
            require_safe_name(name)
        if self._target == "leader" and len(names) != count:
            raise DscheckError(
                f"{self.name} needs one name for each node, in the same order, but there are "
                f"{len(names)} names for {count} nodes"
            )
        if self._target == "minority" and len(names) < 3:
            raise DscheckError(f"{self.name} needs at least three nodes, but there are {len(names)}")

    def strike(
        self, system: System, recorder: Recorder, rng: Random, report: Callable[[str], None], timeout: float
    ) -> bool:
        """Inject the fault into a healthy system, and heal it. Return whether the inject command succeeded.

        `timeout` limits the wait for health. Raises HealError if the heal command fails.
        """
        targets = self._choose_targets(system, rng, timeout)
        if targets is None:
            report(f"{self.name} was not injected: a node did not respond, or no single leader was known")
            return False
        description = f"node {', '.join(targets)}" if targets else "by a command"
        with recorder.fault(self.name, description), interrupt_once() as defer_signals:
            try:
                try:
                    is_injected = self._run("inject", targets, system, report)
                    sleep(self.seconds if is_injected else 0)
                finally:
                    defer_signals()  # a signal just before this call must not skip the next block
            finally:
                is_healed = self._run("heal", targets, system, report)
        if not is_healed:
            raise HealError(f"the heal command of {self.name} failed ({description})")
        return is_injected

    def _choose_targets(self, system: System, rng: Random, timeout: float) -> list[str] | None:
        """Wait until the system is healthy, and return the targets' names; None on timeout."""
        names = self._list_names(system)
        leader: int | None = None

        def is_healthy() -> bool:
            nonlocal leader
            if self._target != "leader":
                return not list_silent_nodes(system)
            leader = system.leader()
            return leader is not None

        if not wait_until(is_healthy, timeout, _POLL_SECONDS):
            return None
        if leader is not None:
            return [names[leader]]
        size = len(names)
        counts = {"one": 1, "minority": (size - 1) // 2, "majority": size // 2 + 1, "all": size}
        return sorted(rng.sample(names, counts[self._target]), key=names.index) if self._has_targets else []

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
