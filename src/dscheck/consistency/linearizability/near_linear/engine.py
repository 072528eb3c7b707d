"""The near-linear algorithms of the engine, which checks all keys in one call.

Registers use zones (Gibbons and Korach, "Testing shared memories", SIAM J. Comput. 26, 1997).
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from dscheck import _engine
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.initial_puts import add_initial_puts
from dscheck.consistency.level_result import Witness
from dscheck.consistency.linearizability.near_linear.datatype import (
    PUTS,
    SCANS,
    Algorithm,
    DatatypeRules,
    KeyResult,
)
from dscheck.histories.history import NEVER, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, Codes

_EngineResult = tuple[int, int, int, int, list[int], list[int], bool, int]
_ACCEPTED, _NOT_APPLICABLE = 0, 2


@dataclass(frozen=True, slots=True)
class EngineAlgorithm(Algorithm):
    """Runs the engine. `history.metadata.initial` is a register's value, or a collection's elements."""

    rules: DatatypeRules

    def select_rules(self, history: History) -> DatatypeRules:
        return self.rules

    def select_results(self, history: History) -> Codes:
        """Return the results in the form that the engine compares with arguments."""
        return history.result

    def check_keys(
        self, history: History, rows: Codes | None, *, seconds: float | None, reasons: bool
    ) -> list[KeyResult]:
        rules = self.select_rules(history)
        recorded_rows = len(history)
        if rules.engine_name != "register" and history.metadata.initial:
            history = add_initial_puts(
                history, next(name for name, role in rules.roles.items() if role == PUTS)
            )
            rows = None if rows is None else np.concatenate([rows, np.arange(recorded_rows, len(history))])
        true_code, false_code = _find_boolean_codes(history) if rules.has_boolean_results else (NEVER, NEVER)
        engine_results = _engine.near_linear(
            rules.engine_name,
            (
                history.function,
                history.outcome,
                history.key,
                history.argument,
                self.select_results(history),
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
