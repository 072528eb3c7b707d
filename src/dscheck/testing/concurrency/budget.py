"""Budgets that count work instead of time, so that a search ends at the same place on every machine."""

from __future__ import annotations

from typing import Final

_RUN_SECONDS: Final = 500e-6
_STEP_SECONDS: Final = 10e-6


class Work:
    """The work of a test so far, in nominal seconds: about the CPU time that it takes on a small object."""

    def __init__(self) -> None:
        self.seconds = 0.0

    def add_run(self, steps: int) -> None:
        """Count one run of a program, in which threads passed this many scheduling points."""
        self.seconds += _RUN_SECONDS + steps * _STEP_SECONDS
