"""Warm-up of a symbolic search: a short explicit search and random walks learn most rules in advance.

A symbolic search can learn missing rules too, but must then repeat operations on large decision diagrams.
Single states are much cheaper. The walks come in batches, and end once they learn next to nothing.
"""

from typing import TYPE_CHECKING, Final

from dscheck._engine import Search
from dscheck.common.limits import Budget, Limits

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.rules.system import System

WARM_UP_TIME_SHARE: Final = 0.25
"""The share of the remaining time that callers give to a warm-up."""
_BFS_STATES: Final = 5_000
_BATCH_WALKS, _WALK_LENGTH, _MAX_BATCHES = 50, 100, 100
LARGE_BATCH_WALKS: Final = 1_000
"""The batch size once the symbolic search has become expensive."""
_MIN_NEW_SHARE, _MAX_IDLE_BATCHES = 0.002, 3
"""A batch is *idle* if it raises the number of Python calls, which learn the rules, by at most the share
`_MIN_NEW_SHARE`. The walks end after `_MAX_IDLE_BATCHES` idle batches in a row.
"""


def warm_up(
    system: System,
    states: list[list[int]],
    seconds: float | None,
    memory: int | None,
    depth: int | None = None,
    batch_walks: int = _BATCH_WALKS,
) -> bool:
    """Explore explicitly from `states`, and return whether a violation was found.

    The rules also determine the order of the variables. A violation is not reported here: the caller's search
    finds it again. Nothing deeper than `depth` is visited, because the caller's search will not need those
    rules, and an unbounded model has no end of them.
    """
    budget = Budget(Limits(seconds=seconds))
    search = Search(system.rules, system, states)
    report = _raise_if_interrupted(
        search.breadth_first(depth=depth, states=_BFS_STATES, seconds=seconds, memory=memory)
    )
    length = _WALK_LENGTH if depth is None else min(depth, _WALK_LENGTH)
    idle_batches = 0
    for seed in range(_MAX_BATCHES):
        # These two reasons mean that the last search only used up its number of states or of walks.
        if report.stop not in ("states", "walks") or idle_batches == _MAX_IDLE_BATCHES:
            break  # nothing is left to learn, or a violation or limit was reached
        calls_before = system.python_calls
        search, seconds_left = Search(system.rules, system, states), budget.seconds_left
        report = _raise_if_interrupted(
            search.walks(walks=batch_walks, length=length, seed=seed, seconds=seconds_left, memory=memory)
        )
        is_idle = system.python_calls - calls_before <= _MIN_NEW_SHARE * calls_before
        idle_batches = idle_batches + 1 if is_idle else 0
    return report.stop == "violation"


def _raise_if_interrupted(report: Report) -> Report:
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    return report
