"""The order of the calls that one process makes at the same time, by a coarse clock.

[5, 5] came before [5, 9], whichever is listed first. Of [5, 5] and [5, 5], only the lines show which came
first. The native format defines that, provided that it lists the calls of that process in order. In any other
log it is a guess, because a sort by time may have swapped the two.
"""

from __future__ import annotations

from dataclasses import replace
from functools import partial

import numpy as np
import numpy.typing as npt

from dscheck.common.option_names import format_option
from dscheck.histories.alternatives import with_alternative_on_keys, with_alternatives
from dscheck.histories.history import FAIL, NEVER, Alternative, History, change_versioned, select_rows
from dscheck.specifications.meanings import match_functions

Numbers = npt.NDArray[np.int64]
Rows = npt.NDArray[np.intp]


def sort_calls(process: Numbers, starts: Numbers, ends: Numbers, *, may_overlap: bool = False) -> Rows:
    """Return the rows in invocation order. Rows with equal starts keep their order, unless that overlaps.

    A call that ends at NEVER counts as an instant, because its process may go on at once.

    Args:
        may_overlap: whether a process may have several calls pending. If one has, no rows change places.
    """
    order = np.argsort(starts, kind="stable")
    if np.diff(starts[order]).all() or not _overlap(process, starts, ends, order):
        return order
    instants_first = np.lexsort((_mark_lasting(starts, ends), starts))
    return order if may_overlap and _overlap(process, starts, ends, instants_first) else instants_first


def doubt_order_of_instants(history: History, *, may_be_reordered: bool) -> History:
    """Let no violation rest on the order of a process's instants, unless its lines are known to show it.

    Args:
        may_be_reordered: whether to distrust even the lines that are in time order.
    """
    before, after = _find_tied_instants(history)
    if not len(before):
        return history
    _, moved = _find_moved(history)
    is_moved = np.isin(history.process[before], history.process[moved])
    remedy = "list the calls of each process in the order in which it made them"
    if may_be_reordered and history.ordered_in_time:  # without real time, the lines are what is checked
        if not is_moved.any():
            remedy = f"if the lines list them in order, use {format_option('allow_vacuous', 'True')}"
    else:
        before, after = before[is_moved], after[is_moved]
    if not len(before) or _depends_on_processes(history):
        return _doubt_order(history, before, after, remedy)
    return _allow_any_order(_describe_ties(history, before, after, remedy), history)


def _find_tied_instants(history: History) -> tuple[Rows, Rows]:
    """Return the consecutive instants of a process that have the same time, but different lines."""
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        return np.empty(0, np.intp), np.empty(0, np.intp)
    instants = np.flatnonzero(~_mark_lasting(starts, ends) & (history.outcome != FAIL))
    before, after = pair_neighbours(history.process, instants)
    is_tied = (starts[before] == starts[after]) & (history.line[before] != history.line[after])
    return before[is_tied], after[is_tied]


def _depends_on_processes(history: History) -> bool:
    """Return whether a result may depend on its caller, as the owner of a lock or the consumer of a log."""
    return any(
        function.name == name
        for datatype, name in (("mutex", "release"), ("log", "poll"))
        for function in match_functions(history.functions, datatype).values()
    )


def _allow_any_order(alternative: Alternative, history: History) -> History:
    add = partial(_allow_any_order, replace(alternative, keys=None))
    return with_alternatives(change_versioned(history, add), replace(alternative, change=_separate_instants))


def _separate_instants(history: History) -> History:
    """The reading in which the second, third, ... call of a process at one time has a session of its own."""
    before, after = _find_tied_instants(history)
    indices = np.arange(len(after))
    sessions = 2 + indices - np.maximum.accumulate(np.where(before == np.roll(after, 1), 0, indices))
    pairs, numbers = np.unique(np.stack([history.process[after], sessions]), axis=1, return_inverse=True)
    taken, codes = set(np.unique(history.process).tolist()), []
    for code, session in pairs.T.tolist():
        name = f"{history.values.value(code)}#{session}"
        while history.values.code(name) in taken:
            name += "'"
        codes.append(history.values.code(name))
        taken.add(codes[-1])
    process = history.process.copy()
    process[after] = np.array(codes, np.int64)[numbers.ravel()]
    return replace(history, process=process)


def doubt_moved_instants(history: History) -> History:
    """Let no violation rest on [5, 5] preceding an earlier line's [5, 9], where calls may overlap."""
    before, after = _find_moved(history)
    if history.invoke_time is None:
        return history
    is_tied = history.invoke_time[before] == history.invoke_time[after]
    remedy = "if they did not overlap, list the calls of each process in the order in which it made them"
    return _doubt_order(history, before[is_tied], after[is_tied], remedy)


def _mark_lasting(starts: Numbers, ends: Numbers) -> npt.NDArray[np.bool_]:
    lasts: npt.NDArray[np.bool_] = (starts < ends) & (ends != NEVER)
    return lasts


def pair_neighbours(process: Numbers, rows: Rows) -> tuple[Rows, Rows]:
    """Return each of these rows that has a next one of its process, and that next one."""
    rows = rows[np.argsort(process[rows], kind="stable")]
    is_same = process[rows[:-1]] == process[rows[1:]]
    return rows[:-1][is_same], rows[1:][is_same]


def _overlap(process: Numbers, starts: Numbers, ends: Numbers, order: Rows) -> bool:
    before, after = pair_neighbours(process, order)
    return bool(((ends[before] > starts[after]) & (ends[before] != NEVER)).any())


def _find_moved(history: History) -> tuple[Rows, Rows]:
    """Return the consecutive calls of a process that the input lists the other way round."""
    before, after = pair_neighbours(history.process, np.arange(len(history)))
    is_moved = history.line[before] > history.line[after]
    if history.file is not None:
        first, second = history.file[before], history.file[after]
        is_moved = np.where(first == second, is_moved, first > second)
    return before[is_moved], after[is_moved]


def _doubt_order(history: History, before: Rows, after: Rows, remedy: str) -> History:
    if not len(before):
        return history
    return with_alternative_on_keys(history, _describe_ties(history, before, after, remedy))


def _describe_ties(history: History, before: Rows, after: Rows, remedy: str) -> Alternative:
    tied = select_rows(history, np.concatenate([before, after]))
    keys = frozenset((tied.key if tied.micro is None else tied.micro.key).tolist())
    process = history.values.value(int(tied.process[0]))
    cause = f"the unknown order of the calls that process {process} made at the same time"
    return Alternative(cause, remedy, keys)
