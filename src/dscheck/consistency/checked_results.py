"""A user's specification that checks a result which it declares as a mere acknowledgement.

With `writer("spend")`, `step` gets None for the result of `spend`. If it checks that result anyway, as in
`call.returned(state - call.argument)`, every call is refused. A result of `add` that equals its argument
becomes None too, since it may be an echo. So a violation counts only if it remains when `step` gets the
results as they were recorded, and a pass is in doubt if `step` could have returned such an echo itself.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.readings import Reading
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification

_MAX_PROBED_CALLS: Final = 100


def check_with_needed_results(check: Callable[[Request], Verification], request: Request) -> Verification:
    """Call `check`. After a violation, call it again with the recorded results, if `step` may need them."""
    result = check(request)
    if result.verdict is not Verdict.VIOLATED:
        return result
    model = request.model
    if isinstance(model, str) and ".py" in model:  # an out-of-core check loads it by itself
        model = by_name(model)
    if not isinstance(model, Specification) or not is_own(model):
        return result
    if not (calls := _list_calls_with_hidden_results(result.history, model)):
        return result
    try:
        other = check(replace(request, keeps_acknowledgements=True))
    except DscheckError:  # `step` cannot take these results
        return result
    is_first_wrong = other.verdict is not Verdict.VIOLATED or any(_needs_result(model, one) for one in calls)
    return other if is_first_wrong else result


def iter_echo_readings(state: Interpretation) -> Iterator[Reading]:
    """Yield the reading in which echoes are results, if `step` accepts one of them where it refuses None."""
    history, model = state.history, state.decisions.specification
    if history.echoed is None or model is None or not is_own(model):
        return
    rows = np.flatnonzero(history.echoed)[:_MAX_PROBED_CALLS].tolist()
    recorded = restore_echoes(history)
    for call in (build_call(recorded, row, model) for row in rows):
        if _needs_result(model, call) or _needs_result(model, call, is_repeated=True):
            reason = "equal to the argument, and so read as acknowledgements"
            remedy = (
                f"if they are results, declare {call.function} with result=ResultKind.VALUE, and begin the "
                'file with {"dscheck": 1, "exact": true}; if not, record null'
            )
            count = int(history.echoed.sum())
            doubt = Omission(f"results of {call.function}", count, reason, remedy, may_hide_violation=True)
            yield Reading(reason, remedy, _with_recorded_results, (doubt,))
            return


def _with_recorded_results(state: Interpretation) -> list[Interpretation]:
    return [replace(state.decisions, keeps_acknowledgements=True).apply_to(state.source)]


def _list_calls_with_hidden_results(history: History, specification: Specification) -> list[Call]:
    """Return the first calls whose results `step` does not get, with those results."""
    kinds = list_result_kinds(specification)
    names = [name for name, kind in kinds.items() if kind is ResultKind.ACKNOWLEDGEMENT]
    is_hidden = history.calls(*names) & (history.outcome == OK) & (history.result != NIL)
    rows = np.flatnonzero(is_hidden if history.echoed is None else is_hidden | history.echoed)
    recorded = restore_echoes(history)
    return [build_call(recorded, row, specification) for row in rows[:_MAX_PROBED_CALLS].tolist()]


def _needs_result(specification: Specification, call: Call, *, is_repeated: bool = False) -> bool:
    """Return whether a call is allowed only with its result: in the initial state, or after itself."""
    with suppress(Exception):  # the checks have reported what matters
        state = specification.initial()
        if is_repeated:
            after = specification.step(state, replace(call, result=UNKNOWN))
            state = next(iter(after.states)) if isinstance(after, OneOf) else after
        is_refused = (specification.step(state, one) is REFUSED for one in (replace(call, result=None), call))
        return state is not REFUSED and list(is_refused) == [True, False]
    return False
