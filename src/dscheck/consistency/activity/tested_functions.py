"""Measure whether a history tests a user's data type, which need not declare its reads and writes.

Only its `pure` functions are known to change nothing.
"""

from contextlib import suppress
from typing import Final

import numpy as np

from dscheck.consistency.activity.rules import Activity
from dscheck.consistency.activity.tested_writes import Check, has_results, were_observed
from dscheck.consistency.interpretation.extras import build_call
from dscheck.histories.history import FAIL, OK, History
from dscheck.specifications.specification import REFUSED, OneOf, Specification

_MAX_ROLLBACK_TRIALS: Final = 100
"""How many failed calls `_tests_a_rollback` tries, and how many later calls for each."""


def measure_functions(history: History, specification: Specification, check: Check) -> Activity:
    """Measure the functions of a user's data type.

    It is not known which of them read. So the history counts as tested in any of these cases:

    * Two functions succeeded, and at least one of them may change the state, which the other may observe.
    * Only one function succeeded, but it may change the state and its results vary, so it observes itself.
    * A successful call shows that a failed one had no effect.
    * A successful call shows that a call of another function, which timed out, did have an effect.
    """
    first_rows = np.sort(np.unique(history.function, return_index=True)[1])
    called = dict.fromkeys(history.functions[number] for number in history.function[first_rows])
    succeeded = frozenset(
        history.functions[number] for number in np.unique(history.function[history.outcome == OK])
    )
    may_write = bool(succeeded - set(specification.pure))
    is_tested = may_write and (len(succeeded) > 1 or has_results(history, *succeeded))
    if succeeded and not is_tested:
        is_tested = _tests_a_rollback(history, specification) or were_observed(
            history, ~history.calls(*succeeded), check
        )
    return Activity(is_tested=is_tested, succeeded=succeeded, called=called)


def _tests_a_rollback(history: History, specification: Specification) -> bool:
    """Whether a successful call would be impossible if a failed call before it had taken effect.

    For example, `book(seat)` fails, and `is_free(seat)` then returns true. That tests that the failure left
    no trace.

    The failed call is applied to the initial state, and each later successful call to the result.
    """
    ok = history.outcome == OK
    failed = np.flatnonzero((history.outcome == FAIL) & ~history.calls(*specification.pure))
    for row in failed[:_MAX_ROLLBACK_TRIALS].tolist():
        later = ok & (history.returned > history.invoked[row]) if history.ordered_in_time else ok
        later = later & (history.key == history.key[row]) if specification.keyed else later
        with suppress(Exception):  # `step` need not accept the arguments of a failed call
            after = specification.step(specification.initial(), build_call(history, row, specification))
            if after is REFUSED:
                continue
            states = after.states if isinstance(after, OneOf) else (after,)
            for other in np.flatnonzero(later)[:_MAX_ROLLBACK_TRIALS].tolist():
                call = build_call(history, other, specification)
                if any(specification.step(state, call) in (REFUSED, OneOf(())) for state in states):
                    return True
    return False
