"""Check availability: every function succeeds at least once, and optionally a given share of calls.

A store whose writes all time out is consistent, but not `available`. With a share, as in `available:0.99`, 2
failures or timeouts among 100 operations are a violation too.
"""

from __future__ import annotations

from fractions import Fraction
from typing import Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.histories.history import OK, History

LEVEL: Final = "available"
_NEVER_SUCCEEDING: Final = ("crash", "debug-topic-partitions")
"""Operations by which Jepsen's kafka workload controls its clients. They are not expected to succeed."""
_MAX_WITNESS_OPERATIONS: Final = 3


def parse_share(level: str) -> Fraction:
    """Return the share in `available:0.99` or `available:total`; 0 without one. Raises DscheckError."""
    text = level.partition(":")[2] if ":" in level else "0"
    if text == "total":
        return Fraction(1)
    try:
        share = Fraction(float(text) if "e" in text else text)  # Fraction would expand a huge exponent
    except (ValueError, ZeroDivisionError, OverflowError):
        share = Fraction(-1)
    if not 0 <= share <= 1:
        raise DscheckError(f"{level!r} has an invalid share: write {LEVEL}:total, or a number from 0 to 1")
    return share


def check_availability(history: History, level: str) -> Finding:
    is_ok = history.outcome == OK
    anomalies = []
    for name in history.functions:
        rows = np.flatnonzero(history.calls(name))
        if len(rows) and name not in _NEVER_SUCCEEDING and not is_ok[rows].any():
            anomalies.append(_report(rows, f"{name} never succeeded in {plural(len(rows), 'call')}"))
    share, successes = parse_share(level), int(is_ok.sum())
    if not anomalies and successes < share * len(history):
        required = "all" if share == 1 else f"{float(share) * 100:g} %"
        sentence = (
            f"{successes:,} of {plural(len(history), 'operation')} succeeded, but the level requires "
            f"{required}"
        )
        anomalies.append(_report(np.flatnonzero(~is_ok), sentence))
    return Finding(tuple(anomalies))


def _report(rows: np.ndarray, sentence: str) -> Anomaly:
    witness = Witness(operations=tuple(rows[:_MAX_WITNESS_OPERATIONS].tolist()), sentence=sentence)
    return Anomaly(name="unavailable", everyday="", witness=witness)
