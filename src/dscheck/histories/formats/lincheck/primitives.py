"""Allow for values of a primitive type, such as `int`. That is possible if no result in the table is null.

    printed, in a table without null      read as
    get(): 0, if no call writes 0         a read of the initial value
    get(): 0, if some call writes 0       a read of that write, or else of the initial value
    poll(): -1, if no call inserts -1     an element that was never inserted, or else "empty"

A violation that the second meaning explains is undecided.
"""

import json
from collections.abc import Collection, Sequence
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.option_names import format_option
from dscheck.histories.accesses import mark_calls
from dscheck.histories.accounting import with_account
from dscheck.histories.alternatives import forget_outcomes, with_alternatives
from dscheck.histories.formats.lincheck.conventions import may_return_element
from dscheck.histories.formats.lincheck.report import Call
from dscheck.histories.history import Alternative, History, Operation
from dscheck.specifications.meanings import match_functions, may_mean

_NO_VALUE: Final = frozenset({0, -1, -(2**31), -(2**63)})
"""What Java code may return in place of null."""


def allow_for_primitives(history: History, calls: Sequence[Call]) -> History:
    if any(call.result == "null" for call in calls) or _fits(history, "counter"):
        return history
    updates = (call for call in calls if not may_mean(call.function, lambda meaning: meaning.is_read_only))
    written = {call.arguments[-1] for call in updates if call.arguments}
    if _fits(history, "cas-register"):  # with keys, it is an array of them
        return _allow_for_initial_zero(history, written)
    for operation in _list_operations(history):
        is_marker = type(operation.result) is int and operation.result in _NO_VALUE - written
        if is_marker and may_return_element(operation.function):
            cause = f"the result {operation.result}, which may mean that there was no value"
            return with_alternatives(
                history, Alternative(cause, "if so, replace it with null", name="sentinel-results")
            )
    return history


def _fits(history: History, datatype: str) -> bool:
    return len(match_functions(history.functions, datatype)) == len(history.functions)


def _list_operations(history: History) -> list[Operation]:
    return [history.operation(row) for row in range(len(history))]


def _allow_for_initial_zero(history: History, written: Collection[Any]) -> History:
    """The zero of a Boolean is False, which equals 0."""
    zeros = [value for value in map(_get_observed, _list_operations(history)) if value == 0]
    if not zeros:
        return history
    text = json.dumps(zeros[0])
    if 0 not in written:
        return with_account(history.with_initial(zeros[0]), guesses=[Guess("initial", text)])
    cause, remedy = f"the initial value, which may be {text}", f"if so, use {format_option('initial', text)}"
    # A cas from 0 that is left out would take its write with it. So it may explain any violation.
    only_reads = all(
        operation.argument is None for operation in _list_operations(history) if _get_observed(operation) == 0
    )
    change = _forget_initial_zeros if only_reads else None
    return with_alternatives(history, Alternative(cause, remedy, change=change, name="initial-zero"))


def _forget_initial_zeros(history: History) -> History:
    """The reading in which the reads of 0 that began before any write had completed show nothing."""
    rows = np.array([_get_observed(operation) == 0 for operation in _list_operations(history)])
    is_write = mark_calls(history, lambda function: function.overwrites)
    for row in np.flatnonzero(rows).tolist():
        is_earlier = (history.key == history.key[row]) & (history.returned < history.invoked[row])
        rows[row] = not (is_write & is_earlier).any()
    return forget_outcomes(rows, history)


def _get_observed(operation: Operation) -> Any:
    """Return the value that a call found in a register; None if it shows none."""
    function = match_functions([operation.function], "cas-register")[operation.function]
    if function.needs_result:
        return operation.result
    has_swapped = function.name == "cas" and operation.result is True
    return operation.argument[0] if has_swapped and isinstance(operation.argument, tuple) else None
