"""Recognise the format of a history, without importing its reader.

Each function scores a file by `head`, its first 64 KiB. 0 is no match, 1 a table whose columns the user would
have to name, and 100 a certain match. The format with the highest score reads the file.
"""

import re
import struct
from collections.abc import Sequence
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Final

from dscheck.common.lazy import LazyModule
from dscheck.histories.column_roles import assign_roles, is_history
from dscheck.histories.formats.json_names import NATIVE_FIELDS, scan_fields, scan_first_fields
from dscheck.histories.normalize.archives import ZIP_MAGIC, is_workbook
from dscheck.histories.normalize.text import is_binary
from dscheck.histories.sources.json_objects import Object, parse_first_objects
from dscheck.histories.sources.magic_numbers import PARQUET_MAGIC, is_duckdb, is_sqlite
from dscheck.histories.sources.table_header import find_header

if TYPE_CHECKING:
    from dscheck.histories.sources import column, nested
else:
    nested = LazyModule("dscheck.histories.sources.nested")
    column = LazyModule("dscheck.histories.sources.column")

_JEPSEN_FIELDS: Final = {"index", "op-index", "link"}
_STARTS_WITH_COMPLETION: Final = re.compile(rb'\s*+[^\n]*"type"\s*:\s*"(ok|fail)"')
"""A native file never starts with a completion. A Jepsen history of transactions may have only those."""
_DECISIVE_FIELDS: Final = NATIVE_FIELDS - {"key", "event"}
"""The fields that identify the format in later objects too. `NATIVE_FIELDS` are those that Jepsen's lacks.

Later objects are examined because the first may be a system event, such as a fault, and not an operation.
"""


def score_native(head: bytes, path: Path) -> int:
    """Score the file by the field names of its first objects.

        100   it has a header, whose field is `dscheck`
         90   it has another field that only this format has
         60   events with a `type`, and no sign of Jepsen
         40   events with a `type`, and a sign of Jepsen
          5   other objects, one on each line
          0   no objects, or objects that are in one list or span several lines

    Events with only `type`, `f`, `value` and `process` are also valid in Jepsen's JSON format, which scores
    them 50. The scores 40 and 60 decide between the two.
    """
    seen = set[str]()
    is_multiline = False
    for name in scan_fields(path):
        if name.in_list:
            return 0
        if name.text in (NATIVE_FIELDS if name.operation == 1 else _DECISIVE_FIELDS):
            return 100 if name.text == "dscheck" else 90
        seen.add(name.text)
        is_multiline |= name.is_multiline
    if not seen or is_multiline:
        return 0
    if "type" not in seen:
        return 5
    looks_like_jepsen = seen & _JEPSEN_FIELDS or "process" not in seen or _STARTS_WITH_COMPLETION.match(head)
    return 40 if looks_like_jepsen else 60


_EDN_COMMENTS: Final = re.compile(rb"\A(?:\s|,|;[^\n]*\n)*+")
_EDN_OPENING: Final = re.compile(rb"[\[(]?(?:\s|,|;[^\n]*\n)*(?:#[\w.:/-]+\s*|\^)?\{\s*:")
"""The start of a map with keywords, perhaps inside a list and after a tag such as `#jepsen.history.Op`."""


def score_jepsen_edn(head: bytes, path: Path) -> int:
    start = _EDN_COMMENTS.sub(b"", head)
    if not _EDN_OPENING.match(start):
        return 0
    return 95 if re.search(rb":type\s+:(invoke|ok|info|fail)", start) else 20


ELLE_TRANSACTION: Final = re.compile(rb"^[ \t>]*+T\d++ = (?:#[\w.]++)?\{", re.MULTILINE)
"""The beginning of a transaction in a cycle that Elle prints, perhaps in a quotation."""


def score_jepsen_cycles(head: bytes, path: Path) -> int:
    """A log of Jepsen may have cycles too, after the events that are its history."""
    if not ELLE_TRANSACTION.search(head) or score_jepsen_edn(head, path) or score_jepsen_log(head, path):
        return 0
    return 0 if re.search(rb":type\s++:invoke", head) else 95


def score_jepsen_json(head: bytes, path: Path) -> int:
    for name in scan_fields(path):
        if name.operation > 1 or name.text in NATIVE_FIELDS:
            break
        if name.text == "type":
            return 95 if name.in_list else 50  # without a list, it may also be the native format
    return 3 if re.match(rb"\s*(\[\s*)?\{", head) else 0


JEPSEN_ETCD_LINE: Final = re.compile(rb"^[^\S\n]*+[^\s{\[(].*jepsen\.util - ", re.MULTILINE)
"""A line of an etcd log, unless it is quoted inside an operation of another format."""
_JEPSEN_EVENT: Final = re.compile(
    rb"^([^\s{\[(].*\bjepsen\.(?:util|print):?\s+)?(\d+|:\w+)\s+:(invoke|ok|fail|info)\s+:", re.MULTILINE
)
"""A line with a process, a type and a function, with or without the prefix of a logger."""
_JEPSEN_LOG: Final = re.compile(rb"^[^\s{\[(](?>.*?\b(INFO|WARN)\b).*\bjepsen[. ]", re.MULTILINE)
"""Matches a log whose first operation comes after the bytes that are examined."""


def score_jepsen_log(head: bytes, path: Path) -> int:
    if JEPSEN_ETCD_LINE.search(head) or _JEPSEN_EVENT.search(head):
        return 95
    return 50 if _JEPSEN_LOG.search(head) else 0


_ETCD_FIELDS: Final = {"ClientId", "Input", "Call", "Return"}
_ETCD_OPERATION: Final = re.compile(rb'\s*\{\s*"ClientId":\s*\d+,\s*"Input":\s*\{\s*"Type":')
"""Recognises a first operation that cannot be parsed, because it extends beyond the head of its file."""
_ETCD_WATCH: Final = re.compile(rb'\s*\{\s*"Request":\s*\{[^{}]*"WithProgressNotify"')


def score_etcd(head: bytes, path: Path) -> int:
    first = next(parse_first_objects(head), {})
    request = first["Input"] if isinstance(first.get("Input"), dict) else {}
    has_fields = first.keys() >= _ETCD_FIELDS and "Type" in request
    # Other users of Porcupine have a `Type` too, but etcd's requests have their key in a part of their own.
    if has_fields and request.keys() & {"Key", "Value"}:
        return 0
    return 98 if has_fields or (not first and _ETCD_OPERATION.match(head)) or _ETCD_WATCH.match(head) else 0


_DBCOP_HEAD: Final = struct.Struct("<5QQ")
"""The five integers of the header, and the length of its first string."""


def score_dbcop(head: bytes, path: Path) -> int:
    """Test the shape of the header, since the format has no magic number.

    It has five integers, and then three short printable strings (a description, the start time and the end
    time). The number of sessions must follow.
    """
    if len(head) < _DBCOP_HEAD.size:
        return 0
    offset = _DBCOP_HEAD.size - 8  # at the length of the first string
    for _ in range(3):
        length = int.from_bytes(head[offset : offset + 8], "little")
        text = head[offset + 8 : offset + 8 + length]
        offset += 8 + length
        if length > 4096 or len(text) < length or not _is_text(text):
            return 0
    return 95 if len(head) >= offset + 8 else 0


def _is_text(text: bytes) -> bool:
    try:
        return text.decode("utf-8").isprintable()
    except UnicodeDecodeError:
        return False


_WORDS_PER_RECORD: Final = {ord("S"): 1, ord("C"): 1, ord("A"): 1, ord("W"): 3, ord("R"): 4}
_RECORDS_TO_DETECT: Final = 20


def score_cobra(head: bytes, path: Path) -> int:
    # a transaction id has a very small byte somewhere, unlike text that begins with S
    if head[:1] != b"S" or not any(byte < 9 for byte in head[1:9]):
        return 0
    offset, records = 0, 0
    while records < _RECORDS_TO_DETECT and offset < len(head) and head[offset] in _WORDS_PER_RECORD:
        offset += 1 + 8 * _WORDS_PER_RECORD[head[offset]]
        records += 1
    if records == _RECORDS_TO_DETECT or offset >= len(head):
        return 95
    return 70 if records > 1 else 0


_PLUME_EVENT: Final = re.compile(rb"\s*[rw]\(\d+,\s*-?\d+,\s*-?\d+,\s*-?\d+\)\s*(?:\n|$)")


def score_plume(head: bytes, path: Path) -> int:
    return 95 if _PLUME_EVENT.match(head) else 0


_AWDIT_START: Final = re.compile(rb"\s*(?:[-=]+[^\S\n]*\n\s*)*+[rw][ \t]+\d+[ \t]+-?\d+\s*(?:\n|$)")
"""Matches the start of a file: any separator lines, and then one event."""


def score_awdit(head: bytes, path: Path) -> int:
    return 90 if _AWDIT_START.match(head) else 0


_LIMO_OBJECT: Final = re.compile(rb"^#\s*@object\s", re.MULTILINE)
_LIMO_CALL: Final = re.compile(rb"^[^\S\n]*+\[\d+\]\s*call\s", re.MULTILINE)


def score_limo(head: bytes, path: Path) -> int:
    if _LIMO_OBJECT.search(head):
        return 95
    return 60 if _LIMO_CALL.search(head) else 0


_POLYLIN_HEADER: Final = re.compile(rb"\s*#\s*(queue|stack|pqueue|set|deque)[ \t\r]*(\n|$)")


def score_polylin(head: bytes, path: Path) -> int:
    return 95 if _POLYLIN_HEADER.match(head) else 0


LINCHECK_TITLE: Final = re.compile(r"= Invalid execution results:? =")
LINCHECK_PREFIX: Final = r"(?:\d{4}-\d\d-\d\dT[\d:.]+Z|>|\[(?:INFO|ERROR)\])"
"""What a CI service, a quotation or Maven puts before each line."""
_LINCHECK_TABLE: Final = re.compile(
    rf"^{LINCHECK_PREFIX}?[ \t]*(Parallel part:|Execution results \(|\|\s+Thread 1\s+\|)".encode(),
    re.MULTILINE,
)


def score_lincheck(head: bytes, path: Path) -> int:
    if head.lstrip().startswith((b"{", b"[{")) or not _LINCHECK_TABLE.search(head):
        return 0
    return 95 if LINCHECK_TITLE.search(head.decode(errors="ignore")) else 50


_TIMEKILLER_FIELDS: Final = (b'"sts"', b'"cts"', b'"ops"')


def score_timekiller(head: bytes, path: Path) -> int:
    if not re.match(rb"\s*\[\s*\{", head):
        return 0
    return 95 if all(name in head for name in _TIMEKILLER_FIELDS) else 0


def score_csv(head: bytes, path: Path) -> int:
    """Score the file high if its headers are those of a history, and else by its suffix."""
    header = None if is_binary(head) else find_header(head.decode(errors="ignore").split("\n"), {})
    if header is None:
        return 0
    if header.is_certain:
        return 60
    return 10 if path.suffix.lower() in (".csv", ".tsv") else 1


PORCUPINE_OPERATION: Final = {"Input", "Call", "Output", "Return"}
PORCUPINE_EVENT: Final = {"Kind", "Value", "Id"}
"""The fields of Porcupine's two structs. Early versions lack `ClientId`."""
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

Only the reader of tables lets the user name the roles, with `--columns`, so its error is the helpful one.
"""
_FALLBACK_SCORE: Final = 6
"""The score of arbitrary JSON objects. It beats the fallback scores of the other JSON formats."""


def score_json_rows(head: bytes, path: Path) -> int:
    """Score the file as the JSON log of a service.

    These rows are JSON objects too, but are left to their own formats:

        native       {"process": "ann", "f": "write", "argument": 1, "call": 1, "return": 2}
        Jepsen       {"process": 0, "type": "invoke", "f": "write", "value": 1}
        TimeKiller   an object with `sts`, `cts` and `ops`: a transaction's timestamps and operations
    """
    rows = list(islice(parse_first_objects(head), _ROWS_TO_DETECT))
    if not rows:  # the first row is longer than `head`
        rows = [dict.fromkeys(scan_first_fields(path))]
    if not any(rows):
        return 0
    if rows[0].keys() >= PORCUPINE_OPERATION or rows[0].keys() >= PORCUPINE_EVENT:
        return _HISTORY_SCORE
    if any(map(_is_other_format, rows)):
        return _FALLBACK_SCORE
    try:
        headers = [name for name, _ in nested.flatten_columns(*column.transpose(rows))]
    except RecursionError:  # the reader reports this error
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


CONSOLE_SPAN_FIELDS: Final = {"context", "start_time", "attributes"}
"""The fields that identify a span printed by a console exporter."""


def score_spans(head: bytes, path: Path) -> int:
    fields = set()
    for name in scan_first_fields(path):
        fields.add(name)
        if name in ("resourceSpans", "resource_spans") or fields >= CONSOLE_SPAN_FIELDS:
            return 98
    return 0


def score_workbook(head: bytes, path: Path) -> int:
    return 95 if head.startswith(ZIP_MAGIC) and is_workbook(path) else 0


def score_parquet(head: bytes, path: Path) -> int:
    return 95 if head.startswith(PARQUET_MAGIC) else 0


def score_sqlite(head: bytes, path: Path) -> int:
    return 95 if is_sqlite(head) else 0


def score_duckdb(head: bytes, path: Path) -> int:
    return 95 if is_duckdb(head) else 0
