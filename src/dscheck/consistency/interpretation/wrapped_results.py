"""Take the value out of reads that return it in a map, as the responses of many clients do.

    write(5)    read() -> {"value": 5, "epoch": 1}    is checked as    write(5)    read() -> 5

This is a guess, which the report states. It needs results that all have the same fields, none of them a flag
such as `found`, which could take the value back. `histories.unwritten_values` suspects other wrappers.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.consistency.groups import Rows
from dscheck.histories.accesses import list_accesses, mark_calls
from dscheck.histories.accounting import name_omission, with_account
from dscheck.histories.history import OK, READ, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, Codes
from dscheck.specifications.functions import ResultKind

_FIELD: Final = "value"


def unwrap_reads(history: History) -> History:
    values = history.values
    if MAP not in values.kinds or (accesses := list_accesses(history)) is None:
        return history
    if not len(accesses.read) or not _mark_maps(history, accesses.read).all():
        return history
    if _mark_maps(history, accesses.written).any() or isinstance(history.metadata.initial, dict):
        return history
    results = [values.value(code) for code in np.unique(accesses.read).tolist()]
    names = results[0].keys()
    if _FIELD not in names or any(result.keys() != names for result in results):
        return history
    others = [name for name in names if name != _FIELD]
    if any(isinstance(result[name], bool) for result in results for name in others):
        return history
    unused = name_omission(
        "field", map(str, others), "in the results of reads", remedy="remove them in a mapping"
    )
    return with_account(
        _unwrap(history), guesses=[Guess("result of a read", "its field value")], left_out=[unused]
    )


def _mark_maps(history: History, codes: Codes) -> Rows:
    is_map = (codes >= COMPOUND) & (codes < ATOM)
    is_map[is_map] = np.array(history.values.kinds)[codes[is_map] - COMPOUND] == MAP
    return is_map


def _unwrap(history: History) -> History:
    is_ok, select = history.outcome == OK, history.values.select_field
    if (micro := history.micro) is not None:
        is_read = (micro.kind == READ) & is_ok[micro.owners()]
        return replace(
            history, micro=replace(micro, value=np.where(is_read, select(micro.value, _FIELD), micro.value))
        )
    is_read = is_ok & mark_calls(history, lambda function: function.result is ResultKind.VALUE_OR_NIL)
    return replace(history, result=np.where(is_read, select(history.result, _FIELD), history.result))
