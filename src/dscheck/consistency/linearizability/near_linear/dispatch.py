"""Dispatch to the near-linear algorithm of a data type."""

from __future__ import annotations

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.consistency.data_types.registry import get_data_type, list_data_types
from dscheck.consistency.linearizability import positions
from dscheck.consistency.linearizability.near_linear.datatype import KeyResult
from dscheck.histories.history import History
from dscheck.histories.values import Codes


def list_supported() -> list[str]:
    """Return the data types that have a near-linear algorithm."""
    return list_data_types(lambda data_type: data_type.near_linear is not None)


def check_keys(
    history: History,
    datatype: str,
    rows: Codes | None = None,
    *,
    seconds: float | None = None,
    reasons: bool = True,
) -> list[KeyResult]:
    """Check each key in O(n log n) time for n operations; return the results in order of first appearance.

    Args:
        rows: the operations to check (int64, in any order); all by default.
        seconds: the time limit. Keys that were not reached by then are reported as not applicable.
        reasons: whether to explain why the algorithm does not apply to a key.

    Raises:
        DscheckError: the data type has no such algorithm, or the event positions are invalid.
    """
    algorithm = get_data_type(datatype).near_linear
    if algorithm is None:
        raise DscheckError(
            f"no near-linear check for {with_article(datatype)}; available: {', '.join(list_supported())}"
        )
    positions.validate_positions(history)
    return algorithm.check_keys(history, rows, seconds=seconds, reasons=reasons)
