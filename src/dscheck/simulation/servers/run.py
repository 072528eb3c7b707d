"""Executes a plan of calls and faults on real servers.

1. The system's own code starts its servers, and the workload prepares its data. That code is the same as
   in `dscheck record`, but runs as a task in simulated time. `StartFaults` may crash nodes meanwhile.
2. All disks are synced, so that no power loss takes what the setup has written.
3. The base class `Execution` runs the plan and the recovery phase.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import Any, Final, NamedTuple

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.harness.plan import MILLISECOND, SECOND, Plan, get_fault_kind, to_nanoseconds
from dscheck.harness.recovery import RecoveryRules
from dscheck.recording.assertions.results import AssertionCounts
from dscheck.recording.processes import limit_starts
from dscheck.recording.role_process import doubt_failing_restarts
from dscheck.recording.run import advise_on_settling, build_header
from dscheck.recording.systems.steps import list_steps
from dscheck.recording.systems.system import NoEffect, System
from dscheck.recording.workloads.workload import Workload
from dscheck.simulation.drawing.points.episodes import needs_events
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.execution.run import Execution, number_further_calls
from dscheck.simulation.execution.workloads import locate_errors
from dscheck.simulation.search.starting import StartError, quote_lines
from dscheck.simulation.search.trial import RunCutOff
from dscheck.simulation.servers.client_program.choice import MOVE_CLASS, find_declared_need, locate_class
from dscheck.simulation.servers.client_program.remote import start_in_program
from dscheck.simulation.servers.failed_start import keeping_logs
from dscheck.simulation.servers.faults import SystemNodes
from dscheck.simulation.servers.half_open import HalfOpenConnections
from dscheck.simulation.servers.host import ServerHost
from dscheck.simulation.servers.load import ServerLoad
from dscheck.simulation.servers.runtime import SimulatedRuntime
from dscheck.simulation.servers.start_faults import FailedAfterFault, StartFaults
from dscheck.simulation.servers.steps import StepRunner
from dscheck.simulation.servers.system import SimulatedSystem
from dscheck.simulation.servers.world import ServerWorld
from dscheck.simulation.settings import DISK_ERROR, Settings
from dscheck.simulation.trace import Failure, Run, RunEnded

_RETRY_INTERVAL: Final = 200 * MILLISECOND
"""The pause between two attempts at a node's final read."""
_SEPARATE_DISKS: Final = "no node reads a file that another writes"
"""An assumption that the report states, since each node has a simulated disk of its own.

A file that several nodes write is detected and refused, but one that another node only reads is not detected.
"""
_HIDDEN_FILES: Final = "no step looks for a file that a server writes"
_MOVE_TO_SESSION: Final = "a workload must leave that to a method of its session"
_MAX_STARTS: Final = 10
"""The setup may wait for several starts. So its time limit is `init_timeout` times this."""


class _Started(NamedTuple):
    """A system whose servers are running. `system` may be a proxy, which only a task can use."""

    system: System
    primary: int | None
    """Its leader's index, if it has one and supports `failover`."""
    session_errors: tuple[type[BaseException], ...]
    header: dict[str, Any]
    """The first line of the history."""
    settle_seconds: float


def execute_on_servers(
    host: ServerHost,
    target: SimulatedSystem,
    create_workload: Callable[[], Workload],
    settings: Settings,
    plan: Plan,
    half_open: HalfOpenConnections,
    deadline: float | None = None,
) -> Run:
    """Execute a plan, without checking its history. `deadline` is a value of `time.monotonic()`.

    If a system in dscheck's process turns out to need the client program, the run begins again with that.
    Raises DscheckError if the system does not start, or cannot be simulated.
    """
    plan.validate(settings)
    system = target.system_class
    has_program = locate_class(system) is not None
    in_program = has_program and target.begins_in_program
    while True:
        events = EventQueue(is_virtual=True, deadline=deadline)
        runtime = SimulatedRuntime(target, host, settings, plan.random_seed, events)
        try:
            return _execute(runtime, target, create_workload(), plan, half_open, in_program=in_program)
        except DscheckError as error:
            can_move = has_program and not in_program
            if runtime.refusals.has_bypass:
                if not can_move:
                    raise runtime.refusals.explain(_MOVE_TO_SESSION if in_program else MOVE_CLASS) from None
            elif not (can_move and _may_connect_natively(system, runtime)):
                if isinstance(error, FailedAfterFault):
                    return error.run
                raise
            in_program = True


def _may_connect_natively(system: type[System], runtime: SimulatedRuntime) -> bool:
    """Return whether a failed run suggests a client in native code, which no audit hook notices."""
    return find_declared_need(system) is None and bool(runtime.world.nodes) and not runtime.has_connected


def _execute(
    runtime: SimulatedRuntime,
    target: SimulatedSystem,
    workload: Workload,
    plan: Plan,
    half_open: HalfOpenConnections,
    *,
    in_program: bool,
) -> Run:
    with closing(runtime):
        world = runtime.world
        world.surroundings.notes_events = bool(world.settings.roles) or needs_events(plan)
        start_faults = StartFaults(world, plan)
        with keeping_logs(world, target.system_class.name):
            started = _set_up(runtime, target, workload, start_faults, in_program=in_program)
        execution = _ServerExecution(runtime, plan, started, workload, half_open, promotes=target.promotes)
        execution.nemesis.continue_from(start_faults.nemesis)
        execution.run()
        runtime.refusals.raise_first()
        files = {name: node.machine.read_files() for name, node in world.nodes.items()}
        if world.client_node:
            world.client_node.machine.finish()
            runtime.look_for_direct_writes()
        if shared := world.find_shared_file(files):
            runtime.refusals.refuse(f"lets several nodes write {shared}, but each has a disk of its own")
    return replace(execution.build_run(files), programs=world.first_programs)


def _set_up(
    runtime: SimulatedRuntime,
    target: SimulatedSystem,
    workload: Workload,
    faults: StartFaults,
    *,
    in_program: bool,
) -> _Started:
    """Start the system and prepare the workload. No power loss takes what they have written."""
    world, results = runtime.world, list[_Started]()
    # A system may turn off syncing for speed, unless the run has faults of the disk.
    syncs = not {"power", DISK_ERROR}.isdisjoint(map(get_fault_kind, world.settings.faults))

    def keep_started() -> None:
        """The system stops when its context ends, so this task waits inside it until the run is over."""
        start = (
            partial(start_in_program, runtime, target)
            if in_program
            else partial(target.start, runtime.network)
        )
        with (
            locate_errors("system"),
            limit_starts(faults.start_timeout / SECOND),
            start(syncs=syncs) as system,
            world.sessions,
        ):
            faults.finish(system)
            errors = _prepare(system, workload)
            primary = system.leader() if system.supports_failover else None
            header = build_header(system, workload, has_faults=bool(world.settings.faults))
            results.append(_Started(system, primary, errors, header, system.settle_seconds))
            world.tasks.wait(None)

    world.tasks.start(SETUP_CLIENT, keep_started)
    _wait_for_setup(world, target.system_class.name, faults, lambda: bool(results))
    runtime.refusals.raise_first()
    if world.nodes and list_steps(target.system_class):
        world.create_absent_nodes()
    if len(world.nodes) < world.settings.nodes:
        runtime.refusals.refuse("does not start a `Server` on each of its hosts")
    if target.promotes and results[0].primary is None:
        runtime.refusals.refuse("has no leader after its start, so failover has none to replace")
    runtime.is_set_up = True
    for node in world.servers.values():
        node.machine.sync_disk()
        node.power_epoch = world.events.now
    return results[0]


def _wait_for_setup(
    world: ServerWorld, name: str, faults: StartFaults, has_ended: Callable[[], bool]
) -> None:
    """Advance simulated time until `has_ended()`, or raise an error that says why the setup did not end.

    The limit "time" is the real-time deadline of the whole simulation, which is no fault of the system.
    """
    try:
        if not world.events.advance(_MAX_STARTS * faults.start_timeout, has_ended):
            raise DscheckError(f"the setup of {name} waits for a reply that does not come")
    except DscheckError as error:
        if faults.nemesis.faults:
            raise faults.explain(error) from None
        raise
    except RunEnded as end:
        cause = end.cause
        if isinstance(cause, Failure) and faults.nemesis.faults:
            raise faults.explain(cause) from None
        if isinstance(cause, Failure):
            log = world.nodes[cause.node].read_log()
            raise StartError(f"{name} cannot start: {cause.text}", *quote_lines(log)) from None
        if cause.kind == "time":
            raise RunCutOff(world.events.now) from None
        raise DscheckError(f"the setup of {name} did not end: {cause.doubt}") from None


def _prepare(system: System, workload: Workload) -> tuple[type[BaseException], ...]:
    """Let the workload prepare its data. Return the `errors` of the system's sessions."""
    with closing(system.session()) as session, locate_errors():
        expected_errors: tuple[type[BaseException], ...] = (NoEffect, *session.errors)
        try:
            workload.prepare(session)
        except expected_errors as error:
            raise DscheckError(f"cannot prepare the workload: {error}") from error
        return session.errors


class _ServerExecution(Execution):
    def __init__(
        self,
        runtime: SimulatedRuntime,
        plan: Plan,
        started: _Started,
        workload: Workload,
        half_open: HalfOpenConnections,
        *,
        promotes: bool,
    ) -> None:
        world, system, settings = runtime.world, started.system, runtime.world.settings
        world.clients = load = ServerLoad(
            world, system, workload, started.header, number_further_calls(settings, plan), half_open
        )
        self._load, self._programs, self._half_open = load, world.assertions, half_open
        rules = RecoveryRules(
            timeout=settings.recovery_timeout,
            has_final_read=load.has_final_phase,
            retry_interval=_RETRY_INTERVAL,
            settle=to_nanoseconds(started.settle_seconds + load.assertions.restart_pause),
            settle_advice=advise_on_settling(system.__class__),
        )
        steps = StepRunner(world, system, started.session_errors)
        nodes = SystemNodes(world, system, started.primary, steps, promotes=promotes)
        super().__init__(world, plan, nodes, load, rules)

    def _build_account(self) -> Account:
        assumptions = list(self._load.assumptions)
        if len(self._world.nodes) > 1:
            assumptions.append(_SEPARATE_DISKS)
        if self._world.settings.own_steps:
            assumptions.append(_HIDDEN_FILES)
        if pause := self._load.assertions.restart_pause:
            assumptions.append(f"recovery may take {pause} s longer than its limits, since a role restarts")
        return super()._build_account() + Account(assumptions=tuple(assumptions)) + self._half_open.account

    def _count_assertions(self) -> AssertionCounts:
        return self._load.assertions.count() + self._programs.counts

    def _find_timeouts(self) -> Iterable[Doubt]:
        return self._load.find_timeouts()

    def _list_errors(self) -> Mapping[str, str]:
        return self._load.list_errors()

    def _run_phases(self) -> None:
        self._programs.raise_failure()
        try:
            super()._run_phases()
        except RunEnded:
            self._programs.raise_failure()
            raise
        self._programs.raise_failure()  # a node may be ahead of the run's clock
        self._assertion_account = self._programs.account + self._load.assertions.build_account()
        for name in self._programs.counts.exits:
            log = self._world.programs[name].read_log().decode(errors="replace")
            self._assertion_account += Account(untested=tuple(doubt_failing_restarts(name, log)))
