"""Order the calls that one process makes within one tick of a coarse clock.

Here [5, 9] is a call that was invoked at time 5 and returned at 9, and an *instant* is a call such as [5, 5].
A process makes one call at a time, so its [5, 5] came before its [5, 9], whichever the log lists first.
`sort_calls` applies that rule.

The times cannot order two instants:

    ann: write(1)       [5, 5]
    ann: read() -> nil  [5, 5]

In this order the read is stale, but in the other order it is correct. In the native format, the order of the
lines decides, provided that the lines of that process are in time order. The rows of a table may have been
sorted by time, which may have swapped the two. So `doubt_order_of_instants` adds an alternative reading, in
which the read belongs to a process of its own, `ann#2`. A violation is reported only if that reading has one
too.
"""

from dataclasses import replace

import numpy as np
import numpy.typing as npt

from dscheck.histories.alternatives import with_alternative_on_keys
from dscheck.histories.history import FAIL, NEVER, Alternative, History, select_rows
from dscheck.specifications.meanings import match_functions

Numbers = npt.NDArray[np.int64]
Rows = npt.NDArray[np.intp]


def sort_calls(process: Numbers, starts: Numbers, ends: Numbers, *, may_overlap: bool = False) -> Rows:
    """Return the rows in invocation order.

    Rows with equal starts keep their order. Only if two calls of a process would then overlap are the
    instants put first. A call that ends at NEVER counts as an instant, because its process may go on at once.

    >>> sort_calls(np.array([1, 1]), starts=np.array([5, 5]), ends=np.array([9, 5]))
    array([1, 0])

    Args:
        may_overlap: whether a process may have several calls pending. If some calls then overlap even with
            the instants first, all rows with equal starts keep their order.
    """
    order = np.argsort(starts, kind="stable")
    are_starts_distinct = np.diff(starts[order]).all()
    if are_starts_distinct or not _has_overlap(process, starts, ends, order):
        return order
    instants_first = np.lexsort((_mark_lasting(starts, ends), starts))
    return order if may_overlap and _has_overlap(process, starts, ends, instants_first) else instants_first


def doubt_order_of_instants(history: History, *, may_be_reordered: bool) -> History:
    """Add an alternative reading if a violation might depend on the order of a process's instants.

    Args:
        may_be_reordered: whether the input may have been sorted, so that even lines in time order do not show
            which instant came first.
    """
    before, after = _find_simultaneous_instants(history)
    if not len(before):
        return history
    # A pair of instants is in doubt if the lines do not show its order. That is so for all pairs if the input
    # may have been sorted by time. Otherwise it is so only if the pair's process has some lines out of time
    # order (`is_moved`), which shows that the log does not list that process's calls as they were made.
    _, moved = _find_moved(history)
    is_moved = np.isin(history.process[before], history.process[moved])
    remedy = "list the calls of each process in the order in which it made them"
    # If the history is not `ordered_in_time`, the check does not rely on real time, so the lines are trusted.
    if may_be_reordered and history.ordered_in_time:
        if not is_moved.any():
            remedy = ""  # the lines may well list them in order
    else:
        before, after = before[is_moved], after[is_moved]
    # Without pairs in doubt, `_doubt_affected_keys` adds nothing. Where results depend on the caller, a call
    # cannot move to a new process: ann#2 could not release ann's lock. The keys are put in doubt instead.
    if not len(before) or _depends_on_processes(history):
        return _doubt_affected_keys(history, before, after, remedy)
    alternative = _make_alternative(history, before, after, remedy)
    return with_alternative_on_keys(history, replace(alternative, change=_separate_instants))


def _find_simultaneous_instants(history: History) -> tuple[Rows, Rows]:
    """Return the earlier and the later row of each two consecutive instants of a process at one time."""
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        return np.empty(0, np.intp), np.empty(0, np.intp)
    # A failed call has no effect, so its order does not matter. Calls from one record are not paired either.
    instants = np.flatnonzero(~_mark_lasting(starts, ends) & (history.outcome != FAIL))
    before, after = pair_neighbours(history.process, instants)
    places = history.places
    is_simultaneous = (starts[before] == starts[after]) & (places[before] != places[after])
    return before[is_simultaneous], after[is_simultaneous]


def _depends_on_processes(history: History) -> bool:
    """Return whether a result may depend on its caller, as the owner of a lock or the consumer of a log."""
    return any(
        function.name == name
        for datatype, name in (("mutex", "release"), ("log", "poll"))
        for function in match_functions(history.functions, datatype).values()
    )


def _separate_instants(history: History) -> History:
    """The reading in which the second, third, ... instant of ann at one time is by ann#2, ann#3, ..."""
    before, after = _find_simultaneous_instants(history)
    indices = np.arange(len(after))
    # Suppose that ann makes the calls a, b and c at one time, and d and e at another:
    #
    #   pair (before, after)  (a, b)  (b, c)  (d, e)
    #   continues             False   True    False    whether it starts with the end of the previous pair
    #   first_pairs           0       0       2        the index of the first pair at its time
    #   sessions              2       3       2        so b and e move to ann#2, and c to ann#3
    continues = before == np.roll(after, 1)
    first_pairs = np.maximum.accumulate(np.where(continues, 0, indices))
    sessions = 2 + indices - first_pairs
    pairs, numbers = np.unique(np.stack([history.process[after], sessions]), axis=1, return_inverse=True)
    # Name each distinct (process, session), and avoid the names that the log has.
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
    """Add an alternative reading where `sort_calls` has put [5, 5] before the [5, 9] of an earlier line.

    This is for logs in which a process may have several calls pending, so that the two may have overlapped.
    """
    before, after = _find_moved(history)
    if history.invoke_time is None:
        return history
    is_simultaneous = history.invoke_time[before] == history.invoke_time[after]
    remedy = "if they did not overlap, list the calls of each process in the order in which it made them"
    return _doubt_affected_keys(history, before[is_simultaneous], after[is_simultaneous], remedy)


def _mark_lasting(starts: Numbers, ends: Numbers) -> npt.NDArray[np.bool_]:
    lasts: npt.NDArray[np.bool_] = (starts < ends) & (ends != NEVER)
    return lasts


def pair_neighbours(group: Numbers, rows: Rows) -> tuple[Rows, Rows]:
    """Pair each of these rows with the next one of its group. Return the earlier rows, and the later.

    >>> pair_neighbours(group=np.array([7, 8, 7]), rows=np.arange(3))
    (array([0]), array([2]))
    """
    rows = rows[np.argsort(group[rows], kind="stable")]
    is_same = group[rows[:-1]] == group[rows[1:]]
    return rows[:-1][is_same], rows[1:][is_same]


def _has_overlap(process: Numbers, starts: Numbers, ends: Numbers, order: Rows) -> bool:
    before, after = pair_neighbours(process, order)
    return bool(((ends[before] > starts[after]) & (ends[before] != NEVER)).any())


def _find_moved(history: History) -> tuple[Rows, Rows]:
    """Return the consecutive calls of a process that the input lists the other way round."""
    before, after = pair_neighbours(history.process, np.arange(len(history)))
    places = history.places
    is_moved = places[before] > places[after]
    if history.file is not None:
        first, second = history.file[before], history.file[after]
        is_moved = np.where(first == second, is_moved, first > second)
    return before[is_moved], after[is_moved]


def _doubt_affected_keys(history: History, before: Rows, after: Rows, remedy: str) -> History:
    if not len(before):
        return history
    return with_alternative_on_keys(history, _make_alternative(history, before, after, remedy))


def _make_alternative(history: History, before: Rows, after: Rows, remedy: str) -> Alternative:
    simultaneous = select_rows(history, np.concatenate([before, after]))
    keys = frozenset((simultaneous.key if simultaneous.micro is None else simultaneous.micro.key).tolist())
    process = history.values.value(int(simultaneous.process[0]))
    cause = f"the unknown order of the calls that process {process} made at the same time"
    return Alternative(cause, remedy, keys, name="simultaneous-calls")
