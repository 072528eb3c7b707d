"""The sorted set specification follows Redis."""

from __future__ import annotations

from dscheck.specifications.sorted_set import SortedSet
from history_checker.specifications.steps import allows

FILLED = (("zadd", ("b", 1), 1), ("zadd", ("a", 1), 1), ("zadd", ("c", 0.5), 1))


def allows_when_filled(*steps):  # type: ignore[no-untyped-def]
    return allows(SortedSet(), *FILLED, *steps)


def test_order_is_by_score_then_by_member() -> None:
    assert allows_when_filled(("zrange", (0, -1), ("c", "a", "b")), ("zrevrange", (0, 0), ("b",)))
    assert not allows_when_filled(("zrange", (0, -1), ("c", "b", "a")))


def test_ranges_count_from_either_end() -> None:
    assert allows_when_filled(
        ("zrange", (1, 1), ("a",)), ("zrange", (-2, -1), ("a", "b")), ("zrange", (5, 9), ())
    )
    assert allows_when_filled(("zrange", (2, 1), ()), ("zrange", (0, -4), ()), ("zrange", (-9, 0), ("c",)))
    assert allows(SortedSet(), ("zrange", (0, -1), ()))


def test_scores_are_numbers_whatever_their_type() -> None:
    assert allows_when_filled(("zscore", "a", 1.0), ("zscore", "a", 1), ("zscore", "x", None))
    assert not allows_when_filled(("zscore", "a", 2))
    assert not allows_when_filled(("zscore", "x", 0))


def test_ranks_count_from_either_end() -> None:
    assert allows_when_filled(
        ("zrank", "c", 0), ("zrank", "b", 2), ("zrevrank", "b", 0), ("zrank", "x", None)
    )


def test_updates_are_not_additions() -> None:
    assert allows_when_filled(("zadd", ("a", 3), 0), ("zrank", "a", 2), ("zcard", None, 3))
    assert not allows_when_filled(("zadd", ("a", 3), 1))
    assert allows_when_filled(("zadd", ("a", 3, "CH"), 1), ("zadd", ("a", 3, "CH"), 0))


def test_zadd_honours_its_options() -> None:
    assert allows_when_filled(("zadd", ("a", 9, "NX"), 0), ("zscore", "a", 1), ("zadd", ("d", 9, "NX"), 1))
    assert allows_when_filled(
        ("zadd", ("d", 9, "XX"), 0), ("zscore", "d", None), ("zadd", ("a", 9, "XX"), 0), ("zscore", "a", 9)
    )
    assert allows_when_filled(
        ("zadd", ("a", 0, "GT"), 0), ("zscore", "a", 1), ("zadd", ("a", 2, "GT"), 0), ("zscore", "a", 2)
    )
    assert allows_when_filled(("zadd", ("a", 0, "LT"), 0), ("zscore", "a", 0))


def test_increments_and_removals() -> None:
    assert allows_when_filled(
        ("zincrby", ("c", 2), 2.5), ("zrank", "c", 2), ("zincrby", ("d", -1), -1), ("zrank", "d", 0)
    )
    assert allows_when_filled(("zrem", "a", 1), ("zrem", "a", 0), ("zcard", None, 2))
    assert not allows_when_filled(("zrem", "x", 1))


def test_a_count_may_be_recorded_as_a_boolean_or_a_float_but_not_as_nil() -> None:
    assert allows_when_filled(("zadd", ("d", 1), True), ("zadd", ("d", 1), False), ("zcard", None, 4.0))
    assert not allows_when_filled(("zadd", ("d", 1), False))
    assert not allows_when_filled(("zrank", "c", None))
