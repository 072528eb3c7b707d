"""Implicit keys: an argument of a function that takes none may name the object operated on."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Guess, Omission
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, Codes
from dscheck.specifications.functions import ArgumentKind
from dscheck.specifications.meanings import declared_functions, may_mean
from dscheck.specifications.specification import Specification

_NO_ARGUMENT: Final = (ArgumentKind.NONE, ArgumentKind.TOKEN)
_SUMMARIES: Final = ("total", "zcard")
"""Functions whose constant argument is never a key: their data types take lists that are not [key, value]."""
_REMEDY: Final = "if it names an object, record it as `key`; otherwise leave it out"


def infer_keys(history: History, specification: Specification) -> tuple[History, tuple[str, ...]]:
    """Move object names from arguments to keys; return the history and any warning.

    This needs every operation to name an object: `lock "a"` and `unlock "a"`, or `get "k"` and `put ["k",
    1]`. A single constant number, such as a timeout, is ignored. Raises HistoryError for any other unexpected
    argument.
    """
    name, functions = specification.name, declared_functions(specification).values()
    if not functions or history.micro is not None:
        return history, ()
    takes_none = history.calls(*(one.name for one in functions if one.argument in _NO_ARGUMENT))
    counting = (one.name for one in functions if one.argument is ArgumentKind.AMOUNT)
    # `add "x"` is more likely meant for a set than for the counter x
    optional = history.calls(
        *(name for name in counting if not may_mean(name, lambda one: one.needs_argument))
    )
    optional[optional] = _mark_strings(history, history.argument[optional])
    unexpected = (takes_none | optional) & (history.argument != NIL) & (history.argument != history.result)
    if name == "lock":
        unexpected &= history.calls("acquire")  # the argument of a release may be a token
    if name == "log":
        # Jepsen's polls carry a list of steps
        unexpected &= (history.argument < COMPOUND) | (history.argument >= ATOM)
    if not unexpected.any():
        return history, ()
    codes = np.unique(history.argument[unexpected])
    row = int(np.flatnonzero(unexpected)[0])
    function = history.functions[history.function[row]]
    example = format_value(history.values.value(int(codes[0])))
    if len(codes) == 1 and ((codes[0] < COMPOUND and name != "kv") or function in _SUMMARIES):
        constant = Omission(
            f"the argument of {function}", int(unexpected.sum()), f"always {example}", _REMEDY
        )
        return replace(history, account=history.account + Account(left_out=(constant,))), ()
    keys, arguments = _split_arguments(history, takes_none | optional)
    not_failed = history.outcome != FAIL
    fits = (
        not history.has_keys
        and not (keys[not_failed] == NIL).any()
        and _mark_strings(history, keys[not_failed]).all()
    )
    names_the_caller = len(codes) > 1 and (keys == history.process)[not_failed].all()
    if not fits or names_the_caller:
        problem = f"{function} takes no argument, but was called with {example}"
        raise history.error_at(row, problem, fix=_REMEDY)
    warning = f"the argument of {function}, such as {example}, is read as the key"
    account = history.account + Account(guesses=(Guess("key", "the argument"),))
    return replace(history, key=keys, argument=arguments, account=account), (warning,)


def _mark_strings(history: History, codes: Codes) -> npt.NDArray[np.bool_]:
    distinct, inverse = np.unique(codes, return_inverse=True)
    atoms = (distinct >= ATOM).tolist()
    is_string = [
        is_atom and isinstance(history.values.value(code), str)
        for code, is_atom in zip(distinct.tolist(), atoms, strict=True)
    ]
    texts: npt.NDArray[np.bool_] = np.array(is_string, np.bool_)[inverse]
    return texts


def _split_arguments(history: History, takes_none: npt.NDArray[np.bool_]) -> tuple[Codes, Codes]:
    """Return keys and arguments: `["k", 1]` is split, and a function that takes none has only a key."""
    keys, arguments = np.where(takes_none, history.argument, NIL), np.full(len(history), NIL)
    for row in np.flatnonzero(~takes_none).tolist():
        code = int(history.argument[row])
        if COMPOUND <= code < ATOM and history.values.kinds[code - COMPOUND] == LIST:
            items = history.values.item_codes(code)
            if len(items) == 2:
                keys[row], arguments[row] = items
    return keys, arguments
