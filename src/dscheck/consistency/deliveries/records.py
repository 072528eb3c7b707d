"""Extract the sent and the polled records from the history of a log, in either of two encodings.

Both of these send "a" to offset 0 of the partition k, and then poll it:

    dscheck   send("a") on the key k -> 0
              poll() on the key k -> [[0, "a"]], or without a key -> {k: [[0, "a"]]}
    Jepsen    [[:send k "a"]] -> [[:send k [0 "a"]]]
              [[:poll]] -> [[:poll {k [[0 "a"]]}]]

In Jepsen's encoding, the argument and the result are lists of *steps*. The function of such an operation may
be `txn`, `send` or `poll`. `extract_records` is the entry point.

A *log* is a system such as Kafka, and a *record* is a value at an offset of one of its partitions. A history
has a *row* for each operation, and stores values as integer *codes*; NIL is the code of no value.
`history.calls("poll")` is a mask of the rows with that function. Lists are decoded as tuples.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import OK, History, Operation
from dscheck.histories.values import NIL
from dscheck.specifications.log import NO_OFFSET
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import format_literal

STEPS: Final = ("send", "poll")
_RESHAPE_FIX: Final = "if the log has another shape, convert it in a mapping: see {draft_mapping=FILE}"


class LogRecord(NamedTuple):
    """A record that was sent or polled."""

    row: int
    """The row of the operation in the history."""
    key: str
    """The name of the partition; empty if it has none."""
    offset: int | None
    """None if the operation did not return one."""
    value: int
    """The code of its value."""
    position: int
    """Its position among the records of its operation, which distinguishes equal sends."""


class _MalformedStepError(ValueError):
    def __init__(self, expected: str, value: Any) -> None:
        super().__init__(f"{expected}, not {format_literal(value)}")


def has_transactions(history: History) -> bool:
    """Whether the `txn` operations consist of sends and polls, going by the first that has an argument."""
    arguments = history.argument[history.calls("txn") & (history.argument != NIL)]
    return any(are_steps(history.values.value(int(code))) for code in arguments[:1])


def mark_polls(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that poll. A transaction counts too if its steps are unknown."""
    is_poll = history.calls("poll")
    for row in np.flatnonzero(history.calls("txn")):
        steps = history.values.value(int(history.argument[row]))
        is_poll[row] = not are_steps(steps) or any(step[0] == "poll" for step in steps)
    return is_poll


def mark_log_operations(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that `extract_records` understands.

    These are the calls of `send`, `poll` and `txn`, and any other whose argument or result is a list of
    steps.
    """
    used = history.calls(*STEPS, "txn")
    for row in np.flatnonzero(~used).tolist():
        operation = history.operation(row)
        used[row] = any(value and are_steps(value) for value in (operation.argument, operation.result))
    return used


def date_assignments(history: History) -> dict[tuple[int, str], int]:
    """Map each (row of a poll, partition) to the row of the assign that gave the consumer that partition.

    `assign` sets the partitions that a process polls. Maelstrom's client keeps its position in a partition
    that the next assign includes again, so such a repeated assign does not count:

        row 0   assign([a])
        row 1   assign([a, b])
        row 2   poll()           gives (2, a): 0 and (2, b): 1
    """
    # For each process, `assigned` maps its current partitions to the rows that assigned them.
    assigned, since = dict[int, dict[str, int]](), dict[tuple[int, str], int]()
    is_assign = history.calls("assign")
    for row in np.flatnonzero((is_assign | history.calls("poll")) & (history.outcome == OK)).tolist():
        process = int(history.process[row])
        current = assigned.get(process, {})
        if not is_assign[row]:
            since |= {(row, key): first for key, first in current.items()}
        elif isinstance(keys := history.values.value(int(history.argument[row])), tuple):
            assigned[process] = {key: current.get(key, row) for key in map(str, keys)}
    return since


def extract_records(history: History) -> tuple[list[LogRecord], list[LogRecord]]:
    """Return the sent and the polled records, each in invocation order.

    Raises HistoryError for a malformed step, and for a transaction with any other kind of step.
    """
    sent, polled = list[LogRecord](), list[LogRecord]()
    for row in range(len(history)):
        operation = history.operation(row)
        if operation.function == "txn" and not (operation.argument is None or are_steps(operation.argument)):
            raise history.error_at(
                row,
                "a transaction on a log has a step other than send and poll",
                fix='the valid steps are ["send", key, value] and ["poll"]',
            )
        try:
            records = list(_parse_steps(operation))
        except _MalformedStepError as error:
            raise history.error_at(row, str(error), fix=_RESHAPE_FIX) from None
        for position, (step, key, offset, value) in enumerate(records):
            record = LogRecord(
                row, "" if key is None else str(key), offset, history.values.code(value), position
            )
            (sent if step == "send" else polled).append(record)
    return sent, polled


def _parse_steps(operation: Operation) -> Iterator[tuple[str, Any, int | None, Any]]:
    """Yield (`send` or `poll`, partition, offset if known, value) for each record of an operation."""
    is_ok = operation.outcome == "ok"
    for step, *operands in _list_steps(operation):
        if step == "send":
            if len(operands) != 2:
                raise _MalformedStepError('a send must be ["send", key, value]', (step, *operands))
            key, value = operands
            offset = None
            # Only a send that succeeded has [offset, value] in place of the plain value.
            if is_ok and _is_record(value):
                offset, value = value
            yield step, key, None if offset == NO_OFFSET else offset, value
        elif step == "poll" and is_ok and operands and (polled := operands[0]):
            by_key = polled.items() if isinstance(polled, Mapping) else [(operation.key, polled)]
            for key, pairs in by_key:
                if not isinstance(pairs, tuple | None) or not all(map(_is_record, pairs or ())):
                    expected = (
                        "poll must return a list of [offset, value], or a map of such lists by partition"
                    )
                    raise _MalformedStepError(expected, polled)
                yield from ((step, key, offset, value) for offset, value in pairs or ())


def _list_steps(operation: Operation) -> Any:
    """Return an operation as a list of steps in Jepsen's encoding, with its results if it succeeded.

    The first two cases are in that encoding already. The others convert dscheck's, here on the key k:

        poll() -> [[0, "a"]]           [["poll", [[0, "a"]]]]
        send("a") -> 0                 [["send", k, [0, "a"]]]
        send("a"), without an offset   [["send", k, "a"]]

    Any other function, such as `assign`, gives a step of its own name, which `_parse_steps` ignores.
    """
    is_ok = operation.outcome == "ok"
    if is_ok and are_steps(operation.result):
        return operation.result
    if are_steps(operation.argument):
        return operation.argument
    if operation.function == "poll":
        return (("poll", operation.result),)
    if operation.function == "send" and is_ok and type(operation.result) is int:
        return (("send", operation.key, (operation.result, operation.argument)),)
    return ((operation.function, operation.key, operation.argument),)


def _is_record(value: Any) -> bool:
    """Whether a value is [offset, value]; the offset may be nil."""
    return isinstance(value, tuple) and len(value) == 2 and (value[0] is None or is_number(value[0]))


def get_offset(record: LogRecord) -> int:
    """Return the offset of a record; -1 if it is unknown."""
    return -1 if record.offset is None else record.offset


def are_steps(value: Any) -> bool:
    """Whether a value is a list of steps in Jepsen's encoding."""
    return isinstance(value, tuple) and all(
        isinstance(step, tuple) and step and step[0] in STEPS for step in value
    )
