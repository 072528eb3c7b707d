"""The outcome of a part of the random walks, and the sum of several such outcomes.

If the walks 0 to 99 took 700 transitions and saw 500 states, and the walks 100 to 199 took 800 and saw 600,
the total has 200 walks, 1,500 transitions, and at least 600 states. `walk_parts` explains the parts.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from dscheck.checker.rules.profiler import Fallback, MethodCost
from dscheck.checker.search.diagnostics.coverage import cover_actions
from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.limits import LimitReached

if TYPE_CHECKING:
    from dscheck.checker.search.result import Result

_SUMMED: Final = ("walks", "transitions", "python_calls")
COUNTERS: Final = (*_SUMMED, "states", "depth")
"""The counters of a progress report. Over several parts, those in `_SUMMED` add up; the others are maxima."""


@dataclass(frozen=True, slots=True)
class Part:
    """The outcome of a range of walks."""

    numbers: range
    result: Result | None
    """None if its process has died, or the model has raised `error`."""
    needs_tracked_runs: bool = False
    """Whether the caller must repeat all walks with `direct="off"`, to audit a method that depends on `is`.
    """
    error: DscheckError | None = None

    @property
    def is_final(self) -> bool:
        """Whether the later parts do not count: it has a violation or no usable result."""
        return self.result is None or self.result.finding is not None or self.needs_tracked_runs

    @property
    def ends_walks(self) -> bool:
        return self.is_final or (self.result is not None and self.result.stop != "walks")


def add_counters(terms: Sequence[Mapping[str, float]]) -> dict[str, float]:
    totals = {}
    for name in COUNTERS:
        values = [term[name] for term in terms]
        totals[name] = sum(values) if name in _SUMMED else max(values)
    return totals


def add_results(earlier: Result, result: Result) -> Result:
    """Add the results of two ranges of walks.

    Each has encoded its states in its own way, so the states that they have in common are unknown. The larger
    count of states is a lower bound.
    """
    # A limit that cut the earlier range short remains the reason, unless the later one has a violation.
    stop = result.stop if earlier.stop == "walks" or result.finding is not None else earlier.stop
    if result.walks is None:  # a limit was reached before its first walk
        return replace(earlier, stop=stop)
    names = {**earlier.actions, **result.actions}
    actions = {name: (earlier.actions.get(name) or 0) + (result.actions.get(name) or 0) for name in names}
    return replace(
        result,
        stop=stop,
        walks=(earlier.walks or 0) + result.walks,
        states=max(earlier.states, result.states),
        states_accuracy="lower bound",
        transitions=(earlier.transitions or 0) + (result.transitions or 0),
        depth=max(earlier.depth or 0, result.depth or 0),
        pruned=earlier.pruned + result.pruned,
        terminal_states=(earlier.terminal_states or 0) + (result.terminal_states or 0),
        actions=actions,
        coverage=result.coverage and cover_actions(actions),
        goals=tuple(
            old if old.reached else new for old, new in zip(earlier.goals, result.goals, strict=True)
        ),
        vacuous=tuple(entry for entry in result.vacuous if entry in earlier.vacuous),
        # A violation is reported with only the doubts of its own range.
        lint_account=result.lint_account
        if result.finding
        else _merge_accounts(earlier.lint_account, result.lint_account),
        audit_account=_merge_accounts(earlier.audit_account, result.audit_account),
        stored_copies=tuple(sorted({*earlier.stored_copies, *result.stored_copies})),
        python_calls=earlier.python_calls + result.python_calls,
        python_seconds=earlier.python_seconds + result.python_seconds,
        profile=_add_costs([*earlier.profile, *result.profile]),
        audited=earlier.audited + result.audited,
        audit_is_complete=earlier.audit_is_complete and result.audit_is_complete,
    )


def _merge_accounts(earlier: Account, later: Account) -> Account:
    total = earlier + later
    return replace(total, left_out=tuple(dict.fromkeys(total.left_out)))


def _add_costs(costs: Sequence[MethodCost]) -> tuple[MethodCost, ...]:
    totals: dict[str, MethodCost] = {}
    for cost in costs:
        if (earlier := totals.get(cost.name)) is not None:
            cost = replace(
                earlier,
                seconds=earlier.seconds + cost.seconds,
                cpu_seconds=earlier.cpu_seconds + cost.cpu_seconds,
                tracked_runs=earlier.tracked_runs + cost.tracked_runs,
                direct_runs=earlier.direct_runs + cost.direct_runs,
                compiled_runs=earlier.compiled_runs + cost.compiled_runs,
                fallbacks=_add_fallbacks([*earlier.fallbacks, *cost.fallbacks]),
            )
        totals[cost.name] = cost
    return tuple(sorted(totals.values(), key=lambda cost: -cost.seconds))


def _add_fallbacks(fallbacks: Sequence[Fallback]) -> tuple[Fallback, ...]:
    runs: Counter[tuple[str, int, str]] = Counter()
    for one in fallbacks:
        runs[one.file, one.line, one.reason] += one.runs
    return tuple(Fallback(*cause, count) for cause, count in runs.most_common())


def name_stop(interrupt: KeyboardInterrupt) -> str:
    return interrupt.limit if isinstance(interrupt, LimitReached) else "interrupted"
