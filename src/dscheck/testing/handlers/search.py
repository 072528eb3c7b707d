"""Runs the serial orders of a test and then its schedules, and confirms a failure before it is reported."""

import gc
import inspect
import random
import sys
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from math import inf
from time import sleep
from typing import Any, Final, NamedTuple

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.testing.handlers.comparison.outcomes import is_users_class
from dscheck.testing.handlers.comparison.serial import SerialOutcomes
from dscheck.testing.handlers.comparison.times import TICK_SECONDS
from dscheck.testing.handlers.coverage import Coverage
from dscheck.testing.handlers.databases.base import Trait, open_store
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.execution.clock import MAX_REAL_SECONDS, Pace
from dscheck.testing.handlers.execution.fixtures import Fixtures
from dscheck.testing.handlers.execution.programs import PATIENCE_SECONDS
from dscheck.testing.handlers.execution.records import Fault, RunRecord
from dscheck.testing.handlers.execution.relayed import list_outside_threads
from dscheck.testing.handlers.execution.run import Run, Scenario
from dscheck.testing.handlers.exploration import Exploration, StepsChanged
from dscheck.testing.handlers.failures import Failure, describe_calls, describe_difference, find_failure
from dscheck.testing.handlers.options import InterleavingOptions, Replay
from dscheck.testing.handlers.real_sleeps import RealSleeps, list_replies
from dscheck.testing.handlers.report import InterleavingFailed, build_report
from dscheck.testing.scheduling.budget import RunTooLong, Work
from dscheck.testing.scheduling.introspection import is_under_test
from dscheck.testing.scheduling.patching import patch_primitives
from dscheck.testing.scheduling.schedules import (
    Choices,
    PreemptionChoices,
    Schedule,
    explore_schedules,
)
from dscheck.testing.scheduling.scheduling_points import TraceScope, import_traced
from dscheck.testing.scheduling.tasks import replace_running_loop
from dscheck.testing.scheduling.watchdog import watch_runs

_FURTHER_SEEDS: Final = 10
_SEEDED_SCHEDULES: Final = 200
"""Some races need two handlers to make the same random choice. So these many schedules get further seeds."""
_MAX_SERIAL_ORDERS: Final = 120
_CONFIRMING_PROBES: Final = 4
"""A random choice may by chance be the same in a base and in its probe."""
_SCHEDULES_AFTER_DIFFERENCE: Final = 30
"""A difference may be harmless. So this many further schedules look for an exception or a hang."""
_MAX_RESTARTS: Final = 2
"""Steps may change while pools and caches fill. The search begins again this often for that reason."""
_LIMIT_SECONDS: Final = 180.0
"""The watchdog stops a single run after a third of this time."""
_RUNS_PER_COLLECTION: Final = 5

_Finder = Callable[[RunRecord], Failure | None]


def search_interleavings(body: partial[Any], options: InterleavingOptions) -> str:
    """Return the summary of a pass, or raise the failure."""
    if Run.current:
        raise DscheckError("a test with @interleavings is running already: use the decorator only once")
    traced_modules = list(map(import_traced, options.trace))
    stores = list(dict.fromkeys(map(open_store, options.databases)))
    with ExitStack() as stack:
        with get_relay().lock():
            get_relay().pump()
            for store in stores:
                store.traits.clear()
                store.footprints.unknown_functions.clear()
                store.save()
        _suspend_collector(stack)
        stack.callback(random.setstate, random.getstate())
        stack.enter_context(replace_running_loop(None))
        patcher = stack.enter_context(patch_primitives(getattr(inspect.unwrap(body.func), "__globals__", {})))
        patcher.patch_namespace({"test": body.func, "self": body.args})
        patcher.patch_namespace(body.keywords)
        work = Work()
        work.limit = _LIMIT_SECONDS
        stack.enter_context(watch_runs(work))
        name = getattr(body.func, "__name__", "the test")
        # With a database, the objects of libraries are mostly its clients and pools.
        fixtures = Fixtures({**body.keywords, "self": body.args}, is_users_class if stores else is_under_test)
        scenario = Scenario(name, body, options, stores, patcher, TraceScope(patcher.patch_package), fixtures)
        for module in traced_modules:
            scenario.scope.include(module)
        try:
            return _Search(scenario).run()
        except RunTooLong as error:
            raise DscheckError(_explain_long_run(error)) from None


def _suspend_collector(stack: ExitStack) -> None:
    """Keep finalizers out of the runs, and make the collections between them cheap."""
    if get_relay().disable_collector():
        stack.callback(gc.enable)
    gc.freeze()
    stack.callback(gc.unfreeze)


def _explain_long_run(error: RunTooLong) -> str:
    if not error.has_waited:
        return (
            f"no verdict: one run did not end, in {error.location}. That code is slow, or its loop is "
            "endless. In a task, an `await` that need not wait lets no other task run"
        )
    return (
        f"no verdict: one run waited in {error.location} for something that dscheck cannot schedule. Give "
        "each handler its own connection to a database in @interleavings, create threads and locks in the "
        "test's body, and use test doubles for other services"
    )


class _Difference(NamedTuple):
    """The first confirmed difference from the serial orders."""

    report: InterleavingFailed
    entry: str
    last_run: int
    """The number of the run after which it is reported."""


class _Search:
    def __init__(self, scenario: Scenario) -> None:
        self._scenario, self._options = scenario, scenario.options
        self._coverage = Coverage(scenario)
        self._serial = SerialOutcomes(scenario.options.ignore)
        self._orders: dict[Schedule, RunRecord] = {}
        """The serial orders in which all handlers end, with their first runs. In others, one waits."""
        self._accepted = scenario.options.accept.outcomes
        self._sleeps = RealSleeps()
        self._really_waits = False
        """Whether the schedules have real sleeps, as far as `_sleeps` can afford them."""
        self._seeds_with_orders = {0}
        self._difference: _Difference | None = None
        self._has_varied_pace = self._has_later_probes = False
        self._runs = self._seed = 0

    def run(self) -> str:
        self._warm_up()
        self._run_serial_orders()
        if self._options.replay is not None:
            self._replay(self._options.replay)
        try:
            if not self._difference:
                self._explore()
            if not self._difference:
                self._repeat_with_real_sleeps()
        except DscheckError, RunTooLong:
            if not self._difference:
                raise
        if self._difference:
            raise self._difference.report
        if self._coverage.has_random_choice:
            self._explore_further_seeds()
        if self._difference:
            raise self._difference.report
        module_state = self._scenario.scope.module_state
        if module_state.undone:  # code after the test may rely on its lazy initialization
            module_state.stop_undoing()
            self._execute(Choices())
        if self._sleeps.timed_runs:
            for store in self._scenario.stores:
                store.note(Trait.STOPPED_CLOCK)
        return self._summarize()

    def _summarize(self) -> str:
        if not self._options.compare:
            return self._coverage.summarize([], Account())
        if not self._orders:
            doubt = Doubt(
                "nothing was compared, since every serial order hangs",
                "if the handlers are meant to wait for each other, pass compare=False and assert the results",
                name="no-serial-order",
            )
            return self._coverage.summarize([], Account(untested=(doubt,)))
        subject = "" if self._options.databases else "only results, "
        orders = plural(len(self._orders), "serial order")
        comparison = [f"{subject}with {orders}", *self._serial.list_liberties()]
        self._coverage.note_serial_outcomes(record.outcome for record in self._orders.values())
        return self._coverage.summarize(comparison, self._serial.build_account())

    def _replay(self, replay: Replay) -> None:
        with self._use_seed(replay.seed):
            self._check(Choices(replay.schedule))

    def _execute(self, choices: Choices, **kind: Any) -> RunRecord:
        self._runs += 1
        if not self._runs % _RUNS_PER_COLLECTION:
            gc.collect()  # this closes the connections that earlier runs have left open
        run = Run(self._scenario, choices, seed=self._seed, **kind)
        record = run.execute()
        self._coverage.note_bypasses(record)
        return record

    @contextmanager
    def _use_seed(self, seed: int) -> Iterator[None]:
        self._seed = seed
        try:
            yield
        finally:
            self._seed = 0

    def _warm_up(self) -> None:
        """Fill pools and caches, and refuse a body that cannot be run twice."""
        first = self._scenario.scope.module_state.run_checked(
            lambda: self._execute(Choices(), is_serial=True),
            lambda one, other: bool(find_failure(one)) == bool(find_failure(other)),
        )
        if first.error is not None and not first.handlers:
            raise first.error
        self._note_streak(first)
        if find_failure(first):
            self._check_serial_run(first)
            return
        second = self._execute(Choices(), is_serial=True)
        self._coverage.compare_repetition(first, second)
        if failure := find_failure(second):
            advice = " For a server's memory, give serve() restart=True." if first.programs else ""
            raise DscheckError(
                "the test passes once, but fails when it is repeated. Only its databases and the plain data "
                "in its fixtures are restored, and the threads and tasks that it starts end with each run, "
                f"so create all other state in its body.{advice}\n"
                + "\n    ".join([failure.headline, *failure.lines])
            )

    def _note_streak(self, serial: RunRecord) -> None:
        """Call this only before the first schedule, whose meaning depends on it."""
        self._scenario.longest_streak = max(self._scenario.longest_streak, serial.longest_streak)

    def _run_serial_orders(self) -> None:
        if not self._options.compare:
            return
        completed: list[float] = []
        for _ in explore_schedules(
            self._run_serial_order, _MAX_SERIAL_ORDERS + 1, bound=sys.maxsize, on_complete=completed.append
        ):
            pass
        if inf not in completed:
            raise DscheckError(
                f"the handlers have over {_MAX_SERIAL_ORDERS} serial orders: use two or three handlers, "
                "which show most races, or pass compare=False"
            )

    def _run_serial_order(self, order: Choices) -> None:
        base = self._execute(order, is_serial=True)
        self._check_serial_run(base)
        self._note_streak(base)
        if not base.waiting:
            self._orders[order.schedule] = base
            self._add_pattern(base, order.schedule)

    def _add_pattern(self, base: RunRecord, order: Schedule) -> None:
        probe = self._execute(Choices(order), is_serial=True, probe=self._runs)
        is_whole = probe.outcome.results.keys() == base.outcome.results.keys() and not probe.waiting
        self._serial.add(base.outcome, (probe if is_whole else base).outcome)

    def _check_serial_run(self, record: RunRecord) -> None:
        """Report the failure of a serial order, unless a handler may have waited for a later one."""
        failure = find_failure(record)
        if failure and not record.waiting and not record.seconds and not failure.is_accepted(self._accepted):
            raise build_report(failure, record, None)

    def _explore(self) -> None:
        restarts = 0
        while True:
            try:
                may_restart = restarts < _MAX_RESTARTS
                Exploration(self._scenario, self._coverage, self._check, may_restart=may_restart).run()
                return
            except StepsChanged:
                if not self._coverage.is_repeatable:
                    restarts += 1
                    self._scenario.keeps_row_order = True
                self._coverage.restart()

    def _repeat_with_real_sleeps(self) -> None:
        """Leave in `_sleeps.timed_runs` only the runs for which real sleeps would take too long."""
        self._really_waits, timed_runs = True, self._sleeps.timed_runs
        for readings, run in list(timed_runs.items()):
            if self._difference or not self._sleeps.can_afford(run.seconds):
                continue
            del timed_runs[readings]
            if list_replies(self._check(Choices(run.schedule))) != run.replies and not self._difference:
                timed_runs.clear()
                self._coverage.restart()
                self._explore()
                return
        self._really_waits = False

    def _explore_further_seeds(self) -> None:
        last = self._coverage.schedules + _SEEDED_SCHEDULES
        last = min(last, self._options.schedules or last)
        while self._coverage.seeds <= _FURTHER_SEEDS and (left := last - self._coverage.schedules) > 0:
            with self._use_seed(self._coverage.seeds):
                for record in explore_schedules(self._check, left, bound=1, create=PreemptionChoices):
                    self._coverage.add(record)
            self._coverage.seeds += 1

    def _check(self, choices: Choices, records_segments: bool = False) -> RunRecord:
        if self._difference and self._runs >= self._difference.last_run:
            raise self._difference.report
        names = self._scenario.scope.written_names
        known_names = set(names)
        really_waits = self._really_waits and self._sleeps.has_time
        record = self._execute(choices, records_segments=records_segments, really_waits=really_waits)
        if really_waits:
            self._sleeps.spend(record)
        if not self._seed:
            self._sleeps.add(record, choices.schedule)
        for find, failure in self._list_failures(record):
            if failure.is_accepted(self._accepted):
                self._coverage.accepted.update(failure.entries)
            else:
                # The schedule has its meaning only with the scheduling points of its start.
                names &= known_names
                self._confirm(failure, record, choices.schedule, find, really_waits=really_waits)
        self._note_doubtful_fields(record)
        return record

    def _note_doubtful_fields(self, record: RunRecord) -> None:
        fields = self._serial.find_doubtful_fields(record.outcome)
        if fields and self._seed not in self._seeds_with_orders:  # they may differ only by their seed
            self._seeds_with_orders.add(self._seed)
            for order in self._orders:
                base = self._execute(Choices(order), is_serial=True)
                if not base.waiting:
                    self._add_pattern(base, order)
            fields = self._serial.find_doubtful_fields(record.outcome)
        self._serial.doubtful_fields |= fields

    def _list_failures(self, record: RunRecord) -> Iterator[tuple[_Finder, Failure]]:
        """Yield what is wrong with a run, each with a function that looks for the like in another run."""
        if self._difference:
            if failure := find_failure(record):
                yield find_failure, failure
            return
        if failure := self._find_failure(record):
            yield self._find_failure, failure
        if not self._difference and (failure := self._compare_calls(record)):
            yield self._compare_calls, failure

    def _compare_calls(self, record: RunRecord) -> Failure | None:
        if not self._orders or record.waiting or record.fault is Fault.CANCELLATION:
            return None
        differences = self._serial.compare_calls(record.outcome)
        return describe_calls(differences, record, self._accepted) if differences else None

    def _find_failure(self, record: RunRecord) -> Failure | None:
        return find_failure(record) or self._compare(record)

    def _compare(self, record: RunRecord) -> Failure | None:
        if not self._orders or record.fault is Fault.CANCELLATION:
            return None
        difference = self._serial.compare(record.outcome)
        if self._serial.has_unsure_time and not self._has_later_probes:
            self._probe_later()
            difference = self._serial.compare(record.outcome)
        if difference and difference.is_conflict and self._options.databases and not self._has_varied_pace:
            self._vary_pace()
            difference = self._serial.compare(record.outcome)
        return describe_difference(difference) if difference else None

    def _confirm(
        self, failure: Failure, record: RunRecord, schedule: Schedule, find: _Finder, *, really_waits: bool
    ) -> None:
        """Repeat a failing schedule, and report it unless the failure is an effect of the clocks."""
        # A value may depend on the current second. It then differs between serial runs before and after.
        orders = list(self._orders) if failure.is_difference else []
        is_timed = bool(record.skipped_seconds)
        waits = is_timed or really_waits
        bases = [self._execute(Choices(order), is_serial=True, is_confirmation=waits) for order in orders]
        repetition = self._execute(Choices(schedule), is_confirmation=True, records_segments=True)
        for base, order in zip(bases, orders, strict=True):
            self._add_pattern(self._orders[order], order)
            for _ in range(_CONFIRMING_PROBES):
                self._add_pattern(base, order)
        notes = []
        if (again := find(repetition)) and not again.is_accepted(self._accepted):
            if again.headline == failure.headline:
                failure, record = again, repetition
        elif record.has_moved_rows:  # the failure may depend on their order
            self._scenario.keeps_row_order = True
            return
        elif is_timed or not (remaining := find(record)) or remaining.is_accepted(self._accepted):
            return
        else:
            notes.append(
                "The same schedule passed when it was repeated, so the failure needs something else too."
            )
        if self._difference:
            notes.append(f"Another schedule matches no serial order: {self._difference.entry}")
        if failure.is_difference and any(one.port and not one.restarts for one in record.programs):
            notes.append("A server keeps its memory between schedules. If that matters, give restart=True.")
        report = build_report(failure, record, Replay(schedule, self._seed), notes)
        if doubt := self._find_doubt(record):
            raise DscheckError(f"no verdict: {doubt}.\n\n{report}")
        if not failure.is_difference:
            raise report
        if not self._difference:
            last_run = self._runs + _SCHEDULES_AFTER_DIFFERENCE
            self._difference = _Difference(report, "; ".join(failure.entries), last_run)

    def _probe_later(self) -> None:
        """Learn the patterns again in another second, which distinguishes large amounts from times."""
        self._has_later_probes, self._has_varied_pace = True, False
        if self._options.databases:
            sleep(TICK_SECONDS)
        else:
            self._scenario.clock_shift += 2 * TICK_SECONDS
        self._serial = SerialOutcomes(self._options.ignore)
        for order, base in self._orders.items():
            self._add_pattern(base, order)

    def _vary_pace(self) -> None:
        self._has_varied_pace = True
        for order in self._orders:
            slow = self._execute(Choices(order), is_serial=True, pace=Pace.SLOW)
            jumping = self._execute(Choices(order), is_serial=True, probe=self._runs, pace=Pace.JUMPING)
            if not (find_failure(slow) or find_failure(jumping)):
                self._serial.add_paces(slow.outcome, jumping.outcome)

    def _find_doubt(self, record: RunRecord) -> str:
        """Return why a failure may be caused by the way in which the test is run."""
        if record.list_stopped_readings():
            return (
                "the run below reads the database's clock, which does not follow long sleeps. Shorten the "
                f"sleeps, timeouts and leases to {MAX_REAL_SECONDS:.0f} s in all"
            )
        for store in self._scenario.stores:
            # A failure at any other server was confirmed with real sleeps.
            if store.follows_virtual_time and record.seconds and store.traits.get(Trait.UNKNOWN_TIMER):
                name = min(store.traits[Trait.UNKNOWN_TIMER])
                return f"the run below sleeps, and {name} may have a timer that does not follow the sleeps"
        if record.silent_programs:
            return (
                f"in the run below, {next(iter(record.silent_programs)).name} did not answer for "
                f"{PATIENCE_SECONDS:.0f} s. It may be in a deadlock, as when each request holds one "
                "connection of a pool and needs another. If it only sleeps, raise max_sleep="
            )
        if record.waiting and not self._orders and not self._coverage.schedules and list_outside_threads():
            return (
                f"the run below may wait for the thread {list_outside_threads()[0]}, which is not scheduled. "
                "Start it in the test's body"
            )
        for handler in record.handlers.values():
            if handler.is_retry and handler.error is not None and not handler.requests:
                return (
                    f"the fault has closed a connection, and the retry of {handler.label} failed before its "
                    "first request. Let the handler connect itself, or use a pool"
                )
        return ""
