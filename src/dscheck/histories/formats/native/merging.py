"""Merge histories that were recorded concurrently, for example by several processes of one program.

    a.jsonl:  main: write(1), from time 10 to 20
    b.jsonl:  main: read() -> 1, from time 15 to 30

become one history with two concurrent operations. Both files have a process called main, so these become
`a.jsonl (1)/main` and `b.jsonl (2)/main`.

The operations are added to a new `Builder`, which sorts them by time. What else belongs to a row, such as its
alternative readings, is copied afterwards. To find the row again, its line number is packed: it also encodes
the file, by the addition of `get_line_offset`.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.histories.alternatives import Change, with_alternatives
from dscheck.histories.assertion_names import ASSERTION_DOUBTS
from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.engine_columns import mark_lines
from dscheck.histories.history import (
    FINDINGS,
    INFO,
    MISSING_PARTS,
    NEVER,
    NODE_FAILURES,
    OUTCOMES,
    Alternative,
    Event,
    History,
)
from dscheck.histories.not_found import mark_not_found, move_not_found
from dscheck.histories.sources.locations import find_common_folder, get_line_offset, unpack_lines
from dscheck.histories.stored_readings import (
    export_alternatives,
    export_doubts,
    restore_alternatives,
    restore_doubts,
)
from dscheck.histories.watched_calls import iter_watched, with_watched

_SEPARATE_CLOCKS: Final = (
    "the files were recorded with separate clocks, so only the order within each process is known; if their "
    "times are comparable, read them in time order"
)


def merge_histories(histories: Sequence[History], *, one_clock: bool, paths: Sequence[Path]) -> History:
    """Merge the operations by time. A process name that occurs in several files is prefixed with its file.

    Args:
        one_clock: whether the times of different files are comparable.
        paths: the file of each history.

    Raises:
        HistoryError: a file has no times, or its initial value or data type differs from the first file's.
    """
    builder = Builder(
        name=find_common_folder(paths).name, format=histories[0].format, ordered_in_time=one_clock
    )
    _check_compatible(histories)
    processes = [_list_processes(history) for history in histories]
    for number, history in enumerate(histories):
        others = set().union(*processes[:number], *processes[number + 1 :])
        file = f"{history.name} ({number + 1})"  # files in different folders may have the same name
        _add_operations(
            builder,
            history,
            {process: f"{file}/{process}" if process in others else process for process in processes[number]},
            get_line_offset(number),
        )
    merged = _copy_echoed(_copy_watched(builder.build(), histories), histories)
    times = _list_event_times(merged)
    hints = _merge_hints(histories)
    # Faults are placed by their times, so they are dropped if the clocks differ.
    events = (
        (moved for history in histories for moved in _reposition_faults(history, times)) if one_clock else ()
    )
    account = sum((history.account for history in histories), Account())
    if not one_clock:
        account += Account(assumptions=(_SEPARATE_CLOCKS,))
    ordered = tuple(sorted(events, key=lambda event: event.begin))
    merged = replace(merged, events=ordered, hints=hints, account=account)
    return unpack_lines(_copy_alternatives(merged, histories), paths)


def _merge_hints(histories: Sequence[History]) -> dict[str, Any]:
    """A later file overrides a hint, except one that reports a failure or limits the verdict."""
    hints = {name: value for history in histories for name, value in history.hints.items()}
    for name in hints.keys() & set(MISSING_PARTS):
        hints[name] = any(history.hints.get(name) for history in histories)
    for name in hints.keys() & {FINDINGS, NODE_FAILURES, ASSERTION_DOUBTS}:
        hints[name] = []
        for history in histories:
            entries = history.hints.get(name, ())
            # Any other value is malformed, and is kept so that the check reports it.
            hints[name] += entries if isinstance(entries, list | tuple) else [entries]
    return hints


def _copy_alternatives(merged: History, histories: Sequence[History]) -> History:
    """Give the merged operations, whose lines are packed, the alternative readings of their files.

    A `change` refers to the rows of its own file. So its effect is exported as data by packed line, and
    restored on the merged history. The reading in which failed reads mean "not found" is moved separately.
    """
    stored, not_found = [], []
    for number, history in enumerate(histories):
        lines = get_line_offset(number) + history.line.astype(np.int64)
        stored += export_alternatives(history, lines)
        merged = with_alternatives(merged, *restore_doubts(export_doubts(history, lines), history))
        not_found += lines[mark_not_found(history)].tolist()
    merged = with_alternatives(merged, *restore_alternatives(stored, merged))
    # the changes refer to packed lines, but will be applied after those have been unpacked
    merged = replace(merged, alternatives=tuple(map(partial(_bind_lines, merged.line), merged.alternatives)))
    return move_not_found(histories, merged, np.isin(merged.line, not_found))


def _bind_lines(lines: npt.NDArray[np.int64], alternative: Alternative) -> Alternative:
    """Make an alternative's change see these lines, whichever lines the history has then."""
    if alternative.change is None:
        return alternative
    return replace(alternative, change=partial(_change_with_lines, lines, alternative.change))


def _change_with_lines(lines: npt.NDArray[np.int64], change: Change, history: History) -> History:
    return replace(change(replace(history, line=lines)), line=history.line)


def _copy_watched(merged: History, histories: Sequence[History]) -> History:
    """`merged` has packed lines."""
    calls = {
        get_line_offset(number) + int(history.line[row]): call
        for number, history in enumerate(histories)
        for row, call in iter_watched(history)
    }
    lines = enumerate(merged.line.tolist() if calls else ())
    return with_watched(merged, {row: calls[line] for row, line in lines if line in calls})


def _copy_echoed(merged: History, histories: Sequence[History]) -> History:
    lines = [
        get_line_offset(number) + history.line[history.echoed].astype(np.int64)
        for number, history in enumerate(histories)
        if history.echoed is not None
    ]
    return replace(merged, echoed=mark_lines(merged.line, np.concatenate(lines))) if lines else merged


def _check_compatible(histories: Sequence[History]) -> None:
    first = histories[0]
    for history in histories:
        if history.invoke_time is None:
            problem = "the operations have no times, so they cannot be merged with those of other files"
            raise HistoryError(problem, file=history.name)
        for hint in ("datatype", "initial"):
            if history.hints.get(hint) != first.hints.get(hint):
                raise HistoryError(
                    f"the header field {hint} differs from that of {first.name}", file=history.name
                )


def _list_processes(history: History) -> set[Any]:
    return {history.values.value(int(code)) for code in np.unique(history.process)}


def _add_operations(builder: Builder, history: History, names: dict[Any, Any], line_offset: int) -> None:
    assert history.invoke_time is not None
    assert history.return_time is not None
    for row in range(len(history)):
        operation = history.operation(row)
        start, end = int(history.invoke_time[row]), int(history.return_time[row])
        number = builder.invoke(
            names[operation.process],
            operation.function,
            operation.argument,
            key=operation.key,
            at=start,
            line=line_offset + int(history.line[row]),
            micro=operation.micro,
            final=history.final is not None and bool(history.final[row]),
        )
        outcome = OUTCOMES.index(operation.outcome)
        # The builder needs a time for every response, even for an operation without a definite end.
        time = start if outcome == INFO or end == NEVER else end
        begins, commits = history.begin_stamp, history.commit_stamp
        stamps = None if begins is None or commits is None else (int(begins[row]), int(commits[row]))
        builder.respond(number, operation.result, outcome=outcome, at=time, stamps=stamps)


def _list_event_times(history: History) -> npt.NDArray[np.int64]:
    """Return the times of all invocations and completions in order, so that a position is an index."""
    assert history.invoke_time is not None
    assert history.return_time is not None
    is_completed = history.returned != NEVER
    return np.sort(np.concatenate([history.invoke_time, history.return_time[is_completed]]))


def _reposition_faults(history: History, times: npt.NDArray[np.int64]) -> Iterator[Event]:
    """Yield the history's faults with positions in the merged history, whose event times are `times`."""
    own_times = _list_event_times(history)

    def reposition(position: int) -> int:
        if position == NEVER:
            return NEVER
        time = own_times[min(position, len(own_times) - 1)]
        return int(np.searchsorted(times, time))

    for event in history.events:
        yield replace(event, begin=reposition(event.begin), end=reposition(event.end))
