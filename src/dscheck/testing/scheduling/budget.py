"""Budgets that count work instead of time, so that a search ends at the same point on every machine.

Each kind of work has a fixed cost in *nominal seconds*, which is about its CPU time on a small object. A run
with 10 scheduling points costs 0.8 ms + 10 * 0.02 ms:

>>> work = Work()
>>> budget = Budget(work, 0.005)
>>> work.add_run(steps=10, lines=0, has_loop=False)
>>> round(budget.remaining, 6), budget.is_spent
(0.004, False)

Some work cannot be counted, such as a call into C. So *real time* counts too, once it far exceeds the nominal
seconds. Real time is the CPU time, plus the time for which the code under test has really waited.

If the user has set no `seconds`, the first minute of real time is exempt, so that only the counts end a
search, unless the object is very slow. The summary says if real time has shortened a search.

For a test with `seconds=10`, these limits apply:

    a `Budget` is spent    when `Work.measure` has grown by its amount
    `Work.limit`           is 2 * 10 + 5 = 25 real seconds, after which no run begins
    the test ends early    once both real and nominal seconds exceed 2/3 of those 25
    one run is stopped     after 1/3 of those 25
"""

from collections import Counter, defaultdict
from math import inf
from time import process_time
from typing import Final, NamedTuple

from dscheck.common.errors import ControlFlow, DscheckError

_RUN_SECONDS: Final = 800e-6
_STEP_SECONDS: Final = 20e-6
_LINE_SECONDS: Final = 0.4e-6
_EVENT_LOOP_SECONDS: Final = 600e-6
_FINGERPRINT_SECONDS: Final = 120e-6
_ITEM_SECONDS: Final = 3e-6
_SETUP_SECONDS: Final = 20e-6
_INSTRUCTION_SECONDS: Final = 1e-6
_CASE_SECONDS: Final = 15e-6
_PROGRAM_SECONDS: Final = 10e-3
_STARTUP_SECONDS: Final = 5.0
"""The real time that is allowed for imports and for the first use of Hypothesis."""
_EXEMPT_SECONDS: Final = 60.0
"""The real time that does not count if the user has set no budget."""
_CLEANUP_SECONDS: Final = 3.0
"""The real time that is allowed for the runs after the search."""
_OVERRUN_SHARE: Final = 2 / 3
_RUN_SHARE: Final = 1 / 3
_SLOW_RUN_SECONDS: Final = 0.02
"""If the average run costs more, the report says where the time went."""
_MAX_HOT_SPOTS: Final = 3


class CodeLocation(NamedTuple):
    """The method that a run has called, and its innermost line (`file:number`), if any."""

    function: str
    line: str

    def __str__(self) -> str:
        return f"{self.function} at {self.line}" if self.line else self.function


class OutOfTime(ControlFlow):
    """Ends the search between two runs, because the test has reached its limit."""


class RunTooLong(DscheckError):  # noqa: N818 - it names a finding
    """One run has taken so long that the test cannot go on. That is no evidence of a violation."""

    def __init__(self, location: CodeLocation, seconds: float, *, has_waited: bool = False) -> None:
        self.location, self.has_waited = location, has_waited
        if has_waited:
            problem = (
                f"one run waited for {seconds:.1f} s in {location} for something that dscheck cannot "
                "schedule: a socket, a process, a database, or a thread or a lock created before the test. "
                "Create threads and locks inside the test, and use test doubles or a timeout of 0 for the "
                "rest"
            )
        else:
            problem = (
                f"one run was stopped after {seconds:.1f} s of work, in {location}. That code is slow, or "
                "its loop is endless. Give it less to do, leave it out with exclude=, or raise seconds="
            )
        super().__init__(f"no verdict: {problem}")


def convert_steps(steps: int, lines: int) -> float:
    return steps * _STEP_SECONDS + lines * _LINE_SECONDS


class Work:
    """The work of a test so far in nominal `seconds`, and the test's limit on real time."""

    def __init__(self, *, is_timed: bool = True) -> None:
        """`is_timed` says whether the user has set `seconds`."""
        self._is_timed = is_timed
        self.seconds = 0.0
        self.was_timed_out = False
        """Whether a clock, and not only the count of work, has shortened the search."""
        self.has_long_calls = False
        self.limit = inf
        """No run begins after this many real seconds."""
        self._runs, self._cpu_start, self._waited = 0, process_time(), 0.0
        self._seconds_by_location: defaultdict[CodeLocation, float] = defaultdict(float)

    @property
    def run_limit(self) -> float:
        """The nominal or real seconds after which a run is stopped."""
        return self.limit * _RUN_SHARE

    @property
    def is_slow(self) -> bool:
        return self.was_timed_out or self.seconds > self._runs * _SLOW_RUN_SECONDS

    def add_run(self, steps: int, lines: int, *, has_loop: bool) -> None:
        self.seconds += (
            _RUN_SECONDS + convert_steps(steps, lines) + (_EVENT_LOOP_SECONDS if has_loop else 0.0)
        )
        self.has_long_calls |= lines > 0
        self._runs += 1

    def add_fingerprint(self, items: int) -> None:
        """Count the taking of a fingerprint with this many items."""
        self.seconds += _FINGERPRINT_SECONDS + items * _ITEM_SECONDS

    def add_setup(self, calls: int, *, has_loop: bool) -> None:
        """Count this many setup calls."""
        self.seconds += calls * _SETUP_SECONDS * (4 if has_loop else 1)

    def add_instructions(self, count: int) -> None:
        self.seconds += count * _INSTRUCTION_SECONDS

    def add_cases(self, count: int) -> None:
        self.seconds += count * _CASE_SECONDS

    def add_program(self) -> None:
        self.seconds += _PROGRAM_SECONDS

    def add_sample(self, location: CodeLocation, cpu: float, waited: float) -> None:
        """Note that some code has computed and waited for these real seconds. The watchdog's thread calls
        this."""
        self._seconds_by_location[location] += cpu + waited
        self._waited += waited

    def limit_time(self, seconds: float) -> None:
        """Set the time limit for a budget of `seconds`. It is doubled to leave time for shrinking."""
        self.limit = 2 * seconds + _STARTUP_SECONDS

    def extend_limit(self) -> None:
        """Allow a little more time, for the runs that follow the search.

        `require_time` may already raise at `_OVERRUN_SHARE` of the limit, so the time so far is divided by
        that.
        """
        self.limit = max(self.limit, self._measure_real_time() / _OVERRUN_SHARE + _CLEANUP_SECONDS)
        if not self._is_timed:
            self.limit = max(self.limit, self.seconds)

    def measure(self) -> float:
        """Return the seconds that count against budgets.

        Normally these are the nominal seconds. Real time is added only where it exceeds an allowance of twice
        the nominal seconds plus `_STARTUP_SECONDS`. With 10 nominal seconds the allowance is 25, so the
        result is 10 after 20 real seconds, and 13 after 28.
        """
        uncounted = self._measure_real_time() - 2 * self.seconds - _STARTUP_SECONDS
        self.was_timed_out |= uncounted > 0
        return self.seconds + max(uncounted, 0.0)

    def is_on_time(self, seconds: float) -> bool:
        """Return whether the real time is within `seconds` and the start-up. If not, set `was_timed_out`."""
        is_late = self._measure_real_time() > seconds + _STARTUP_SECONDS
        self.was_timed_out |= is_late
        return not is_late

    def require_time(self) -> None:
        if not self._is_timed and self.seconds > 2 * self.limit:  # long runs can overdraw the budgets
            raise OutOfTime
        real = self._measure_real_time()
        if real > self.limit or min(real, self.seconds) > self.limit * _OVERRUN_SHARE:
            self.was_timed_out = True
            raise OutOfTime

    def describe_hot_spots(self) -> str:
        samples = Counter(self._seconds_by_location.copy())  # the watchdog's thread may be adding one
        seconds_by_function: defaultdict[str, float] = defaultdict(float)
        hottest: dict[str, CodeLocation] = {}
        for location, seconds in samples.most_common():
            seconds_by_function[location.function] += seconds
            hottest.setdefault(location.function, location)
        total = sum(seconds_by_function.values())
        shares = (
            f"{seconds / total:.0%} in {hottest[function]}"
            for function, seconds in Counter(seconds_by_function).most_common(_MAX_HOT_SPOTS)
            if seconds > total / 100
        )
        return ", ".join(shares) or "too little to measure"

    def _measure_real_time(self) -> float:
        real = process_time() - self._cpu_start + self._waited
        return real if self._is_timed else max(real - _EXEMPT_SECONDS, 0.0)


class Budget:
    """An amount of work, in nominal seconds, that starts now."""

    def __init__(self, work: Work, seconds: float) -> None:
        self._work, self._end = work, work.measure() + seconds

    @property
    def remaining(self) -> float:
        return max(self._end - self._work.measure(), 0.0)

    @property
    def is_spent(self) -> bool:
        return self._work.measure() > self._end


def convert_runs(runs: int) -> float:
    return runs * _RUN_SECONDS
