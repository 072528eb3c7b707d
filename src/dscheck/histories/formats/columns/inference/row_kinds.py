"""Infer what a row of a table is: an operation, a call or a return, or a micro-operation.

    client  stage   op   key  value
    ann     invoke  put  x    1
    ann     ok      put  x    1

By the headers alone, these are two writes. But the cells of `stage` show that they are the call and the
return of one, so it gets the role `event`. Likewise, the cells show whether ids pair calls with returns, or
group rows into transactions. After that, the roles alone decide the kind of row.
"""

from collections.abc import Iterator
from dataclasses import replace
from enum import Enum, auto
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.commands import CALL_EVENTS, RETURN_EVENTS, TRANSACTION_MARKERS, TRANSACTION_VERBS
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import STEPS
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Column
from dscheck.histories.tables.cells import is_empty, parse_status
from dscheck.histories.tables.fields import Field, combine, count_groups
from dscheck.histories.tables.statuses import Status, lookup_declared, lookup_status

DERIVED_ID: Final = "of row "
"""The prefix of the id that is made up for a transaction whose rows have none."""
_NON_EVENT_ROLES: Final = (
    "process",
    "function",
    "key",
    "argument",
    "result",
    "value",
    "time",
    "call",
    "duration",
)
_MAX_EVENT_WORDS: Final = 5
"""Events need few words, such as invoke, ok, fail and info. A column with more holds something else."""
_SAMPLE_ROWS: Final = 10_000


class RowKind(Enum):
    OPERATION = auto()
    EVENT = auto()
    """A call or a return."""
    STEP = auto()
    """A micro-operation of a transaction, or its begin or end."""


def choose_row_kind(table: Table) -> RowKind:
    if table.has("transaction") and not table.has("micro"):
        return RowKind.STEP
    if (table.has("event") or table.has("call", "time")) and not table.has("returned"):
        return RowKind.EVENT
    return RowKind.OPERATION


def with_event_column(table: Table) -> Table:
    """Give the role `event` to the column whose words distinguish calls from returns, if there is one.

    Raises HistoryError if that is uncertain, because a call and its return would be read as two operations.
    """
    if table.has("micro") or table.has("returned") or "event" in table.roles.explicit:
        return table
    excluded = {table.roles.columns.get(role) for role in _NON_EVENT_ROLES}
    # If several headers match the role `function`, such as `type` and `op`, one of them may be the event.
    excluded -= set(table.roles.conflicts.get("function", ()))
    columns = [column for index, column in enumerate(table.all_fields) if index not in excluded]
    candidates = [column for column in columns if not column.is_varied and _has_events(column)]
    if not candidates:
        _check_unrecognised_events(table, columns)
        return table
    # Several candidates must agree on which rows are calls. Then the one with the most words is taken, since
    # it says the most about the outcomes: invoke, ok and fail say more than call and return.
    first, *others = candidates
    for other in others:
        if (other.words.map(CALL_EVENTS.__contains__) != first.words.map(CALL_EVENTS.__contains__)).any():
            problem = f"{first.header!r} and {other.header!r} may both distinguish calls from returns"
            raise HistoryError(problem, fix=f"choose one: {{columns=event={first.header}}}")
    most_detailed = max(candidates, key=lambda column: len(column.vocabulary))
    mapping = {**table.roles.explicit, "event": most_detailed.header}
    return replace(table, roles=assign_roles(table.roles.headers, mapping))


def parse_event(word: str) -> Status | None:
    """Return None for a call, and the status of a return. Raises ValueError for an unknown word."""
    if word in CALL_EVENTS:
        return None
    if declared := lookup_declared(word):
        return declared
    if word in RETURN_EVENTS:
        return Status.OK
    try:
        return parse_status(word) or Status.OK
    except ValueError as error:
        raise ValueError(f"{error}; the words for a call are {', '.join(sorted(CALL_EVENTS))}") from None


def _has_events(column: Field) -> bool:
    words = set(column.words.distinct)
    return bool(words & CALL_EVENTS and words - CALL_EVENTS) and all(map(_is_event_word, words))


def _is_event_word(word: str) -> bool:
    return word in CALL_EVENTS or word in RETURN_EVENTS or bool(lookup_status(word) or lookup_declared(word))


def _check_unrecognised_events(table: Table, columns: list[Field]) -> None:
    """Raise HistoryError if each operation seems to have two rows, marked with unrecognised words.

    A column with an unknown word is taken as a sign of that in two cases: it also has known words for both
    calls and returns, or its cells alternate as in `_has_paired_rows`.
    """
    if table.has("event") or table.has("call", "time") or not table.has("process", "function"):
        return
    for column in columns:
        sample = column.with_cells(column.cells[:_SAMPLE_ROWS]) if column.is_varied else column
        words = sample.vocabulary
        unknown = next((word for word in sample.words.distinct if word and not _is_event_word(word)), "")
        if unknown and (
            (words & CALL_EVENTS and words & RETURN_EVENTS) or _has_paired_rows(table, column.cells)
        ):
            problem = (
                f"{column.header} seems to distinguish calls from returns, "
                f"but {unknown[:40]!r} is not recognised"
            )
            fix = f"if it does, a mapping is needed; if not, use {{ignore={column.header}}}"
            raise HistoryError(problem, fix=fix)


def _has_paired_rows(table: Table, cells: Column) -> bool:
    """Return whether each process's rows form pairs that describe one operation and differ in this column.

        client  phase  op   key  value
        ann     out    put  x    1
        ann     back   put  x
        ann     out    get  x
        ann     back   get  x    1

    Here `phase` has one word in the first row of each pair, and another in the second. The two rows agree in
    the function, the key and the value, wherever both have one.
    """
    if not 1 < len(cells.distinct) <= _MAX_EVENT_WORDS:
        return False
    process = table.fields["process"].cells.codes
    order = np.argsort(process, kind="stable")
    position = np.arange(len(order)) - np.searchsorted(process[order], process[order])
    odd = np.flatnonzero(position % 2)
    firsts, seconds = order[odd - 1], order[odd]
    calls, returns = (set(np.flatnonzero(np.bincount(cells.codes[rows]))) for rows in (firsts, seconds))
    # No word may occur both first and second in a pair. There must also be fewer words on each side than
    # there are pairs, since cells that never repeat would satisfy the first condition by chance.
    if calls & returns or max(len(calls), len(returns)) >= len(odd):
        return False
    for role in filter(table.has, ("function", "key", "value", "argument")):
        filled, codes = table.fields[role].filled, table.fields[role].cells.codes
        if (filled[firsts] & filled[seconds] & (codes[firsts] != codes[seconds])).any():
            return False
    return True


def with_call_ids(table: Table) -> Table:
    """Keep the role `call` only if its ids pair rows, or identify the retries of an operation.

    If each process numbers its own calls, the ids pair rows only together with the process. They are then
    replaced by ids such as "7 of ann".
    """
    if not table.has("call") or _are_pairs(table.fields["call"].cells) or has_retry_ids(table):
        return table
    if table.has("process", "event"):
        ids = combine("{} of {}".format, table.fields["call"].cells, table.fields["process"].cells)
        if _are_pairs(ids):
            return table.with_cells({"call": ids})
    return table.without("call")


def has_retry_ids(table: Table) -> bool:
    """Return whether each row is an operation, and the user has named an id, which retries then share."""
    return bool(table.named.get("call")) and choose_row_kind(table) is RowKind.OPERATION


def _are_pairs(ids: Column) -> bool:
    return bool(np.bincount(ids.codes[~ids.mark_empty()]).max(initial=0) == 2)


def has_row_ids(table: Table) -> bool:
    """Return whether the `call` column distinguishes the rows of each process."""
    if not table.has("call", "process"):
        return False
    ids, count = table.fields["call"].cells, len(table.lines)
    return len(ids.distinct) == count or count_groups(ids.codes, table.fields["process"].cells.codes) == count


def with_transaction_ids(table: Table) -> Table:
    """Give each row the id of its transaction, or drop the role if "transactions" are single requests.

        client  op      key  value
        ann     begin
        ann     w       x    1
        ann     commit

    This table has no column of ids, so one is added, in which these three rows have the same made-up id.
    """
    names = set(table.calls.names.distinct)
    # Some rows must be markers such as begin or commit, and some must be micro-operations.
    has_markers = names & TRANSACTION_VERBS and names & STEPS.keys()
    if has_markers and table.has("process", "key") and not table.has("micro") and not table.has("event"):
        ids = Column.of(_iter_transaction_ids(table))
        if table.has("transaction"):
            return table.with_cells({"transaction": ids})
        roles = replace(table.roles, headers=[*table.roles.headers, "(begin to commit)"])
        extended = replace(table, columns=[*table.columns, ids], roles=roles)
        return extended.with_role("transaction", len(table.columns))
    # In a log of gets and puts, an id that differs in every row identifies a request, and groups nothing. The
    # roles that a user's mapping function gives are not guesses, so they are kept.
    if table.has("transaction") and not table.is_from_mapping and names & {"get", "put"}:
        are_requests = len(table.fields["transaction"].cells.distinct) == len(table.lines)
        return table.without("transaction") if are_requests else table
    return table


def _iter_transaction_ids(table: Table) -> Iterator[Any]:
    """Yield each row's transaction id: the logged one, or one derived from its process's begins and commits.

    If the log has begins, a row outside any transaction is a transaction by itself. If it has none, a
    transaction begins with a process's first row, and again after each of its commits and aborts.
    """
    markers = table.calls.names.recode(TRANSACTION_MARKERS.get)
    has_begins = "begin" in markers
    logged = table.fields["transaction"].cells if table.has("transaction") else [None] * len(markers)
    open_by_process: dict[int, Any] = {}
    just_committed: dict[int, Any] = {}
    rows = zip(table.fields["process"].cells.codes.tolist(), markers, logged, strict=True)
    for row, (process, marker, cell) in enumerate(rows, 1):
        transaction = cell
        if is_empty(cell):
            # a rollback directly after a commit belongs to the transaction whose commit failed
            enclosing = open_by_process.get(
                process, just_committed.get(process) if marker == "abort" else None
            )
            transaction = f"{DERIVED_ID}{row}" if marker == "begin" or enclosing is None else enclosing
        just_committed[process] = transaction if marker == "commit" else None
        if marker in ("commit", "abort"):
            open_by_process.pop(process, None)
        elif marker or not has_begins:
            open_by_process[process] = transaction
        yield transaction
