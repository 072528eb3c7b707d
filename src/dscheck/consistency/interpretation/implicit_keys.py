"""Find keys that were recorded as arguments.

A client may record `lock("a")` with the argument "a" and no key. The function takes no argument, so "a" must
be the name of the lock. If the argument were ignored, all locks would be checked as one.

    recorded                     interpreted
    get("k"), put(["k", 1])      get() and put(1), both on the key "k"
    acquire(30), always with 30  acquire(); the constant, perhaps a timeout, is listed as left out
    dequeue(1), dequeue(2)       an error, since the meaning is unknown
"""

from collections.abc import Collection
from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Guess, Omission, name_doubt
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import FAIL, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL, Codes
from dscheck.specifications.functions import ArgumentKind, Function
from dscheck.specifications.meanings import declared_functions, may_mean
from dscheck.specifications.specification import Specification

_NO_ARGUMENT: Final = (ArgumentKind.NONE, ArgumentKind.TOKEN)
"""The kinds of function that need no argument. TOKEN is a lock's optional fencing token."""
_SUMMARIES: Final = ("total", "zcard")
"""Functions that sum up a whole bank or sorted set. A constant argument of theirs is never a key."""
_REMEDY: Final = "if it names an object, record it as `key`; otherwise leave it out"


def infer_keys(history: History, specification: Specification) -> History:
    """Move the names of objects from arguments to keys.

    An argument is unexpected if its function takes none. The first case that applies decides:

    1. It is always the same integer: it is taken for a setting, such as a timeout, and left out. That does
       not apply in a key-value store, where the integer may be a key.
    2. It is any constant, and the function is one of `_SUMMARIES`: it is left out too.
    3. The history has no keys, and every operation that has not failed names an object by a string: that
       string becomes the key, unless it is just the name of each caller.
    4. Otherwise this raises HistoryError.
    """
    datatype, functions = specification.name, declared_functions(specification).values()
    # Without declared functions no argument is unexpected. Transactions have keys in their micro-operations.
    if not functions or history.micro is not None:
        return history
    takes_no_value = _mark_calls_without_value(history, functions)
    # An argument that equals the result is only a copy of it, as when a log has one value for both.
    unexpected = takes_no_value & (history.argument != NIL) & (history.argument != history.result)
    if datatype == "lock":
        unexpected &= history.calls("acquire")  # the argument of a release may be a token
    if datatype == "log":  # Jepsen records `poll()` with the argument [["poll"]], which names no object
        is_scalar = (history.argument < COMPOUND) | (history.argument >= ATOM)
        unexpected &= is_scalar
    if not unexpected.any():
        return history
    codes = np.unique(history.argument[unexpected])
    row = int(np.flatnonzero(unexpected)[0])
    function = history.functions[history.function[row]]
    example = format_value(history.values.value(int(codes[0])))
    is_setting = codes[0] < COMPOUND and datatype != "kv"
    if len(codes) == 1 and (is_setting or function in _SUMMARIES):
        constant = Omission(
            f"the argument of {function}",
            int(unexpected.sum()),
            f"always {example}",
            _REMEDY,
            name=name_doubt("unused-argument", function),
        )
        return replace(history, account=history.account + Account(left_out=(constant,)))
    keys, arguments = _split_arguments(history, takes_no_value)
    not_failed = history.outcome != FAIL
    all_name_an_object = (
        not history.has_keys
        and not (keys[not_failed] == NIL).any()
        and _mark_strings(history, keys[not_failed]).all()
    )
    # If ann calls lock("ann") and bob lock("bob"), the argument is probably the owner. As a key, it would
    # give each client a lock of its own, and hide every violation.
    names_the_caller = len(codes) > 1 and (keys == history.process)[not_failed].all()
    if not all_name_an_object or names_the_caller:
        problem = f"{function} takes no argument, but was called with {example}"
        raise history.error_at(row, problem, fix=_REMEDY)
    account = history.account + Account(guesses=(Guess("key", "the argument"),))
    return replace(history, key=keys, argument=arguments, account=account)


def _mark_calls_without_value(history: History, functions: Collection[Function]) -> npt.NDArray[np.bool_]:
    """Return the calls that take no argument, and those like `inc("x")`, with a string for an amount."""
    takes_none = history.calls(
        *(function.name for function in functions if function.argument in _NO_ARGUMENT)
    )
    # A string is no amount, so `inc("x")` increments the counter x. But `add("x")` is more likely a call on a
    # set. So a function is excluded if its name, in any data type, stands for one that needs an argument.
    counting_names = [
        function.name
        for function in functions
        if function.argument is ArgumentKind.AMOUNT
        and not may_mean(function.name, lambda meaning: meaning.needs_argument)
    ]
    is_counting = history.calls(*counting_names)
    has_string_amount = np.zeros(len(history), np.bool_)
    has_string_amount[is_counting] = _mark_strings(history, history.argument[is_counting])
    return takes_none | has_string_amount


def _mark_strings(history: History, codes: Codes) -> npt.NDArray[np.bool_]:
    distinct, inverse = np.unique(codes, return_inverse=True)
    atoms = (distinct >= ATOM).tolist()
    is_string = [
        is_atom and isinstance(history.values.value(code), str)
        for code, is_atom in zip(distinct.tolist(), atoms, strict=True)
    ]
    texts: npt.NDArray[np.bool_] = np.array(is_string, np.bool_)[inverse]
    return texts


def _split_arguments(history: History, takes_no_value: npt.NDArray[np.bool_]) -> tuple[Codes, Codes]:
    """Return the key and the argument that each call would have if its argument named an object.

    For the calls in `takes_no_value`, the whole argument is the key. For the others, a pair such as
    `["k", 1]` is split. Any other call gets NIL for both.
    """
    keys, arguments = np.where(takes_no_value, history.argument, NIL), np.full(len(history), NIL)
    for row in np.flatnonzero(~takes_no_value).tolist():
        code = int(history.argument[row])
        if COMPOUND <= code < ATOM and history.values.kinds[code - COMPOUND] == LIST:
            items = history.values.item_codes(code)
            if len(items) == 2:
                keys[row], arguments[row] = items
    return keys, arguments
