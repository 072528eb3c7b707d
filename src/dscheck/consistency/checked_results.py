"""Give a user's `step` the results of updates, if it turns out to check them.

An update's result is usually a mere acknowledgement, so `step` gets None in its place. But a specification
may check a result without declaring that:

    declarations = (writer("spend"),)  # by default, the result is an acknowledgement

    def step(self, state, call):
        return state - call.argument if call.returned(state - call.argument) else REFUSED

With None as the result, this refuses every call. So a violation is reported only if it remains when `step`
gets the results as they were recorded.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.doubts.echo_readings import MAX_PROBED_CALLS, needs_result
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import Call, Specification


def check_with_needed_results(check: Callable[[Request], Verification], request: Request) -> Verification:
    result = check(request)
    if result.verdict is not Verdict.VIOLATED:
        return result
    model = request.model
    if isinstance(model, str) and ".py" in model:  # with `--disk`, the request only names the user's file
        model = by_name(model)
    if not isinstance(model, Specification) or not is_own(model):
        return result
    if not (calls := _list_calls_with_hidden_results(result.history, model)):
        return result
    try:
        with_results = check(replace(request, keeps_acknowledgements=True))
    except DscheckError:  # `step` cannot take these results
        return result
    # If the second check finds no violation, the first was caused by the missing results. If both find one,
    # their witnesses may differ. The first witness is kept, unless `step` refuses a call just because its
    # result is None: the first witness may then be such a call.
    is_first_wrong = with_results.verdict is not Verdict.VIOLATED or any(
        needs_result(model, call) for call in calls
    )
    return with_results if is_first_wrong else result


def _list_calls_with_hidden_results(history: History, specification: Specification) -> list[Call]:
    result_kinds = list_result_kinds(specification)
    names = [name for name, kind in result_kinds.items() if kind is ResultKind.ACKNOWLEDGEMENT]
    is_hidden = history.calls(*names) & (history.outcome == OK) & (history.result != NIL)
    rows = np.flatnonzero(is_hidden if history.echoed is None else is_hidden | history.echoed)
    recorded = restore_echoes(history)
    return [build_call(recorded, row, specification) for row in rows[:MAX_PROBED_CALLS].tolist()]
