"""Write a history to a file, and detect any information that the format loses, for `dscheck convert`.

Most formats cannot hold everything. Plume's has no times, for example, so a stale read would disappear in it.
Instead of listing what each format lacks, `write` reads the new file back, and compares the two histories. A
loss is an error such as "plume would lose the real-time order of the operations", unless the user allows it.

Doubts and alternative readings are compared too, since the copy must get the same verdict.
"""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import IO, Any, Final

from dscheck.common.account import Omission
from dscheck.common.files import atomic_write
from dscheck.histories.capture.options import without_options
from dscheck.histories.errors import HistoryError, WrongOption
from dscheck.histories.formats.jepsen.maelstrom import with_workload
from dscheck.histories.history import Alternative, History
from dscheck.histories.losses import list_losses
from dscheck.histories.not_found import (
    is_named_like_a_read,
    mark_not_found,
    with_raised_reading,
    without_not_found,
)
from dscheck.histories.reading import FORMATS_BY_NAME, format_module, formats
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.watched_calls import iter_watched

_FORMAT_BY_SUFFIX: Final = {
    ".csv": "csv",
    ".bincode": "dbcop",
    ".jsonl": "jsonl",
    ".edn": "jepsen-edn",
}
_DURABILITY: Final = "the hints by which `verify` finds a recorded run's lost writes at weak levels"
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
    history = choose_reading(history, name)
    lost_options: list[str] = []
    if history.watched is not None and name != "jsonl":
        history, lost_options = _without_watched_details(history)
    history = _with_advice_to_convert_again(history)
    try:
        with atomic_write(path) as temp:
            with _open_output(temp, binary=getattr(module, "BINARY", False)) as file:
                module.write(history, file)
            # As in `verify`, a Jepsen file that comes from Maelstrom gets the hints of its workload.
            reread = with_workload(module.read(temp), path)
            # The copy derives its own doubt about "not found" errors, whose count and remedy may differ.
            has_same_errors = mark_not_found(reread).sum() == mark_not_found(history).sum()
            caveats = _list_lost_caveats(without_not_found(history) if has_same_errors else history, reread)
            lost = [*list_losses(history, reread), *caveats, *lost_options]
            if lost and not lossy:
                problem = f"{name} would lose {', '.join(lost)}"
                raise HistoryError(problem, fix="allow it with {lossy=True}, or choose another format")
            if before_replacing is not None:
                before_replacing(temp)
    except OSError as error:
        raise HistoryError(f"cannot be written: {error.strerror or error}", file=path) from error
    # Only the native format stores the promise. Recorded runs are routinely converted for other checkers,
    # so this loss is reported, but needs no `lossy`.
    if _get_promise(history) != _get_promise(reread):
        lost.append(_DURABILITY)
    if history.metadata.lacks_processes and not reread.metadata.lacks_processes:
        lost.append("the caveat that the processes are made up")
    if history.metadata.excerpt_sign and not reread.metadata.excerpt_sign:
        lost.append("the sign that the history may begin in mid-run")
    # The same goes for these fields, which only Jepsen's formats store.
    if history.extra is not None and reread.extra is None:
        lost.append("Jepsen's further fields, such as :rebalance-log or :link")
    return lost


def choose_output_format(path: Path, format: str | None) -> str:
    """Return the format that `write` would use. Raises WrongOption if it is unknown or not writable."""
    name = format or _infer_format(path)
    if not hasattr(format_module(name), "write"):
        writable = ", ".join(entry.name for entry in formats() if entry.writes)
        raise WrongOption(f"dscheck does not write the format {name}", fix=f"it writes {writable}")
    return name


def _infer_format(path: Path) -> str:
    name = _FORMAT_BY_SUFFIX.get(path.suffix.lower())
    if name is None or name not in FORMATS_BY_NAME:
        raise WrongOption(
            f"cannot infer a format from the name {path.name}", fix="specify one with {format=}"
        )
    return name


def _open_output(path: Path, *, binary: bool) -> IO[Any]:
    return path.open("wb") if binary else path.open("w", encoding="utf-8", newline="")


def _get_promise(history: History) -> tuple[bool, str, bool]:
    metadata = history.metadata
    return metadata.has_whole_final_reads, metadata.promised_level, metadata.has_one_node


def choose_reading(history: History, format: str) -> History:
    """Return the history to write: for a store's log, the one with versions if the format can hold it.

    Only the native format can declare the type `versioned-kv`. A history that declares an initial value stays
    as it is.
    """
    if history.versioned is not None and format == "jsonl" and history.metadata.initial is None:
        return history.versioned()
    return history


def _with_advice_to_convert_again(history: History) -> History:
    """Reword advice such as "use --ignore host", which applies only to the original file."""

    def reword(remedy: str) -> str:
        return f"{_CONVERT_AGAIN}{remedy}" if isinstance(remedy, ColumnRemedy) else remedy

    def reword_doubt(omission: Omission) -> Omission:
        return replace(omission, remedy=reword(omission.remedy)) if omission.may_hide_violation else omission

    left_out = map(reword_doubt, history.account.left_out)
    return replace(
        history,
        account=replace(history.account, left_out=tuple(left_out)),
        alternatives=tuple(
            replace(
                alternative,
                remedy=reword(alternative.remedy),
                doubts=tuple(map(reword_doubt, alternative.doubts)),
            )
            for alternative in history.alternatives
        ),
    )


def _list_lost_caveats(history: History, reread: History) -> list[str]:
    doubts = (doubt for doubt in history.account.doubts if doubt not in reread.account.doubts)
    return [
        *(f"the caveat that {doubt.reason}" for doubt in doubts),
        *_list_lost_alternatives(history, reread),
    ]


def _list_lost_alternatives(history: History, reread: History) -> list[str]:
    """Describe the readings that may explain a violation, and that the copy lacks or has only in part.

    If a file cannot store the `change`, the copy only knows which keys are affected, and that counts as a
    loss. Alternatives with doubts are skipped, since the doubts are compared.
    """

    def identify(alternative: Alternative) -> tuple[str, bool]:
        return alternative.cause, alternative.change is None

    kept = set(map(identify, reread.alternatives))
    explaining = (alternative for alternative in history.alternatives if not alternative.doubts)
    causes = (alternative.cause for alternative in explaining if identify(alternative) not in kept)
    return [f"the means to rule out {cause}" for cause in dict.fromkeys(causes)]


def _without_watched_details(history: History) -> tuple[History, list[str]]:
    """Remove what only the native format can store of watched calls. Return the history and the losses.

    A read that raised may have meant "not found", so the history gets that alternative. An option such as
    `ttl=5` is dropped. If dropping it may hide a violation, the history gets a doubt. If the option may
    explain a violation, as an expiry explains a missing key, that is a loss.
    """
    reads = history.calls(*filter(is_named_like_a_read, history.functions))
    history = with_raised_reading(
        history, [row for row, call in iter_watched(history) if call.error and reads[row]]
    )
    history, explaining = without_options(history, starts_empty=history.hints.get("initial") is None)
    return history, ["the options of the watched calls"] if explaining else []
