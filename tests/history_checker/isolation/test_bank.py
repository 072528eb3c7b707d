"""The bank workload: formats of balances, initial totals, and totals that cannot be compared."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from decimal import Decimal
from typing import Any

import pytest

from dscheck import Recorder
from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.isolation.check import check
from dscheck.consistency.verify import verify
from dscheck.histories.building import Builder
from dscheck.histories.history import History

BALANCE_FORMATS: list[Callable[[list[int]], Any]] = [
    tuple,
    lambda balances: dict(enumerate(balances)),
    lambda balances: {str(account): balance for account, balance in enumerate(balances)},
    lambda balances: tuple(enumerate(balances)),
]
"""A vector, a map, a JSON object, and the pairs of a sorted map."""


def build_bank(*reads: Any, moved: int | Decimal | None = None, **hints: Any) -> History:
    """Build a sequential history: the first read, a transfer from account 0 to 1, then the other reads."""
    builder = Builder(hints=hints)
    for index, read in enumerate(reads):
        builder.respond(builder.invoke(0, "read"), read)
        if moved is not None and not index:
            builder.respond(builder.invoke(1, "transfer", {"from": 0, "to": 1, "amount": moved}))
    return builder.build()


@pytest.mark.slow
@pytest.mark.parametrize("format_balances", BALANCE_FORMATS)
@pytest.mark.parametrize(("after", "verdict"), [(15, Verdict.HOLDS), (13, Verdict.VIOLATED)])
def test_accepts_balances_in_every_format(
    format_balances: Callable[[list[int]], Any], after: int, verdict: Verdict
) -> None:
    history = build_bank(format_balances([10, 10, 10]), format_balances([5, after, 10]), moved=5)
    assert verify(history).verdict is verdict
    assert verify(history).level_result("constant-total").verdict is verdict
    assert verify(history, consistency=["linearizable"]).verdict is verdict
    assert verify(history, model="bank", consistency=["constant-total"]).verdict is verdict


@pytest.mark.slow
def test_checks_totals_without_transfers() -> None:
    assert (
        verify(build_bank({0: 60, 1: 40}, {0: 60, 1: 50})).level_result("constant-total").verdict
        is Verdict.VIOLATED
    )
    assert verify(build_bank({0: 60, 1: 40}, {0: 60, 1: 40})).verdict is Verdict.HOLDS


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    ("operations", "verdict"),
    [
        ([("transfer", (0, 1, 3), True), ("transfer", {"from": 1, "to": 0, "amount": 1}, None)], "undecided"),
        ([("total", None, 5), ("total", None, 5)], "holds"),
        ([("total", None, 5), ("total", None, 6)], "violated"),
        ([("transfer", (0, 1, 3), True), ("transfer", (1, 0, 3), False)], "violated"),
    ],
)
def test_bank_without_balance_reads_is_checked_for_linearizability(
    operations: list[tuple[str, Any, Any]], verdict: str
) -> None:
    builder = Builder()
    for function, argument, result in operations:
        builder.respond(builder.invoke(0, function, argument), result)
    verification = verify(builder.build())
    assert str(verification.verdict) == verdict
    assert verification.level_result("constant-total").verdict is Verdict.UNDECIDED
    if verdict != "undecided":  # linearizability forbids overdrafts, which transfers alone can show
        assert verify(builder.build(), consistency=["linearizable"]).verdict is verification.verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("amount", "verdict"), [(10, Verdict.HOLDS), (5, Verdict.VIOLATED)])
def test_transfer_may_be_refused_only_for_insufficient_funds(amount: int, verdict: Verdict) -> None:
    builder = Builder()
    builder.respond(builder.invoke(0, "read"), (5, 5))
    builder.respond(builder.invoke(0, "transfer", (0, 1, amount)), False)
    assert verify(builder.build()).verdict is verdict
    assert verify(builder.build(), consistency=["linearizable"]).verdict is verdict


@pytest.mark.sampled(4)
@pytest.mark.parametrize("initial", [{"0": 5, "1": 5}, {0: 5, 1: 5}, (5, 5)])
def test_total_must_equal_the_initial_total(initial: Any) -> None:
    assert verify(build_bank((5, 5), (4, 6), moved=1, initial=initial)).verdict is Verdict.HOLDS
    verification = verify(build_bank((3, 6), initial=initial, datatype="bank"))
    assert verification.level_result("constant-total").verdict is Verdict.VIOLATED


def test_nil_read_is_ignored_and_a_scalar_is_rejected() -> None:
    history = build_bank((5, 5), None, (4, 6), moved=1)
    assert verify(history).verdict is Verdict.HOLDS
    with pytest.raises(DscheckError, match="read must return balances by account, not 7"):
        verify(build_bank((5, 5), 7, moved=1), model="bank")


@pytest.mark.slow
def test_adds_decimal_amounts_exactly() -> None:
    """SQL's numeric type yields decimals."""
    half = Decimal("0.5")
    assert verify(build_bank((10, 5 + half), (10 - half, Decimal(6)), moved=half)).verdict is Verdict.HOLDS
    assert verify(build_bank((10, 5 + half), (10 - half, 5 + half), moved=half)).verdict is Verdict.VIOLATED


def test_totals_of_different_accounts_are_not_compared() -> None:
    builder = Builder(hints={"datatype": "bank"})
    for read in ({"a": 10}, {"a": 10, "b": 20}):
        builder.respond(builder.invoke(0, "read"), read)
    builder.respond(builder.invoke(0, "transfer", {"from": "a", "to": "b", "amount": 1}))
    (result,) = check(builder.build(), ["constant-total"])
    assert result.verdict is Verdict.UNDECIDED
    assert "totals cannot be compared" in result.undecided_reason


def build_keyed_bank(*steps: tuple[str, str | None, Any, Any]) -> History:
    builder = Builder(name="bank.jsonl")
    for function, key, argument, result in steps:
        builder.respond(builder.invoke("p", function, argument, key=key), result)
    return builder.build()


@pytest.mark.parametrize(
    "history",
    [
        build_keyed_bank(
            ("read", "a", None, {1: 10, 2: 10}),
            ("transfer", "a", {"from": 1, "to": 2, "amount": 5}, None),
            ("read", "b", None, {1: 20, 2: 20}),
        ),
        build_keyed_bank(
            ("read", None, None, {1: 10, 2: 10}),
            ("transfer", None, {"from": 1, "to": 3, "amount": 5}, None),
            ("read", None, None, {1: 5, 2: 10}),
        ),
    ],
    ids=["two banks", "an account that no read shows"],
)
def test_incomparable_totals_prove_nothing(history: History) -> None:
    assert {result.verdict for result in check(history)} <= {Verdict.UNDECIDED, Verdict.HOLDS}
    assert check(history, ["constant-total"])[0].verdict is Verdict.UNDECIDED


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("format", "last", "total", "strict"),
    [
        ("jepsen-edn", {1: 10}, Verdict.HOLDS, Verdict.HOLDS),
        ("jepsen-edn", {1: 8}, Verdict.VIOLATED, Verdict.VIOLATED),
        ("jepsen-edn", {0: 1, 1: 9}, Verdict.HOLDS, Verdict.UNDECIDED),
        ("csv", {1: 8}, Verdict.UNDECIDED, Verdict.UNDECIDED),
    ],
)
def test_an_account_that_jepsen_omits_is_empty(
    format: str, last: Any, total: Verdict, strict: Verdict
) -> None:
    result = verify(replace(build_bank({0: 10}, last, moved=10), format=format))
    assert (result.level_result("constant-total").verdict, result.verdict) == (total, strict)


@pytest.mark.sampled(6)
@pytest.mark.parametrize("format_balances", BALANCE_FORMATS)
@pytest.mark.parametrize("model", [None, "bank"])
def test_a_nil_balance_is_a_violation(format_balances: Callable[[list[Any]], Any], model: str | None) -> None:
    result = verify(build_bank(format_balances([5, 5]), format_balances([4, None]), moved=1), model=model)
    assert result.verdict is Verdict.VIOLATED
    assert model or "read nil as the balance of account" in str(result)


def test_a_decimal_total_is_compared_with_the_initial_one(tmp_path):
    file = tmp_path / "bank.jsonl"
    with Recorder(file) as recorder, recorder.call("read") as call:
        call.result = {"a": Decimal("1.5"), "b": Decimal("2.5")}
    result = verify(file, model="bank", initial={"a": Decimal("1.5"), "b": Decimal("1.5")})
    assert result.exit_code == 1


def test_a_wrong_decimal_total_is_found_if_all_reads_agree() -> None:
    balances = {0: Decimal("1.5"), 1: Decimal("2.5")}
    result = verify(build_bank(balances, balances), initial={0: Decimal("1.5"), 1: Decimal("1.5")})
    assert result.level_result("constant-total").verdict is Verdict.VIOLATED


@pytest.mark.parametrize(("second", "verdict"), [(1.5, Verdict.HOLDS), (2.0, Verdict.VIOLATED)])
def test_initial_balances_may_be_floats(second: float, verdict: Verdict) -> None:
    history = build_bank({"a": 1, "b": 2}, initial={"a": 1.5, "b": second})
    assert verify(history, consistency=["constant-total"]).verdict is verdict


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "level", ["serializable", "repeatable-read", "snapshot-isolation", "parallel-snapshot"]
)
def test_a_wrong_total_violates_each_level_that_forbids_read_skew(level: str) -> None:
    result = verify(build_bank((10, 10), (5, 10), moved=5), consistency=[level]).level_result(level)
    assert (result.verdict, [anomaly.name for anomaly in result.anomalies]) == (
        Verdict.VIOLATED,
        ["wrong total"],
    )


def test_one_read_is_the_witness_of_a_negative_balance() -> None:
    result = verify(build_bank((10, 10), (-5, 25), (-5, 25), moved=15), consistency=["non-negative-balances"])
    [anomaly] = result.level_result("non-negative-balances").anomalies
    assert (anomaly.name, anomaly.key, anomaly.count) == ("negative balance", 0, 2)
    assert (anomaly.witness.operations, anomaly.witness.minimal) == ((2,), True)
