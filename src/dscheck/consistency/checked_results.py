"""A user's specification that checks a result which it declares as a mere acknowledgement.

With `writer("spend")`, `step` gets None for the result of `spend`. If it checks that result anyway, as in
`call.returned(state - call.argument)`, every call is refused. So a violation counts only if it remains when
`step` gets the results as they were recorded.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import REFUSED, Call, Specification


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
    if (call := _find_acknowledged_call(result.history, model)) is None:
        return result
    try:
        other = check(replace(request, keeps_acknowledgements=True))
    except DscheckError:  # `step` cannot take these results
        return result
    return other if other.verdict is not Verdict.VIOLATED or _needs_result(model, call) else result


def _find_acknowledged_call(history: History, specification: Specification) -> Call | None:
    """Return the first call with a result that `step` does not get."""
    kinds = list_result_kinds(specification)
    names = [name for name, kind in kinds.items() if kind is ResultKind.ACKNOWLEDGEMENT]
    rows = np.flatnonzero(history.calls(*names) & (history.outcome == OK) & (history.result != NIL))
    return build_call(history, int(rows[0]), specification) if len(rows) else None


def _needs_result(specification: Specification, call: Call) -> bool:
    """Return whether a call is refused without its result, which makes the first witness wrong."""
    with suppress(Exception):  # the checks have reported what matters
        return specification.step(specification.initial(), replace(call, result=None)) is REFUSED
    return False
