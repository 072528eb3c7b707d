"""Suggest `--model versioned-kv` if a violation of `kv` may come from conditions taken for values.

To `kv`, `put({"value": 1, "if_absent": true})` stores that whole map, so a later `get() -> 1` is a violation.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.option_names import format_option
from dscheck.consistency.level_result import LevelResult, with_detail
from dscheck.histories.history import History
from dscheck.histories.values import ATOM, COMPOUND
from dscheck.specifications.versioned_kv.maps import CONDITIONS

_OPTIONS: Final = frozenset((*CONDITIONS, "ttl", "lease"))


def has_store_arguments(history: History) -> bool:
    is_compound = history.calls("put") & (history.argument >= COMPOUND) & (history.argument < ATOM)
    arguments = map(history.values.value, np.unique(history.argument[is_compound]).tolist())
    return any(
        isinstance(argument, Mapping) and "value" in argument and _OPTIONS & set(argument)
        for argument in arguments
    )


def add_model_advice(history: History, results: list[LevelResult]) -> list[LevelResult]:
    if not (any(result.anomalies for result in results) and has_store_arguments(history)):
        return results
    advice = (
        f"kv takes a whole map for the value; for conditions, use {format_option('model', 'versioned-kv')}"
    )
    return [
        replace(result, anomalies=tuple(with_detail(anomaly, advice) for anomaly in result.anomalies))
        for result in results
    ]
