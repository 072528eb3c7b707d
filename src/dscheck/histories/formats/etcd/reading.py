"""The `operations.json` files that etcd's robustness tests write for Porcupine, one for each client.

An operation has ClientId, Input, Call, Output and Return. Requests are read as puts, gets and deletes, or as
transactions if any request has several steps. Conventions:

* A request that returned an error is indeterminate. A transaction consists of the branch that was taken.
* No data type has revisions, conditions, ranges or leases. They are replayed in `revisions.py` instead,
  and are a doubt unless that explains every response.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from dscheck.common.account import Account, Exercise, Omission
from dscheck.common.formatting import plural
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.building import Builder, Micro
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.etcd.requests import Delete, Put, Range, Request, Step, parse_request
from dscheck.histories.formats.etcd.revisions import Mismatch, find_mismatch, may_write
from dscheck.histories.history import INFO, OK, History, Suspect
from dscheck.histories.sources.json_objects import parse_first_objects, read_objects
from dscheck.histories.sources.locations import (
    find_common_folder,
    get_line_offset,
    unpack_errors,
    unpack_lines,
)

NAME: Final = "etcd"
SUMMARY: Final = "operations.json of etcd's robustness tests: ClientId, Input, Call, Output, Return"

_FIELDS: Final = {"ClientId", "Input", "Call", "Return"}
_FIX: Final = "each operation needs ClientId, Input, Call, Output and Return"
_FUNCTIONS: Final = {"r": "get", "w": "put", "delete": "delete"}
_OPERATION_START: Final = re.compile(rb'\s*\{\s*"ClientId":\s*\d+,\s*"Input":\s*\{\s*"Type":')
"""For a first operation that is longer than the head of its file."""
_WATCH_FILE: Final = "watch.json"
_WATCH_START: Final = re.compile(rb'\s*\{\s*"Request":\s*\{[^{}]*"WithProgressNotify"')


def recognises(head: bytes, path: Path) -> int:
    """Score the file by the fields of its first operation. A report's watches belong to it too."""
    first = next(parse_first_objects(head), {})
    request = first.get("Input")
    has_fields = first.keys() >= _FIELDS and isinstance(request, dict) and "Type" in request
    return 98 if has_fields or (not first and _OPERATION_START.match(head)) or _WATCH_START.match(head) else 0


def read(path: Path) -> History:
    """Read the file. Raises HistoryError, with the line, if it is malformed."""
    return _build_history(path.name, list(_iter_requests(path, 0)))


def read_many(paths: Sequence[Path]) -> History:
    """Read the files of a report's clients, which share a clock."""
    files = [path for path in paths if not path.name.startswith(_WATCH_FILE)]
    watches = count_omission(len(paths) - len(files), "file", "of watch events", ignored=True)
    with unpack_errors(files or paths):
        requests = [
            request
            for number, path in enumerate(files)
            for request in _iter_requests(path, get_line_offset(number))
        ]
        history = _build_history(find_common_folder(paths).name, requests)
    return with_account(unpack_lines(history, files), left_out=[watches], warn=False)


def _iter_requests(path: Path, line_offset: int) -> Iterator[Request]:
    try:
        operations = read_objects(path)
    except HistoryError as error:
        raise error.with_file(path) from error.__cause__
    for operation, line in zip(operations.objects, operations.lines, strict=True):
        try:
            yield parse_request(operation, line_offset + line)
        except (AttributeError, KeyError, OverflowError, TypeError, ValueError) as error:
            problem = f"{error} is missing" if isinstance(error, KeyError) else str(error)
            raise HistoryError(f"invalid etcd operation: {problem}", file=path, line=line, fix=_FIX) from None


def _build_history(name: str, requests: Sequence[Request]) -> History:
    steps = [step for request in requests for step in request.steps]
    leased = {step.key for step in steps if isinstance(step, Put) and step.lease}
    mismatch = find_mismatch(requests)
    operations = [
        (request, [micro for micro in map(_to_micro, request.steps) if micro and micro[1] not in leased])
        for request in requests
    ]
    if mismatch is not None:
        written = dict.fromkeys(
            step.key for step in steps if isinstance(step, Put) and step.key not in leased
        )
        operations += _split_range_read(mismatch.request, list(written))
    history = _add_operations(Builder(name, NAME), [operation for operation in operations if operation[1]])
    keyless = sum(not request.has_keys for request in requests)
    left_out = [count_omission(keyless, "request", "without a key", ignored=True)]
    if mismatch is None:
        replayed = Exercise("replayed request", len(requests) - keyless)
        history = replace(history, account=Account(exercised=(replayed,)))
    else:
        left_out += _list_unchecked(requests, leased, mismatch)
    return with_account(
        replace(history, suspects=_suspect_missing_clients(requests)), left_out=left_out, warn=False
    )


def _list_unchecked(requests: Sequence[Request], leased: set[str], mismatch: Mismatch) -> list[Omission]:
    """Return what only the replay could have checked."""
    steps = [step for request in requests for step in request.steps]
    accesses = [_to_micro(step) for step in steps]
    counts = {
        "revision": sum(bool(request.revision) for request in requests),
        "condition": sum(len(request.conditions) for request in requests),
        "range read": sum(
            isinstance(step, Range) and bool(step.end or not _to_micro(step)) for step in steps
        ),
        "leased operation": sum(bool(access and access[1] in leased) for access in accesses),
    }
    what = ", ".join(plural(count, noun) for noun, count in counts.items() if count)
    reason = f"they cannot be replayed: line {mismatch.request.line:,} {mismatch.problem}"
    remedy = "give the whole report folder; if you did, examine that response, which may show a bug in etcd"
    return [Omission(what, sum(counts.values()), reason, remedy, may_hide_violation=True)]


def _suspect_missing_clients(requests: Sequence[Request]) -> tuple[Suspect, ...]:
    """Return a suspect if there are more revisions than the requests could have created."""
    newest = max((request.revision for request in requests), default=0)
    if newest - 1 <= sum(map(may_write, requests)):
        return ()
    cause = f"writes that are missing: the files have too few to reach revision {newest:,}"
    return (Suspect(cause, "give the report's folder, with the files of all clients"),)


def _split_range_read(request: Request, keys: Sequence[str]) -> Iterator[tuple[Request, list[Micro]]]:
    """Yield the reads of single keys that a read of a range implies, as if by concurrent clients."""
    if may_write(request):
        return
    for read in request.steps:
        if isinstance(read, Range) and read.end and not (read.revision or read.keys_only):
            entries = read.entries or {}
            last = max(entries) if 0 < read.limit <= len(entries) else None
            covered = (key for key in keys if read.covers(key) and (last is None or key <= last))
            for number, key in enumerate(covered, 1):
                client = f"{request.client}.{number}"
                value = entries[key].value if key in entries else None
                yield request._replace(client=client), [("r", key, value)]


def _add_operations(builder: Builder, operations: Sequence[tuple[Request, list[Micro]]]) -> History:
    """Add single-key operations if every request has one step, and transactions otherwise."""
    if not operations:
        raise HistoryError("no operation accesses a key", fix=_FIX)
    is_single = all(len(micro) == 1 for _, micro in operations)
    for request, micro in operations:
        client, start, line = request.client, request.start, request.line
        outcome, result = OK if request.is_answered else INFO, None
        if is_single:
            ((kind, key, value),) = micro
            argument, result = (None, value) if kind == "r" else (value, None)
            handle = builder.invoke(client, _FUNCTIONS[kind], argument, key=key, at=start, line=line)
        else:
            handle = builder.invoke(client, "txn", at=start, line=line, micro=micro)
        builder.respond(handle, result, outcome=outcome, at=request.end)
    return builder.build()


def _to_micro(step: Step) -> Micro | None:
    """Convert a step into a micro-operation; a range stands for its first key. None if there is none."""
    if isinstance(step, Put):
        return "w", step.key, step.value
    if isinstance(step, Delete):
        return "delete", step.key, None
    if not isinstance(step, Range) or step.revision or step.keys_only:
        return None
    if step.entries:
        key, entry = next(iter(step.entries.items()))
        return "r", key if step.end else step.key, entry.value
    return None if step.end else ("r", step.key, None)
