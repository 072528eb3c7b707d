"""Configure the engine's algorithms for sets and ownerless mutexes, and put their findings into words.

A mutex is either free or held, and each element of a set is either absent or present. So both are checked in
the same way: the successful changes must alternate. Here the second acquire violates the rule PRESENT,
because it needs a free lock, and no release can come before it:

    time  process  operation
    1-2   ann      acquire()
    3-4   bob      acquire()
    5-6   ann      release()

The engine treats a lock as one element, which is present while the lock is held. A rule is named after the
state that the operation met: PRESENT if it needed the element absent, and ABSENT if it needed it present.
"""

from collections.abc import Sequence

import numpy as np

from dscheck.consistency.operation_formatting import cite, format_location, format_process, format_value
from dscheck.consistency.type_interface.algorithm import (
    OBSERVES,
    PUTS,
    SCANS,
    TAKES,
    DatatypeRules,
    Rule,
)
from dscheck.histories.history import History


def _format_element(history: History, row: int) -> str:
    element = history.operation(row).argument
    return "an element" if element is None else format_value(element)


def _explain_absent(history: History, rows: Sequence[int]) -> str:
    return (
        f"{cite(history, rows[0])} requires {_format_element(history, rows[0])} to be present, "
        "but no order allows that"
    )


def _explain_present(history: History, rows: Sequence[int]) -> str:
    return (
        f"{cite(history, rows[0])} requires {_format_element(history, rows[0])} to be absent, "
        "but no order allows that"
    )


def _explain_free(history: History, rows: Sequence[int]) -> str:
    return f"{cite(history, rows[0])} requires the lock to be held, but no order allows that"


def _explain_held(history: History, rows: Sequence[int]) -> str:
    return f"{cite(history, rows[0])} requires the lock to be free, but no order allows that"


def explain_double_acquire(history: History, rows: Sequence[int]) -> str:
    """Return "" unless the witness is exactly two successful acquires."""
    calls = [history.operation(row) for row in rows]
    if len(calls) != 2 or any(call.function != "acquire" or call.result is False for call in calls):
        return ""
    first, second = (
        f"{format_process(call.process)} ({format_location(history, call.row)})" for call in calls
    )
    return f"{first} and {second} both acquired the lock, and no release can have come between them"


def _explain_never_added(history: History, rows: Sequence[int]) -> str:
    operation, added = history.operation(rows[0]), np.unique(history.argument[history.calls("add")])
    added_texts = {format_value(history.values.value(code)) for code in added.tolist()}
    is_full_read = isinstance(operation.result, frozenset | tuple)
    observed = map(format_value, operation.result if is_full_read else (operation.argument,))
    element = next((text for text in observed if text not in added_texts), "an element")
    return f"{cite(history, rows[0])} observed {element}, which was never added"


def _explain_incomparable_reads(history: History, rows: Sequence[int]) -> str:
    first, second = cite(history, rows[0]), cite(history, rows[1])
    return (
        f"{first} and {second} each lack an element that the other observed, but no element is ever removed"
    )


def _explain_early_read(history: History, rows: Sequence[int]) -> str:
    """The rows are a read of the whole set, and an operation that must precede that read."""
    read, other = cite(history, rows[0]), cite(history, rows[1])
    return f"{read} must take effect after {other}, but completed before that was invoked"


def _explain_missing_element(history: History, rows: Sequence[int]) -> str:
    """Explain an element that must have been added by some point, but cannot have been.

    The rows are the add that had completed, the read that lacks its element, and an operation that this read
    must follow. The last two may be absent. With one row, that is the operation that needs the element.
    """
    add, *others = (cite(history, row) for row in rows)
    if not others:
        return f"{add} requires the element to be present, but no add can have taken effect by then"
    before = f", which cannot come before {others[1]}" if len(others) > 1 and others[1] != others[0] else ""
    # Initial elements are checked as adds that were put before the history. Those have the line 0.
    if not history.line[rows[0]]:
        element = format_value(history.values.value(int(history.argument[rows[0]])))
        return f"{others[0]} lacks {element}, which was present initially{before}"
    element = _format_element(history, rows[0])
    return f"{add} must have taken effect, but {element} is missing from {others[0]}{before}"


SET = DatatypeRules(
    engine_name="set",
    roles={"add": PUTS, "remove": TAKES, "contains": OBSERVES, "read": SCANS},
    rules={
        Rule.UNWRITTEN: _explain_never_added,
        Rule.ABSENT: _explain_absent,
        Rule.PRESENT: _explain_present,
        Rule.INCOMPARABLE_READS: _explain_incomparable_reads,
        Rule.READ_TOO_EARLY: _explain_early_read,
        Rule.MISSING_ELEMENT: _explain_missing_element,
    },
    has_boolean_results=True,
)
"""The result of add and remove is True if the set changed, False if not, and nil if unknown.

Reads of the whole set are supported if all other operations are adds.
"""

LOCK = DatatypeRules(
    engine_name="lock",
    roles={"acquire": PUTS, "release": TAKES},
    rules={Rule.ABSENT: _explain_free, Rule.PRESENT: _explain_held},
    has_boolean_results=True,
)
"""A lock without fencing tokens, which any process may release.

The result False means that the call had no effect, because the lock was in the wrong state.
"""
