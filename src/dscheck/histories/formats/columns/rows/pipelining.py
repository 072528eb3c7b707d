"""Handle overlapping calls of one client, which a table may have if its calls have ids.

    client  id  op   key  value  start_ms  end_ms
    ann     1   put  x    1      100       150
    ann     2   get  x    1      110       120

In a history, a process makes one call at a time. So `split_processes` gives the second call to a new process,
`ann#2`. But if nearly all calls overlap, the times were more likely misread, and `doubt_constant_overlap`
keeps the wide intervals from hiding a violation.

`ann` and `ann#2` are called the sessions of the original process.
"""

from collections import defaultdict
from dataclasses import replace
from functools import partial
from heapq import heappop, heappush
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Omission
from dscheck.common.formatting import plural
from dscheck.histories.alternatives import apply_differences, with_doubts
from dscheck.histories.building import positions
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, NEVER, History
from dscheck.histories.simultaneous_calls import pair_neighbours
from dscheck.histories.values import Codes
from dscheck.specifications.meanings import match_functions

_ASSUMPTION: Final = "a call that overlaps another of its process is in a session of its own (PROCESS#2, ...)"
_SEVERAL: Final = 3
"""Fewer overlaps than this are no sign of misread times."""
_MOST: Final = 0.75
"""Nor are they if a smaller share of the calls overlap: misread times would affect nearly all."""


def _get_intervals(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the starts and the ends of the operations: their times if known, and else their positions."""
    if history.invoke_time is None or history.return_time is None:
        return history.invoked, history.returned
    return history.invoke_time, history.return_time


def has_overlaps(history: History) -> bool:
    """Return whether a process invokes an operation before its previous one has returned.

    An indeterminate operation overlaps nothing, since a client goes on after a timeout.
    """
    starts, ends = _get_intervals(history)
    before, after = pair_neighbours(history.process, np.arange(len(history)))
    return bool(((history.outcome[before] != INFO) & (ends[before] > starts[after])).any())


def doubt_constant_overlap(process: Codes, history: History, remedy: str) -> History:
    """Add a doubt if most calls overlap the next of their process, as when an end is read as a duration.

    Intervals that are too wide allow too many orders, so a wrong history may pass. The doubt is cleared if
    the history also passes with each call ending, at the latest, where the next one of its process begins.

    Args:
        process: the processes before `split_processes`. If they are unchanged, no calls overlap.
        history: the history after `split_processes`.
        remedy: advice for the user on how to declare that the calls do overlap.
    """
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None or np.array_equal(process, history.process):
        return history
    before, after = pair_neighbours(process, np.arange(len(history)))
    has_ended = ends[before] != NEVER
    before, after = before[has_ended], after[has_ended]
    count = int((ends[before] > starts[after]).sum())
    if count < max(_SEVERAL, _MOST * len(before)):
        return history
    clipped = ends.copy()
    clipped[before] = np.minimum(ends[before], starts[after])
    invoked, returned = positions(starts, clipped)
    sequential = replace(history, invoked=invoked, returned=returned, return_time=clipped)
    reason = "each overlaps the next call of its process, so the times may be misread"
    remedy = (
        f"check which times are ends and which are durations, and their units; if they are right, {remedy}"
    )
    doubt = Omission(
        f"the ends of {plural(count, 'call')}",
        count,
        reason,
        remedy,
        may_hide_violation=True,
        name="pipelined-calls",
    )
    return with_doubts(history, [doubt], partial(apply_differences, history, lambda: sequential))


def split_processes(history: History) -> History:
    """Give each call to the first session of its process that is free, since sessions are sequential.

    Raises HistoryError if the operations are those of a lock. A lock's owner is a process, so an acquire and
    its release must not end up in different sessions.
    """
    if not has_overlaps(history):
        return history
    if any(function.name == "release" for function in match_functions(history.functions, "mutex").values()):
        fix = "name the column of the thread that holds it: {columns=process=...}"
        raise HistoryError("calls of one process overlap, so the owner of a lock is unclear", fix=fix)
    starts, ends = _get_intervals(history)
    # As in `has_overlaps`, an indeterminate operation does not keep its session busy.
    ends = np.where(history.outcome == INFO, starts, ends)
    # for each process, a heap of its busy sessions as (end, number), and a heap of the free numbers
    busy: defaultdict[int, list[tuple[int, int]]] = defaultdict(list)
    free: defaultdict[int, list[int]] = defaultdict(list)
    processes, taken = history.process.copy(), set(history.process.tolist())
    rows = zip(history.process.tolist(), starts.tolist(), ends.tolist(), strict=True)
    for row, (process, start, end) in enumerate(rows):
        while busy[process]:
            busy_until, session = busy[process][0]
            if busy_until > start:
                break
            heappop(busy[process])
            heappush(free[process], session)
        session = heappop(free[process]) if free[process] else len(busy[process]) + 1
        heappush(busy[process], (end, session))
        if session > 1:
            name = f"{history.values.value(process)}#{session}"
            # The log itself may have a process of this name.
            while history.values.code(name) in taken:
                name += "'"
            processes[row] = history.values.code(name)
    return replace(history, process=processes, account=history.account + Account(assumptions=(_ASSUMPTION,)))
