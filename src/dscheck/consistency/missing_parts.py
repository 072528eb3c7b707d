"""Withdraw the violations of counting checks that the missing parts of a history could explain.

    add(1), read() -> []        the recording ends here

A later read might have had 1, so the element is not shown to be lost. A duplicate would stand, since no
continuation undoes it.
"""

from dataclasses import replace
from typing import Final

from dscheck.consistency.level_result import (
    MISSING_PARTS_REASON,
    TRUNCATED_REASON,
    LevelResult,
    undecided_if_violated,
)
from dscheck.histories.history import History

_ANOMALIES_OF_THE_END: Final = ("lost", "lost-write", "unseen", "torn-write", "not convergent", "unavailable")
"""Each says that something never happened, which only the end of a run can show."""


def allow_for_missing_parts(result: LevelResult, history: History) -> LevelResult:
    if history.metadata.is_partial:  # the missing writers may explain any anomaly
        return undecided_if_violated(result, MISSING_PARTS_REASON)
    if not history.metadata.is_truncated:
        return result
    if certain := tuple(anomaly for anomaly in result.anomalies if anomaly.name not in _ANOMALIES_OF_THE_END):
        return replace(result, anomalies=certain)
    return undecided_if_violated(result, TRUNCATED_REASON)
