"""Compare the column of micro-operations with other cells that list them too, which no checker reads."""

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.histories.building import Micro, find_changed_step
from dscheck.histories.formats.columns.typed_cells import list_steps
from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, Codes

_FIX = (
    "name the column of the completed steps with {columns=micro=...}; if the system lost one, that is its bug"
)


def check_repeated_steps(history: History, results: Codes) -> None:
    """Raise HistoryError if an ok transaction lacks a step of its argument, or a value in `results`."""
    for codes, find_missing in ((history.argument, find_changed_step), (results, _find_missing_value)):
        for row in np.flatnonzero((history.outcome == OK) & (codes >= COMPOUND) & (codes < ATOM)).tolist():
            try:
                listed = list_steps(history.values.value(int(codes[row])))
            except ValueError, DscheckError:  # it lists something else
                continue
            if step := find_missing(listed, list(history.operation(row).micro)):
                problem = (
                    f"the transaction is ok, but its micro-operations lack step {step} of another column"
                )
                raise history.error_at(row, problem, fix=_FIX)


def _find_missing_value(listed: list[Micro], steps: list[Micro]) -> int | None:
    missing = (number for number, step in enumerate(listed, 1) if step[2] is not None and step not in steps)
    return next(missing, None)
