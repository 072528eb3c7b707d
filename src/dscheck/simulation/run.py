"""Executes a plan: starts the nodes, runs the steps and the recovery phase, and collects what happened."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from hashlib import sha256
from itertools import count
from typing import Any, Final

from dscheck.common.account import Account, Doubt, Exercise
from dscheck.harness.plan import SECOND, CallStep, Plan, Step, get_fault_kind
from dscheck.histories.history import NODE_FAILURES, NodeFailure
from dscheck.simulation.events import EventQueue
from dscheck.simulation.machines.machine import Caveats, Host
from dscheck.simulation.nemesis import VIRTUAL_FAULTS, Injection, Nemesis
from dscheck.simulation.recovery import Recovery
from dscheck.simulation.rounds import Rounds
from dscheck.simulation.rpc import MalformedReplyError
from dscheck.simulation.settings import FAULTS, Settings
from dscheck.simulation.trace import Failure, Limit, Message, RunEnded
from dscheck.simulation.trace import Run as Run
from dscheck.simulation.workloads import WorkloadFactory
from dscheck.simulation.world import World

_QUOTED_LOG_BYTES: Final = 2_000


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
    plan.validate(settings.node_names, FAULTS)
    with ExitStack() as stack:
        machines = [stack.enter_context(closing(host.create_machine())) for _ in range(settings.nodes)]
        events = EventQueue(is_virtual=host.is_virtual, deadline=deadline)
        world = World(machines, workload_factory, settings, plan.seed, events)
        stack.callback(world.clients.close)
        execution = _Execution(world, plan)
        execution.run()
        files = {name: node.machine.read_files() for name, node in world.nodes.items()}
    return execution.build_run(files)


class _Execution:
    def __init__(self, world: World, plan: Plan) -> None:
        self._world, self._plan, self._nemesis = world, plan, Nemesis(world)
        self._start_time = self._recovery_time = 0
        self._recovery_account = Account()
        self._cause: Failure | Limit | None = None

    def run(self) -> None:
        try:
            self._run_phases()
        except RunEnded as end:
            self._cause = end.cause
        except MalformedReplyError as error:
            self._cause = Failure("broken line", error.node, str(error))
        self._nemesis.close()

    def _run_phases(self) -> None:
        world, events, nemesis = self._world, self._world.events, self._nemesis
        for node in world.nodes.values():
            node.start()
        world.wait_for_setup(world.settings.init_timeout)

        self._start_time = last_time = events.now
        free_number = world.settings.calls
        for step in self._plan.steps:
            time = self._start_time + step.time
            last_time = max(last_time, time)
            if isinstance(step, CallStep):
                events.schedule(time, world.clients.start_step, step.node, step.number)
                free_number = max(free_number, step.number + 1)
            else:
                nemesis.schedule(time, step)
        if self._plan.rounds:
            Rounds(world, nemesis, self._plan).start()
        events.advance(last_time - events.now)
        while nemesis.unhealed:
            events.advance(SECOND, lambda: not nemesis.unhealed)

        self._recovery_time = events.now
        self._recovery_account = Recovery(world, nemesis, count(free_number)).run()
        events.raise_pending_failure()

    def build_run(self, files: Mapping[str, Mapping[str, bytes]]) -> Run:
        world, account = self._world, self._build_account() + self._recovery_account
        failure = self._cause if isinstance(self._cause, Failure) else None
        hints: dict[str, Any] = {"account": account.to_json()}
        if failure:
            chunks = world.nodes[failure.node].log if failure.node in world.nodes else ()
            log = b"".join(chunk.data for chunk in chunks)[-_QUOTED_LOG_BYTES:]
            hints[NODE_FAILURES] = [NodeFailure(failure.text, log.decode(errors="replace"))]
        history = world.clients.recorder.to_bytes(hints=hints)
        caveats = Caveats()
        for node in world.nodes.values():
            caveats.update(node.machine.caveats)
        plan = self._complete_plan()
        return Run(
            settings=world.settings,
            plan=plan,
            history=history,
            messages=world.network.messages,
            faults=self._nemesis.faults,
            step_descriptions=list(self._describe(plan.steps)),
            log_chunks={name: list(node.log) for name, node in world.nodes.items()},
            files=files,
            failure=failure,
            limit=self._cause if isinstance(self._cause, Limit) else None,
            outcomes={name: dict(counts) for name, counts in world.clients.outcomes.items()},
            account=account,
            recovery_doubts=self._recovery_account.untested,
            caveats=caveats,
            latency=world.network.latency,
            start_time=self._start_time,
            recovery_time=self._recovery_time or world.events.now,
            simulated_time=world.events.now,
            digest=_compute_digest(world.network.messages, history),
        )

    def _complete_plan(self) -> Plan:
        """Return the plan with the faults that were drawn during the run. It gives the same run again."""
        if not self._plan.rounds:
            return self._plan
        steps = [*(injection.step for injection in self._nemesis.injections), *self._plan.steps]
        return Plan(self._plan.seed, tuple(sorted(steps, key=lambda step: step.time)))

    def _describe(self, steps: Sequence[Step]) -> Iterator[str]:
        injections = {injection.step: injection for injection in self._nemesis.injections}
        for step in steps:
            if isinstance(step, CallStep):
                requests = self._world.clients.descriptions.get(step.number, "call (not reached)")
                yield f"{step.node}: {requests}"
            else:
                yield injections.get(step, Injection(step, 0)).describe()

    def _build_account(self) -> Account:
        """Whether each function succeeded and each fault struck is decided over all runs, not here."""
        outcomes, faults = sorted(self._world.clients.outcomes.items()), self._nemesis.faults
        exercised = [Exercise(f"{name} call", sum(parts.values()), dict(parts)) for name, parts in outcomes]
        for kind in sorted({fault.kind for fault in faults}):
            strikes = [fault.has_struck for fault in faults if fault.kind == kind]
            exercised.append(Exercise(f"{kind} fault", len(strikes), {"struck": sum(strikes)}))
        doubts = [self._cause.doubt] if isinstance(self._cause, Limit) else []
        if not self._world.events.is_virtual:
            doubts += [
                Doubt(f"the fault {name} was not injected", "it does not work in real time, so leave it out")
                for name in self._world.settings.faults
                if get_fault_kind(name) in VIRTUAL_FAULTS
            ]
        return Account(exercised=tuple(exercised), untested=tuple(doubts))


def _compute_digest(messages: Sequence[Message], history: bytes) -> str:
    _, _, operations = history.partition(b"\n")  # the header has advice, which depends on the caller
    digest = sha256(operations)
    for message in messages:
        digest.update(b"%d %d %b\n" % (message.sent, message.received or 0, message.line))
    return digest.hexdigest()
