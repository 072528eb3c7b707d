"""Divide the accesses of a history into sessions, and order each session.

Each process has one ordinary session, in which each operation precedes the next. An indeterminate operation
follows the earlier ones of its process, but need not precede the later ones. So if there are later ones that
did not fail, it gets an extra session of its own. If ann writes 1, times out on writing 2, and then reads:

    access  operation            session    predecessor
    0       write(1)             0          NO_ACCESS
    1       read()               0          0
    2       write(2), timed out  1 (extra)  0
"""

from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import FAIL, INFO, History

IntArray = npt.NDArray[np.int64]
NO_ACCESS: Final = 2**32 - 1


class SessionOrder(NamedTuple):
    session: IntArray
    """By access, the number of its session. Sessions without an access have no number."""
    before: IntArray
    """By access, its predecessor."""
    processes: IntArray
    """By session, its process."""


class Sessions:
    """The session of each operation. The extra sessions are numbered after the ordinary ones."""

    def __init__(self, history: History) -> None:
        processes, session = np.unique(history.process, return_inverse=True)
        happened = history.outcome != FAIL
        last_invoked = np.full(len(processes), -1, np.int64)
        np.maximum.at(last_invoked, session[happened], history.invoked[happened])
        extra = np.flatnonzero((history.outcome == INFO) & (history.invoked < last_invoked[session]))
        session[extra] = len(processes) + np.arange(len(extra))
        self.by_row = session.astype(np.int64)
        self._processes = np.concatenate([processes, history.process[extra]])
        self._first_extra, self._invoked = len(processes), history.invoked

    def order_accesses(self, row: IntArray) -> SessionOrder:
        """`row` has the operation of each access. The accesses must be sorted by session and invocation."""
        used, session = np.unique(self.by_row[row], return_inverse=True)
        processes, first_extra = self._processes[used], int(np.searchsorted(used, self._first_extra))
        before = _find_predecessors(session, self._invoked[row], processes, first_extra)
        return SessionOrder(session, before, processes)


def _find_predecessors(
    session: IntArray, invoked: IntArray, processes: IntArray, first_extra: int
) -> IntArray:
    """Return each access's predecessor in session order, or NO_ACCESS.

    `session` and `invoked` are by access, and `processes` is by session. An extra session continues from the
    last access that was invoked before it in the ordinary session of its process.
    """
    before = np.arange(len(session)) - 1
    session_starts = np.flatnonzero(np.diff(session, prepend=-1))
    before[session_starts] = NO_ACCESS
    session_by_process = {int(process): number for number, process in enumerate(processes[:first_extra])}
    for start in session_starts[session[session_starts] >= first_extra].tolist():
        ordinary = session_by_process.get(int(processes[session[start]]))
        if ordinary is not None:
            low, high = np.searchsorted(session, [ordinary, ordinary + 1])
            first_later = int(low + np.searchsorted(invoked[low:high], invoked[start]))
            before[start] = first_later - 1 if first_later > low else NO_ACCESS
    return before
