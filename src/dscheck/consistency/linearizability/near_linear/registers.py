"""Configure the engine's zone algorithm for registers, and put its findings into words.

The algorithm (Gibbons and Korach 1997) needs each observed value to be written only once:

    time  process  operation
    1-2   ann      write(1)
    3-4   ann      write(2)
    5-6   bob      read() -> 1

Among the write and the reads of one value, take the first completion and the last invocation. The period
between them is the value's *zone*. If the completion comes first, the register must hold the value
throughout: here 1, from time 2 to 5. Otherwise it must hold the value at some point of the zone: here 2,
between time 3 and 4. That zone is nested in the other, so the history is not linearizable.

Compare-and-sets form chains: write(1), the reads of 1, cas(1, 2), the reads of 2, and so on. These must take
effect in this order, with no other write among them. So a whole chain has one zone, even though the value
changes within it.

The engine cites a zone as two history rows: its first completion and its last invocation. The initial value
has no write, so a row past the end of the history stands for it.
"""

from collections.abc import Sequence

from dscheck.consistency.linearizability.explanations import describe_failed_writes
from dscheck.consistency.operation_formatting import cite, format_never_written, format_value
from dscheck.consistency.type_interface.algorithm import (
    OBSERVES,
    PUTS,
    SWAPS,
    DatatypeRules,
    Explainer,
    Rule,
)
from dscheck.histories.history import History
from dscheck.histories.values import NIL


def _explain_never_written(history: History, rows: Sequence[int]) -> str:
    if failure := describe_failed_writes(history, rows[0]):
        return f"{cite(history, rows[0])} is impossible: {failure}"
    return f"{cite(history, rows[0])} observed a value that was {format_never_written(history)}"


def _explain_read_before_write(history: History, rows: Sequence[int]) -> str:
    write, read = cite(history, rows[0]), cite(history, rows[1])
    return f"{read} completed before the write of that value, {write}, was invoked"


def _format_zone(history: History, first: int, last: int) -> str:
    begin = f"the completion of {cite(history, first)}" if first < len(history) else "the beginning"
    return f"from {begin} to the invocation of {cite(history, last)}"


def _format_zone_value(history: History, rows: Sequence[int]) -> str:
    """Format the value that these rows wrote or read. A compare-and-set has two, so it is skipped."""
    for row in rows:
        if row < len(history) and (operation := history.operation(row)).function != "cas":
            return format_value(operation.result if operation.argument is None else operation.argument)
    return "one value"


def _explain_overlapping_zones(history: History, rows: Sequence[int]) -> str:
    first, second = rows[:2], rows[2:4]
    return (
        f"the register must hold {_format_zone_value(history, first)} {_format_zone(history, *first)}, "
        f"and {_format_zone_value(history, second)} {_format_zone(history, *second)}, "
        "but these periods overlap"
    )


def _explain_nested_zone(history: History, rows: Sequence[int]) -> str:
    zone_start, zone_end, inner_first, inner_last = rows[:4]
    first = cite(history, inner_first)
    # The outer zone is that of the initial value, and the inner one has a single operation.
    if inner_first == inner_last and zone_start >= len(history):
        # The zone of the initial value includes any chain that starts from it. So the operation that ends the
        # zone may have observed a later value of that chain, unless it returned nil or there is no chain.
        is_direct = history.result[zone_end] == NIL or not history.calls("cas").any()
        value = "the initial value" if is_direct else "the initial value or a compare-and-set's update of it"
        return f"{cite(history, zone_end)} observed {value}, although {first} had completed"
    # If the inner zone has two operations, `first` is the first to complete, and `last` the last invoked.
    excluded = first
    if inner_first != inner_last:
        last = cite(history, inner_last)
        excluded = f"the value of {last}, which must be written by the completion of {first}"
    value = _format_zone_value(history, [zone_start, zone_end])
    period = _format_zone(history, zone_start, zone_end)
    return f"the register must hold {value} {period}, which leaves no time for {excluded}"


def _explain_replaced_twice(history: History, rows: Sequence[int]) -> str:
    first, second = cite(history, rows[0]), cite(history, rows[1])
    return f"{first} and {second} both replaced the same value, which was written once"


def _explain_reversed_chain(history: History, rows: Sequence[int]) -> str:
    """Explain two operations whose order along a chain of compare-and-sets contradicts real time.

    `earlier` comes first in the chain, but was invoked only after `later` had completed. For example,
    `earlier` is read() -> 1, and `later` is cas(1, 2). If `earlier` is not a read, it wrote a value that the
    rest of the chain needs.
    """
    earlier, later = cite(history, rows[0]), cite(history, rows[1])
    if {**CAS_REGISTER.roles, **KEY_VALUE.roles}.get(history.operation(rows[0]).function) == OBSERVES:
        return f"{earlier} observed a value that must have been replaced by the completion of {later}"
    return f"{later} depends on the value written by {earlier}, but completed before that was invoked"


def _explain_cas_cycle(history: History, rows: Sequence[int]) -> str:
    members = ", ".join(cite(history, row) for row in rows)
    return f"each of {members} needs the value that another of them wrote, so none can be first"


_RULES: dict[int, Explainer] = {
    Rule.UNWRITTEN: _explain_never_written,
    Rule.OBSERVED_EARLY: _explain_read_before_write,
    Rule.OVERLAPPING_ZONES: _explain_overlapping_zones,
    Rule.NESTED_ZONE: _explain_nested_zone,
    Rule.TAKEN_TWICE: _explain_replaced_twice,
    Rule.REVERSED_CHAIN: _explain_reversed_chain,
    Rule.CAS_CYCLE: _explain_cas_cycle,
}

REGISTER = DatatypeRules(
    engine_name="register",
    roles={"read": OBSERVES, "write": PUTS},
    rules=_RULES,
)

CAS_REGISTER = DatatypeRules(
    engine_name="register",
    roles={"read": OBSERVES, "write": PUTS, "cas": SWAPS},
    rules=_RULES,
    has_boolean_results=True,
)

KEY_VALUE = DatatypeRules(
    engine_name="register",
    roles={"get": OBSERVES, "put": PUTS, "cas": SWAPS},
    rules=_RULES,
    has_boolean_results=True,
)
"""Keys with appends or deletes are left to the general search."""
