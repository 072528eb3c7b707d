"""Write a history in the native format, so that reading it back gives the same columns.

If the times determine the order of all events, each operation gets one line:

    {"dscheck": 1, "exact": true, "order": "line"}
    {"process": "ann", "f": "write", "argument": 5, "call": 10, "return": 20}

Otherwise each invocation, completion and fault gets its own line, and `"order": "line"` says that these are
in the order of the events. `exact` makes the reader take the results literally. Without it, the reader clears
a result that only repeats its argument, as in `write(5) -> 5`.
"""

import json
from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import IO, Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.stored import HISTORY
from dscheck.histories.building import positions
from dscheck.histories.encoding import format_json, to_json
from dscheck.histories.formats.log_entries import BEGIN, END, INVOKE, iter_log_entries
from dscheck.histories.formats.native.settling import SETTLING_HINT, export_settling
from dscheck.histories.function_table import FUNCTION_TABLE
from dscheck.histories.history import (
    FROM_JEPSEN,
    FROM_LINCHECK,
    INFO,
    MICRO_KINDS,
    NEVER,
    OK,
    OUTCOMES,
    Event,
    History,
)
from dscheck.histories.not_found import ERROR, RAISED, mark_not_found, without_not_found
from dscheck.histories.stored_readings import Lines, export_alternatives, export_doubts, restore_doubts
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import FIELD

VERSION: Final = HISTORY.version
TOP_LEVEL_HINTS: Final = ("datatype", "initial", "incomplete")
"""The history's hints (its metadata) that are fields of the header, rather than entries of `hints`."""
ALTERNATIVES_HINT: Final = "suspects"
"""The alternative readings that may explain a violation. A stored key; do not rename."""
DOUBTS_HINT: Final = "readings"
"""The alternative readings that may reveal a violation, with their doubts. A stored key; do not rename."""
_FIRST_LINE: Final = 2
"""The line after the header."""


def write(history: History, file: IO[str]) -> None:
    header = _build_header(history)
    # `echoed` marks the echoes that were cleared when the history was read. The format has no field for that
    # mask. So the echoes are written again, provided that the reader would then find exactly the same ones.
    if history.echoed is not None:
        recorded = replace(history, result=np.where(history.echoed, history.argument, history.result))
        if np.array_equal(history.echoed, _mark_echoes(recorded)):
            del header["exact"]  # so the reader clears these results again, and marks them
            history = recorded
    file.write(format_json(header) + "\n")
    lines = _iter_operation_lines(history) if _is_ordered_by_times(history) else _iter_event_lines(history)
    for line in lines:
        file.write(json.dumps(line, ensure_ascii=False, allow_nan=False) + "\n")


def _mark_echoes(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the results that a reader clears, unless the file is exact."""
    booleans = [history.values.code(False), history.values.code(True)]
    echoes = history.calls(*FUNCTION_TABLE.echoing) & ~np.isin(history.result, [NIL, *booleans])
    echoes &= history.result == history.argument
    return echoes


def _build_header(history: History) -> dict[str, Any]:
    header: dict[str, Any] = {"dscheck": VERSION, "exact": True, "order": "line"}
    if not history.ordered_in_time:
        header["ordered_in_time"] = False
    header |= {name: history.hints[name] for name in TOP_LEVEL_HINTS if name in history.hints}
    others = {name: value for name, value in history.hints.items() if name not in TOP_LEVEL_HINTS}
    if history.is_from_jepsen:
        others[FROM_JEPSEN] = True
    if history.is_from_lincheck:
        others[FROM_LINCHECK] = True
    history = without_not_found(history)  # the reader derives that reading again from the errors of the reads
    # A conversion must not change the verdict. Doubts block "holds", unless they are accepted.
    if history.account.doubts or history.account.accepted or history.account.allow_vacuous:
        others["account"] = replace(history.account, guesses=()).to_json()
    if history.alternatives:
        lines = _number_lines(history)
        doubts = export_doubts(history, lines)
        stored = {
            ALTERNATIVES_HINT: export_alternatives(history, lines),
            DOUBTS_HINT: doubts,
            SETTLING_HINT: export_settling(history, lines, restore_doubts(doubts, history)),
        }
        others |= {name: hint for name, hint in stored.items() if hint}
    if others:
        header["hints"] = others
    if history.watched is not None:
        header[FIELD] = 1  # the reader accepts the field in an operation only if the header has it too
    return header


def _number_lines(history: History) -> Lines:
    """Return the line on which each operation will be invoked. The stored alternatives refer to these."""
    lines = np.arange(len(history), dtype=np.int64)
    if not _is_ordered_by_times(history):
        for index, (phase, row, _) in enumerate(iter_log_entries(history)):
            if phase == INVOKE:
                lines[row] = index
    return lines + _FIRST_LINE


def _is_ordered_by_times(history: History) -> bool:
    """Return whether the times alone determine the order of events.

    Faults have no times, so they rule it out.
    """
    if history.invoke_time is None or history.return_time is None or history.events:
        return False
    invoked, returned = positions(history.invoke_time, history.return_time)
    return bool(np.array_equal(invoked, history.invoked) and np.array_equal(returned, history.returned))


def _iter_operation_lines(history: History) -> Iterable[dict[str, Any]]:
    assert history.invoke_time is not None
    assert history.return_time is not None
    encode, not_found = _make_encoder(history), mark_not_found(history)
    for row in range(len(history)):
        line = {"process": encode(history.process[row]), "f": history.functions[history.function[row]]}
        line |= _encode_invocation(history, row, encode)
        if history.result[row] != NIL:
            line["result"] = encode(history.result[row])
        line["call"] = int(history.invoke_time[row])
        if history.return_time[row] != NEVER:
            line["return"] = int(history.return_time[row])
        # Without a `type`, a line with a `return` is read as OK, and one without it as INFO.
        if history.outcome[row] not in (OK, INFO):
            line["type"] = OUTCOMES[history.outcome[row]]
        if not_found[row]:
            line["error"] = ERROR
        yield line | _encode_stamps(history, row) | _encode_raised(history, row)


def _iter_event_lines(history: History) -> Iterable[dict[str, Any]]:
    encode, not_found = _make_encoder(history), mark_not_found(history)
    for phase, row, time in iter_log_entries(history):
        # For a fault, `row` is an index into `history.events`.
        if phase in (BEGIN, END):
            yield _encode_fault(phase, history.events[row])
            continue
        line: dict[str, Any] = {"type": phase, "process": encode(history.process[row])}
        if phase == INVOKE:
            line["f"] = history.functions[history.function[row]]
            line |= _encode_invocation(history, row, encode) | _encode_stamps(history, row)
        elif history.outcome[row] == OK and _encode_micro(history, row, encode) is not None:
            line["txn"] = _encode_micro(history, row, encode)
        elif history.result[row] != NIL:
            line["result"] = encode(history.result[row])
        elif not_found[row]:
            line["error"] = ERROR
        if phase != INVOKE:
            line |= _encode_raised(history, row)
        if time is not None:
            line["time"] = time
        yield line


def _encode_fault(phase: str, event: Event) -> dict[str, Any]:
    line = {"type": phase, "event": event.name}
    return line | {"detail": event.detail} if event.detail and phase == BEGIN else line


def _make_encoder(history: History) -> Callable[[Any], Any]:
    value = history.values.value
    return lambda code: to_json(value(int(code)))


def _encode_invocation(history: History, row: int, encode: Callable[[Any], Any]) -> dict[str, Any]:
    line = {"key": encode(history.key[row])} if history.key[row] != NIL else {}
    if (micro := _encode_micro(history, row, encode)) is not None:
        line["txn"] = micro
    elif history.argument[row] != NIL:
        line["argument"] = encode(history.argument[row])
    if history.final is not None and history.final[row]:
        line["final"] = True
    if history.watched is not None and history.watched[row] and (details := history.watched[row].to_json()):
        line[FIELD] = details
    return line


def _encode_raised(history: History, row: int) -> dict[str, str]:
    call = None if history.watched is None else history.watched[row]
    return {"error": RAISED + call.error} if call and call.error else {}


def _encode_micro(history: History, row: int, encode: Callable[[Any], Any]) -> list[Any] | None:
    """Return the micro-operations of a row, or None if it is not a transaction."""
    micro = history.micro
    if micro is None or micro.offsets[row] == micro.offsets[row + 1]:
        return None
    steps = range(micro.offsets[row], micro.offsets[row + 1])
    return [
        [MICRO_KINDS[micro.kind[step]], encode(micro.key[step]), encode(micro.value[step])] for step in steps
    ]


def _encode_stamps(history: History, row: int) -> dict[str, Any]:
    columns = {"begin_stamp": history.begin_stamp, "commit_stamp": history.commit_stamp}
    return {
        name: int(column[row])
        for name, column in columns.items()
        if column is not None and column[row] != NEVER
    }
