"""Check a history whose input gives the real-time order of its calls only in part, as Lincheck's table does.

Such a history passes if it does in some order that the input allows, and is violated if it is in all. Each
order gets a whole check, so that the other alternative readings are tried in each.
"""

from collections.abc import Callable
from dataclasses import replace

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.consistency.verification import Verification
from dscheck.histories.history import History, select_rows


def check_in_some_order(history: History, check: Callable[[History], Verification]) -> Verification:
    changes = [one.change for one in history.alternatives if one.is_open_order and one.change]
    if not changes:
        return check(history)
    first = replace(history, alternatives=tuple(one for one in history.alternatives if not one.is_open_order))
    undecided: Verification | None = None
    for ordered in (first, *(change(first) for change in changes)):
        result = check(select_rows(ordered, np.argsort(ordered.invoked)))
        if result.verdict is Verdict.HOLDS or any(one.interrupted for one in result.level_results):
            return result
        if result.verdict is Verdict.UNDECIDED and undecided is None:
            undecided = result
    # With the orders as alternative readings, a weaker level too is violated only if it is in all.
    return check(history) if undecided is None else undecided
