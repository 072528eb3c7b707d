"""When the reads after the last write can decide eventual consistency, for registers and sets alike."""

from dscheck.consistency.definitions.bounds import BoundedLevel, format_span
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.history import History


def explain_missing_times(history: History, level: BoundedLevel, write: str) -> Reason | None:
    """`write` is the data type's word for one."""
    if not history.ordered_in_time:
        reason = f"the history has no real-time order, so the last {write} is unknown"
        return Reason(reason, Remedy.RECORD_TIMES)
    if level.time is not None and history.invoke_time is None:
        return Reason("the history has no timestamps", Remedy.RECORD_TIMES)
    return None


def format_after(level: BoundedLevel) -> str:
    return f"more than {format_span(level.time)} after" if level.time else "after"


def report_divergence(history: History, level: BoundedLevel, anomaly: Anomaly) -> Finding:
    """Without a deadline or marked final reads, the reads might still have converged after the history."""
    if level.time is None and history.final is None:
        reason = f"the history ends before the reads converge: {anomaly.witness.sentence}"
        return Finding(inconclusive=Reason(reason, Remedy.READ_WHEN_SETTLED))
    return Finding((anomaly,))
