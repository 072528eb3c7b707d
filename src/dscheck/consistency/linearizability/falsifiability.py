"""Decide whether a history of objects is falsifiable: whether other results could have violated it.

    write(1), write(2)          a write is possible in every state, and returns nothing
    generate() -> 7             one id cannot be a duplicate

Neither is falsifiable. But `acquire(), acquire()` is, since the second call must fail.
"""

from dataclasses import replace
from itertools import groupby
from typing import Final

import numpy as np

from dscheck.consistency.interpretation.acknowledgements import is_falsifiable
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.histories.history import OK, History
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification

NO_OBSERVATION: Final = "no operation returned a result that could violate the specification"
_MAX_PROBED_CALLS: Final = 1_000


def explain_unfalsifiable(history: History, specification: Specification) -> str:
    """Return why a history with normalised results is not falsifiable; empty if it may be."""
    if is_own(specification):
        # A call may be impossible although it returns nothing, like a booking of a taken seat. And without
        # declarations, a result that never changes may be a mere acknowledgement.
        is_varied = len(np.unique(history.result[history.outcome == OK])) > 1
        observes = is_varied and is_falsifiable(history, specification)
        return "" if observes or _may_refuse(history, specification) else NO_OBSERVATION
    if not is_falsifiable(history, specification):
        return NO_OBSERVATION
    return get_exact_type(specification).explain_untested(history)


def _may_refuse(history: History, specification: Specification) -> bool:
    """Return whether `step` may refuse the calls, if they are repeated, reordered or have other results."""
    observes = is_falsifiable(history, specification)
    if not observes and set(history.functions) <= set(specification.blind):
        return False
    if len(history) > _MAX_PROBED_CALLS:
        return True
    recorded = [build_call(history, row, specification) for row in range(len(history))]
    for result in (None, True, False, 0, object()) if observes else (None,):
        calls = [replace(call, result=result) for call in recorded]
        by_function = (list(group) for _, group in groupby(sorted(calls, key=_get_function), _get_function))
        repeated = [call for call in calls for _ in range(2)]
        if any(_is_refused(order, specification) for order in (repeated, calls[::-1], *by_function)):
            return True
    return False


def _get_function(call: Call) -> str:
    return call.function


def _is_refused(calls: list[Call], specification: Specification) -> bool:
    try:
        state = specification.initial()
        for call in calls:
            state = specification.step(state, call)
            if state is REFUSED or isinstance(state, OneOf):  # not all of several states are followed
                return True
    except Exception:  # `step` may fail on these calls, which are not those of the history
        return True
    return False
