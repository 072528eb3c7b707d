"""Read JSON logs of services as tables: one object per row, on separate lines or in a list.

    {"client": "ann", "op": "put", "key": "x", "value": 1, "start_ms": 100, "end_ms": 120}
    {"client": "bob", "op": "get", "key": "x", "value": 1, "start_ms": 130, "end_ms": 135}

Each field is a column. dscheck's native format, Jepsen's and TimeKiller's are JSON objects too, so most of
this module decides which format a file has. It must leave these rows to the others:

    native       {"process": "ann", "f": "write", "argument": 1, "call": 1, "return": 2}
    Jepsen       {"process": 0, "type": "invoke", "f": "write", "value": 1}
    TimeKiller   an object with `sts`, `cts` and `ops`: a transaction's timestamps and operations
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import islice
from pathlib import Path
from typing import Final

from dscheck._engine import TableSplitter
from dscheck.histories.formats.columns.mapping import assign_roles, is_history, parse_mapping
from dscheck.histories.formats.columns.nested import flatten_columns
from dscheck.histories.formats.columns.reading import read_rows
from dscheck.histories.formats.json_names import NATIVE_FIELDS, scan_first_fields
from dscheck.histories.history import History
from dscheck.histories.normalize.report import Report
from dscheck.histories.sources.column import transpose
from dscheck.histories.sources.json_objects import Object, parse_first_objects, read_objects
from dscheck.histories.sources.rows import Rows, split_file
from dscheck.histories.sources.wrapped import unwrap_rows

NAME: Final = "json"
SUMMARY: Final = "JSON logs of services: one object per row; map fields with --columns"

_ROWS_TO_DETECT: Final = 16
_EVENTS: Final = {"invoke", "ok", "fail", "info", "begin", "end", "note"}
"""The values of the field `type` in the native and the Jepsen format."""
_NATIVE_FUNCTION_FIELDS: Final = ("f", "function", "type", "call")
"""The fields of the native format that `assign_roles` may take for the function."""
_NATIVE_TIMING_FIELDS: Final = {"type", "call", "return", "txn"}
"""A row of the native or the Jepsen format has at least one of these."""
_EVENT_FIELDS: Final = {*NATIVE_FIELDS, "type", "process", "f", "value", "time", "index", "final"}
"""All fields that a native or Jepsen row may have, besides extensions that begin with `x-`."""
_HISTORY_SCORE: Final = 97
"""The score of rows that have the roles of a history. It beats those of the other JSON formats of rows."""
_MISLEADING_SCORE: Final = 96
"""The score of rows that lack those roles, and that another JSON format would claim by mistake.

Only this reader lets the user name the roles, with `--columns`, so its error is the helpful one.
"""
_FALLBACK_SCORE: Final = 6
"""The score of arbitrary JSON objects. It beats the fallback scores of the other JSON formats."""


def recognises(head: bytes, path: Path) -> int:
    rows = list(islice(parse_first_objects(head), _ROWS_TO_DETECT))
    if not rows:  # the first row is longer than `head`
        rows = [dict.fromkeys(scan_first_fields(path))]
    if not any(rows):
        return 0
    if any(map(_is_other_format, rows)):
        return _FALLBACK_SCORE
    try:
        headers = [name for name, _ in flatten_columns(*transpose(rows))]
    except RecursionError:  # `read` reports this error
        return _FALLBACK_SCORE
    if is_history(headers, {}):
        return _HISTORY_SCORE
    return _MISLEADING_SCORE if _has_misleading_fields(rows) else _FALLBACK_SCORE


def _has_misleading_fields(rows: Sequence[Object]) -> bool:
    """Return whether rows have a field of the native or Jepsen format, but are evidently in neither.

    They may be in one if any `type` is an event, such as "invoke". Otherwise the evidence is a field that
    those formats do not have, or a `type` without a `process`. For example, `{"type": "put", "user": 1}` and
    `{"key": "x", "user": 1}` are misleading, but `{"user": 1}` is not, since no other format claims it.
    """
    if any(str(row.get("type")).lstrip(":") in _EVENTS for row in rows):
        return False
    names = {name for row in rows for name in row}
    has_foreign = any(name not in _EVENT_FIELDS and not name.startswith("x-") for name in names)
    if "type" in names:
        return has_foreign or "process" not in names
    return has_foreign and not names.isdisjoint(NATIVE_FIELDS)


def _is_other_format(row: Object) -> bool:
    """Return whether a row, even an incomplete one, is in the native, Jepsen or TimeKiller format."""
    # the header of a native file, or a transaction of TimeKiller
    if "dscheck" in row or {"sts", "cts", "ops"} <= row.keys():
        return True
    # A Jepsen row would have a `type`, and a native row with `call` has `argument` or `result`, not `value`.
    if "type" not in row and {"call", "value"} <= row.keys():
        return False
    # A `type` that is no event, as in {"type": "put"}, is the service's own. Jepsen may write `:invoke`.
    if "process" not in row and isinstance(row.get("type"), str) and row["type"].lstrip(":") not in _EVENTS:
        return False
    # Otherwise, read the row as a table. It is in another format only if its process and function, where it
    # has them, have that format's names, and it has one of that format's timing fields. So `client` or `op`
    # makes it a service's row.
    headers = list(row)
    roles = assign_roles(headers, {}).columns
    process_field, function_field = (
        headers[roles[role]] if role in roles else "" for role in ("process", "function")
    )
    if (
        process_field not in ("", "process")
        or function_field not in ("", *_NATIVE_FUNCTION_FIELDS)
        or not row.keys() & _NATIVE_TIMING_FIELDS
    ):
        return False
    # If `type` is the only candidate for the function, the row is a service's unless that value is an event.
    return function_field != "type" or str(row["type"]) in _EVENTS


def read(
    path: Path, *, columns: str | Mapping[str, str] | None = None, truncated: bool | None = None
) -> History:
    """If `truncated`, an incomplete last row is ignored."""
    return read_rows([load_rows(path, columns=columns, truncated=truncated)], NAME, columns)


def load_rows(
    path: Path, *, columns: str | Mapping[str, str] | None = None, truncated: bool | None = None
) -> Rows:
    """Return the cells of the file, or of the one list of operations in it."""
    split = split_file(path, TableSplitter.for_json())
    # the engine splits well-formed files quickly; Python reads the others, and reports their errors
    if split is None:
        objects, lines, is_truncated = read_objects(path, truncated=bool(truncated))
        rows = Rows(*transpose(objects), lines, Report(path), truncated_rows=int(is_truncated))
    else:
        rows = Rows(split.names, split.columns, split.lines, Report(path))
    # The file may be one object that holds the rows, as in {"operations": [...]}.
    return unwrap_rows(rows, parse_mapping(columns))
