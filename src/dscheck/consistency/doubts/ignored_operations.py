"""Account for the operations that a checker cannot interpret.

These are calls of unknown functions, and blank transactions. For example, the checker of deliveries ignores
the second call here:

    enqueue(1), purge(), dequeue() -> nil

The element seems to be lost, but `purge` may have removed it, so that violation is undecided. Such calls also
prevent "holds", unless they are known to be harmless, as `ping` is.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np

from dscheck.common.account import Account, Omission, name_doubt
from dscheck.common.formatting import join_with_and
from dscheck.common.option_names import format_option
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.auxiliary_functions import is_auxiliary
from dscheck.consistency.definitions.register_functions import TRANSACTIONS
from dscheck.consistency.doubts.explained_reads import drop_explained_reads
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import LevelResult, undecided_if_violated, with_detail
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.histories.accounting import count_omission
from dscheck.histories.history import FAIL, INFO, History
from dscheck.histories.values import NIL
from dscheck.specifications.functions import simplify_name
from dscheck.specifications.meanings import meanings

Check = Callable[[History, Sequence[str]], list[LevelResult]]

_OTHER_READS: Final = frozenset({"finalread", "scan"})
"""Reads that no data type declares."""
_REMEDY: Final = (
    "if it is a function of the data type under another name, use {}; otherwise remove its operations"
)
_LEFT_OUT_NOTE: Final = "Reads and elements that an operation without known steps may explain were left out."


def check_with_ignored(
    history: History, used: Rows, levels: Sequence[str], check: Check
) -> list[LevelResult]:
    """Run a checker that looks only at the operations in the mask `used`, and account for the others."""
    results = check(history, levels)
    if used.all():
        return results
    blank = ~used & _mark_blank_transactions(history)
    # A call that failed had no effect, so leaving it out needs no mention.
    ignored = ~used & ~blank & (history.outcome != FAIL)
    may_write = ignored & ~history.calls(*filter(_is_side_effect_free, history.functions))
    # For an accepted function, the user wants a verdict without its calls.
    may_write &= ~history.calls(*(one for one in history.functions if history.account.accepts(_name(one))))
    if (blank | may_write).any():
        results = _confirm_violations(history, results, blank, may_write, check)
    account = Account(left_out=(*_describe_ignored(history, ignored), *_describe_blank(blank)))
    return [replace(result, account=result.account + account) for result in results]


def _name(function: str) -> str:
    return name_doubt("unknown-function", function)


def _confirm_violations(
    history: History, results: list[LevelResult], blank: Rows, may_write: Rows, check: Check
) -> list[LevelResult]:
    """Make the violations undecided that the blank transactions or the unknown calls could explain.

    A history of transactions is checked again without the reads that those operations may have affected. A
    violation that remains is real, whatever they did. Any other history has no such test, so all its
    violations become undecided.
    """
    violated = [result.level for result in results if result.verdict is Verdict.VIOLATED]
    if not violated:
        return results
    rechecked: dict[str, LevelResult] = {}
    if history.micro is not None:
        rest = drop_explained_reads(history, blank, may_write)
        if rest is history:  # no read is affected
            return results
        rechecked = {result.level: result for result in check(rest, violated)}
    numbers = np.unique(history.function[blank | may_write])
    names = join_with_and(history.functions[number] for number in numbers)
    reason = Reason(
        f"the apparent violation may be due to calls of {names}, whose effect is unknown",
        Remedy.RENAME_FUNCTIONS,
    )
    return [_confirm_violation(result, rechecked.get(result.level), reason) for result in results]


def mark_left_out(history: History, used: Rows) -> Rows | None:
    """Return the operations that `check_with_ignored` lists as left out; None if there are none."""
    return None if used.all() else ~used & (history.outcome != FAIL)


def mark_with_steps(history: History) -> Rows:
    """Return the transactions whose steps are known.

    One that completed without an argument or a result counts too: it is known to have no steps.
    """
    is_empty = history.calls(*TRANSACTIONS) & (history.argument == NIL) & (history.result == NIL)
    is_complete: Rows = is_empty & (history.outcome != INFO)
    return is_complete if history.micro is None else is_complete | (np.diff(history.micro.offsets) > 0)


def _mark_blank_transactions(history: History) -> Rows:
    blank: Rows = history.calls(*TRANSACTIONS) & (history.argument == NIL) & (history.outcome == INFO)
    return blank & ~mark_with_steps(history)


def _is_side_effect_free(function: str) -> bool:
    """Whether a function changes no data, so that ignoring its calls causes no false violation."""
    meaning = meanings([function]).get(function)
    is_read = simplify_name(function) in _OTHER_READS or (meaning is not None and meaning.is_read_only)
    return is_read or is_auxiliary(function)


def _confirm_violation(result: LevelResult, rechecked: LevelResult | None, reason: str) -> LevelResult:
    """Keep a violation only if it remains in `rechecked`, the result without the affected reads."""
    if rechecked is None or rechecked.verdict is not Verdict.VIOLATED:
        return undecided_if_violated(result, reason)
    if rechecked.anomalies == result.anomalies:
        return result
    annotated = (with_detail(anomaly, _LEFT_OUT_NOTE) for anomaly in rechecked.anomalies)
    return replace(rechecked, anomalies=tuple(annotated))


def _describe_ignored(history: History, ignored: Rows) -> list[Omission]:
    omissions = []
    for number, count in zip(*np.unique(history.function[ignored], return_counts=True), strict=True):
        name = history.functions[number]
        omit = partial(count_omission, int(count), "call", qualifier=f" of {name}")
        if is_auxiliary(name):
            omissions.append(omit("no effect on the data", ignored=True))
        else:
            remedy = _REMEDY.format(format_option("functions", "OLD=NEW"))
            reason = "not a function of the data type"
            omissions.append(omit(reason, remedy=remedy, may_hide=True, name=_name(name)))
    return omissions


def _describe_blank(blank: Rows) -> list[Omission]:
    """Blank transactions do not prevent "holds": they may never have taken effect."""
    count = int(blank.sum())
    omission = count_omission(count, "transaction", "unfinished, steps unknown", ignored=True)
    return [omission] if count else []
