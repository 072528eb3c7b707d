"""The rule of Jepsen's `total-queue` checker: what goes in must come out, in any order and at least once.

    enqueue(1), enqueue(2), dequeue() times out, drain() -> [2]

Jepsen counts 1 as lost. That is right for a queue that delivers a message again until it is acknowledged. Any
other queue may have given 1 to the dequeue, and a history does not say which kind it has.
"""

from collections import Counter
from dataclasses import replace

from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.consistency.deliveries import queues
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.workloads.signs import is_drained
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.histories.values import NIL, Codes


def check(history: History) -> Finding:
    checker = queues.QueueChecker(history, "enqueue", "dequeue", is_drained=is_drained(history))
    lost, counts = checker.find_lost(), _count(history)
    unexpected = (one for one in checker.find_duplicates().anomalies if one.name != queues.DUPLICATE)
    if anomalies := (*lost.anomalies, *unexpected):
        return Finding(anomalies, measures=counts)
    untested = None if counts["acknowledged"] else Reason("no enqueue was acknowledged", Remedy.NONE)
    return Finding(inconclusive=lost.inconclusive or untested, measures=counts)


def excuse_timeouts(history: History, finding: Finding) -> Finding:
    """Keep a loss only if the dequeues that timed out cannot explain it."""
    others = tuple(anomaly for anomaly in finding.anomalies if anomaly.name != "lost")
    timeouts = int((history.calls("dequeue") & (history.outcome == INFO)).sum())
    if not timeouts or others == finding.anomalies:
        return finding
    lost = queues.QueueChecker(history, "enqueue", "dequeue", is_drained=False).find_lost()
    if anomalies := (*lost.anomalies, *others):
        return replace(finding, anomalies=anomalies)
    reason = (
        f"Jepsen counts {plural(finding.measures['lost'], 'element')} as lost, which "
        f"{plural(timeouts, 'dequeue')} that timed out may have removed; if the queue must then deliver an "
        f"element again, use {format_option('workload', 'queue')}"
    )
    return replace(finding, anomalies=(), inconclusive=Reason(reason, Remedy.NONE))


def _count(history: History) -> dict[str, int]:
    def count_elements(rows: Rows, column: Codes) -> Counter[tuple[int, int]]:
        return Counter(zip(history.key[rows].tolist(), column[rows].tolist(), strict=True))

    is_enqueue, is_ok = history.calls("enqueue"), history.outcome == OK
    possible = count_elements(is_enqueue & (history.outcome != FAIL), history.argument)
    acknowledged = count_elements(is_enqueue & is_ok, history.argument)
    delivered = count_elements(~is_enqueue & is_ok & (history.result != NIL), history.result)
    unexpected = sum(count for element, count in delivered.items() if element not in possible)
    return {
        "attempted": int(is_enqueue.sum()),
        "acknowledged": acknowledged.total(),
        "recovered": ((delivered & possible) - acknowledged).total(),
        "lost": (acknowledged - delivered).total(),
        "duplicated": (delivered - possible).total() - unexpected,
        "unexpected": unexpected,
    }
