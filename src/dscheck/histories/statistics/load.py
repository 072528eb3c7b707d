"""The distribution of a history's operations over its keys."""

from __future__ import annotations

from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.history import READ, SCAN, History
from dscheck.histories.statistics.measures import KeyLoad, Load
from dscheck.histories.values import NIL
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import meanings

TOP_KEY_COUNT: Final = 15
"""The number of keys that are listed individually."""


def measure_load(history: History) -> Load | None:
    """Count the operations (micro-operations, for transactions) per key. Return None if there are no keys."""
    keys, is_read = _list_accesses(history)
    if not len(keys):
        return None
    distinct, counts, reads = _count_by_key(keys, is_read)
    order = np.argsort(-counts, kind="stable")[:TOP_KEY_COUNT]
    top = tuple(
        KeyLoad(
            _format_key(history, int(distinct[index])), int(reads[index]), int(counts[index] - reads[index])
        )
        for index in order
    )
    share = float(counts[order].sum() / len(keys))
    return Load(len(distinct), len(keys), top, share, _compute_gini(counts))


def _list_accesses(history: History) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.bool_]]:
    """Return the key of each access, and a mask of the accesses that are reads."""
    has_key = history.key != NIL
    functions = meanings(history.functions, str(history.hints.get("datatype", "")))
    reads = history.calls(*(name for name, function in functions.items() if function.effect is Effect.READ))
    keys, is_read = history.key[has_key], reads[has_key]
    if history.micro is not None:
        is_read_step = np.isin(history.micro.kind, (READ, SCAN))
        keys, is_read = np.concatenate([keys, history.micro.key]), np.concatenate([is_read, is_read_step])
    return keys, is_read


def _count_by_key(
    keys: npt.NDArray[np.int64], is_read: npt.NDArray[np.bool_]
) -> tuple[npt.NDArray[np.int64], npt.NDArray[np.int64], npt.NDArray[np.int64]]:
    """Return the distinct keys, with the number of accesses and the number of reads of each."""
    low, high = int(keys.min()), int(keys.max())
    if high - low <= 4 * len(keys) + 1024:
        counts = np.bincount(keys - low)
        distinct = np.flatnonzero(counts)
        reads = np.bincount(keys[is_read] - low, minlength=len(counts))
        return distinct + low, counts[distinct], reads[distinct]
    distinct, inverse, counts = np.unique(keys, return_inverse=True, return_counts=True)
    return distinct, counts, np.bincount(inverse[is_read], minlength=len(distinct))


def _compute_gini(counts: npt.NDArray[np.int64]) -> float:
    """Return the Gini coefficient: half the mean absolute difference of the counts, divided by their mean."""
    ordered = np.sort(counts).astype(np.float64)
    ranks = np.arange(1, len(ordered) + 1)
    return float(
        2 * (ranks * ordered).sum() / (len(ordered) * ordered.sum()) - (len(ordered) + 1) / len(ordered)
    )


def _format_key(history: History, code: int) -> str:
    text = str(history.values.value(code))
    return text if len(text) <= 24 else f"{text[:22]}..."
