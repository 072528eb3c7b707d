"""The alternative reading in which the echoes of a user's data type are real results.

The readers of logs clear echoes, as in `swap(5) -> 5`. If `step` accepts such a result but not None, it may
be a real one, so the history must also pass with the echoes as results.
"""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Omission, name_doubt
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation.acknowledgements import restore_echoes
from dscheck.consistency.interpretation.extras import build_call
from dscheck.consistency.readings import AlternativeReading
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, OneOf, Specification

MAX_PROBED_CALLS: Final = 100


def iter_echo_readings(interpretation: Interpretation) -> Iterator[AlternativeReading]:
    history, model = interpretation.history, interpretation.decisions.specification
    if history.echoed is None or model is None or not is_own(model):
        return
    rows = np.flatnonzero(history.echoed)[:MAX_PROBED_CALLS].tolist()
    recorded = restore_echoes(history)
    for call in (build_call(recorded, row, model) for row in rows):
        if needs_result(model, call) or needs_result(model, call, is_repeated=True):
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


def needs_result(specification: Specification, call: Call, *, is_repeated: bool = False) -> bool:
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
