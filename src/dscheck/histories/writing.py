"""Write a history to a file, and detect any information that the format loses."""

from __future__ import annotations

import re
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import IO, Any, Final

from dscheck.common.files import atomic_write
from dscheck.histories.comparison import list_losses
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.history import History
from dscheck.histories.not_found import is_named_like_a_read, with_raised_reading
from dscheck.histories.options import without_options
from dscheck.histories.reading import format_module, formats
from dscheck.histories.watched_calls import iter_watched

_FORMAT_BY_SUFFIX: Final = {
    ".csv": "csv",
    ".bincode": "dbcop",
    ".jsonl": "jsonl",
    ".edn": "jepsen-edn",
}
_READING_OPTION: Final = re.compile(r"--(ignore|columns) |\b(ignore|columns)=")
_CONVERT_AGAIN: Final = "convert the original file again, and "


def write(
    history: History,
    path: Path,
    format: str | None = None,
    *,
    lossy: bool = False,
    before_replacing: Callable[[Path], object] | None = None,
) -> list[str]:
    """Write a history atomically, then read it back and compare it with the original.

    Args:
        format: the name of a format (default: inferred from the file's suffix).
        lossy: write the file even if information is lost.
        before_replacing: called with the complete temporary file just before it is moved to `path`.

    Returns:
        Descriptions of the information that was lost.

    Raises:
        HistoryError: information would be lost and `lossy` is false, the format cannot represent the history
            at all, or the file cannot be written. No file is left behind.
    """
    name = choose_output_format(path, format)
    module = format_module(name)
    if history.watched is not None and name != "jsonl":
        history = _without_watched_details(history)
    history = _with_advice_to_convert_again(history)
    try:
        with atomic_write(path) as temp:
            with _open_output(temp, binary=getattr(module, "BINARY", False)) as file:
                module.write(history, file)
            reread = module.read(temp)
            doubts = (doubt for doubt in history.account.doubts if doubt not in reread.account.doubts)
            lost = [*list_losses(history, reread), *(f"the caveat that {doubt.reason}" for doubt in doubts)]
            lost += _list_lost_suspects(history, reread)
            if history.metadata.node_failures != reread.metadata.node_failures:
                lost.append("the finding that a node failed")
            if lost and not lossy:
                problem = f"{name} would lose {', '.join(lost)}"
                raise HistoryError(problem, fix="allow it with {lossy=True}, or choose another format")
            if before_replacing is not None:
                before_replacing(temp)
    except OSError as error:
        raise HistoryError(f"cannot be written: {error.strerror or error}", file=path) from error
    return lost


def _with_advice_to_convert_again(history: History) -> History:
    """Reword the remedies that need the columns of the original file."""

    def reword(remedy: str) -> str:
        is_reworded = remedy.startswith(_CONVERT_AGAIN) or not _READING_OPTION.search(remedy)
        return remedy if is_reworded else f"{_CONVERT_AGAIN}{remedy}"

    left_out = (
        replace(one, remedy=reword(one.remedy)) if one.may_hide_violation else one
        for one in history.account.left_out
    )
    return replace(
        history,
        account=replace(history.account, left_out=tuple(left_out)),
        suspects=tuple(replace(one, remedy=reword(one.remedy)) for one in history.suspects),
    )


def _list_lost_suspects(history: History, reread: History) -> list[str]:
    kept = {(one.cause, one.reading is None) for one in reread.suspects}
    causes = (one.cause for one in history.suspects if (one.cause, one.reading is None) not in kept)
    return [f"the means to rule out {cause}" for cause in dict.fromkeys(causes)]


def _without_watched_details(history: History) -> History:
    """Return the calls as the built-in data types take them. What that may hide becomes a doubt."""
    reads = history.calls(*filter(is_named_like_a_read, history.functions))
    history = with_raised_reading(
        history, [row for row, call in iter_watched(history) if call.error and reads[row]]
    )
    return without_options(history, starts_empty=history.hints.get("initial") is None)[0]


def choose_output_format(path: Path, format: str | None) -> str:
    """Return the format that `write` would use. Raises WrongOption if it is unknown or not writable."""
    name = format or _infer_format(path)
    if not hasattr(format_module(name), "write"):
        writable = ", ".join(entry.name for entry in formats() if entry.writes)
        raise WrongOption(f"dscheck does not write the format {name}", fix=f"it writes {writable}")
    return name


def _open_output(path: Path, *, binary: bool) -> IO[Any]:
    return path.open("wb") if binary else path.open("w", encoding="utf-8", newline="")


def _infer_format(path: Path) -> str:
    name = _FORMAT_BY_SUFFIX.get(path.suffix.lower())
    if name is None or name not in {entry.name for entry in formats()}:
        raise WrongOption(
            f"cannot infer a format from the name {path.name}", fix="specify one with {format=}"
        )
    return name
