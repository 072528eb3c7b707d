"""Allow for the events that are missing in a Jepsen history.

    {:index 1,   :type :ok,     :f :write, :value 1}
    {:index 410, :type :invoke, :f :read}
    {:index 411, :type :ok,     :f :read,  :value 4}

The 408 events in the gap may include a write of 4, which may even take effect much later, after a timeout.
A filter that removes the nemesis or the other keys leaves harmless gaps. The file does not show what was
removed, so only the user can rule out the missing calls.

A gap never makes a history pass. It only withdraws a violation that the missing calls could explain.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.alternatives import Change, forget_outcomes, with_alternatives
from dscheck.histories.formats.engine_columns import Columns
from dscheck.histories.history import FAIL, INFO, PARTIAL, TRUNCATED, Alternative, History

_NAME: Final = "missing-events"
_UNIQUE_VALUES: Final = ("list-append", "rw-register")
"""The data types of Elle's workloads, which never write a value twice to a key."""


def allow_for_gaps(history: History, columns: Columns) -> History:
    """Add the reading in which calls are missing, if the indices have a gap. The positions of `history` must
    still be those of the engine."""
    if columns["first_gap"] is None:
        return history
    before, after, position = columns["first_gap"]
    where = f"between the indices {before} and {after}"
    if columns["drained"]:  # the history is only a sample, so the reading explains any violation
        return _add_reading(history, where, None)
    is_later = history.returned >= position
    if _has_unique_values(history):
        # After a gap, a completion may be that of its process's next call, so a failure proves nothing.
        failed = history.places[is_later & (history.outcome == FAIL)]
        return _add_reading(history, where, partial(_forget_and_mark, failed, PARTIAL))
    return _add_reading(history, where, partial(_forget_and_mark, history.places[is_later], TRUNCATED))


def allow_for_missing_start(history: History, indices: Sequence[int]) -> History:
    """The same for the events before the first of these indices. A file without gaps may count from 1."""
    has_gap = any(alternative.name == _NAME for alternative in history.alternatives)
    if (first := min(indices, default=0)) <= (0 if has_gap else 1):
        return history
    change = partial(_forget_and_mark, history.places[:0], PARTIAL) if _has_unique_values(history) else None
    return _add_reading(history, f"before the index {first}", change)


def _add_reading(history: History, where: str, change: Change | None) -> History:
    cause = f"the events that are missing {where}"
    return with_alternatives(
        history, Alternative(cause, "check the whole history", change=change, name=_NAME)
    )


def _has_unique_values(history: History) -> bool:
    """If so, an anomaly among some transactions is one of the whole run."""
    return history.metadata.datatype in _UNIQUE_VALUES


def _forget_and_mark(places: npt.NDArray[np.int64], hint: str, history: History) -> History:
    """The reading with this hint, in which the calls at these places have no known outcome."""
    rows = np.isin(history.places, places)
    unfailed = replace(history, outcome=np.where(rows, np.uint8(INFO), history.outcome))
    return replace(forget_outcomes(rows, unfailed), hints={**history.hints, hint: True})
