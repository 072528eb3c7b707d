"""Build histories with the engine's parsers for the formats of research checkers.

A format's name selects its parser. That returns columns of integers, which become the columns of a `History`
without a copy. `began` and `ended` are timestamps, and are empty if the file has none.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck._engine import MalformedFile, read_foreign
from dscheck.histories.accounting import count_omission, guess_initial_value, with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.engine_columns import extract_atoms
from dscheck.histories.history import FAIL, READ, WRITE, History, MicroOperations
from dscheck.histories.sources.files import read_all
from dscheck.histories.values import NIL, Values

_FIXES: Final = {
    "dbcop": "write it with the crate bincode 1 and its default options",
    "plume": "write one event per line: r(key,value,session,transaction), with integers",
    "awdit": "write one `r key value` per line, with ----- between transactions and ===== between sessions",
    "polylin": "write one operation per line (method, value, start, end), after a header such as `# queue`",
    "limo": "write one event per line (`[1] call push(2)`, `[1] return`), after `# @object atomic-stack`",
    "cobra": "log one session per file, and check that no file is truncated",
}


def read_columns(
    name: str, paths: Sequence[Path], *, binary: bool = False
) -> tuple[Mapping[str, Any], dict[str, npt.NDArray[np.int64]]]:
    """Parse the files in the format `name`. Return the engine's raw output, and its 64-bit columns as arrays.

    If the format is `binary`, an error names a byte instead of a line.
    """
    try:
        raw = read_foreign(name, [read_all(path) for path in paths])
    except MalformedFile as error:
        problem, line, byte, file = error.args
        location: dict[str, Any] = {"byte": byte} if binary else {"line": line or None}
        raise HistoryError(problem, file=paths[file], fix=_FIXES[name], **location) from None
    int64_columns = (
        "process",
        "argument",
        "result",
        "invoked",
        "returned",
        "began",
        "ended",
        "line",
        "offsets",
    )
    columns = {column: np.frombuffer(raw[column], np.int64) for column in (*int64_columns, "key", "value")}
    if not len(columns["process"]):
        raise HistoryError("the file has no operations", file=paths[0], fix=_FIXES[name])
    return raw, columns


def read_transactions(
    name: str, paths: Sequence[Path], *, binary: bool = False, hints: dict[str, Any], title: str | None = None
) -> History:
    """Read a history of transactions that has a session order but no real-time order.

    `title` is the name of the history; by default that of the first file.
    """
    raw, columns = read_columns(name, paths, binary=binary)
    micro = MicroOperations(
        offsets=columns["offsets"],
        kind=np.frombuffer(raw["kind"], np.uint8),
        key=columns["key"],
        value=columns["value"],
    )
    return _build_history(
        raw,
        columns,
        name,
        title or paths[0].name,
        ordered_in_time=False,
        micro=micro,
        hints={"datatype": "rw-register", **hints},
    )


def read_operations(name: str, path: Path) -> History:
    raw, columns = read_columns(name, [path])
    timed = len(columns["began"]) == len(columns["process"])
    return _build_history(
        raw,
        columns,
        name,
        path.name,
        invoke_time=columns["began"] if timed else None,
        return_time=columns["ended"] if timed else None,
        hints={"datatype": raw["datatype"]} if raw["datatype"] else {},
    )


def read_transactions_from_zero(name: str, paths: Sequence[Path], *, binary: bool = False) -> History:
    """Read transactions on registers that are initially 0, unless the file writes those zeros itself.

    Some tools record a first transaction that writes 0 to every key. An initial 0 would then be a second
    source for each read of 0.
    """
    history = read_transactions(name, paths, binary=binary, hints={})
    micro = history.micro
    assert micro is not None
    if _starts_at_zero(history, micro):
        history.hints["initial"] = 0
    return with_account(history, guesses=guess_initial_value(history))


def _starts_at_zero(history: History, micro: MicroOperations) -> bool:
    """Return whether the registers should be taken to start at 0.

    They should if no transaction writes 0, or if a key is read as 0 although none writes 0 to it. Otherwise
    the file's own writes explain every read of 0. Aborted transactions do not count.
    """
    is_not_aborted = np.repeat(history.outcome, np.diff(micro.offsets)) != FAIL
    zero = is_not_aborted & (micro.value == 0)
    written = np.unique(micro.key[zero & (micro.kind == WRITE)])
    read = micro.key[zero & (micro.kind == READ)]
    return not len(written) or not np.isin(read, written).all()


def _build_history(
    raw: Mapping[str, Any],
    columns: Mapping[str, npt.NDArray[np.int64]],
    format: str,
    name: str,
    hints: dict[str, Any],
    **attributes: Any,
) -> History:
    count = len(columns["process"])
    # The parser's notes are named counts. Two of them count reads that it has skipped: those that were
    # aborted, and the fences that Cobra's clients add for its garbage collection.
    notes = dict(raw["notes"])
    left_out = [
        count_omission(notes.pop("reads that were aborted", 0), "read", "aborted", ignored=True),
        count_omission(notes.get("fence reads", 0), "read", "of garbage collection", ignored=True),
    ]
    history = History(
        process=columns["process"],
        function=np.frombuffer(raw["function"], np.uint16),
        outcome=np.frombuffer(raw["outcome"], np.uint8),
        key=np.full(count, NIL, np.int64),
        argument=columns["argument"],
        result=columns["result"],
        invoked=columns["invoked"],
        returned=columns["returned"],
        functions=tuple(raw["names"]),
        values=Values(extract_atoms(raw)),
        line=columns["line"],
        name=name,
        format=format,
        hints={**hints, **({"notes": notes} if notes else {})},
        **attributes,
    )
    return with_account(history, left_out=left_out, warn=False)
