"""Overlapping calls of one client, which a table may have if its calls have ids."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from heapq import heappop, heappush
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, History
from dscheck.specifications.meanings import match_functions

_ASSUMPTION: Final = "a call that overlaps another of its process is in a session of its own (PROCESS#2, ...)"


def _get_intervals(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the starts and the ends of the operations: their times if known, and else their positions."""
    if history.invoke_time is None or history.return_time is None:
        return history.invoked, history.returned
    return history.invoke_time, history.return_time


def has_overlaps(history: History) -> bool:
    """Return whether a process invokes an operation before its previous one has returned."""
    starts, ends = _get_intervals(history)
    order = np.argsort(history.process, kind="stable")
    before, after = order[:-1], order[1:]
    is_pending = (history.outcome[before] != INFO) & (ends[before] > starts[after])
    return bool((is_pending & (history.process[before] == history.process[after])).any())


def split_processes(history: History) -> History:
    """Give each call to the first session of its process that is free, since sessions are sequential.

    Raises HistoryError if the operations are those of a lock.
    """
    if not has_overlaps(history):
        return history
    if any(function.name == "release" for function in match_functions(history.functions, "mutex").values()):
        fix = "name the column of the thread that holds it: {columns=process=...}"
        raise HistoryError("calls of one process overlap, so the owner of a lock is unclear", fix=fix)
    starts, ends = _get_intervals(history)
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
            while history.values.code(name) in taken:
                name += "'"
            processes[row] = history.values.code(name)
    return replace(history, process=processes, account=history.account + Account(assumptions=(_ASSUMPTION,)))
