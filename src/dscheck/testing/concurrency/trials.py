"""The driver of a concurrency test: turns a function that returns an object into a pytest test.

For a cache with `put` and `get`, the stages are:

1. The programs of the user's `@example`s.
2. The enumeration: `put` against `put`, `put` against `get`, and so on, mostly with one preemption, in many
   states of the cache. This gets most of the budget.
3. Each member against itself, with more preemptions.
4. Larger programs that Hypothesis generates.

A *phase* is one kind of client: threads, or asyncio tasks. An object with both plain and `async` methods may
get both phases in each of these stages.

If every call has returned None, the stages run again, and clients also read the public attributes.

The search goes on after a violation, so that it hides no other. The violations are shrunk at the end.
"""

import inspect
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial, wraps
from typing import Any, Final, NamedTuple

from hypothesis import HealthCheck, Phase, Verbosity, given, settings
from hypothesis.errors import HypothesisException

from dscheck.common.account import check_strictness
from dscheck.common.errors import ControlFlow, DscheckError
from dscheck.common.outcome import CheckFailed
from dscheck.testing.concurrency.acceptance import parse_acceptance
from dscheck.testing.concurrency.accounting import ARGUMENTS_REMEDY, FinishedTest
from dscheck.testing.concurrency.checking.linearization import Criterion
from dscheck.testing.concurrency.checking.outcomes import (
    RaceOutcome,
    parse_outcome,
    require_known_exception,
    require_known_members,
)
from dscheck.testing.concurrency.checking.repeatability import NondeterminismError
from dscheck.testing.concurrency.checking.specification_oracle import create_specification_oracle
from dscheck.testing.concurrency.clients import NeedsLoop
from dscheck.testing.concurrency.execution.concurrent import run_concurrently
from dscheck.testing.concurrency.execution.instances import create_first_instance, create_instance
from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.failure import build_failure
from dscheck.testing.concurrency.objects.members import (
    find_attributes,
    find_members,
    has_member,
    is_data,
)
from dscheck.testing.concurrency.objects.object_graph import analyze
from dscheck.testing.concurrency.objects.operations import (
    AWAIT,
    ENTER,
    EXIT,
    PASS_TIME,
    Program,
    get_setup,
)
from dscheck.testing.concurrency.objects.variations import Evidence, VariationsFound
from dscheck.testing.concurrency.options import DEFAULT_OPTIONS, Options, validate_options
from dscheck.testing.concurrency.search.enumeration import PairSearch
from dscheck.testing.concurrency.search.findings import Finding, Findings, ProgramFailed, SearchEnded
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import CallStrategies, NeverReturned, build_program_strategy
from dscheck.testing.concurrency.search.statistics import Coverage
from dscheck.testing.scheduling.budget import Budget, OutOfTime, Work, convert_runs
from dscheck.testing.scheduling.patching import patch_primitives
from dscheck.testing.scheduling.schedules import Choices
from dscheck.testing.scheduling.scheduling_points import TraceScope, import_traced
from dscheck.testing.scheduling.tasks import replace_running_loop
from dscheck.testing.scheduling.watchdog import watch_runs

Test = Callable[..., Any]
"""A pytest test function. Before it is decorated, it returns the object to test."""


_MAX_THREADED_PROGRAMS: Final = 50
"""Threads are slower than tasks, so they get fewer programs unless `settings` is given."""
_DEFAULT_SECONDS: Final = 7.0
_USUAL_MEMBERS: Final = 12
"""With more members, the default budget grows in proportion."""
_MAX_DEFAULT_SECONDS: Final = 17.5
_COVERING_SECONDS: Final = 120.0
"""A test without `seconds` gets up to this much more, for the pairs of methods that are still uncovered."""
_SIZED_SECONDS: Final = 300.0
"""The default budget of a test that sets the size of its search, by `settings` or `schedules`."""
_MIN_PROGRAMS: Final = 20
"""The budget is meant to last for this many generated programs, so each gets at most that part of it."""
_PAIRS_SHARE: Final = 0.8
"""The part of the budget that may go to the enumeration."""
_SINGLE_PREEMPTION_FACTOR: Final = 10
"""A fixed program gets this many times `schedules`, so that all its single preemptions are usually tried."""
_MIN_EXTENSION_SECONDS: Final = 3.0
"""A search with too few schedules for a verdict gets half its budget in addition, and at least this."""
_SHRINKING_SHARE: Final = 0.25
"""A failing test gets this part of its search's work in addition, for shrinking."""
_MIN_SHRINKING_SECONDS: Final = 1.5
_THREADS_ADVICE: Final = (
    "The clients were threads. If only the tasks of one event loop share the object, "
    "declare the test `async def`."
)
SUMMARY_ATTRIBUTE: Final = "dscheck_summary"
"""The attribute of a test function that holds the account of its last pass, for the pytest plugin."""
EXAMPLES_ATTRIBUTE: Final = "dscheck_examples"


class _Abort(ControlFlow):
    """Leaves Hypothesis without shrinking. Its argument, if any, is the exception to raise in the test."""


class _Phase(NamedTuple):
    are_tasks: bool
    members: list[str]


def build_test(criterion: Criterion, test: Test, options: Options) -> Test:
    validate_options(options)
    check_strictness(strict=options.get("strict", False), allow_vacuous=options.get("allow_vacuous", False))
    acceptance = parse_acceptance(options.get("accept", ()))
    accepted = [parse_outcome(entry) for entry in acceptance.outcomes]

    @wraps(test)
    def run(*args: Any, **fixtures: Any) -> None:
        __tracebackhide__ = True
        failure: CheckFailed | DscheckError
        try:
            with (
                replace_running_loop(None),  # the caller may be a task, as a cell of a notebook is
                patch_primitives(getattr(test, "__globals__", {})) as patcher,
                watch_runs(work := Work(is_timed="seconds" in options)),
            ):
                scope = TraceScope(patcher.patch_package)
                subject = Subject(partial(test, *args, **fixtures), scope, work=work)
                runner = _TestRunner(criterion, test, subject, options, accepted, acceptance.doubts)
                result = runner.run(vars(run).get(EXAMPLES_ATTRIBUTE, []))
                if isinstance(result, str):
                    vars(run)[SUMMARY_ATTRIBUTE] = result
                    print(result)
                    return
                failure = result
        except DscheckError as caught:
            failure = caught
        raise failure.with_traceback(None)  # raised here, to keep Hypothesis out of the traceback

    return run


class _TestRunner:
    def __init__(
        self,
        criterion: Criterion,
        test: Test,
        subject: Subject,
        given_options: Options,
        accepted: Sequence[RaceOutcome],
        accepted_doubts: tuple[str, ...],
    ) -> None:
        self._accepted_doubts = accepted_doubts
        options = self._options = DEFAULT_OPTIONS | given_options
        # If the user has set the size of the search, in the options or by a Hypothesis profile with more than
        # its default of 100 examples, the usual budget should not cut it short.
        is_sized = given_options.keys() & {"settings", "schedules"} or settings().max_examples > 100
        self._seconds = options.get("seconds", _SIZED_SECONDS if is_sized else _DEFAULT_SECONDS)
        subject.work.limit_time(self._seconds)
        self._coverage: list[Coverage] = []
        self._was_cut = False
        self._subject, self._is_async_test = subject, inspect.iscoroutinefunction(test)
        self._id = "".join(
            char if char.isalnum() else "_" for char in f"{test.__module__}.{test.__qualname__}"
        )
        for module in options["trace"]:
            subject.scope.include(import_traced(module))
        first = create_first_instance(subject)
        self._name = getattr(first, "__name__", "") if inspect.isroutine(first) else type(first).__name__
        if first is None:
            raise DscheckError(f"{test.__name__} returned None: return the object that the clients share")
        create_instance(subject, partial(self._examine, first))
        subject.may_cancel, subject.enters_contexts = options["cancel"], "spec" not in options
        self._calls = CallStrategies(self._members, options["arguments"])
        # A member that cannot be called is an error if the user named the members, or if no other is left.
        for name, reason in self._calls.skipped.items():
            if options["methods"] or not self._calls.by_member:
                raise DscheckError(f"{self._name}.{name} cannot be called: {reason}; {ARGUMENTS_REMEDY}")
        self._has_default_budget = "seconds" not in options and not is_sized
        self._raise_budget(self._seconds * len(self._members) / _USUAL_MEMBERS)
        self._budget = Budget(subject.work, self._seconds)
        create_oracle = None
        if "spec" in options:
            create_oracle = partial(create_specification_oracle, first, options["spec"], criterion)
        goes_on = (
            settings().report_multiple_bugs and (options.get("settings") or settings()).report_multiple_bugs
        )
        self._criterion, self._findings = criterion, Findings(accepted, stops_early=not goes_on)
        self._checker = ProgramChecker(subject, criterion, create_oracle, self._findings)

    def _raise_budget(self, seconds: float = _MAX_DEFAULT_SECONDS) -> float:
        """Raise the default budget towards these seconds, and return the increase.

        Nothing is added if the user chose the budget, or if the test has already taken more real time than
        its present budget.
        """
        before = self._seconds
        if self._has_default_budget and seconds > before and self._subject.work.is_on_time(before):
            self._seconds = round(min(seconds, _MAX_DEFAULT_SECONDS), 1)
            self._subject.work.limit_time(self._seconds)
        return self._seconds - before

    def _prolong(self) -> float:
        """Return the further seconds for uncovered pairs. There are none if the user chose the budget."""
        if "seconds" in self._options:
            return 0.0
        work = self._subject.work
        work.limit_time(work.measure() + _COVERING_SECONDS)
        return _COVERING_SECONDS

    def _examine(self, previous: Any, instance: Any) -> None:
        """Find the members of the object, and the code to trace. `previous` is an earlier instance."""
        options, subject = self._options, self._subject
        if instance is previous:
            raise DscheckError(
                f"the test returned the same {self._name} twice, but every run needs a new one: "
                "create it inside the test, not in a fixture or a module"
            )
        self._instance, self._composition = instance, analyze(instance)
        for module in self._composition.standard_modules:
            subject.scope.include(module)
        self._members = find_members(
            instance, options["methods"], options["exclude"], is_awaited=subject.is_awaited
        )
        if "spec" in options:
            # A specification has no functions for implicit members.
            self._members = {name: member for name, member in self._members.items() if not member.is_implicit}
        elif not options["methods"]:
            # Even an empty list turns on the check of final values.
            subject.ignored_attributes = options["exclude"]
        if "spec" in options and not options["methods"] and len(self._members) > 1:
            self._members.pop(ENTER, None)  # a specification has no such function
        subject.loop_members = {name for name, member in self._members.items() if member.is_async}

    def run(self, examples: Sequence[Program]) -> str | CheckFailed:
        self._validate_examples(examples)
        findings = self._findings
        for entry in findings.accepted:
            require_known_members(entry, {*self._members, *dir(self._instance), ENTER, EXIT})
        phases, stop_reason = self._search(examples)
        if not findings.list_failures() and self._checker.statistics.has_only_none and self._add_attributes():
            phases, stop_reason = self._search(examples)
        for entry in findings.accepted:
            if entry not in findings.matched:
                require_known_exception(entry)
        # The time limit may have been reached, but shrinking and the clean-up need a few more runs.
        self._subject.work.extend_limit()
        if findings.list_failures():
            rows = self._finish(phases).describe_search(stop_reason)
            self._improve_failures()
            attributes = [name for name in self._members if is_data(self._instance, name)]
            return build_failure(
                self._name, self._subject, self._criterion, findings, rows, attributes, self._accepted_doubts
            )
        with suppress(OutOfTime):
            self._redo_lazy_initialization(phases)
        return self._finish(phases).summarize()

    def _add_attributes(self) -> bool:
        """Let clients read the public attributes, with a new budget. Return whether there are any to add.

        There are none if the user has chosen the methods, or has excluded one, which may return a value.
        """
        options, attributes, work = self._options, find_attributes(self._instance), self._subject.work
        if options["methods"] or "spec" in options or not attributes.keys() >= set(options["exclude"]):
            return False
        added = [name for name in attributes if name not in self._members and name not in options["exclude"]]
        if added:
            self._members |= {name: attributes[name] for name in added}
            self._calls = CallStrategies(self._members, options["arguments"], self._calls.never_returned)
            self._budget = Budget(work, self._seconds)
            work.limit_time(work.measure() + self._seconds)
        return bool(added)

    def _search(self, examples: Sequence[Program]) -> tuple[list[_Phase], str]:
        """Run the stages. Return the phases, and the reason if the search of a failing test ended early."""
        while True:
            phases = self._plan_phases()
            try:
                self._run_stages(phases, examples)
            except NeedsLoop as signal:
                self._subject.loop_members.add(signal.args[0])
                continue
            except NeverReturned as signal:
                self._calls = CallStrategies(self._members, self._options["arguments"], signal.args[0])
                self._subject.copied_types = self._calls.never_returned
                continue
            except VariationsFound as signal:
                self._subject.variations |= signal.args[0]
                self._checker.statistics.evidence = Evidence.NONE
                continue
            except OutOfTime:
                self._was_cut = True
            except SearchEnded:
                return phases, "at the first failure (report_multiple_bugs=False)"
            except DscheckError as error:
                if not self._findings.list_failures():
                    raise
                return phases, str(error)
            return phases, ""

    def _improve_failures(self) -> None:
        """Shrink the failures in the order of the report. The first gets the most work."""
        work, findings = self._subject.work, self._findings
        done: set[RaceOutcome | None] = set()
        budget = Budget(work, max(work.seconds * _SHRINKING_SHARE, _MIN_SHRINKING_SECONDS))
        while not budget.is_spent:
            finding = next((item for item in findings.list_failures() if item.outcome not in done), None)
            if finding is None:
                break
            share = Budget(work, budget.remaining * (1 / 3 if done else 2 / 3))
            findings.wanted = finding.outcome
            # Whatever a smaller program runs into, the failure that is already known stands.
            with suppress(ProgramFailed, OutOfTime, NeedsLoop, VariationsFound, DscheckError):
                findings.wants_possible_switches = not finding.run.has_impossible_switch
                finding.shrink(finding, share)
                self._seek_possible_switches(Budget(work, max(share.remaining, budget.remaining / 4)))
            done |= {finding.outcome, findings.wanted}

    def _seek_possible_switches(self, budget: Budget) -> None:
        """If the interpreter cannot make the wanted outcome's schedule, try its program's other ones."""
        findings, schedules = self._findings, self._options["schedules"] * _SINGLE_PREEMPTION_FACTOR
        for finding in findings.list_failures():
            if finding.outcome == findings.wanted and finding.run.has_impossible_switch:
                findings.wants_possible_switches = True
                with suppress(ProgramFailed):
                    self._checker.check(
                        finding.run.program, self._options["schedules"], budget, max_single=schedules
                    )

    def _finish(self, phases: Sequence[_Phase]) -> FinishedTest:
        return FinishedTest(
            name=self._name,
            instance=self._instance,
            composition=self._composition,
            members=self._members,
            options=self._options,
            accepted_doubts=self._accepted_doubts,
            subject=self._subject,
            calls=self._calls,
            checker=self._checker,
            phases_use_tasks=[phase.are_tasks for phase in phases],
            coverage=self._coverage,
            seconds=self._seconds,
            was_cut=self._was_cut,
        )

    def _validate_examples(self, examples: Sequence[Program]) -> None:
        if "spec" in self._options and any(map(get_setup, examples)):
            raise DscheckError("spec= must see every call: move those of the @example's setup= to a client")
        for name in (
            call[0] for program in examples for calls in (*program, get_setup(program)) for call in calls
        ):
            if name != PASS_TIME and not has_member(self._instance, name):
                raise DscheckError(f"{self._name} has no {name}: the @example is out of date")

    def _run_stages(self, phases: Sequence[_Phase], examples: Sequence[Program]) -> None:
        self._coverage = []
        for phase in phases:
            self._check_examples(phase, examples, self._seconds / len(phases))
        self._coverage = list(self._enumerate(phases))
        reserve = self._seconds * (1 - _PAIRS_SHARE)  # a slow object may have overrun the budget
        self._budget = Budget(self._subject.work, max(self._budget.remaining, reserve))
        share = self._budget.remaining / 2 / len(phases)
        for phase in phases:
            self._check_self_pairs(phase, share)
        for phase in phases:
            self._check_generated(phase, self._budget.remaining / (len(phases) - phases.index(phase)))

    def _plan_phases(self) -> list[_Phase]:
        """Decide whether tasks, threads, or first tasks and then threads share the object.

        The first row that applies decides. A loop member needs an event loop, and a plain one does not.

            the test or the object                phases
            the test is `async def`               tasks, as the user has declared
            has no loop members                   threads
            has no plain method                   tasks
            has a lock of `threading`             tasks, then threads with all members
            has asyncio parts, or `cancel=True`   tasks, since it is meant for one event loop
            otherwise                             tasks, then threads with the plain members

        A plain attribute or property does not count as a method.
        """
        names, composition = list(self._calls.by_member), self._composition
        plain = [name for name in names if name not in self._subject.loop_members]
        tasks = _Phase(are_tasks=True, members=names)
        if not self._is_async_test and not self._subject.loop_members:
            return [_Phase(are_tasks=False, members=names)]
        if not self._is_async_test and any(self._members[name].function for name in plain):
            if composition.has_thread_lock:
                return [tasks, _Phase(are_tasks=False, members=names)]
            is_bound_to_loop = composition.has_asyncio_parts or self._options["cancel"]
            if not is_bound_to_loop:
                return [tasks, _Phase(are_tasks=False, members=plain)]
        return [tasks]

    def _enter(self, phase: _Phase, shrink: Callable[[Finding, Budget], None] | None = None) -> None:
        """Set up the subject for a phase's kind of client, and drop the members that have been skipped.

        `shrink` will get the failures that are found from now on, in the same phase.
        """

        def shrink_in_phase(finding: Finding, budget: Budget) -> None:
            self._enter(phase, shrink)
            if shrink:
                shrink(finding, budget)

        subject, self._checker.shrink = self._subject, shrink_in_phase
        subject.are_tasks = phase.are_tasks
        # Even with threads as clients, the object needs a loop if it uses asyncio or has started tasks.
        needs_loop = (
            subject.loop_members or self._composition.has_asyncio_parts or subject.background_work["task"]
        )
        subject.has_loop = phase.are_tasks or bool(needs_loop) or hasattr(subject.created_class, AWAIT)
        self._checker.advice = _THREADS_ADVICE if subject.loop_members and not phase.are_tasks else ""
        phase.members[:] = [name for name in phase.members if name in self._calls.by_member]

    def _check_examples(self, phase: _Phase, examples: Sequence[Program], seconds: float) -> None:
        """Check the user's `@example` programs."""
        self._enter(phase)
        schedules, work = self._options["schedules"], self._subject.work
        more_schedules = schedules * _SINGLE_PREEMPTION_FACTOR
        for program in examples:
            self._checker.check(program, schedules, Budget(work, seconds), max_single=more_schedules)
            self._checker.check_as_pair(program, more_schedules, Budget(work, seconds))

    def _enumerate(self, phases: Sequence[_Phase]) -> Iterator[Coverage]:
        """Run the enumeration for each phase, and yield what it covered.

        The phases share the budget by their numbers of members that can be preempted. A thread can be
        preempted in any member, but a task only at an `await`, and so only in a loop member. What one phase
        leaves goes to the next.
        """
        budget = Budget(self._subject.work, self._budget.remaining * _PAIRS_SHARE)
        weights = [
            1 + sum(not phase.are_tasks or name in self._subject.loop_members for name in phase.members)
            for phase in phases
        ]
        for number, phase in enumerate(phases):
            yield self._check_pairs(phase, budget.remaining * weights[number] / sum(weights[number:]))

    def _check_pairs(self, phase: _Phase, seconds: float) -> Coverage:
        """Run the enumeration. It gets at most as many runs as generated programs may have."""
        self._enter(phase)
        options, examples = self._options, self._calls.examples
        # If a member's results do not repeat, it is skipped only if it is an attribute that the user did not
        # name, and another member remains.
        for name in list(phase.members):
            try:
                self._checker.warm_up([[examples[name][0]]] * 2)
            except NondeterminismError:  # an attribute may be set in only some instances
                if self._members[name].function or options["methods"] or len(phase.members) == 1:
                    raise
                self._calls.skip(name, "its value differs between instances")
                phase.members.remove(name)
        runs = options["schedules"] * (options.get("settings") or settings()).max_examples
        search = PairSearch(self._subject, self._checker, self._calls, phase.members, options["calls"])
        work, extension = self._subject.work, max(self._seconds / 2, _MIN_EXTENSION_SECONDS)
        budget = Budget(work, min(seconds, convert_runs(runs)))
        self._enter(phase, search.shrink)
        return search.run(
            budget, Budget(work, budget.remaining + extension), self._raise_budget, self._prolong
        )

    def _check_self_pairs(self, phase: _Phase, seconds: float) -> None:
        self._enter(phase)
        schedules = self._options["schedules"]
        for name in phase.members:
            share = Budget(self._subject.work, seconds / len(phase.members))
            program = [self._calls.examples[name][:1]] * 2
            self._checker.check(program, schedules, share, max_single=schedules * _SINGLE_PREEMPTION_FACTOR)

    def _check_generated(self, phase: _Phase, seconds: float) -> None:
        """Check programs that Hypothesis generates, for `seconds` but at least a quarter of `_MIN_PROGRAMS`.

        To shrink a failure, Hypothesis later generates the same programs again, and this time that one fails.
        Once the budget for shrinking is spent, each new program passes without a run, so that it soon ends.
        """
        options, work = self._options, self._subject.work
        budget = Budget(work, seconds)
        results: dict[str, ProgramFailed | None] = {}  # shrinking requires that a program repeats its result
        shrinking: list[Budget] = []  # the first is the budget for shrinking, once that has begun

        # Hypothesis derives its seed from the source of this function: any edit changes the programs.
        def attempt(program: Program) -> None:
            work.add_program()
            if (key := repr(program)) not in results:
                if not shrinking and budget.is_spent and len(results) >= _MIN_PROGRAMS // 4:
                    raise _Abort
                results[key] = None
                try:
                    if not shrinking or not shrinking[0].is_spent:
                        self._checker.check(
                            program, options["schedules"], Budget(work, seconds / _MIN_PROGRAMS)
                        )
                except ProgramFailed as failure:
                    results[key] = failure
                    shrinking.append(Budget(work, self._seconds))
                except Exception as error:
                    raise _Abort(error) from None
            if failed := results[key]:
                raise failed.with_traceback(None)

        def shrink(finding: Finding, share: Budget) -> None:
            shrinking[:] = [share]
            results.update(dict.fromkeys(results))
            results[repr(finding.run.program)] = ProgramFailed()
            with suppress(ProgramFailed, _Abort, HypothesisException):
                search()

        self._enter(phase, shrink)
        max_examples = settings().max_examples
        if not phase.are_tasks:
            max_examples = min(max_examples, _MAX_THREADED_PROGRAMS)
        calls = [self._calls.by_member[name] for name in phase.members]
        strategy = build_program_strategy(calls, clients=options["clients"], calls=options["calls"])
        attempt.__name__ = attempt.__qualname__ = self._id  # part of Hypothesis's seed
        search = settings(
            options.get("settings") or settings(max_examples=max_examples),
            deadline=None,
            derandomize=True,
            database=None,
            report_multiple_bugs=False,
            verbosity=Verbosity.quiet,
            phases=[stage for stage in Phase if stage is not Phase.explain],
            suppress_health_check=list(HealthCheck),
        )(given(program=strategy)(attempt))
        try:
            search()
        except _Abort as abort:
            if abort.args:
                raise abort.args[0] from None
            self._was_cut = True

    def _redo_lazy_initialization(self, phases: Sequence[_Phase]) -> None:
        """Make the undone first uses again, because code after the test may rely on them."""
        programs = self._subject.scope.module_state.stop_undoing()
        for phase in phases:
            self._enter(phase)
            for program in programs[phase.are_tasks]:
                run_concurrently(self._subject, program, Choices())
