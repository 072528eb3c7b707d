"""Allow for the events that are missing in the middle of a Jepsen history.

    {:index 1,   :type :ok,     :f :write, :value 1}
    {:index 410, :type :invoke, :f :read}
    {:index 411, :type :ok,     :f :read,  :value 4}

The 408 events in the gap may include a write of 4. But gaps are harmless if a filter has removed the nemesis,
or the other keys. A filter leaves many similar gaps, and among those only one that stands out counts. A few
gaps, or those of a short file, may all be cuts.

A gap never makes a history pass. It only withdraws a violation that the missing calls could explain.
"""

from dataclasses import replace
from functools import partial
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.alternatives import forget_calls, with_alternatives
from dscheck.histories.formats.engine_columns import Columns
from dscheck.histories.formats.jepsen.excerpt_signs import MAX_PASTED_CALLS
from dscheck.histories.history import PARTIAL, Alternative, History
from dscheck.histories.values import NIL

_UNIQUE_VALUES: Final = ("list-append", "rw-register")
"""The data types of Elle's workloads, which never write a value twice to a key."""
_MAX_CUTS: Final = 20
_MIN_UNIQUE_WRITES: Final = 10
"""If so many writes never repeat a value, the missing ones are taken not to either."""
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
    return with_alternatives(history, replace(reading, change=partial(_forget_affected, later)))


def _find_cut(columns: Columns) -> _Gap | None:
    """Return the first gap that a filter does not explain."""
    longest, count, missing, steps = columns["index_gaps"]
    if not (gaps := list(map(_Gap._make, longest))):
        return None
    if count <= _MAX_CUTS or steps < 2 * MAX_PASTED_CALLS:
        return gaps[0]
    mean_step = 1 + (missing - gaps[-1].missing) / steps
    return next((gap for gap in gaps if gap.missing > _OUTLIER_FACTOR * mean_step), None)


def _forget_affected(later: npt.NDArray[np.int64], history: History) -> History:
    """Forget the outcomes of those `later` calls that a missing call may have affected.

    In general, that is all of them. For registers with unique values, it is only the reads of a value that
    the history does not write.
    """
    writes = history.calls("write")
    accesses = np.column_stack([history.key, np.where(writes, history.argument, history.result)])
    _, versions = np.unique(accesses, axis=0, return_inverse=True)
    is_unique = len(np.unique(versions[writes])) == writes.sum() >= _MIN_UNIQUE_WRITES
    if is_unique and history.calls("read", "write").all():
        is_unwritten = ~writes & (history.result != NIL) & ~np.isin(versions, versions[writes])
        later = np.intersect1d(later, history.places[is_unwritten])
    return forget_calls(later, history)


def _mark_partial(history: History) -> History:
    return replace(history, hints={**history.hints, PARTIAL: True})
