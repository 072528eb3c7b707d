"""Build a history from a table that has one of three kinds of rows.

* One operation per row: a function, and optionally a process, key, argument, result, outcome, and times.
* One event per row, as in Jepsen: `event` is invoke, ok, fail or info. A process or a call id pairs each call
  with its return.
* One micro-operation per row: a `transaction`, its process, a function (r, w or append), a key and a value.

A single value column holds the result of reads and the argument of other functions. Without times, only the
order of each process's rows is known. The account lists guesses and omissions, and `hints["warnings"]` the
information that the table lacks.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from dscheck.common import aliases
from dscheck.common.account import Guess, Omission
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission, name_omission, with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.calls_and_returns import with_event_column
from dscheck.histories.formats.columns.events import OVERLAP_FIX, has_call_ids, read_event_rows
from dscheck.histories.formats.columns.expiry import allow_expiry
from dscheck.histories.formats.columns.explanations import make_explainer
from dscheck.histories.formats.columns.mapping import Roles
from dscheck.histories.formats.columns.missed_roles import (
    check_missing_keys,
    check_roles,
    check_thread_id,
    detect_missed_times,
)
from dscheck.histories.formats.columns.normalisation import normalise_cells, rename_functions
from dscheck.histories.formats.columns.operations import read_operation_rows
from dscheck.histories.formats.columns.outcome_columns import (
    find_suspected_rows,
    parse_statuses,
    with_outcome_column,
)
from dscheck.histories.formats.columns.outcomes import OutcomeResolver, Reading
from dscheck.histories.formats.columns.pipelining import (
    has_overlaps,
    has_row_ids,
    split_processes,
    with_unique_call_ids,
)
from dscheck.histories.formats.columns.statuses import Status, normalise_word
from dscheck.histories.formats.columns.table import OPERATION_ROLES, VALUE_ROLES, Table
from dscheck.histories.formats.columns.transactions import (
    has_times,
    read_transaction_rows,
    with_transaction_ids,
)
from dscheck.histories.history import History, OtherReadings
from dscheck.histories.validation import validate
from dscheck.histories.vocabulary import current_vocabulary

RowReader = Callable[[Table, OutcomeResolver], History]


def read_table(table: Table) -> History:
    """Build the history in a table. Raises HistoryError, with the line, if it is invalid or ambiguous."""
    original, vocabulary = table, current_vocabulary()
    renamed = rename_functions(table.filter_operations()[0], vocabulary)
    table = _with_final_roles(renamed)
    read_rows, used = _choose_row_reader(table)
    unused = table.roles.find_unused(used)
    table.roles.check(sorted(used - {"error", "ttl"}))
    table.roles.check_spelling()
    check_roles(table, unused)
    table = normalise_cells(table, used, vocabulary.decimal)
    table.check_times()
    row_statuses, status_guesses = parse_statuses(table)
    table = _with_failed_deletes_as_gets(table, read_rows, row_statuses)
    resolver = OutcomeResolver(
        row_statuses, find_suspected_rows(table, unused), make_explainer(table, unused)
    )
    history = read_rows(table, resolver)
    check_missing_keys(table, history)
    may_overlap = _check_overlaps(renamed, history, has_ids=table.has("call") and "call" in used)
    history = split_processes(history) if may_overlap else history
    warnings = [*_iter_warnings(table, history, read_rows), *history.hints.pop("warnings", ())]
    history.hints.update({"warnings": warnings} if warnings else {})
    ambiguous = tuple(resolver.iter_omissions())
    if ambiguous:
        history = replace(
            history, other_readings=_build_other_readings(table, read_rows, resolver, ambiguous, may_overlap)
        )
    history = allow_expiry(table, history)
    left_out = [
        name_omission("column", table.roles.unused(used)),
        *_report_dropped_rows(original, table),
        *ambiguous,
        *(() if history.ordered_in_time else _report_unknown_order(table, unused)),
    ]
    return with_account(history, guesses=[*_iter_guesses(table, used), *status_guesses], left_out=left_out)


def read_exact_table(
    name: str,
    format: str,
    columns: Mapping[str, Sequence[Any]],
    lines: Sequence[int],
    units: Mapping[str, str],
) -> History:
    """Build a history from columns keyed by role, whose values, keys and processes are Python values."""
    headers = {role: role for role in columns}
    roles = Roles(list(columns), {role: at for at, role in enumerate(columns)}, dict(units), {}, headers)
    table = Table(name, format, list(columns.values()), lines, roles, headers, is_exact=True)
    table = with_transaction_ids(rename_functions(table, current_vocabulary()))
    read_rows, used = _choose_row_reader(table)
    table = normalise_cells(table, used, None)
    table.check_times()
    row_statuses, guesses = parse_statuses(table)
    table = _with_failed_deletes_as_gets(table, read_rows, row_statuses)
    resolver = OutcomeResolver(row_statuses, {}, lambda row: None)
    history = split_processes(read_rows(table, resolver))
    if ambiguous := tuple(resolver.iter_omissions()):
        history = replace(
            history, other_readings=_build_other_readings(table, read_rows, resolver, ambiguous, True)
        )
    return with_account(history, guesses=guesses, left_out=ambiguous)


def _with_final_roles(table: Table) -> Table:
    """Add and remove the roles that depend on the cells as well as the headers."""
    if not table.has("micro") and not table.has("returned"):
        table = with_event_column(table)
    table = with_transaction_ids(with_unique_call_ids(with_outcome_column(table)))
    if table.has("call") and not has_call_ids(table):
        table = table.without("call")
    if table.has("transaction") and _are_requests(table):
        table = table.without("transaction")
    return table


def _choose_row_reader(table: Table) -> tuple[RowReader, set[str]]:
    """Return the function that reads the rows, and the roles that it uses."""
    used = {"outcome", "error", "ttl", *OPERATION_ROLES} - (
        {"value"} if table.has("argument", "result") else set()
    )
    times = {"invoked", "returned"} | (set() if table.has("invoked", "returned") else {"duration"})
    if table.has("transaction") and not table.has("micro"):
        check_thread_id(table)
        if table.roles.explicit.get("event"):
            header = table.roles.header("transaction")
            fix = f"remove the call rows or, if {header} is a call id, use {{columns=call={header}}}"
            raise HistoryError("the steps of transactions cannot have separate call and return rows", fix=fix)
        return read_transaction_rows, used | {"transaction"} | (times if has_times(table) else set())
    if (table.has("event") or table.has("call", "time")) and not table.has("returned"):
        return read_event_rows, used | {"event", "time", "call"}
    return read_operation_rows, used | times | {"micro", "begin_stamp", "commit_stamp"}


def _check_overlaps(table: Table, history: History, *, has_ids: bool) -> bool:
    """Return whether calls of one process may overlap. Raises HistoryError if they do, but have no ids."""
    if has_ids or has_row_ids(table):
        return True
    if has_overlaps(history):
        try:
            validate(history)
        except HistoryError as error:
            error.fix = None if table.has("transaction") else OVERLAP_FIX
            raise
    return False


def _with_failed_deletes_as_gets(
    table: Table, read_rows: RowReader, row_statuses: Sequence[Status | None]
) -> Table:
    """Rewrite a delete that did not find its key as a get of nil, since a store's deletes have no result."""
    if Status.NOT_FOUND not in row_statuses or "delete" not in table.functions:
        return table
    if read_rows is not read_transaction_rows and {"get", "put"}.isdisjoint(table.functions):
        return table
    names = list(table.functions)
    calls = table.cells("call") or table.cells("process") if read_rows is read_event_rows else None
    previous: dict[str, int] = {}
    for row, status in enumerate(row_statuses):
        call = str(calls[row]) if calls else str(row)
        rows = {row, previous.get(call, row)}  # in an event table: the return and its call
        if status is Status.NOT_FOUND and {names[index] for index in rows} - {""} == {"delete"}:
            for index in rows:
                names[index] = "get"
        previous[call] = row
    return table.with_cells("function", names)


def _build_other_readings(
    table: Table,
    read_rows: RowReader,
    resolver: OutcomeResolver,
    ambiguous: tuple[Omission, ...],
    may_overlap: bool,
) -> OtherReadings | None:
    """Read the table again with the ambiguous operations resolved. Return None if that history is invalid."""
    readings = [Reading.LITERAL, Reading.UNRELATED] if resolver.suspected else [Reading.LITERAL]
    try:
        histories = tuple(read_rows(table, resolver.with_reading(reading)) for reading in readings)
        histories = tuple(map(split_processes, histories)) if may_overlap else histories
        for history in histories:
            validate(history)
    except HistoryError:
        return None
    return OtherReadings(ambiguous, histories)


def _iter_guesses(table: Table, used: set[str]) -> Iterator[Guess]:
    for role, index in sorted(table.roles.columns.items(), key=lambda pair: pair[1]):
        if role in used:
            yield Guess(role, table.roles.headers[index].strip(), "--columns")
    yield from table.units.iter_guesses(table.headers(*used))
    yield from table.guesses
    if table.whole_floats:
        yield Guess(text := min(table.whole_floats), str(table.whole_floats[text]))


def _report_dropped_rows(original: Table, table: Table) -> Iterator[Omission]:
    """Count the dropped rows. One that contains a function name may be an operation with other fields."""
    if len(original.lines) == len(table.lines):
        return
    rows = [row for row, is_used in enumerate(original.mark_operations()) if not is_used]
    functions = {normalise_word(cell) for cell in table.cells("function") or ()} - {""}
    similar = [
        row for row in rows if any(normalise_word(column[row]) in functions for column in original.columns)
    ]
    yield count_omission(len(rows) - len(similar), "row", "without an operation")
    if similar:
        reason = f"a function in another field, first on line {original.lines[similar[0]]:,}"
        yield count_omission(
            len(similar), "row", reason, remedy="use the same fields in all rows", may_hide=True
        )


def _report_unknown_order(table: Table, unused: Sequence[int]) -> Iterator[Omission]:
    """Yield the omissions of a table without times."""
    yield from detect_missed_times(table, unused)
    if not table.has("process") and not table.has("transaction") and len(table.lines) > 1:
        remedy = f"name the columns: {format_option('columns', 'process=...,invoked=...,returned=...')}"
        yield Omission("the order of the rows", 1, "no column is the process or a time", remedy, True)


def _are_requests(table: Table) -> bool:
    """Return whether each "transaction" is a single key-value request, as some services use the word."""
    numbers = table.values("transaction")
    return not {"get", "put"}.isdisjoint(table.functions) and len(set(map(str, numbers))) == len(numbers)


def _has_null_and_empty(table: Table) -> bool:
    """Return whether the values include both null and the empty string, which a system may distinguish."""
    cells = [cell for role in VALUE_ROLES for cell in table.cells(role) or ()]
    return any(cell is None for cell in cells) and any(type(cell) is str and not cell for cell in cells)


def _iter_warnings(table: Table, history: History, read_rows: RowReader) -> Iterator[str]:
    """Yield warnings about information that the table lacks."""
    if not history.ordered_in_time:
        if table.has("process") or table.has("transaction"):
            yield "the table has no times, so only the order of rows within each process is used"
        else:
            yield "the table has neither times nor processes"
    if read_rows is read_event_rows and not table.has("event"):
        yield "no column distinguishes calls from returns, so the first row with each id is taken as the call"
    if _has_null_and_empty(table):
        yield "both null and the empty string are read as nil"


aliases.names(__name__, {"history_of": "read_table"})
