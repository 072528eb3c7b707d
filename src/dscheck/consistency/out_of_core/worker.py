"""Check one partition, as a pure function of a task that can be sent to another machine.

The partition is checked as a whole history would be in memory, also under each alternative reading. Three
things differ:

* Whether the history tested anything, and whether its clock is fine enough, cannot be decided from one
  partition. So the result has counts, which the caller adds up.
* A partition that begins at a cut lacks the earlier writes of its key, so its anomalies are reworded.
* Back-to-back calls can connect keys. Suppose that ann's call on x ends at time 5, and her next call, on y,
  begins at 5, while bob does the same from y to x. Each key alone can order these calls as it likes, but the
  two orders may contradict each other. So a pass is confirmed under one order that all partitions share, that
  of the lines.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.limits import Budget, Limits
from dscheck.common.option_names import OptionFormatter, format_keyword, use_formatter
from dscheck.common.verdict import Verdict
from dscheck.consistency.activity.rules import Activity
from dscheck.consistency.calling_conventions import CallingConvention, detect_convention
from dscheck.consistency.doubts.clock_resolution import Resolution, measure_resolution
from dscheck.consistency.doubts.guesses import iter_readings
from dscheck.consistency.doubts.vacuity import count_outcomes, measure_activity, measure_cut
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.level_result import Anomaly, LevelResult, undecided_if_holds
from dscheck.consistency.linearizability.check import check_interpreted, evict_table
from dscheck.consistency.linearizability.positions import break_ties
from dscheck.consistency.operation_formatting import cite
from dscheck.consistency.out_of_core.plan import (
    ALL_ARGUMENTS,
    IN_MEMORY_FIX,
    LEVEL,
    WORKLOAD_FIX,
    PartitionPlan,
    refuse,
)
from dscheck.consistency.readings import check_readings
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.unknown_initial.advice import add_advice
from dscheck.histories.formats.jepsen.maelstrom import infer_workload
from dscheck.histories.history import History
from dscheck.histories.partitioning import Partition
from dscheck.specifications.catalogue import is_own

_TIES: Final = Reason(
    "processes moved to other keys at the instant an operation completed, and the order of these ties "
    "is unknown across partitions",
    Remedy.FINER_TIMES,
)


class PartitionTask(NamedTuple):
    plan: PartitionPlan
    partition: Partition
    limits: Limits
    format_option: OptionFormatter = format_keyword
    """How messages write an option: as a flag or as a keyword, as in the process that sent the task."""


class PartitionResult(NamedTuple):
    level_result: LevelResult
    outcomes: dict[str, int]
    """The number of operations, by outcome."""
    activity: Activity
    resolution: Resolution
    continues: bool
    witness: Partition | None
    """The partition, to which the anomalies' rows refer; None if there are no anomalies."""


def check_partition(task: PartitionTask) -> PartitionResult:
    """Raises DscheckError as `verify` does."""
    with use_formatter(task.format_option):
        return _check(task)


def _check(task: PartitionTask) -> PartitionResult:
    plan, partition, budget = task.plan, task.partition, Budget(task.limits)
    recorded, back_to_back_lines = plan.restore(partition)
    _check_agreement(plan, recorded)
    interpretation = plan.decisions.apply_to(recorded)
    # This has the history rows that are checked, but the keys and values of the input, as reports show them.
    history = interpretation.recorded

    def check(variant: Interpretation) -> list[LevelResult]:
        [checked] = check_interpreted(variant, LEVEL, budget.remaining())
        return [replace(checked, subject=None)]  # it would keep the partition in memory

    [result] = check(interpretation)
    # That check treats back-to-back calls as concurrent, so a violation is certain, but a pass may not be.
    if result.verdict is Verdict.HOLDS and plan.has_ties:
        result = _confirm_in_line_order(result, interpretation, back_to_back_lines, plan, check)
    readings = list(iter_readings(interpretation, [result], has_beginning=not partition.continues))
    [result] = add_advice(*check_readings(interpretation, [result], readings, check))
    activity = measure_activity(history, plan.decisions, lambda rows: check(interpretation.without(rows)))
    # A read that timed out may follow the write at the cut, which is in the next partition.
    if partition.is_continued:
        activity += measure_cut(history)
    evict_table(plan.specification)  # free the cached transitions before the next partition
    if partition.continues:
        result = replace(
            result, anomalies=tuple(_qualify_by_cut(history, anomaly) for anomaly in result.anomalies)
        )
    return PartitionResult(
        result,
        count_outcomes(history),
        activity,
        measure_resolution(history, is_keyed=True, is_cut=partition.continues or partition.is_continued),
        partition.continues,
        partition if result.anomalies else None,
    )


def _check_agreement(plan: PartitionPlan, recorded: History) -> None:
    """Raise HistoryError if the partition shows that a check in memory would read the history otherwise.

    The plan was made from the sample, which may have missed two things. The history may be of one of
    Maelstrom's workloads, for which `verify` checks other levels. Or a user's specification may expect the
    options of a call, such as `ttl`, as a part of its argument.
    """
    if plan.may_have_workload and (workload := infer_workload(recorded)):
        raise refuse(
            recorded, f"its workload is Maelstrom's {workload}, which has other levels", WORKLOAD_FIX
        )
    specification = plan.specification
    if (
        is_own(specification)
        and detect_convention(recorded, specification) is not CallingConvention.WITHOUT_OPTIONS
    ):
        raise refuse(recorded, ALL_ARGUMENTS, IN_MEMORY_FIX)


def _confirm_in_line_order(
    passed: LevelResult,
    interpretation: Interpretation,
    back_to_back_lines: npt.NDArray[np.int64],
    plan: PartitionPlan,
    check: Callable[[Interpretation], list[LevelResult]],
) -> LevelResult:
    back_to_back = np.isin(interpretation.recorded.line, back_to_back_lines)
    if not back_to_back.any():
        return passed
    [by_line] = check(interpretation.change(lambda history: _break_ties_by_line(history, back_to_back, plan)))
    # A violation proves nothing, because another order that all partitions share might pass.
    return undecided_if_holds(passed, _TIES) if by_line.verdict is Verdict.VIOLATED else by_line


def _break_ties_by_line(
    history: History, back_to_back: npt.NDArray[np.bool_], plan: PartitionPlan
) -> History:
    """Order back-to-back invocations last within their instant, by line number.

    Keys can be checked separately only if all of them use the same order of events. Line numbers give an
    order on which all partitions agree. The events at one time are put into three groups, in this order:

    1. All events that are not named below, in their present order.
    2. The invocations of back-to-back calls, by line. If such a call also completes at this time, its
       completion follows its invocation directly. So each call begins after the previous one of its process.
    3. The invocations of `early_lines`. Such a line has a call from time 5 to 9, say, although a later line
       has a call of the same process from 5 to 5. The longer call must still begin last.
    """
    is_instantaneous = back_to_back & (history.invoke_time == history.return_time)
    in_group_2 = np.concatenate([back_to_back, is_instantaneous])
    is_early = np.isin(history.line, plan.metadata.early_lines)
    in_group_3 = np.concatenate([is_early, np.zeros_like(is_early)]).astype(np.int64)
    return break_ties(history, np.where(in_group_2, np.tile(history.line, 2), 0), in_group_3)


def _qualify_by_cut(history: History, anomaly: Anomaly) -> Anomaly:
    """Restate an anomaly of a partition that begins at a cut, so that it starts from the write in row 0.

    The original sentence may say that a value was never written, which is known only from that write on. The
    details are dropped, because their advice on initial values does not apply in the middle of a key.
    """
    preamble = f"starting from {cite(history, 0)}, which overwrote everything before it"
    witness = replace(
        anomaly.witness,
        operations=tuple(sorted({0, *anomaly.witness.operations})),
        sentence=f"{preamble}: {anomaly.witness.sentence}",
        details=(),
        minimal=False,
    )
    return replace(anomaly, witness=witness)
