"""A violation is undecided if writes from before the log could explain it, although no initial value does.

A call that was in progress when the log began is missing from it, but may take effect in it. It is assumed to
have ended by the time that every process has begun a recorded call, and to be no longer than the longest
recorded call. At a level without real time, reads may also return several versions from before the log. The
history is checked again without relying on the first calls, or on such reads.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.consistency.excuses import Check, excuse, select_violated
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.levels import Family
from dscheck.consistency.unknown_initial.lists import Lists
from dscheck.consistency.unknown_initial.registers import list_observed, list_written
from dscheck.consistency.unknown_initial.search import propose
from dscheck.histories.history import NEVER, History
from dscheck.histories.unused_columns.ties import forget_outcomes

_Rows = npt.NDArray[np.bool_]
_CAUSE: Final = "a write that began before the log; to decide it, use a log that begins earlier"
_ATOMIC_LEVELS: Final = ("linearizable", "strict-serializable")
"""At these levels, the effects of all calls that have ended amount to one initial value for each key."""


def excuse_beginning(state: Interpretation, results: list[LevelResult], check: Check) -> list[LevelResult]:
    """Keep the violations that no write from before the log can explain."""
    violated = select_violated(results)
    if not (violated and state.decisions.is_initial_unknown):
        return results
    early, ended = _mark_early(state.history)
    doubtful = early | _mark_reads_of_old_versions(state)
    if not doubtful.any():
        return results
    remaining = select_violated(check(state.change(partial(forget_outcomes, doubtful))))
    if atomic := (violated.keys() - remaining.keys()).intersection(_ATOMIC_LEVELS):
        later = select_violated(check(state.change(partial(forget_outcomes, early)).without(ended)))
        remaining |= {level: later[level] for level in atomic & later.keys()}

    def confirm(result: LevelResult) -> LevelResult:
        if result.level in remaining:
            return _choose_witnesses(result, remaining[result.level])
        return excuse(result, _CAUSE, is_accepted=state.recorded.account.allow_vacuous)

    return [confirm(result) if result.level in violated else result for result in results]


def _mark_early(history: History) -> tuple[_Rows, _Rows]:
    """Return the calls that may overlap or precede a missing one, and those that end before all others."""
    if not history.ordered_in_time:
        return np.zeros(len(history), np.bool_), np.zeros(len(history), np.bool_)
    starts, ends = history.invoke_time, history.return_time
    if starts is None or ends is None:
        starts, ends = history.invoked, history.returned
    has_returned = history.returned != NEVER
    longest = (ends[has_returned] - starts[has_returned]).max(initial=0)
    first_calls = np.unique(history.process, return_index=True)[1]
    early = starts < min(starts.min() + longest, starts[first_calls].max())
    return early, early & (history.returned < history.invoked[~early].min())


def _mark_reads_of_old_versions(state: Interpretation) -> _Rows:
    """Mark the reads of what the log never wrote, on the keys where those reads disagree."""
    history = state.history
    marked = np.zeros(len(history), np.bool_)
    candidates = propose(state, Family.SESSIONS)
    if candidates is None:
        return marked
    seen, written = list_observed(history), list_written(history)
    known = set(zip(written.key.tolist(), written.value.tolist(), strict=True))
    readers = defaultdict[int, dict[tuple[int, ...], list[int]]](dict)
    for row, key, value in zip(*(column.tolist() for column in seen), strict=True):
        parts = candidates.list_items(value) if isinstance(candidates, Lists) else [value]
        version = tuple(part for part in parts if (key, part) not in known)
        if version or isinstance(candidates, Lists):
            readers[key].setdefault(version, []).append(row)
    for versions in readers.values():
        if len(versions) > 1:
            marked[list(chain.from_iterable(versions.values()))] = True
    return marked


def _choose_witnesses(first: LevelResult, second: LevelResult) -> LevelResult:
    """Return the anomalies of the second check, each in the words of the first if that has found it too."""
    anomalies = []
    for anomaly in second.anomalies:
        rows = set(anomaly.witness.operations)
        anomalies.append(next((one for one in first.anomalies if rows <= {*one.witness.operations}), anomaly))
    return replace(first, anomalies=tuple(anomalies))
