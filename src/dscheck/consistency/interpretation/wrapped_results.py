"""Take the value out of reads that return it in a map, as the responses of many clients do.

    write(5)    read() -> {"value": 5, "epoch": 1}    is checked as    write(5)    read() -> 5

This is a guess, which the report states. It needs results that all have the same fields, none of them a flag
such as `found`, which could take the value back. `histories.unwritten_values` suspects other wrappers.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.histories.accesses import mark_calls
from dscheck.histories.accounting import name_omission, with_account
from dscheck.histories.history import OK, READ, History
from dscheck.histories.values import NIL, Codes, Values
from dscheck.specifications.functions import Effect, Function, ResultKind

_FIELD: Final = "value"
_VALUES: Final = (ResultKind.VALUE, ResultKind.VALUE_OR_NIL)
_GUESS: Final = Guess("result of a read", f"its field {_FIELD}")


def unwrap_reads(history: History) -> History:
    values, micro, is_ok = history.values, history.micro, history.outcome == OK
    if isinstance(history.metadata.initial, dict):
        return history
    if micro is None:
        column, written = history.result, history.argument
        is_read = is_ok & mark_calls(history, _returns_stored_value)
    else:
        column, written = micro.value, micro.value[micro.kind != READ]
        is_read = (micro.kind == READ) & is_ok[micro.owners()]
    others = _list_other_fields(values, column[is_read & (column != NIL)])
    if others is None or _has_maps(values, written):
        return history
    column = np.where(is_read, values.select_field(column, _FIELD), column)
    if micro is None:
        history = replace(history, result=column)
    else:
        history = replace(history, micro=replace(micro, value=column))
    unused = name_omission("field", others, "in the results of reads", remedy="remove them in a mapping")
    return with_account(history, guesses=[_GUESS], left_out=[unused])


def _returns_stored_value(function: Function) -> bool:
    """A new value, such as a generated id, may consist of all its fields."""
    return function.result in _VALUES and (function.is_read_only or function.effect is Effect.REMOVE)


def _list_other_fields(values: Values, codes: Codes) -> list[str] | None:
    """Return the fields beside the value in these results; None unless they are all alike and wrap one."""
    if not len(codes) or not values.mark_maps(codes).all():
        return None
    results = list(map(values.value, np.unique(codes).tolist()))
    names = results[0].keys()
    if _FIELD not in names or any(result.keys() != names for result in results):
        return None
    others = [name for name in names if name != _FIELD]
    has_flag = any(isinstance(result[name], bool) for result in results for name in others)
    return None if has_flag else list(map(str, others))


def _has_maps(values: Values, codes: Codes) -> bool:
    """Whether one of these values is a map, or a list with one, as the argument of a `cas` may be."""
    distinct = np.unique(codes).tolist()
    items = [item for code in distinct for item in values.list_items(code)]
    return bool(values.mark_maps(np.array([*distinct, *items], np.int64)).any())
