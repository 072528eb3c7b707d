"""The operator `in` of a watched object, which is checked if the data type has an equivalent."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Omission
from dscheck.common.formatting import plural
from dscheck.histories.history import OK, History, renumber_positions, select_rows
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import MEMBERSHIP
from dscheck.specifications.meanings import match_functions


def resolve_membership_tests(history: History, specified: Collection[str]) -> History:
    """Make each test a set's `contains`, or a read that found no key; leave the others out.

    Args:
        specified: the functions of the data type, if it was given as an object.
    """
    if MEMBERSHIP not in history.functions or MEMBERSHIP in specified:
        return history
    tests, has_key = history.calls(MEMBERSHIP), history.key != NIL
    others = [name for name in history.functions if name != MEMBERSHIP]
    is_set = "contains" in specified if specified else _fits(others, "set")
    if is_set and not has_key[tests].any():
        return _rename(history, tests, "contains")
    is_store = not specified and (_fits(others, "kv") or _fits(others, "cas-register")) and has_key.all()
    is_absent = tests & is_store & (history.outcome == OK) & (history.result == history.values.code(False))
    lookup = "get" if _fits(others, "kv") else "read"
    history = _rename(replace(history, result=np.where(is_absent, NIL, history.result)), is_absent, lookup)
    dropped = tests & ~is_absent
    if not dropped.any():
        return history
    count = int(dropped.sum())
    reason = "that a key exists is not checked" if is_store else "not in the data type"
    account = Account(left_out=(Omission(f"{plural(count, 'use')} of the operator in", count, reason),))
    return renumber_positions(replace(select_rows(history, ~dropped), account=history.account + account))


def _fits(functions: Collection[str], datatype: str) -> bool:
    return len(match_functions(functions, datatype)) == len(functions)


def _rename(history: History, rows: npt.NDArray[np.bool_], name: str) -> History:
    if not rows.any():
        return history
    functions = tuple(dict.fromkeys([*history.functions, name]))
    function = np.where(rows, functions.index(name), history.function).astype(history.function.dtype)
    return replace(history, functions=functions, function=function)
