"""Check eventual consistency: after the last write, reads agree on a value that can be the final one.

    time  process  operation
    1-2   ann      write(1)
    3-4   bob      read() -> nil
    5-6   bob      read() -> 1

This holds, because it ends in agreement: the last reads of all processes return the same version. Without
bob's second read it would be undecided, as a finite history cannot refute "eventually". A violation needs a
deadline. With `eventual:t=5s`, all reads that begin more than 5 s after the last write of their key must
agree. So must the reads that the history marks as final.

A version can be final unless a later one is known. This excludes the initial value of a key that was written,
and a write that its own session overwrote. Real time is ignored, because a last-writer-wins store may keep an
earlier write that has a greater timestamp.

Of the reads after the last write of a key, these must agree:

    deadline   marks   the reads                               if they do not
    yes        any     all that begin after the deadline       violated
    no         yes     the marked ones                         violated
    no         no      the last one of each session            undecided
"""

from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel
from dscheck.consistency.groups import number_groups, reduce_groups
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import INITIAL_SOURCE, NOT_A_READ, PENDING, IntArray, Sources
from dscheck.consistency.sessions.eventual import explain_missing_times, format_after, report_divergence
from dscheck.consistency.sessions.explanations import AccessExplainer

ALGORITHM: Final = (
    "the reads of each key after its last write, O(n log n) (Vogels 2009; Burckhardt 2014, section 5.1)"
)


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    history = explainer.accesses.history
    if reason := explain_missing_times(history, level, "write"):
        return Finding(inconclusive=reason)
    after = format_after(level)
    columns = explainer.accesses.columns
    # The arrays from here to `is_late` are parallel to `access`.
    access, source = Sources.of(engine_accesses)
    key = columns["key"][access].astype(np.int64)
    pending = columns["flags"][access].astype(np.int64) & PENDING != 0
    # A deadline needs timestamps. Otherwise event positions suffice.
    begin_column, end_column = ("begin", "end") if level.time is None else ("started", "ended")
    begin = columns[begin_column][access].astype(np.int64)
    end = columns[end_column][access].astype(np.int64)
    row = columns["row"][access].astype(np.int64)
    quiescent_at = _compute_quiescence_times(key, pending, row, access, source, end)
    is_late = (quiescent_at >= 0) & (begin > quiescent_at + (level.time or 0))
    late_reads = np.flatnonzero(is_late & (source != NOT_A_READ))
    if history.final is not None and level.time is None:
        late_reads = late_reads[history.final[row[late_reads]]]
    if not len(late_reads):
        return Finding(
            inconclusive=Reason(f"no key was read {after} its last write", Remedy.READ_WHEN_SETTLED)
        )
    late_reads = late_reads[np.lexsort((begin[late_reads], key[late_reads]))]
    # `late_reads` has indices into those arrays, sorted by key and then by start. For each, `final` has the
    # last of them with the same key, whether or not the history marks reads. If `late_reads` is [4, 7, 5]
    # with the keys x, x and y, then `final` is [7, 7, 5].
    final = late_reads[np.searchsorted(key[late_reads], key[late_reads], side="right") - 1]
    disagrees = source[late_reads] != source[final]
    if level.time is None and history.final is None:  # without a deadline, earlier reads may still differ
        session = columns["session"][access[late_reads]].astype(np.int64)
        disagrees &= _mark_last_reads(key[late_reads], session, begin[late_reads])
    measures = {"keys_read_in_the_end": len(np.unique(key[late_reads]))}

    def report(shown: list[int], sentence: str, everyday: str) -> Finding:
        witness, key = explainer.build_witness(shown, sentence), explainer.get_key(shown[0])
        anomaly = Anomaly(name="not converged", everyday=everyday, witness=witness, key=key)
        return replace(report_divergence(history, level, anomaly), measures=measures)

    if disagrees.any():
        index = disagrees.argmax()
        read, final_read = int(access[late_reads[index]]), int(access[final[index]])
        sentence = f"{after} the last write, {explainer.describe(read)}, but {explainer.describe(final_read)}"
        return report([read, final_read], sentence, "replicas did not converge")
    # The reads agree. It remains to check that their version can be the final one.
    keys_read_initial = key[final[source[final] == INITIAL_SOURCE]]
    superseded = _find_superseded_version(
        engine_accesses, explainer, np.unique(source[final]), keys_read_initial
    )
    if superseded is not None:
        old, new = superseded
        reads_of_old = final[(source[final] == old) & (key[final] == columns["key"][new])]
        read = int(access[reads_of_old[0]])
        sentence = f"{after} the last write, {explainer.describe(read)}, although {explainer.describe(new)}"
        return report([read, new], sentence, "a write was lost")
    # For a contradictory key, it is unknown which version is the last.
    contradictory = dict(engine_accesses.counts())["contradictory"] > 0
    inconclusive = (
        Reason("the recorded version order is contradictory", Remedy.FIND_IMPOSSIBLE_READ)
        if contradictory
        else None
    )
    return Finding(inconclusive=inconclusive, measures=measures)


def _mark_last_reads(key: IntArray, session: IntArray, begin: IntArray) -> npt.NDArray[np.bool_]:
    order = np.lexsort((begin, session, key))
    is_last = np.empty(len(order), np.bool_)
    is_last[order] = np.append((np.diff(session[order]) != 0) | (np.diff(key[order]) != 0), True)
    return is_last


def _compute_quiescence_times(
    key: IntArray,
    pending: npt.NDArray[np.bool_],
    row: IntArray,
    access: IntArray,
    source: IntArray,
    end: IntArray,
) -> IntArray:
    """Return, for each access, when the last write of its key had certainly taken effect; -1 if none.

    All arguments are parallel arrays. A successful write took effect by its own end. An indeterminate write
    (`pending`) has no such end, but it and its whole transaction took effect by the end of the first read
    that saw it. Suppose that a transaction writes x and y and times out, and that a read which ends at 9 sees
    its x. Then the time of that write of x is 9, and so is that of its write of y, if that is in the arrays.
    """
    is_write = source == NOT_A_READ
    index_of = np.full(int(access.max(initial=0)) + 1, -1, np.int64)
    index_of[access] = np.arange(len(access))
    reads = np.flatnonzero(source >= 0)
    first_seen = reduce_groups(np.minimum, end[reads], row[index_of[source[reads]]], at=row)
    effective_by = np.where(pending, first_seen, end)
    keys = number_groups(key)
    return np.maximum(reduce_groups(np.maximum, effective_by[is_write], keys[is_write], at=keys), -1)


def _find_superseded_version(
    engine_accesses: _engine.Accesses,
    explainer: AccessExplainer,
    sources: IntArray,
    keys_read_initial: IntArray,
) -> tuple[int, int] | None:
    """Find a version that a final read returned, and a write that certainly follows that version.

    `sources` are the writes that the final reads saw, and `keys_read_initial` the keys of which they saw the
    initial value. Indeterminate writes count only if they were read.

    The result is (source, later write), or None. Any write of a key follows its initial value. Other versions
    are ordered by their session, or by what the history records of the order of writes.
    """
    access, source = Sources.of(engine_accesses)
    writes = access[source == NOT_A_READ]
    lost = writes[np.isin(explainer.accesses.columns["key"][writes], keys_read_initial)]
    if len(lost):
        return INITIAL_SOURCE, int(lost[0])
    return next(iter(engine_accesses.find_later_writes(sources[sources >= 0].tolist())), None)
