"""Runs the clients and the recovery phase of `record` on a fake system, in simulated time."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial
from itertools import count
from pathlib import Path
from random import Random
from types import SimpleNamespace
from typing import ClassVar

from dscheck.consistency.verification import Verification
from dscheck.harness.environment import Environment
from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, to_nanoseconds
from dscheck.harness.recovery import Recovery, RecoveryRules
from dscheck.histories.capture import recorder as capture
from dscheck.recording.load import RealLoad
from dscheck.recording.run import build_header
from dscheck.recording.runtime import Runtime, sleep, use_runtime
from dscheck.recording.systems.system import System
from dscheck.recording.workloads import load_workload_class
from dscheck.recording.workloads.workload import has_final_read
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.recorder import SimulatedRecorder
from dscheck.simulation.servers.half_open import HalfOpenConnections
from dscheck.simulation.servers.load import ServerLoad
from dscheck.simulation.servers.refusals import Refusals
from dscheck.simulation.servers.tasks import Tasks
from dscheck.simulation.settings import Settings
from dscheck.simulation.verdict.levels import read_history
from dscheck.simulation.verdict.recorded_check import check_run

CLIENTS = 8


class FakeSystem(System):
    name = "fake"
    levels: ClassVar = {"linearizable": ""}
    latency = 0.002
    """The mean time for a request, and for a reply."""
    seconds = 0.1
    """The length of a run."""
    random: Random

    def travel(self) -> None:
        """Let other clients run while a request or a reply is on its way."""
        sleep(self.random.expovariate(1 / self.latency))

    def version(self) -> str:
        return self.name

    def answers(self, node: int = 0) -> bool:
        return True


class _Time(Runtime):
    def __init__(self) -> None:
        self.events = EventQueue(is_virtual=True, deadline=None)
        self.tasks = Tasks(self.events, self, Refusals("fake"))

    def monotonic_ns(self) -> int:
        return self.events.now

    def sleep(self, seconds: float) -> None:
        self.tasks.wait(to_nanoseconds(seconds))


class _Clients(RealLoad):
    """The clients of `record`, as tasks instead of threads."""

    def __init__(self, time: _Time, system: FakeSystem, workload, header, seed: int) -> None:
        recorder = SimulatedRecorder(header, time.monotonic_ns)
        super().__init__(
            system,
            workload,
            recorder,
            time.events,
            clients=CLIENTS,
            processes=1,
            rate=None,
            seed=seed,
            timeout=100,
        )
        self._tasks, self._running, self._is_stopping = time.tasks, 0, False
        self._final_clients = {}
        for number in range(1, CLIENTS + 1):
            self._start(f"c{number}", partial(self._run_client, number, SimpleNamespace(wait=self._pause)))

    def _start(self, name: str, function: Callable[[], None]) -> None:
        def run() -> None:
            function()
            self._running -= 1

        self._running += 1
        self._tasks.start(name, run, partial(setattr, self.recorder, "current_client", capture.Client(name)))

    def _pause(self, seconds: float) -> bool:
        sleep(seconds)
        return self._is_stopping

    def stop(self) -> bool:
        self._is_stopping = True
        return True

    def wait_until_idle(self, timeout: int) -> bool:
        return not self._is_stopping or self._clock.advance(timeout, lambda: not self._running)

    def start_final_read(self, node: str) -> None:
        number = self._first_reader + self._names.index(node)
        client = self._create_client(number, self._system.session(number))
        client = self._final_clients.setdefault(node, client)
        self._start(f"{node} at {self._clock.now}", partial(self._attempt_final_read, node, client))


def _start_planned_clients(time: _Time, system: FakeSystem, workload, header, seed: int) -> ServerLoad:
    """Start the clients of `record --simulate`."""
    settings = Settings(nodes=len(system.network.hosts), concurrency=CLIENTS)
    world = SimpleNamespace(
        settings=settings,
        transport=None,
        events=time.events,
        tasks=time.tasks,
        sessions=ExitStack(),
        surroundings=SimpleNamespace(seed=seed),
        network=SimpleNamespace(last_late_arrival=0),
    )
    numbers = count()
    load = ServerLoad(world, system, workload, header, numbers, HalfOpenConnections(waits=False))
    for start in range(0, to_nanoseconds(system.seconds), to_nanoseconds(system.latency)):
        step = CallStep(start, system.random.choice(settings.node_names), next(numbers))
        time.events.schedule(time.events.now + start, load.start_step, step)
    return load


def record(system_class: type[FakeSystem], name: str, seed: int, *, simulate: bool = False) -> Verification:
    """Do what `dscheck record --verify` does. A violation that ends the run raises FindingError."""
    time, system, workload = _Time(), system_class(Path()), load_workload_class(name)(keys=4)
    system.random = Random(seed)
    with closing(time.tasks), use_runtime(time), ExitStack() as stack:
        system.start()
        stack.callback(system.stop)
        setup = time.tasks.start("setup", lambda: workload.prepare(system.session()))
        time.events.advance(100 * SECOND, lambda: setup.is_done)
        header = build_header(system, workload, has_faults=False)
        if simulate:
            load = _start_planned_clients(time, system, workload, header, seed)
        else:
            load = _Clients(time, system, workload, header, seed)
        time.events.advance(to_nanoseconds(system.seconds))
        nodes = SimpleNamespace(
            called_names=(),
            names=load._names,
            max_clock_offset=0,
            is_healed=True,
            finish_healing=lambda _: None,
            list_absent=list,
            list_failed=list,
            is_healthy=lambda: True,
        )
        rules = RecoveryRules(
            timeout=100 * SECOND,
            has_final_read=has_final_read(workload),
            retry_interval=20 * MILLISECOND,
            settle=to_nanoseconds(system.settle_seconds),
        )
        recovery = Recovery(Environment(time.events, nodes, load), rules)
        recovery.run(faults=())
        time.tasks.close()
    history = read_history(load.recorder.to_bytes({"account": recovery.build_account().to_json()}))
    return check_run(history, system_class, system.level, workload.verify_level)
