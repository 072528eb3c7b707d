"""Configure the engine's algorithms for queues, stacks and bags, and put their findings into words.

The algorithms need each value to be added only once. They look for a few patterns, each a `Rule`. For
example, this queue violates OVERTAKEN, since 2 left it while the older 1 was still there:

    time  process  operation
    1-2   ann      enqueue(1)
    3-4   ann      enqueue(2)
    5-6   bob      dequeue() -> 2

A put adds an element, a take removes one, and an observer is a take or a peek that returned it.
"""

from collections.abc import Sequence

from dscheck.common.formatting import shorten
from dscheck.consistency.operation_formatting import cite, format_location, format_value
from dscheck.consistency.type_interface.algorithm import (
    OBSERVES,
    PUTS,
    TAKES,
    DatatypeRules,
    Explainer,
    Rule,
)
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
    """Explain two values that must both be at the head of a queue at the same time.

    A value stays at the head from the moment at which it is first observed until it is removed. So if peek()
    -> 1 completes at time 2, and dequeue() -> 1 is invoked at time 7, there can be no peek() -> 2 from time 4
    to 5.

    The first two rows are observers of one value: the first to complete, and the last to be invoked. If they
    are the same row, the value was never removed. The other rows are operations on the second value.
    """
    first, last, *others = (cite(history, row) for row in rows)
    excluded = " and ".join(dict.fromkeys(others))
    until = f"to the invocation of {last}" if last != first else "onwards, as it was never removed"
    period = f"from the completion of {first} {until}"
    return f"one value must be at the head {period}, which leaves no time for {excluded}"


def _explain_overtaken(history: History, rows: Sequence[int]) -> str:
    """Explain a value that reached the head of a queue while an older one was still in it.

    The rows are the older put, the newer put, and an observer of the newer value. If the older value was
    removed, a fourth row is an observer of it that was invoked only after the third row had completed.
    """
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
    """The rows are the operation that found nothing, then the puts of the values that were present."""
    present = _format_alternatives(history, rows[1:])
    return f"{cite(history, rows[0])} found it empty, but {present} was present throughout that operation"


def _format_alternatives(history: History, puts: Sequence[int]) -> str:
    *others, last = (format_value(history.operation(row).argument) for row in puts)
    return f"at least one of {', '.join(others)} and {last}" if others else last


def _explain_bad_nesting(history: History, rows: Sequence[int]) -> str:
    """The rows are operations on a set of values for which no last-in, first-out order exists."""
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
    """The rows are a value's put, its observer, then the puts of values with a higher priority."""
    present = _format_alternatives(history, rows[2:])
    return (
        f"{cite(history, rows[1])} observed {_format_element(history, rows[0])} at the top, "
        f"but {present}, of higher priority, was present throughout that operation"
    )


_RULES: dict[int, Explainer] = {
    Rule.UNWRITTEN: _explain_never_added,
    Rule.OBSERVED_EARLY: _explain_observed_early,
    Rule.TAKEN_TWICE: _explain_removed_twice,
    Rule.OBSERVED_AFTER_TAKE: _explain_observed_after_removal,
    Rule.TWO_HEADS: _explain_two_heads,
    Rule.OVERTAKEN: _explain_overtaken,
    Rule.NOT_EMPTY: _explain_not_empty,
    Rule.BAD_NESTING: _explain_bad_nesting,
    Rule.PRIORITY_INVERSION: _explain_priority_inversion,
}


def _build_rules(engine_name: str, put: str, take: str, *observers: str) -> DatatypeRules:
    """Here, `observers` are only the functions that return an element without removing it."""
    roles = {put: PUTS, take: TAKES, **dict.fromkeys(observers, OBSERVES)}
    return DatatypeRules(engine_name=engine_name, roles=roles, rules=_RULES)


QUEUE = _build_rules("queue", "enqueue", "dequeue", "peek")
"""In all these types, a removal or peek that returns nil found the collection empty."""
UNORDERED_QUEUE = _build_rules("bag", "enqueue", "dequeue")
STACK = _build_rules("stack", "push", "pop", "peek")
GREATEST_FIRST = _build_rules("greatest", "insert", "poll", "peek")
LEAST_FIRST = _build_rules("least", "insert", "poll", "peek")
