"""Checker of delivery guarantees, which compares the messages sent with those received.

at-least-once  no acknowledged message is lost
at-most-once   no message is received more often than it was sent
exactly-once   both
in-order       clients of a log agree on the order of its records

Transactions on logs can also be checked for Adya's read-uncommitted and read-committed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Doubt
from dscheck.common.errors import DscheckError
from dscheck.common.formatting import plural
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.deliveries.logs import LogChecker
from dscheck.consistency.deliveries.queues import QueueChecker
from dscheck.consistency.deliveries.records import mark_log_operations, mark_polls
from dscheck.consistency.level_result import MISSING_PARTS_REASON, Finding, LevelResult, undecided_if_violated
from dscheck.histories.history import History
from dscheck.specifications.meanings import PUTS_AND_TAKES

IMPLICATIONS: Final = {"exactly-once": ("at-least-once", "at-most-once")}
_QUEUE_LEVELS: Final = ("exactly-once", "at-least-once", "at-most-once")
LEVELS: Final = (*_QUEUE_LEVELS, "in-order")
"""Strongest first."""
ISOLATION: Final = ("read-committed", "read-uncommitted")
"""Levels of logs that Kafka does not offer, so they are checked only on request."""
DATATYPES: Final = (*PUTS_AND_TAKES, "log")
"""The data types to which delivery guarantees apply."""


def list_levels(datatype: str) -> tuple[str, ...]:
    """Return the levels that apply to a data type. The order of a queue is checked by linearizability."""
    if datatype == "log":
        return LEVELS
    return _QUEUE_LEVELS if datatype in DATATYPES else ()


def mark_used_operations(history: History, datatype: str) -> npt.NDArray[np.bool_]:
    """Return the operations that `check` interprets."""
    return (
        mark_log_operations(history)
        if datatype == "log"
        else history.calls(*PUTS_AND_TAKES.get(datatype, ()))
    )


def check(history: History, datatype: str, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
    """Check these levels. Raises DscheckError if one does not apply to the data type."""
    for level in levels:
        if level not in list_levels(datatype) and not (datatype == "log" and level in ISOLATION):
            applicable = ", ".join(name for name in DATATYPES if level in list_levels(name))
            raise DscheckError(
                f"{history.name} has operations on a {datatype}, but {level} applies only to {applicable}"
            )
    budget = Budget(limits)
    checker = LogChecker(history) if datatype == "log" else QueueChecker(history, datatype)
    findings = {"at-least-once": checker.find_lost(), "at-most-once": checker.find_duplicates()}
    findings["exactly-once"] = Finding(
        anomalies=tuple(anomaly for result in findings.values() for anomaly in result.anomalies),
        doubt=next((result.doubt for result in findings.values() if result.doubt), None),
    )
    warnings: tuple[str, ...] = ()
    if checker.is_vacuous:
        warnings = ("no message was received, so delivery was not tested",)
    unpolled_account = Account()
    if isinstance(checker, LogChecker):
        findings |= {
            name: checker.check_isolation(reads=name == "read-committed")
            for name in ISOLATION
            if name in levels
        }
        if checker.unpolled_count and mark_polls(history).any() and not findings["at-least-once"].anomalies:
            problem = f"polling ended with {plural(checker.unpolled_count, 'acknowledged record')} unread"
            unpolled_account = Account(untested=(Doubt(problem, "poll every partition to its end"),))
        findings["in-order"] = checker.find_reorderings()
        if not findings["at-least-once"].anomalies:
            warnings = warnings or checker.warn_of_unpolled()
    workload = "kafka workload" if datatype == "log" else "total-queue"
    results = []
    for level in levels:
        finding = findings[level]
        forbids_loss = level in ("at-least-once", "exactly-once")
        result = LevelResult(
            level=level,
            verdict=finding.verdict,
            covered=f"{checker}; {finding.reason}" if finding.reason else str(checker),
            algorithm=f"counting of sent and received messages (Jepsen's {workload})",
            anomalies=finding.anomalies,
            warnings=() if finding.anomalies else warnings,
            vacuous=checker.is_vacuous and finding.verdict is Verdict.HOLDS,
            seconds=budget.elapsed(),
            account=history.account + unpolled_account if forbids_loss else history.account,
        )
        if history.metadata.is_partial:
            result = undecided_if_violated(result, MISSING_PARTS_REASON)
        results.append(result)
    return results
