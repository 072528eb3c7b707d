"""Read the outcome 412 of a conditional write to a `versioned-kv` as a refusal."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import numpy as np

from dscheck.histories.formats.columns.status.meanings import (
    Status,
    lookup_declared,
    lookup_status,
    normalise_word,
)
from dscheck.histories.sources.column import MISSING, Column
from dscheck.histories.vocabulary import current_vocabulary


def with_refusals(columns: dict[str, Column]) -> dict[str, Column]:
    """Give each refused call the outcome ok and the result False, so that its condition is checked."""
    if "outcome" not in columns:
        return columns
    missing = Column.repeat(MISSING, len(columns["outcome"]))
    arguments, values, errors = (columns.get(role, missing) for role in ("argument", "value", "error"))
    is_refused = columns["outcome"].map(_is_refusal, np.bool_)
    for row in np.flatnonzero(is_refused).tolist():
        argument = values[row] if arguments[row] is MISSING else arguments[row]
        is_conditional = _is_cas(columns["function"][row]) or _has_condition(argument)
        is_refused[row] = is_conditional and not lookup_declared(errors[row])
    if not is_refused.any():
        return columns
    # the first explicit "ok" would make the calls without an outcome unknown
    success = "ok" if any(map(_is_success, columns["outcome"].distinct)) else None
    cells = {"outcome": success, "result": False, "error": None}
    return {
        role: column.replace(is_refused, cells[role]) if role in cells else column
        for role, column in {"result": missing, **columns}.items()
    }


def _is_refusal(outcome: Any) -> bool:
    return normalise_word(outcome).split()[:1] == ["412"] and not lookup_declared(outcome)


def _is_success(outcome: Any) -> bool:
    return (lookup_declared(outcome) or lookup_status(normalise_word(outcome))) is Status.OK


def _is_cas(function: Any) -> bool:
    name = normalise_word(function)
    return current_vocabulary().functions.get(name, name) == "cas"


def _has_condition(argument: Any) -> bool:
    return isinstance(argument, Mapping) and bool(
        argument.get("if_absent")
        or argument.get("if_present")
        or argument.get("if_version") is not None
        or "if_value" in argument
    )
