"""Deal with calls that only inspect a Python container: a queue's `qsize` or `empty`, and the operator `in`.

`Recorder.watch` records them, but the built-in data types lack them:

    recorded                     checked as
    qsize() -> 3                 nothing: the call is left out, and listed in the account
    3 in a_set -> True           contains(3) -> True
    "k" in a_dict -> False       a read of "k" that found nothing
    "k" in a_dict -> True        nothing, since it does not show the value

In some classes, `empty()` clears the queue, where in others it tests it.
"""

from collections import Counter
from collections.abc import Collection
from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.histories.accounting import count_omission
from dscheck.histories.history import FAIL, NEVER, OK, History, renumber_positions, select_rows
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import MEMBERSHIP
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import PUTS_AND_TAKES, match_functions, select_names

_STATUS_METHODS: Final = {"qsize", "empty", "full", "task_done", "join"}
_OWN_QUEUE_METHODS: Final = {"put_nowait", "get_nowait"}
"""The methods of a queue that keep their names if a user's specification has them."""
_REMEDY: Final = "record true or false if it only tests the queue; otherwise use a specification that has it"


def drop_status_calls(history: History, specified: Collection[str] = ()) -> History:
    """Remove the calls of `_STATUS_METHODS` from a queue's history, and resolve the uses of `in`.

    Args:
        specified: the functions of the data type, if it was given as an object. These are kept.
    """
    history = resolve_membership_tests(history, specified)
    names = sorted(_STATUS_METHODS.intersection(history.functions).difference(specified))
    # A method such as `join` may mean something else on another kind of object, so it is dropped only on a
    # queue.
    others = (
        set(history.functions) - _STATUS_METHODS - {MEMBERSHIP} - _OWN_QUEUE_METHODS.intersection(specified)
    )
    is_queue = others and any(others <= set(pair) for pair in PUTS_AND_TAKES.values())
    if not names or not is_queue or history.micro is not None:
        return history
    dropped = history.calls(*names)
    # The calls of `empty` that may have cleared the queue are listed apart from the harmless calls.
    clears = int((dropped & _mark_clearing(history) & (history.outcome == OK)).sum())
    count = int(dropped.sum()) - clears
    omissions = (
        count_omission(
            count,
            "call",
            "not in the data type",
            qualifier=f" of {', '.join(names)}",
            name="queue-status-calls",
        ),
        count_omission(
            clears,
            "call",
            "it may clear the queue",
            qualifier=" of empty",
            remedy=_REMEDY,
            may_hide=True,
            name="unknown-function:empty",
        ),
    )
    account = history.account + Account(left_out=tuple(omission for omission in omissions if omission.count))
    return renumber_positions(replace(select_rows(history, ~dropped), account=account))


def find_cleared_keys(history: History) -> list[int]:
    keys: list[int] = np.unique(
        history.key[_mark_clearing(history) | _mark_true_after_loss(history)]
    ).tolist()
    return keys


def _mark_clearing(history: History) -> npt.NDArray[np.bool_]:
    """Return the calls of `empty` that returned no Boolean, and so may have cleared the queue."""
    is_test = np.isin(history.result, [history.values.code(True), history.values.code(False)])
    rows: npt.NDArray[np.bool_] = history.calls("empty") & (history.outcome != FAIL) & ~is_test
    return rows


def _mark_true_after_loss(history: History) -> npt.NDArray[np.bool_]:
    """Return the calls of `empty` whose True may mean "cleared" rather than "is empty".

    In `put(1)`, `empty() -> True`, with no later take of 1, either the queue has lost the element, or `empty`
    has removed it and reported success. So a call is marked if a put that may precede it on the same queue
    inserted an element that was never taken. But if `empty` ever returned False, it is taken to be a test,
    and no call is marked.
    """
    calls, ok = history.calls("empty"), history.outcome == OK
    rows: npt.NDArray[np.bool_] = calls & (history.result == history.values.code(True))
    if not rows.any() or (calls & ok & (history.result == history.values.code(False))).any():
        return np.zeros(len(history), np.bool_)
    puts = history.calls(*select_names(history.functions, lambda function: function.effect is Effect.WRITE))
    takes = history.calls(*select_names(history.functions, lambda function: function.takes_element)) & ok
    untaken = Counter(zip(history.key[puts & ok].tolist(), history.argument[puts & ok].tolist(), strict=True))
    untaken -= Counter(zip(history.key[takes].tolist(), history.result[takes].tolist(), strict=True))
    # By queue, when the first put began whose element was never taken. Without real time, any put may be the
    # earlier call, so it gets -1. NEVER, which is later than all events, stands for no such put.
    first_untaken_put: dict[int, int] = {}
    for row in np.flatnonzero(puts & ok).tolist():
        key, invoked = int(history.key[row]), int(history.invoked[row])
        if untaken[key, int(history.argument[row])]:
            first_untaken_put[key] = min(
                first_untaken_put.get(key, NEVER), invoked if history.ordered_in_time else -1
            )
    for row in np.flatnonzero(rows).tolist():
        rows[row] = first_untaken_put.get(int(history.key[row]), NEVER) < history.returned[row]
    return rows


def resolve_membership_tests(history: History, specified: Collection[str]) -> History:
    """Turn each use of `in` into a set's `contains`, or a read that found no key; leave other uses out.

    Args:
        specified: the functions of the data type, if it was given as an object.
    """
    if MEMBERSHIP not in history.functions or MEMBERSHIP in specified:
        return history
    # On a set, the element of `in` is the call's argument. On a dict, it is the call's key.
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
    account = Account(
        left_out=(
            count_omission(count, "use", reason, qualifier=" of the operator in", name="membership-tests"),
        )
    )
    return renumber_positions(replace(select_rows(history, ~dropped), account=history.account + account))


def _fits(functions: Collection[str], datatype: str) -> bool:
    return len(match_functions(functions, datatype)) == len(functions)


def _rename(history: History, rows: npt.NDArray[np.bool_], name: str) -> History:
    if not rows.any():
        return history
    functions = tuple(dict.fromkeys([*history.functions, name]))
    function = np.where(rows, functions.index(name), history.function).astype(history.function.dtype)
    return replace(history, functions=functions, function=function)
