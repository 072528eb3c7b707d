"""Read a table in which each row is an operation, and build the history for any kind of rows.

    op   key  value  status   start_ms  end_ms
    put  x    1      200      100       120
    put  x    2      timeout  130       190
    get  y           404      200       205

The first write is ok. The second is indeterminate, so its end is dropped. The read is ok, and returns nil.
"""

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import positions
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import Functions
from dscheck.histories.formats.columns.inference.row_kinds import RowKind
from dscheck.histories.formats.columns.inference.schema import Schema
from dscheck.histories.formats.columns.parsing.times import Times
from dscheck.histories.formats.columns.rows.repeated_steps import check_repeated_steps
from dscheck.histories.formats.columns.status.resolution import Case, OutcomeResolver, Reading
from dscheck.histories.formats.columns.typed_cells import Cells, Step
from dscheck.histories.history import INFO, NEVER, OK, History, MicroOperations
from dscheck.histories.retries import group_attempts
from dscheck.histories.simultaneous_calls import sort_calls
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.fields import Rows, check_rows, count_groups, group_rows, zip_columns
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.functions import ArgumentKind


class Resolved(NamedTuple):
    """The function, outcome and result of each operation, under one interpretation of ambiguous statuses."""

    names: Column
    outcome: npt.NDArray[np.uint8]
    result: Codes


@dataclass(frozen=True)
class Operations:
    """The operations of a table, in any order."""

    rows: Rows
    """The row of each call, or of each transaction's first micro-operation."""
    owners: Rows
    """For each row of the table, the first row of its operation, which is an element of `rows`."""
    resolved: Resolved
    times: tuple[Times, Times] | None
    order: tuple[Times, Times] | None = None
    """The real-time order of the calls and returns, if it is known without times."""
    steps: Sequence[Sequence[Step]] | npt.NDArray[np.object_] | None = None
    """The micro-operations of each operation, if they are transactions."""


def read_operation_rows(schema: Schema, cells: Cells, resolver: OutcomeResolver) -> Operations:
    """Make an operation of each row. One without a status is ok if it has a completion time."""
    rows = np.arange(len(cells.lines))
    returned = np.ones(len(rows), np.bool_)
    if schema.intervals is not None:
        starts, ends = schema.intervals
        check_rows(starts == NEVER, schema.table.lines, "the row has no invocation time")
        returned = ends != NEVER
    resolved = resolve_calls(cells, cells.functions, rows, cells.evidence, returned, resolver)
    if schema.table.has("call") and schema.intervals is not None and cells.steps is None:
        return _merge_retries(schema, cells, resolved, *schema.intervals)
    return Operations(rows, rows, resolved, schema.intervals, steps=cells.steps)


def _merge_retries(
    schema: Schema, cells: Cells, resolved: Resolved, starts: Times, ends: Times
) -> Operations:
    """Make one operation of the rows that have the same id, function, key and argument: they are retries.

    It lasts from the start of the first attempt to the end of the one that decides its outcome:

        id  call       status   time
        7   put(x, 1)  timeout  100-150
        7   put(x, 1)  200      160-170     together: one successful put from 100 to 170

    Reads are not merged, since each attempt observes the state again.
    """
    column, rows = schema.table.fields["call"], np.arange(len(starts))
    is_alone = ~column.filled | cells.functions.mark(lambda function: function.is_read_only)
    call = [
        np.unique(codes, return_inverse=True)[1]
        for codes in (resolved.names.codes, cells.key, cells.argument)
    ]
    # A read, or a row without an id, gets a number that no other row has, so it is merged with none.
    identity = [np.where(is_alone, len(rows) + rows, column.cells.codes)]
    # If different calls share an id, the ids are not unique in the table. They are then taken to be unique
    # only within each process, so retries must also have the same process.
    if cells.process is not None and count_groups(*identity, *call) > count_groups(*identity):
        identity.append(np.unique(cells.process, return_inverse=True)[1])
    ids, _ = group_rows(*identity, *call)
    first, decisive = group_attempts(ids, resolved.outcome, starts, ends)
    rows = rows[first == rows]
    deciding_rows = decisive[rows]
    merged = Resolved(
        resolved.names.take(rows), resolved.outcome[deciding_rows], resolved.result[deciding_rows]
    )
    return Operations(rows, first, merged, (starts[rows], ends[deciding_rows]))


def resolve_calls(
    cells: Cells,
    functions: Functions,
    returns: Rows,
    evidence: Column,
    returned: Mask,
    resolver: OutcomeResolver,
) -> Resolved:
    """Return the outcomes and results of some calls.

    Args:
        functions: the function of each call.
        returns: for each call, the row of the table that has its result.
        evidence: for each call, the `Evidence` about its outcome.
        returned: whether each call has returned.
    """
    value_is_result = functions.mark(lambda function: function.value_is_result)
    result = np.where(value_is_result, cells.value[returns], cells.result[returns])
    has_result = np.where(value_is_result, cells.has_value[returns], cells.has_result[returns])
    # A transaction has its results in its micro-operations, and a call that has not returned can have none.
    # Neither must count as lacking its result.
    has_result |= functions.mark(lambda function: function.argument is ArgumentKind.STEPS) | ~returned
    # Rows that agree in these four columns have the same outcome, so each such case is resolved once.
    cases = zip_columns(functions.names, evidence, has_result, returned)
    outcome = np.zeros(len(cases.distinct), np.uint8)
    cases_by_implied_result = defaultdict(list)
    for code, count in enumerate(np.bincount(cases.codes).tolist()):
        name, case_evidence, is_given, has_returned = cases.distinct[code]
        first_row = int(returns[cases.first_rows[code]])
        row = resolver.resolve(
            Case(name, functions.declared.get(name), case_evidence, is_given, first_row), count
        )
        # A definite outcome contradicts a missing completion. The other readings make ambiguous statuses
        # definite, so under them it is no error in the table.
        if not has_returned and row.outcome not in (None, INFO) and resolver.reading is Reading.CAUTIOUS:
            line = int(cells.lines[first_row])
            raise HistoryError(
                "the row has an outcome but no completion time",
                line=line,
                fix="add the time, or write info as the outcome",
            )
        if row.lacks_needed_result or not has_returned:
            outcome[code] = INFO
        else:
            outcome[code] = OK if row.outcome is None else row.outcome
        # a status such as 404 implies a result, which replaces that of the cell
        if row.implied is not None:
            cases_by_implied_result[cells.values.code(row.implied.value)].append(code)
    for implied, codes in cases_by_implied_result.items():
        result[np.isin(cases.codes, codes)] = implied
    outcomes = outcome[cases.codes]
    return Resolved(functions.names, outcomes, np.where(outcomes == INFO, NIL, result))


def build_history(schema: Schema, cells: Cells, operations: Operations) -> tuple[History, Rows]:
    """Return the history, and the row of the table that each of its operations begins in.

    Raises HistoryError if an operation returns before it is invoked.
    """
    names, outcome, result = operations.resolved
    sequence = 2 * np.arange(len(outcome))  # without times or an order, the rows run one after another
    starts, ends = operations.times or operations.order or (sequence, sequence + 1)
    ends = np.where(outcome == INFO, NEVER, ends)
    if (backwards := np.flatnonzero(ends < starts)).size:
        first, last = starts[backwards[0]], ends[backwards[0]]
        problem = f"the operation returns at {last:,} ns, before it is invoked at {first:,} ns"
        raise HistoryError(problem, line=int(cells.lines[operations.rows[backwards[0]]]))
    # Calls of one process with equal starts must be ordered so that they do not overlap.
    if cells.process is None or schema.kind is RowKind.EVENT:  # events show which calls overlap
        order = np.argsort(starts, kind="stable")
    else:
        order = sort_calls(cells.process[operations.rows], starts, ends, may_overlap=schema.may_overlap)
    invoked, returned = positions(starts[order], ends[order])
    rows = operations.rows[order]
    is_transaction = schema.table.has("transaction")
    stamps = {role: times[rows] for role, times in cells.stamps.items()}

    def mark(marked: Mask | None) -> Mask | None:
        mask = None if marked is None else np.isin(rows, operations.owners[marked])
        return mask if mask is not None and mask.any() else None

    # Without a column of processes, each operation is a process of its own.
    history = History(
        process=rows.copy() if cells.process is None else cells.process[rows],
        function=names.codes[order].astype(np.uint16),
        outcome=outcome[order],
        key=np.full(len(rows), NIL) if is_transaction else cells.key[rows],
        argument=np.full(len(rows), NIL) if is_transaction else cells.argument[rows],
        result=result[order],
        invoked=invoked,
        returned=returned,
        functions=tuple(names.distinct),
        values=cells.values,
        line=cells.lines[rows],
        invoke_time=starts[order] if operations.times else None,
        return_time=ends[order] if operations.times else None,
        ordered_in_time=bool(operations.times or operations.order),
        micro=None if operations.steps is None else _build_micro([operations.steps[at] for at in order]),
        begin_stamp=stamps.get("begin_stamp"),
        commit_stamp=stamps.get("commit_stamp"),
        name=schema.table.name,
        format=schema.table.format,
        final=mark(cells.final),
        echoed=mark(cells.echoed),
    )
    # A program that gives the steps itself may keep anything as the argument or the result.
    if cells.steps is not None and not (schema.table.is_from_mapping or schema.table.is_written_by_dscheck):
        check_repeated_steps(history, cells.value[rows])
    return history, rows


def _build_micro(steps: Sequence[Sequence[Step]]) -> MicroOperations:
    flat = np.array([step for listed in steps for step in listed], np.int64).reshape(-1, 3)
    return MicroOperations(
        offsets=np.cumsum([0, *map(len, steps)], dtype=np.int64),
        kind=flat[:, 0].astype(np.uint8),
        key=np.ascontiguousarray(flat[:, 1]),
        value=np.ascontiguousarray(flat[:, 2]),
    )
