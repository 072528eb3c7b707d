"""Footprints: the record of one run of a method, which becomes a path in the engine's decision tree.

    require(s.term < 2)             reads s1.term (say, observation 4), and finds its value number 0
    s.term = choose((5, 6, 7))      takes the option with index 1, of 3

This run has the path ``[(4, 0), (-3, 1)]``. Its *leaf*, the number that ends the path, stands for the write
s1.term := 6. The engine applies that in every state in which observation 4 gives 0. The index of a chosen
option is a *pick*, so the next run has the picks ``[2]``.
"""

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
    """`DISABLED`, an error's number, a predicate's result, or the engine's number for the effects."""
    effects: Effects
    """Its writes and updates of the engine's state."""
    run: TrackedRun
    result: Any
    """The method's return value."""
    error: BaseException | None
    """The exception that it raised, if any."""
    has_met_order: bool = False
    """Whether it has got a dict whose order the state may have lost."""

    def next_picks(self, fixed_count: int) -> list[int] | None:
        """Return the picks for the next combination of choices, depth first; None after the last.

        The first `fixed_count` choices keep their options. Choices beyond the result take their first option.
        """
        choices = [(-code, picked) for code, picked in self.path if code < 0]
        while len(choices) > fixed_count:
            option_count, picked = choices.pop()
            if picked + 1 < option_count:
                return [earlier for _, earlier in choices] + [picked + 1]
        return None
