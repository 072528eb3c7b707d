"""Arguments that name the object, for functions that take no argument."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck import Verdict, verify
from dscheck.histories.errors import HistoryError
from history_checker.rows import join_rows

HOLDS, VIOLATED = Verdict.HOLDS, Verdict.VIOLATED


@pytest.mark.sampled(18)
@pytest.mark.parametrize(
    ("verdict", "operations"),
    [
        (VIOLATED, [(1, "lock", "a"), (1, "unlock", "b"), (2, "lock", "a")]),
        (VIOLATED, [(1, "lock", "a"), (2, "lock", "a")]),
        (HOLDS, [(1, "lock", "a"), (2, "lock", "b"), (2, "unlock", "b"), (3, "lock", "b")]),
        (VIOLATED, [(1, "lock", 5000), (2, "lock", 5000)]),
        (HOLDS, [(1, "generate", "orders", 1), (2, "generate", "users", 1), (2, "generate", "users", 2)]),
        (VIOLATED, [(1, "generate", "orders", 1), (2, "generate", "orders", 1)]),
        (HOLDS, [(1, "next", "orders", 5), (2, "next", "users", 5), (2, "next", "users", 6)]),
        (HOLDS, [(1, "inc", "likes"), (2, "read", "views", 0), (2, "read", "likes", 1)]),
        (HOLDS, [(1, "put", ("k", 1)), (1, "put", ("j", 2)), (2, "get", "k", 1)]),
        (VIOLATED, [(1, "put", ("k", 1)), (1, "put", ("j", 2)), (2, "get", "j", 1)]),
    ],
)
def test_arguments_become_keys_if_every_operation_has_one(verdict: Verdict, operations: list[Any]) -> None:
    result = verify(operations)
    assert result.verdict is verdict
    has_guess = "key=the argument" in join_rows(result)
    assert has_guess is any(isinstance(operation[2], str) for operation in operations)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "operations",
    [
        [(1, "lock", 1), (1, "lock", 2)],
        [(1, "inc"), (2, "read", "other", 0)],
        [(1, "add", 5), (2, "read", "other", 0)],
        [(1, "add", 5), (2, "read", "q", (5,))],
        [(1, "put", 1), (2, "get", "k", 1)],
        [(1, "send", 1), (2, "poll", "p", ((0, 1),))],
        [(1, "write", 1), (2, "read", "x", 1)],
    ],
)
def test_rejects_ambiguous_arguments(operations: list[Any]) -> None:
    with pytest.raises(
        HistoryError, match=r"takes no argument, but was called with .*; if it names an object"
    ):
        verify(operations)
