"""The `Server` that a system's code gets in a simulation: its commands run on a simulated machine."""

import os
import re
import signal
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, suppress
from pathlib import Path
from typing import Any, Final, Protocol, cast

from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import register_copied
from dscheck.common.launching.sandbox import Sandbox
from dscheck.common.option_names import format_option
from dscheck.harness.plan import SECOND
from dscheck.recording.assertion_files import OUTPUT_VARIABLE
from dscheck.recording.log_errors import quote_fatal_error
from dscheck.recording.network.hosts import Network
from dscheck.recording.node_commands import CommandResult, Unfinished
from dscheck.recording.processes import Server, get_start_timeout, wait_until
from dscheck.recording.role_process import IDLE_COMMAND, RoleOptions, count_exits, limit_exits, remove_exits
from dscheck.recording.runtime import REAL, get_runtime, sleep, use_runtime
from dscheck.recording.systems.roles import name_system_folder
from dscheck.simulation.events import MAX_LOOKAHEAD
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.server import Entries, User
from dscheck.simulation.servers.assertions import ASSERTIONS_FILE
from dscheck.simulation.servers.files import SystemFolder
from dscheck.simulation.servers.nodes import ServerNode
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
    """A server on a simulated machine. After the setup, only faults and own steps stop and start it.

    If it fails, the run ends, so the system's code never sees it as ended. Faults do not change
    `_should_run`.
    """

    def __init__(self, *arguments: Any, **options: Any) -> None:
        super().__init__(*arguments, **options)
        self._runtime = cast("_Simulation", get_runtime())
        hosts, names = self._runtime.network.hosts, self._runtime.world.settings.node_names
        self._number = hosts.index(self._host) + 1 if self._host in hosts else 0
        """The number of its host, from 1; 0 if it has none."""
        self._node_name = names[self._number - 1] if self._number else ""
        self._has_project = self._has_succeeded = False

    def _adopt_role(self, options: RoleOptions) -> None:
        self._role_options, self._has_project = options, True

    def start(self) -> None:
        runtime, world = self._runtime, self._runtime.world
        if not self._number:
            runtime.refusals.refuse("starts a `Server` without a `host`; pass one of `self.network.hosts`")
        if world.running_step and not world.servers[self._node_name].is_absent:
            runtime.refusals.refuse("starts a server on a running node; stop that first, or raise NoEffect")
        if self._should_run or (runtime.is_set_up and not world.running_step):
            runtime.refusals.refuse("starts a server after its setup, or twice")
        program = self._resolve_program(IDLE_COMMAND if self._has_succeeded else self._command)
        files = self._read_files()
        world.start_server(self._number, program, self._owner, files, has_project=self._has_project)
        if self._role_options.ends:
            world.servers[self._node_name].on_success = self._become_idle
        self._should_run = True

    def _become_idle(self) -> None:
        """Keep the node up without its command, which has ended."""
        node, self._has_succeeded = self._runtime.world.servers[self._node_name], True
        node.machine.replace_programs(self._resolve_program(IDLE_COMMAND), self._owner)
        node.kill(loses_power=False)
        node.start()

    def _run_on_node(self, words: Sequence[str]) -> CommandResult | Unfinished:
        world = self._runtime.world
        if not self._should_run:
            return Unfinished.NODE_DOWN
        node = world.servers[self._node_name]
        if not self._runtime.is_set_up or world.running_step:  # it may just have been started
            wait_until(lambda: node.is_running, get_start_timeout())
        if not node.is_running:
            return Unfinished.NODE_DOWN
        program = self._resolve_program(words, is_further=True)
        task, results = world.tasks.current, list[CommandResult | Unfinished]()

        def finish(result: CommandResult | Unfinished) -> None:
            results.append(result)
            world.tasks.wake(task)

        node.note_request()
        node.commands.start(program, self._owner, finish)
        node.request_turn()
        world.tasks.wait(None)
        return results[0]

    def _fail_if_it_keeps_exiting(self) -> bool:
        """Return False, or raise DscheckError.

        A command that has connected or crashed may only wait for a peer or a lease, and so gets all its time.
        """
        if not (self._role_options.restarts and self._runtime.world.servers[self._node_name].is_undisturbed):
            return False
        log, limit = self.read_log(), limit_exits(get_start_timeout())
        if count_exits(log) < limit:
            return False
        raise DscheckError(
            f"the command of {self._node_name} exited {limit} times before it listened: "
            f"{quote_fatal_error(remove_exits(log))}; "
            f"to allow more exits, raise {format_option('start_timeout')}"
        )

    def set_command(self, command: Sequence[str | Path]) -> None:
        super().set_command(command)
        self._has_succeeded = False
        if self._should_run and (node := self._find_node_to_change()):
            self._runtime.world.copy_files(node.name, self._read_files(), self._owner)
            node.machine.replace_programs(self._resolve_program(self._command), self._owner)

    def _read_files(self) -> Entries:
        """Return the system's folder, without the large data of other roles' built-in systems."""
        roles = self._runtime.world.settings.roles
        others = {f"./{name_system_folder(role)}" for role in roles if role != roles[self._number - 1]}
        return self._runtime.folder.read(others)

    @property
    def _owner(self) -> User | None:
        return self._user and (self._user.pw_uid, self._user.pw_gid)

    def _resolve_program(self, command: Sequence[str], *, is_further: bool = False) -> Program:
        """Return a command and the environment as the machine gets them. A further one is an operation's."""
        world, folder = self._runtime.world, self._runtime.folder
        register_copied(self._settings)
        real = Program.resolve(command, {**world.machine_host.access.variables, **self._settings})
        words = [real.command[0], *map(self._locate_argument, command[1:], real.command[1:])]
        variables = {name: folder.translate(value) for name, value in real.environment.items()}
        variables.setdefault(OUTPUT_VARIABLE, f"{world.machine_host.working_folder}/../{ASSERTIONS_FILE}")
        program = Program(tuple(map(folder.translate, words)), variables)
        has_machine = is_further or world.running_step
        if has_machine and (hidden := world.list_hidden_files(self._node_name, program)):
            self._runtime.refusals.refuse(
                f"starts a command that needs {hidden[0]}, but a node has its own temporary folders; "
                "move that elsewhere, or beside the files of the first command"
            )
        return program

    def _locate_argument(self, given: str, resolved: str) -> str:
        """If an argument names a file of the project by a relative path, return the node's own version."""
        host, project = self._runtime.world.machine_host, os.getcwd()
        if not self._has_project or given == resolved or host.is_private(project):
            return resolved
        if os.path.abspath(given) != resolved or not Path(resolved).is_relative_to(project):
            return resolved
        return os.path.normpath(f"{host.project_folder}/{os.path.relpath(resolved, project)}")

    def run(self, seconds: float) -> int | None:
        """Run a setup command in real time, or repeat its cached changes to the folder. Return its exit
        status."""
        if self._runtime.world.nodes:
            self._runtime.refusals.refuse(LATE_COMMAND, is_bypass=True)
        with use_runtime(REAL):
            real = Server(self._command, self._log, self._user and self._user.pw_name, None, self._settings)
            real._sandbox = Sandbox(self._runtime.world.machine_host.access)
            return self._runtime.folder.run_once(self._command, lambda: real.run(seconds))

    def wait_until(self, is_ready: Callable[[], bool], goal: str = "it to respond") -> None:
        """A system counts its nodes from 1, but a simulation's reports name them from n0. So "node 1" in
        `goal` is replaced by "n0", and a goal that names no node gets the name."""
        if self._number:
            goal, is_named = re.subn(rf"\bnode {self._number}\b|^it\b", self._node_name, goal)
            goal = goal if is_named or self._node_name in goal.split() else f"{goal} (on {self._node_name})"
        super().wait_until(lambda: is_ready() or self._fail_if_it_keeps_exiting(), goal)

    def read_log(self) -> str:
        with suppress(KeyError):  # it has not started
            return self._runtime.world.nodes[self._node_name].read_log().decode(errors="replace")
        return ""

    @property
    def _has_ended(self) -> bool:
        return False

    @property
    def _has_completed(self) -> bool:
        return self._has_succeeded

    def _find_node_to_change(self) -> ServerNode | None:
        """Return the node of a started server, if a step is running. Otherwise note a refusal.

        The refusal is only noted. So it has no effect when the system shuts down after the run.
        """
        world, refusals = self._runtime.world, self._runtime.refusals
        if not world.running_step:
            refusals.note("stops a server itself, or changes its command; only a method with @step may")
            return None
        node = world.servers[self._node_name]
        if node.machine.count_programs() > 1:
            refusals.refuse("stops or changes one of several servers on a host")
        return node

    def expect_exit(self) -> None:
        if self._should_run and (node := self._find_node_to_change()):
            self._should_run, node.is_absent = False, True

    def kill(self) -> None:
        if node := self._begin_stopping():
            node.shut_down()
            sleep(MAX_LOOKAHEAD / SECOND)  # the machine may have run ahead, and must not start in its past

    def stop(self, by: signal.Signals = signal.SIGTERM) -> None:
        if node := self._begin_stopping():
            if by not in (signal.SIGKILL, signal.SIGSTOP):
                wait_until(node.send_signal(int(by)), get_start_timeout())
            self.kill()

    def _begin_stopping(self) -> ServerNode | None:
        """Return its node, unless there is nothing to stop, or that is refused."""
        self.expect_exit()
        world = self._runtime.world
        node = world.servers.get(self._node_name)
        return node if world.running_step and node and node.is_absent else None

    def paused(self) -> AbstractContextManager[None]:  # type: ignore[override]
        self._runtime.refusals.refuse("pauses a server itself")
