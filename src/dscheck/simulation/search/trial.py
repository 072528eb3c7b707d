"""Executes and checks one plan. The search, shrinking and replay all consist of such trials.

with open_runner(setup) as runner:
    trial = runner.attempt(plan, budget)
trial.status    # "passed", "failed", "vacuous" or "undecided"
"""

import os
import shutil
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from time import monotonic
from typing import Any, ClassVar, Final, Literal

from dscheck.common.account import Account, Doubt, Omission
from dscheck.common.errors import DscheckError
from dscheck.common.launching.access import get_access, grant
from dscheck.common.limits import Budget, LimitReached
from dscheck.common.option_names import format_option
from dscheck.common.report.tree import Fact
from dscheck.common.resources import collect_garbage_rarely
from dscheck.common.verdict import Verdict
from dscheck.consistency.levels import DURABLE
from dscheck.consistency.work_limit import WorkLimit
from dscheck.harness.plan import SECOND, Plan
from dscheck.harness.relocation import Place, Relocation
from dscheck.recording.accounting import list_declared_doubts
from dscheck.recording.assertions.shared_state import find_carried_data
from dscheck.simulation.execution.run import execute
from dscheck.simulation.execution.workloads import WORKLOADS, WorkloadFactory, find_workload
from dscheck.simulation.machines.machine import Host
from dscheck.simulation.machines.program import Program
from dscheck.simulation.machines.real_time import RealTimeHost
from dscheck.simulation.machines.supervised import SupervisedHost, UnsupportedError
from dscheck.simulation.search.affinity import stay_on_core
from dscheck.simulation.search.failure_doubts import find_failure_doubt
from dscheck.simulation.search.request import DEFAULT_RUNS
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.checking import INCONCLUSIVE, RunCheck, check_run
from dscheck.simulation.verdict.final_reads import add_settling, find_settling_variant
from dscheck.simulation.verdict.levels import resolve_levels

CHECK_SECONDS: Final = 60.0
"""The limit on the work of checking one history, in nominal seconds."""

Status = Literal["passed", "failed", "vacuous", "undecided"]
"""A vacuous run ended, but tested too little. An undecided one reached a limit, or has another doubt that the
user has not accepted, as when its nodes did not recover after the faults.
"""


@contextmanager
def open_runner(setup: Setup) -> Iterator[Runner]:
    """Yield a runner in virtual time, or in real time if that is requested."""
    with grant({**setup.variables, **get_access().variables}):  # a replay has the saved variables
        host, reason = setup.create_host()
    host.aliases, host.tables = setup.aliases, {**host.tables, **setup.tables}
    with closing(host):
        yield Runner(setup, host, reason)


@dataclass(frozen=True)
class Runner:
    """Executes and checks the plans of one setup."""

    setup: Setup
    host: Host
    real_time_reason: str
    """Why the runs are in real time; empty if time is simulated."""

    def with_settings(self, settings: Settings) -> Runner:
        return replace(self, setup=replace(self.setup, settings=settings))

    def attempt(self, plan: Plan, budget: Budget) -> Trial:
        """Execute and check a plan. Raises RunCutOff if the time runs out before a failure shows."""
        left, limit = budget.seconds_left, self.setup.run_seconds
        deadline = monotonic() + (limit if left is None else min(left, limit))
        carried = find_carried_data(self.setup.workload.workload_class)
        with collect_garbage_rarely():
            run = self.setup.execute(self.host, plan, deadline)
        if carried and run.has_failed_assertion:
            raise DscheckError(
                f"an assertion failed, but `{carried}` still has data of an earlier run: create it in the "
                "workload's `prepare`, as an attribute of `self`"
            )
        trial = self.check(run, budget.seconds_left)
        # Some workloads make their final reads without a pause. At a level without real time, a write that
        # those reads lack may then only be late. If lost writes must be detected in this run, `settling` is
        # the same workload with a pause, and the run is repeated with it.
        settling = find_settling_variant(run, self.setup.workload, self.setup.consistency)
        if settling and not trial.has_failed:
            run = execute(self.host, settling, self.setup.settings, run.plan, deadline)
            settled = self.check(run, budget.seconds_left)
            trial = settled if settled.has_failed else trial
        if budget.is_expired and not trial.has_failed:
            raise RunCutOff(run.simulated_time)
        return trial

    def check(self, run: Run, seconds: float | None) -> Trial:
        if (acceptance := self.setup.build_acceptance()) != Account():  # its saved history keeps that
            account = run.account + acceptance
            run = replace(run, account=account).with_hints({"account": account.to_json()})
        check = self.setup.check(run, seconds)
        has_failed = check.verdict is Verdict.VIOLATED
        return Trial(run, check, find_failure_doubt(run, check, self.host) if has_failed else None)

    @contextmanager
    def logging_calls(self, is_wanted: bool = True) -> Iterator[None]:
        """Give the runs within the block their `call_logs`."""
        self.host.logs_calls = is_wanted
        try:
            yield
        finally:
            self.host.logs_calls = False

    def pinned(self) -> AbstractContextManager[None]:
        """Stay on one core within the block if time is simulated, since the nodes then take turns anyway."""
        return stay_on_core() if self.host.is_virtual else nullcontext()


class RunCutOff(LimitReached):
    """The time of the whole simulation ended during a run or its check."""

    def __init__(self, simulated_time: int) -> None:
        super().__init__("time")
        self.simulated_time = simulated_time


@dataclass(frozen=True)
class Trial:
    """The record of a run, and the verdict on it."""

    run: Run
    check: RunCheck
    failure_doubt: Doubt | None
    """If it failed, a reason why the simulation itself may be the cause. The verdict is then undecided."""

    @property
    def has_failed(self) -> bool:
        return self.check.verdict is Verdict.VIOLATED

    @property
    def status(self) -> Status:
        if self.has_failed:
            return "failed"
        if self.doubt is None:
            return "passed"
        return "vacuous" if self.doubt.is_vacuity else "undecided"

    @property
    def account(self) -> Account:
        return self.run.account if self.check.verification is None else self.check.verification.account

    @property
    def is_cut_short(self) -> bool:
        """Whether a limit has ended the run or its check, so that accepting its doubts would not help."""
        return bool(self.run.limit or (self.doubt and self.doubt.name == INCONCLUSIVE))

    @property
    def is_too_large(self) -> bool:
        """Whether it is undecided only because of a limit on its messages, its output or its check."""
        if self.status != "undecided" or not self.is_cut_short:
            return False
        return self.run.limit is None or self.run.limit.kind in ("messages", "output")

    @property
    def doubt(self) -> Doubt | None:
        """Why the run is undecided or vacuous. It is vacuous even if the user accepts that."""
        if self.has_failed:
            return None
        return self.check.doubt or next((one for one in self._list_doubts() if one.is_vacuity), None)

    def _list_doubts(self) -> tuple[Doubt, ...]:
        """The history's header does not store which of the run's own doubts are of vacuity."""
        return tuple(dict.fromkeys((*self.run.account.doubts, *self.account.doubts)))

    def build_remarks(self) -> Account:
        """Return the part of its account that concerns the whole search."""
        doubts = () if self.is_cut_short else self._list_doubts()
        return Account(
            assumptions=self.account.assumptions,
            left_out=tuple(
                one for one in self.account.left_out if not (one.ignored or one.may_hide_violation)
            ),
            untested=tuple(doubt for doubt in doubts if not doubt.is_vacuity),
        )


@dataclass(frozen=True, kw_only=True)
class Setup:
    """All that decides a trial, except its plan. `record --simulate` has a subclass for real servers."""

    program: Program
    variables: Mapping[str, str]
    """The part of the program's environment that the user gave."""
    workload: WorkloadFactory
    settings: Settings
    consistency: tuple[str, ...]
    """The levels at which the history is checked."""
    real_time: bool
    relocation: Relocation = field(default_factory=Relocation)
    """In a replay, where the saved files are now."""
    aliases: Mapping[str, str] = field(default_factory=dict)
    """For each of these folders, the path at which the nodes see it."""
    tables: Mapping[str, str] = field(default_factory=dict)
    """In a replay, the saved run's /etc/passwd and the like, if the nodes get those instead of the host's."""
    acceptance: Account = field(default_factory=Account)
    """An account with only the doubts that the search's options accept."""

    default_runs: ClassVar = DEFAULT_RUNS
    has_checkpoints: ClassVar = False

    @property
    def run_seconds(self) -> float:
        """The limit on the real time of one run. It leaves room for nodes that compute all the time."""
        settings = self.settings
        # The phases are start-up, calls and faults, recovery, and the pause before the final reads, which
        # `backlog` extends. The factor 3 is only a margin.
        phases = settings.init_timeout + settings.duration + settings.recovery_timeout + settings.settle
        return CHECK_SECONDS + 3 * settings.nodes * (phases + settings.backlog) / SECOND

    @property
    def name(self) -> str:
        """The start of the name of a run's folder."""
        return self.workload.name

    def build_acceptance(self) -> Account:
        """Return an account with the doubts that the options or the user's classes accept."""
        return self.acceptance + Account(declared=self.list_declared_doubts())

    def list_declared_doubts(self) -> tuple[str, ...]:
        return list_declared_doubts(self.workload.workload_class)

    def list_restartable_roles(self) -> Collection[str]:
        """Return the roles whose first start a fault may interrupt."""
        return ()

    def describe_clients(self) -> str:
        """Compare the number of clients with Maelstrom's default, which is one for each node."""
        option, settings = format_option("concurrency"), self.settings
        return f"{option} is {settings.concurrency}; Maelstrom's default is {settings.nodes}"

    def list_unused_input(self, host: Host) -> Iterable[Omission]:
        """Return what the user's code expects, and does not get."""
        return ()

    def list_facts(self) -> list[Fact]:
        """Return what the report says of the system's configuration."""
        return []

    def create_host(self) -> tuple[Host, str]:
        """Return a host, and the reason if it runs in real time. Raises DscheckError if there is none."""
        if self.real_time:
            return RealTimeHost(self.program), "as requested"
        try:
            return SupervisedHost(self.program), ""
        except UnsupportedError as error:
            raise DscheckError(
                f"cannot simulate time: {error}; to run the nodes in real time, where runs do not repeat and "
                f"the nodes can reach your network, use {format_option('real_time', 'True')}"
            ) from error

    def execute(self, host: Host, plan: Plan, deadline: float) -> Run:
        workload = add_settling(self.workload) if DURABLE in self.consistency else self.workload
        return execute(host, workload, self.settings, plan, deadline)

    def check(self, run: Run, seconds: float | None) -> RunCheck:
        with WorkLimit(CHECK_SECONDS):
            return check_run(run, self.workload, self.consistency, seconds)

    def list_further_fields(self, run: Run) -> dict[str, Any]:
        """Return what the saved plan of a run needs, beside the fields of this class."""
        return {}

    def describe_options(self) -> dict[str, Any]:
        """Return all that a checkpoint must have in common with the search that continues it."""
        return {"workload": self.workload.source, "consistency": self.consistency, **self.settings.to_json()}

    def prepare_replay(
        self, command: Sequence[str], workload: str | None, place: Place, announce: Callable[[str], None]
    ) -> Setup:
        """Return a stored setup, with its files as they are now, or another command or workload if given.

        `announce` gets the command and the workload's file before they run.
        """
        relocation = place.locate([*self.program.command, self.workload.source])
        variables = {name: relocation.apply(value) for name, value in self.variables.items()}
        program = Program.resolve(command, variables) if command else _relocate(self.program, relocation)
        if not shutil.which(program.command[0]):
            raise DscheckError(
                f"cannot find the stored program {program.command[0]!r}; add `-- COMMAND` to run another"
            )
        announce(f"running: {program.format_for_shell()}")
        source = workload or relocation.apply(self.workload.source)
        if source not in WORKLOADS:  # not built in, so a user's file
            announce(f"workload: {source}")
        factory = find_workload(source)
        levels = resolve_levels(factory, self.consistency)
        return replace(
            self,
            program=program,
            variables=variables,
            workload=factory,
            consistency=levels,
            relocation=relocation,
        )


def _relocate(program: Program, relocation: Relocation) -> Program:
    """Return a stored program with new paths. A missing executable from its PATH is taken from ours."""
    executable, *arguments = map(relocation.apply, program.command)
    folder, name = os.path.split(program.command[0])
    if not shutil.which(executable) and folder in program.environment.get("PATH", "").split(os.pathsep):
        executable = os.path.abspath(found) if (found := shutil.which(name)) else executable
    environment = {name: relocation.apply(value) for name, value in program.environment.items()}
    return Program((executable, *arguments), environment)
