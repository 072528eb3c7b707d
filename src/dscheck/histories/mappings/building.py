"""Build a history from the items that a user's mapping has returned.

    Invoke("put", 1, process="ann", time=3)       function  argument  process  invoked  returned
    Return(process="ann", time=5)                 put       1         ann      3        5

Invocations are paired with their returns. The operations then form a table with a column for each keyword of
`Op`, and the reader of tables builds the history from that.
"""

from array import array
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from datetime import timedelta
from functools import partial
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.commands import CREATING_COMMANDS
from dscheck.common.lexicon.outcomes import APPLIED_REPLIES, REFUSED_REPLIES
from dscheck.common.lexicon.words import normalise_name
from dscheck.common.mappings import (
    MappingOptions,
)
from dscheck.common.option_names import OptionFormatter, current_formatter, use_formatter
from dscheck.histories.building import CHANGED_STEP, CHANGED_STEP_FIX
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.reading import read_mapped_table
from dscheck.histories.history import OK, History
from dscheck.histories.mappings.events import pair_events
from dscheck.histories.mappings.running import MappingRun
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.sources.locations import (
    get_line_offset,
)
from dscheck.histories.vocabulary import current_vocabulary, has_usual_functions

Lines = npt.NDArray[np.int64]

FORMAT: Final = "mapping"
_TIME_ROLES: Final = ("invoked", "returned", "duration")


def build_from_items(run: MappingRun, options: MappingOptions, name: str) -> tuple[History, Lines]:
    """Return the history and, for each item, the line of the operation that it belongs to.

    An operation has the line of its first item, and a transaction that of its first micro-operation:

        line   item         `lines`, by operation    `item_lines`, by item
        1      Invoke A     1                        1
        2      Invoke B     2                        2
        3      Return A                              1
        4      Return B                              2
    """
    units = {"invoked": options.time_unit, "returned": options.time_unit, "duration": options.duration_unit}
    lines, item_lines, is_timed = run.lines, np.array(run.lines), True
    changed_steps: dict[int, int] = {}
    if run.items.has_events:
        operations, first, last, is_timed, changed_steps = pair_events(run.items.to_objects(), run.lines)
        run.items.replace(operations)
        lines = array("q", [run.lines[index] for index in first])
        item_lines[last] = lines
    if not is_timed:
        # For events without times, `pair_events` has used their indices as times. These order the events of
        # one file. They get an arbitrary unit for the table reader, and are dropped at the end.
        _check_one_file(run.lines)
        units = dict.fromkeys(_TIME_ROLES, "ns")
    columns = run.items.pop_columns()
    _check_columns(columns, lines)
    datatype = options.hints.get("datatype")
    # Conditional writes need the data type `versioned-kv`, unless the user has chosen another. Only in a
    # check against a built-in type do `setnx` and `cas` have their usual meanings.
    may_be_store = datatype == "versioned-kv" or (datatype is None and has_usual_functions())
    if may_be_store and (_expand_creating_writes(columns, lines) or _has_cas_with_fields(columns)):
        datatype = "versioned-kv"
    if timedelta in columns.get("duration", Column.of(())).types:
        columns["duration"] = columns["duration"].recode(_format_timedelta)
    if "transaction" in columns:
        item_lines = _find_first_steps(columns, lines, item_lines)
    if "id" in columns:
        columns["call"] = columns.pop("id")  # the table reader's name for this role
        # Without a process, the table reader would use the id as one, but an id may be None. So each
        # operation gets a process of its own.
        columns.setdefault("process", Column.of(range(len(lines))))
    known_units = {role: unit for role, unit in units.items() if unit and role in columns}
    with _advise_on_mapping():
        history = read_mapped_table(name, FORMAT, columns, lines, known_units, datatype)
    is_changed = np.isin(history.line, list(changed_steps)) & (history.outcome == OK)
    if is_changed.any():
        line = int(history.line[is_changed][0])
        raise HistoryError(f"{CHANGED_STEP} {changed_steps[line]}", line=line, fix=CHANGED_STEP_FIX)
    if not is_timed:
        history = replace(history, invoke_time=None, return_time=None)
    hints = {**history.hints, **options.hints, **({"datatype": datatype} if datatype else {})}
    return replace(history, hints=hints), item_lines


@contextmanager
def _advise_on_mapping() -> Iterator[None]:
    """Make the table reader's messages in this block refer to the mapping, and not to options for tables."""
    try:
        with use_formatter(partial(_format_option, current_formatter())):
            yield
    except HistoryError as error:
        for question in (error, *getattr(error, "questions", ())):
            question.fix = _drop_table_advice(question.fix or "")
        raise


def _format_option(outer: OptionFormatter, name: str, value: str) -> str:
    """Name a keyword of `Op` in place of the option `columns`, which has no effect with a mapping."""
    return f"{value} in the mapping" if name == "columns" else outer(name, value)


def _drop_table_advice(fix: str) -> str | None:
    return "; ".join(part for part in fix.split("; ") if "{columns=" not in part) or None


def _has_cas_with_fields(columns: Mapping[str, Column]) -> bool:
    """Return whether a `cas` has an argument such as `{"value": 1, "if_version": 7}`."""
    if "argument" not in columns or "cas" not in columns["function"].distinct:
        return False
    calls = zip(columns["function"], columns["argument"], strict=True)
    return any(name == "cas" and isinstance(cell, dict) and "if_version" in cell for name, cell in calls)


def _expand_creating_writes(columns: dict[str, Column], lines: Sequence[int]) -> bool:
    """Turn each `setnx(v)` into `put({"value": v, "if_absent": True})`. Return whether there was one.

    The same goes for the other `CREATING_COMMANDS`. A reply that says whether the write was applied becomes
    True or False.
    """
    renamed = current_vocabulary().functions

    def is_creating(name: Any) -> bool:
        return normalise_name(renamed.get(str(name).lower(), str(name))) in CREATING_COMMANDS

    role = "argument" if "argument" in columns else "value"
    if role not in columns or not any(map(is_creating, columns["function"].distinct)):
        return False
    replies = dict.fromkeys(APPLIED_REPLIES, True) | dict.fromkeys(REFUSED_REPLIES, False)
    changes: dict[str, Callable[[Any], Any]] = {
        "function": lambda _: "put",
        role: lambda cell: {**(cell if isinstance(cell, dict) else {"value": cell}), "if_absent": True},
        "result": lambda cell: replies.get(cell, cell) if isinstance(cell, int | str) else cell,
    }
    rows = columns["function"].map(is_creating, np.bool_)
    for cell, line, is_changed in zip(columns[role], lines, rows, strict=True):
        if is_changed and (cell is MISSING or (isinstance(cell, dict) and "value" not in cell)):
            raise HistoryError("a write if absent has no value", line=line, fix="give it as the argument")
    for name in changes.keys() & columns.keys():
        cells = zip(columns[name], rows, strict=True)
        columns[name] = Column.of([changes[name](cell) if is_changed else cell for cell, is_changed in cells])
    return True


def _check_columns(columns: Mapping[str, Column], lines: Sequence[int]) -> None:
    functions = columns["function"]
    for row, function in zip(functions.first_rows, functions.distinct, strict=True):
        if not isinstance(function, str | int) or not str(function).strip():
            fix = 'give its name, such as "get", or return [] to pass over the record'
            raise HistoryError(f"the function is {function!r:.80}", line=lines[row], fix=fix)
    times = [role for role in _TIME_ROLES if role in columns]
    if "id" in columns and (not times or columns.keys() & {"micro", "transaction"}):
        problem = "id= needs operations that have times, and are not transactions"
        raise HistoryError(problem, line=lines[0], fix="return one Op for all attempts of a call")
    if len(times) == 1:
        fix = (
            "give two of invoked, returned and duration. If the log has one time for each operation, give it "
            "as both only if the operation took effect at that very time; otherwise give no times. If a call "
            "and its reply have a record each, return Invoke(..., time=) and Return(..., time=)"
        )
        raise HistoryError(f"the operations have no time but {times[0]}=", line=lines[0], fix=fix)


def _check_one_file(lines: Sequence[int]) -> None:
    """Raise HistoryError if these lines, which are in order, are from several files.

    With several logs, a line number has a multiple of `get_line_offset(0)` added, which identifies its file.
    """
    if lines[0] // get_line_offset(0) != lines[-1] // get_line_offset(0):
        problem = "the events of several files have no times, so their order is unknown"
        raise HistoryError(problem, fix="give each Invoke and Return a time")


def _format_timedelta(cell: Any) -> Any:
    return f"{cell // timedelta(microseconds=1)}us" if isinstance(cell, timedelta) else cell


def _find_first_steps(columns: Mapping[str, Column], lines: Sequence[int], item_lines: Lines) -> Lines:
    """Replace the line of each micro-operation by that of the first one of its transaction."""
    processes = columns.get("process") or Column.repeat(None, len(lines))
    first_lines: dict[tuple[str, str], int] = {}
    starts = {
        line: first_lines.setdefault((str(process), str(transaction)), line)
        for process, transaction, line in zip(processes, columns["transaction"], lines, strict=True)
        if transaction is not None
    }
    return np.array([starts.get(line, line) for line in item_lines.tolist()], np.int64)
