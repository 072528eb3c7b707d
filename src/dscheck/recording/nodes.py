"""The servers of a recorded run, as the `Nodes` of the harness.

Faults come in rounds. With `--fault kill --fault pause`, a round is half a second without faults, then a
kill, then a pause. Faults never overlap: each waits for healthy nodes, and for an operation to succeed after
the previous one. A fault is built in, a user's pair of commands, or an own step.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, wait
from contextlib import AbstractContextManager, ExitStack, contextmanager
from contextvars import copy_context
from random import Random
from threading import TIMEOUT_MAX, Thread
from typing import Final

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import format_duration
from dscheck.common.text import remove_colours
from dscheck.common.user_frames import format_error
from dscheck.harness.account import suggest_waiting
from dscheck.harness.environment import Fault, Nodes
from dscheck.harness.plan import SECOND, FaultStep, to_nanoseconds
from dscheck.harness.roles import list_aimed_nodes
from dscheck.harness.run import Harness
from dscheck.histories.capture.recorder import Recorder
from dscheck.histories.history import NodeFailure
from dscheck.recording import faults
from dscheck.recording.command_faults import CommandFault, HealError
from dscheck.recording.health import (
    NodeMonitor,
    is_healthy,
    list_called_nodes,
    list_silent_nodes,
    name_nodes,
)
from dscheck.recording.processes import NotReadyError, get_start_timeout
from dscheck.recording.systems.steps import (
    call_step,
    explain_unfinished,
    list_absent_nodes,
    list_step_variants,
)
from dscheck.recording.systems.system import System

_ROUND_INTERVAL: Final = SECOND // 2
_QUOTED_NODES: Final = 3


class RealNodes(Nodes):
    """`report` shows a message to the user. `timeout` is the time to recover, in seconds."""

    def __init__(
        self,
        system: System,
        commands: Sequence[CommandFault],
        report: Callable[[str], None],
        recorder: Recorder,
        timeout: float,
        session_errors: tuple[type[BaseException], ...],
    ) -> None:
        self._system, self._report, self._recorder, self._timeout = system, report, recorder, timeout
        self._session_errors = session_errors
        self._commands = {command.name: command for command in commands}
        self._own_steps = set(list_step_variants(type(system))).difference(self._commands)
        self._monitor = NodeMonitor(system)
        self._leader: int | None = None
        """The index of the leader that `is_ready_for` last found, for the fault that follows."""
        self.names, self.called_names = name_nodes(system), list_called_nodes(system)
        self.election_time = to_nanoseconds(system.election_seconds)

    def draw_rounds(
        self, names: Sequence[str], harness: Harness, duration: int, seed: int
    ) -> Iterator[FaultStep]:
        """Yield rounds until `duration` has elapsed. All steps of a round get the earliest time at which they
        may begin."""
        rng = Random(seed)
        while names:
            time = min(harness.elapsed + _ROUND_INTERVAL, duration)
            yield from (self._draw_step(name, time, rng) for name in names)
            if harness.elapsed >= duration:
                return

    def _draw_step(self, fault: str, time: int, rng: Random) -> FaultStep:
        """The leader is not known yet, so a fault that aims at it gets all nodes as candidates."""
        if command := self._commands.get(fault):
            seconds, targets = command.seconds, command._draw_targets(self._system, rng) or self.names
        elif aimed := list_aimed_nodes(fault, self._system._node_roles):
            seconds = 0 if fault in self._own_steps else faults.get_duration(self._system)
            targets = [rng.choice(aimed)]
        elif fault in self._own_steps:
            seconds, targets = 0, rng.sample(self.names, len(self.names) if ":" in fault else 1)
        else:
            seconds, targets = faults.get_duration(self._system), faults.draw_targets(fault, self.names, rng)
        return FaultStep(time, fault, to_nanoseconds(seconds), tuple(targets), "healthy")

    def _list_targets(self, fault: str) -> Sequence[str]:
        """Return the nodes' names as a fault knows them. For a command they may be host names."""
        command = self._commands.get(fault)
        return command._list_names(self._system) if command and command._has_targets else self.names

    def is_healthy(self) -> bool:
        return is_healthy(self._system)

    def is_ready_for(self, step: FaultStep) -> bool:
        system, command = self._system, self._commands.get(step.fault)
        if command and command._target != "leader":
            return not list_silent_nodes(system)
        self._leader = system.leader()
        if self._leader is None and not command and not system.has_leader:  # a random node takes its place
            return not list_silent_nodes(system)
        return self._leader is not None

    def give_up(self, step: FaultStep) -> None:
        """A built-in fault ends the faults of the run. But a user's server may need long to come back, so
        after a command the next one is still tried."""
        if step.fault in self._commands:
            self._report(
                f"{step.fault} was not injected: a node did not respond, or no single leader was known"
            )
        else:
            reason = f"{self._system.name} did not become healthy, so {step.fault} was not injected"
            self.interruption = Doubt(reason, suggest_waiting(), name="unhealthy")

    def find_leader(self, step: FaultStep) -> str:
        """Return the leader. If the system has none, the step's first node, a random one, takes its place."""
        if self._leader is not None:
            return self._list_targets(step.fault)[self._leader]
        return min(step.nodes, key=self.list_absent().__contains__)

    def prepare(self, step: FaultStep, time: int, fault: Fault) -> AbstractContextManager[None]:
        if command := self._commands.get(step.fault):
            # For a fault that aims at the leader, the harness has put the leader first.
            targets = fault.nodes[:1] if command._target == "leader" else fault.nodes
            fault.nodes = targets if command._has_targets else ()
            fault.detail = command._describe(fault.nodes)
            return self._run_commands(command, fault)
        indexes = [self.names.index(name) for name in fault.nodes]
        if step.fault in self._own_steps:
            fault.detail, fault.is_over = ", ".join(fault.nodes), True
            return self._tolerate_failed_nodes(self._run_own_step(fault, indexes), fault)
        is_aimed = list_aimed_nodes(step.fault, self._system._node_roles)
        leader = indexes[0] if is_aimed else self.names.index(self.find_leader(step))
        fault.detail, effect = faults.prepare(self._system, fault, indexes, leader)
        return self._tolerate_failed_nodes(effect, fault)

    @contextmanager
    def _tolerate_failed_nodes(self, effect: AbstractContextManager[None], fault: Fault) -> Iterator[None]:
        """Apply the effect, and suppress its error if a node has failed.

        A node that does not come back is a violation, which `collect_failures` reports. It must not end the
        run with an error instead.
        """

        def tolerate(action: Callable[[], object]) -> None:
            try:
                action()
            except DscheckError:
                if not self.list_failed():
                    raise
                fault.has_struck = True

        with ExitStack() as stack:
            tolerate(lambda: stack.enter_context(effect))
            yield
            tolerate(stack.close)

    @contextmanager
    def _run_own_step(self, fault: Fault, nodes: Sequence[int]) -> Iterator[None]:
        """Call the system's method. It gets a thread, so that the run can end even if it never returns."""
        system, outcome = self._system, Future[None]()
        started_before = [server._pid for server in system.servers]

        def run() -> None:
            try:
                call_step(system, fault, nodes, self._session_errors)
            except BaseException as error:
                outcome.set_exception(error)
            else:
                outcome.set_result(None)

        Thread(target=copy_context().run, args=(run,), name="dscheck step", daemon=True).start()
        limit = len(nodes) * (2 * get_start_timeout() + self._timeout)
        problem = ""
        if not wait([outcome], min(limit, TIMEOUT_MAX)).done:
            problem = f"it was still running after {format_duration(limit)}"
        elif isinstance(error := outcome.exception(), NotReadyError):
            problem = error.problem
        elif isinstance(error, DscheckError):
            raise error
        elif error:
            raise DscheckError(f"the step {fault.kind} failed: {format_error(error)}") from error
        if problem:
            self.interruption, self.is_healed = explain_unfinished(fault, problem), False
        elif fault.error:
            self._recorder.note(f"{fault.name} failed", fault.error)
        # As after the setup, no power loss may take the files that were prepared for a server's start.
        if system.disk and started_before != [server._pid for server in system.servers]:
            system.disk.sync()
        yield

    @contextmanager
    def _run_commands(self, command: CommandFault, fault: Fault) -> Iterator[None]:
        """Keep a user's fault active during the block. If its heal command fails, no other fault follows."""
        try:
            with ExitStack() as stack:
                # `strike` is a method by which a user's subclass may replace the whole fault.
                if type(command).strike is CommandFault.strike:
                    active = command._keep_active(fault.nodes, self._system, self._report)
                    fault.has_struck = stack.enter_context(active)
                    fault.is_over = not fault.has_struck
                else:  # the subclass injects, waits and heals in one call, so the harness need not wait
                    fault.is_over, rng = True, Random(fault.begin)
                    stack.callback(self._run_own_strike, command, fault, rng)
                yield
        except HealError as error:
            remedy = "the fault may still be in effect: heal it by hand, and record again"
            self.interruption = Doubt(str(error), remedy, name="unhealed-fault")
            self.is_healed = fault.has_struck = False

    def _run_own_strike(self, command: CommandFault, fault: Fault, rng: Random) -> None:
        fault.has_struck = command.strike(self._system, self._recorder, rng, self._report, self._timeout)

    def list_absent(self) -> list[str]:
        return [self.names[node] for node in list_absent_nodes(self._system)]

    def list_failed(self) -> list[str]:
        return [self.names[node] for node in self._monitor.list_failed_nodes()]

    def list_silent(self) -> list[str]:
        return [self.names[node] for node in list_silent_nodes(self._system)]

    def report_logs(self, names: Sequence[str], redact: Callable[[str], str]) -> None:
        for name in names[:_QUOTED_NODES]:
            if log := remove_colours(self._monitor.quote_log(self.names.index(name), redact)):
                self._report(f"{name} at the end of the run:")
                for line in log.splitlines():
                    self._report(f"  log: {line}")

    def collect_failures(self, redact: Callable[[str], str]) -> list[NodeFailure]:
        """Return the nodes that have failed.

        If the run has commands, one of them may have stopped the node. Then none is returned, and
        `interruption` makes the verdict undecided instead.
        """
        failures = self._monitor.list_failures(redact)
        if not self._commands:
            return failures
        if failures and not self.interruption:
            reason = f"{failures[0].sentence}, unless a fault's command did"
            remedy = "to crash a node that dscheck started, use --fault kill"
            self.interruption = Doubt(reason, remedy, name="stopped-node")
        return []
