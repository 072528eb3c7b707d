"""Budgets that count work instead of time, so that a search ends at the same place on every machine."""

from __future__ import annotations

from time import monotonic, process_time
from typing import Final

# The nominal cost of each kind of work; see the `add_` methods of `Work`.
_RUN_SECONDS: Final = 900e-6
_STEP_SECONDS: Final = 40e-6
_LOOP_SECONDS: Final = 600e-6
_FINGERPRINT_SECONDS: Final = 120e-6
_ITEM_SECONDS: Final = 3e-6
_SETUP_SECONDS: Final = 15e-6
_CASE_SECONDS: Final = 15e-6
_PROGRAM_SECONDS: Final = 10e-3
_CPU_FACTOR: Final = 4
"""A test also ends after this multiple of its budget in CPU time, because work in C is not counted."""
_WALL_CLOCK_FACTOR: Final = 10
"""Calls may wait for a disk, so the limit of wall-clock time is this multiple of the limit of CPU time."""
_STARTUP_SECONDS: Final = 10.0
"""Added to the limit of CPU time, for imports and for the first use of Hypothesis."""


class Work:
    """The work of a test so far, in nominal seconds: about the CPU time that it takes on a small object."""

    def __init__(self) -> None:
        self.seconds = 0.0
        self.was_timed_out = False
        """Whether a clock, and not the count of work, has ended the search."""
        self._cpu_end = self._wall_end = float("inf")

    def add_run(self, steps: int, *, has_loop: bool) -> None:
        """Count one run of a program, in which threads passed this many scheduling points."""
        self.seconds += _RUN_SECONDS + steps * _STEP_SECONDS + (_LOOP_SECONDS if has_loop else 0.0)

    def add_fingerprint(self, items: int) -> None:
        """Count a fingerprint of this length."""
        self.seconds += _FINGERPRINT_SECONDS + items * _ITEM_SECONDS

    def add_setup(self, calls: int) -> None:
        """Count this many calls without scheduling points."""
        self.seconds += calls * _SETUP_SECONDS

    def add_cases(self, count: int) -> None:
        """Count the ranking of this many pairs of calls."""
        self.seconds += count * _CASE_SECONDS

    def add_program(self) -> None:
        """Count the generation of one program by Hypothesis."""
        self.seconds += _PROGRAM_SECONDS

    def limit_time(self, seconds: float) -> None:
        """Set limits of real time for a test of `seconds` nominal seconds. Past them, budgets are spent."""
        limit = seconds * _CPU_FACTOR + _STARTUP_SECONDS
        self._cpu_end, self._wall_end = process_time() + limit, monotonic() + limit * _WALL_CLOCK_FACTOR

    def check_time(self) -> bool:
        """Return whether the limit of time has passed, and remember that."""
        self.was_timed_out |= process_time() > self._cpu_end or monotonic() > self._wall_end
        return self.was_timed_out


class Budget:
    """An amount of work, in nominal seconds, that starts now."""

    def __init__(self, work: Work, seconds: float) -> None:
        self._work, self._end = work, work.seconds + seconds

    @property
    def remaining(self) -> float:
        return max(self._end - self._work.seconds, 0.0)

    @property
    def is_spent(self) -> bool:
        return self._work.seconds > self._end or self._work.check_time()


def convert_runs(runs: int) -> float:
    """Return the nominal seconds of this many short runs."""
    return runs * _RUN_SECONDS
