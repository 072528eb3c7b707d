"""Find the possible initial values of registers, sets and counters, as calls that set them.

If a register begins with `read() -> 7`, and nothing wrote 7, its prelude is `write(7)`. Only few values are
possible: once a key has been overwritten or read, its initial value cannot matter any more.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, Final

import numpy as np

from dscheck.consistency.definitions.register_functions import OVERWRITES
from dscheck.consistency.groups import Rows, number_groups, reduce_groups
from dscheck.consistency.type_interface.prelude import (
    UNSEEN,
    AddedCall,
    CallGroup,
    Prelude,
    Preludes,
    TooManyCandidatesError,
)
from dscheck.histories.history import FAIL, NEVER, OK, History, Operation
from dscheck.histories.values import NIL
from dscheck.specifications import key_value
from dscheck.specifications.counter import Counter
from dscheck.specifications.numbers import Number, is_number, to_number
from dscheck.specifications.specification import Call, OneOf, Specification

_MAX_SUMS: Final = 10_000
"""The most candidates for a counter. Each update that overlaps its first read can double their number."""
_START: Final = "start"
"""The function by which a prelude sets a counter."""


def find_for_registers(history: History, specification: Specification) -> Preludes:
    likely, complete = Prelude(), Prelude()
    _add_registers(history, specification.blind[0], likely, complete)
    complete.evidence = likely.evidence
    return Preludes(likely, complete, specification)


def find_for_sets(history: History, specification: Specification) -> Preludes:
    likely, complete = Prelude(), Prelude()
    _add_sets(history, likely, complete)
    complete.evidence = likely.evidence
    return Preludes(likely, complete, specification)


def find_for_counters(history: History) -> Preludes:
    complete = Prelude()
    _add_counters(history, complete)
    return Preludes(complete, complete, _CounterFromAnyValue(list(complete.starts.values())))


def _iter_early(history: History, is_settling: Rows) -> Iterator[tuple[int, int, list[Operation]]]:
    """Yield each key's code, its horizon, and the operations that matter for its initial value.

    `is_settling` marks the rows that overwrite or reveal a key's value. The *horizon* of a key is the
    position at which the first of them completes. An operation is *early* if it began before the horizon, and
    only then can it see the initial value. The operations that matter are the early ones, and those that
    overlap a successful early one: an early read may also have got its value from such a later write.

        position  operation
        1-6       read() -> 7    early, since it began before the horizon
        2-3       write(1)       early; it completes first, so the horizon is 3
        4-5       write(7)       not early, but it matters, since the read may have seen it
        7-8       read() -> 7    does not matter

    If no successful operation settles a key, its horizon is the greatest integer, and all of them are early.
    """
    key_number, is_ok = number_groups(history.key), history.outcome == OK
    horizon = reduce_groups(
        np.minimum, history.returned[is_settling & is_ok], key_number[is_settling & is_ok], at=key_number
    )
    is_early = history.invoked < horizon
    last_end = reduce_groups(
        np.maximum, history.returned[is_early & is_ok], key_number[is_early & is_ok], at=key_number
    )
    rows = np.flatnonzero((is_early | (history.invoked < last_end)) & (history.outcome != FAIL))
    rows = rows[np.argsort(key_number[rows], kind="stable")]
    if not len(rows):
        return
    for group in np.split(rows, np.flatnonzero(np.diff(key_number[rows])) + 1):
        operations = [history.operation(row) for row in group.tolist()]
        yield int(history.key[group[0]]), int(horizon[group[0]]), operations


def _add_registers(history: History, write: str, likely: Prelude, complete: Prelude) -> None:
    """Add the writes of each register's possible initial values to the preludes. `write` is their function.

    A value that is seen before any write of it began is *forced*: it must be the initial one. If there is no
    such value, each value that an early operation saw is a candidate. "Before" means that the operation which
    saw the value had returned.

        early operations                          likely          complete
        read() -> 7                               write(7)        write(7)
        read() -> nil                             nothing         nothing
        read() -> 7, concurrent with write(7)     nothing         write(7)
        cas(1, 2) -> false                        write(UNSEEN)   write(UNSEEN)

    In the last case the value was not 1. Without UNSEEN the key would start as nil, which is not enough for
    `cas(nil, 2) -> false`, or for a delete that found the key.
    """
    code = history.values.code
    is_mismatch = history.calls("cas") & (history.result == code(False))
    # These rows show that the key had a value, but not which. It may occur nowhere in the history.
    shows_unnamed_value = is_mismatch | (
        history.calls("delete") & (history.result == code(key_value.EXISTED))
    )
    # A cas that found another value neither overwrites nor reveals it, and an append keeps it as a prefix.
    # Every other operation settles the key.
    for key, horizon, operations in _iter_early(history, ~is_mismatch & ~history.calls("append")):
        first_writes: dict[int, int] = {}
        for operation in operations:
            for value in _list_written(operation):
                first_writes.setdefault(code(value), operation.invoked)
        appended = tuple(operation.argument for operation in operations if operation.function == "append")
        seen = [
            (operation, value)
            for operation in operations
            if operation.invoked < horizon
            for value in _list_seen(operation)
        ]
        # With appends, a value can be seen that no single operation wrote. And a get of "" may have found
        # nothing. Neither forces an initial value.
        forced = [
            (operation.returned, operation.row, code(value))
            for operation, value in seen
            if operation.returned is not None and first_writes.get(code(value), NEVER) > operation.returned
            if not appended and value != ""
        ]
        if forced:
            _, row, value = min(forced)
            if value != NIL:  # a key starts as nil without any write
                likely.evidence[key] = row
                likely.groups.append(CallGroup(key, [AddedCall(write, value)]))
                complete.groups.append(CallGroup(key, [AddedCall(write, value)]))
            continue
        had_unnamed_value = any(shows_unnamed_value[operation.row] for operation in operations)
        unseen = [AddedCall(write, code(UNSEEN))] if had_unnamed_value else []
        candidates = dict.fromkeys(
            code(start) for _, value in seen for start in _list_starts(value, appended)
        )
        likely.groups.append(CallGroup(key, unseen))
        complete.groups.append(CallGroup(key, [*unseen, *(AddedCall(write, value) for value in candidates)]))


def _list_written(operation: Operation) -> Sequence[Any]:
    """Return the value that an operation overwrote the register with, as a list of at most one."""
    if operation.function == "cas":
        return _split_cas(operation)[1:]
    return [operation.argument] if operation.function in OVERWRITES else []


def _list_seen(operation: Operation) -> Sequence[Any]:
    """Return the value that the register had if the operation took effect, as a list of at most one."""
    match operation.function, operation.result:
        case "cas", _:
            return _split_cas(operation)[:1]
        case "delete", (key_value.REMOVED, value):
            return [value]
        case "delete", key_value.ABSENT:
            return [""]  # like a get of "", it has found that string or nothing
        case "read" | "get", value if operation.outcome == "ok":
            return [value]
    return []


def _split_cas(operation: Operation) -> tuple[Any, ...]:
    """Return the old and the new value; nothing if the comparison failed, or if the argument is malformed."""
    is_pair = isinstance(operation.argument, tuple) and len(operation.argument) == 2
    return operation.argument if is_pair and operation.result is not False else ()


def _list_starts(value: Any, appended: Sequence[Any]) -> list[Any]:
    """Return the values from which some of these appends may have led to this one.

    >>> _list_starts("abc", ["b", "c"])
    ['abc', 'a', 'ab']

    Only the first append after each prefix is matched, so some results may be impossible. That is harmless,
    since the check rejects them. If "" is a result, None is too, because a missing key acts like "".
    """
    starts, suffixes = [value], tuple(text for text in appended if isinstance(text, str))
    if suffixes and isinstance(value, str):
        starts += [value[:end] for end in range(len(value)) if value.startswith(suffixes, end)]
    return [*starts, None] if "" in starts else starts


def _add_sets(history: History, likely: Prelude, complete: Prelude) -> None:
    """Add each set's possible initial elements to the preludes, treating each element as a Boolean register.

    A *sighting* is an operation that found the element present: a read that lists it, an add that returned
    false, or a remove or a test of membership that returned true. A sighting is early if it began before the
    horizon, and before any add, remove or test of that element had completed.

    * If an early sighting completed before any add began, the element was present. It gets an add.
    * With only other early sightings, it may have been present. In the complete prelude it gets an add and a
      concurrent remove, either of which can come last.
    * Without an early sighting, no result needs the element to be present at first. It gets nothing.
    """
    code = history.values.code
    for key, horizon, operations in _iter_early(history, history.calls("read")):
        first_adds, first_ends = dict[int, int](), dict[int, int]()
        sightings = defaultdict[int, list[Operation]](list)
        for operation in operations:
            element = code(operation.argument)
            if operation.function == "add" and operation.result is not False:
                first_adds.setdefault(element, operation.invoked)
            if operation.returned is None:
                continue
            if operation.function == "read":
                members = operation.result if isinstance(operation.result, tuple | frozenset) else ()
                for member in members:
                    sightings[code(member)].append(operation)
            else:
                first_ends[element] = min(first_ends.get(element, horizon), operation.returned)
                was_present = (
                    operation.result is False if operation.function == "add" else operation.result is True
                )
                if was_present:
                    sightings[element].append(operation)
        for element, observers in sorted(sightings.items()):
            early = [
                operation for operation in observers if operation.invoked < first_ends.get(element, horizon)
            ]
            forced = [
                operation.row
                for operation in early
                if history.returned[operation.row] < first_adds.get(element, NEVER)
            ]
            if forced:
                likely.evidence.setdefault(key, forced[0])
                likely.groups.append(CallGroup(key, [AddedCall("add", element)]))
                complete.groups.append(CallGroup(key, [AddedCall("add", element)]))
            elif early:
                complete.groups.append(
                    CallGroup(key, [AddedCall("add", element), AddedCall("remove", element)])
                )


class _CounterFromAnyValue(Counter):
    functions = (*Counter.functions, _START)

    def __init__(self, starts: Sequence[frozenset[Number]]) -> None:
        super().__init__()
        self._starts = starts

    def step(self, state: Any, call: Call) -> Any:
        if call.function == _START:
            # None stands for a counter that starts at 0, which may be read as 0 or as nil.
            return OneOf.of(value or None for value in self._starts[call.argument])
        return super().step(state, call)

    def validate_call(self, call: Call) -> str | None:
        return None if call.function == _START else super().validate_call(call)


def _add_counters(history: History, prelude: Prelude) -> None:
    """Add each counter's candidates: its first observed value, minus the updates that may precede that.

    If the first read returns 10 and overlaps an increment by 3, the candidates are 10 and 7. If the increment
    completed before the read began, 7 is the only one.
    """
    # A read reveals the value, and so does an update that returns it. `first` is the first such operation to
    # complete.
    for key, horizon, operations in _iter_early(history, history.calls("read") | (history.result != NIL)):
        first = next((operation for operation in operations if operation.returned == horizon), None)
        if first is None or not (is_number(first.result) or first.result is None):
            continue
        # Any other function returns the value after its own update, which has to be subtracted too.
        is_old_value = first.function in ("read", "get_and_add")
        starts = {to_number(first.result or 0) + (0 if is_old_value else -_get_amount(first))}
        updates = [
            operation for operation in operations if operation is not first and operation.function != "read"
        ]
        for update in (operation for operation in updates if operation.invoked < horizon):
            undone = {start + -_get_amount(update) for start in starts}
            certainly_precedes = (update.returned or NEVER) < first.invoked
            starts = undone if certainly_precedes else starts | undone
            if len(starts) > _MAX_SUMS:
                raise TooManyCandidatesError
        prelude.groups.append(CallGroup(key, [AddedCall(_START, history.values.code(len(prelude.starts)))]))
        prelude.starts[key], prelude.evidence[key] = frozenset(starts), first.row


def _get_amount(operation: Operation) -> Any:
    amount = to_number(operation.argument) if is_number(operation.argument) else 1
    return -amount if operation.function == "dec" else amount
