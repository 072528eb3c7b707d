"""Footprints: the record of one run of a method, which becomes a path in the engine's decision tree.

    require(s.term < 2)             reads s1.term (say, observation 4), and finds its value code 0
    s.term = choose((5, 6, 7))      takes the option with index 1, of 3

This run has the path ``[(4, 0), (-3, 1)]``. Its leaf stands for the write s1.term := 6, which the engine
applies in every state in which observation 4 gives 0. The next run has the picks ``[2]``.
"""

from typing import TYPE_CHECKING, Any, NamedTuple

if TYPE_CHECKING:
    from dscheck._engine import Path
    from dscheck.checker.rules.runs.slot_run import Effects
    from dscheck.checker.rules.runs.tracked_run import TrackedRun

# The negative values of `Footprint.leaf`.
DISABLED = -1
FIRST_ERROR = -2

NO_EFFECTS: Effects = ([], [])


class Footprint(NamedTuple):
    path: Path
    """(observation, result) for each read, and (-number of options, pick) for each choice. A member choice
    has FIRST_MEMBER_LABEL minus its group in place of the first number."""
    leaf: int
    """The outcome, which is negative exactly if the guard failed or the run raised:

        a step or mapping   the engine's number for its effects
        a predicate         its result
        a step property     its result, or FIRST_TREE + the tree that continues in the other state
        a failed guard      DISABLED
        an exception        FIRST_ERROR - its index in `CompiledModel.errors`
    """
    effects: Effects
    run: TrackedRun
    result: Any
    error: BaseException | None
    has_met_order: bool = False
    """Whether it has got a dict whose order the state may have lost."""

    def next_picks(self, fixed_count: int) -> list[int] | None:
        return find_next_picks(self.path, fixed_count)


def find_next_picks(path: Path, fixed_count: int) -> list[int] | None:
    """Return the picks for the next combination of choices, depth first; None after the last.

    The first `fixed_count` choices keep their options. Choices beyond the result take their first option.
    """
    choices = [(-code, picked) for code, picked in path if code < 0]
    while len(choices) > fixed_count:
        option_count, picked = choices.pop()
        if picked + 1 < option_count:
            return [earlier for _, earlier in choices] + [picked + 1]
    return None
