"""Run one of the engine's near-linear algorithms on all keys of a history, and decode its results.

The engine has algorithms for registers (Gibbons and Korach, "Testing shared memories", SIAM J. Comput. 26,
1997), queues, stacks, priority queues, bags, sets and locks.

The engine's collections start empty. So a queue with the initial contents [1, 2] is checked with two further
history rows, which enqueue them before the history begins. These rows are appended after the recorded ones,
and are left out of the results.
"""

from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from dscheck import _engine
from dscheck.common.verdict import Verdict
from dscheck.consistency.interpretation.initial_puts import add_initial_puts
from dscheck.consistency.level_result import Witness
from dscheck.consistency.type_interface.algorithm import (
    PUTS,
    SCANS,
    Algorithm,
    DatatypeRules,
    KeyResult,
)
from dscheck.histories.history import NEVER, History
from dscheck.histories.values import ATOM, COMPOUND, MAP, Codes

_ACCEPTED, _NOT_APPLICABLE = 0, 2
"""The engine's verdicts, besides 1 for a violation."""
_NO_ROLE = -1


class _EngineResult(NamedTuple):
    """The engine's result for one key. The last five fields matter only for a violation."""

    key: int
    operation_count: int
    verdict: int
    rule: int
    cited_rows: list[int]
    witness_rows: list[int]
    is_minimal: bool
    violating_row: int
    """The operation whose completion causes the violation; beyond all rows if that is unknown."""


@dataclass(frozen=True, slots=True)
class EngineAlgorithm(Algorithm):
    """An algorithm of the engine. A subclass may choose the rules or convert the results for each history."""

    rules: DatatypeRules

    def select_rules(self, history: History) -> DatatypeRules:
        return self.rules

    def select_results(self, history: History) -> Codes:
        """Return the results in the form that the engine compares with arguments."""
        return history.result

    def check_keys(self, history: History, *, seconds: float | None) -> list[KeyResult]:
        rules = self.select_rules(history)
        recorded_rows = len(history)
        # A register needs no further rows, since the engine takes its initial value as an argument.
        if rules.engine_name != "register" and history.metadata.initial:
            history = add_initial_puts(
                history, next(name for name, role in rules.roles.items() if role == PUTS)
            )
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
            initial=history.values.code(history.metadata.initial),
            true_code=true_code,
            false_code=false_code,
            items=np.array(history.values.items, np.int64),
            offsets=np.array(history.values.offsets, np.int64),
            seconds=seconds,
        )
        return [_decode_result(history, recorded_rows, rules, _EngineResult(*raw)) for raw in engine_results]


def _decode_result(
    history: History, recorded_rows: int, rules: DatatypeRules, raw: _EngineResult
) -> KeyResult:
    """Rows from `recorded_rows` on stand for the initial contents."""
    name = history.values.value(raw.key)
    if raw.verdict == _ACCEPTED:
        return KeyResult(key=name, verdict=Verdict.HOLDS)
    if raw.verdict == _NOT_APPLICABLE:
        return KeyResult(key=name, verdict=None)
    is_recorded = raw.violating_row < recorded_rows
    witness = Witness(
        operations=tuple(sorted({row for row in raw.witness_rows if row < recorded_rows})),
        sentence=rules.explain_violation(history, raw.rule, raw.cited_rows),
        minimal=raw.is_minimal,
    )
    position = int(history.returned[raw.violating_row]) if is_recorded else None
    return KeyResult(
        key=name,
        verdict=Verdict.VIOLATED,
        witness=witness,
        position=position,
        cited_rows=tuple(row for row in raw.cited_rows if row < recorded_rows),
    )


def _assign_roles(history: History, rules: DatatypeRules) -> list[int]:
    """The algorithm does not apply to the keys that use a function with `_NO_ROLE`. The read of a set gets
    that too if one of its results is a map, which is not a collection of elements."""
    roles = [rules.roles.get(name, _NO_ROLE) for name in history.functions]
    if SCANS in roles and MAP in history.values.kinds:
        results = np.unique(history.result[history.function == roles.index(SCANS)])
        compound = results[(results >= COMPOUND) & (results < ATOM)]
        if any(history.values.kinds[code - COMPOUND] == MAP for code in compound.tolist()):
            roles[roles.index(SCANS)] = _NO_ROLE
    return roles


def _find_boolean_codes(history: History) -> tuple[int, int]:
    """Return the codes of True and False; for one that does not occur, NEVER, which is no value's code."""
    true_code, false_code = history.values.find(True), history.values.find(False)
    return NEVER if true_code is None else true_code, NEVER if false_code is None else false_code
