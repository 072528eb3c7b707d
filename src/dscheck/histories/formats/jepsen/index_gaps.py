"""Allow for the events that are missing in the middle of a Jepsen history.

    {:index 1,   :type :ok,     :f :write, :value 1}
    {:index 410, :type :invoke, :f :read}
    {:index 411, :type :ok,     :f :read,  :value 4}

The 408 events in the gap may include a write of 4, which may even take effect much later, after a timeout.
A filter that removes the nemesis or the other keys leaves harmless gaps. The file does not show what was
removed, so only the user can rule out the missing calls.

A gap never makes a history pass. It only withdraws a violation that the missing calls could explain.
"""

from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.alternatives import forget_calls, with_alternatives
from dscheck.histories.formats.engine_columns import Columns
from dscheck.histories.history import PARTIAL, TRUNCATED, Alternative, History

_UNIQUE_VALUES: Final = ("list-append", "rw-register")
"""The data types of Elle's workloads, which never write a value twice to a key."""


def allow_for_gaps(history: History, columns: Columns) -> History:
    """Add the reading in which calls are missing, if the indices have a gap. The positions of `history` must
    still be those of the engine."""
    if columns["first_gap"] is None:
        return history
    before, after, position = columns["first_gap"]
    cause = f"the events that are missing between the indices {before} and {after}"
    reading = Alternative(cause, "check the whole history", name="missing-events")
    if columns["drained"]:  # the history is only a sample, so the reading explains any violation
        return with_alternatives(history, reading)
    if history.metadata.datatype in _UNIQUE_VALUES:  # an anomaly among some transactions is one of the run
        return with_alternatives(history, replace(reading, change=_mark_partial))
    later = history.places[history.returned >= position]
    return with_alternatives(history, replace(reading, change=partial(_end_before, later)))


def _end_before(later: npt.NDArray[np.int64], history: History) -> History:
    """The reading in which the recording ends at the gap, so that the `later` calls have no known outcome."""
    return replace(forget_calls(later, history), hints={**history.hints, TRUNCATED: True})


def _mark_partial(history: History) -> History:
    return replace(history, hints={**history.hints, PARTIAL: True})
