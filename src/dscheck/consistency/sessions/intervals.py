"""Compute the start and end times by which staleness is measured, finer than the timestamps if necessary.

Clocks are coarse, so many events share a timestamp. Their order may be known all the same, from the lines of
the file, or because they belong to one process. The history then has that order in its event positions. To
keep it in the times, each nanosecond is split into ticks:

    operation  nanoseconds  ticks (2 per nanosecond)
    write(1)   0 to 5       0 to 10
    read()     5 to 9       11 to 18                  the read is known to follow the write
"""

from dataclasses import dataclass

import numpy as np
import numpy.typing as npt

from dscheck.consistency.linearizability.positions import sort_events
from dscheck.consistency.sessions.accesses import IntArray
from dscheck.histories.history import NEVER, History

_MAX_TICKS = 2**62
"""Ticks must fit in 64 bits, and stay below NEVER, the end of an operation that never completed."""


@dataclass(frozen=True)
class AccessTimes:
    columns: dict[str, npt.NDArray[np.generic]]
    """`begin` and `end` are event positions; `started` and `ended` are times in ticks."""
    ticks_per_ns: int

    @classmethod
    def from_history(cls, history: History, row: IntArray) -> AccessTimes:
        """Compute the times. `row` holds the history row of each access.

        In a history without timestamps, the positions serve as the times too.
        """
        columns: dict[str, npt.NDArray[np.generic]] = {
            "begin": history.invoked[row],
            "end": history.returned[row],
        }
        columns["started"], columns["ended"], ticks_per_ns = columns["begin"], columns["end"], 1
        if history.invoke_time is not None and history.return_time is not None:
            started, ended, ticks_per_ns = _subdivide_nanoseconds(
                history, history.invoke_time, history.return_time
            )
            columns["started"], columns["ended"] = started[row], ended[row]
        return cls(columns, ticks_per_ns)


def _subdivide_nanoseconds(
    history: History, invoke_times: IntArray, return_times: IntArray
) -> tuple[IntArray, IntArray, int]:
    """Return each row's start and end in ticks, and the ticks per nanosecond.

    One operation precedes another only if it ends strictly before the other starts. So an invocation needs a
    later tick than a completion that precedes it at the same timestamp. Other events can share a tick:

        event             timestamp  needs_tick  rank  tick = 2 * timestamp + rank
        write invoked     0          no          0     0
        write completed   5          no          0     10
        read invoked      5          yes         1     11
        read completed    9          no          0     18

    Ticks count from the first timestamp. The timestamps are returned unchanged, with one tick per nanosecond,
    if no event needs a tick, if the positions contradict them, or if the ticks would overflow.
    """
    count = len(history)
    times = np.concatenate([invoke_times, return_times])
    order = sort_events(history)
    sorted_times, is_invocation = times[order], order < count
    time_steps = np.diff(sorted_times)
    needs_tick = np.append(False, is_invocation[1:] & ~is_invocation[:-1] & (time_steps == 0))
    if not len(sorted_times) or bool((time_steps < 0).any()) or not needs_tick.any():
        return invoke_times, return_times, 1
    # The rank of an event is the number of ticks since the first event with the same timestamp.
    tick_count = np.cumsum(needs_tick)
    is_new_timestamp = np.append(True, time_steps > 0)
    rank = tick_count - np.maximum.accumulate(np.where(is_new_timestamp, tick_count, 0))
    ticks_per_ns, first_time = int(rank.max()) + 1, int(sorted_times[0])
    if (int(sorted_times[-1]) - first_time + 1) * ticks_per_ns >= _MAX_TICKS:
        return invoke_times, return_times, 1
    ticks = np.full(2 * count, NEVER, np.int64)
    ticks[order] = (sorted_times - first_time) * ticks_per_ns + rank
    return ticks[:count], ticks[count:], ticks_per_ns
