"""Dispatch to the near-linear algorithm of a data type."""

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.consistency.linearizability import positions
from dscheck.consistency.type_interface.algorithm import KeyResult
from dscheck.consistency.type_interface.registry import get_data_type, list_data_types
from dscheck.histories.history import History


def list_supported() -> list[str]:
    return list_data_types(lambda data_type: data_type.near_linear is not None)


def check_keys(history: History, datatype: str, *, seconds: float | None = None) -> list[KeyResult]:
    """Check each key in O(n log n) time for n operations. The arguments are those of `Algorithm.check_keys`.

    Raises DscheckError if the data type has no such algorithm, or if the event positions are invalid.
    """
    algorithm = get_data_type(datatype).near_linear
    if algorithm is None:
        raise DscheckError(
            f"no near-linear check for {with_article(datatype)}; available: {', '.join(list_supported())}"
        )
    positions.validate_positions(history)
    return algorithm.check_keys(history, seconds=seconds)
