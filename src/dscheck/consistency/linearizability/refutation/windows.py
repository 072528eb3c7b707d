"""Cut a window out of a history, as a short history that the general search can decide.

    write(1)       |--- timed out                                optional: it may still take effect
    write(2)   |---|                                             left out
    write(3)          |--------|                                 optional: it may have preceded the anchor
    write(4)              |--|                                   the anchor, which is moved to the front
    read -> 2                      |---|                         required
    write(5)                         |------|                    optional: it may follow the end
                                       ^ the end

Take any linearization of the history, and keep what follows the anchor and precedes the end. That has every
call that lies between the two, and otherwise only calls that overlap one of them or have timed out. So it is
a linearization of the window, and a window without one proves a violation.
"""

from dataclasses import dataclass
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck._engine import LinearizationReport
from dscheck.common.limits import Limits
from dscheck.consistency.linearizability.refutation.relaxation import Parts, Relaxation, Scope
from dscheck.consistency.linearizability.search import OPTIONAL, REQUIRED, HistorySearch, Rows
from dscheck.consistency.linearizability.transition_table import TransitionTable
from dscheck.histories.history import INFO, OK, History
from dscheck.histories.values import NIL, Values
from dscheck.specifications.specification import UNKNOWN, Call

_ANCHOR_CANDIDATES: Final = 200
"""The number of calls among which an anchor is sought."""
_ANCHOR_CHOICES: Final = 4
"""Of so many anchors the shortest is taken, since the calls that overlap it become optional."""


@dataclass(frozen=True, slots=True)
class Window:
    relaxation: Relaxation
    scope: Scope
    search: HistorySearch
    """Its history has the opening calls, and then the translated ones."""
    rows: list[int]
    """The original rows of the translated calls."""
    opening_count: int
    weak: npt.NDArray[np.uint8]
    end: int
    """The last event position that counts."""

    def linearize(self, limits: Limits) -> LinearizationReport:
        return self.search.linearize(limits, weak=self.weak.tobytes(), until=self.end)


def find_anchor(relaxation: Relaxation, parts: Parts, position: int) -> int | None:
    """Return the row of an anchor that completed shortly before this event position."""
    history, rows = relaxation.history, relaxation.select_rows(parts)
    earlier = rows[(history.returned[rows] < position) & (history.outcome[rows] == OK)]
    anchors: list[int] = []
    for row in reversed(earlier[-_ANCHOR_CANDIDATES:].tolist()):
        if relaxation.is_anchor(row, parts):
            anchors.append(row)
            if len(anchors) == _ANCHOR_CHOICES:
                break
    return min(anchors, key=lambda row: int(history.returned[row] - history.invoked[row]), default=None)


def select_rows(relaxation: Relaxation, scope: Scope, end: int) -> Rows:
    """Return the rows that can take effect after the anchor, and up to the event position `end`."""
    history, rows = relaxation.history, relaxation.select_rows(scope.parts)
    rows = rows[history.invoked[rows] <= end]
    if scope.anchor is not None:
        rows = rows[(history.returned[rows] >= history.invoked[scope.anchor]) & (rows != scope.anchor)]
    return rows


def build_window(relaxation: Relaxation, scope: Scope, end: int) -> Window | None:
    opened = relaxation.open_window(scope)
    if opened is None:
        return None
    specification, opening = opened
    translations = {
        row: relaxation.translate(row, scope) for row in select_rows(relaxation, scope, end).tolist()
    }
    calls = {row: call for row, call in translations.items() if call is not None}
    original, rows = relaxation.history, list(calls)
    is_optional = original.outcome[rows] == INFO
    if scope.anchor is not None:
        is_optional |= original.invoked[rows] <= original.returned[scope.anchor]
    # The opening calls run one after another, before all others.
    starts = original.invoked[rows].min(initial=0) + 2 * np.arange(-len(opening), 0)
    history = _build_history(
        [*opening, *calls.values()],
        np.concatenate([starts, original.invoked[rows]]),
        np.concatenate([starts + 1, original.returned[rows]]),
    )
    weak = np.concatenate([np.full(len(opening), REQUIRED), np.where(is_optional, OPTIONAL, REQUIRED)])
    search = HistorySearch.prepare(history, TransitionTable(specification))
    return Window(relaxation, scope, search, rows, len(opening), weak.astype(np.uint8), end)


def _build_history(
    calls: list[Call], invoked: npt.NDArray[np.int64], returned: npt.NDArray[np.int64]
) -> History:
    values = Values()
    functions = tuple(dict.fromkeys(call.function for call in calls))
    return History(
        process=np.array([values.code(call.process) for call in calls], np.int64),
        function=np.array([functions.index(call.function) for call in calls], np.uint16),
        outcome=np.array([INFO if call.result is UNKNOWN else OK for call in calls], np.uint8),
        key=np.full(len(calls), NIL),
        argument=np.array([values.code(call.argument) for call in calls], np.int64),
        result=np.array(
            [NIL if call.result is UNKNOWN else values.code(call.result) for call in calls], np.int64
        ),
        invoked=invoked,
        returned=returned,
        functions=functions,
        values=values,
        line=np.zeros(len(calls), np.int64),
    )
