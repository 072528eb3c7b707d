"""Dispatch to the near-linear algorithm of a data type. The engine checks all keys in one call.

Registers use zones (Gibbons and Korach, "Testing shared memories", SIAM J. Comput. 26, 1997).
"""

from __future__ import annotations

from typing import Final

import numpy as np

from dscheck import _engine
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.initial_values import add_initial_puts
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability import positions
from dscheck.consistency.linearizability.near_linear import (
    collections,
    logs,
    payments,
    registers,
    sets_and_locks,
    unique_ids,
)
from dscheck.consistency.linearizability.near_linear.datatype import (
    PUTS,
    SCANS,
    DatatypeRules,
    KeyResult,
    check_each_key,
)
from dscheck.histories.history import NEVER, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, NIL, Codes

_RULES: Final[dict[str, DatatypeRules]] = {
    "register": registers.REGISTER,
    "cas-register": registers.CAS_REGISTER,
    "kv": registers.KEY_VALUE,
    "queue": collections.QUEUE,
    "unordered-queue": collections.UNORDERED_QUEUE,
    "stack": collections.STACK,
    "priority-queue": collections.GREATEST_FIRST,
    "set": sets_and_locks.SET,
    "mutex": sets_and_locks.LOCK,
}
"""The data types that the engine checks."""
_PYTHON_CHECKS: Final = {"log": logs.find_violation, "payments": payments.find_violation}
"""The data types that are checked in Python, one key at a time."""
DATATYPES: Final = (*_RULES, *unique_ids.DATATYPES, *_PYTHON_CHECKS)
"""All data types that have a near-linear algorithm."""

_EngineResult = tuple[int, int, int, int, list[int], list[int], bool, int]
_ACCEPTED, _NOT_APPLICABLE = 0, 2


def check_keys(
    history: History,
    datatype: str,
    rows: Codes | None = None,
    *,
    least_first: bool | None = None,
    seconds: float | None = None,
    reasons: bool = True,
) -> list[KeyResult]:
    """Check each key in O(n log n) time for n operations; return the results in order of first appearance.

    `history.metadata.initial` is a register's initial value, or a collection's initial elements.

    Args:
        rows: the operations to check (int64, in any order); all by default.
        least_first: the order of a priority queue. The default follows the hint "order" ("min" or "max"), and
            without it is greatest first.
        seconds: the time limit. Keys that were not reached by then are reported as not applicable.
        reasons: whether to explain why the algorithm does not apply to a key.

    Raises:
        DscheckError: the data type is not in DATATYPES, or the event positions are invalid.
    """
    if datatype not in DATATYPES:
        raise DscheckError(f"no near-linear check for a {datatype}; available: {', '.join(DATATYPES)}")
    positions.validate_positions(history)
    if datatype in unique_ids.DATATYPES:
        return unique_ids.check(history, datatype, rows)
    if datatype in _PYTHON_CHECKS:
        return check_each_key(history, rows, _PYTHON_CHECKS[datatype])
    rules = _RULES[datatype]
    if least_first is None:
        least_first = history.metadata.least_first
    if datatype == "priority-queue" and least_first:
        rules = collections.LEAST_FIRST
    recorded_rows = len(history)
    if rules.engine_name != "register" and history.metadata.initial:
        history = add_initial_puts(history, next(name for name, role in rules.roles.items() if role == PUTS))
        rows = None if rows is None else np.concatenate([rows, np.arange(recorded_rows, len(history))])
    true_code, false_code = _find_boolean_codes(history) if rules.has_boolean_results else (NEVER, NEVER)
    engine_results = _engine.near_linear(
        rules.engine_name,
        (
            history.function,
            history.outcome,
            history.key,
            history.argument,
            _replace_empty_strings(history) if datatype == "kv" else history.result,
            history.invoked,
            history.returned,
        ),
        _assign_roles(history, rules),
        rows=None if rows is None else np.ascontiguousarray(rows, np.int64),
        initial=history.values.code(history.metadata.initial),
        true_code=true_code,
        false_code=false_code,
        items=np.array(history.values.items, np.int64),
        offsets=np.array(history.values.offsets, np.int64),
        seconds=seconds,
    )
    return [_decode_result(history, recorded_rows, rules, raw, reasons) for raw in engine_results]


def _replace_empty_strings(history: History) -> Codes:
    """Return the results of a key-value store with nil for each get of "", which also means "absent"."""
    empty = history.values.find("")
    if empty is None or "get" not in history.functions:
        return history.result
    is_get = history.function == history.functions.index("get")
    return np.where(is_get & (history.result == empty), NIL, history.result)


def is_empty_string_absent(history: History) -> bool:
    """Whether every get that returned "" certainly found no value, because "" was never stored."""
    empty = history.values.find("")
    if empty is None or "get" not in history.functions:
        return True
    is_get = history.function == history.functions.index("get")
    if not (is_get & (history.result == empty)).any():
        return True
    if "cas" in history.functions:  # it may store "" too
        return False
    return history.metadata.initial is None and not (~is_get & (history.argument == empty)).any()


def _decode_result(
    history: History, recorded_rows: int, rules: DatatypeRules, raw: _EngineResult, reasons: bool
) -> KeyResult:
    """Decode the engine's result for one key. Rows from `recorded_rows` on stand for the initial contents."""
    key, operations, verdict, rule, rows, members, is_minimal, decisive = raw
    operations -= int((history.key[recorded_rows:] == key).sum())
    name = history.values.value(key)
    if verdict == _ACCEPTED:
        return KeyResult(key=name, operations=operations, verdict=Verdict.HOLDS)
    if verdict == _NOT_APPLICABLE:
        reason = rules.explain_obstacle(history, rule, rows) if reasons else ""
        return KeyResult(key=name, operations=operations, verdict=None, reason=reason)
    is_recorded = decisive < recorded_rows
    witness = Witness(
        operations=tuple(sorted({row for row in members if row < recorded_rows})),
        sentence=rules.explain_violation(history, rule, rows),
        minimal=is_minimal,
    )
    position = int(history.returned[decisive]) if is_recorded else None
    return KeyResult(
        key=name,
        operations=operations,
        verdict=Verdict.VIOLATED,
        witness=witness,
        position=position,
        cited_rows=tuple(row for row in rows if row < recorded_rows),
    )


def _assign_roles(history: History, rules: DatatypeRules) -> list[int]:
    """Return each function's role. It is -1 if unknown, and for set reads that return a map."""
    roles = [rules.roles.get(name, -1) for name in history.functions]
    if SCANS in roles and MAP in history.values.kinds:
        results = np.unique(history.result[history.function == roles.index(SCANS)])
        compound = results[(results >= COMPOUND) & (results < ATOM)]
        if any(history.values.kinds[code - COMPOUND] == MAP for code in compound.tolist()):
            roles[roles.index(SCANS)] = -1
    return roles


def _find_boolean_codes(history: History) -> tuple[int, int]:
    """Return the codes of True and False; for one that does not occur, a number that is not a code."""
    true_code, false_code = history.values.find(True), history.values.find(False)
    return NEVER if true_code is None else true_code, NEVER if false_code is None else false_code
