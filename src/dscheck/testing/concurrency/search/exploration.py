"""Finds the states in which calls are raced, by running sequences of calls as a coverage-guided fuzzer does.

All calls are probed in each state. If one of them shows a new *behaviour* there, such as a new branch, the
state is extended in three ways: by one call, by many repetitions of a call, and by letting time pass. Other
states are extended by one call, and only up to two calls beyond the last new behaviour.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Hashable
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Final

from dscheck.testing.concurrency.budget import Budget, RunTooLong
from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.objects.operations import PASS_TIME, ProgramWithSetup
from dscheck.testing.concurrency.scheduling.schedules import Choices
from dscheck.testing.concurrency.search.probes import Prefix, Probe, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import MAX_REPEATS, CallStrategies
from dscheck.testing.concurrency.search.streams import Stream

_MAX_STALE: Final = 2
_REACHES: Final = (12, 140, MAX_REPEATS)
"""The limits of repetition. A later one is tried if the state or the code has a number in its range."""
_MAX_SERIES: Final = 2
"""The number of states from which a call with one behaviour is repeated."""
_MAX_THRESHOLDS: Final = 4
_MAX_TRACED_SECONDS: Final = 0.2
"""A series that would take more work to trace is not traced. Its thresholds are found by bisection."""
_MAX_UNTRACED_SECONDS: Final = 4.0
"""A series that would take still more is not tried, because every race behind it has to repeat it."""
_PAUSES: Final = (100, 100_000)
"""The seconds that may pass between calls."""
_LATER: Final = 3
"""The delay of a step that is unlikely to show a new behaviour, in turns."""


class Explorer:
    """Keeps a queue of steps. The n-th step of a kind runs in turn n, so that each kind is tried early."""

    def __init__(
        self, subject: Subject, checker: ProgramChecker, prober: Prober, strategies: CallStrategies
    ) -> None:
        self.states: dict[Prefix, dict[int, Probe]] = {}
        """The probes in each state, by call."""
        self._subject, self._checker, self._prober, self._strategies = subject, checker, prober, strategies
        self._queue: list[tuple[int, int, partial[Stream]]] = []
        self._order = count()
        self._kinds: Counter[Hashable] = Counter()
        self._seen: set[Hashable] = set()
        self._behaviours: set[int] = set()
        self._pauses = prober.add_calls([(PASS_TIME, seconds) for seconds in _PAUSES])
        self._distinct: dict[str, Prefix] = {}

    @property
    def has_ended(self) -> bool:
        return not self._queue

    def begin(self, budget: Budget) -> None:
        """Probe the initial state."""
        for _ in self._visit((), 0):
            if budget.is_spent:
                return

    def run(self, budget: Budget) -> Stream:
        """Take steps until the budget is spent."""
        while self._queue and not budget.is_spent:
            step = heappop(self._queue)[-1]
            try:
                yield from step()
            except RunTooLong:
                if step.func == self._visit and len(step.args[0]) <= _MAX_STALE:
                    raise
                self._subject.assumptions.add(
                    "no race lies behind the many calls that took too long to repeat"
                )

    def _add(self, kind: Hashable, delay: int, step: Callable[..., Stream], *args: object) -> None:
        heappush(self._queue, (self._kinds[kind] + delay, next(self._order), partial(step, *args)))
        self._kinds[kind] += 1

    def _visit(self, prefix: Prefix, stale: int, may_look_alike: bool = False) -> Stream:
        """Probe all calls in a state, unless it is known. Like every step, this yields between its runs.

        `stale` is the number of calls since the last new behaviour.
        """
        yield
        if prefix in self.states or (state := self._prober.get_state(prefix)) is None:
            return
        if (key := (state.fingerprint.key, state.time)) in self._seen and not may_look_alike:
            return
        probes = self.states[prefix] = {}
        for number in self._prober.client_calls:
            if probe := self._prober.probe(prefix, number):
                probes[number] = probe
            yield
        if (row := tuple(probes.values())) in self._seen:  # no call depends on what is different here
            del self.states[prefix]
            return
        self._seen |= {key, row}
        if new := {probe.behaviour for probe in probes.values()} - self._behaviours:
            self._behaviours |= new
            stale = 0
        if stale < _MAX_STALE and (self._checker.allows_setup or len(prefix) + 1 < self._prober.max_calls):
            self._extend(prefix, probes, stale)

    def _extend(self, prefix: Prefix, probes: dict[int, Probe], stale: int) -> None:
        for number, probe in probes.items():
            if probe.changes_state or probe.may_change_hidden_state:
                is_hidden = not probe.changes_state
                delay = _LATER * (stale + is_hidden)
                self._add(probe.behaviour, delay, self._visit, (*prefix, number), stale + 1, is_hidden)
        if not self._checker.allows_setup:
            return
        if timed := frozenset(probe.behaviour for probe in probes.values() if probe.reads_clock):
            for pause in self._pauses:
                self._add(timed, 1 + _LATER * stale, self._visit, (*prefix, pause), stale + 1)
        for number, probe in probes.items() if not stale else ():
            if probe.changes_state or probe.may_change_hidden_state:
                distinct = self._number_distinct_calls(number)
                # the object fills up with or without a key that clients use
                for style, series in enumerate(((number, *distinct), (number,) * MAX_REPEATS, distinct)):
                    if len(series) > 1 and self._kinds[kind := (probe.behaviour, style)] < _MAX_SERIES:
                        self._add(kind, style, self._repeat, prefix, series, _REACHES[0])

    def _number_distinct_calls(self, number: int) -> Prefix:
        if (name := self._prober.calls[number][0]) not in self._distinct:
            self._distinct[name] = self._prober.add_calls(self._strategies.list_distinct_calls(name))
        return self._distinct[name]

    def _repeat(self, prefix: Prefix, series: Prefix, reach: int, call_seconds: float = 0.0) -> Stream:
        """Make the first `reach` calls of a series, and add the states around each threshold.

        `call_seconds` is the work of tracing one of them, if that is known.
        """
        yield
        prober, calls, thresholds = self._prober, series[:reach], list[int]()
        once, twice = (prober.get_state(prefix + series[:length]) for length in (1, 2))
        if not once or (once == twice and not once.fingerprint.hidden):
            return
        if call_seconds * reach < _MAX_TRACED_SECONDS:
            start = self._subject.work.seconds
            calls, thresholds = self._find_own_thresholds(prefix, calls)
            call_seconds = (self._subject.work.seconds - start) / reach
        for number in prober.client_calls if not thresholds and calls[1:] else ():
            yield
            if threshold := self._find_threshold(prefix, calls, number):
                thresholds.append(threshold)
        kind = prober.calls[series[0]][0], reach
        for threshold in dict.fromkeys(thresholds):
            for stop in (threshold, threshold - 1):  # from the second state, two calls cross it together
                self._add(
                    kind, -_LATER, self._visit, prefix + series[:stop], 1, bool(once.fingerprint.hidden)
                )
        if not thresholds:
            self._add(kind, _LATER, self._visit, prefix + calls[:3], _MAX_STALE)
        further = self._find_reach(prefix, reach) if len(calls) == reach and len(thresholds) < 2 else None
        if further and call_seconds * further < _MAX_UNTRACED_SECONDS:
            self._add(
                (kind, further),
                0 if series[0] != series[1] else _LATER,
                self._repeat,
                prefix,
                series,
                further,
                call_seconds,
            )

    def _find_own_thresholds(self, prefix: Prefix, series: Prefix) -> tuple[Prefix, list[int]]:
        """Return the calls of a series that end, and the positions of those that take a new path."""
        setup, calls = ([self._prober.calls[one] for one in part] for part in (prefix, series))
        paths: dict[Hashable, int] = {}
        for call in self._checker.lines.run(ProgramWithSetup([calls], setup), Choices()):
            paths.setdefault((call.instructions, call.completed is None), call.index)
            if call.completed is None:
                series = series[: call.index]
        return series, [position for position in paths.values() if position > 1][-_MAX_THRESHOLDS:]

    def _find_threshold(self, prefix: Prefix, series: Prefix, number: int) -> int | None:
        """Return the number of calls of a series after which another call behaves differently, if any."""

        def behave(length: int) -> int | None:
            probe = self._prober.probe(prefix + series[:length], number)
            return probe.behaviour if probe else None

        if (first := behave(1)) == behave(len(series)):
            return None
        return bisect_left(range(len(series)), True, lo=2, key=lambda length: behave(length) != first)

    def _find_reach(self, prefix: Prefix, reach: int) -> int | None:
        """Return a number of repetitions that passes the next limits which the object may have."""
        state = self._prober.get_state(prefix)
        if state is None or self._subject.own_work.total():  # each call may start a thread
            return None
        numbers = state.fingerprint.list_numbers() | self._checker.lines.list_constants()
        for limit in _REACHES:
            if passed := [int(number) + 2 for number in numbers if reach - 1 <= number <= limit - 2]:
                return max(passed)
        return None
