"""Tables with an operation a row: what was asked and told, and when it began and ended."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import positions
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import value
from dscheck.histories.formats.columns.durations import both_times, doubts
from dscheck.histories.formats.columns.endings import Endings, Reading
from dscheck.histories.formats.columns.mapping import assign
from dscheck.histories.formats.columns.table import FINDING, FIX, READING, Table, kind
from dscheck.histories.history import INFO, NEVER, OK, History, MicroOperations
from dscheck.histories.values import NIL, Codes, Values


def operations(table: Table, endings: Endings) -> History:
    """The history in a table with an operation a row."""
    values = Values()
    count = len(table.lines)
    if not table.has("micro") and not table.has("function"):
        what = f"no column says what was asked; the columns are {table.roles.listed()}"
        raise HistoryError(what, fix="name it: {columns=function=...}")
    names, numbers = _functions(table)
    if table.has("function"):
        table.check_asked(range(count))
    argument, result = table.codes("argument", values), table.codes("result", values)
    told = table.codes("value", values)
    reading = np.array([name in READING for name in names], bool)[numbers]
    if not table.has("argument"):
        argument = np.where(reading, NIL, told)
    if not table.has("result"):
        result = np.where(reading, told, NIL)
    began, ended = intervals(table)
    outcomes = _outcomes(table, endings, ended, result, values)
    ordered = began is not None and ended is not None
    if began is None or ended is None:
        began, ended = 2 * np.arange(count), 2 * np.arange(count) + 1
    ended = np.where(outcomes == INFO, NEVER, ended)
    result = np.where(outcomes == INFO, NIL, result)
    if (wrong := np.flatnonzero(ended < began)).size:
        first, last = began[wrong[0]], ended[wrong[0]]
        what = f"it returns before it is invoked: at {last:,} ns, and it began at {first:,} ns"
        raise HistoryError(what, line=table.lines[wrong[0]])
    invoked, returned = positions(began, ended)
    rows = np.argsort(invoked, kind="stable")
    inside = _inside(table, values) if table.has("micro") else None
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
        invoke_time=began[rows] if ordered else None,
        return_time=ended[rows] if ordered else None,
        ordered_in_time=ordered,
        micro=None if inside is None else _sorted(inside, rows),
        begin_stamp=None if stamps[0] is None else stamps[0][rows],
        commit_stamp=None if stamps[1] is None else stamps[1][rows],
        name=table.name,
        format=table.format,
        hints={"warnings": doubts(table)},
    )


def _functions(table: Table) -> tuple[tuple[str, ...], npt.NDArray[np.uint16]]:
    """The names of the functions, and the number of each row's."""
    asked = table.functions if table.has("function") else ["txn"] * len(table.lines)
    if "" in asked:
        raise HistoryError("it does not say what was asked", line=table.lines[asked.index("")])
    numbers = {name: number for number, name in enumerate(dict.fromkeys(asked))}
    if len(numbers) > 1000:
        raise HistoryError("more than 1,000 functions: is this the right column?", fix=FIX)
    return tuple(numbers), np.array([numbers[name] for name in asked], np.uint16)


def intervals(table: Table) -> tuple[npt.NDArray[np.int64] | None, npt.NDArray[np.int64] | None]:
    """When operations were invoked and when they returned; neither where no column says so."""
    began, ended = table.times("invoked"), table.times("returned")
    takes_duration = table.has("duration") and (began is None or ended is None)
    table.units.check(table.headers("invoked", "returned", *["duration"] * takes_duration))
    if takes_duration:
        if began is not None:
            began, ended = both_times(table, "invoked", began)
        elif ended is not None:
            began, ended = both_times(table, "returned", ended)
        elif table.has("time"):
            header = table.roles.header("time")
            what = f"{header} may be when an operation began, or when it ended"
            raise HistoryError(
                what, fix=f"say which: {{columns=invoked={header}}} or {{columns=returned={header}}}"
            )
    if (began is None) != (ended is None):
        found, lacks = ("invoked", "returned") if ended is None else ("returned", "invoked")
        header = table.roles.header(found)
        what = (
            f"of invocation and return only one has a time: {header!r} is {found}, and no column is {lacks}"
        )
        raise HistoryError(what, fix=f"the columns are {table.roles.listed()}: {{columns={lacks}=...}}")
    if began is not None and ended is not None and not takes_duration:
        finer = table.resolution("returned") - table.resolution("invoked")
        ended = np.where(ended == NEVER, NEVER, ended + max(finer, 0))
    if began is not None and (began == NEVER).any():
        raise HistoryError("it has no time of invocation", line=table.lines[int(np.argmax(began == NEVER))])
    return began, ended


def _outcomes(
    table: Table, endings: Endings, ended: npt.NDArray[np.int64] | None, results: Codes, values: Values
) -> npt.NDArray[np.uint8]:
    """Return the outcomes, and put the results that a status implies into `results`.

    A row without a status is ok if it has a time of return.
    """
    count = len(table.lines)
    functions = table.functions if table.has("function") else ["txn"] * count
    returned = [True] * count if ended is None else (ended != NEVER).tolist()
    tells, found = table.tells().tolist(), []
    for row, function in enumerate(functions):
        outcome, result = endings.of(row, function)
        if not returned[row]:
            if outcome not in (None, INFO) and endings.reading is Reading.CAUTIOUS:
                raise HistoryError("it has an outcome, and no time of return", line=table.lines[row])
            outcome = INFO
        elif result is not None:
            results[row] = values.code(result[0])
        elif outcome in (None, OK):
            is_unknown = not tells[row] and function in FINDING and endings.lacks_result(function)
            outcome = INFO if is_unknown else OK
        found.append(outcome)
    return np.array(found, np.uint8)


def _inside(table: Table, values: Values) -> list[list[tuple[int, int, int]]]:
    """The micro-operations of each row, in codes: lists of [kind, key, value], or maps with such names."""

    def read(cell: Any) -> list[tuple[int, int, int]]:
        listed = value(cell)
        if listed is None:
            return []
        if not isinstance(listed, tuple):
            raise ValueError(f"no list of [kind, key, value]: {str(cell)[:60]}")
        parts = [_named(of) if isinstance(of, Mapping) else of for of in listed]
        if not all(isinstance(of, tuple) and len(of) == 3 for of in parts):
            raise ValueError(f"no list of [kind, key, value]: {str(cell)[:60]}")
        return [(kind(name), values.code(key), values.code(held)) for name, key, held in parts]

    return table.each("micro", read)


def _named(micro: Mapping[str, Any]) -> tuple[Any, ...]:
    """Kind, key and value of `{"op": "r", "key": "x", "value": 1}`, whatever their names are."""
    names, held = list(micro), list(micro.values())
    roles = assign(names, {}).columns
    found = next((roles[role] for role in ("value", "result", "argument") if role in roles), None)
    if not {"function", "key"} <= roles.keys():
        return ()
    return held[roles["function"]], held[roles["key"]], None if found is None else held[found]


def _sorted(inside: list[list[tuple[int, int, int]]], rows: npt.NDArray[np.int64]) -> MicroOperations:
    flat = np.array([micro for row in rows for micro in inside[row]], np.int64).reshape(-1, 3)
    return MicroOperations(
        offsets=np.cumsum([0, *(len(inside[row]) for row in rows)], dtype=np.int64),
        kind=flat[:, 0].astype(np.uint8),
        key=np.ascontiguousarray(flat[:, 1]),
        value=np.ascontiguousarray(flat[:, 2]),
    )
