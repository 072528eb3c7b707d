"""Allow for the events that are missing in the middle of a Jepsen history.

    {:index 1,   :type :ok,     :f :write, :value 1}
    {:index 410, :type :invoke, :f :read}
    {:index 411, :type :ok,     :f :read,  :value 4}

The 408 events in the gap may include a write of 4. But gaps are harmless if a filter has removed the nemesis,
or the other keys. A filter leaves similar gaps throughout a file, whereas a cut leaves one that stands out.
A short file may have been picked by hand, so each of its gaps counts.

A gap never makes a history pass. It only withdraws a violation that the missing calls could explain.
"""

from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

from dscheck.histories.alternatives import forget_calls, with_alternatives
from dscheck.histories.formats.engine_columns import Columns
from dscheck.histories.formats.jepsen.excerpt_signs import MAX_PASTED_CALLS
from dscheck.histories.history import PARTIAL, Alternative, History

_UNIQUE_VALUES: Final = ("list-append", "rw-register")
"""The data types of Elle's workloads, which never write a value twice to a key."""
_OUTLIER_FACTOR: Final = 20
"""If keys are chosen at random, the longest of a million gaps of a filter is about 14 times their mean."""


class _Gap(NamedTuple):
    before: int
    """The index of the event before the gap."""
    after: int
    missing: int
    """The number of missing events."""
    position: int
    """The position of the event after the gap."""


def allow_for_gaps(history: History, columns: Columns) -> History:
    """Add the reading in which calls are missing, if the indices suggest that. The positions of `history`
    must still be those of the engine."""
    if (gap := _find_cut(columns)) is None:
        return history
    cause = f"the events that are missing between the indices {gap.before} and {gap.after}"
    reading = Alternative(cause, "check the whole history", name="missing-events")
    if columns["drained"]:  # the history is only a sample, so the reading explains any violation
        return with_alternatives(history, reading)
    if history.metadata.datatype in _UNIQUE_VALUES:  # an anomaly among some transactions is one of the run
        return with_alternatives(history, replace(reading, change=_mark_partial))
    later = history.places[history.returned >= gap.position]
    return with_alternatives(history, replace(reading, change=partial(forget_calls, later)))


def _find_cut(columns: Columns) -> _Gap | None:
    """Return the first gap that a filter does not explain."""
    longest, missing, steps = columns["index_gaps"]
    if not (gaps := list(map(_Gap._make, longest))):
        return None
    if steps < 2 * MAX_PASTED_CALLS:
        return gaps[0]
    mean_step = 1 + (missing - gaps[-1].missing) / steps
    return next((gap for gap in gaps if gap.missing > _OUTLIER_FACTOR * mean_step), None)


def _mark_partial(history: History) -> History:
    return replace(history, hints={**history.hints, PARTIAL: True})
