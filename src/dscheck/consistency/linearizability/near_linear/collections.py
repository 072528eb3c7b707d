"""Rules and explanations for queues, stacks, priority queues and bags with unique values.

The engine reports a violation as the number of a *rule*, and a reason why its algorithm does not apply as the
number of an *obstacle*. The `_explain_*` function for that number gets the rows that the engine cites.
"""

from __future__ import annotations

from collections.abc import Sequence

from dscheck.common.formatting import shorten
from dscheck.consistency.linearizability.near_linear.datatype import OBSERVES, PUTS, TAKES, DatatypeRules
from dscheck.consistency.operation_formatting import cite, format_location, format_value
from dscheck.histories.history import History


def _explain_never_added(history: History, rows: Sequence[int]) -> str:
    return f"{cite(history, rows[0])} observed {_format_element(history, rows[0])}, which was never added"


def _explain_observed_early(history: History, rows: Sequence[int]) -> str:
    put, observer = cite(history, rows[0]), cite(history, rows[1])
    return f"{observer} completed before {put}, which added {_format_element(history, rows[0])}, was invoked"


def _explain_removed_twice(history: History, rows: Sequence[int]) -> str:
    first, second = cite(history, rows[0]), cite(history, rows[1])
    return f"{first} and {second} both removed {_format_element(history, rows[0])}, which was added once"


def _explain_observed_after_removal(history: History, rows: Sequence[int]) -> str:
    take, observer = cite(history, rows[0]), cite(history, rows[1])
    return f"{observer} was invoked after {take} had removed {_format_element(history, rows[0])}"


def _explain_two_heads(history: History, rows: Sequence[int]) -> str:
    first, last, *others = (cite(history, row) for row in rows)
    excluded = " and ".join(dict.fromkeys(others))
    until = f"to the invocation of {last}" if last != first else "onwards, as it was never removed"
    period = f"from the completion of {first} {until}"
    return f"one value must be at the head {period}, which leaves no time for {excluded}"


def _explain_overtaken(history: History, rows: Sequence[int]) -> str:
    first, second, early = (cite(history, row) for row in rows[:3])
    older, newer = _format_element(history, rows[0]), _format_element(history, rows[1])
    late = (
        f"{cite(history, rows[3])} had not been invoked yet"
        if len(rows) > 3
        else f"{older} was never removed"
    )
    return (
        f"{first} completed before {second} was invoked, but {early} observed {newer} while {older} was "
        f"still in the queue: {late}"
    )


def _explain_not_empty(history: History, rows: Sequence[int]) -> str:
    present = _format_alternatives(history, rows[1:])
    return f"{cite(history, rows[0])} found it empty, but {present} was present throughout that operation"


def _format_alternatives(history: History, puts: Sequence[int]) -> str:
    *others, last = (format_value(history.operation(row).argument) for row in puts)
    return f"at least one of {', '.join(others)} and {last}" if others else last


def _explain_bad_nesting(history: History, rows: Sequence[int]) -> str:
    values = ", ".join(dict.fromkeys(_format_element(history, row) for row in rows))
    locations = shorten(", ".join(format_location(history, row) for row in sorted(set(rows))), 100)
    return (
        f"the values {values} fit no stack order ({locations}): whichever is at the bottom "
        "was popped or peeked while another must have been above it"
    )


def _format_element(history: History, row: int) -> str:
    operation = history.operation(row)
    return format_value(operation.result if operation.argument is None else operation.argument)


def _explain_priority_inversion(history: History, rows: Sequence[int]) -> str:
    present = _format_alternatives(history, rows[2:])
    return (
        f"{cite(history, rows[1])} observed {_format_element(history, rows[0])} at the top, "
        f"but {present}, of higher priority, was present throughout that operation"
    )


def _explain_duplicate_value(history: History, rows: Sequence[int]) -> str:
    return f"the value of {cite(history, rows[0])} was added more than once"


def _explain_nil_value(history: History, rows: Sequence[int]) -> str:
    return f"{cite(history, rows[0])} added nil, which is indistinguishable from an empty result"


def _explain_indeterminate_takes(history: History, rows: Sequence[int]) -> str:
    return f"the verdict depends on what indeterminate operations such as {cite(history, rows[0])} removed"


def _explain_unranked_value(history: History, rows: Sequence[int]) -> str:
    return f"the value of {cite(history, rows[0])} is not an integer, so its priority is unknown"


_RULES = {
    0: _explain_never_added,
    1: _explain_observed_early,
    4: _explain_removed_twice,
    7: _explain_observed_after_removal,
    8: _explain_two_heads,
    9: _explain_overtaken,
    10: _explain_not_empty,
    11: _explain_bad_nesting,
    12: _explain_priority_inversion,
}
_OBSTACLES = {
    1: _explain_duplicate_value,
    3: _explain_nil_value,
    4: _explain_indeterminate_takes,
    5: _explain_unranked_value,
}


def _build_rules(engine_name: str, put: str, take: str, *observers: str) -> DatatypeRules:
    roles = {put: PUTS, take: TAKES, **dict.fromkeys(observers, OBSERVES)}
    return DatatypeRules(engine_name=engine_name, roles=roles, rules=_RULES, obstacles=_OBSTACLES)


QUEUE = _build_rules("queue", "enqueue", "dequeue", "peek")
"""First in, first out. In all these types, a removal or peek that returns nil found the collection empty."""
UNORDERED_QUEUE = _build_rules("bag", "enqueue", "dequeue")
"""A dequeue may remove any element."""
STACK = _build_rules("stack", "push", "pop", "peek")
"""Last in, first out."""
GREATEST_FIRST = _build_rules("greatest", "insert", "poll", "peek")
"""A priority queue that returns the greatest integer first."""
LEAST_FIRST = _build_rules("least", "insert", "poll", "peek")
"""A priority queue that returns the least integer first."""
