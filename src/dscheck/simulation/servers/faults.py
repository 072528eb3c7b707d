"""The servers of a run, in the form that the nemesis needs to inject faults and to wait for recovery.

`SimulatedNodes` kills, pauses and partitions nodes. `SystemNodes` adds what only the `System` knows: whether
its nodes are healthy, and how to promote a replica. That code blocks, so it runs as tasks.

The fault `failover` is a partition that isolates the primary. Just before it is healed, the first replica
that it has cut off is promoted, so writes that only the old primary has may be lost.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import partial
from typing import Final

from dscheck.harness.environment import Fault
from dscheck.harness.plan import FaultStep
from dscheck.recording.health import is_healthy, list_silent_nodes
from dscheck.recording.runtime import sleep
from dscheck.recording.systems.system import System
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.faults import SimulatedNodes
from dscheck.simulation.execution.workloads import locate_errors
from dscheck.simulation.servers.steps import StepRunner
from dscheck.simulation.servers.tasks import Task
from dscheck.simulation.servers.world import ServerWorld

_CHECK_INTERVAL_SECONDS: Final = 0.1


class SystemNodes(SimulatedNodes):
    """The nodes of a system.

    `primary` is the index of the leader, in a system whose leader changes only when a replica is promoted. It
    is None if the system elects its leader, or has none. With `promotes`, a replica is promoted at the end of
    each partition that has cut it off from the primary.
    """

    _world: ServerWorld

    def __init__(
        self, world: ServerWorld, system: System, primary: int | None, steps: StepRunner, *, promotes: bool
    ) -> None:
        super().__init__(world)
        self._steps = steps
        self._system, self._primary, self._promotes = system, primary, promotes
        self._health_check: Task | None = None
        self._promotion: Task | None = None

    def find_leader(self, step: FaultStep) -> str:
        """Return the primary if it is known. Otherwise guess that the node that sends most is the leader.

        A query of the system would take simulated time, and so delay the fault.
        """
        is_known = self._primary is not None and self._primary not in self._absent
        return self.names[self._primary or 0] if is_known else super().find_leader(step)

    @property
    def _absent(self) -> list[int]:
        return [node for node, name in enumerate(self.names) if self._world.servers[name].is_absent]

    def list_absent(self) -> Sequence[str]:
        return [self.names[node] for node in self._absent]

    def end_when_done(self, fault: Fault, end: Callable[[], None]) -> bool:
        if is_own_step := fault.kind in self._world.settings.own_steps:
            self._steps.start(fault, end)
        return is_own_step

    def prepare(self, step: FaultStep, time: int, fault: Fault) -> AbstractContextManager[None]:
        effect = super().prepare(step, time, fault)
        return self._fail_over(effect, fault) if self._promotes and step.kind == "partition" else effect

    @contextmanager
    def _fail_over(self, partition: AbstractContextManager[None], fault: Fault) -> Iterator[None]:
        with partition:
            yield
            cut_off = self._list_cut_off_replicas(fault)
            if cut_off and not self._is_promoting:
                replica = self._primary = cut_off[0]
                fault.detail += f" ({self.names[replica]} is promoted at its end)"
                self._world.clients.recorder.note("promotion", self.names[replica])
                fault.has_struck = True  # it has had an effect, even if it blocked no message
                self._promotion = self._start(partial(self._system.promote, replica))

    def _list_cut_off_replicas(self, partition: Fault) -> list[int]:
        """Return the nodes that the primary cannot reach because of this partition."""
        assert self._primary is not None
        links = (self._world.network.get_link(self.names[self._primary], name) for name in self.names)
        return [
            node
            for node, link in enumerate(links)
            if node not in self._absent and any(link_fault.fault is partition for link_fault in link.faults)
        ]

    @property
    def _is_promoting(self) -> bool:
        return self._promotion is not None and not self._promotion.is_done

    def finish_healing(self, timeout: int) -> None:
        """After the last fault, wait until the nodes have restarted and any promotion has ended."""
        super().finish_healing(timeout)
        self._world.events.advance(timeout, lambda: not self._is_promoting)

    def is_healthy(self) -> bool:
        """Whether a task that polls the system has found it healthy.

        This must not block, so the first call only starts that task. After True, the next call starts a new
        one.
        """
        if self._health_check is None:
            self._health_check = self._start(self._wait_until_healthy)
        elif self._health_check.is_done:
            self._health_check = None
            return True
        return False

    def _wait_until_healthy(self) -> None:
        while self._is_promoting or not is_healthy(self._system, self._absent):
            sleep(_CHECK_INTERVAL_SECONDS)

    def list_silent(self) -> Sequence[str]:
        """Return the nodes that do not respond to a health check; all, if the check itself hangs."""
        silent: list[int] = []
        present = [name for name in self.names if name not in self.list_absent()]
        task = self._start(lambda: silent.extend(list_silent_nodes(self._system, self._absent)))
        has_ended = self._world.events.advance(self._world.settings.recovery_timeout, lambda: task.is_done)
        return [self.names[node] for node in silent] if has_ended else present

    def _start(self, function: Callable[[], None]) -> Task:
        """Run the system's code as a task, on the client that sets up the nodes."""
        return self._world.tasks.start(SETUP_CLIENT, locate_errors("system")(function))
