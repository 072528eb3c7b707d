"""Pair the invocations in a log with their returns.

>>> items = [Invoke("put", 1, process="ann"), Invoke("get", process="bob"), Return(process="ann")]
>>> pairing = pair_events(items, lines=[1, 2, 3])
>>> [(op.function, op.invoked, op.returned) for op in pairing.operations]
[('put', 0, 2), ('get', 1, None)]

A return belongs to the invocation with its id or, if there are no ids, to the pending one of its process.
Bob's call has no return, so its outcome is unknown. These items have no times, so their indices are used.
"""

from collections import defaultdict, deque
from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.mappings import Invoke, Op, Return
from dscheck.histories.building import find_changed_step
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.typed_cells import list_steps

Item = Op | Invoke | Return


class Pairing(NamedTuple):
    operations: list[Op]
    first: list[int]
    """For each operation, the index of its invocation."""
    last: list[int]
    """For each operation, the index of its return; the same as `first` if there is none."""
    is_timed: bool
    """Whether the items have times. If not, the times of the operations are the indices of their items."""
    changed_steps: dict[int, int]
    """By the line of an invocation, the number of the first micro-operation that its return has changed."""


def pair_events(items: Sequence[Item], lines: Sequence[int]) -> Pairing:
    """Join each invocation with its return. One that never returns has an unknown outcome.

    Raises HistoryError, with the line, if the events do not fit together.
    """
    is_timed = _check_times(items, lines)
    returns = _match_returns(items, lines)
    pairing = Pairing([], [], [], is_timed, {})
    for index, item in enumerate(items):
        if isinstance(item, Return):
            continue
        last = returns.get(index, index)
        operation = item if isinstance(item, Op) else _join(item, items[last])
        if item.micro and operation.micro is not item.micro:
            with suppress(ValueError, DscheckError):  # the table reader reports malformed steps
                if step := find_changed_step(list_steps(item.micro), list_steps(operation.micro)):
                    pairing.changed_steps[lines[index]] = step
        if not is_timed:
            has_returned = last != index or isinstance(item, Op)
            operation = replace(
                operation, invoked=index, returned=last if has_returned else None, duration=None
            )
        pairing.operations.append(operation)
        pairing.first.append(index)
        pairing.last.append(last)
    return pairing


def _check_times(items: Sequence[Item], lines: Sequence[int]) -> bool:
    is_timed = [
        (item.invoked, item.returned) != (None, None) if isinstance(item, Op) else item.time is not None
        for item in items
    ]
    if any(is_timed) and not all(is_timed):
        index = is_timed.index(False)
        problem = f"the {type(items[index]).__name__} has no time, but others do"
        raise HistoryError(problem, line=lines[index], fix="give a time to all of them, or to none")
    return is_timed[0]


def _match_returns(items: Sequence[Item], lines: Sequence[int]) -> dict[int, int]:
    """Return the index of each invocation's return.

    Events with ids may come in any order, so a return may precede its invocation. Each process may number
    its own calls: ann's call 1 and bob's call 1 are different calls, provided that every event names its
    process. Otherwise a return could not be assigned to either, so the id alone identifies the call.

    `pending` has a queue of unmatched invocations for each pair of process and id. If an id is used again,
    its first return goes to its first invocation, and so on. `_check_reused_ids` makes sure that this is
    the only possible pairing.
    """
    events = [(index, item) for index, item in enumerate(items) if not isinstance(item, Op)]
    by_process = all(item.process is not None for _, item in events)
    pending: defaultdict[Hashable, deque[int]] = defaultdict(deque)
    returns: dict[int, int] = {}
    # The invocations with ids go first, so that their returns find them. The rest stay in order.
    for index, item in sorted(events, key=_is_matched_in_order):
        if item.id is None and item.process is None:
            problem = f"the {type(item).__name__} has neither an id nor a process"
            raise HistoryError(problem, line=lines[index], fix="give one, to pair invocations with returns")
        caller = f"process {item.process}" if item.id is None else f"call {item.id}"
        owner = str(item.process) if by_process or item.id is None else None
        calls = pending[owner, str(item.id)]
        if isinstance(item, Return):
            if not calls:
                fix = "if the log begins after the call, return [] for this record"
                raise HistoryError(f"{caller} returns without an invocation", line=lines[index], fix=fix)
            returns[calls.popleft()] = index
        elif calls and item.id is None:
            problem = f"{caller} already has a pending operation, from line {lines[calls[0]]:,}"
            fix = 'if calls may overlap, give each an id; if it timed out, add Return(outcome="unknown")'
            raise HistoryError(problem, line=lines[index], fix=fix)
        else:
            calls.append(index)
    _check_reused_ids(items, lines, returns)
    return returns


def _is_matched_in_order(event: tuple[int, Invoke | Return]) -> bool:
    _, item = event
    return item.id is None or type(item) is Return


def _check_reused_ids(items: Sequence[Item], lines: Sequence[int], returns: dict[int, int]) -> None:
    """Raise HistoryError if an id is used again while it is pending, since either call may have returned."""
    previous: dict[Hashable, int] = {}
    for index, item in enumerate(items):
        if isinstance(item, Invoke) and item.id is not None:
            caller = str(item.process), str(item.id)
            earlier = previous.get(caller)
            has_returned = earlier is not None and earlier < returns.get(earlier, index) < index
            if earlier is not None and not has_returned:
                problem = f"call {item.id} was already invoked on line {lines[earlier]:,}"
                raise HistoryError(problem, line=lines[index], fix="give each attempt an id of its own")
            previous[caller] = index


def _join(call: Invoke, end: Item) -> Op:
    """Return the operation of an invocation. `end` is its return, or the invocation itself if it has none."""
    operation = Op(
        call.function,
        call.argument,
        process=call.process,
        key=call.key,
        invoked=call.time,
        final=call.final,
        micro=call.micro,
    )
    if isinstance(end, Return):
        operation.result, operation.outcome, operation.error = end.result, end.outcome, end.error
        operation.returned = end.time
        # The micro-operations of the return include the values that were read.
        operation.micro = call.micro if end.micro is None else end.micro
    else:
        operation.outcome = "unknown"
    return operation
