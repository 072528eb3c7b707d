"""Read a table in which each row is a micro-operation (a step) of a transaction.

    client  txn  op      key  value
    ann     t1   w       x    1
    bob     t2   r       x
    ann     t1   commit

Rows are grouped by their process and transaction id, and may be interleaved. A row that begins, commits or
aborts a transaction is a *marker*. The marker `commit` makes `t1` ok. This table records commits and `t2` has
none, so its outcome is unknown. In a table without markers, the statuses of the steps decide.

Each row has an outcome, or None if it has no status, and each transaction gets one from those of its rows.
"""

from collections.abc import Sequence
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.lexicon.commands import TRANSACTION_MARKERS
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import STEPS, parse_micro_kind
from dscheck.histories.formats.columns.inference.row_kinds import DERIVED_ID
from dscheck.histories.formats.columns.inference.schema import Schema
from dscheck.histories.formats.columns.parsing.times import Times
from dscheck.histories.formats.columns.rows.operations import Operations, Resolved
from dscheck.histories.formats.columns.status.resolution import Case, Evidence, OutcomeResolver, RowOutcome
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.formats.columns.typed_cells import Cells, Step
from dscheck.histories.history import FAIL, INFO, MICRO_KINDS, NEVER, OK, READ, SCAN
from dscheck.histories.sources.column import Codes, Column, Mask
from dscheck.histories.tables.fields import check_rows, combine, group_rows, zip_columns
from dscheck.histories.tables.statuses import Status
from dscheck.histories.values import NIL
from dscheck.specifications.meanings import declared_functions

_DEFINITE: Final = {None, Status.OK, Status.FAILED, Status.UNKNOWN}
"""The statuses of a step that carry over to its transaction; None is no status. Others count as UNKNOWN."""
_KEY_VALUE_NAMES: Final = {"read": "get", "delete": "delete"}
"""The steps that may find nothing, and the function of a key-value store that each is like."""


class _Row(NamedTuple):
    line: int
    marker: str | None
    """One of begin, commit and abort; None for a step."""
    step: Step | None
    """None for a marker, and for a read without a result."""
    outcome: int | None
    evidence: Evidence


def read_transaction_rows(schema: Schema, cells: Cells, resolver: OutcomeResolver) -> Operations:
    """Group the rows into transactions. Each lasts from its earliest invocation to its latest completion.

    A transaction without steps is left out.
    """
    table = schema.table
    ids = table.fields["transaction"]
    check_rows(ids.cells.mark_empty(), table.lines, f"{ids.header}: the row has no transaction")
    processes = table.fields.get("process", ids)
    numbers, first_rows = group_rows(processes.cells.codes, ids.cells.codes)
    grouped: list[list[_Row]] = [[] for _ in first_rows]
    for number, row in zip(numbers.tolist(), _parse_rows(table, cells, resolver), strict=True):
        grouped[number].append(row)
    markers = cells.functions.names.recode(TRANSACTION_MARKERS.get)
    has_begins, has_commits = "begin" in markers, "commit" in markers
    kept, outcomes, steps = [], [], []
    for number, rows in enumerate(grouped):
        if all(row.marker for row in rows):
            continue
        name = ids.cells[first_rows[number]]
        # If the ids were derived from the begin markers, a step outside any begin and commit has a made-up id
        # that starts with DERIVED_ID. Such a step commits by itself, and needs no marker.
        is_autocommit = has_begins and len(rows) == 1 and str(name).startswith(DERIVED_ID)
        needs_marker = any(row.marker for row in rows) or (has_commits and not is_autocommit)
        outcome = (
            _resolve_by_markers(rows, resolver, has_commits)
            if needs_marker
            else _resolve_by_steps(rows, name)
        )
        # a transaction that committed did so without its unsuccessful steps
        dropped = (FAIL, INFO) if needs_marker and outcome == OK else ()
        kept.append(number)
        outcomes.append(outcome)
        steps.append([row.step for row in rows if row.step and row.outcome not in dropped])
    resolved = Resolved(
        Column.repeat("txn", len(kept)), np.array(outcomes, np.uint8), np.full(len(kept), NIL)
    )
    times = None
    if schema.intervals is not None:
        is_end = markers.map(lambda marker: marker in ("commit", "abort"), np.bool_)
        # Without markers, every row needs a start. With them, one row of each transaction suffices.
        if not any(markers.distinct):
            check_rows(schema.intervals[0] == NEVER, table.lines, "the row has no invocation time")
        starts, ends = (times[kept] for times in _merge_intervals(*schema.intervals, numbers, is_end))
        check_rows(starts == NEVER, cells.lines[first_rows[kept]].tolist(), "the row has no invocation time")
        # A transaction that has no time of completion may still be running, so its outcome is unknown.
        resolved.outcome[(resolved.outcome == OK) & (ends == NEVER)] = INFO
        times = starts, np.where(ends == NEVER, starts, ends)
    return Operations(
        first_rows[kept], first_rows[numbers], resolved, times, steps=steps if any(steps) else None
    )


def _parse_rows(table: Table, cells: Cells, resolver: OutcomeResolver) -> list[_Row]:
    names = combine(_rename_missed_delete, cells.functions.names, cells.evidence)
    kinds = table.fields["function"].with_cells(names).parse(_parse_kind, np.int64)
    # Rows that agree in these three columns have the same outcome, so each such case is resolved once.
    cases = zip_columns(names, cells.evidence, cells.has_value)
    counts = np.bincount(cases.codes).tolist()
    resolved = [
        _resolve_row(case, count, first_row, resolver)
        for case, count, first_row in zip(cases.distinct, counts, cases.first_rows.tolist(), strict=True)
    ]
    values = np.where((kinds == READ) | (kinds == SCAN), cells.value, cells.argument)
    rows = []
    columns = cells.lines, cases.codes, kinds, cells.key, values
    for line, code, kind, key, value in zip(*(column.tolist() for column in columns), strict=True):
        name, evidence, _ = cases.distinct[code]
        outcome, implied, lacks_result = resolved[code]
        marker = TRANSACTION_MARKERS.get(name)
        # `implied` is set if the status determines the result, as 404 does: such a read found nothing. A read
        # that lacks its result shows nothing about the state, so it makes no step.
        step = None if marker or lacks_result else (kind, key, NIL if implied and kind == READ else value)
        rows.append(_Row(line, marker, step, outcome, evidence))
    return rows


def _rename_missed_delete(name: str, evidence: Evidence) -> str:
    """Rename a delete that did not find its key to a read.

    That delete changed nothing, but shows that the key was absent. A delete step has no result that could say
    so, whereas a read of nil does.
    """
    return "read" if STEPS.get(name) == "delete" and evidence.status is Status.NOT_FOUND else name


def _parse_kind(name: str) -> int:
    """Return the index of a step's kind in `MICRO_KINDS`, or -1 for a marker."""
    return -1 if name in TRANSACTION_MARKERS else parse_micro_kind(name)


def _resolve_row(
    case: tuple[str, Evidence, bool], count: int, first_row: int, resolver: OutcomeResolver
) -> RowOutcome:
    name, evidence, has_result = case
    if TRANSACTION_MARKERS.get(name) in ("begin", "abort"):
        return RowOutcome(None)
    name = TRANSACTION_MARKERS.get(name) or MICRO_KINDS[parse_micro_kind(name)]
    name = "read" if name == MICRO_KINDS[READ] else name
    # The resolver needs a declaration to know whether "not found" is a result. Other steps get None.
    function = declared_functions("kv").get(_KEY_VALUE_NAMES.get(name, ""))
    resolved = resolver.resolve(Case(name, function, evidence, has_result, first_row), count)
    if name == "read" and not has_result and resolved.outcome in (FAIL, INFO):
        return resolved._replace(lacks_needed_result=True)
    return resolved


def _merge_intervals(starts: Times, ends: Times, numbers: Codes, is_end: Mask) -> tuple[Times, Times]:
    """Return the interval of each transaction. It ends with its commit or abort row, if it has one.

    The arguments are by row: its times, the number of its transaction, and whether it is such a marker.
    """
    count = int(numbers.max()) + 1
    first, last = np.full(count, NEVER), np.full(count, -NEVER)
    np.minimum.at(first, numbers, starts)
    counted = is_end | ~np.isin(numbers, numbers[is_end])
    np.maximum.at(last, numbers[counted], ends[counted])
    return first, last


def _resolve_by_steps(rows: Sequence[_Row], name: object) -> int:
    """Return the outcome of a transaction that has no commit or abort row, from those of its steps.

    Such a table usually repeats the transaction's status on each row, so statuses that disagree raise
    HistoryError, with the transaction's id `name`. There are two exceptions. "Not found" is the result of one
    step, and says nothing about the transaction. And a step may succeed in a transaction of unknown outcome.

        statuses of the steps      outcome
        ok, ok                     OK
        ok, not found (a read)     OK
        failed, failed             FAIL
        ok, unknown                INFO
        ok, failed                 HistoryError
    """
    stated = [
        (row, status if status in _DEFINITE else Status.UNKNOWN)
        for row in rows
        if (status := row.evidence.status) is not Status.NOT_FOUND
    ]
    if any(status is Status.UNKNOWN for _, status in stated):
        stated = [(row, status) for row, status in stated if status not in (Status.OK, None)]
    for (_, previous), (row, status) in pairwise(stated):
        if status is not previous:
            fix = "give all its rows the same outcome, or each attempt an id of its own"
            raise HistoryError(f"transaction {name} has two outcomes", line=row.line, fix=fix)
    outcomes = {row.outcome for row in rows}
    # "Failed" is not definite if a row also reports a timeout: the transaction may have taken effect. But the
    # resolver ignores the timeout of a row that also says "nothing found", and so does this test.
    if FAIL in outcomes and not any(
        row.evidence.timed_out and not row.evidence.found_nothing for row in rows
    ):
        return FAIL
    return INFO if outcomes & {FAIL, INFO} else OK


def _resolve_by_markers(rows: Sequence[_Row], resolver: OutcomeResolver, has_commits: bool) -> int:
    """Return the outcome of a transaction from its markers. The first case that applies decides:

        the transaction has                     outcome
        a commit that is ok or has no status    OK
        a commit of unknown outcome             INFO, even if an abort follows: the commit may have happened
        a commit that failed, or an abort       FAIL
        neither a commit nor an abort           INFO

    In the last case it is OK instead if all its steps succeeded, and no transaction of the table has a commit
    row (`has_commits` is false), since a missing commit then means nothing.
    """
    if len(begins := [row for row in rows if row.marker == "begin"]) > 1:
        problem = f"the transaction has already begun on line {begins[0].line:,}"
        raise HistoryError(problem, line=begins[1].line, fix="give each attempt an id of its own")
    commits = {row.outcome for row in rows if row.marker == "commit"}
    unsuccessful = [row.step for row in rows if row.step and row.outcome in (FAIL, INFO)]
    if commits & {None, OK}:
        outcome = OK
    elif commits:
        outcome = INFO if INFO in commits else FAIL
    elif any(row.marker == "abort" for row in rows):
        outcome = FAIL
    else:
        outcome = INFO if has_commits or unsuccessful else OK
    has_lost_write = any(kind not in (READ, SCAN) for kind, _, _ in unsuccessful)
    # A commit after an unsuccessful write is ambiguous, so the resolver decides whether it counts as OK.
    return INFO if outcome == OK and has_lost_write and resolver.is_failed_step_unknown() else outcome
