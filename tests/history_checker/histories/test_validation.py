"""`validate` rejects histories whose columns are not well-formed."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np
import pytest
from hypothesis import given

from dscheck.common.errors import DscheckError
from dscheck.histories.building import Builder
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History
from dscheck.histories.validation import validate
from history_checker.histories.history_strategies import histories


@pytest.mark.slow
@given(history=histories())
def test_generated_histories_are_valid(history: History) -> None:
    validate(history)


@pytest.fixture
def history() -> History:
    """Two overlapping processes. The second continues after an indeterminate operation."""
    builder = Builder()
    first = builder.invoke(0, "write", "a", at=10, line=7)
    second = builder.invoke(1, "read", at=11, line=8)
    builder.respond(first, at=12)
    builder.respond(second, outcome=2, at=13)
    third = builder.invoke(1, "txn", at=14, line=9, micro=[("r", "x", None)])
    builder.respond(third, at=14, micro=[("r", "x", (1, 2))])
    return builder.build()


def with_entry(column: np.ndarray, row: int, value: int) -> np.ndarray:
    column = column.copy()
    column[row] = value
    return column


@pytest.mark.parametrize(
    ("column", "row", "value", "message"),
    [
        ("function", 1, 9, "line 8: function number 9 has no name"),
        ("outcome", 0, 3, "line 7: unknown outcome number 3"),
        ("outcome", 0, 2, "line 7: the operation has a completion, but its outcome is info"),
        ("outcome", 1, 0, "line 8: the operation has no completion, but its outcome is ok"),
        ("invoked", 2, 0, "line 9: rows are not in invocation order"),
        ("returned", 0, 0, "line 7: the operation returned before it was invoked"),
        ("returned", 2, 2, "the operation returned before it was invoked"),
        ("returned", 0, 4, "line 7: two events have the position 4"),
        ("process", 1, 0, "line 8: process 0 has two operations at once: the one on line 7"),
        ("return_time", 0, 9, "line 7: time runs backwards: the operation returned at 9"),
        ("invoke_time", 2, 10, "line 9: time runs backwards in process 1: line 8 has a later time"),
        ("argument", 0, 2**61 + 99, "line 7: the argument has the unknown value code"),
        ("key", 0, 2**62 + 99, "line 7: the key has the unknown value code"),
    ],
)
def test_invalid_rows_are_reported(history: History, column: str, row: int, value: int, message: str) -> None:
    broken = replace(history, **{column: with_entry(getattr(history, column), row, value)})
    with pytest.raises(HistoryError, match=message):
        validate(broken)


@pytest.mark.parametrize(
    ("part", "value", "message"),
    [
        ("offsets", [0, 0, 0, 2], "have inconsistent lengths"),
        ("offsets", [0, 0, 0], "have inconsistent lengths"),
        ("offsets", [0, 1, 0, 1], "line 8: the transaction has a negative number"),
        ("kind", [77], "line 9: unknown micro-operation kind 77"),
        ("key", [2**61 + 77], "an unknown value code"),
    ],
)
def test_invalid_transactions_are_reported(history: History, part: str, value: Any, message: str) -> None:
    assert history.micro is not None
    micro = replace(history.micro, **{part: np.array(value, getattr(history.micro, part).dtype)})
    with pytest.raises(HistoryError, match=message):
        validate(replace(history, micro=micro))


def test_columns_of_different_lengths_are_rejected(history: History) -> None:
    with pytest.raises(HistoryError, match="the column key has 2 rows, not 3"):
        validate(replace(history, key=history.key[:2]))


def test_value_that_contains_itself_is_rejected(history: History) -> None:
    history.values.items[0] = 2**61
    with pytest.raises(HistoryError, match="contains itself"):
        validate(history)


def test_builder_rejects_a_return_before_its_invocation() -> None:
    builder = Builder()
    number = builder.invoke(0, "read", at=5)
    with pytest.raises(DscheckError, match="read returned at 3, before it was invoked at 5"):
        builder.respond(number, at=3)
