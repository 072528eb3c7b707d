"""Build histories with the engine's parsers for the formats of research checkers.

A format's name selects its parser.
"""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

import numpy as np

from dscheck._engine import ParseError, read_foreign
from dscheck.histories.accounting import count_omission, guess_initial_value, with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.engine_columns import build_history
from dscheck.histories.history import FAIL, READ, WRITE, History, MicroOperations
from dscheck.histories.sources.files import read_all
from dscheck.histories.sources.locations import get_line_offset

_FIXES: Final = {
    "dbcop": "write it with the crate bincode 1 and its default options",
    "plume": "write one event per line: r(key,value,session,transaction), with integers",
    "awdit": "write one `r key value` per line, with ----- between transactions and ===== between sessions",
    "polylin": "write one operation per line (method, value, start, end), after a header such as `# queue`",
    "limo": "write one event per line (`[1] call push(2)`, `[1] return`), after `# @object atomic-stack`",
    "cobra": "log one session per file, and check that no file is truncated",
}


def read_academic(name: str, paths: Sequence[Path], *, binary: bool = False) -> History:
    """Read the files in the format `name`. If it is `binary`, an error names a byte instead of a line."""
    try:
        columns = read_foreign(name, [read_all(path) for path in paths])
    except ParseError as error:
        line, problem, *_ = error.args
        file, place = divmod(line, get_line_offset(0))
        location: dict[str, Any] = {"byte": place} if binary else {"line": place or None}
        raise HistoryError(problem, file=paths[file], fix=_FIXES[name], **location) from None
    if not columns["process"]:
        raise HistoryError("the file has no operations", file=paths[0], fix=_FIXES[name])
    # Two of the parser's counts are of reads that it has skipped: those that were aborted, and the fences
    # that Cobra's clients add for its garbage collection.
    counts = dict(columns["counts"])
    left_out = [
        count_omission(counts.pop("reads that were aborted", 0), "read", "aborted", ignored=True),
        count_omission(counts.get("fence reads", 0), "read", "of garbage collection", ignored=True),
    ]
    hints = {"datatype": "rw-register" if columns["micro_ends"] else columns["datatype"], "notes": counts}
    hints = {hint: value for hint, value in hints.items() if value}
    history = build_history(columns, path=paths[0], format=name, hints=hints)
    return with_account(history, left_out=left_out)


def read_transactions_from_zero(name: str, paths: Sequence[Path], *, binary: bool = False) -> History:
    """Read transactions on registers that are initially 0, unless the file writes those zeros itself.

    Some tools record a first transaction that writes 0 to every key. An initial 0 would then be a second
    source for each read of 0.
    """
    history = read_academic(name, paths, binary=binary)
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
