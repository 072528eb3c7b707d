"""Check availability: every function succeeds at least once, and optionally a given share of calls.

A store whose writes all time out is consistent, but not `available`. With a share, as in `available:0.99`, 2
failures or timeouts among 100 operations are a violation too.
"""

from typing import Final

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.definitions.replication_levels import parse_share
from dscheck.consistency.level_result import Anomaly, Finding, Witness
from dscheck.histories.history import OK, History

_NEVER_SUCCEEDING: Final = ("crash", "debug-topic-partitions")
"""Operations by which Jepsen's kafka workload controls its clients. They are not expected to succeed."""
_MAX_WITNESS_OPERATIONS: Final = 3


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
