"""The check of one program: explores its schedules, confirms a violation, and builds the report."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, islice
from typing import Final, NoReturn

from dscheck.common.formatting import plural
from dscheck.common.outcome import CheckFailed
from dscheck.testing.concurrency.budget import Budget
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.oracles import (
    NondeterminismError,
    Oracle,
    SequentialOracle,
    Violation,
    add_detail,
    require_deterministic,
)
from dscheck.testing.concurrency.checking.reporting import format_interleaving, format_report
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.final_state import (
    FinalValue,
    add_final_read,
    find_lost_updates,
    is_statistic,
)
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.concurrency.objects.snapshots import are_equivalent
from dscheck.testing.concurrency.scheduling.schedules import Choices, Schedule, explore_schedules
from dscheck.testing.concurrency.scheduling.scheduling_points import ExecutedLine
from dscheck.testing.concurrency.scheduling.virtual_time import FULL_PATIENCE
from dscheck.testing.concurrency.search.lines import LineCoverage
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.statistics import CallStatistics

_SPECIFICATION_SECONDS: Final = 2e-3
"""The nominal work of checking one run against a specification."""
_DEEP_SHARE: Final = 5
"""One in this many schedules of a program is random (PCT; see `schedules`)."""


class ProgramFailed(Exception):  # noqa: N818 - a test result, not an error
    """A program violates the criterion under some schedule."""

    def __init__(self, report: str, violation: Violation, interleaving: str) -> None:
        super().__init__(report)
        self._violation, self._interleaving = violation, interleaving

    def add_others(self, others: Sequence[ProgramFailed]) -> ProgramFailed:
        """Return this failure, with the results and the program of each of the others."""
        parts = [str(self)]
        if others:
            parts.append(f"{plural(len(others), 'other pair')} of methods failed too:")
        for other in others:
            _, *clients = str(other).partition("\n\n")[0].splitlines()
            parts.append("\n".join([*clients, str(other).splitlines()[-1]]))
        return ProgramFailed("\n\n".join(parts), self._violation, self._interleaving)

    def build_failure(self) -> CheckFailed:
        """Return the failure of the test. This creates an instance, so the patches must be active."""
        return CheckFailed(add_detail(self._violation.build_verification(), self._interleaving), str(self))


@dataclass
class Trial:
    """A program that is being checked under several schedules."""

    program: Program
    oracle: Oracle
    was_hurried: bool = False
    """Whether the clock was hurried in one of its runs, or in a replay that the oracle keeps."""
    final_states: list[dict[str, FinalValue]] = field(default_factory=list)
    """The public data that its runs have ended with."""


class ProgramChecker:
    """Checks programs on one object.

    Args:
        name: The name of the object's class.
        subject: The object.
        level: The criterion.
        create_specification_oracle: Returns the oracle, unless that is the object's sequential behaviour.
    """

    def __init__(
        self,
        name: str,
        subject: Subject,
        level: Criterion,
        create_specification_oracle: Callable[[], Oracle] | None,
    ) -> None:
        self.statistics = CallStatistics()
        self.lines = LineCoverage(subject)
        self.allows_setup = create_specification_oracle is None
        """False with a specification, which must see every call."""
        self.inexact_statistics: set[str] = set()
        """The attributes in which an update was lost, but which are named like statistics."""
        self.failure: ProgramFailed | None = None
        """The latest failure, for the case that the time runs out before it is reported."""
        self.advice = ""
        """A remark for the reports of failures."""
        self._name, self._subject, self._level = name, subject, level
        self._create_specification_oracle = create_specification_oracle
        self._endless_members: set[str] = set()
        """The members that have been seen to poll without end."""

    def check(self, program: Program, schedules: int, budget: Budget, *, max_single: int = 0) -> None:
        """Run a program under many schedules, and raise ProgramFailed at the first violation.

        See `explore_schedules` for the limits.
        """
        written, deep_runs = self._subject.scope.written_names, schedules // _DEEP_SHARE
        self.warm_up(program)
        trial = self.begin(program)
        run = partial(self._run_schedule, program)
        name_count = None
        while name_count != len(written):  # restart whenever new scheduling points are found
            name_count = len(written)
            for choices, operations in explore_schedules(
                run, schedules - deep_runs, max_single=max_single, deep_runs=deep_runs, seed=_seed(program)
            ):
                if len(written) > name_count:
                    break
                self._check_run(trial, choices, operations)
                if budget.is_spent:
                    name_count = len(written)
                    break

    def check_as_pair(self, program: Program, schedules: int, budget: Budget) -> None:
        """Run the schedules that the enumeration would, so that a program which it printed fails again.

        At most `schedules` of them have two preemptions.
        """
        trial, sequential = self.begin(program), PairChoices()
        self.check_schedule(trial, sequential)
        preempted = [PairChoices(0, preemption) for preemption in sequential.alternatives]
        twice = (Choices(schedule) for choices in preempted for schedule in choices.extend_schedule())
        for choices in chain(preempted, islice(twice, schedules)):
            if budget.is_spent:
                break
            self.check_schedule(trial, choices)

    def run_alone(self, program: Program, choices: Choices) -> list[CallRecord]:
        """Run a program in which one client makes all calls. Only a specification can reject that."""
        trial = self.begin(program)
        if self._create_specification_oracle:
            return self.check_schedule(trial, choices)
        operations = self.lines.run(program, choices)
        self.statistics.add(operations)
        return operations

    def begin(self, program: Program) -> Trial:
        """Count a new program, and return the state of its check."""
        self.statistics.programs += 1
        self._subject.was_hurried = False
        return Trial(program, self._create_oracle(program))

    def check_schedule(self, trial: Trial, choices: Choices) -> list[CallRecord]:
        """Run a program once, and return its calls. Raises ProgramFailed if that is a violation."""
        self._subject.was_hurried = trial.was_hurried
        operations = self.lines.run(trial.program, choices)
        self._check_run(trial, choices, operations)
        return operations

    def _check_run(self, trial: Trial, choices: Choices, operations: Sequence[CallRecord]) -> None:
        """Count the latest run, and raise ProgramFailed if it is a violation."""
        program, oracle, values = trial.program, trial.oracle, self._subject.final_values
        undecided = getattr(oracle, "undecided", 0)
        self.statistics.add(operations)
        if self._create_specification_oracle:
            self._subject.work.seconds += _SPECIFICATION_SECONDS
        if violation := oracle(operations):
            self._confirm(program, choices.schedule, operations, violation)
        elif values not in trial.final_states:
            trial.final_states.append(values)
            if len(trial.final_states) > 1:
                self._check_final_state(program, choices.schedule, oracle)
        self.statistics.undecided += getattr(oracle, "undecided", 0) - undecided
        trial.was_hurried = self._subject.was_hurried

    def _check_final_state(self, program: Program, schedule: Schedule, oracle: Oracle) -> None:
        """Raise ProgramFailed if a schedule loses an update of a public attribute."""
        subject = self._subject
        if subject.ignored_attributes is None or subject.own_work.total():
            return
        lines: list[ExecutedLine] = []
        operations = subject.run_concurrently(program, Choices(schedule), lines)
        values = subject.final_values
        if subject.was_hurried or any(one.completed is None or one.was_cancelled for one in operations):
            return
        lost = find_lost_updates(lines, [name for name, value in values.items() if value.is_mapping])
        for name in sorted(lost.intersection(values).difference(subject.ignored_attributes)):
            extended = add_final_read(program, operations, name, values[name])
            if is_statistic(name):
                self.inexact_statistics.add(name)
            elif violation := _check_if_repeatable(oracle, extended):
                interleaving = format_interleaving(lines)
                report = format_report(
                    self._name, self._level, program, extended, interleaving, violation.explanation
                )
                self._fail(ProgramFailed(report, violation, interleaving))

    def warm_up(self, program: Program) -> None:
        """Find the packages and the patience that a program needs, and check that it is repeatable."""
        self._subject.was_hurried = False
        subject, packages = self._subject, self._subject.scope.packages
        package_count = None
        while package_count != (package_count := len(packages)):
            operations = subject.scope.module_state.run_checked(
                lambda: subject.run_concurrently(program, Choices(), is_discovering=True),
                lambda *runs: are_equivalent(*([call.outcome for call in run] for run in runs)),
            )
        if not self._create_specification_oracle:
            require_deterministic(operations, subject.run_concurrently(program, Choices()))
        blocked = _list_blocked(operations)
        if subject.was_hurried and not self._endless_members.issuperset(blocked):
            with self._be_patient():
                still_blocked = _list_blocked(subject.run_concurrently(program, Choices()))
            self._endless_members.update(still_blocked)
            if still_blocked != blocked:
                subject.patience = FULL_PATIENCE

    def _confirm(
        self, program: Program, schedule: Schedule, operations: Sequence[CallRecord], violation: Violation
    ) -> None:
        """Rerun a failing schedule with line tracing and full patience, and raise ProgramFailed.

        A hurried clock can cause a false violation (see `VirtualClock`). If the rerun passes, this returns.
        """
        subject = self._subject
        lines: list[ExecutedLine] = []
        with self._be_patient():
            repeated = subject.run_concurrently(program, Choices(schedule), lines)
            confirmed = self._create_oracle(program)(repeated) if subject.was_hurried else violation
        if confirmed is None:
            return
        if not subject.was_hurried:
            require_deterministic(operations, repeated)
        interleaving = format_interleaving(lines)
        explanation = "\n\n".join(filter(None, [confirmed.explanation, self.advice]))
        report = format_report(self._name, self._level, program, repeated, interleaving, explanation)
        self._fail(ProgramFailed(report, confirmed, interleaving))

    def _fail(self, failure: ProgramFailed) -> NoReturn:
        self.failure = failure
        raise failure

    @contextmanager
    def _be_patient(self) -> Iterator[None]:
        patience, self._subject.patience = self._subject.patience, FULL_PATIENCE
        try:
            yield
        finally:
            self._subject.patience = patience

    def _run_schedule(self, program: Program, choices: Choices) -> tuple[Choices, list[CallRecord]]:
        return choices, self.lines.run(program, choices)

    def _create_oracle(self, program: Program) -> Oracle:
        if self._create_specification_oracle:
            return self._create_specification_oracle()
        return SequentialOracle(self._subject, program, self._level)


def _check_if_repeatable(oracle: Oracle, operations: Sequence[CallRecord]) -> Violation | None:
    """Check calls that end with the read of an attribute, which may hold random names or addresses."""
    with suppress(NondeterminismError):
        return oracle(operations)
    return None


def _seed(program: Program) -> str:
    """Return a seed that does not depend on the addresses of arguments."""
    return repr([[call[0] for call in client] for client in program])


def _list_blocked(operations: Sequence[CallRecord]) -> list[str]:
    return sorted(operation.call[0] for operation in operations if operation.completed is None)
