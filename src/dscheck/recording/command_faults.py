"""Faults that a user's pair of commands injects and heals, for nodes that dscheck does not control.

    CommandFault("crash:minority", "docker kill {node}", "docker start {node}", nodes=["a", "b", "c"])

Each time that this fault is due, one of the three nodes is drawn, say b. `docker kill b` runs, and five
seconds later `docker start b`. The heal command runs even after an error or Ctrl-C, so that the user's
cluster is not left broken.

Other modules use some private methods of `CommandFault`. They have an underscore because users subclass it,
and a public name could clash with one of theirs.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import KW_ONLY, dataclass, field
from random import Random
from time import sleep
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.redaction import redact
from dscheck.histories.capture.recorder import Recorder
from dscheck.recording.commands import NODE, parse_command, require_safe_name, run_commands
from dscheck.recording.health import count_nodes, is_users_server, list_silent_nodes
from dscheck.recording.processes import interrupt_once, wait_until
from dscheck.recording.systems.system import System
from dscheck.recording.systems.urls import list_addresses

_TARGETS: Final = ("one", "leader", "minority", "majority", "all")
"""The suffixes of a fault's name, as in `crash:leader`."""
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
    """The parsed commands, under the keys "inject" and "heal"."""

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
        """Whether the commands name nodes. Otherwise each runs once, for the system as a whole."""
        return NODE in " ".join(self._arguments["inject"])

    @property
    def _target(self) -> str:
        """One of `_TARGETS`."""
        return self.name.partition(":")[2] or "one"

    def _list_names(self, system: System) -> list[str]:
        return list(self.nodes) or _list_default_names(system)

    def check(self, system: System) -> None:
        """Raise DscheckError unless the fault's targets can be named in this system."""
        names, count = self._list_names(system), count_nodes(system)
        if self._has_targets:
            for name in names:
                require_safe_name(name)
        # A single target may be drawn from a subset of the nodes, but a minority, a majority or all must be
        # of the whole system. The leader is known by its index, which needs exactly one name for each node.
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

        A run calls this method only if a subclass overrides it; otherwise it takes the same steps itself.

        Args:
            system: The system under test.
            recorder: It records the start and the end of the fault in the history.
            rng: It chooses the targets.
            report: Called with each message for the user.
            timeout: The time limit for the system to become healthy, in seconds.

        Raises:
            DscheckError: If the heal command fails.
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
        """Return the targets' names, or none if the commands name no nodes.

        For `:leader` it returns all names, since the leader is only known when the fault is injected.
        """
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
            # No signal may interrupt the heal command. The first one may arrive just before
            # `defer_signals()`, so healing needs a `finally` of its own.
            try:
                try:
                    yield self._run("inject", targets, system, report)
                finally:
                    defer_signals()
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
                    # Hide any password that the output repeats from the URL or the command.
                    output = redact(redact(result.output, [system.url]), command) or "it printed nothing"
                    place = f" on node {node}" if node else ""
                    report(f"the {step} command of {self.name} {result.problem}{place}: {output}")
        return not any(result.problem for result in results)


def _list_default_names(system: System) -> list[str]:
    """Return the URL's hosts, with their ports if two are the same; without a URL, the numbers from 1."""
    if not is_users_server(system):
        return [str(number) for number in range(1, len(system.network.hosts) + 1)]
    addresses = list_addresses(system.url)
    hosts = [re.sub(r":\d*$", "", address).strip("[]") for address in addresses]
    return hosts if len(set(hosts)) == len(hosts) else addresses
