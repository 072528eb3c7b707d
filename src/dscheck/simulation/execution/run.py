"""Executes a plan on node programs.

A run has these phases:

  1. The nodes start, and answer their setup requests.
  2. The harness starts the plan's calls and injects its faults. If the plan has fault rules, `Rounds` starts
     the calls instead, and draws further faults as the run goes. If it has episodes, `Episodes` adds both.
  3. The recovery phase.

A failure of a node, or a limit, ends the run at once by raising `RunEnded`. In either case the result is a
`Run`, with the history, all messages, and a plan that repeats it.
"""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace
from functools import cached_property
from hashlib import sha256
from itertools import count
from random import Random
from typing import Any, Final

from dscheck.common.account import Account, Doubt
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.consistency.findings import VALID_RESULTS
from dscheck.harness.account import count_outcomes, doubt_fault, doubt_timeouts, list_exercises
from dscheck.harness.environment import Environment, Load
from dscheck.harness.plan import SECOND, CallStep, FaultStep, Plan, Step, get_fault_kind
from dscheck.harness.recovery import MIN_IGNORED, RecoveryRules
from dscheck.harness.run import Harness
from dscheck.histories.history import FINDINGS, NODE_FAILURES, Finding, NodeFailure
from dscheck.recording.assertions.results import AssertionCounts, InconclusiveAssertionError
from dscheck.recording.systems.findings import FindingError
from dscheck.simulation.drawing.points.episodes import AimedPlan, Episodes, needs_events
from dscheck.simulation.drawing.rules import OpenPlan
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.faults import VIRTUAL_FAULTS, SimulatedNodes, describe_fault_step
from dscheck.simulation.execution.load import SimulatedLoad
from dscheck.simulation.execution.rounds import Rounds
from dscheck.simulation.execution.rpc import MalformedReplyError, WrongResultError
from dscheck.simulation.execution.workloads import WorkloadFactory
from dscheck.simulation.execution.world import MaelstromWorld, World
from dscheck.simulation.machines.machine import Caveats, Host
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Failure, Limit, Message, RunEnded
from dscheck.simulation.trace import Run as Run

_QUOTED_LOG_BYTES: Final = 2_000
_STALE_SERVICE: Final = (
    "seq-kv may return stale values at any time, as it did during final reads "
    "(a node catches up by writing a new value to any key)"
)
"""The assumption that a report states if a node's final read may have been stale because of the service."""


def execute(
    host: Host,
    workload_factory: WorkloadFactory,
    settings: Settings,
    plan: Plan,
    deadline: float | None = None,
) -> Run:
    """Execute a plan, without checking its history. `deadline` is a value of `time.monotonic()`.

    Raises DscheckError if the plan does not fit the settings, the program cannot be started, or the workload
    has a bug.
    """
    plan.validate(settings)
    with ExitStack() as stack:
        machines = [stack.enter_context(closing(host.create_machine())) for _ in range(settings.nodes)]
        events = EventQueue(is_virtual=host.is_virtual, deadline=deadline)
        world = MaelstromWorld(machines, workload_factory, settings, plan.random_seed, events)
        world.surroundings.notes_events = needs_events(plan)
        stack.callback(world.clients.close)
        execution = _MaelstromExecution(world, plan)
        execution.run()
        files = {name: node.machine.read_files() for name, node in world.nodes.items()}
    return execution.build_run(files)


def _choose_recovery_rules(world: MaelstromWorld, seed: int) -> RecoveryRules:
    """Half of the runs that need settling also read before they probe, because the write of a probe may
    repair a lost update, and so hide it."""
    settings, needs_settling = world.settings, world.workload.needs_settling
    return RecoveryRules(
        timeout=settings.recovery_timeout,
        has_final_read=world.workload.has_final_read,
        retry_interval=SECOND // 2,
        settle=settings.settle if needs_settling else None,
        backlog=settings.backlog,
        settle_advice=f" (if their retries or gossip take longer, raise {format_option('settle')})",
        needs_every_node=needs_settling,
        reads_first=needs_settling and Random(f"{seed} recovery").random() < 0.5,
    )


def number_further_calls(settings: Settings, plan: Plan) -> Iterator[int]:
    """Return the step numbers for the calls of the recovery phase.

    They begin above those of a full plan, so that shrinking the plan does not change these calls.
    """
    numbers = (step.number + 1 for step in plan.steps if isinstance(step, CallStep))
    return count(max(settings.calls, max(numbers, default=0)))


class Execution(ABC):
    """Phases 2 and 3 of a run, and its result. Subclasses add what is special to node programs or servers."""

    def __init__(
        self, world: World, plan: Plan, nodes: SimulatedNodes, load: Load, rules: RecoveryRules
    ) -> None:
        self._world, self._plan = world, plan
        self._environment = Environment(world.events, nodes, load)
        self._harness = Harness(self._environment, rules)
        self._finding: Finding | None = None
        self.nemesis = self._harness.nemesis
        self._rounds: Rounds | None = None
        self._episodes: Episodes | None = None
        self._recovery_account = Account()
        """What the harness has assumed, or could not confirm, during recovery."""
        self._assertion_account = Account()
        """The assumptions and doubts of the assertions, if the run has come to its end."""
        self._unrecovered_nodes: list[str] = []
        self._cause: Failure | Limit | None = None

    def run(self) -> None:
        try:
            self._run_phases()
        except RunEnded as end:
            self._cause = end.cause
        except InconclusiveAssertionError as error:
            self._cause = Limit("final reads", error.doubt)
        except FindingError as error:  # a client has seen a violation directly, such as a missing table
            self._finding = Finding(error.level, str(error))
            self._recovery_account = self._harness.build_partial_account()

    @abstractmethod
    def _count_assertions(self) -> AssertionCounts: ...

    def _find_timeouts(self) -> Iterable[Doubt]:
        """Return the doubts about the requests that timed out in a run without faults."""
        return ()

    def _list_errors(self) -> Mapping[str, str]:
        """Return the clients' errors that no message shows."""
        return {}

    def _run_phases(self) -> None:
        world, harness = self._world, self._harness
        if isinstance(plan := self._plan, AimedPlan) and plan.episodes:
            harness.start(plan.steps)
            self._episodes = Episodes(harness, self._environment, world.settings, plan)
            with self.nemesis:
                self._episodes.run()
            harness.run()
        elif isinstance(plan, OpenPlan):
            # The harness gets only the faults, because `Rounds` starts the calls.
            harness.start(step for step in plan.steps if isinstance(step, FaultStep))
            self._rounds = Rounds(world, self.nemesis, plan, self._environment.load.start_step)
            harness.run(duration=self._rounds.end)
        else:
            harness.start(plan.steps)
            harness.run()
        self._recovery_account = harness.build_account()
        self._unrecovered_nodes = harness.list_unrecovered_nodes()
        world.events.raise_pending_failure()

    def build_run(self, files: Mapping[str, Mapping[str, bytes]]) -> Run:
        """Collect what happened, after `run`. `files` has the files that each node left."""
        world, account = self._world, self._recovery_account + self._assertion_account
        account = self._build_account() + account
        failure = self._cause if isinstance(self._cause, Failure) else None
        assertions = self._count_assertions()
        hints: dict[str, Any] = {**assertions.to_hints(), "account": account.to_json()}
        if self._finding:
            hints[FINDINGS] = [self._finding]
        # A failure is stored in the history's header, so that a check of the history reports it. A wrong
        # result violates the level VALID_RESULTS. Any other failure comes with the end of its node's log.
        if failure and failure.kind == "wrong result":
            hints[FINDINGS] = [Finding(VALID_RESULTS, failure.text)]
        elif failure:
            node = world.nodes.get(failure.node)
            log = node.read_log()[-_QUOTED_LOG_BYTES:] if node else b""
            hints[NODE_FAILURES] = [NodeFailure(failure.text, log.decode(errors="replace"))]
        history = world.clients.recorder.to_bytes(hints=hints)
        caveats = Caveats()
        for program in world.programs.values():
            caveats.update(program.machine.caveats)
        plan = self._complete_plan()
        return Run(
            settings=world.settings,
            plan=plan,
            history=history,
            messages=world.network.messages,
            faults=self.nemesis.faults,
            step_descriptions=list(self._describe(plan.steps)),
            struck_steps=frozenset(
                injection.step
                for injection in self.nemesis.injections
                if injection.fault and (injection.has_struck or injection.fault.error)
            ),
            point_times={
                one.step: one.fault.begin for one in self.nemesis.injections if one.fault and one.step.point
            },
            progress_times=self._episodes.progress_times if self._episodes else (),
            skipped_calls=sum(
                isinstance(step, CallStep) and step.number in world.clients.unstarted for step in plan.steps
            ),
            log_chunks={name: list(node.log) for name, node in world.programs.items()},
            host_files=sorted(
                (file for node in world.programs.values() for file in node.machine.host_files),
                key=lambda file: file.time,
            ),
            call_logs={name: node.machine.call_log for name, node in world.programs.items()},
            files=files,
            disk_events=world.surroundings.disk_events,
            node_events=world.surroundings.node_events,
            failure=failure,
            limit=self._cause if isinstance(self._cause, Limit) else None,
            outcomes=self._outcomes,
            errors=self._list_errors(),
            assertions=assertions,
            finding=self._finding,
            account=account,
            settling_assumption=self._harness.recovery.describe_settling(),
            recovery_doubts=self._recovery_account.untested,
            unrecovered_nodes=self._unrecovered_nodes,
            caveats=caveats,
            latency=world.network.latency,
            start_time=self._harness.start_time,
            recovery_time=self._harness.recovery_time or world.events.now,
            simulated_time=world.events.now,
            digest=_compute_digest(world.network.messages, history),
        )

    @cached_property
    def _outcomes(self) -> dict[str, dict[str, int]]:
        """For each function, the number of calls with each outcome. Read it only after the run."""
        return count_outcomes(self._world.clients.recorder.lines)

    def _complete_plan(self) -> Plan:
        """Return the plan with the faults that were drawn during the run. It gives the same run again."""
        steps: list[Step]
        if self._episodes:
            steps = self._episodes.steps
        elif self._rounds:
            steps = [*self._harness.list_fault_steps(), *self._rounds.calls]
        else:
            return Plan(self._plan.seed, self._plan.steps, self._plan.origin)
        return Plan(self._plan.seed, tuple(sorted(steps, key=lambda step: step.time)), self._plan.origin)

    def _describe(self, steps: Sequence[Step]) -> Iterator[str]:
        """Yield a text for each step, such as `n0: read key=1`."""
        clients = self._world.clients
        injections = {injection.step: injection for injection in self.nemesis.injections}
        for step in steps:
            if isinstance(step, CallStep):
                reason = "skipped: no client was idle" if step.number in clients.unstarted else "not reached"
                requests = clients.descriptions.get(step.number, f"call ({reason})")
                yield f"{step.node}: {'test for progress: ' if step.is_check else ''}{requests}"
            else:
                yield describe_fault_step(step, injections.get(step))

    def _build_account(self) -> Account:
        """Return the run's account: the counts of its calls and faults, and why it cannot pass, if so.

        Whether each function succeeded and each fault took effect is decided over all runs, not here.
        """
        begun = [injection for injection in self.nemesis.injections if injection.fault]
        kinds = sorted({injection.step.kind for injection in begun})
        faults = {kind: [injection for injection in begun if injection.step.kind == kind] for kind in kinds}
        exercised = list_exercises(self._outcomes, faults)
        doubts = [self._cause.doubt] if isinstance(self._cause, Limit) else []
        if not self._world.events.is_virtual:
            remedy = "it does not work in real time, so leave it out"
            doubts += [
                replace(doubt_fault(name, f"the fault {name} was not injected", remedy), is_vacuity=True)
                for name in self._world.settings.faults
                if get_fault_kind(name) in VIRTUAL_FAULTS
            ]
        if not (self.nemesis.faults or self._cause or self._finding):  # each would explain a missing reply
            doubts += self._find_timeouts()
        return Account(exercised=tuple(exercised), untested=tuple(doubts))


class _MaelstromExecution(Execution):
    """A run of node programs. It adds their setup, and turns a wrong reply into a failure of its node."""

    _world: MaelstromWorld

    def __init__(self, world: MaelstromWorld, plan: Plan) -> None:
        nodes = SimulatedNodes(world)
        self._load = SimulatedLoad(world, nodes, number_further_calls(world.settings, plan))
        super().__init__(world, plan, nodes, self._load, _choose_recovery_rules(world, plan.random_seed))

    def _run_phases(self) -> None:
        world = self._world
        try:
            for node in world.nodes.values():
                node.start()
            world.wait_for_setup(world.settings.init_timeout)
            super()._run_phases()
        except WrongResultError as error:
            raise RunEnded(Failure("wrong result", error.node, str(error))) from None
        except MalformedReplyError as error:
            raise RunEnded(Failure("broken line", error.node, str(error))) from None
        self._assertion_account = world.clients.assertions.build_account()
        if self._load.has_stale_reads:
            self._recovery_account = Account(assumptions=(_STALE_SERVICE,)) + self._recovery_account

    def _count_assertions(self) -> AssertionCounts:
        return self._world.clients.assertions.count()

    def _find_timeouts(self) -> Iterator[Doubt]:
        ignored = self._world.clients.requests.ignored
        if ignored.total() >= MIN_IGNORED:
            for (node, kind), number in ignored.most_common():
                yield doubt_timeouts(kind, f"{node} let {plural(number, f'{kind} request')} time out")


def _compute_digest(messages: Sequence[Message], history: bytes) -> str:
    """Hash the operations and the messages with their times, to compare two runs of a plan."""
    _, _, operations = history.partition(b"\n")  # the header has advice, which depends on the caller
    digest = sha256(operations)
    for message in messages:
        digest.update(b"%d %d %b\n" % (message.sent, message.received or 0, message.line))
    return digest.hexdigest()
