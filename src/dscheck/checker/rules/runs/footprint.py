"""Footprints: the record of one run, which becomes a path in a decision tree."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.runs.tracked_run import TrackedRun

DISABLED = -1
"""The leaf of a run whose guard failed."""
FIRST_ERROR = -2
"""A run that raised exception number k has the leaf `FIRST_ERROR - k`."""

NO_EFFECTS: Effects = ([], [])


class Footprint(NamedTuple):
    """A run's observations and choices, and its outcome."""

    path: Path
    """(observation, result) for each read, and (-number of options, pick) for each choice."""
    leaf: int
    effects: Effects
    run: TrackedRun
    result: Any
    """The method's return value."""
    error: BaseException | None
    """The exception that it raised, if any."""

    def next_picks(self, fixed_count: int) -> list[int] | None:
        """Return the picks of the next run that keeps the first `fixed_count`; None after the last."""
        choices = [(-code, picked) for code, picked in self.path if code < 0]
        while len(choices) > fixed_count:
            arity, picked = choices.pop()
            if picked + 1 < arity:
                return [earlier for _, earlier in choices] + [picked + 1]
        return None
