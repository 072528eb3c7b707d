"""The rules of Jepsen's `set` and `set-full` checkers.

An element is *known* once its add was acknowledged, or a read has returned it. By the last read, it is

    stable       if that read has it; also stale, if an earlier read lacked it although it was known
    lost         if that read lacks it, although it was known when the read began
    never-read   otherwise

As in CockroachDB's suite, no read may have an element twice, or one whose add failed.
"""

from typing import Final

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.groups import Rows, list_groups
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.consistency.reasons import Remedy
from dscheck.consistency.workloads.rules.tally import Tally
from dscheck.histories.history import FAIL, NEVER, OK, History
from dscheck.histories.values import NIL, Codes

_FAULTS: Final = ("lost", "duplicated", "unexpected")
_NO_ROW: Final = -1


def check_final_read(history: History) -> Finding:
    tally, unread = Tally(history, "attempted", "acknowledged", "recovered", *_FAULTS), 0
    for adds, reads in _list_sets(history):
        elements = _Elements(history, adds, reads[np.argsort(history.returned[reads])[-1:]])
        elements.report(tally)
        tally.counts["acknowledged"] += int(elements.is_acknowledged.sum())
        tally.counts["recovered"] += int((elements.is_stable & ~elements.is_acknowledged).sum())
        unread += int((elements.is_acknowledged & ~elements.is_stable).sum())
    if unread:
        reason = f"no read began after the adds of {plural(unread, 'acknowledged element')}"
        return tally.finish(reason, Remedy.READ_WHEN_SETTLED)
    return tally.finish("" if tally.counts["acknowledged"] else "no add was acknowledged")


def check_all_reads(history: History) -> Finding:
    tally = Tally(history, "attempted", "stable", "never-read", "stale", *_FAULTS)
    for adds, reads in _list_sets(history):
        elements = _Elements(history, adds, reads)
        elements.report(tally)
        tally.counts["stable"] += int(elements.is_stable.sum())
    tally.counts["never-read"] = tally.counts["attempted"] - tally.counts["stable"] - tally.counts["lost"]
    reason = "" if tally.counts["stable"] else "no last read returned an added element"
    return tally.finish(reason, Remedy.READ_WHEN_SETTLED)


def _list_sets(history: History) -> list[tuple[Codes, Codes]]:
    """Return the rows of the adds and of the successful reads of each key."""
    is_add = ~history.calls("read")
    is_read = ~is_add & (history.outcome == OK)
    return [(rows[is_add[rows]], rows[is_read[rows]]) for rows in list_groups(history.key)]


class _Elements:
    """What the reads of one set show. The arrays have an entry for each element that was to be added."""

    def __init__(self, history: History, adds: Codes, reads: Codes) -> None:
        self._history, self._adds, self._reads = history, adds, reads
        self._codes, added = np.unique(history.argument[adds], return_inverse=True)
        size = len(self._codes)
        self._is_possible = np.isin(np.arange(size), added[history.outcome[adds] != FAIL])
        self._known_at = np.full(size, NEVER)
        is_ok = history.outcome[adds] == OK
        np.minimum.at(self._known_at, added[is_ok], history.returned[adds[is_ok]])
        self.is_acknowledged: Rows = self._known_at != NEVER
        self._last_absent = np.full(size, _NO_ROW)
        """The row of the last read that lacks the element."""
        self.is_stable: Rows = np.zeros(size, np.bool_)
        self._duplicated: dict[int, int] = {}
        self._unexpected: dict[int, int] = {}
        """These two have a read for the code of each such element."""
        for read in reads.tolist():
            self._add_read(read)

    def _add_read(self, read: int) -> None:
        history = self._history
        result = int(history.result[read])
        items = np.sort(np.array(history.values.item_codes(result) if result != NIL else (), np.int64))
        places = np.searchsorted(self._codes, items)
        is_expected = places < len(self._codes)
        is_expected[is_expected] = self._codes[places[is_expected]] == items[is_expected]
        is_present = np.zeros(len(self._codes), np.bool_)
        is_present[places[is_expected]] = True
        is_expected[is_expected] = self._is_possible[places[is_expected]]
        self._duplicated |= dict.fromkeys(items[1:][items[1:] == items[:-1]].tolist(), read)
        self._unexpected |= dict.fromkeys(items[~is_expected].tolist(), read)
        np.minimum(self._known_at, history.returned[read], out=self._known_at, where=is_present)
        self._last_absent[~is_present] = read
        self.is_stable = is_present

    def _report_missed(self, tally: Tally, name: str, candidates: Rows, which_read: str) -> None:
        """Report those of these elements that were known when a read that lacks them began."""
        history = self._history
        is_late = history.invoked[self._last_absent] > self._known_at
        missed = np.flatnonzero(candidates & (self._last_absent != _NO_ROW) & is_late)
        if not len(missed):
            return
        rows, read = np.concatenate([self._adds, self._reads]), self._last_absent[missed[0]]
        is_source = history.returned[rows] == self._known_at[missed[0]]
        source = rows[is_source][0]
        element = self._format(int(self._codes[missed[0]]))
        sentence = (
            f"{element} was {'read' if source in self._reads else 'added'} by "
            f"{format_transaction(history, source)}, but {which_read} read, of "
            f"{format_transaction(history, read)}, lacks it"
        )
        tally.report(name, sentence, (source, read), count=len(missed))

    def report(self, tally: Tally) -> None:
        history = self._history
        tally.counts["attempted"] += len(self._codes)
        self._report_missed(tally, "lost", ~self.is_stable, "the last")
        self._report_missed(tally, "stale", self.is_stable, "a later")
        if self._duplicated:
            code, read = next(iter(self._duplicated.items()))
            sentence = f"{format_transaction(history, read)} read {self._format(code)} more than once"
            tally.report("duplicated", sentence, [read], count=len(self._duplicated))
        if self._unexpected:
            code, read = next(iter(self._unexpected.items()))
            failed = self._adds[history.argument[self._adds] == code][:1]
            reason = "although adding it failed" if len(failed) else "which was never added"
            sentence = f"{format_transaction(history, read)} read {self._format(code)}, {reason}"
            tally.report("unexpected", sentence, (*failed, read), count=len(self._unexpected))

    def _format(self, code: int) -> str:
        return f"element {format_value(self._history.values.value(int(code)))}"
