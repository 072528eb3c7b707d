"""Vacuity detection for histories: count the operations, and see whether any check could have failed."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.checker.account import Account, Doubt, Exercise, Guess
from dscheck.checker.consistency.deliveries.records import are_steps
from dscheck.checker.consistency.judgement import Judgement
from dscheck.checker.consistency.results import ANSWERS, Answer
from dscheck.checker.specifications.catalogue import SPECIFICATIONS
from dscheck.checker.specifications.specification import Specification
from dscheck.checker.verdict import Verdict
from dscheck.histories.history import FAIL, INFO, OK, READ, SCAN, History

Rows = npt.NDArray[np.bool_]
Check = Callable[[History], Iterable[Judgement]]

_WRITES: Final = (
    *("write", "cas", "put", "append", "add", "inc", "dec", "add_and_get", "get_and_add", "zadd", "zincrby"),
    *("enqueue", "insert", "push", "push_front", "push_back", "send", "transfer", "pay", "acquire"),
)
"""The functions of the built-in data types that put something there for others to see."""
_REMEDY: Final = "find out why they failed or timed out, and record again"


def account_of(
    history: History,
    datatype: str,
    specification: Specification | None = None,
    check: Check = lambda _: (),
) -> Account:
    """Return the history's own account, with its counts by outcome and any reason why it tests nothing.

    Args:
        check: runs the checker on a changed history; without it, a write that timed out never counts.
    """
    failed, unknown = (int(np.count_nonzero(history.outcome == outcome)) for outcome in (FAIL, INFO))
    parts = {"ok": len(history) - failed - unknown, "failed": failed, "unknown": unknown}
    if not failed and not unknown:
        reason = ""
    elif not parts["ok"]:
        reason = "no operation succeeded"
    elif specification is None or type(specification) is SPECIFICATIONS.get(datatype):
        reason = _why_untested(history, datatype, check)
    else:
        reason = _why_untested_by_results(history, specification, check)
    read_as = (Guess("format", history.format, "--format"), Guess("model", datatype, "--model"))
    counted = Account(
        exercised=(Exercise("operation" if history.micro is None else "transaction", len(history), parts),),
        untested=(Doubt(f"nothing was tested: {reason}", _REMEDY),) if reason else (),
    )
    own = history.account
    if len(history.functions) == 1:  # a recorder's counts for the only function would repeat the total
        own = replace(own, exercised=tuple(one for one in own.exercised if one.parts != parts))
    return Account(guesses=read_as[1:] if history.format == "built" else read_as) + own + counted


def _why_untested(history: History, datatype: str, check: Check) -> str:
    """A test needs a write that took effect, and a read that succeeded afterwards."""
    ok = history.outcome == OK
    reads, writes = _reads_and_writes(history, datatype)
    if not (reads & ok).any():
        return "no read succeeded"
    if writes.any() and not (writes & ok).any():
        return "" if _were_seen(history, writes, check) else "no write succeeded"
    if history.ordered_in_time and writes.any():
        first = history.invoked[np.argmax(writes & (history.outcome != FAIL))]
        later = reads & (history.returned > first)
        if later.any() and not (later & ok).any():
            return "no read succeeded after the first write"
    return ""


def _why_untested_by_results(history: History, specification: Specification, check: Check) -> str:
    """A user's data type need not say which functions read and which write.

    If one never succeeded, the others must be able to test each other: one of them may change the state, and
    it is not alone or its results vary.
    """
    succeeded = {history.functions[number] for number in np.unique(history.function[history.outcome == OK])}
    others = ~history.calls(*succeeded)
    may_write = succeeded - set(specification.pure)
    is_tested = may_write and (len(succeeded) > 1 or _has_results(history, *succeeded))
    if is_tested or not others.any() or _were_seen(history, others, check):
        return ""
    return f"no {history.functions[history.function[np.argmax(others)]]} succeeded"


def _were_seen(history: History, writes: Rows, check: Check) -> bool:
    """Whether some of these writes timed out, and the other operations cannot be explained without them."""
    unknown = writes & (history.outcome == INFO)
    if not unknown.any():
        return False
    without = replace(history, outcome=np.where(unknown, np.uint8(FAIL), history.outcome))
    return any(one.verdict is Verdict.VIOLATED for one in check(without))


def _reads_and_writes(history: History, datatype: str) -> tuple[Rows, Rows]:
    """Return the operations whose result can be wrong, and those that add data; one can be both."""
    if history.micro is not None:
        is_read = (history.micro.kind == READ) | (history.micro.kind == SCAN)
        offsets = history.micro.offsets
        reads = np.diff(np.concatenate([[0], np.cumsum(is_read)])[offsets])
        return reads > 0, np.diff(offsets) > reads
    reads, writes = ~history.calls(*_silent(history, datatype)), history.calls(*_WRITES)
    for row in np.flatnonzero(history.calls("txn")).tolist() if datatype == "log" else ():
        steps = history.values.value(int(history.argument[row]))
        done = {step[0] for step in steps} if are_steps(steps) else set()
        reads[row], writes[row] = "poll" in done, "send" in done
    return reads, writes


def _silent(history: History, datatype: str) -> list[str]:
    """Return the functions whose results say no more than that they were done."""
    if datatype == "log":
        return [name for name in history.functions if name not in ("poll", "read", "txn")]
    if datatype == "bank":
        return ["transfer"]
    answers = ANSWERS.get(datatype, {})
    names = [name for name in history.functions if answers.get(name) in (Answer.NOTHING, Answer.CHANGED)]
    if len(names) < len(history.functions):
        return names
    return [name for name in names if not _has_results(history, name)]  # as a counter's adds may


def _has_results(history: History, function: str) -> bool:
    rows = history.calls(function) & (history.outcome == OK)
    results = history.result[rows & (history.result != history.argument)]
    return len(np.unique(results)) > 1
