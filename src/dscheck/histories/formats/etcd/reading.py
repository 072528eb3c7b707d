"""The reports of etcd's robustness tests: `client-N/operations.json` and `client-N/watch.json`.

    {"ClientId": 1, "Call": 10, "Return": 20,
     "Input": {"Type": "range", "Range": {"Start": "a"}},
     "Output": {"Range": {"KVs": [{"Key": "a", "Value": {"Value": "1"}, "ModRevision": 2}]}, "Revision": 3}}

becomes `get(a) -> "1"` by process 1, from time 10 to 20. A watch has a Request and Responses instead. All
clients share a clock. As in etcd's own model, a request that returned an error is indeterminate, and leases
do not expire.

The reader makes two histories. The one that it returns has only plain reads and writes, if the calls allow
that. Its field `versioned` builds the complete one, of the data type `versioned-kv`, in which that result is
`{"value": "1", "version": 2, "revision": 3}`.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import count
from pathlib import Path
from typing import Final

from dscheck.common.account import Omission
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.detection import score_etcd
from dscheck.histories.formats.etcd.calls import Call, parse_operation, parse_watch
from dscheck.histories.formats.etcd.missing_clients import list_missing_clients
from dscheck.histories.formats.etcd.values_only import build_values_only
from dscheck.histories.history import INFO, OK, Alternative, History
from dscheck.histories.sources.files import read_head, read_text
from dscheck.histories.sources.json_objects import Objects, read_objects
from dscheck.histories.sources.locations import (
    find_common_folder,
    get_line_offset,
    unpack_lines,
)
from dscheck.histories.validation import validate

NAME: Final = "etcd"
SUMMARY: Final = "a report of etcd's robustness tests: operations.json and watch.json of each client"

_FIXES: Final = {
    "operation": "each operation needs ClientId, Input, Call, Output and Return",
    "watch": "each watch needs a Request with a Key, and Responses with a Time",
}
_CLIENT_FILE: Final = re.compile(r"client-\d+/(operations|watch)\.json(\.(gz|xz|bz2|zst))?")
_RESPONSE_START: Final = "    {"
"""The first line of each response in a `watch.json` that etcd has indented."""


def select_report_files(paths: Sequence[Path]) -> list[Path]:
    """Return the clients' files among those of a folder; none if it is no report. Raises HistoryError."""
    files = [path for path in paths if _CLIENT_FILE.fullmatch(f"{path.parent.name}/{path.name}")]
    if not any(score_etcd(read_head(path), path) for path in files):
        return []
    first, *others = sorted({path.absolute().parent.parent for path in files})
    if others:
        raise HistoryError(f"{first} and {others[0]} are separate runs", fix="check one at a time")
    return files


def read(path: Path) -> History:
    return read_many([path])


def read_many(paths: Sequence[Path]) -> History:
    is_split, watch_numbers = len(paths) > 1, count(1)
    name = find_common_folder(paths).name if is_split else paths[0].name
    records = [
        call
        for number, path in enumerate(paths)
        for call in _iter_calls(path, get_line_offset(number) if is_split else 0, watch_numbers)
    ]
    calls = [call for call in records if call is not None]
    if all(call.request.function == "watch" for call in calls):
        raise HistoryError("no operation accesses a key", fix="give the folder of the whole report")
    alternatives = list_missing_clients(paths, calls)
    skipped = count_omission(len(records) - len(calls), "request", "with no effect on keys", ignored=True)
    files = [path.absolute() for path in paths]
    versioned = partial(_build_versioned, name, calls, files, alternatives)
    if (plain := build_values_only(Builder(name, NAME), calls)) is None:
        history = versioned()
    else:
        history = replace(_locate(plain, files), alternatives=alternatives, versioned=versioned)
    return with_account(history, left_out=[skipped])


def _locate(history: History, files: Sequence[Path]) -> History:
    """Decode the file of each operation from its line number, if there are several files."""
    return unpack_lines(history, files) if len(files) > 1 else history


def _iter_calls(path: Path, line_offset: int, watch_numbers: Iterator[int]) -> Iterator[Call | None]:
    try:
        records = read_objects(path)
    except HistoryError as error:
        raise error.with_file(path) from error.__cause__
    response_lines = _iter_response_lines(path, records)
    for record, line in zip(records.objects, records.lines, strict=True):
        kind = "watch" if "Request" in record else "operation"
        try:
            if kind == "watch":
                lines = [line_offset + next(response_lines, line) for _ in record.get("Responses") or ()]
                yield from parse_watch(record, f"watcher {next(watch_numbers)}", lines)
            else:
                yield parse_operation(record, line_offset + line)
        except (AttributeError, KeyError, OverflowError, TypeError, ValueError) as error:
            problem = f"{error} is missing" if isinstance(error, KeyError) else str(error)
            raise HistoryError(
                f"invalid etcd {kind}: {problem}", file=path, line=line, fix=_FIXES[kind]
            ) from None


def _iter_response_lines(path: Path, records: Objects) -> Iterator[int]:
    """Yield the line of each watch response in a file.

    The lines are recognised by etcd's indentation. If their number is not that of the responses, nothing is
    yielded, and the caller uses the line of the whole watch.
    """
    texts = read_text(path).split("\n")
    lines = [line for line, text in enumerate(texts, 1) if text.rstrip() == _RESPONSE_START]
    if len(lines) == sum(len(record.get("Responses") or ()) for record in records.objects):
        yield from lines


def _build_versioned(
    name: str, calls: Sequence[Call], files: Sequence[Path], alternatives: tuple[Alternative, ...]
) -> History:
    """Build the complete history. Its versions are "consecutive": each change adds 1 to etcd's revision."""
    builder = Builder(name, NAME, {"datatype": "versioned-kv", "versions": "consecutive"})
    for process, (function, argument, result), start, end, line in calls:
        rest = {field: value for field, value in argument.items() if field != "key"}
        handle = builder.invoke(process, function, rest or None, key=argument.get("key"), at=start, line=line)
        builder.respond(handle, result, outcome=INFO if result is None else OK, at=end)
    history = with_account(builder.build(), left_out=_find_unsorted_ranges(calls))
    history = replace(_locate(history, files), alternatives=alternatives)
    validate(history)
    return history


def _find_unsorted_ranges(calls: Sequence[Call]) -> Iterator[Omission]:
    """Yield an omission that blocks "holds" if a range is not sorted by key.

    etcd promises that order, but the checker of `versioned-kv` does not check it.
    """
    lines = []
    for call in calls:
        for step in call.list_steps():
            keys = [entry["key"] for entry in (step.result or {}).get("entries", ())]
            if keys != sorted(keys):
                lines.append(call.line)
    if lines:
        reason = f"with keys out of order, as on line {lines[0]:,}"
        remedy = "examine that response, which may show a bug in etcd"
        yield count_omission(
            len(lines), "range", reason, remedy=remedy, may_hide=True, name="unchecked-ranges"
        )
