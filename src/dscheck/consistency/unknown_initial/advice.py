"""Advise to check with unknown initial values, if a violation looks like a log that begins in mid-run."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from dscheck.common.option_names import format_option
from dscheck.consistency.data_types.registry import get_exact_type
from dscheck.consistency.interpretation.initial_values import supports_unknown_initial
from dscheck.consistency.interpretation.passes import Interpretation
from dscheck.consistency.level_result import Anomaly, LevelResult
from dscheck.consistency.linearizability import prelude
from dscheck.consistency.unknown_initial.lists import Lists
from dscheck.consistency.unknown_initial.registers import Registers, list_observed
from dscheck.histories.history import APPEND, History, select_rows
from dscheck.histories.values import NIL


def add_advice(state: Interpretation, results: list[LevelResult]) -> list[LevelResult]:
    """Add the advice to each witness that observes a value from before the history."""
    history, decisions = state.history, state.decisions
    if decisions.is_versioned:  # its witnesses have the advice
        return results
    rows = {row for result in results for one in result.anomalies for row in one.witness.operations}
    is_default = not decisions.is_initial_unknown and history.metadata.initial is None
    if not (
        rows and is_default and supports_unknown_initial(history, decisions.specification, decisions.datatype)
    ):
        return results
    observers = _find_observers(state, sorted(rows))
    advice = (
        f"if the log begins in mid-run, use {format_option('initial', 'unknown')} for unknown initial values"
    )

    def advise(anomaly: Anomaly) -> Anomaly:
        if observers.isdisjoint(anomaly.witness.operations):
            return anomaly
        return replace(anomaly, witness=replace(anomaly.witness, details=(*anomaly.witness.details, advice)))

    return [replace(result, anomalies=tuple(map(advise, result.anomalies))) for result in results]


def _find_observers(state: Interpretation, rows: list[int]) -> set[int]:
    """Return rows that observe a value that no earlier operation can have produced."""
    history, specification = state.history, state.decisions.specification
    if history.micro is None and specification is not None:
        related = np.flatnonzero(np.isin(history.key, history.key[rows]))
        data_type = get_exact_type(specification)
        if history.ordered_in_time or not data_type.is_register:
            evidence = prelude.find_evidence(
                select_rows(history, related), specification, data_type.find_preludes
            )
            return set(related[evidence].tolist())
    return _find_readers(history)


def _find_readers(history: History) -> set[int]:
    seen = list_observed(history)
    if history.micro is not None and APPEND in history.micro.kinds:
        return set(seen.row[np.isin(seen.key, list(Lists(history).likely))].tolist())
    unwritten = Registers(history).forced
    return set(
        seen.row[np.isin(seen.key, [key for key, value in unwritten.items() if value != NIL])].tolist()
    )
