"""Check a level of registers that depends on real time, in each order that equal timestamps allow.

If several processes each complete one operation and invoke the next at the same instant, the order of these
events is unknown:

    ann: write(1) from 0 to 5, then read() from 5 to 9
    bob: write(2) from 0 to 5, then read() from 5 to 9

Each process has a back-to-back pair at time 5 (see `linearizability.positions`). If ann's pair comes first,
her write precedes bob's read, and otherwise bob's write precedes her read. The level holds if it holds in
some order of the pairs, and is violated if it is violated in all. If there are too many orders, only two are
tried, and they cannot show a violation.
"""

from dataclasses import replace

from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.level_result import (
    LevelResult,
    with_remark,
)
from dscheck.consistency.linearizability import positions
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.registers import (
    bounded_staleness,
)
from dscheck.consistency.sessions.registers.uncertain_reads import PossibleWorlds
from dscheck.consistency.sessions.registers.world_checks import Checker, check_in_worlds


def check_with_tied_times(
    worlds: PossibleWorlds, level: BoundedLevel, checker: Checker, limits: Limits
) -> LevelResult:
    history = worlds.accesses.history
    pairs = positions.find_back_to_back(history)
    if pairs is None or not len(pairs.first):
        return check_in_worlds(worlds.with_times_of(history), level, checker, limits)
    orderings = pairs.enumerate_orderings()
    first = check_in_worlds(worlds.with_times_of(next(orderings)), level, checker, limits)
    if pairs.has_one_order:
        return first
    # In the history as recorded, operations that touch overlap, which constrains them least. So a violation
    # there is a violation in every order.
    relaxed = check_in_worlds(worlds.with_times_of(history), level, checker, limits)
    if relaxed.verdict is not Verdict.HOLDS:
        return relaxed
    # For the same reason, the lower bounds found there are valid in every order. An upper bound is valid only
    # with an order in which the level holds.
    lower_bounds = {name: value for name, value in relaxed.measures.items() if name.startswith("least")}
    budget, verdicts, result = Budget(limits), set(), first
    while True:
        verdicts.add(result.verdict)
        if result.verdict is Verdict.HOLDS:
            return replace(result, measures={**result.measures, **lower_bounds})
        ordering = next(orderings, None)
        if ordering is None or budget.is_expired:
            break
        result = check_in_worlds(worlds.with_times_of(ordering), level, checker, limits)
    has_tried_all = pairs.is_enumerable and ordering is None
    if has_tried_all and verdicts == {Verdict.VIOLATED}:
        return replace(
            result, measures={**bounded_staleness.clear_upper_bounds(result.measures), **lower_bounds}
        )
    measures = bounded_staleness.clear_upper_bounds(relaxed.measures)
    text = "several processes completed and invoked operations at the same instant, in an unknown order"
    undecided = replace(relaxed, verdict=Verdict.UNDECIDED, measures=measures)
    return with_remark(undecided, Reason(text, Remedy.FINER_TIMES))
