"""Suggest `--initial unknown` if a violation looks like a log that begins in mid-run.

A log that begins with `read() -> 7` is not linearizable, since nothing wrote 7. But the write may have come
before the log. So `add_advice` adds a sentence with the option to that witness. The verdict stays.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from dscheck.common.lazy import LazyModule
from dscheck.common.option_names import format_option
from dscheck.consistency.interpret import Interpretation
from dscheck.consistency.interpretation.initial_values import supports_unknown_initial
from dscheck.consistency.level_result import Anomaly, LevelResult, with_detail
from dscheck.consistency.type_interface import prelude
from dscheck.consistency.type_interface.registry import get_exact_type
from dscheck.histories.history import APPEND, History, select_rows
from dscheck.histories.values import NIL

if TYPE_CHECKING:
    from dscheck.consistency.unknown_initial import lists, registers
else:
    lists = LazyModule("dscheck.consistency.unknown_initial.lists")
    registers = LazyModule("dscheck.consistency.unknown_initial.registers")


def add_advice(interpretation: Interpretation, results: list[LevelResult]) -> list[LevelResult]:
    history, decisions = interpretation.history, interpretation.decisions
    if decisions.is_versioned:  # the checker of stores with versions adds the advice itself
        return results
    rows = {row for result in results for anomaly in result.anomalies for row in anomaly.witness.operations}
    has_chosen_initial = decisions.is_initial_unknown or history.metadata.initial is not None
    if not rows or has_chosen_initial:
        return results
    if not supports_unknown_initial(history, decisions.specification, decisions.datatype):
        return results
    observers = _find_observers(interpretation, sorted(rows))
    advice = (
        f"if the log begins in mid-run, use {format_option('initial', 'unknown')} for unknown initial values"
    )

    def advise(anomaly: Anomaly) -> Anomaly:
        return anomaly if observers.isdisjoint(anomaly.witness.operations) else with_detail(anomaly, advice)

    return [replace(result, anomalies=tuple(map(advise, result.anomalies))) for result in results]


def _find_observers(interpretation: Interpretation, rows: list[int]) -> set[int]:
    """Return the rows of operations that observe a value which no earlier operation can have produced.

    Only the keys of `rows` need to be examined.
    """
    history, specification = interpretation.history, interpretation.decisions.specification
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
    """Return the rows of all reads of the keys that seem to have had a value before the history.

    NIL is no such evidence, since it is the default initial value.
    """
    seen = registers.list_observed(history)
    if history.micro is not None and APPEND in history.micro.kinds:
        return set(seen.row[np.isin(seen.key, list(lists.Lists(history).likely))].tolist())
    unwritten = registers.Registers(history).forced
    keys = [key for key, value in unwritten.items() if value != NIL]
    return set(seen.row[np.isin(seen.key, keys)].tolist())
