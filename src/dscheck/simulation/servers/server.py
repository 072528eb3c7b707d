"""The `Server` that a system's code gets in a simulation: its commands run on a simulated machine."""

from __future__ import annotations

import re
import signal
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from typing import Any, Final, Protocol, cast

from dscheck.recording.network.hosts import Network
from dscheck.recording.processes import Server
from dscheck.recording.runtime import REAL, get_runtime, use_runtime
from dscheck.simulation.machines.program import Program
from dscheck.simulation.servers.files import SystemFolder
from dscheck.simulation.servers.refusals import Refusals
from dscheck.simulation.servers.world import ServerWorld

LATE_COMMAND: Final = "runs a command while its servers are running"


class _Simulation(Protocol):
    """The parts of `SimulatedRuntime` that a server uses."""

    folder: SystemFolder
    network: Network
    refusals: Refusals
    world: ServerWorld
    is_set_up: bool


class SimulatedServer(Server):
    """A server on a simulated machine. Once it has started, only faults stop and restart it.

    If it exits, the run ends, so the system's code never sees it as ended (`_has_ended`). Of the inherited
    fields, `_settings` has additional environment variables, and `_should_run` is true once it has started.
    """

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._runtime = cast("_Simulation", get_runtime())
        hosts, names = self._runtime.network.hosts, self._runtime.world.settings.node_names
        self._number = hosts.index(self._host) + 1 if self._host in hosts else 0
        """The number of its host, from 1; 0 if it has none."""
        self._node_name = names[self._number - 1] if self._number else ""

    def start(self) -> None:
        runtime, folder = self._runtime, self._runtime.folder
        if not self._number:
            runtime.refusals.refuse("starts a `Server` without a `host`; pass one of `self.network.hosts`")
        if self._should_run or runtime.is_set_up:
            runtime.refusals.refuse("starts a server after its setup, or twice")
        real = Program.resolve(self._command, self._settings)
        variables = {name: folder.translate(value) for name, value in real.environment.items()}
        program = Program(tuple(map(folder.translate, real.command)), variables)
        user = self._user and (self._user.pw_uid, self._user.pw_gid)
        runtime.world.start_server(self._number, program, user, folder.read())
        self._should_run = True

    def run(self, seconds: float) -> int | None:
        """Run a setup command in real time, and return its exit status.

        If an earlier run has executed the same commands, `run_once` only repeats their changes to the folder.
        """
        if self._runtime.world.nodes:
            self._runtime.refusals.refuse(LATE_COMMAND)
        with use_runtime(REAL):
            real = Server(self._command, self._log, self._user and self._user.pw_name, None, self._settings)
            return self._runtime.folder.run_once(self._command, lambda: real.run(seconds))

    def wait_until(self, is_ready: Callable[[], bool], goal: str = "it to respond") -> None:
        """Wait until `is_ready`. `goal` describes that condition for the error message.

        A system counts its nodes from 1, but a simulation's reports name them from n0. So "node 1" in `goal`
        is replaced by "n0". A goal that names no node gets the name.
        """
        if self._number:
            goal, is_named = re.subn(rf"\bnode {self._number}\b|^it\b", self._node_name, goal)
            goal = goal if is_named else f"{goal} (on {self._node_name})"
        super().wait_until(is_ready, goal)

    def read_log(self) -> str:
        with suppress(KeyError):  # it has not started
            chunks = self._runtime.world.nodes[self._node_name].log
            return b"".join(chunk.data for chunk in chunks).decode(errors="replace")
        return ""

    @property
    def _has_ended(self) -> bool:
        return False

    def kill(self) -> None:
        """Refuse to stop a server that should run. After a failed start, there is nothing to stop.

        The refusal is only noted. So it has no effect when the system shuts down after the run.
        """
        if self._should_run:
            self._runtime.refusals.note("stops a server itself")

    def stop(self, by: signal.Signals) -> None:
        self.kill()

    def paused(self) -> AbstractContextManager[None]:  # type: ignore[override]
        self._runtime.refusals.refuse("pauses a server itself")
