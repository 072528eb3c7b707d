"""The verdict on durability: the final reads must account for every acknowledged write.

    ann   w(x, 1), acknowledged
          the server crashes, and restarts
    bob   r(x) = nil, a final read

The write is lost. Yet the history is serializable, since a level without real time can order bob before ann.
So a history whose final reads cover all keys must also be `durable`. Unless it was requested, that
level is listed only if it is violated.

A missing write may only be late. It counts as lost if it is due, and every final read of its key lacks it.
Otherwise it causes a doubt, unless only some final reads lack it and it is not due.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.account import Account, Doubt, Omission
from dscheck.common.limits import Limits
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.durability.cells import Cell, has_cells, list_cells
from dscheck.consistency.durability.losses import LossFinder
from dscheck.consistency.durability.promise import find_promise, implies_any, list_promised, select_on_writes
from dscheck.consistency.durability.timeline import Cause, Loss
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.level_result import Anomaly, LevelResult, Witness, mark_unchecked
from dscheck.consistency.levels import DURABLE, Family, resolve
from dscheck.consistency.operation_formatting import format_size, format_value
from dscheck.consistency.reasons import Reason, Remedy, reword
from dscheck.consistency.type_interface.registry import get_data_type
from dscheck.consistency.verification import Verification
from dscheck.histories.history import NEVER, OK, History
from dscheck.specifications.catalogue import is_own

_ANOMALY: Final = "lost write"
_ALGORITHM: Final = "comparison of the final reads with the acknowledged writes"
_SETTLE_NS: Final = 1_000_000_000
"""The time that `record` gives a cluster to settle."""
_AMPLE_NS: Final = 10 * _SETTLE_NS
"""The age from which a write is due in a run without faults."""
_FINDING_LOSSES: Final = (
    "linearizable",
    "strong-read-atomic",
    "bounded-staleness:k=1",
    "convergent",
    "lossless",
)
"""A final read that lacks an acknowledged write violates each of these levels."""
_DELIVERY: Final = "at-least-once"
_EXPLAIN_VALUE: Final = (
    "request linearizable, which also finds writes that took effect twice, or although they failed"
)
_NAME_ONE_NODE: Final = "if the system has no replicas, add the hint one_node"


class Durability(NamedTuple):
    violation: LevelResult | None = None
    doubts: tuple[Doubt, ...] = ()
    left_out: tuple[Omission, ...] = ()
    """The check, if it was skipped or cut short. That does not matter at a level that finds lost writes."""
    excused: tuple[Omission, ...] = ()
    """The rows about missing writes that are only late, or that the requested level permits to lose."""

    def add_to(self, result: Verification) -> Verification:
        """Return the verification with these findings.

        If a requested level is violated already, it stays the headline, and doubts and rows are dropped.
        A lost write is then added only if there were faults, and no requested level has reported one.

        Otherwise a lost write makes `durable` a requested level, so that the verdict is "violated". That
        verdict is final, so any reason why the other checks were aborted is cleared.
        """
        is_violated = result.verdict is Verdict.VIOLATED
        if self.violation is None:
            left_out = () if implies_any(result.requested_levels, _FINDING_LOSSES) else self.left_out
            if is_violated or not (self.doubts or self.excused or left_out):
                return result
            added = Account(untested=self.doubts, left_out=(*left_out, *self.excused))
            return replace(result, account=result.account + added)
        requested = (checked for checked in result.level_results if checked.level in result.requested_levels)
        is_named = any(anomaly.name == _ANOMALY for checked in requested for anomaly in checked.anomalies)
        if is_violated and (is_named or not result.history.events):
            return result
        return replace(
            result,
            requested_levels=result.requested_levels if is_violated else (*result.requested_levels, DURABLE),
            level_results=(*result.level_results, self.violation),
            weakest_violated=(*result.weakest_violated, DURABLE),
            abort_reason="",
            abort_cause="",
        )


def include_durability(interpretation: Interpretation, result: Verification) -> Verification:
    """Add the findings on a history that has the hint `whole_final_reads`."""
    if DURABLE in result.requested_levels:
        return result
    # Without real time, this level compares the final reads with the writes.
    substitute = get_data_type(result.datatype).final_read_level
    counted = {*result.requested_levels, *(one.level for one in result.filter_by_verdict(Verdict.HOLDS))}
    if not result.history.ordered_in_time and substitute in counted:
        return result
    levels = result.requested_levels
    if not interpretation.decisions.levels:
        levels = list_promised(interpretation.history) or levels
    return check_durability(interpretation, levels, chosen=interpretation.decisions.levels).add_to(result)


def check_durable_level(interpretation: Interpretation) -> LevelResult:
    """Return the result of `durable` as a requested level, which holds only if nothing is in doubt.

    Which writes may overwrite each other follows from the other requested levels and the promised one.
    """
    history, datatype = interpretation.history, interpretation.decisions.datatype
    if history.final is None or not history.metadata.has_whole_final_reads:
        return mark_unchecked(
            DURABLE,
            Reason("it needs final reads of all data, and the hint whole_final_reads", Remedy.FINAL_READS),
        )
    named = [*(resolve(name)[0] for name in interpretation.decisions.levels), *list_promised(history)]
    # A delivery guarantee would exempt a queue from the comparison.
    levels = [level for level in dict.fromkeys(named) if resolve(level)[1] is not Family.DELIVERIES]
    if datatype == "bank" and "read-uncommitted" in levels:
        return mark_unchecked(DURABLE, "at read-uncommitted, a wrong balance does not show a lost write")
    found = check_durability(interpretation, levels, chosen=interpretation.decisions.levels)
    if found.violation:
        return found.violation
    if found.left_out:
        return mark_unchecked(DURABLE, found.left_out[0].reason)
    return LevelResult(
        level=DURABLE,
        verdict=Verdict.HOLDS,
        covered=format_size(history),
        algorithm=_ALGORITHM,
        vacuous=not found.doubts and not _has_acknowledged_write(history, datatype),
        account=Account(untested=found.doubts, left_out=found.excused),
    )


def _has_acknowledged_write(history: History, datatype: str) -> bool:
    data_type = get_data_type(datatype)
    if _DELIVERY in data_type.guarantees:
        return not data_type.check_guarantees(history, [_DELIVERY], Limits())[0].vacuous
    writes = (write for cell in list_cells(history, datatype).cells for write in cell.writes)
    return any(history.outcome[write.row] == OK and not write.is_optional for write in writes)


def check_durability(
    interpretation: Interpretation,
    levels: Sequence[str],
    *,
    chosen: Sequence[str] | None = None,
    replicas_may_reorder: bool = False,
) -> Durability:
    """Check a history whose final reads cover all keys. What it cannot check is listed as left out.

    Args:
        levels: the levels that the system promises.
        chosen: those that the user has named; by default all. Only they excuse a loss without a doubt.
        replicas_may_reorder: whether a write may win over a later one, whatever these levels say.
    """
    history, decisions = interpretation.history, interpretation.decisions
    has_deliveries = _DELIVERY in get_data_type(decisions.datatype).guarantees
    # The check of such a level covers a queue or a log, unless the level allows it to lose messages.
    if has_deliveries and (implies_any(levels, (_DELIVERY,)) or "at-most-once" in levels):
        return Durability()
    if history.final is None and not (has_deliveries or has_cells(history, decisions.datatype)):
        return Durability()  # such as a lock, for which `record` gives the hint too
    if reason := _explain_inapplicable(interpretation):
        return Durability(left_out=_leave_out(reason))
    if history.final is None:
        return Durability(left_out=_leave_out("no read is marked as final", "mark the final reads"))
    if has_deliveries:
        return _check_deliveries(history, decisions.datatype)
    cells, obstacle = list_cells(history, decisions.datatype)
    if decisions.datatype == "bank" and "read-uncommitted" in levels and not _is_total_kept(cells):
        # At this level, a balance may be based on a transfer that was rolled back. So a wrong total does not
        # show that a write was lost.
        return Durability()
    promise = find_promise(history, decisions.datatype, levels)
    if replicas_may_reorder:
        promise = promise._replace(permits_reordering=True, orders_writes=False, keeps_process_order=False)
    if getattr(decisions.specification, "versions", None) in (None, "reusable"):
        promise = promise._replace(permits_reused_versions=True)
    finder = LossFinder(history, cells, promise, is_bank=decisions.datatype == "bank")
    is_level_chosen = bool(select_on_writes(levels if chosen is None else chosen))
    durability = _check_cells(history, cells, finder, is_level_chosen=is_level_chosen)
    return durability._replace(left_out=_leave_out(obstacle)) if obstacle else durability


def _explain_inapplicable(interpretation: Interpretation) -> str:
    """Return why a missing write would not prove a loss; empty if it would."""
    history, decisions = interpretation.history, interpretation.decisions
    if is_own(decisions.specification):
        return "it needs a built-in data type"
    if decisions.is_initial_unknown:
        return "it needs the initial values"
    if not history.ordered_in_time:
        return "it needs real time"
    if history.metadata.is_partial:
        return "it needs all writers"
    # The input can be read in another way, or options such as `ttl` were removed from its calls.
    if interpretation.source.alternatives or interpretation.left_out_options:
        return "the input is ambiguous"
    return ""


def _leave_out(reason: str, remedy: str = "request linearizable") -> tuple[Omission, ...]:
    remedy += ", or remove the hint whole_final_reads"
    return (
        Omission(
            "the check for lost writes",
            1,
            reason,
            remedy,
            may_hide_violation=True,
            name="lost-writes-unchecked",
        ),
    )


def _is_total_kept(accounts: Sequence[Cell]) -> bool:
    return not sum(read.value - account.initial for account in accounts for read in account.reads)


def _check_cells(
    history: History, cells: Sequence[Cell], finder: LossFinder, *, is_level_chosen: bool
) -> Durability:
    findings = finder.list_findings()
    by_cause = {cause: [loss for loss in findings if loss.cause is cause] for cause in Cause}
    missing = by_cause[Cause.MISSING]
    found = _classify_missing(history, cells, finder, missing) if missing else Durability()
    if found.violation:
        return found
    unexplained = (
        Doubt(loss.sentence, _EXPLAIN_VALUE, name="unexplained-final-read")
        for loss in by_cause[Cause.UNKNOWN][:1]
    )
    doubts = [*_doubt_unread(list(finder.iter_unread())), *found.doubts, *unexplained]
    excused = list(found.excused)
    if (permitted := by_cause[Cause.PERMITTED]) and is_level_chosen:
        excused.append(
            Omission(
                "permitted losses",
                len(permitted),
                permitted[0].sentence,
                ignored=True,
                name="permitted-losses",
            )
        )
    elif permitted:
        remedy = f"if the system promises no more, name its level with {format_option('consistency')}"
        doubts.append(Doubt(f"a write is lost: {permitted[0].sentence}", remedy, name="permitted-loss"))
    unfinished = by_cause[Cause.UNDECIDED]
    return Durability(
        doubts=tuple(doubts),
        left_out=_leave_out(unfinished[0].sentence) if unfinished else (),
        excused=tuple(excused),
    )


def _classify_missing(
    history: History, cells: Sequence[Cell], finder: LossFinder, missing: Sequence[Loss]
) -> Durability:
    """Classify the missing writes. The first line that applies decides:

        the write is due     final reads that lack it     result
        yes                  all                          lost: a violation
        no                   all                          a doubt
        yes                  some                         a doubt
        no                   some                         a row

    `missing` treats every write as due. It also has the cases that a reordering of writes could explain,
    which are never in `overdue`, and so give at most a doubt.
    """
    newest = finder.registers.find_newest_visible()
    due = _find_due_position(history)
    if newest is not None:  # a write is due too if a much later one is visible
        due = max(due, _find_position_before(history, newest, _SETTLE_NS))
    are_totals = all(cell.is_sum and not cell.element for cell in cells)
    if history.events and are_totals and not finder.may_sums_lag():
        # A sum does not show which updates it lacks. If an old +1 is lost and a recent +1 is not yet due, the
        # total looks as if only the recent one were late. But nothing suggests that reads lag, so
        # lateness is not accepted as an explanation, and all updates are due.
        due = NEVER
    overdue = finder.list_overdue(due)
    if lost := [loss for loss in overdue if loss.is_everywhere]:
        return Durability(_report(history, min(lost, key=lambda loss: len(loss.rows)), len(lost)))
    # No loss is proved. One is possible if every final read lacks a write, or if some lack one that is due.
    # Anything else is explained by a replica that lags.
    possible = [loss for loss in missing if loss.is_everywhere] or overdue
    if possible and possible[0].may_be_reordered:
        reason = f"a write is lost, or an earlier one won among replicas: {possible[0].sentence}"
        return Durability(doubts=(Doubt(reason, _NAME_ONE_NODE, name="lost-or-reordered-write"),))
    if possible:
        return Durability(doubts=(_doubt_loss(possible[0].sentence),))
    reason = f"the final reads may be stale: {missing[0].sentence}"
    return Durability(
        excused=(Omission("recent writes", len(missing), reason, ignored=True, name="lagging-reads"),)
    )


def _check_deliveries(history: History, datatype: str) -> Durability:
    """Check a queue or a log, which is durable if it delivers each message at least once.

    A missing message is only a doubt if none of the operations in its witness is due.
    """
    [result] = get_data_type(datatype).check_guarantees(history, [_DELIVERY], Limits())
    if not result.anomalies:
        if result.verdict is Verdict.UNDECIDED:
            reason = reword(f"a message may be lost: {result.covered}", *result.remarks)
            return Durability(doubts=(Doubt(reason, "read to the end", name="lost-message"),))
        return Durability(
            doubts=tuple(one for one in result.account.untested if one not in history.account.untested)
        )
    anomaly = result.anomalies[0]
    rows, sentence = anomaly.witness.operations, anomaly.witness.sentence
    if history.invoked[list(rows)].min(initial=NEVER) >= _find_due_position(history):
        return Durability(doubts=(_doubt_loss(sentence),))
    return Durability(_report(history, Loss(anomaly.key, rows, sentence, is_everywhere=True), anomaly.count))


def _find_due_position(history: History) -> int:
    """Return the event position before which a write must begin to be due, whatever else is visible.

    That is the end of the last fault, or some time before the first final read, whichever is later.
    """
    age = _SETTLE_NS if history.events else _AMPLE_NS
    long_ago = _find_position_before(history, _find_first_final_read(history), age)
    return max([long_ago, *(event.end for event in history.events)])


def _find_first_final_read(history: History) -> int:
    assert history.final is not None
    return int(history.final.argmax())


def _find_position_before(history: History, row: int, nanoseconds: int) -> int:
    """Return the event position at `nanoseconds` before the start of the operation in `row`.

    That is the invocation of the first successful call that had not completed at that time. So every
    acknowledged write that began before the position had completed by then. In a history without times, it is
    the invocation of `row` itself.
    """
    if history.invoke_time is None or history.return_time is None:
        return int(history.invoked[row])
    is_later = (history.outcome == OK) & (history.return_time > history.invoke_time[row] - nanoseconds)
    return int(np.min(history.invoked[is_later], initial=history.invoked[row]))


def _doubt_unread(cells: Sequence[Cell]) -> tuple[Doubt, ...]:
    keys = list(dict.fromkeys(format_value(cell.key) for cell in cells))
    if not keys:
        return ()
    subject = "the object" if cells[0].key is None else f"key {keys[0]}"
    reason = f"{subject} has an acknowledged write, but no final read after it"
    remedy = "record again, and read all data at the end"
    return (
        Doubt(
            f"{reason} (one of {len(keys):,} such keys)" if keys[1:] else reason, remedy, name="no-final-read"
        ),
    )


def _doubt_loss(sentence: str) -> Doubt:
    return Doubt(
        f"a write is lost or late: {sentence}",
        "record for longer; if reads may lag, raise the system's `settle_seconds`",
        name="lost-or-late-write",
    )


def _report(history: History, loss: Loss, count: int) -> LevelResult:
    anomaly = Anomaly(
        name=_ANOMALY,
        everyday="an acknowledged write is missing at the end",
        witness=Witness(operations=tuple(sorted(loss.rows)), sentence=loss.sentence),
        key=loss.key,
        count=count,
    )
    return LevelResult(
        level=DURABLE,
        verdict=Verdict.VIOLATED,
        covered=format_size(history),
        algorithm=_ALGORITHM,
        anomalies=(anomaly,),
    )
