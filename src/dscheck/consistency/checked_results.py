"""Give a user's `step` the results of updates, if it turns out to check them.

An update's result is usually a mere acknowledgement, so `step` gets None in its place. But a specification
may check a result without declaring that:

    declarations = (writer("spend"),)  # by default, the result is an acknowledgement

    def step(self, state, call):
        return state - call.argument if call.returned(state - call.argument) else REFUSED

With None as the result, this refuses every call. So a violation is reported only if it remains when `step`
gets the results as they were recorded.

The readers of logs also clear echoes. If `step` accepts such a result but not None, it may be a real one, so
the history must also pass with the echoes as results.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.acknowledgements import list_result_kinds, restore_echoes
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.readings import AlternativeReading
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import by_name, is_own
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification

_MAX_PROBED_CALLS: Final = 100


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
        _needs_result(model, call) for call in calls
    )
    return with_results if is_first_wrong else result


def iter_echo_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    history, model = interpretation.history, interpretation.decisions.specification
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
            doubt = Omission(
                f"results of {call.function}",
                count,
                reason,
                remedy,
                may_hide_violation=True,
                name=name_doubt("unchecked-results", call.function),
            )
            yield AlternativeReading(reason, remedy, _with_recorded_results, (doubt,))
            return


def _with_recorded_results(interpretation: Interpretation) -> list[Interpretation]:
    return [replace(interpretation.decisions, keeps_acknowledgements=True).apply_to(interpretation.source)]


def _list_calls_with_hidden_results(history: History, specification: Specification) -> list[Call]:
    result_kinds = list_result_kinds(specification)
    names = [name for name, kind in result_kinds.items() if kind is ResultKind.ACKNOWLEDGEMENT]
    is_hidden = history.calls(*names) & (history.outcome == OK) & (history.result != NIL)
    rows = np.flatnonzero(is_hidden if history.echoed is None else is_hidden | history.echoed)
    recorded = restore_echoes(history)
    return [build_call(recorded, row, specification) for row in rows[:_MAX_PROBED_CALLS].tolist()]


def _needs_result(specification: Specification, call: Call, *, is_repeated: bool = False) -> bool:
    """Return whether `step` accepts a call with its recorded result, but refuses it with None.

    The call is tried in the initial state; with `is_repeated`, in the state after one such call. That is
    needed for an echo such as `swap(5) -> 5`, which returns the old value: 5 must be stored first.
    """
    with suppress(Exception):  # `step` may fail on these trial calls, which are not part of the history
        state = specification.initial()
        if is_repeated:
            after = specification.step(state, replace(call, result=UNKNOWN))
            state = next(iter(after.states)) if isinstance(after, OneOf) else after
        if state is REFUSED:
            return False
        without_result = specification.step(state, replace(call, result=None))
        return without_result is REFUSED and specification.step(state, call) is not REFUSED
    return False
