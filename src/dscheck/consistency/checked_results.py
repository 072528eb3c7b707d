"""A user's specification that checks a result which it declares as a mere acknowledgement.

With `writer("spend")`, `step` gets None for the result of `spend`. If it checks that result anyway, as in
`call.returned(state - call.argument)`, every call is refused. A result of `add` that equals its argument
becomes None too, since it may be an echo. So a violation counts only if it remains when `step` gets the
results as they were recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import REFUSED, Call, Specification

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


def _list_calls_with_hidden_results(history: History, specification: Specification) -> list[Call]:
    """Return the first calls whose results `step` does not get, with those results."""
    kinds = list_result_kinds(specification)
    names = [name for name, kind in kinds.items() if kind is ResultKind.ACKNOWLEDGEMENT]
    is_hidden = history.calls(*names) & (history.outcome == OK) & (history.result != NIL)
    rows = np.flatnonzero(is_hidden if history.echoed is None else is_hidden | history.echoed)
    recorded = restore_echoes(history)
    return [build_call(recorded, row, specification) for row in rows[:_MAX_PROBED_CALLS].tolist()]


def _needs_result(specification: Specification, call: Call) -> bool:
    """Return whether the initial state allows a call only with its result, so the first witness is wrong."""

    def is_refused(one: Call) -> bool:
        return specification.step(specification.initial(), one) is REFUSED

    with suppress(Exception):  # the checks have reported what matters
        return is_refused(replace(call, result=None)) and not is_refused(call)
    return False
