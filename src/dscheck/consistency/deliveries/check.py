"""Check delivery guarantees, by comparing the messages that were sent with those that were received.

    at-least-once  no acknowledged message is lost
    at-most-once   no message is received more often than it was sent
    exactly-once   both
    durable-acks   what a consumer has acked or committed, with a confirmation, is not delivered again
    in-order       clients of a log agree on the order of its records

For example, `enqueue(1), dequeue() -> 1, dequeue() -> 1` violates at-most-once, and so exactly-once.
Transactions on logs can also be checked for Adya's read-uncommitted and read-committed.
"""

from collections.abc import Callable, Sequence
from time import perf_counter

from dscheck.common.account import Account, Omission
from dscheck.consistency.definitions.delivery_levels import DURABLE_ACKS, ISOLATION
from dscheck.consistency.deliveries.logs import LogChecker
from dscheck.consistency.deliveries.queues import QueueChecker
from dscheck.consistency.level_result import (
    Finding,
    LevelResult,
    mark_untested,
    with_left_out,
    with_remark,
)
from dscheck.consistency.log_records import mark_polls
from dscheck.consistency.missing_parts import allow_for_missing_parts
from dscheck.histories.history import FAIL, OK, History


def check(
    history: History, build_checker: Callable[[History], QueueChecker | LogChecker], levels: Sequence[str]
) -> list[LevelResult]:
    start = perf_counter()
    checker = build_checker(history)
    findings = {"at-least-once": checker.find_lost(), "at-most-once": checker.find_duplicates()}
    findings["exactly-once"] = Finding(
        anomalies=tuple(anomaly for result in findings.values() for anomaly in result.anomalies),
        inconclusive=next((result.inconclusive for result in findings.values() if result.inconclusive), None),
    )
    if DURABLE_ACKS in levels:
        findings[DURABLE_ACKS] = checker.find_forgotten_acks()
    unpolled: list[Omission] = []
    undelivered, workload = Account(), "total-queue"
    if isinstance(checker, LogChecker):
        workload = "kafka workload"
        findings |= {
            # Read committed restricts what is read, besides the order of the writes.
            name: checker.check_isolation(reads=name == "read-committed")
            for name in ISOLATION
            if name in levels
        }
        # An acknowledged record that no poll reached may be lost or only unread, so the levels that forbid
        # loss get a doubt. It is not needed if a loss is proven anyway, or if the history has no polls.
        if checker.unpolled and mark_polls(history).any() and not findings["at-least-once"].anomalies:
            undelivered = Account(untested=(checker.unpolled,))
        findings["in-order"] = checker.find_reorderings()
        if not findings["at-least-once"].anomalies and {"at-least-once", "exactly-once"}.isdisjoint(levels):
            unpolled = checker.list_unpolled(are_needed=False)
    elif not findings["at-least-once"].anomalies:
        undelivered = Account(untested=checker.list_doubts())
    results = []
    for level in levels:
        finding = findings[level]
        forbids_loss = level in ("at-least-once", "exactly-once")
        result = LevelResult(
            level=level,
            verdict=finding.verdict,
            covered=str(checker),
            algorithm=f"counting of sent and received messages (Jepsen's {workload})",
            anomalies=finding.anomalies,
            seconds=perf_counter() - start,
            account=history.account + undelivered if forbids_loss else history.account,
        )
        result = with_left_out(with_remark(result, finding.reason), unpolled)
        result = allow_for_missing_parts(result, history)
        results.append(mark_untested(result, _explain_untested(history, checker, level)))
    return results


def _explain_untested(history: History, checker: QueueChecker | LogChecker, level: str) -> str:
    """Return why the history cannot violate a level; empty if it can."""
    if level in ("in-order", DURABLE_ACKS):
        return checker.explain_untested(level)
    sends = history.calls(checker.put) if isinstance(checker, QueueChecker) else history.calls("send", "txn")
    is_acknowledged = bool(history.metadata.initial) or (history.outcome[sends] == OK).any()
    # A transaction that timed out must be delivered whole if any of its messages is.
    if level == "at-least-once" and not (is_acknowledged or history.calls("txn").any()):
        return "no message was acknowledged"
    # A receiver could have got a message whose send had failed.
    has_rollback = (history.outcome[sends] == FAIL).any() and (history.outcome[~sends] == OK).any()
    is_tested = has_rollback and not is_acknowledged
    return "no message was received" if checker.is_vacuous and not is_tested else ""
