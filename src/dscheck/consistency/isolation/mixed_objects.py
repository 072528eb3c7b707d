"""Check transactions that mix kinds of objects, such as lists with registers or counters.

No single algorithm covers a history such as this:

    ann: append(log, 1); w(x, 1)
    bob: r(log) = [1]; r(x) = nil

A level that holds for all objects holds for any subset of them. So the lists, the sets and the registers are
first checked separately, and a violation among them is one of the whole history. The converse is false: here
each key alone is serializable, but bob saw only half of ann's transaction.

So this module proves a level only by a serial order of all transactions. The search for it treats the whole
database as one object, and each transaction as one operation. If it finds no order, serializability is
violated, as it is here, and the weaker levels stay undecided.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from dscheck.common.lazy import LazyModule
from dscheck.common.limits import Budget, Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.implications import collect_implied, propagate_verdicts
from dscheck.consistency.definitions.isolation_levels import IMPLICATIONS
from dscheck.consistency.isolation.transactions import (
    LIST_KINDS,
    REGISTER_KINDS,
    get_micro_kinds,
    require_micro_operations,
)
from dscheck.consistency.level_result import Anomaly, LevelResult, with_remark, with_undecided_reasons
from dscheck.consistency.linearizability.transactions import find_obstacle
from dscheck.consistency.operation_formatting import cite, format_size
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.work_limit import WorkLimit
from dscheck.histories.history import ADD, APPEND, DELETE, READ, SCAN, WRITE, History
from dscheck.specifications.register import MultiRegister

if TYPE_CHECKING:
    from dscheck.consistency.linearizability import check as linearizability
else:
    linearizability = LazyModule("dscheck.consistency.linearizability.check")

_UNIFORM_KINDS: Final = (LIST_KINDS, REGISTER_KINDS | {SCAN, DELETE}, frozenset({READ, ADD}))
"""The micro-operations of only lists, only registers, or only sets. Each has its own algorithm."""
_SINGLE_OBJECT_LEVELS: Final = {
    "strict-serializable": "linearizable",
    "strong-session-serializable": "sequentially-consistent",
    "serializable": "sequentially-consistent",
}
"""From the strongest down: the equivalent level if each transaction is one operation on the whole database.

For `serializable`, each transaction first gets its own process, so that any order is allowed.
"""
_DEFAULT_SEARCH_SECONDS: Final = 10.0
_QUICK_SEARCH_MAX_TRANSACTIONS: Final = 1_000
_QUICK_SEARCH_SECONDS: Final = 0.5
_MAX_CITED: Final = 3
_UNDECIDED_REASON: Final = Reason(
    "the history mixes kinds of objects, so only a serial order can prove a level", Remedy.ONE_KIND
)

LevelChecker = Callable[[History, Sequence[str], Limits], Sequence[LevelResult]]


def is_mixed(history: History) -> bool:
    micro_kinds = get_micro_kinds(history)
    return not any(micro_kinds <= uniform for uniform in _UNIFORM_KINDS)


def check_levels(
    history: History, levels: Sequence[str], budget: Budget, check: LevelChecker
) -> dict[str, LevelResult]:
    size, algorithm = format_size(history), "each kind of object separately"
    results = {
        name: with_undecided_reasons(
            LevelResult(level=name, verdict=Verdict.UNDECIDED, covered=size, algorithm=algorithm),
            [_UNDECIDED_REASON],
        )
        for name in levels
    }
    for part in _split_by_object_kind(history):
        for result in check(part, levels, budget.remaining()):
            if result.verdict is Verdict.VIOLATED:
                previous = results[result.level].anomalies
                results[result.level] = replace(result, anomalies=(*previous, *result.anomalies))
    return decide_by_serial_order(history, results, budget)


def decide_by_serial_order(
    history: History, results: Mapping[str, LevelResult], budget: Budget
) -> dict[str, LevelResult]:
    """The strongest level is searched first, since a serial order for it proves all weaker ones too."""
    by_level = {result.level: result for result in propagate_verdicts(results.values(), IMPLICATIONS)}
    if reason := find_obstacle(history):
        return _explain_undecided(by_level, reason)
    work_limit = WorkLimit.unless_timed(_DEFAULT_SEARCH_SECONDS, budget.seconds_left)
    for level, object_level in _SINGLE_OBJECT_LEVELS.items():
        implied = {level, *collect_implied(level, IMPLICATIONS)}
        is_undecided = any(
            result.verdict is Verdict.UNDECIDED for name, result in by_level.items() if name in implied
        )
        if not is_undecided or (object_level == "linearizable" and not history.ordered_in_time):
            continue
        with work_limit:
            serial = _search_serial_order(history, level, budget.remaining())
        if serial.verdict is Verdict.UNDECIDED:
            return _explain_undecided(by_level, f"no serial order was found: {serial.covered}")
        updated = {**by_level, level: serial}
        by_level = {result.level: result for result in propagate_verdicts(updated.values(), IMPLICATIONS)}
    return {name: by_level[name] for name in results}


def try_quick_serial_order(history: History, budget: Budget) -> LevelResult | None:
    if len(history) > _QUICK_SEARCH_MAX_TRANSACTIONS or find_obstacle(history):
        return None
    levels = [
        level for level in _SINGLE_OBJECT_LEVELS if level != "strict-serializable" or history.ordered_in_time
    ]
    results = (_search_serial_order(history, level, budget.remaining()) for level in levels)
    with WorkLimit(_QUICK_SEARCH_SECONDS):
        return next((result for result in results if result.verdict is Verdict.HOLDS), None)


def _search_serial_order(history: History, level: str, limits: Limits) -> LevelResult:
    specification = MultiRegister(history.metadata.initial)
    subject = _remove_sessions(history) if level == "serializable" else history
    (result,) = linearizability.check(
        subject, specification, level=_SINGLE_OBJECT_LEVELS[level], limits=limits
    )
    if subject is not history:
        result = replace(result, anomalies=tuple(_reword(history, anomaly) for anomaly in result.anomalies))
    return replace(result, level=level, implied_by=None)


def _reword(history: History, anomaly: Anomaly) -> Anomaly:
    """Explain an anomaly with the recorded processes, instead of those that `_remove_sessions` made up."""
    stuck = ", ".join(cite(history, row) for row in anomaly.witness.stuck[:_MAX_CITED])
    sentence = (
        "no serial order of these transactions gives their results: the longest valid order "
        f"cannot be extended by {stuck}"
    )
    return replace(anomaly, witness=replace(anomaly.witness, sentence=sentence))


def _explain_undecided(results: Mapping[str, LevelResult], reason: str) -> dict[str, LevelResult]:
    return {
        name: with_remark(result, reason) if result.verdict is Verdict.UNDECIDED else result
        for name, result in results.items()
    }


def _remove_sessions(history: History) -> History:
    clients = [history.values.code(row) for row in range(len(history))]
    return replace(history, process=np.array(clients, np.int64))


def _split_by_object_kind(history: History) -> Iterator[History]:
    """Yield the history of only the lists, only the sets, and only the registers.

    Each part has all transactions, but only their micro-operations on keys of that kind. A key's kind is
    known from its updates. Counters, keys that are changed in several ways, and scans are in no part. If the
    history declares an initial value, only the registers are yielded. What is left out here cannot cause a
    false "holds", because the parts serve only to find violations.
    """
    micro = require_micro_operations(history)
    kind = np.where(micro.kind == DELETE, WRITE, micro.kind)
    is_change = (kind != READ) & (kind != SCAN)
    for change in (APPEND, ADD, WRITE):
        keys_of_other_kinds = np.unique(micro.key[is_change & (kind != change)])
        keys = np.setdiff1d(micro.key[kind == change], keys_of_other_kinds)
        if len(keys) and (change == WRITE or not history.metadata.initial):
            yield replace(history, micro=micro.select(np.isin(micro.key, keys) & (kind != SCAN)))
