"""Decide whether a history of objects is *falsifiable*: whether other results could have violated it.

write(1), write(2)          is not: a write is possible in every state, and returns nothing
generate() -> 7             is not: one id cannot be a duplicate
acquire(), acquire()        is: the second call must fail
"""

from __future__ import annotations

from dataclasses import replace
from itertools import groupby
from typing import Final

import numpy as np

from dscheck.consistency.data_types.registry import get_exact_type
from dscheck.consistency.interpretation.acknowledgements import is_falsifiable
from dscheck.consistency.interpretation.extras import build_call
from dscheck.histories.history import History
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification

NO_OBSERVATION: Final = "no operation returned a result that could violate the specification"
_MAX_PROBED_CALLS: Final = 1_000


def explain_unfalsifiable(history: History, specification: Specification) -> str:
    """Return why a history with normalised results is not falsifiable; empty if it may be."""
    if is_falsifiable(history, specification):
        return get_exact_type(specification).explain_untested(history)
    # In a user's type, a call may be impossible although it returns nothing, like a booking of a taken seat.
    return "" if is_own(specification) and _may_refuse(history, specification) else NO_OBSERVATION


def _may_refuse(history: History, specification: Specification) -> bool:
    """Return whether `step` may refuse the calls, had they all succeeded, been repeated or been reordered."""
    if set(history.functions) <= set(specification.blind):
        return False
    if len(history) > _MAX_PROBED_CALLS:
        return True
    calls = [replace(build_call(history, row, specification), result=None) for row in range(len(history))]
    by_function = (list(group) for _, group in groupby(sorted(calls, key=_get_function), _get_function))
    repeated = [calls[row] for row in np.repeat(np.arange(len(calls)), 2)]
    return any(_is_refused(order, specification) for order in (repeated, calls[::-1], *by_function))


def _get_function(call: Call) -> str:
    return call.function


def _is_refused(calls: list[Call], specification: Specification) -> bool:
    try:
        state = specification.initial()
        for call in calls:
            state = specification.step(state, call)
            if state is REFUSED or isinstance(state, OneOf):  # not all of several states are followed
                return True
    except Exception:
        return True
    return False
