"""PolyLin's format (Lee and Mathur 2025): a data type, then the method, value, start and end of each call.

    # queue
    enq 5 10 20         enqueue(5), from time 10 to 20
    deq 5 15 30         dequeue() -> 5
    deq -1 40 50        dequeue() -> nil

All operations are complete. The format has no processes, so each operation gets its own. The value -1 means
that the object was empty. For a set, the boolean result follows the value.

Conventions:
* enq and deq mean enqueue and dequeue, and a set's insert means add. A pqueue is a max-priority queue.
* As in PolyLin, an operation that ends at the instant at which another starts precedes it, except for sets.
* Times are nanoseconds.
"""

from pathlib import Path
from typing import IO, Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.formats.academic.reading import read_academic
from dscheck.histories.formats.academic.writing import unsupported_error
from dscheck.histories.history import OK, History

NAME: Final = "polylin"
SUMMARY: Final = "rows of method, value, start and end, as used by PolyLin"
CHECKED: Final = True

_METHODS: Final = {
    "queue": ("queue", {"enqueue": "enq", "dequeue": "deq", "peek": "peek"}),
    "stack": ("stack", {"push": "push", "pop": "pop", "peek": "peek"}),
    "priority-queue": ("pqueue", {"insert": "insert", "poll": "poll", "peek": "peek"}),
    "set": ("set", {"add": "insert", "remove": "remove", "contains": "contains"}),
    "deque": (
        "deque",
        {f"{verb}_{end}": f"{verb}_{end}" for verb in ("push", "pop", "peek") for end in ("front", "back")},
    ),
}
"""For each data type, the format's name for it, and its name for each function."""


def read(path: Path) -> History:
    return read_academic(NAME, [path])


def write(history: History, file: IO[str]) -> None:
    """Write successful operations on one object."""
    name, methods = _METHODS.get(history.hints.get("datatype", ""), ("", {}))
    if not name or not set(history.functions) <= methods.keys():
        raise unsupported_error(NAME, "anything but one queue, stack, priority queue, set or deque")
    if history.has_keys or not history.ordered_in_time or (history.outcome != OK).any():
        raise unsupported_error(
            NAME, "keys, failed or indeterminate operations, or operations without a real-time order"
        )
    starts, ends = _choose_times(history, closed=name == "set")
    rows = []
    for row in range(len(history)):
        operation = history.operation(row)
        # A row has one value: the argument, as of `enq`, or else the result, as of `deq`. Nil is written as
        # -1, so a real -1 cannot be written.
        recorded = operation.result if operation.argument is None else operation.argument
        value = -1 if recorded is None else recorded
        if type(value) is not int or recorded == -1:
            raise unsupported_error(
                NAME,
                f"the value {str(value)[:40]!r}: values must be integers other than -1",
                int(history.line[row]),
            )
        result = f" {int(operation.result is True)}" if name == "set" else ""
        rows.append(f"{methods[operation.function]} {value}{result} {starts[row]} {ends[row]}\n")
    file.write(f"# {name}\n")
    file.writelines(rows)


def _choose_times(history: History, *, closed: bool) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the times if this format would order them as the history does, and else the event positions.

    Times may tie, and the format then imposes its own order: an operation from 10 to 20 precedes one from 20
    to 30. But with `closed` intervals, as for sets, those two are concurrent. Times are also not used if one
    is negative, or if an operation has no duration.
    """
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None or int(starts.min(initial=0)) < 0:
        return history.invoked, history.returned
    times = np.concatenate([starts, ends])
    rank_at_equal_times = np.repeat(np.array([0, 1] if closed else [1, 0]), len(starts))
    order = np.lexsort((rank_at_equal_times, times))
    expected_order = np.argsort(np.concatenate([history.invoked, history.returned]), kind="stable")
    same = bool((order == expected_order).all()) and bool((starts < ends).all())
    return (starts, ends) if same else (history.invoked, history.returned)
