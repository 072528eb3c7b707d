"""Checks one program: runs it under schedules, passes each run to an oracle, and records violations.

A failing schedule that may show something new is run again, to log its lines and to make sure that it fails
again, and is then added to the findings.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, islice
from typing import Final

from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.oracles import SequentialOracle
from dscheck.testing.concurrency.checking.outcomes import RaceOutcome, build_outcome
from dscheck.testing.concurrency.checking.own_errors import find_own_errors
from dscheck.testing.concurrency.checking.repeatability import (
    NondeterminismError,
    differ_only_in_fields,
    require_repeatable,
)
from dscheck.testing.concurrency.checking.violations import FailedRun, Oracle, Violation
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.run import RecordedCalls
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.final_state import (
    FinalValue,
    add_final_read,
    find_lost_updates,
)
from dscheck.testing.concurrency.objects.operations import CallRecord, Program
from dscheck.testing.concurrency.objects.variations import Place, Variation
from dscheck.testing.concurrency.search.findings import Finding, Findings
from dscheck.testing.concurrency.search.lines import LineCoverage
from dscheck.testing.concurrency.search.pairs import PairChoices
from dscheck.testing.concurrency.search.statistics import CallStatistics
from dscheck.testing.scheduling.budget import Budget
from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.schedules import Choices, Schedule, explore_schedules
from dscheck.testing.scheduling.virtual_time import HIGH_TIMER_LIMIT

_SPECIFICATION_SECONDS: Final = 2e-3
_CONFIRMATIONS: Final = 3
"""How often a failing run must repeat its results, so that a coincidence of random values is not reported."""
_DEEP_SHARE: Final = 5
"""One in this many schedules of a program is random (PCT), so that it can have many preemptions."""


@dataclass
class ProgramCheck:
    program: Program
    oracle: Oracle
    origin: object = None
    was_fast_forwarded: bool = False
    """Whether the clock has jumped in one of its runs, or in a sequential run that the oracle has cached."""
    final_states: list[dict[str, FinalValue]] = field(default_factory=list)
    """The public data that its runs have ended with."""


class ProgramChecker:
    """Checks programs on one object. Without `create_specification_oracle`, the oracle is its own replays."""

    def __init__(
        self,
        subject: Subject,
        criterion: Criterion,
        create_specification_oracle: Callable[[Program], Oracle] | None,
        findings: Findings,
    ) -> None:
        self.statistics = CallStatistics()
        self.lines = LineCoverage(subject)
        self.allows_setup = create_specification_oracle is None
        """Whether unchecked calls may precede the clients. A specification must see every call."""
        self.findings = findings
        self.checked_errors: set[str] = set()
        """The class names of the exceptions that have ended background work in a checked run."""
        self.shrink: Callable[[Finding, Budget], None] = lambda finding, budget: None
        """The `Finding.shrink` of the present stage."""
        self.advice = ""
        self._subject, self._criterion = subject, criterion
        self._create_specification_oracle = create_specification_oracle
        self._endless_members: set[str] = set()
        """The members that have been seen to poll without end."""

    def check(self, program: Program, schedules: int, budget: Budget, *, max_single: int = 0) -> None:
        """Run a program under many schedules.

        About `schedules` runs are made, those with the fewest preemptions first. The schedules with a single
        preemption may exceed that number, up to `max_single`. The check ends early if `budget` is spent.
        """
        written, deep_runs = self._subject.scope.written_names, schedules // _DEEP_SHARE
        self.warm_up(program)
        check = self.begin(program)
        run = partial(self._run_schedule, program)
        name_count = None
        # A newly written name adds scheduling points, which the schedules so far do not cover. The
        # exploration then starts again.
        while name_count != len(written):
            name_count = len(written)
            for choices, operations in explore_schedules(
                run, schedules - deep_runs, max_single=max_single, deep_runs=deep_runs, seed=_seed(program)
            ):
                if len(written) > name_count:
                    break
                self._check_run(check, choices, operations)
                if budget.is_spent:
                    name_count = len(written)  # this ends the outer loop too
                    break

    def check_as_pair(self, program: Program, schedules: int, budget: Budget) -> None:
        """Run the schedules that the search of pairs would, so that an `@example` from it fails again.

        First client 1 runs before client 2. Then each possible single preemption is tried, and then at most
        `schedules` runs with two.
        """
        check, sequential = self.begin(program), PairChoices()
        self.check_schedule(check, sequential)
        preempted = [PairChoices(0, preemption) for preemption in sequential.alternatives]
        twice = (Choices(schedule) for choices in preempted for schedule in choices.extend_schedule())
        for choices in chain(preempted, islice(twice, schedules)):
            if budget.is_spent:
                break
            self.check_schedule(check, choices)

    def run_alone(self, program: Program, choices: Choices) -> list[CallRecord]:
        """Run a program in which one client makes all calls. Only a specification can reject its results."""
        check = self.begin(program)
        if self._create_specification_oracle:
            return self.check_schedule(check, choices)
        operations = self.lines.run(program, choices)
        self.statistics.add(operations)
        if violation := find_own_errors(operations):
            self._examine(check, choices.schedule, operations, violation)
        return operations

    def begin(self, program: Program, origin: object = None) -> ProgramCheck:
        self.statistics.programs += 1
        self._subject.was_fast_forwarded = False
        return ProgramCheck(program, self._create_oracle(program), origin)

    def check_schedule(self, check: ProgramCheck, choices: Choices) -> list[CallRecord]:
        # The subject has one flag for all programs, whose checks may alternate. So each check keeps its own
        # value, which is restored here, and saved again by `_check_run`.
        self._subject.was_fast_forwarded = check.was_fast_forwarded
        operations = self.lines.run(check.program, choices)
        self._check_run(check, choices, operations)
        return operations

    def _check_run(self, check: ProgramCheck, choices: Choices, operations: Sequence[CallRecord]) -> None:
        oracle, values = check.oracle, self._subject.final_values
        undecided = getattr(oracle, "undecided", 0)
        self.statistics.add(operations)
        if self._create_specification_oracle:
            self._subject.work.seconds += _SPECIFICATION_SECONDS
        if violation := oracle(operations) or find_own_errors(operations):
            self._examine(check, choices.schedule, operations, violation)
        if values not in check.final_states:
            check.final_states.append(values)
            if len(check.final_states) > 1:  # the final state depends on the schedule
                self._check_final_state(check, choices.schedule)
        self.statistics.undecided += getattr(oracle, "undecided", 0) - undecided
        check.was_fast_forwarded = self._subject.was_fast_forwarded

    def _check_final_state(self, check: ProgramCheck, schedule: Schedule) -> None:
        """Record a violation if a schedule loses an update of a public attribute.

        The schedule is run again with a log of its accesses. If that has the pattern of a lost update, a read
        of the attribute is appended to the calls. Nothing is checked if the object has background work, if
        the clock has jumped, or if a call was blocked or cancelled.
        """
        subject, program = self._subject, check.program
        if subject.ignored_attributes is None or subject.background_work.total():
            return
        lines: list[ExecutedLine] = []
        operations = run_concurrently(subject, program, Choices(schedule), lines)
        values = subject.final_values
        if subject.was_fast_forwarded or any(
            call.completed is None or call.was_cancelled for call in operations
        ):
            return
        lost = find_lost_updates(lines, [name for name, value in values.items() if value.is_mapping])
        varying = (place.path[0] for place in subject.variations)
        for name in sorted(lost.intersection(values).difference(subject.ignored_attributes, varying)):
            extended = add_final_read(program, operations, name, values[name])
            if violation := check.oracle(extended):
                findings = self._list_findings(check, FailedRun(program, extended, lines, violation))
                try:
                    if findings:
                        violation.confirm()
                except NondeterminismError:
                    subject.variations[Place((name,))] = Variation.ARBITRARY
                else:
                    self.findings.add(findings)

    def warm_up(self, program: Program) -> None:
        """Find the packages and the timer limit that a program needs, and check that it is repeatable.

        A run may enter a package that is not traced yet, so the program is run until it adds none.
        """
        self._subject.was_fast_forwarded = False
        subject, packages = self._subject, self._subject.scope.packages
        package_count = None
        while package_count != len(packages):
            package_count = len(packages)
            operations = subject.scope.module_state.run_checked(
                lambda: run_concurrently(subject, program, Choices(), is_discovering=True),
                partial(differ_only_in_fields, subject),
            )
        if not self._create_specification_oracle:
            require_repeatable(subject, operations, lambda: run_concurrently(subject, program, Choices()))
        blocked = _list_blocked(operations)
        # After a jump of the clock, a call that seems blocked either polls forever, or only needed more
        # timers. A run with the high limit distinguishes the two. It is slow, so methods that poll forever
        # are remembered.
        if subject.was_fast_forwarded and not self._endless_members.issuperset(blocked):
            with self._raise_timer_limit():
                still_blocked = _list_blocked(run_concurrently(subject, program, Choices()))
            self._endless_members.update(still_blocked)
            if still_blocked != blocked:
                subject.timer_limit = HIGH_TIMER_LIMIT

    def _examine(
        self, check: ProgramCheck, schedule: Schedule, operations: Sequence[CallRecord], violation: Violation
    ) -> None:
        """If a failing schedule may show something new, rerun it with a log and the high timer limit.

        A jump of the clock can make a correct call miss its deadline. So if the clock was fast-forwarded, a
        new oracle checks the rerun. Otherwise the rerun must give the same results as the first run.
        """
        subject, program = self._subject, check.program
        if isinstance(operations, RecordedCalls):
            self.checked_errors.update(type(error).__qualname__ for error in operations.background_errors)
        if not self._list_promising(program, operations, violation):
            return
        lines: list[ExecutedLine] = []
        with self._raise_timer_limit():
            repeated = run_concurrently(subject, program, Choices(schedule), lines)
            is_rechecked = subject.was_fast_forwarded
            confirmed: Violation | None = violation
            if is_rechecked:
                confirmed = self._create_oracle(program)(repeated) or find_own_errors(repeated)
            findings = confirmed and self._list_findings(
                check, FailedRun(program, repeated, lines, confirmed)
            )
            if not confirmed or not findings:
                return
            if is_rechecked:
                confirmed.confirm()
        if not is_rechecked:
            violation.confirm()
            require_repeatable(
                subject,
                operations,
                lambda: run_concurrently(subject, program, Choices(schedule)),
                _CONFIRMATIONS,
            )
        self.findings.add(findings)

    def _list_promising(
        self, program: Program, operations: Sequence[CallRecord], violation: Violation
    ) -> list[tuple[RaceOutcome, bool]]:
        """Return the outcomes of a run that may improve the findings, each with whether it is a crash."""
        outcomes = {build_outcome(symptom, operations): symptom.is_crash for symptom in violation.symptoms}
        return [
            (outcome, is_crash)
            for outcome, is_crash in outcomes.items()
            if self.findings.may_improve(outcome, program, len(violation.symptoms), is_crash=is_crash)
        ]

    def _list_findings(self, check: ProgramCheck, run: FailedRun) -> list[Finding]:
        if self.advice:
            run = replace(
                run, violation=replace(run.violation, remarks=[*run.violation.remarks, self.advice])
            )
        promising = self._list_promising(run.program, run.operations, run.violation)
        findings = (
            Finding(outcome, is_crash, run, check.origin, self.shrink) for outcome, is_crash in promising
        )
        return list(filter(self.findings.improves, findings))

    @contextmanager
    def _raise_timer_limit(self) -> Iterator[None]:
        timer_limit, self._subject.timer_limit = self._subject.timer_limit, HIGH_TIMER_LIMIT
        try:
            yield
        finally:
            self._subject.timer_limit = timer_limit

    def _run_schedule(self, program: Program, choices: Choices) -> tuple[Choices, list[CallRecord]]:
        return choices, self.lines.run(program, choices)

    def _create_oracle(self, program: Program) -> Oracle:
        if self._create_specification_oracle:
            return self._create_specification_oracle(program)
        return SequentialOracle(self._subject, program, self._criterion)


def _seed(program: Program) -> str:
    """Return a seed that does not depend on the addresses of arguments."""
    return repr([[call[0] for call in client] for client in program])


def _list_blocked(operations: Sequence[CallRecord]) -> list[str]:
    return sorted(operation.member for operation in operations if operation.completed is None)
