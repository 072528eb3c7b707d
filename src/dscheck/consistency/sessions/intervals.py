"""Start and end times of accesses, refined by the order of events where timestamps are equal.

Clocks are coarse, so many events share a timestamp. Between processes their order is unknown, and invocations
are placed before completions. But the positions of events may order them: the lines of a file do, and so does
a process that invokes an operation at the instant of its previous completion (see
`linearizability.positions`). Then each nanosecond is split into ticks, so that such a completion gets a
smaller time than the invocation after it.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from dscheck.consistency.sessions.accesses import IntArray
from dscheck.histories.history import NEVER, History

_MAX_TICKS = 2**62


@dataclass(frozen=True)
class AccessTimes:
    """The start and end of each access."""

    columns: dict[str, npt.NDArray[np.generic]]
    """`begin` and `end` are event positions; `started` and `ended` are times in ticks."""
    ticks_per_ns: int

    @classmethod
    def from_history(cls, history: History, row: IntArray) -> AccessTimes:
        """Compute the times. `row` holds the history row of each access."""
        columns: dict[str, npt.NDArray[np.generic]] = {
            "begin": history.invoked[row],
            "end": history.returned[row],
        }
        columns["started"], columns["ended"], tick = columns["begin"], columns["end"], 1
        if history.invoke_time is not None and history.return_time is not None:
            started, ended, tick = _subdivide_nanoseconds(history, history.invoke_time, history.return_time)
            columns["started"], columns["ended"] = started[row], ended[row]
        return cls(columns, tick)


def _subdivide_nanoseconds(
    history: History, invoke_times: IntArray, return_times: IntArray
) -> tuple[IntArray, IntArray, int]:
    """Return each row's start and end in ticks, and the ticks per nanosecond.

    There is one tick per nanosecond if the positions add nothing to the timestamps, or contradict them.
    """
    count = len(history)
    positions = np.concatenate([history.invoked, history.returned])
    times = np.concatenate([invoke_times, return_times])
    order = np.argsort(positions, kind="stable")
    order = order[positions[order] != NEVER]
    sorted_times, is_invocation = times[order], order < count
    steps = np.diff(sorted_times)
    # An invocation needs a new tick if it directly follows a completion with the same timestamp.
    needs_tick = np.append(False, is_invocation[1:] & ~is_invocation[:-1] & (steps == 0))
    if not len(sorted_times) or bool((steps < 0).any()) or not needs_tick.any():
        return invoke_times, return_times, 1
    # The rank of an event is the number of ticks since the first event with the same timestamp.
    tick_count = np.cumsum(needs_tick)
    is_new_timestamp = np.append(True, steps > 0)
    rank = tick_count - np.maximum.accumulate(np.where(is_new_timestamp, tick_count, 0))
    tick, first = int(rank.max()) + 1, int(sorted_times[0])
    if (int(sorted_times[-1]) - first + 1) * tick >= _MAX_TICKS:
        return invoke_times, return_times, 1
    ticks = np.full(2 * count, NEVER, np.int64)
    ticks[order] = (sorted_times - first) * tick + rank
    return ticks[:count], ticks[count:], tick
