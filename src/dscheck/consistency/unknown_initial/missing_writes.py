"""The alternative reading in which a log that begins in mid-run lacks some writes.

A call that was in progress when the log began may be missing from it, but take effect in it:

    ann   (not logged) write(2) --------------|                   | read() -> 2 |
    bob                     | read() -> 1 |       | read() -> 2 |
                            ^ the log begins

No initial value explains all reads, but the missing write does. The same can happen at the end of the log. A
missing call is assumed to be by a process of the log, and no longer than the longest recorded call. That
limits it to a margin at each end. Also, at a level without real time, reads may return several versions from
before the log.

After a violation, the history is checked again with unknown outcomes for the calls that such writes could
affect. If it then passes, the verdict is undecided. Transactions with unique values are also checked with
reads that show only the log's own writes, since no missing write can explain a violation among those.
"""

from functools import partial
from typing import Final, NamedTuple

import numpy as np

from dscheck.consistency.groups import Rows, number_groups, reduce_groups
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.isolation.unrecorded_writes import (
    keep_recorded_writes,
    mark_partial,
    remove_transactions,
)
from dscheck.consistency.levels import Family, resolve
from dscheck.consistency.readings import AlternativeReading
from dscheck.consistency.unknown_initial.lists import Lists
from dscheck.consistency.unknown_initial.registers import Accesses, list_observed, list_written
from dscheck.consistency.unknown_initial.search import propose
from dscheck.histories.alternatives import forget_outcomes
from dscheck.histories.history import NEVER, OK, History
from dscheck.histories.values import NIL

_ATOMIC_LEVELS: Final = ("linearizable", "strict-serializable")
"""At these levels, the effects of all calls that have ended amount to one initial value for each key."""


def _allow_missing_writes(interpretation: Interpretation) -> list[Interpretation]:
    """Return the variants of the history in which a violation cannot be due to a missing write.

    A violation stands if any variant has it. There are three kinds:

    1. If values are unique: the reads show only what the log writes. Lists are also checked as a partial
       history, which keeps the reads that disagree on the order of other elements.
    2. Except for lists, where the first kind covers it: the calls that a missing write may affect get unknown
       outcomes. These are the early calls, the late calls with a new result, and the reads of several
       versions from before the log.
    3. For the `_ATOMIC_LEVELS` only. There, no read after the early margin may return an old version, so the
       reads of such versions keep their results. Also, the early calls that have ended are left out. With
       an unknown outcome they could take effect at any later time, and so hide a violation. Their real
       effects precede all calls that are not early, so the unknown initial values include them. In a list,
       the element of any early call may precede that of a missing one, so all early calls are left out.
    """
    history = interpretation.history
    margins = _mark_margins(history)
    # `candidates` serves only to identify the data type: `Lists`, `Registers`, or None for any other.
    candidates = propose(interpretation, Family.SESSIONS)
    if interpretation.decisions.is_versioned:  # in a store with versions, any write may affect any result
        in_margins = margins.early | margins.late
    else:
        in_margins = margins.early | _mark_new_results(history, margins.late)
    levels = dict(map(resolve, interpretation.decisions.levels))
    isolation = tuple(level for level, family in levels.items() if family is Family.TRANSACTIONS)
    variants: list[Interpretation] = []
    if candidates is not None and candidates.has_unique_values:
        variants.append(interpretation.change(keep_recorded_writes))
        if isinstance(candidates, Lists) and (isolation or not levels):
            variants.append(interpretation.change(mark_partial).decide(levels=isolation))
        if history.metadata.is_partial:  # writes may be missing anywhere, and not only in the margins
            return variants
    # In the other variants, the initial values include the effects of some early calls.
    lenient = interpretation.decide(may_start_as_written=True)
    if not isinstance(candidates, Lists):
        affected = in_margins if candidates is None else in_margins | _mark_reads_of_old_versions(history)
        if not (affected.any() or variants):
            return [interpretation]
        variants.append(lenient.change(partial(forget_outcomes, affected)))
    default = "strict-serializable" if interpretation.decisions.is_transactional else "linearizable"
    atomic = tuple(level for level in levels or [default] if level in _ATOMIC_LEVELS)
    if atomic and history.ordered_in_time:
        variant = lenient.change(partial(forget_outcomes, in_margins)).decide(levels=atomic)
        if isinstance(candidates, Lists):
            variants.append(variant.change(partial(remove_transactions, margins.first)))
        else:
            variants.append(variant.without(margins.ended))
    return variants


MISSING_WRITES: Final = AlternativeReading(
    "a write that began before the log or ended after it",
    "to decide it, use a longer log",
    _allow_missing_writes,
    name="writes-outside-log",
)


class _Margins(NamedTuple):
    """Masks of the calls near the beginning and the end of a log."""

    early: Rows
    """The calls that may begin before a missing call from before the log has taken effect."""
    first: Rows
    """The early calls, and any that begin as the margin ends. Those may have begun before an excerpt."""
    ended: Rows
    """The early calls that end before any call that is not early begins."""
    late: Rows
    """The calls that may end after a missing call at the end of the log has begun."""


def _mark_margins(history: History) -> _Margins:
    """Find the calls in the margins. A log without real time, or without a completed call, has none.

    Suppose that the log begins at 0, and that its longest call takes 10. A missing call has then ended by 10.
    It has also ended before the first logged call of its own process. If every process has begun a logged
    call by 4, the early calls are therefore those that begin before 4.
    """
    has_returned = history.returned != NEVER
    if not (history.ordered_in_time and has_returned.any()):
        none = np.zeros(len(history), np.bool_)
        return _Margins(none, none, none, none)
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        starts, ends = history.invoked, history.returned
    ends = np.where(has_returned, ends, starts)
    longest, process = (ends - starts).max(), number_groups(history.process)
    first_starts = reduce_groups(np.minimum, starts, process, at=process)
    last_ends = reduce_groups(np.maximum, ends, process, at=process)
    # The end of the log is symmetric to its beginning.
    margin_end = min(starts.min() + longest, first_starts.max())
    early = starts < margin_end
    late = ends > max(ends.max() - longest, last_ends.min())
    ended = early & (history.returned < history.invoked[~early].min())
    return _Margins(early, starts <= margin_end, ended, late)


def _mark_new_results(history: History, late: Rows) -> Rows:
    """Mark the late calls that observe what no call wrote, and no earlier one observed.

    A write that began during the log, but ended after it and is therefore missing, may have caused such a
    result. "Earlier" means any call that is not late. The missing write is assumed to be a deletion only if
    the log has deletions too.
    """
    seen, written = list_observed(history), list_written(history)
    if history.micro is None:
        rows = np.flatnonzero((history.outcome == OK) & (history.result != NIL))
        seen = seen.join(Accesses(rows, history.key[rows], history.result[rows]))
    rows, keys, values = seen.join(written)
    # An observation is a key and a value, and for `contains` also the element that it tests.
    elements = np.where(history.calls("contains"), history.argument, NIL)[rows]
    observed_ids, written_ids = np.split(number_groups(keys, values, elements), [len(seen.row)])
    is_late = late[seen.row]
    is_new = is_late & ~np.isin(observed_ids, np.concatenate([written_ids, observed_ids[~is_late]]))
    if not (written.value == NIL).any():  # nothing is ever deleted
        is_new &= seen.value != NIL
    if "remove" not in history.functions:  # then no write explains a false `contains`
        is_new &= seen.value != history.values.code(False)
    return np.isin(np.arange(len(history)), seen.row[is_new])


def _mark_reads_of_old_versions(history: History) -> Rows:
    """Mark the reads of values that the log never wrote, on the registers where those reads disagree.

    One initial value cannot explain them, but stale reads of several versions from before the log can.
    """
    seen, written = list_observed(history), list_written(history)
    both = seen.join(written)
    seen_versions, written_versions = np.split(number_groups(both.key, both.value), [len(seen.row)])
    is_old = ~np.isin(seen_versions, written_versions)
    _, first_reads = np.unique(seen_versions[is_old], return_index=True)
    keys, counts = np.unique(seen.key[is_old][first_reads], return_counts=True)
    return np.isin(np.arange(len(history)), seen.row[is_old & np.isin(seen.key, keys[counts > 1])])
