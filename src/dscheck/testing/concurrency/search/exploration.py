"""Finds the states in which calls are raced, by running sequences of calls as a coverage-guided fuzzer does.

    def put(self, key, value):
        if len(self.items) >= 100:
            self.evict()           # a race here needs a full cache
        self.items[key] = value

In each state every call is probed. If a state shows a new behaviour, it is extended in three ways:

* By one call.
* By letting time pass, if a call reads the clock.
* By a *series*: many calls of one method, such as `put` with distinct keys. A *threshold* is a length of the
  series at which some call begins to behave differently, here 100. The states at a threshold and just before
  it are added. A series first has 12 calls, and more if the object or its code contains a larger number.

A state without a new behaviour is extended only in the first two ways, and only up to two calls beyond the
last new behaviour.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Hashable
from functools import partial
from heapq import heappop, heappush
from itertools import count
from typing import Final

from dscheck.testing.concurrency.execution.subject import Subject
from dscheck.testing.concurrency.objects.operations import PASS_TIME, ProgramWithSetup
from dscheck.testing.concurrency.search.probes import Prefix, Probe, Prober
from dscheck.testing.concurrency.search.program_check import ProgramChecker
from dscheck.testing.concurrency.search.programs import MAX_REPEATS, CallStrategies
from dscheck.testing.concurrency.search.streams import Stream
from dscheck.testing.scheduling.budget import Budget, RunTooLong
from dscheck.testing.scheduling.schedules import Choices

_MAX_FRUITLESS_CALLS: Final = 2
_SERIES_LIMITS: Final = (12, 140, MAX_REPEATS)
"""A series begins with the first of these lengths. `_find_next_length` lengthens it within the others."""
_MAX_SERIES: Final = 2
"""The number of states from which a call with one behaviour is repeated."""
_MAX_THRESHOLDS: Final = 4
"""Of the thresholds that tracing a series shows, only the last few are used."""
_MAX_TRACED_SECONDS: Final = 0.2
"""A series that would take more work to trace is not traced. Its thresholds are found by bisection."""
_MAX_UNTRACED_SECONDS: Final = 4.0
"""A series that would take still more is not tried, since each run in a state after it has to repeat it."""
_PAUSES: Final = (100, 100_000)
_LATER: Final = 3
"""The delay of a step that is unlikely to show a new behaviour, in turns."""


class Explorer:
    """Collects `states`, by taking steps from a priority queue.

    A step visits a state or tries a series. Steps have a kind, such as the behaviour of the call that they
    add. The n-th step of a kind runs in turn n, plus its delay, so that each kind is tried early.
    """

    def __init__(
        self, subject: Subject, checker: ProgramChecker, prober: Prober, strategies: CallStrategies
    ) -> None:
        self.states: dict[Prefix, dict[int, Probe]] = {}
        self._subject, self._checker, self._prober, self._strategies = subject, checker, prober, strategies
        self._queue: list[tuple[int, int, partial[Stream]]] = []
        """A heap of each step's turn, its number in order of creation, and the step."""
        self._order = count()
        self._steps_by_kind: Counter[Hashable] = Counter()
        self._seen: set[Hashable] = set()
        """Two entries for each state in `states`: its (fingerprint, time), and the tuple of its probes."""
        self._behaviours: set[int] = set()
        self._pauses = prober.add_calls([(PASS_TIME, seconds) for seconds in _PAUSES])
        self._distinct_calls: dict[str, Prefix] = {}

    @property
    def has_ended(self) -> bool:
        return not self._queue

    def begin(self, budget: Budget) -> None:
        for _ in self._visit((), 0):
            if budget.is_spent:
                return

    def run(self, budget: Budget) -> Stream:
        while self._queue and not budget.is_spent:
            step = heappop(self._queue)[-1]
            try:
                yield from step()
            except RunTooLong:
                # The first argument of `_visit` is the prefix. If a run is too long after a short prefix, the
                # call itself is too slow, and the test cannot go on. Otherwise only this step is dropped, and
                # the result states that as an assumption.
                if step.func == self._visit and len(step.args[0]) <= _MAX_FRUITLESS_CALLS:
                    raise
                self._subject.assumptions.add(
                    "no race lies behind the many calls that took too long to repeat"
                )

    def _add(self, kind: Hashable, delay: int, step: Callable[..., Stream], *args: object) -> None:
        heappush(self._queue, (self._steps_by_kind[kind] + delay, next(self._order), partial(step, *args)))
        self._steps_by_kind[kind] += 1

    def _visit(self, prefix: Prefix, fruitless_calls: int, may_look_alike: bool = False) -> Stream:
        """Probe all calls in a state, unless it is known. Like every step, this yields between its runs.

        Args:
            prefix: The calls that lead to the state.
            fruitless_calls: The number of calls since the last new behaviour.
            may_look_alike: Whether the state may be new even if its fingerprint is known, because the calls
                changed something unreadable, such as a generator.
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
        # The prober returns the same `Probe` in all states that agree in what the call uses. If all probes
        # are those of a known state, no call depends on what is different here, and the state is dropped.
        if (row := tuple(probes.values())) in self._seen:
            del self.states[prefix]
            return
        self._seen |= {key, row}
        if new := {probe.behaviour for probe in probes.values()} - self._behaviours:
            self._behaviours |= new
            fruitless_calls = 0
        has_room = self._checker.allows_setup or len(prefix) + 1 < self._prober.max_calls
        if fruitless_calls < _MAX_FRUITLESS_CALLS and has_room:
            self._extend(prefix, probes, fruitless_calls)

    def _extend(self, prefix: Prefix, probes: dict[int, Probe], fruitless_calls: int) -> None:
        """Add the steps that go on from a state. Pauses and series need a setup, which `spec=` rules out."""
        for number, probe in probes.items():
            if probe.changes_state or probe.may_change_hidden_state:
                is_hidden = not probe.changes_state
                delay = _LATER * (fruitless_calls + is_hidden)
                self._add(
                    probe.behaviour, delay, self._visit, (*prefix, number), fruitless_calls + 1, is_hidden
                )
        if not self._checker.allows_setup:
            return
        if timed := frozenset(probe.behaviour for probe in probes.values() if probe.reads_clock):
            for pause in self._pauses:
                self._add(
                    timed, 1 + _LATER * fruitless_calls, self._visit, (*prefix, pause), fruitless_calls + 1
                )
        if fruitless_calls:
            return
        for number, probe in probes.items():
            if probe.changes_state or probe.may_change_hidden_state:
                distinct = self._number_distinct_calls(number)
                # There are three styles of series. For `put(a)`, where clients use the key a but not k1, k2,
                # ...:
                #     0   put(a), put(k1), put(k2), ...   fills the object, with a key that clients use
                #     1   put(a), put(a), put(a), ...     repeats one call
                #     2   put(k1), put(k2), ...           fills the object without such a key
                # The style is also the delay, so they are tried in this order.
                candidates = (number, *distinct), (number,) * MAX_REPEATS, distinct
                for style, series in enumerate(candidates):
                    kind = probe.behaviour, style
                    if len(series) > 1 and self._steps_by_kind[kind] < _MAX_SERIES:
                        self._add(kind, style, self._repeat, prefix, series, _SERIES_LIMITS[0])

    def _number_distinct_calls(self, number: int) -> Prefix:
        if (name := self._prober.calls[number][0]) not in self._distinct_calls:
            self._distinct_calls[name] = self._prober.add_calls(self._strategies.list_distinct_calls(name))
        return self._distinct_calls[name]

    def _repeat(self, prefix: Prefix, series: Prefix, length: int, call_seconds: float = 0.0) -> Stream:
        """Make the first `length` calls of a series, and add the states around each threshold.

        Tracing finds the thresholds at which a call of the series itself changes its path. If it finds none,
        or would take too long, bisection looks for one at which any call of a client behaves differently.
        `call_seconds` is the work of tracing one call of the series, or 0 if that is not known yet.
        """
        yield
        prober, calls, thresholds = self._prober, series[:length], list[int]()
        once, twice = prober.get_state(prefix + series[:1]), prober.get_state(prefix + series[:2])
        if not once or (once == twice and not once.fingerprint.hidden):  # repeating changes nothing
            return
        if call_seconds * length < _MAX_TRACED_SECONDS:
            start = self._subject.work.seconds
            calls, thresholds = self._trace_series(prefix, calls)
            call_seconds = (self._subject.work.seconds - start) / length
        if not thresholds and len(calls) > 1:
            for number in prober.client_calls:
                yield
                if threshold := self._find_threshold(prefix, calls, number):
                    thresholds.append(threshold)
        kind, has_hidden_state = (prober.calls[series[0]][0], length), bool(once.fingerprint.hidden)
        for threshold in dict.fromkeys(thresholds):
            # One call before the threshold, two concurrent calls can cross it together. These states are
            # likely to show something new, so their delay is negative.
            for stop in (threshold, threshold - 1):
                self._add(kind, -_LATER, self._visit, prefix + series[:stop], 1, has_hidden_state)
        if not thresholds:  # still race in a state with a few items, but do not extend it
            self._add(kind, _LATER, self._visit, prefix + calls[:3], _MAX_FRUITLESS_CALLS)
        # Do not lengthen a series that has run out of calls or blocked, or that has shown several thresholds.
        if len(calls) < length or len(thresholds) > 1:
            return
        longer = self._find_next_length(prefix, length)
        if longer and call_seconds * longer < _MAX_UNTRACED_SECONDS:
            # Distinct arguments are likelier to fill the object than the same call again.
            delay = _LATER if series[0] == series[1] else 0
            self._add((kind, longer), delay, self._repeat, prefix, series, longer, call_seconds)

    def _trace_series(self, prefix: Prefix, series: Prefix) -> tuple[Prefix, list[int]]:
        """Run a series with tracing. Return its calls before the first that blocks, and its thresholds.

        A threshold here is the position of the first call that takes some path, which is a set of
        instructions together with whether the call blocks. Positions 0 and 1 are left out, since extending a
        state by one call already reaches those states.
        """
        setup = [self._prober.calls[number] for number in prefix]
        calls = [self._prober.calls[number] for number in series]
        paths: dict[Hashable, int] = {}
        for call in self._checker.lines.run(ProgramWithSetup([calls], setup), Choices()):
            paths.setdefault((call.instructions, call.completed is None), call.index)
            if call.completed is None:
                series = series[: call.index]
        return series, [position for position in paths.values() if position > 1][-_MAX_THRESHOLDS:]

    def _find_threshold(self, prefix: Prefix, series: Prefix, number: int) -> int | None:
        """Return a number of calls of a series after which the call `number` behaves differently, if any.

        The bisection compares with its behaviour after one call, and assumes that this changes only once.
        """

        def behave(length: int) -> int | None:
            probe = self._prober.probe(prefix + series[:length], number)
            return probe.behaviour if probe else None

        if (first := behave(1)) == behave(len(series)):
            return None
        return bisect_left(range(len(series)), True, lo=2, key=lambda length: behave(length) != first)

    def _find_next_length(self, prefix: Prefix, length: int) -> int | None:
        """Return the next length to try for a series, or None.

        Any number in the object or its code may be a capacity. A test such as `len(items) > 100` is first
        true in call 102, so a number needs a series that is 2 longer. Of the lengths above `length` that are
        needed, the result is the largest within the lowest of `_SERIES_LIMITS` that has any. So with the
        numbers 50, 100 and 1000, the length 12 is followed by 102, and that by 1002.
        """
        state = self._prober.get_state(prefix)
        # If the object starts threads or tasks of its own, a long series might start one in each call.
        if state is None or self._subject.background_work.total():
            return None
        numbers = state.fingerprint.list_numbers() | self._checker.lines.list_constants()
        for limit in _SERIES_LIMITS:
            if passed := [int(number) + 2 for number in numbers if length - 1 <= number <= limit - 2]:
                return max(passed)
        return None
