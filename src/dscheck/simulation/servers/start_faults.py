"""Crashes nodes during their first start, before the run has clients or a history.

A fault waits for its point until its node receives a request. So it never interrupts one of the test's own,
which need not tolerate that. The workload prepares its data only when these faults are over.

A node that exits after such a fault, or is not ready within twice `--start-timeout`, has failed.
"""

from dataclasses import dataclass, field
from typing import Final, cast

from dscheck.common.account import Doubt
from dscheck.common.errors import DscheckError
from dscheck.harness.environment import Load
from dscheck.harness.plan import MILLISECOND, FaultStep, Plan
from dscheck.harness.recovery import BACKOFF_FACTOR, RecoveryRules
from dscheck.recording.assertions.results import AssertionCounts
from dscheck.recording.health import is_healthy
from dscheck.recording.systems.system import System
from dscheck.simulation.execution.faults import SimulatedNodes
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.execution.run import Execution
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.trace import Failure, Limit, Run

_POLL_INTERVAL: Final = 100 * MILLISECOND


class FailedAfterFault(DscheckError):  # noqa: N818
    """The setup has failed after a fault. So unlike other errors of the setup, it has a run."""

    def __init__(self, run: Run) -> None:
        super().__init__("the setup failed after a fault")
        self.run = run


@dataclass
class _NoClients:
    recorder: SimulatedRecorder
    descriptions: dict[int, str] = field(default_factory=dict)
    unstarted: set[int] = field(default_factory=set)


class StartFaults(Execution):
    """Creating it schedules the faults. It is the run's execution if the setup fails."""

    _world: ServerWorld

    def __init__(self, world: ServerWorld, plan: Plan) -> None:
        world.clients = _NoClients(SimulatedRecorder({}, lambda: world.events.now))
        # Of the clients, the nemesis needs only the recorder.
        rules = RecoveryRules(timeout=0, has_final_read=False, retry_interval=0)
        super().__init__(world, plan, SimulatedNodes(world), cast(Load, world.clients), rules)
        self._steps = [
            one for one in plan.steps if isinstance(one, FaultStep) and one.trigger == "start-point"
        ]
        self._is_preparing = False
        for step in self._steps:
            self.nemesis.schedule(0, step)

    @property
    def start_timeout(self) -> int:
        """The time limit for a start, which the faults and a node's own backoff extend."""
        outages = sum(step.duration for step in self._steps)
        return self._world.settings.init_timeout * (2 if self._steps else 1) + (1 + BACKOFF_FACTOR) * outages

    def finish(self, system: System) -> None:
        """In the task that has started the system, wait until the faults are over, and the nodes respond."""
        events, nemesis = self._world.events, self.nemesis
        started, wait = events.now, max((step.wait for step in self._steps), default=0)
        # A node that serves no clients may still be starting.
        while nemesis.unhealed and events.now < wait + max([started, *(one.end for one in nemesis.faults)]):
            self._world.tasks.wait(_POLL_INTERVAL)
        for injection in nemesis.injections:
            injection.stop_waiting()
        deadline = events.now + self.start_timeout
        while nemesis.faults and not is_healthy(system):
            if events.now > deadline:
                raise DscheckError("the nodes did not respond again")
            self._world.tasks.wait(_POLL_INTERVAL)
        self._is_preparing = True

    def explain(self, cause: DscheckError | Failure) -> FailedAfterFault:
        """Return the run in which the setup has ended with this error, or with a node's failure."""
        if isinstance(cause, Failure):
            self._cause = cause
        elif self._is_preparing:  # a node may respond before all that it depends on does
            doubt = Doubt(
                f"after a fault in the first start, {cause}", "see the nodes' logs", name="failed-setup"
            )
            self._cause = Limit("steps", doubt)
        else:
            [node] = self.nemesis.faults[-1].nodes
            self._cause = Failure("hang", node, f"{node} was restarted in its first start, and then {cause}")
        files = {name: node.machine.read_files() for name, node in self._world.nodes.items()}
        return FailedAfterFault(self.build_run(files))

    def _count_assertions(self) -> AssertionCounts:
        return AssertionCounts()
