"""The native format: one JSON object per line. docs/reference/history-format.md defines it.

A line is either a whole operation:

    {"process": "ann", "f": "write", "key": "x", "argument": 5, "call": 10, "return": 20}

or, in a file of events, its invocation or its completion:

    {"type": "invoke", "process": "ann", "f": "write", "key": "x", "argument": 5}
    {"type": "ok", "process": "ann"}

Both are `write(5)` on key x by ann. The engine parses these lines, and this module builds the history.

    header     parses the optional first line, which has metadata
    merging    joins the files of several recorders
    writing    writes the format
    settling   stores the alternative readings that change when operations completed
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess, Omission
from dscheck.histories.accounting import count_omission, name_omission, with_account
from dscheck.histories.alternatives import with_alternatives
from dscheck.histories.encoding import format_json, from_json
from dscheck.histories.errors import ErrorKind, HistoryError
from dscheck.histories.faults import pair_marked_faults
from dscheck.histories.formats.engine_columns import (
    Columns,
    Parse,
    build_history,
    extract_notes,
    extract_values,
    parse_file,
    read_in_any_unit,
)
from dscheck.histories.formats.native.header import (
    REMARKS_HINT,
    list_unused_hints,
    parse_stored_account,
    parse_stored_alternatives,
    parse_stored_doubts,
    read_header,
)
from dscheck.histories.formats.native.merging import merge_histories
from dscheck.histories.formats.native.settling import SETTLING_HINT, restore_settling
from dscheck.histories.formats.native.writing import ALTERNATIVES_HINT, DOUBTS_HINT, TOP_LEVEL_HINTS, write
from dscheck.histories.history import PARTIAL, History
from dscheck.histories.stored_readings import restore_alternatives, restore_doubts
from dscheck.histories.values import ATOM, BOOL, BYTES, COMPOUND, NIL
from dscheck.histories.watched_calls import FIELD, CallScanner, with_watched

NAME: Final = "jsonl"
SUMMARY: Final = "dscheck's own: one JSON object per line, for each event or each operation"
CHECKED: Final = True
_WRITE_ERROR: Final = "the recorder stopped after a write error"


def read(
    path: Path, parse: Parse = parse_file, *, order: str | None = None, truncated: bool | None = None
) -> History:
    """Read a file.

    Args:
        parse: the function that has the engine parse the file into columns.
        order: "line" orders events by line and ignores their times; "time" orders them by time. By default
            ("checked") they are ordered by line, and times that contradict that order are an error.
        truncated: ignore an incomplete last line, as a killed recorder leaves it. By default that line is an
            error, unless the header marks the file as truncated.

    Raises:
        HistoryError: the file is malformed.
    """
    return read_in_any_unit(partial(_read_file, path, order, truncated), parse)


def _read_file(path: Path, order: str | None, truncated: bool | None, parse: Parse) -> History:
    header = read_header(path)
    order = order or header.get("order") or "checked"
    if order not in ("checked", "line", "time"):
        raise HistoryError(f"unknown order {order!r}", file=path, fix="use line or time")
    ends_early = header.get("incomplete", False)  # the recorder could not write everything
    if truncated is None:
        truncated = ends_early or bool(header.get("truncated"))
    # The engine skips FIELD, which has the details of watched calls, and the scanner collects it.
    scanner = CallScanner() if FIELD in header else None
    columns = _parse_columns(
        path,
        partial(parse, scanner=scanner),
        order,
        strict=True,  # refuse unknown fields
        exact=bool(header.get("exact")),  # take values literally, and never a list as a set
        truncated=truncated,
    )
    if scanner:  # the scanner has used FIELD, so it must not be reported among the skipped fields
        unused, *counts = columns["skipped"]
        columns = {**columns, "skipped": ([name for name in unused if name != FIELD], *counts)}
    values = extract_values(columns)
    hints: dict[str, Any] = {name: from_json(header[name]) for name in TOP_LEVEL_HINTS if name in header}
    hints |= from_json(header.get("hints", {}))
    # A converted file stores the original's account and alternative readings among its hints.
    hints.pop("account", None)
    alternatives = parse_stored_alternatives(hints.pop(ALTERNATIVES_HINT, ()), path)
    doubts = parse_stored_doubts(hints.pop(DOUBTS_HINT, None), path)
    settling = hints.pop(SETTLING_HINT, ())
    remarks = hints.pop(REMARKS_HINT, ())
    if columns["is_set"]:
        hints.setdefault("datatype", "set")
    history = build_history(
        columns,
        path=path,
        format=NAME,
        hints=hints,
        events=pair_marked_faults(extract_notes(columns, values)),
        values=values,
        ordered_in_time=header.get("ordered_in_time", True),
    )
    history = replace(history, account=parse_stored_account(header, path) + history.account)
    history = with_alternatives(
        history,
        *restore_alternatives(alternatives, history),
        *restore_doubts(doubts, history),
        *restore_settling(settling, history, path),
    )
    history = with_watched(history, scanner.select(history.line) if scanner else {})
    # `ends_in_line` means that the last line is incomplete. If the file `ends_early`, more is missing.
    is_cut = truncated and not ends_early and columns["ends_in_line"]
    cut = count_omission(
        int(is_cut), "line", "the last one is incomplete: the recorder was killed", name="incomplete-line"
    )
    # The hint `incomplete` already keeps every level from holding.
    rest = Omission("the rest of the run", int(ends_early), _WRITE_ERROR, ignored=True)
    history = with_account(
        history,
        left_out=[cut, rest, name_omission("hint", list_unused_hints(header))],
        assumptions=map(str, remarks if isinstance(remarks, tuple) else [remarks]),
    )
    _check_processes(history, columns)
    if "clock" not in header and (unit := _guess_time_unit(history)):
        history.hints["looks_like"] = unit  # for a caveat that the times may not be nanoseconds
    return history


def read_many(paths: Sequence[Path], *, order: str | None = None, truncated: bool | None = None) -> History:
    """Merge several files into one history. Their times are comparable if all headers name the same clock.

    Files without headers are assumed to share a clock, unless `order="line"`. Pass `order="time"` to compare
    the times regardless of the headers.
    """
    headers = [read_header(path) for path in paths]
    clocks = {header.get("clock") for header in headers}
    is_assumed = order is None and not any(headers)
    one_clock = order == "time" or is_assumed or (len(clocks) == 1 and None not in clocks)

    def merge(parse: Parse) -> History:
        parts = [_read_file(path, order, truncated, parse) for path in paths]
        return merge_histories(parts, one_clock=one_clock, paths=paths)

    history = read_in_any_unit(merge, parse_file)
    if is_assumed:
        history = with_account(history, guesses=[Guess("clock", "the same in all files", "--order")])
    if any(header.get("truncated") or header.get("incomplete") for header in headers):
        reason = "a recorder was killed or is still running, so others may have observed them"
        unrecorded = Omission("unrecorded operations", 1, reason, name="unfinished-recorder")
        history.hints[PARTIAL] = True
        history = with_account(history, left_out=[unrecorded])
    return history


def _parse_columns(path: Path, parse: Parse, order: str, **format_options: bool) -> Columns:
    """Parse the file. An error suggests another `order` only if that could help.

    If times contradict the order of the lines, the file is parsed again, to look for a problem that the
    option would not solve.
    """
    try:
        return parse(path, "json-lines", order=order, **format_options)
    except HistoryError as error:
        if error.kind is ErrorKind.TIME_ORDER:
            _check_process_times(path, **format_options)
        raise


def _check_process_times(path: Path, **format_options: bool) -> None:
    """Raise HistoryError if times run backwards within one process, which no `order` can fix."""
    try:
        parse_file(path, "json-lines", None, order="line", **format_options)
    except HistoryError as error:
        if error.kind is ErrorKind.PROCESS_TIME_ORDER:
            raise error from None


def _guess_time_unit(history: History) -> str | None:
    """Return the unit in which the times look like Unix timestamps, unless that is nanoseconds."""
    if history.invoke_time is None:
        return None
    digits, most_digits = (len(str(time)) for time in (history.invoke_time.min(), history.invoke_time.max()))
    return {10: "s", 13: "ms", 16: "us"}.get(digits) if digits == most_digits else None


def _check_processes(history: History, columns: Columns) -> None:
    process = history.process
    kinds = np.frombuffer(columns["atom_kinds"], np.uint8)
    is_invalid = (process == NIL) | ((process >= COMPOUND) & (process < ATOM))
    if (invalid_atoms := np.flatnonzero((kinds == BOOL) | (kinds == BYTES))).size:
        is_invalid |= np.isin(process, invalid_atoms + ATOM)
    if is_invalid.any():
        row = int(is_invalid.argmax())
        name = format_json(history.values.value(int(process[row])))
        problem = f"a process must be a number or a string, not {name:.40}"
        raise HistoryError(problem, file=history.name, line=int(history.line[row]))


__all__ = ["CHECKED", "NAME", "SUMMARY", "read", "read_many", "write"]
