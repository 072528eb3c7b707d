"""Corrects the check of a run for what its final reads can show.

* If the run ended before its settled final reads, the levels that need them cannot count as violated.
* A level that ignores real time, such as `serializable`, may accept a write that a crash has lost. So after a
  crash the final reads must also show all acknowledged writes.
"""

from collections.abc import Sequence
from dataclasses import fields, replace
from typing import Final

from dscheck.consistency.doubts.clock_resolution import needs_real_time
from dscheck.consistency.durability.check import Durability, check_durability
from dscheck.consistency.interpret import interpret
from dscheck.consistency.level_result import undecided_if_violated
from dscheck.consistency.levels import DURABLE
from dscheck.consistency.request import Request
from dscheck.consistency.verification import Verification
from dscheck.histories.history import WHOLE_FINAL_READS, History
from dscheck.simulation.execution.workloads import WORKLOADS, WorkloadFactory
from dscheck.simulation.settings import RESTARTS
from dscheck.simulation.trace import Run
from dscheck.simulation.verdict.levels import choose_levels

_SETTLED_LEVELS: Final = ("convergent", "lossless")
"""The levels that need settled final reads.

If no read is marked as final, they take the last reads instead, which may rightly be stale.
"""
_WEAK_SERVICES: Final = ("seq-kv", "lww-kv")
"""The stores that dscheck offers to nodes, and that may return stale values."""


def discount_unsettled(verification: Verification, levels: Sequence[str] = _SETTLED_LEVELS) -> Verification:
    """For a run without settled final reads, turn violations of `levels`, which need them, into undecided."""
    reason = "the final reads are missing"
    results = tuple(
        undecided_if_violated(result, reason) if result.level in levels else result
        for result in verification.level_results
    )
    violated = tuple(level for level in verification.weakest_violated if level not in levels)
    return replace(verification, level_results=results, weakest_violated=violated)


def must_be_durable(run: Run, workload_factory: WorkloadFactory, levels: Sequence[str]) -> bool:
    """Whether a crash may have lost a write that the levels overlook, and the final reads must show it.

    A level with real time detects such a loss by itself, and so does `durable`.
    """
    has_crash = any(fault.has_struck and fault.kind in RESTARTS for fault in run.faults)
    if not has_crash or DURABLE in levels or any(map(needs_real_time, levels)):
        return False
    return _has_whole_final_reads(run, workload_factory)


def _has_whole_final_reads(run: Run, workload_factory: WorkloadFactory) -> bool:
    """Whether settled final reads have to show every write.

    In three cases they may rightly lack one: the nodes did not recover (`recovery_doubts`); the workload is a
    user's, whose final read may be partial; or the nodes use a weak service, which may return stale values
    indefinitely.
    """
    if run.recovery_doubts or workload_factory.source not in WORKLOADS:
        return False
    return not any(message.receiver in _WEAK_SERVICES for message in run.messages)


def declare_final_reads(history: History, run: Run, workload_factory: WorkloadFactory) -> History:
    """Add the hint that a request for `durable` needs, if it is true of this run.

    Nodes promise no more than to converge, so their replicas may let a write win over a later one.
    """
    is_whole = not run.limit and _has_whole_final_reads(run, workload_factory)
    return replace(
        history, hints={**history.hints, WHOLE_FINAL_READS: is_whole, "promised_level": "convergent"}
    )


def add_lost_writes(verification: Verification, history: History, levels: Sequence[str]) -> Verification:
    """Add a violation if the final reads lack an acknowledged write."""
    # The levels ignore real time, so replicas may let a write win over a later one. Among many runs that does
    # happen, and it must not count as the loss of the later write.
    durability = check_durability(interpret(history, Request()), levels, replicas_may_reorder=True)
    # Only a definite loss is kept. The doubts are dropped, since these levels do not require
    # replicas to converge.
    return Durability(durability.violation).add_to(verification)


def find_settling_variant(
    run: Run, workload_factory: WorkloadFactory, consistency: Sequence[str]
) -> WorkloadFactory | None:
    """Return the workload with which to repeat a run, if only settled final reads can show a lost write.

    `lin-kv` and the transactions make their final reads without a pause. If they are checked at a level
    without real time, a write that these reads lack may only be late. The repetition makes the pause.
    """
    if workload_factory.needs_settling or not workload_factory.has_final_read:
        return None
    if not must_be_durable(run, workload_factory, choose_levels(workload_factory, consistency)):
        return None
    return add_settling(workload_factory)


def add_settling(workload_factory: WorkloadFactory) -> WorkloadFactory:
    return _SettlingFactory(*(getattr(workload_factory, field.name) for field in fields(workload_factory)))


class _SettlingFactory(WorkloadFactory):
    """The same workload, with a pause before its final reads."""

    @property
    def needs_settling(self) -> bool:
        return True
