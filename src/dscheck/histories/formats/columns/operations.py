"""Read tables with one operation per row."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import positions
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import MISSING, parse_value
from dscheck.histories.formats.columns.durations import derive_intervals, list_precision_warnings
from dscheck.histories.formats.columns.mapping import assign_roles
from dscheck.histories.formats.columns.outcomes import OutcomeResolver, Reading
from dscheck.histories.formats.columns.table import (
    COLUMNS_FIX,
    NEEDS_RESULT,
    VALUE_IS_RESULT,
    Table,
    parse_micro_kind,
)
from dscheck.histories.history import INFO, NEVER, OK, History, MicroOperations
from dscheck.histories.values import NIL, Codes, Values


def read_operation_rows(table: Table, resolver: OutcomeResolver) -> History:
    values = Values()
    count = len(table.lines)
    if not table.has("micro") and not table.has("function"):
        problem = f"no column is the function; the columns are {table.roles.list_headers()}"
        raise HistoryError(problem, fix="name it: {columns=function=...}")
    names, numbers = _number_functions(table)
    if table.has("function"):
        steps = table.cells("micro") or [None] * count  # a transaction's values are in its micro-operations
        table.check_arguments(row for row in range(count) if steps[row] in (None, "", MISSING))
    argument, result = table.codes("argument", values), table.codes("result", values)
    value_codes = table.codes("value", values)
    is_read = np.array([name in VALUE_IS_RESULT for name in names], bool)[numbers]
    if not table.has("argument"):
        argument = np.where(is_read, NIL, value_codes)
    if not table.has("result"):
        result = np.where(is_read, value_codes, NIL)
    starts, ends = read_intervals(table)
    outcomes = _resolve_outcomes(table, resolver, ends, result, values)
    ordered = starts is not None and ends is not None
    if starts is None or ends is None:
        starts, ends = 2 * np.arange(count), 2 * np.arange(count) + 1
    ends = np.where(outcomes == INFO, NEVER, ends)
    result = np.where(outcomes == INFO, NIL, result)
    if (backwards := np.flatnonzero(ends < starts)).size:
        first, last = starts[backwards[0]], ends[backwards[0]]
        problem = f"the operation returns at {last:,} ns, before it is invoked at {first:,} ns"
        raise HistoryError(problem, line=table.lines[backwards[0]])
    invoked, returned = positions(starts, ends)
    rows = np.argsort(invoked, kind="stable")
    micro = _parse_micro(table, values) if table.has("micro") else None
    stamps = [table.times(role) for role in ("begin_stamp", "commit_stamp")]
    process = table.codes("process", values) if table.has("process") else np.arange(count)
    return History(
        process=process[rows],
        function=numbers[rows],
        outcome=outcomes[rows],
        key=table.codes("key", values)[rows],
        argument=argument[rows],
        result=result[rows],
        invoked=invoked[rows],
        returned=returned[rows],
        functions=names,
        values=values,
        line=np.asarray(table.lines, np.int64)[rows],
        invoke_time=starts[rows] if ordered else None,
        return_time=ends[rows] if ordered else None,
        ordered_in_time=ordered,
        micro=None if micro is None else _build_micro(micro, rows),
        begin_stamp=None if stamps[0] is None else stamps[0][rows],
        commit_stamp=None if stamps[1] is None else stamps[1][rows],
        name=table.name,
        format=table.format,
        hints={"warnings": list_precision_warnings(table)},
    )


def _number_functions(table: Table) -> tuple[tuple[str, ...], npt.NDArray[np.uint16]]:
    """Return the function names, and each row's index into them."""
    names = table.functions if table.has("function") else ["txn"] * len(table.lines)
    if "" in names:
        fix = "add it or, if the row is no operation, skip it with {ignore_lines=REGEX}"
        raise HistoryError("the row has no function", line=table.lines[names.index("")], fix=fix)
    numbers = {name: number for number, name in enumerate(dict.fromkeys(names))}
    if len(numbers) > 1000:
        raise HistoryError("the function column has more than 1,000 distinct values", fix=COLUMNS_FIX)
    return tuple(numbers), np.array([numbers[name] for name in names], np.uint16)


def read_intervals(
    table: Table, *, needs_starts: bool = True
) -> tuple[npt.NDArray[np.int64] | None, npt.NDArray[np.int64] | None]:
    """Return the invocation and completion times, or (None, None) if the table has no times."""
    starts, ends = table.times("invoked"), table.times("returned")
    takes_duration = table.has("duration") and (starts is None or ends is None)
    table.units.check(table.headers("invoked", "returned", *["duration"] * takes_duration))
    if takes_duration:
        if starts is not None:
            starts, ends = derive_intervals(table, "invoked", starts)
        elif ends is not None:
            starts, ends = derive_intervals(table, "returned", ends)
        elif table.has("time"):
            header = table.roles.header("time")
            problem = f"{header} may be either the start or the end of an operation"
            raise HistoryError(
                problem, fix=f"use {{columns=invoked={header}}} or {{columns=returned={header}}}"
            )
    if (starts is None) != (ends is None):
        present, absent = ("invoked", "returned") if ends is None else ("returned", "invoked")
        header = table.roles.header(present)
        problem = f"the column {header!r} has the role {present}, but no column has the role {absent}"
        raise HistoryError(
            problem, fix=f"the columns are {table.roles.list_headers()}; use {{columns={absent}=...}}"
        )
    if starts is not None and ends is not None and not takes_duration:
        finer = table.resolution("returned") - table.resolution("invoked")
        ends = np.where(ends == NEVER, NEVER, ends + max(finer, 0))
    if needs_starts and starts is not None and (starts == NEVER).any():
        raise HistoryError(
            "the row has no invocation time", line=table.lines[int(np.argmax(starts == NEVER))]
        )
    return starts, ends


def _resolve_outcomes(
    table: Table,
    resolver: OutcomeResolver,
    ends: npt.NDArray[np.int64] | None,
    results: Codes,
    values: Values,
) -> npt.NDArray[np.uint8]:
    """Return the outcomes, and store the results that statuses imply in `results`.

    A row without a status is ok if it has a completion time.
    """
    count = len(table.lines)
    functions = table.functions if table.has("function") else ["txn"] * count
    returned = [True] * count if ends is None else (ends != NEVER).tolist()
    has_result, outcomes = table.mark_results().tolist(), []
    for row, function in enumerate(functions):
        outcome, result = resolver.resolve(row, function)
        if not returned[row]:
            if outcome not in (None, INFO) and resolver.reading is Reading.CAUTIOUS:
                raise HistoryError("the row has an outcome but no completion time", line=table.lines[row])
            outcome = INFO
        elif result is not None:
            results[row] = values.code(result[0])
        elif outcome in (None, OK):
            is_unknown = (
                not has_result[row]
                and function in NEEDS_RESULT
                and resolver.is_missing_result_unknown(function)
            )
            outcome = INFO if is_unknown else OK
        outcomes.append(outcome)
    return np.array(outcomes, np.uint8)


def _parse_micro(table: Table, values: Values) -> list[list[tuple[int, int, int]]]:
    """Encode each row's micro-operations, given as [kind, key, value] lists or as maps with such fields."""

    def read(cell: Any) -> list[tuple[int, int, int]]:
        listed = tuple(map(tuple, cell or ())) if table.is_exact else parse_value(cell)
        if listed is None:
            return []
        if not isinstance(listed, tuple):
            raise ValueError(f"expected a list of [kind, key, value]: {str(cell)[:60]}")
        parts = [_unpack_micro_map(part) if isinstance(part, Mapping) else part for part in listed]
        if not all(isinstance(part, tuple) and len(part) == 3 for part in parts):
            raise ValueError(f"expected a list of [kind, key, value]: {str(cell)[:60]}")
        return [(parse_micro_kind(name), values.code(key), values.code(item)) for name, key, item in parts]

    return table.parse_column("micro", read)


def _unpack_micro_map(micro: Mapping[str, Any]) -> tuple[Any, ...]:
    """Return (kind, key, value) of a map such as `{"op": "r", "key": "x", "value": 1}`, or else ()."""
    names, items = list(micro), list(micro.values())
    roles = assign_roles(names, {}).columns
    value_index = next((roles[role] for role in ("value", "result", "argument") if role in roles), None)
    if not {"function", "key"} <= roles.keys():
        return ()
    return items[roles["function"]], items[roles["key"]], None if value_index is None else items[value_index]


def _build_micro(steps: list[list[tuple[int, int, int]]], rows: npt.NDArray[np.int64]) -> MicroOperations:
    flat = np.array([micro for row in rows for micro in steps[row]], np.int64).reshape(-1, 3)
    return MicroOperations(
        offsets=np.cumsum([0, *(len(steps[row]) for row in rows)], dtype=np.int64),
        kind=flat[:, 0].astype(np.uint8),
        key=np.ascontiguousarray(flat[:, 1]),
        value=np.ascontiguousarray(flat[:, 2]),
    )
