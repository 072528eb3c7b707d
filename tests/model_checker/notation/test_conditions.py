"""Conditions: truth values are accepted, and values that are truthy by mistake are rejected."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

import numpy as np
import pytest

from dscheck import (
    Counter,
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    bound,
    counter,
    ends,
    explore,
    lemma,
    param,
    refines,
    require,
    sometimes,
    var,
)


class Cell(Node):
    log: tuple[int, ...] = var(())


async def later() -> bool:
    return False


def create_coroutine() -> object:
    """It is closed: otherwise the garbage collector would warn of it during some later test."""
    coroutine = later()
    coroutine.close()
    return coroutine


def one_by_one() -> Iterator[bool]:
    yield False


ALWAYS_TRUE: dict[str, Callable[[Any], object]] = {
    "with a text": lambda self: (self.x < 2, "x grew"),
    "one by one": lambda self: [self.x < 2],
    "a set of them": lambda self: {self.x < 2},
    "a generator": lambda self: (x < 2 for x in (self.x,)),
    "a map": lambda self: map(bool, (self.x,)),
    "not called": lambda self: self.is_majority,
    "a function": lambda self: lambda: self.x < 2,
    "a class": lambda self: Cell,
    "not awaited": lambda self: create_coroutine(),
    "yielding": lambda self: one_by_one(),
    "inverted": lambda self: -1 - (self.x < 2),  # ~True is -2
}
NOT_BOOLEAN: dict[str, Callable[[Any], object]] = {
    "a text": lambda self: "x grew",
    "nothing": lambda self: None,
    "not implemented": lambda self: NotImplemented,
    "a number": lambda self: self.x + 2,
    "a fraction": lambda self: self.x / 2,
    "a counter": lambda self: self.several,
    "a node": lambda self: self.cell,
    "an empty log": lambda self: self.cell.log and self.cell.log[-1] == 1,
    "messages": lambda self: self.in_flight(Message),
}
BOOLEANS: dict[str, Callable[[Any], object]] = {
    "Python's": lambda self: self.x < 2,
    "numpy's": lambda self: np.bool_(self.x < 2),
    "C's": lambda self: int(self.x < 2),
}
EXPRESSIONS = {**ALWAYS_TRUE, **NOT_BOOLEAN, **BOOLEANS}


class Conditions(Model):
    """Evaluates the expression named `expression` in the method named `method`; x grows up to 3."""

    method: str = param("always")
    expression: str = param("Python's")
    x: int = var(0)
    several: Counter = var(counter(2))

    def setup(self) -> None:
        [self.cell] = self.make(Cell, 1, "c")
        return self.evaluate("setup", None)

    def evaluate(self, method: str, otherwise: Any = True) -> Any:
        return EXPRESSIONS[self.expression](self) if method == self.method else otherwise

    @action
    def grow(self) -> None:
        require(self.x < 3)
        require(self.evaluate("require"))
        self.x += 1
        return self.evaluate("action", None)

    @always
    def small(self) -> bool:
        return self.evaluate("always")  # type: ignore[no-any-return]

    @lemma
    def helps(self) -> bool:
        return self.evaluate("lemma")  # type: ignore[no-any-return]

    @sometimes
    def reached(self) -> bool:
        return self.evaluate("sometimes")  # type: ignore[no-any-return]

    @bound
    def near(self) -> bool:
        return self.evaluate("bound")  # type: ignore[no-any-return]

    @ends
    def over(self) -> bool:
        return self.evaluate("ends")  # type: ignore[no-any-return]

    @refines(lambda self: Conditions())
    def same(self, spec: Conditions) -> None:
        spec.x = self.x
        return self.evaluate("refines", None)


@pytest.mark.slow
@pytest.mark.parametrize("expression", BOOLEANS)
def test_accepts_truth_values(expression: str) -> None:
    assert explore(Conditions(expression=expression)).verdict is Verdict.VIOLATED
    assert explore(Conditions(expression=expression, method="require")).states == 3


@pytest.mark.slow
@pytest.mark.parametrize("expression", [*ALWAYS_TRUE, *NOT_BOOLEAN])
def test_property_must_return_a_bool(expression: str) -> None:
    with pytest.raises(
        ModelError, match=r"Conditions.small returned .*, but a property must return True or False; "
    ):
        explore(Conditions(expression=expression))


@pytest.mark.slow
@pytest.mark.parametrize("method", ["lemma", "sometimes", "bound", "ends"])
def test_other_predicates_must_return_a_bool(method: str) -> None:
    with pytest.raises(ModelError, match="write the condition alone, and put the message in a comment"):
        explore(Conditions(expression="with a text", method=method), properties=["helps", "reached"])


@pytest.mark.sampled(10)
@pytest.mark.parametrize("expression", ALWAYS_TRUE)
def test_rejects_a_guard_that_is_always_true(expression: str) -> None:
    with pytest.raises(ModelError, match=r"^require\(...\) was given .*, which is always true; "):
        explore(Conditions(expression=expression, method="require"))


@pytest.mark.slow
@pytest.mark.parametrize("expression", ["a text", "a number", "a counter", "a node"])
def test_guard_may_test_for_emptiness(expression: str) -> None:
    assert explore(Conditions(expression=expression, method="require")).states == 4
    assert explore(Conditions(expression="an empty log", method="require")).states == 1


@pytest.mark.sampled(3)
@pytest.mark.parametrize("method", ["setup", "action", "refines"])
@pytest.mark.parametrize("expression", ["Python's", "yielding", "not awaited", "a map"])
def test_rejects_a_result_from_setup_action_or_mapping(method: str, expression: str) -> None:
    text = "which would be ignored" if expression in BOOLEANS else "which has not run"
    with pytest.raises(ModelError, match=text):
        explore(Conditions(expression=expression, method=method))
