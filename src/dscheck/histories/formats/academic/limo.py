"""The call/return logs of one concurrent object, from Violin (Emmi and Enea) and LiMo (Abdulla et al. 2025).

    # @object atomic-queue
    [1] call enq(a)           process 1: enqueue(a)
    [1] return
    [2] call deq              process 2: dequeue() -> nil
    [2] return empty

The number in brackets is a thread, which becomes a process of the history. Lines are in real-time order. A
call without a return stays pending, even if its thread makes another call; the history's metadata counts such
calls in `hints["notes"]`. A line `crash` ends all threads and leaves their calls pending.

Conventions:
* enq, enqueue and a queue's add mean enqueue. deq, dequeue and a queue's remove mean dequeue.
* A stack's add and remove mean push and pop.
* A missing value and `empty` are nil. Integers are numbers, and other values are strings.
* The object is initially empty.
"""

import re
from pathlib import Path
from typing import IO, Any, Final

from dscheck.histories.formats.academic.reading import read_academic
from dscheck.histories.formats.academic.writing import unsupported_error
from dscheck.histories.history import FAIL, NEVER, History, Operation

NAME: Final = "limo"
SUMMARY: Final = "calls and returns of one object as text, as Violin and LiMo log them"
CHECKED: Final = True

_CALLS: Final = {
    "queue": {"enqueue": "enq", "dequeue": "deq", "peek": "peek"},
    "stack": {"push": "push", "pop": "pop", "peek": "peek"},
    "set": {"add": "add", "remove": "remove", "contains": "contains"},
}
"""For each data type, the format's name of each function."""
_TOKEN: Final = re.compile(r"(?!-?\d+$)[^\s()]+")
"""A string that is read back as that string: no integer, and without spaces or parentheses."""


def read(path: Path) -> History:
    return read_academic(NAME, [path])


def write(history: History, file: IO[str]) -> None:
    calls = _CALLS.get(history.hints.get("datatype", ""))
    if calls is None or not set(history.functions) <= calls.keys():
        raise unsupported_error(NAME, "anything but one queue, stack or set")
    if history.has_keys or not history.ordered_in_time or (history.outcome == FAIL).any():
        raise unsupported_error(NAME, "keys, failed operations, or operations without a real-time order")
    # Each line with its event position.
    lines: list[tuple[int, str]] = []
    for row in range(len(history)):
        operation = history.operation(row)
        if type(operation.process) is not int or operation.process < 0:
            raise unsupported_error(
                NAME, f"the process {operation.process!r}, which is not a non-negative integer"
            )
        argument = "" if operation.argument is None else f"({_format_token(operation.argument)})"
        lines.append((operation.invoked, f"[{operation.process}] call {calls[operation.function]}{argument}"))
        if history.returned[row] != NEVER:
            result = _format_result(operation)
            lines.append((int(history.returned[row]), f"[{operation.process}] return{result}"))
    file.write(f"# @object atomic-{history.hints['datatype']}\n")
    file.writelines(f"{text}\n" for _, text in sorted(lines))


def _format_result(operation: Operation) -> str:
    """Return the text after `return`.

    For the result nil, that is nothing after a call with an argument, such as `enq(a)`. After a call without
    one, such as `deq`, nil means that the object was empty.
    """
    if operation.result is not None:
        return f" {_format_token(operation.result)}"
    return "" if operation.argument is not None else " empty"


def _format_token(value: Any) -> str:
    """Format a value. Raises HistoryError if it would be read back as a different value."""
    if isinstance(value, bool) or type(value) is int:
        return str(value).lower()
    if (
        not isinstance(value, str)
        or not _TOKEN.fullmatch(value)
        or value.lower() in ("empty", "true", "false")
    ):
        raise unsupported_error(NAME, f"the value {str(value)[:40]!r}")
    return value
