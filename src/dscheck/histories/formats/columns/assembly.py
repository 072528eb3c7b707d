"""Assemble a history from the parsed cells of a table, with all that makes a verdict about it uncertain.

    client  op   key  value  status  note
    ann     put  x    1      409     retried

The write becomes an indeterminate operation, since 409 does not guarantee that it failed. The history also
gets an alternative reading in which it did fail. Its account lists the guesses and omissions, such as that
`note` is unused.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np

from dscheck.common.account import Omission
from dscheck.common.lexicon.words import normalise_cell
from dscheck.common.option_names import format_option
from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.alternatives import apply_differences, with_alternatives, with_doubts
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.inference.row_kinds import RowKind
from dscheck.histories.formats.columns.inference.schema import Schema
from dscheck.histories.formats.columns.parsing.values import VALUE_ROLES
from dscheck.histories.formats.columns.rows.events import OVERLAP_FIX, read_event_rows
from dscheck.histories.formats.columns.rows.expiry import allow_expiry
from dscheck.histories.formats.columns.rows.operations import Operations, build_history, read_operation_rows
from dscheck.histories.formats.columns.rows.pipelining import (
    doubt_constant_overlap,
    has_overlaps,
    split_processes,
)
from dscheck.histories.formats.columns.rows.transactions import read_transaction_rows
from dscheck.histories.formats.columns.status.advice import advise_on_status
from dscheck.histories.formats.columns.status.refusals import correct_guesses
from dscheck.histories.formats.columns.status.resolution import OutcomeResolver, Reading
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.typed_cells import Cells
from dscheck.histories.history import NO_PROCESSES, Alternative, History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.simultaneous_calls import doubt_moved_instants
from dscheck.histories.sources.column import Column
from dscheck.histories.tables.fields import count_groups
from dscheck.histories.unused_columns import with_unused_columns
from dscheck.histories.unwritten_values import with_misread_values
from dscheck.histories.url_keys import doubt_queries_in_keys
from dscheck.histories.validation import validate
from dscheck.histories.values import NIL
from dscheck.histories.vocabulary import has_own_functions

_ROW_READERS: Final = {
    RowKind.OPERATION: read_operation_rows,
    RowKind.EVENT: read_event_rows,
    RowKind.STEP: read_transaction_rows,
}


def assemble_history(table: Table, dropped: int, schema: Schema, cells: Cells) -> History:
    """Build the history from parsed cells, and add its alternative readings and its account.

    Args:
        table: the table as it was loaded, before the `dropped` rows that are no operations were removed.
    """
    resolver = OutcomeResolver(result_column=_find_result_column(schema))
    operations = _ROW_READERS[schema.kind](schema, cells, resolver)
    history, rows = build_history(schema, cells, operations)
    # For these functions, only the data type shows whether the column "value" has the argument or the result.
    # It is kept as the argument, and the hint lets the checker correct that.
    if deferred := schema.table.calls.deferred:
        history = replace(history, hints={**history.hints, "values_as_arguments": list(deferred)})
    if cells.process is None and history.ordered_in_time:
        history = replace(history, hints={**history.hints, NO_PROCESSES: True})
    history = _separate_overlaps(schema, history)
    ambiguous = tuple(resolver.iter_omissions(partial(advise_on_status, schema.table)))
    history = _with_ambiguous_outcomes(schema, cells, history, ambiguous)
    history = allow_expiry(schema.table, history, rows, operations.owners)
    if not has_own_functions():
        history = with_misread_values(history)
    if not schema.table.is_from_mapping:
        history = _doubt_missing_results(schema, doubt_queries_in_keys(history))
        if (results := schema.table.result_field) and cells.steps is None:
            nulls = results.cells.take((cells.value == NIL) & ~cells.functions.mark_value_arguments())
            parse = partial(schema.table.syntax.parse_initial, results.cells.types, set(nulls.distinct))
            history = replace(history, parse_initial=parse)
    history = with_account(history, assumptions=_iter_assumptions(schema, history))
    if columns := _collect_unused(schema):
        lines, ignored = cells.lines[operations.owners], _list_ignored_ttl_headers(table)
        history = with_unused_columns(history, columns, lines, ignored=ignored, named=table.named)
    left_out = [*_report_dropped_rows(table, dropped), *_iter_omissions(schema, operations, history)]
    return with_account(history, guesses=correct_guesses(schema.guesses, cells.evidence), left_out=left_out)


def _find_result_column(schema: Schema) -> str:
    """Return the header of an unused column that only reads fill, if no column is the result; else ""."""
    table = schema.table
    if table.has("result") or table.has("value") or not table.has("function"):
        return ""
    is_read = table.calls.mark(returns_value)
    filled = ((column.header, ~column.cells.mark_empty()) for column in schema.unused)
    return next((header for header, rows in filled if rows.any() and is_read[rows].all()), "")


def _doubt_missing_results(schema: Schema, history: History) -> History:
    """Make any violation undecided if no column is the result, but an unused one may be.

    Without such a column each read returns nil, so every write would seem to be lost.
    """
    table = schema.table
    if table.result_field or "result" in table.named or not table.has("function") or table.has("micro"):
        return history
    reads = table.calls.mark(returns_value)
    if not any(column.filled[reads].any() for column in schema.unused):
        return history
    remedy = ColumnRemedy(
        f"name it with {format_option('columns', 'result=...')}, or use {format_option('columns', 'result=')}"
    )
    return with_alternatives(
        history, Alternative("the lack of a column for the results", remedy, name="no-result-column")
    )


def _separate_overlaps(schema: Schema, history: History) -> History:
    """Split the processes whose calls overlap. Raises HistoryError if those calls have no ids.

    If the calls have ids (`may_overlap`), a client may have several pending.
    """
    if schema.may_overlap:
        # Sorting puts a call from 5 to 5 before one from 5 to 9, although the two may have overlapped.
        separated = doubt_moved_instants(split_processes(history))
        table = schema.table
        if not table.has("duration"):
            return separated
        option = format_option("columns", "process=")
        remedy = "leave process= out" if table.is_from_mapping else ColumnRemedy(f"use {option}")
        # If nearly all calls overlap, the column of durations may really hold the times of the ends.
        return doubt_constant_overlap(history.process, separated, remedy)
    if has_overlaps(history):
        try:
            validate(history)
        except HistoryError as error:
            error.fix = None if schema.kind is RowKind.STEP else OVERLAP_FIX
            raise
    return history


def _with_ambiguous_outcomes(
    schema: Schema, cells: Cells, history: History, ambiguous: tuple[Omission, ...]
) -> History:
    """Add the doubts about the outcomes that were counted as unknown, and the readings that resolve them.

    A write with the status 409 probably had no effect, but `history` has it as indeterminate, which may hide
    a violation. So the history must also pass under the LITERAL reading, in which that write failed. That
    reading also follows an unused column that may be the outcome (`possible_status`). If there is such a
    column, the UNRELATED reading is checked too, which ignores it.
    """
    if not ambiguous:
        return history
    readings = [Reading.LITERAL]
    if any(evidence.possible_status for evidence in cells.evidence.distinct):
        readings.append(Reading.UNRELATED)
    # The table is read again only on demand.
    readers = (partial(_read_again, schema, cells, reading) for reading in readings)
    return with_doubts(history, ambiguous, *(partial(apply_differences, history, read) for read in readers))


def _read_again(schema: Schema, cells: Cells, reading: Reading) -> History:
    history, _ = build_history(
        schema, cells, _ROW_READERS[schema.kind](schema, cells, OutcomeResolver(reading))
    )
    history = split_processes(history) if schema.may_overlap else history
    validate(history)
    return history


def _collect_unused(schema: Schema) -> dict[str, Column]:
    """Return the cells of the unused and the ignored columns by header. A repeated header gets a prime."""
    columns: dict[str, Column] = {}
    for column in schema.unused:
        header = column.header
        while header in columns:
            header += "'"
        columns[header] = column.cells
    return columns | dict(schema.table.ignored)


def _list_ignored_ttl_headers(table: Table) -> list[str]:
    """Return the headers of the times to live, if `ttl=` declares that keys did not expire."""
    headers = table.roles.headers if table.named.get("ttl") == "" else ()
    return [header.strip() for header in headers if "ttl" in assign_roles([header], {}).columns]


def _report_dropped_rows(table: Table, count: int) -> Iterator[Omission]:
    """Yield the omissions for the `count` rows that were dropped because they are no operations.

    If one of a row's cells is a function of the log, such as `put`, it may be an operation in another layout.
    Dropping it may then hide a violation.
    """
    if not count:
        return
    rows = np.flatnonzero(~table.mark_operations())
    functions = table.fields["function"].vocabulary if table.has("function") else set()
    is_similar = np.zeros(count, np.bool_)
    for column in table.all_fields:
        is_similar |= column.cells.take(rows).map(lambda cell: normalise_cell(cell) in functions, np.bool_)
    similar = rows[is_similar]
    remedy = f"skip them with {format_option('ignore_lines', 'REGEX')}"
    yield count_omission(
        count - len(similar), "row", "without an operation", remedy=remedy, name="rows-without-operation"
    )
    if len(similar):
        reason = f"a function in another field, first on line {table.lines[int(similar[0])]:,}"
        remedy = f"read them with a mapping, or {remedy}"
        yield count_omission(
            len(similar), "row", reason, remedy=remedy, may_hide=True, name="rows-in-other-layout"
        )


def _iter_omissions(schema: Schema, operations: Operations, history: History) -> Iterator[Omission]:
    """Yield the omissions for empty transactions, and for rows whose order is wholly unknown."""
    if schema.kind is RowKind.STEP:
        empty = count_groups(operations.owners) - len(history)
        yield count_omission(empty, "transaction", "without steps", ignored=True)
    has_order = history.ordered_in_time or schema.table.has("process") or schema.kind is RowKind.STEP
    if not has_order and len(history) > 1:
        remedy: str = ColumnRemedy(
            f"name the columns: {format_option('columns', 'process=...,invoked=...,returned=...')}"
        )
        if schema.table.is_from_mapping:
            remedy = "give each operation a process or times"
        yield Omission(
            "the order of the rows",
            1,
            "no column is the process or a time",
            remedy,
            may_hide_violation=True,
            name="unordered-rows",
        )


def _iter_assumptions(schema: Schema, history: History) -> Iterator[str]:
    table = schema.table
    if not history.ordered_in_time:
        if table.has("process") or table.has("transaction"):
            yield "the table has no times, so only the order of rows within each process is used"
        else:
            yield "the table has neither times nor processes"
    if schema.kind is RowKind.EVENT and not table.has("event"):
        yield "no column distinguishes calls from returns, so the first row with each id is taken as the call"
    columns = [
        table.fields[role].cells for role in VALUE_ROLES if table.has(role) and not table.is_from_mapping
    ]
    has_null = any(type(None) in cells.types for cells in columns)
    if has_null and any((cells.mark_empty() & cells.mark_type(str)).any() for cells in columns):
        yield "both null and the empty string are read as nil"
    if schema.kind is RowKind.OPERATION:
        yield from table.clock.iter_assumptions()
