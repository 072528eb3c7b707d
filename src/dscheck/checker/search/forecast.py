"""Estimates the work of a breadth-first search so far, and what is still to come.

*Work* is an estimate of CPU seconds that depends only on counts, so decisions that rest on it are the same on
every machine. Forecasts are meant to be too low, since they justify work besides the search.
"""

from collections.abc import Sequence
from math import exp, inf, log
from typing import TYPE_CHECKING, Final, NamedTuple

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck.checker.rules.system import System

_STATE_WORK: Final = 1e-7
_SLOT_WORK: Final = 5e-9
"""For each slot of each state."""
_TRANSITION_WORK: Final = 2e-8
_COMPILED_RUN_WORK: Final = 5e-7
_DIRECT_RUN_WORK: Final = 5e-6
_TRACKED_RUN_WORK: Final = 2.5e-4
_MIN_LEVELS: Final = 5
_MAX_STATES: Final = 1e30


class Work(NamedTuple):
    total: float
    per_state: float
    """Without the tracked runs, which become rare as a search goes on."""


def estimate_work(system: System, report: Report) -> Work:
    methods, stored = system.direct.policy.methods.values(), max(sum(report.stored), 1)
    # Under symmetry reduction, `states` and `transitions` also count those that were not visited.
    transitions = report.transitions * stored / max(report.states + report.pruned, stored)
    work = (_STATE_WORK + _SLOT_WORK * system.rules.slot_count()) * stored + _TRANSITION_WORK * transitions
    work += _COMPILED_RUN_WORK * sum(method.compiled_runs for method in methods)
    work += _DIRECT_RUN_WORK * sum(method.direct_runs - method.compiled_runs for method in methods)
    return Work(work + _TRACKED_RUN_WORK * sum(method.tracked_runs for method in methods), work / stored)


def is_growing(levels: Sequence[int]) -> bool:
    """Levels are compared in pairs, since a model's steps may alternate between two kinds."""
    return len(levels) < _MIN_LEVELS or levels[-1] > levels[-3]


def forecast_states(levels: Sequence[int], depth: float = inf) -> float:
    """Return the number of states up to a depth, given the sizes of the first levels.

    The growth from level to level is assumed to slow as it has of late, and to end by twice the current
    depth. Of 20 independent flags, 137,980 states have up to seven set, and there are 1,048,576:

    >>> round(forecast_states([1, 20, 190, 1140, 4845, 15504, 38760, 77520]), -4)
    720000.0
    """
    total = float(sum(levels))
    if len(levels) < _MIN_LEVELS:
        return total
    earlier, growth = log(levels[-3] / levels[-5]) / 2, log(levels[-1] / levels[-3]) / 2
    decline = max((earlier - growth) / 2, abs(growth) / len(levels))
    # A growth that has just risen again is seldom lasting.
    growth = min(growth, earlier) - decline / 2  # each is the mean of two levels
    size = float(levels[-1])
    for _ in range(len(levels), int(min(depth + 1, 3 * len(levels)))):
        growth -= decline
        size = min(size * exp(growth), _MAX_STATES)
        total += size
    return total
