"""Explanations of false properties: the deciding subexpression and its values."""

from __future__ import annotations

import cProfile
from collections.abc import Callable, Iterable
from typing import Any

import pytest

from dscheck import Message, Model, Node, action, always, explore, receive
from dscheck.checker.traces.explain import explain

Explained = list[tuple[str, dict[str, str]]]


def run_explain(function: Callable[..., Any], *args: Any) -> Explained:
    assert not function(*args)
    return [(reason.condition, dict(reason.values)) for reason in explain(function, *args)]


class Point:
    def __init__(self, x: int, y: int | None = None) -> None:
        self.x, self.y = x, y

    def __repr__(self) -> str:
        return f"<{self.x}>"


def positive(p: Point) -> bool:
    return p.x > 0


def both(p: Point, q: Point) -> bool:
    return p.x > 0 and q.x > 0 and p.x < q.x


def different(p: Point, q: Point) -> bool:
    return p is q or not (p.x == q.x > 0)


def ordered(p: Point, q: Point) -> bool:
    x, y = p.x, q.x
    return x < y or x == 9


def either(p: Point) -> bool:
    return p.x == 1 or p.x == 2


def ascending(points: Iterable[Point]) -> bool:
    limit = 3
    return all(p.x < limit for p in points if p.x != 1)


def pairs(points: list[Point]) -> bool:
    return all(p.x <= q.x for i, p in enumerate(points) for q in points[i:])


def none_like(points: list[Point]) -> bool:
    return not any(p.x == 2 or p.x == 3 for p in points)


def early(p: Point) -> bool:
    if p.x == 0:
        return p.y is not None and p.y > 0
    for y in range(3):
        if p.x == y + 5:
            return y != y
    return True


def over_lines(p: Point) -> bool:
    return (
        p.x == 1
        and
        # a comment
        p.x == 2
    )


def choosy(p: Point) -> bool:
    return p.x == 1 if p.y is None else p.x == 2


def none_there(points: list[Point]) -> bool:
    return any(p.x == 1 for p in points)


def double_negation(p: Point) -> bool:
    return not (not p.x)  # noqa: SIM208


@pytest.mark.sampled(4)
@pytest.mark.parametrize(
    ("function", "args", "expected"),
    [
        (positive, (Point(0),), [("p.x > 0", {"p.x": "0"})]),
        (both, (Point(1), Point(0)), [("q.x > 0", {"q.x": "0"})]),
        (both, (Point(2), Point(1)), [("p.x < q.x", {"p.x": "2", "q.x": "1"})]),
        (different, (Point(1), Point(1)), [("not (p.x == q.x > 0)", {"p.x": "1", "q.x": "1"})]),
        (
            ordered,
            (Point(2), Point(1)),
            [("x < y", {"x": "2", "y": "1"}), ("x == 9", {"x": "2"})],
        ),
        (either, (Point(3),), [("p.x == 1", {"p.x": "3"}), ("p.x == 2", {"p.x": "3"})]),
        (
            ascending,
            ([Point(1), Point(4)],),
            [("p.x < limit", {"p": "<4>", "p.x": "4", "limit": "3"})],
        ),
        (
            pairs,
            ([Point(1), Point(3), Point(2)],),
            [("p.x <= q.x", {"i": "1", "p": "<3>", "q": "<2>", "p.x": "3", "q.x": "2"})],
        ),
        (none_like, ([Point(1), Point(3)],), [("not (p.x == 3)", {"p": "<3>", "p.x": "3"})]),
        (early, (Point(0),), [("p.y is not None", {"p.y": "None"})]),
        (early, (Point(6),), [("y != y", {"y": "1"})]),
        (over_lines, (Point(1),), [("p.x == 2", {"p.x": "1"})]),
        (choosy, (Point(1, 1),), [("p.x == 2", {"p.x": "1"})]),
        (none_there, ([Point(2)],), [("any(p.x == 1 for p in points)", {"points": "[<2>]"})]),
        (double_negation, (Point(0),), [("p.x", {"p.x": "0"})]),
    ],
)
def test_finds_the_deciding_subexpression(
    function: Callable[..., Any], args: tuple[Any, ...], expected: Explained
) -> None:
    assert run_explain(function, *args) == expected


def total(points: list[Point]) -> int:
    return sum(p.x for p in points)


def via_helper(points: list[Point]) -> bool:
    return total(points) == 0


def via_predicate(q: Point) -> bool:
    return positive(q)


def via_variable(sizes: dict[str, int]) -> bool:
    largest = max(sizes[name] for name in sizes)
    return largest < 2


def via_early_return(points: list[Point]) -> bool:
    for p in points:  # noqa: SIM110
        if p.x > 1:
            return False
    return True


def short_circuits(p: Point) -> bool:
    return (p.x if p.y is None else p.y + 1) == 5


def pops(stack: list[int]) -> bool:
    return stack.pop() == 1


def take(stack: list[int]) -> int:
    return stack.pop()


def pops_in_helper(stack: list[int]) -> bool:
    return take(stack) == 1


def exhausts(sizes: list[int]) -> bool:
    doubled = (2 * size for size in sizes)
    return sum(doubled) == 1


def rebinds(n: int) -> bool:
    return (n := n + 1) == 0


def cleans_up(sizes: list[int]) -> bool:
    try:
        return len(sizes) == 1
    finally:
        sizes.clear()


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("function", "argument", "expected"),
    [
        (via_helper, [Point(3)], [("total(points) == 0", {"total(points)": "3", "points": "[<3>]"})]),
        (via_predicate, Point(0), [("positive(q)", {"q": "<0>"}), ("p.x > 0", {"p": "<0>", "p.x": "0"})]),
        (
            via_variable,
            {"a": 1, "b": 2},
            [("largest < 2", {"largest": "2", "sizes['a']": "1", "sizes['b']": "2"})],
        ),
        (via_early_return, [Point(1), Point(2)], [("not (p.x > 1)", {"p": "<2>", "p.x": "2"})]),
        (short_circuits, Point(1), [("(p.x if p.y is None else p.y + 1) == 5", {"p.y": "None", "p.x": "1"})]),
    ],
)
def test_shows_where_a_value_comes_from(
    function: Callable[..., Any], argument: Any, expected: Explained
) -> None:
    assert run_explain(function, argument) == expected


@pytest.mark.sampled(3)
@pytest.mark.parametrize("function", [pops, pops_in_helper, exhausts, rebinds, cleans_up])
def test_shows_no_value_that_a_side_effect_has_changed(function: Callable[..., Any]) -> None:
    reasons = explain(function, 1 if function is rebinds else [7, 8, 9])
    assert not any(reason.values for reason in reasons)
    assert reasons or function is cleans_up


def test_classes_functions_and_literals_are_not_listed() -> None:
    def is_odd(p: Point) -> bool:
        return isinstance(p, str | bytes) or p.x in {1,3} or max([p], key=positive) is None  # fmt: skip

    assert [values for _, values in run_explain(is_odd, Point(2))] == [
        {"p": "<2>"},
        {"p.x": "2"},
        {"max([p], key=positive)": "<2>", "[p]": "[<2>]"},
    ]


def test_a_variable_that_holds_a_class_shows_its_name() -> None:
    def is_of_all(p: Point) -> bool:
        return all(isinstance(p, kind) for kind in (Point, str))

    assert run_explain(is_of_all, Point(2)) == [("isinstance(p, kind)", {"kind": "str", "p": "<2>"})]


class Credit(Message):
    id: int


class Bank(Node):
    pass


@pytest.mark.slow
@pytest.mark.parametrize(("count", "shown"), [(0, "{}"), (1, "{Credit("), (9, "9 messages")])
def test_shows_the_messages_in_flight(count: int, shown: str) -> None:
    class Credits(Model):
        def setup(self) -> None:
            self.make(Bank, 1, "b")

        @action
        def pay(self, b: Bank) -> None:
            for number in range(count):
                b.send(b, Credit(id=number))

        @receive
        def book(self, b: Bank, m: Credit) -> None: ...

        @always
        def is_other(self) -> bool:
            return len(self.in_flight(Credit)) != count

    [reason] = explore(Credits()).finding.reasons
    values = dict(reason.values)
    assert values["self.in_flight(Credit)"].startswith(shown)
    assert "Credit" not in values


def test_shows_closure_variables() -> None:
    limit = 3

    def low(p: Point) -> bool:
        return p.x < limit

    assert run_explain(low, Point(5)) == [("p.x < limit", {"p.x": "5", "limit": "3"})]


def test_a_function_without_source_has_no_explanation() -> None:
    names: dict[str, Any] = {}
    exec("def f(p):\n    return p.x > 0\n", names)
    assert explain(names["f"], Point(0)) == ()


def test_restores_the_previous_profiler() -> None:
    import sys

    def profile(*_: object) -> None: ...

    sys.setprofile(profile)
    try:
        explain(positive, Point(0))
        assert sys.getprofile() is profile
    finally:
        sys.setprofile(None)


def test_works_under_cprofile() -> None:
    with cProfile.Profile():
        watched = run_explain(positive, Point(0))
    assert watched == run_explain(positive, Point(0))
