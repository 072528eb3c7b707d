"""The counts that Jepsen's checkers report, for the workloads whose rules are ordinary levels."""

from collections.abc import Mapping, Sequence

import numpy as np

from dscheck.consistency.groups import number_groups
from dscheck.consistency.level_result import Anomaly
from dscheck.consistency.workloads.workload import Count
from dscheck.histories.history import OK, History


def count_anomalies(names: Mapping[str, str]) -> Count:
    """`names` has the name of an anomaly for each count."""

    def count(history: History, anomalies: Sequence[Anomaly]) -> dict[str, int]:
        found = {anomaly.name: anomaly.count for anomaly in anomalies}
        return {label: found.get(name, 0) for label, name in names.items()}

    return count


def count_ids(history: History, anomalies: Sequence[Anomaly]) -> dict[str, int]:
    is_ok = history.outcome == OK
    copies = np.bincount(number_groups(history.key[is_ok], history.result[is_ok]))
    return {
        "attempted": len(history),
        "acknowledged": int(is_ok.sum()),
        "duplicated": int((copies > 1).sum()),
    }
