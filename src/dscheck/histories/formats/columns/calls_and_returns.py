"""Which column tells calls from returns: its values say so, whatever it is called."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import UNSAID
from dscheck.histories.formats.columns.mapping import assign
from dscheck.histories.formats.columns.statuses import known_status, word_of
from dscheck.histories.formats.columns.table import Table

CALLS: Final = {
    *("invoke", "invoked", "invocation", "call", "calling", "start", "started", "starting", "begin", "began"),
    *("request", "requested", "req", "send", "sent", "enter", "entered", "entry", "before", "issued"),
}
RETURNS: Final = {
    *("return", "returned", "end", "ended", "finish", "finished", "response", "resp", "reply", "replied"),
    *("received", "exit", "exited", "after", "complete", "completed", "answer", "answered"),
}
"""Words for a return that do not tell its outcome."""
_NO_EVENT: Final = {"process", "function", "key", "argument", "result", "value", "time", "call", "duration"}
"""Roles of columns that say something else, whatever is in them."""
_NOTHING: Final = {"", "None"}
_FEW: Final = 5
"""Words that a column may have for calls and returns, if nobody knows them."""


def with_events(table: Table) -> Table:
    """The table, in which the column that tells calls from returns is the event, if there is one.

    Raises HistoryError where a column only seems to: a call and its return would be two operations.
    """
    if "event" in table.roles.told:
        return table
    telling: dict[str, tuple[list[str], list[bool]]] = {}
    for header, cells in _free_columns(table):
        words = [word_of(cell) for cell in cells]
        known = set(words)
        if known & CALLS and known - CALLS and all(map(_is_known, known)):
            telling[header] = words, [word in CALLS for word in words]
    if not telling:
        _check(table)
        return table
    first, *others = telling
    if different := [other for other in others if telling[other][1] != telling[first][1]]:
        what = f"{first!r} and {different[0]!r} may both tell calls from returns"
        raise HistoryError(what, fix=f"say which does: {{columns=event={first}}}")
    most = max(telling, key=lambda header: len(set(telling[header][0])))
    return replace(table, roles=assign(table.roles.headers, {**table.roles.told, "event": most}))


def _free_columns(table: Table) -> Iterator[tuple[str, Sequence[Any]]]:
    """The columns that may say of a row what it is, by their headers."""
    taken = {at for role, at in table.roles.columns.items() if role in _NO_EVENT}
    taken -= set(table.roles.rivals.get("function", ()))
    for at, header in enumerate(table.roles.headers):
        if at not in taken:
            yield header.strip(), table.columns[at]


def _is_known(word: str) -> bool:
    """Whether a word is that of a call or a return."""
    return word in CALLS or word in RETURNS or known_status(word) is not None


def _check(table: Table) -> None:
    """Raises HistoryError where each operation seems to have two rows, and nobody knows which is the call."""
    if table.has("event") or table.has("call", "time") or not table.has("process", "function"):
        return
    for header, cells in _free_columns(table):
        words = [word_of(cell) for cell in cells if cell is not UNSAID]
        known = set(words)
        strange = next((word for word in words if not _is_known(word)), "")
        if strange and ((known & CALLS and known & RETURNS) or _tells_pairs(table, cells)):
            what = f"{header} seems to tell calls from returns, and {strange[:40]!r} is no word for either"
            raise HistoryError(what, fix="write call and return there, or leave the column out")


def _tells_pairs(table: Table, cells: Sequence[Any]) -> bool:
    """Whether the rows of each process come in pairs about one thing, told apart by few words."""
    if len(set(map(str, cells))) > _FEW:
        return False
    rows: dict[str, list[int]] = {}
    for row, who in enumerate(table.cells("process") or ()):
        rows.setdefault(str(who), []).append(row)
    pairs = [pair for of in rows.values() for pair in zip(of[::2], of[1::2], strict=False)]
    firsts, seconds = ({str(cells[pair[at]]) for pair in pairs} for at in (0, 1))
    about = [told for role in ("function", "key", "value", "argument") if (told := table.cells(role))]
    return (
        max(len(firsts), len(seconds)) < len(pairs)
        and not firsts & seconds
        and all(len({str(told[row]) for row in pair} - _NOTHING) < 2 for told in about for pair in pairs)
    )
