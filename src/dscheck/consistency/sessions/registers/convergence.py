"""Eventual consistency: after the last write, reads agree on a version that can be the final one.

A finite history cannot refute "eventually". So `eventual` holds if the history ends in agreement: for every
key that was read after its last write completed, the last reads of all processes return the same version,
which can be the final one. Otherwise it is undecided. `eventual:t=5s` sets a deadline: all reads that begin
more than 5 s after the last write of their key must agree. So must the reads that are marked as final.

A version can be final unless the known version order has a later one. This excludes the initial version of a
key that was written, and a write that its own session overwrote. Real time is ignored, because a
last-writer-wins store may keep an earlier write that has a greater timestamp.
"""

from __future__ import annotations

from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck import _engine
from dscheck.common.limits import Limits
from dscheck.consistency.definitions.bounds import BoundedLevel, format_span
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.sessions.accesses import PENDING, IntArray
from dscheck.consistency.sessions.explanations import AccessExplainer

ALGORITHM: Final = (
    "the reads of each key after its last write, O(n log n) (Vogels 2009; Burckhardt 2014, section 5.1)"
)


def check_level(
    engine_accesses: _engine.Accesses, explainer: AccessExplainer, level: BoundedLevel, limits: Limits
) -> Finding:
    """Check whether the reads after the last write agree."""
    history = explainer.accesses.history
    if not history.ordered_in_time:
        return Finding(doubt="the history has no real-time order, so the last write is unknown")
    if level.time is not None and history.invoke_time is None:
        return Finding(doubt="the history has no timestamps")
    columns = explainer.accesses.columns
    origin, source = (np.frombuffer(part, np.int64) for part in engine_accesses.sources())
    key = columns["key"][origin].astype(np.int64)
    pending = columns["flags"][origin].astype(np.int64) & PENDING != 0
    time_columns = ("started", "ended") if level.time is not None else ("begin", "end")
    begin = columns[time_columns[0]][origin].astype(np.int64)
    end = columns[time_columns[1]][origin].astype(np.int64)
    quiescent_at = _compute_quiescence_times(
        key, pending, columns["row"][origin].astype(np.int64), (origin, source), end
    )
    late_reads = np.flatnonzero(
        (source != -2) & (begin > quiescent_at + (level.time or 0)) & (quiescent_at >= 0)
    )
    if history.final is not None and level.time is None:
        late_reads = late_reads[history.final[columns["row"][origin[late_reads]]]]
    if not len(late_reads):
        after = f"more than {format_span(level.time)} after" if level.time else "after"
        return Finding(doubt=f"no key was read {after} its last write")
    late_reads = late_reads[np.lexsort((begin[late_reads], key[late_reads]))]
    is_last_of_key = np.append(np.diff(key[late_reads]) != 0, True)
    final = late_reads[is_last_of_key][np.searchsorted(key[late_reads][is_last_of_key], key[late_reads])]
    disagrees = source[late_reads] != source[final]
    if level.time is None and history.final is None:
        order = np.lexsort((begin[late_reads], columns["session"][origin[late_reads]], key[late_reads]))
        sessions = columns["session"][origin[late_reads]][order].astype(np.int64)
        last = np.append((np.diff(sessions) != 0) | (np.diff(key[late_reads][order]) != 0), True)
        disagrees &= np.isin(np.arange(len(late_reads)), order[last])
    keys = len(np.unique(key[late_reads]))
    measures = {"keys_read_in_the_end": keys}
    if disagrees.any():
        index = int(np.flatnonzero(disagrees)[0])
        return _report_divergence(
            explainer, level, int(origin[late_reads[index]]), int(origin[final[index]]), measures
        )
    superseded = _find_superseded_version(
        engine_accesses, explainer, np.unique(source[final]), key[final[source[final] == -1]]
    )
    if superseded is not None:
        old, new = superseded
        read = int(origin[final[(source[final] == old) & (key[final] == columns["key"][new])][0]])
        sentence = f"after the last write, {explainer.describe(read)}, although {explainer.describe(new)}"
        return _report_not_converged(level, explainer, [read, new], sentence, "a write was lost", measures)
    contradictory = dict(engine_accesses.counts())["contradictory"] > 0
    doubt = "the recorded version order is contradictory" if contradictory else None
    return Finding(doubt=doubt, measures=measures)


def _compute_quiescence_times(
    key: IntArray,
    pending: npt.NDArray[np.bool_],
    row: IntArray,
    sources: tuple[IntArray, IntArray],
    end: IntArray,
) -> IntArray:
    """Return, for each access, when the last write of its key had certainly taken effect; -1 if none.

    An indeterminate write, and its whole transaction, took effect by the end of the first read that saw it.
    """
    origin, source = sources
    write = source == -2
    effect = np.where(write, end, 0)
    index_of = np.full(int(origin.max(initial=0)) + 1, -1, np.int64)
    index_of[origin] = np.arange(len(origin))
    seen = np.flatnonzero(source >= 0)
    first_seen = np.full(len(key), 2**63 - 1, np.int64)
    np.minimum.at(first_seen, index_of[source[seen]], end[seen])
    first_seen_by_row = np.full(int(row.max(initial=0)) + 1, 2**63 - 1, np.int64)
    np.minimum.at(first_seen_by_row, row, first_seen)
    effect = np.where(pending & write, first_seen_by_row[row], effect)
    names, number = np.unique(key, return_inverse=True)
    last = np.full(len(names), -1, np.int64)
    np.maximum.at(last, number[write], effect[write])
    return last[number]


def _find_superseded_version(
    engine_accesses: _engine.Accesses,
    explainer: AccessExplainer,
    sources: IntArray,
    keys_read_initial: IntArray,
) -> tuple[int, int] | None:
    """Find a finally read version (-1 for the initial one) and a write that certainly follows it.

    Indeterminate writes count only if they were read.
    """
    origin, source = (np.frombuffer(part, np.int64) for part in engine_accesses.sources())
    writes = origin[source == -2]
    lost = writes[np.isin(explainer.accesses.columns["key"][writes], keys_read_initial)]
    if len(lost):
        return -1, int(lost[0])
    return next(iter(engine_accesses.find_later_writes(sources[sources >= 0].tolist())), None)


def _report_divergence(
    explainer: AccessExplainer, level: BoundedLevel, read: int, final: int, measures: dict[str, int]
) -> Finding:
    sentence = f"after the last write, {explainer.describe(read)}, but {explainer.describe(final)}"
    return _report_not_converged(
        level, explainer, [read, final], sentence, "replicas did not converge", measures
    )


def _report_not_converged(
    level: BoundedLevel,
    explainer: AccessExplainer,
    shown: list[int],
    sentence: str,
    everyday: str,
    measures: dict[str, int],
) -> Finding:
    if level.time is None and explainer.accesses.history.final is None:
        return Finding(doubt=f"the history ends before the reads converge: {sentence}", measures=measures)
    delay = f"more than {format_span(level.time)} " if level.time else ""
    witness = explainer.build_witness(shown, delay + sentence)
    anomaly = Anomaly(
        name="not converged", everyday=everyday, witness=witness, key=explainer.get_key(shown[0])
    )
    return Finding((anomaly,), measures=measures)
