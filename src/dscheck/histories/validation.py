"""Check that a history is well-formed: for example, that no process has two operations at once.

The engine's readers enforce these rules event by event. `validate` is for the output of the other readers,
and for histories built by programs. It uses whole-array operations, so that it costs less than reading.
"""

import numpy as np
import numpy.typing as npt

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, MICRO_KINDS, NEVER, OUTCOMES, History, list_columns
from dscheck.histories.values import ATOM, COMPOUND, NIL, Values

_Problem = tuple[int, str]
"""The first offending row, and what is wrong with it."""
Numbers = npt.NDArray[np.int64]


def validate(history: History) -> None:
    """Raise HistoryError, with the line of the first offending row, if the history is not well-formed."""
    count = len(history)
    for name, column in list_columns(history).items():
        if len(column) != count:
            problem = f"the column {name} has {len(column):,} rows, not {count:,}"
            raise HistoryError(problem, file=history.name)
    for check in (_check_indices, _check_positions, _check_times, _check_processes, _check_micro):
        row_and_problem = check(history)
        if row_and_problem is not None:
            row, problem = row_and_problem
            raise history.error_at(row, problem)
    _check_values(history)


def _check_indices(history: History) -> _Problem | None:
    if (row := _find_first(history.function >= len(history.functions))) is not None:
        return row, f"function number {history.function[row]} has no name"
    if (row := _find_first(history.outcome >= len(OUTCOMES))) is not None:
        return row, f"unknown outcome number {history.outcome[row]}"
    return None


def _check_positions(history: History) -> _Problem | None:
    returned = history.returned
    if (row := _find_first(np.diff(history.invoked) <= 0)) is not None:
        return row + 1, "rows are not in invocation order: this one is not invoked after the previous one"
    if (row := _find_first((returned == NEVER) != (history.outcome == INFO))) is not None:
        problem = "has a completion" if history.outcome[row] == INFO else "has no completion"
        return row, f"the operation {problem}, but its outcome is {OUTCOMES[history.outcome[row]]}"
    if (row := _find_first(returned <= history.invoked)) is not None:
        return row, "the operation returned before it was invoked"
    positions = np.sort(np.concatenate([history.invoked, returned[returned != NEVER]]))
    if (repeated := _find_first(np.diff(positions) == 0)) is not None:
        duplicate = positions[repeated]
        row = _find_first((history.invoked == duplicate) | (returned == duplicate)) or 0
        return row, f"two events have the position {duplicate}"
    return None


def _check_times(history: History) -> _Problem | None:
    if history.invoke_time is None or history.return_time is None:
        return None
    if (row := _find_first(history.return_time < history.invoke_time)) is not None:
        start, end = history.invoke_time[row], history.return_time[row]
        return row, f"time runs backwards: the operation returned at {end} but was invoked at {start}"
    return None


def _check_processes(history: History) -> _Problem | None:
    """Check that the operations of each process are sequential.

    An indeterminate operation may overlap later ones. Two operations that only touch in time are sequential.
    They need an exception, because at equal times invocations get their positions before completions. So an
    operation from time 1 to 2 and one from time 2 to 3 overlap by their positions.
    """
    order = np.argsort(history.process, kind="stable")
    before, after = order[:-1], order[1:]
    is_same_process = history.process[before] == history.process[after]
    is_determinate = history.outcome[before] != INFO
    overlap = is_same_process & is_determinate & (history.returned[before] > history.invoked[after])
    if history.invoke_time is not None and history.return_time is not None:
        overlap &= history.return_time[before] != history.invoke_time[after]
        # The times must agree with the order of the process too. An indeterminate operation has no end, so
        # the next one only must not begin before it. Overlaps get their own message below.
        end = np.where(is_determinate, history.return_time[before], history.invoke_time[before])
        index = _find_first(is_same_process & (history.invoke_time[after] < end) & ~overlap)
        if index is not None:
            process = history.values.value(int(history.process[after[index]]))
            line = history.line[before[index]]
            return (
                int(after[index]),
                f"time runs backwards in process {process}: line {line} has a later time",
            )
    if (index := _find_first(overlap)) is not None:
        process = history.values.value(int(history.process[after[index]]))
        problem = (
            f"process {process} has two operations at once: the one on line {history.line[before[index]]}"
        )
        return int(after[index]), f"{problem} has not returned"
    return None


def _check_micro(history: History) -> _Problem | None:
    micro = history.micro
    if micro is None:
        return None
    sizes = {len(micro.kind), len(micro.key), len(micro.value)}
    ends = micro.offsets[-1:].tolist()
    if len(micro.offsets) != len(history) + 1 or micro.offsets[0] != 0 or sizes != set(ends):
        raise HistoryError("the micro-operation columns have inconsistent lengths", file=history.name)
    if (row := _find_first(np.diff(micro.offsets) < 0)) is not None:
        return row, "the transaction has a negative number of micro-operations"
    if (index := _find_first(micro.kind >= len(MICRO_KINDS))) is not None:
        row = int(np.searchsorted(micro.offsets, index, "right")) - 1
        return row, f"unknown micro-operation kind {micro.kind[index]}"
    return None


def _check_values(history: History) -> None:
    """Check that every value code has a value, and that no compound contains itself."""
    columns = {name: getattr(history, name) for name in ("process", "key", "argument", "result")}
    for name, column in columns.items():
        if (row := _find_first(~_is_valid_code(column, history.values))) is not None:
            problem = f"the {name} has the unknown value code {column[row]}"
            raise history.error_at(row, problem)
    items = np.frombuffer(history.values.items, np.int64)
    nested = [items] if history.micro is None else [items, history.micro.key, history.micro.value]
    if not all(_is_valid_code(column, history.values).all() for column in nested):
        raise HistoryError("a value contains an unknown value code", file=history.name)
    # A compound may contain only compounds with smaller numbers, which rules out cycles.
    owner = np.repeat(np.arange(len(history.values.kinds)), np.diff(history.values.offsets))
    if ((items >= COMPOUND) & (items < ATOM) & (items - COMPOUND >= owner)).any():
        raise HistoryError("a value contains itself", file=history.name)


def _is_valid_code(codes: Numbers, values: Values) -> npt.NDArray[np.bool_]:
    atoms, compounds = len(values.atoms), len(values.kinds)
    small = 2**60  # integers below this are their own codes
    is_valid: npt.NDArray[np.bool_] = (codes > -small) & (codes < small)
    is_valid |= codes == NIL
    is_valid |= (codes >= COMPOUND) & (codes < COMPOUND + compounds)
    is_valid |= (codes >= ATOM) & (codes < ATOM + atoms)
    return is_valid


def _find_first(mask: npt.NDArray[np.bool_]) -> int | None:
    index = int(mask.argmax()) if len(mask) else 0
    return index if len(mask) and mask[index] else None
