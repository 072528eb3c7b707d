"""Tables with a micro-operation a row; a transaction's rows may lie between those of others."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.endings import Endings
from dscheck.histories.formats.columns.operations import intervals
from dscheck.histories.formats.columns.statuses import Status
from dscheck.histories.formats.columns.table import Table, kind
from dscheck.histories.history import FAIL, INFO, MICRO_KINDS, NEVER, OK, READ, SCAN, History

_DEFINITE: Final = {None, Status.OK, Status.FAILED, Status.UNKNOWN}


def has_times(table: Table) -> bool:
    """Whether the rows say when they began and ended, if only by means of a duration."""
    return sum(map(table.has, ("invoked", "returned", "duration"))) > 1


def transactions(table: Table, endings: Endings) -> History:
    """The history in a table with a micro-operation a row.

    A transaction lasts from the earliest invocation among its rows to the latest return.
    """
    if not table.has("function", "key"):
        what = "rows of micro-operations need a function (r, w, append) and a key"
        fix = f"the columns are {table.roles.listed()}: {{columns=function=...,key=...}}"
        raise HistoryError(what, fix=fix)
    began, ended = intervals(table) if has_times(table) else (None, None)
    into = Builder(table.name, table.format, ordered_in_time=began is not None)
    kinds = table.each("function", kind)
    keys, owners, tells = table.values("key"), table.values("transaction"), table.tells()
    asked, told = (table.values(of if table.has(of) else "value") for of in ("argument", "result"))
    processes = table.values("process") if table.has("process") else owners
    code = into.values.code
    found: dict[tuple[int, int], list[int]] = {}
    for at, owner in enumerate(owners):
        found.setdefault((code(processes[at]), code(owner)), []).append(at)
    for rows in found.values():
        _check_statuses(table, endings, rows, owners[rows[0]])
        micro, outcomes = [], set()
        for at in rows:
            outcome, implied = endings.of(at, "read" if kinds[at] == READ else MICRO_KINDS[kinds[at]])
            outcomes.add(outcome)
            if kinds[at] == READ and implied is not None:
                micro.append(("r", keys[at], None))
            elif kinds[at] != READ or tells[at] or not endings.lacks_result("read"):
                value = (told if kinds[at] in (READ, SCAN) else asked)[at]
                micro.append((MICRO_KINDS[kinds[at]], keys[at], value))
        first = None if began is None else int(began[rows].min())
        last = None if ended is None else int(ended[rows].max())
        has_failed = FAIL in outcomes and all(endings.explain(at) is not Status.UNKNOWN for at in rows)
        outcome = FAIL if has_failed else INFO if outcomes & {FAIL, INFO} or last == NEVER else OK
        number = into.invoke(processes[rows[0]], "txn", at=first, line=table.lines[rows[0]], micro=micro)
        into.respond(number, outcome=outcome, at=first if last == NEVER else last)
    return into.build()


def _check_statuses(table: Table, endings: Endings, rows: Sequence[int], name: object) -> None:
    """Raise HistoryError if the rows of a transaction disagree on its outcome.

    A statement may succeed in a transaction whose outcome is unknown.
    """
    stated = [
        (row, status if status in _DEFINITE else Status.UNKNOWN)
        for row in rows
        if (status := endings.statuses[row]) is not Status.NOT_FOUND
    ]
    if any(status is Status.UNKNOWN for _, status in stated):
        stated = [(row, status) for row, status in stated if status not in (Status.OK, None)]
    for row, status in stated:
        if status is not stated[0][1]:
            raise HistoryError(f"transaction {name} has two outcomes", line=table.lines[row])
