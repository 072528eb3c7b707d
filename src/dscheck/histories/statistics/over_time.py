"""Measure concurrency, throughput and latency, overall and in each slice of time.

An operation from second 0 to 4 and another from 1 to 3 are pending for 6 seconds in all, so the mean
concurrency over those 4 seconds is 1.5, and the peak is 2.

Everything takes a few numpy passes over the columns, so ten million operations take seconds.
"""

from dataclasses import dataclass
from itertools import pairwise
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import NEVER, OK, History
from dscheck.histories.statistics.measures import Latency, OverTime

_Int64Array = npt.NDArray[np.int64]

MAX_SLICES: Final = 160
"""A chart cannot usefully show more."""
_MIN_SLICES: Final = 20
_OPERATIONS_PER_SLICE: Final = 10
"""The target size of a slice, so that its quantiles are meaningful."""
_QUANTILES: Final = (0.5, 0.9, 0.99, 0.999)
_NS_PER_SECOND: Final = 1e9


@dataclass(frozen=True, slots=True)
class Timeline:
    """The operations in invocation order, with times in nanoseconds since the first invocation."""

    invoked: _Int64Array
    returned: _Int64Array
    """`end` for an operation that never returned."""
    is_completed: npt.NDArray[np.bool_]
    """Whether a return was recorded, successful or not."""
    ok: npt.NDArray[np.bool_]
    end: int
    """The time of the last event."""

    @classmethod
    def from_history(cls, history: History) -> Timeline | None:
        """Return None if the history has no times, or if they are all equal."""
        if history.invoke_time is None or history.return_time is None or not len(history):
            return None
        starts = history.invoke_time
        order = slice(None) if bool((starts[1:] >= starts[:-1]).all()) else np.argsort(starts, kind="stable")
        starts, ends = starts[order], history.return_time[order]
        is_completed = ends != NEVER
        last = max(int(starts[-1]), int(ends[is_completed].max(initial=starts[0])))
        end = last - int(starts[0])
        if end <= 0:
            return None
        ends = np.where(is_completed, ends, last) - starts[0]
        return cls(starts - starts[0], ends, is_completed, history.outcome[order] == OK, end)


def count_pending(history: History) -> tuple[npt.NDArray[np.int64], float]:
    """Return the number of pending operations after each invocation, and the mean over all events.

    This uses only the event positions, so two operations that touch in time overlap.
    """
    invoked = np.sort(history.invoked)
    returned = np.sort(history.returned[history.returned != NEVER])
    returned_before = np.searchsorted(returned, invoked)
    after_invocation = np.arange(1, len(invoked) + 1) - returned_before
    after_return = np.searchsorted(invoked, returned) - np.arange(1, len(returned) + 1)
    events = len(invoked) + len(returned)
    return after_invocation, float((after_invocation.sum() + after_return.sum()) / max(events, 1))


def average_pending(timeline: Timeline) -> float:
    times = np.concatenate([timeline.invoked, timeline.returned])
    step = np.repeat(np.array([1, -1], np.int8), len(timeline.invoked))
    order = np.argsort(times, kind="stable")
    pending = np.cumsum(step[order], dtype=np.int64)
    gaps = np.diff(times[order])
    return float((pending[:-1] * gaps.astype(np.float64)).sum() / timeline.end)


def summarise_latency(nanoseconds: _Int64Array) -> Latency | None:
    if not len(nanoseconds):
        return None
    ordered = np.sort(nanoseconds)
    p50, p90, p99, p999 = (_select_quantile(ordered, share) for share in _QUANTILES)
    minimum, maximum = float(ordered[0]) / _NS_PER_SECOND, float(ordered[-1]) / _NS_PER_SECOND
    return Latency(
        len(ordered), float(ordered.mean()) / _NS_PER_SECOND, minimum, p50, p90, p99, p999, maximum
    )


def measure_over_time(timeline: Timeline, pending_counts: _Int64Array) -> OverTime:
    """Compute the time series. `pending_counts` is the array that `count_pending` returns."""
    slices = min(MAX_SLICES, max(_MIN_SLICES, len(timeline.invoked) // _OPERATIONS_PER_SLICE))
    width = timeline.end / slices
    starts = _assign_slices(timeline.invoked, width, slices)
    ends = _assign_slices(timeline.returned, width, slices)
    invoked = np.bincount(starts, minlength=slices)
    edges = np.concatenate([[0], np.cumsum(invoked)])  # the index of each slice's first invocation
    returned = {
        outcome: np.bincount(ends[timeline.is_completed & (timeline.ok == outcome)], minlength=slices)
        for outcome in (True, False)
    }
    # Up to time t, an operation has been pending for t - invoked, less t - returned if it has returned. So
    # `pending_time` has, for each slice boundary, the total pending time before it. Its growth over a slice,
    # divided by the width, is the mean number of pending ("open") operations in that slice.
    pending_time = _integrate_to_edges(timeline.invoked, starts, width, slices)
    pending_time -= _integrate_to_edges(timeline.returned, ends, width, slices)
    open_mean = np.diff(pending_time) / width
    quantiles = [_measure_quantiles(timeline, slice(low, high)) for low, high in pairwise(edges)]
    # `pending_counts` has no entry in a slice without an invocation, but a peak is at least the mean, rounded
    # up. The 1e-6 keeps a rounding error from turning a mean of 2 into a peak of 3.
    peaks = [
        max(int(pending_counts[low:high].max(initial=0)), int(np.ceil(mean - 1e-6)))
        for (low, high), mean in zip(pairwise(edges), open_mean, strict=True)
    ]
    p50, p90, p99, longest = zip(*quantiles, strict=True)
    return OverTime(
        width=width / _NS_PER_SECOND,
        ok=tuple(returned[True].tolist()),
        fail=tuple(returned[False].tolist()),
        invoked=tuple(invoked.tolist()),
        open_mean=tuple(np.round(open_mean, 6).tolist()),
        open_most=tuple(peaks),
        p50=p50,
        p90=p90,
        p99=p99,
        most=longest,
    )


def _assign_slices(times: _Int64Array, width: float, slices: int) -> _Int64Array:
    return np.minimum((times / width).astype(np.int64), slices - 1)


def _integrate_to_edges(
    times: _Int64Array, slice_of: _Int64Array, width: float, slices: int
) -> npt.NDArray[np.float64]:
    """For each slice boundary, return the sum of its distances from all earlier times.

    `slice_of` has the slice of each time. For the boundary 10 and the earlier times 1 and 4, the sum is
    9 + 6. It is computed from their count and their total, as 2 * 10 - 5.
    """
    count = np.concatenate([[0], np.cumsum(np.bincount(slice_of, minlength=slices))])
    weights = np.bincount(slice_of, weights=times.astype(np.float64), minlength=slices)
    total = np.concatenate([[0.0], np.cumsum(weights)])
    return np.asarray(np.arange(slices + 1) * width * count - total, np.float64)


def _measure_quantiles(
    timeline: Timeline, rows: slice
) -> tuple[float | None, float | None, float | None, float | None]:
    ok = timeline.ok[rows] & timeline.is_completed[rows]
    durations = (timeline.returned[rows] - timeline.invoked[rows])[ok]
    if not len(durations):
        return None, None, None, None
    ordered = np.sort(durations)
    p50, p90, p99 = (_select_quantile(ordered, share) for share in _QUANTILES[:3])
    return p50, p90, p99, float(ordered[-1]) / _NS_PER_SECOND


def _select_quantile(ordered: _Int64Array, share: float) -> float:
    """Return the nearest-rank quantile of sorted durations, in seconds."""
    index = min(len(ordered) - 1, max(0, int(np.ceil(share * len(ordered))) - 1))
    return float(ordered[index]) / _NS_PER_SECOND
