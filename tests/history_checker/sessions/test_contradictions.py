"""Contradictory version orders, impossible lists and inconsistent transactions satisfy no level."""

from __future__ import annotations

import pytest

from dscheck import Verdict
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, History
from history_checker.sessions.timed_operations import Op, build_history, check_verdicts

BOUNDS = ("bounded-staleness", "bounded-staleness:k=1", "bounded-staleness:k=3", "bounded-staleness:t=0ns")
PREFIXES = ("consistent-prefix", "cosmos-bounded-staleness:k=3", "cosmos-consistent-prefix")


def test_cyclic_compare_and_sets_violate_every_bound() -> None:
    history = build_history(Op(0, "cas", (1, 2), True, 0, 10), Op(1, "cas", (2, 1), True, 0, 10))
    assert set(check_verdicts(history, *BOUNDS, *PREFIXES).values()) == {Verdict.VIOLATED}
    assert check_verdicts(history, "eventual")["eventual"] is Verdict.UNDECIDED


def test_incompatible_lists_satisfy_no_bound() -> None:
    appends = (Op(0, "append", 1, None, 0, 1), Op(2, "append", 2, None, 0, 1))
    both = build_history(*appends, Op(1, "read", None, [1, 2], 4, 5), Op(1, "read", None, [2, 1], 6, 7))
    assert set(check_verdicts(both, *BOUNDS, *PREFIXES).values()) == {Verdict.VIOLATED}
    apart = build_history(*appends, Op(1, "read", None, [1], 4, 5), Op(3, "read", None, [2], 4, 5))
    assert Verdict.HOLDS not in check_verdicts(apart, *BOUNDS, *PREFIXES, "eventual").values()
    again = build_history(*appends, Op(1, "read", None, [1, 2, 1], 4, 5))
    assert Verdict.HOLDS not in check_verdicts(again, *BOUNDS, *PREFIXES, "eventual").values()


def test_incomplete_search_does_not_claim_that_a_bound_holds() -> None:
    many = (Op(10 + number, "write", 100 + number, None, 0, 100) for number in range(70))
    pending = Op(0, "cas", (1, 2), None, 0, None)
    late = (Op(1, "read", None, 2, 104, 105), Op(2, "write", 1, None, 110, 111))
    assert check_verdicts(build_history(*many, pending, *late), *BOUNDS[:1]) == {BOUNDS[0]: Verdict.UNDECIDED}


def build_transaction(*steps: tuple[str, object, object]) -> History:
    """Build one transaction, concurrent with another that writes 9."""
    builder = Builder(hints={"initial": None})
    kind = "append" if any(step_kind == "append" for step_kind, _, _ in steps) else "w"
    first = builder.invoke(0, "txn", micro=[(kind, "x", 9)])
    second = builder.invoke(1, "txn", micro=list(steps))
    builder.respond(first, micro=[(kind, "x", 9)])
    builder.respond(second, micro=list(steps))
    return builder.build()


@pytest.mark.sampled(2)
@pytest.mark.parametrize(
    "steps",
    [
        [("w", "x", 1), ("r", "x", None)],
        [("w", "x", 1), ("w", "x", 2), ("r", "x", 1)],
        [("r", "x", 1), ("w", "x", 1)],
        [("append", "x", 1), ("r", "x", [])],
        [("r", "x", [9]), ("append", "x", 1), ("r", "x", [1])],
        [("r", "x", None), ("r", "x", 9), ("r", "x", None)],
    ],
)
def test_internally_inconsistent_transaction_satisfies_no_bound(
    steps: list[tuple[str, object, object]],
) -> None:
    results = check_verdicts(
        build_transaction(*steps), "bounded-staleness:k=1", "bounded-staleness:k=3", *PREFIXES
    )
    assert Verdict.HOLDS not in results.values()


def test_transaction_that_sees_its_own_writes_holds() -> None:
    for steps in (
        [("r", "x", 9), ("r", "x", 9), ("w", "x", 1), ("r", "x", 1)],
        [("r", "x", [9]), ("append", "x", 1), ("append", "x", 2), ("r", "x", [9, 1, 2])],
        [("append", "x", 1), ("r", "x", [9, 1])],
        [("r", "x", None), ("append", "x", 1), ("r", "x", [1])],
    ):
        results = check_verdicts(build_transaction(*steps), "bounded-staleness:k=1", "consistent-prefix")
        assert set(results.values()) == {Verdict.HOLDS}


def test_unread_appends_are_unordered() -> None:
    shown = (Op(0, "append", 1, None, 0, 1), Op(0, "read", None, [1], 2, 3))
    later = build_history(*shown, Op(0, "append", 2, None, 4, 5), Op(1, "append", 3, None, 6, 7))
    appends = (Op(1, "append", 1, None, 1, 3), Op(2, "append", 2, None, 1, 3))
    overlapping = build_history(Op(0, "read", None, [1], 2, 3), *appends, Op(0, "append", 3, None, 7, 10))
    for history in (later, overlapping):
        assert set(check_verdicts(history, *BOUNDS, *PREFIXES).values()) == {Verdict.HOLDS}


def test_an_empty_list_is_the_initial_version_where_nothing_was_appended() -> None:
    empty = Op(1, "read", None, [], 4, 5)
    nothing = Op(0, "read", None, None, 2, 3)
    failed = Op(0, "append", 1, None, 0, 1, outcome=FAIL)
    for history in (build_history(empty), build_history(nothing, empty), build_history(failed, empty)):
        assert set(check_verdicts(history, *BOUNDS, *PREFIXES, "monotonic-reads").values()) == {Verdict.HOLDS}


def test_register_with_an_initial_list_is_not_an_append_list() -> None:
    builder = Builder(hints={"initial": [1, 2]})
    builder.respond(builder.invoke(0, "read", None, key="x"), [1, 2])
    assert check_verdicts(builder.build(), "bounded-staleness:k=1") == {
        "bounded-staleness:k=1": Verdict.HOLDS
    }


def test_finds_a_garbage_element_inside_a_list() -> None:
    append, failed = Op(0, "append", 1, None, 2, 3), Op(0, "append", 5, None, 0, 1, outcome=FAIL)
    for operations in (
        (append, Op(1, "read", None, [99, 1], 4, 5)),
        (failed, append, Op(1, "read", None, [5, 1], 4, 5)),
        (append, Op(1, "read", None, [1, 1], 4, 5)),
    ):
        results = {result.verdict for result in check(build_history(*operations))}
        assert Verdict.HOLDS not in results


def test_unexplainable_history_has_no_upper_bound() -> None:
    cycle = build_history(Op(0, "cas", (1, 2), True, 0, 10), Op(1, "cas", (2, 1), True, 0, 10))
    thin_air = build_history(
        Op(0, "write", 1, None, 0, 1), Op(0, "read", None, 7, 2, 3), Op(1, "read", None, 8, 4, 5)
    )
    for history in (cycle, thin_air):
        result = check(history, ["bounded-staleness"])[0]
        assert result.verdict is Verdict.VIOLATED
        assert result.measures["enough_k"] is None
        assert result.measures["enough_t"] is None
