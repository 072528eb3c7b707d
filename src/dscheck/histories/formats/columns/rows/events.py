"""Read a table in which each row is an event: a call, or a return.

    client  type    op   key  value
    ann     invoke  put  x    1
    bob     invoke  get  x
    ann     ok      put  x    1

Each return is paired with the pending call of its process, or with the call that has its id if the table has
ids. So the first and the last row make one operation. Bob's call never returns, and is indeterminate.

Without an event column, the first row of each id is the call.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.lexicon.outcomes import is_acknowledgement
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import Functions
from dscheck.histories.formats.columns.inference.schema import Schema
from dscheck.histories.formats.columns.parsing.values import NULL_SPELLINGS
from dscheck.histories.formats.columns.rows.operations import Operations, resolve_calls
from dscheck.histories.formats.columns.status.resolution import Evidence, OutcomeResolver
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.typed_cells import Cells
from dscheck.histories.history import NEVER, OK
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.fields import Rows, check_rows, combine
from dscheck.histories.values import NIL

OVERLAP_FIX: Final = "if its calls may overlap, name the column of their ids: {columns=call=...}"


def read_event_rows(schema: Schema, cells: Cells, resolver: OutcomeResolver) -> Operations:
    """Make an operation of each call and its return.

    The events happened in the order of the rows, or in that of their times if the calls have ids.
    """
    table = schema.table
    times, order = table.times("time"), np.arange(len(cells.lines))
    if times is not None:
        check_rows(times == NEVER, table.lines, "the row has no time")
        order = np.argsort(times, kind="stable") if table.has("call") else order
    calls, returns = _pair_events(table, schema.is_call, order)
    # a pending call is paired with itself
    returned = returns != calls
    _check_pairs(table, calls, calls[returned], returns[returned])
    if times is not None:
        problem = "the operation returns before it is invoked"
        check_rows(times[returns] < times[calls], cells.lines[returns].tolist(), problem)
    functions = Functions(cells.functions.names.take(calls), cells.functions.declared)
    # A pending call has no evidence about its outcome.
    evidence = combine(
        lambda of_return, has_returned: of_return if has_returned else Evidence(None),
        cells.evidence.take(returns),
        returned,
    )
    owners = np.arange(len(order))
    owners[returns] = calls
    if not table.has("result"):  # a return's value is its result, unless it repeats the argument
        is_result = (cells.value != NIL) & (cells.value != cells.argument[owners])
        cells = replace(cells, result=np.where(is_result, cells.value, NIL), has_result=is_result)
    resolved = resolve_calls(cells, functions, returns, evidence, returned, resolver)
    _check_repeated_cells(table, cells, calls, returns, resolved.outcome == OK)
    if times is None:  # the row numbers give the real-time order
        return Operations(calls, owners, resolved, None, order=(calls, returns))
    return Operations(calls, owners, resolved, (times[calls], times[returns]))


def _pair_events(table: Table, is_call: Mask, order: Rows) -> tuple[Rows, Rows]:
    """Return the row of each call and that of its return. For a pending call, both are the call's row.

    `order` has the rows in the order in which they happened. For the example, the result is `[0, 1]` and
    `[2, 1]`, from these arrays:

        id             ann   ann   bob
        rows           0     2     1
        is_first       yes   no    yes    the first event of its id
        is_call        yes   no    yes
        follows_call   no    yes   no     the previous event of its id is a call
    """
    ids = table.fields["call" if table.has("call") else "process"]
    if table.has("call"):
        check_rows(ids.cells.mark_empty(), table.lines, f"{ids.header}: the row has no call")
    # Group the events by id. Within a group, calls and returns must alternate, beginning with a call.
    by_id = np.argsort(ids.cells.codes[order], kind="stable")
    rows = order[by_id]
    is_first = np.diff(ids.cells.codes[rows], prepend=-1) != 0
    is_call = is_call[rows] if table.has("event") else is_first
    follows_call = np.roll(is_call, 1) & ~is_first
    # An event is invalid if it is a call that follows a call, or a return that follows none. `by_id` has each
    # event's index in `order`, so the least one is the earliest event.
    if (invalid := np.flatnonzero(is_call == follows_call)).size:
        earliest = invalid[np.argmin(by_id[invalid])]
        caller, line = _format_caller(table, rows[earliest]), table.lines[rows[earliest]]
        if not is_call[earliest]:
            raise HistoryError(f"{caller} returns without an invocation", line=line)
        fix = None if table.has("call") else OVERLAP_FIX
        raise HistoryError(f"{caller} already has a pending operation", line=line, fix=fix)
    partner = np.zeros(len(rows), np.intp)
    next_rows, next_is_return = np.roll(rows, -1), np.roll(follows_call, -1)
    partner[rows] = np.where(next_is_return, next_rows, rows)
    calls = order[np.sort(by_id[is_call])]
    return calls, partner[calls]


def _check_pairs(table: Table, calls: Rows, completed: Rows, returns: Rows) -> None:
    """Raise HistoryError unless each call has a function, and its return has the same one or none.

    `completed` are the rows of the calls that returned, and `returns` those of their returns. Without an
    event column, a return must have no function, or it might be another call.
    """
    names, is_named = table.calls.names, table.calls.mark_named()
    if (unnamed := calls[~is_named[calls]]).size:
        raise HistoryError("the row has no function", line=table.lines[unnamed[0]])
    invalid = is_named[returns]
    if table.has("event"):
        invalid &= names.codes[returns] != names.codes[completed]
    if not invalid.any():
        return
    call, row = completed[np.argmax(invalid)], returns[np.argmax(invalid)]
    if table.has("event"):
        problem = f"{names[row]} returns, but the pending operation is {names[call]}"
        raise HistoryError(problem, line=table.lines[row])
    fix = "name the column that distinguishes calls from returns: {columns=event=...}"
    problem = f"two rows of {_format_caller(table, row)} have a function"
    raise HistoryError(problem, line=table.lines[row], fix=fix)


def _check_repeated_cells(table: Table, cells: Cells, calls: Rows, returns: Rows, is_ok: Mask) -> None:
    """Raise HistoryError if a return has another key or argument than its call. It may omit them.

    A range or a watch may be called with a prefix, and return a key.
    """
    for role in filter(table.has, ("key", "argument" if table.has("argument") else "value")):
        field, codes = table.fields[role], table.codes(role, cells.values)
        is_given = (codes != NIL) & ~field.cells.map(lambda cell: str(cell) in NULL_SPELLINGS, np.bool_)
        differs = is_given[returns] & (codes[returns] != codes[calls])
        differs &= bool(codes[returns[returns != calls]].any())  # 0 in all returns is a placeholder
        if role == "key":  # keys that only the returns have would be merged into one
            differs &= is_given[calls] | (len(np.unique(codes[is_given])) > 1)
            differs &= ~table.calls.names.map(lambda name: name in ("range", "watch"), np.bool_)[calls]
        else:
            differs &= is_given[calls] & is_ok
        if role == "value":
            # Writes may return "OK", a row count of 1, a revision or the previous value. So a value counts as
            # changed only if nearly all other writes repeat theirs.
            writes = table.calls.mark_writes()[calls] & is_ok
            echoes = (writes & (codes[returns] == codes[calls])).sum()
            differs &= writes & (writes.sum() - echoes <= echoes // 4)
            values = map(cells.values.value, codes[returns[differs]].tolist())
            differs[differs] = [not is_acknowledgement(value) for value in values]
        if differs.any():
            call, row = calls[differs][0], returns[differs][0]
            problem = f"a return with another {role}: {field.cells[row]}, not {field.cells[call]}"
            raise HistoryError(problem, line=table.lines[row], fix="repeat the cell, or leave it empty")


def _format_caller(table: Table, row: int) -> str:
    role = "call" if table.has("call") else "process"
    return f"{role} {table.fields[role].cells[row]}"
