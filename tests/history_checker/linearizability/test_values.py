"""Edge cases of values and data types: NaN, booleans, nil, tokens and balances."""

from __future__ import annotations

from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.check import check
from history_checker.linearizability.builders import Step, build_sequential


def holds(*steps: Step, **hints: Any) -> bool:
    [result] = check(build_sequential(*steps, **hints))
    assert result.verdict is not Verdict.UNDECIDED
    return result.verdict is Verdict.HOLDS


def test_every_nan_is_the_same_value() -> None:
    nan = float("nan")
    assert holds(("write", nan, None), ("write", nan, None), ("read", None, float("-nan")))
    assert holds(("push", nan, None), ("push", nan, None), ("pop", None, nan))


def test_one_and_true_are_different_keys() -> None:
    write_1, reads = (("w", 1, 5),), (("r", True, None), ("r", 1, None), ("r", 1.0, None))
    assert holds(("txn", write_1, ()), ("txn", reads, (None, 5, None)))
    assert holds(("zadd", (1, 1), 1), ("zadd", (True, 2), 1), ("zscore", True, 2.0), ("zcard", None, 2))
    assert not holds(("transfer", (1, 2, 5), True), datatype="bank", initial={True: 5, 2: 0})
    assert holds(("insert", 1, None), ("insert", 1.0, None), ("poll", None, 1.0), ("poll", None, 1))


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("expected", "steps"),
    [
        (False, [("total", None, 100), ("read", None, {"a": 40, "b": 50})]),
        (False, [("total", None, 100), ("total", None, 90)]),
        (False, [("transfer", ("a", "b", 5), False), ("read", None, {"a": 40, "b": 50})]),
        (False, [("transfer", ("a", "b", 5), True), ("read", None, {"a": 0, "b": 3})]),
        (False, [("transfer", ("a", "b", 5), True), ("transfer", ("b", "a", 5), False)]),
        (False, [("transfer", ("a", "b", -5), True), ("read", None, {"a": 3, "b": 0})]),
        (False, [("transfer", ("a", "b", 5), True), ("total", None, 4)]),
        (True, [("transfer", ("a", "b", 5), True), ("transfer", ("a", "b", 5), False), ("total", None, 9)]),
        (True, [("transfer", ("a", "b", 5), False), ("read", None, {"a": 4, "b": 50})]),
        (True, [("transfer", ("a", "b", 5), False), ("read", None, {"a": 40})]),
        (True, [("transfer", ("a", "b", 5), True), ("read", None, {"a": 0, "b": 5}), ("total", None, 5)]),
    ],
)
def test_a_bank_infers_unknown_initial_balances(expected: bool, steps: list[Step]) -> None:
    assert holds(*steps, datatype="bank") is expected


def test_initial_balances_must_be_a_map() -> None:
    with pytest.raises(DscheckError, match="a map from account to balance, not 5"):
        holds(("total", None, 5), datatype="bank", initial=5)


@pytest.mark.parametrize("put", ["enqueue", "push", "insert"])
def test_rejects_nil_as_an_element(put: str) -> None:
    with pytest.raises(DscheckError, match=rf"{put}\(nil\) cannot be checked.*record another value"):
        holds((put, None, None))


def test_tokens_start_anywhere_and_may_be_huge() -> None:
    assert holds(("acquire", None, 0), ("release", 0, None), ("acquire", None, 1))
    assert holds(("acquire", None, -5), ("release", None, None), ("acquire", None, -4))
    assert not holds(("acquire", None, 2**70), ("release", None, None), ("acquire", None, 2**70 - 1))
    with pytest.raises(DscheckError, match="acquire returned a, which is neither success nor failure"):
        holds(("acquire", None, "a"))


def test_a_rate_limiter_requires_timestamps() -> None:
    with pytest.raises(DscheckError, match="lacks the limiter's clock reading"):
        holds(("allow", None, True))


def test_a_string_is_not_a_set() -> None:
    both = ("add", "a", None), ("add", "b", None)
    assert not holds(*both, ("read", None, "ab"))
    assert not holds(*both, ("contains", "a", True), ("read", None, "ab"))
