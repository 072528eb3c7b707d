"""Specifications that users write: errors, equality and hashing."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

import pytest

from dscheck.common.errors import DscheckError
from dscheck.common.verdict import Verdict
from dscheck.consistency.linearizability.check import check
from dscheck.specifications.register import Register
from dscheck.specifications.specification import REFUSED, Call, OneOf, Specification
from history_checker.linearizability.builders import build_sequential


class Misbehaving(Specification):
    """Each function violates the contract in a different way."""

    name = "odd"
    functions = ("several", "deep", "array", "describe", "one")

    def initial(self) -> Any:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "several":
            return self._generate_states()
        if call.function == "deep":
            for _ in range(2000):
                state = (state,)
            return state
        if call.function == "one":
            return OneOf(5)  # type: ignore[arg-type]
        return {"x": []} if call.function == "array" else REFUSED

    def _generate_states(self) -> Iterator[Any]:
        yield from ((1,), (2,))

    def describe(self, state: Any) -> str:
        raise ValueError("cannot describe")


@pytest.mark.parametrize(
    ("function", "message"),
    [
        ("several", "to return several states, use OneOf"),
        ("deep", "too deeply"),
        ("array", "not hashable"),
        ("one", r"OneOf\(5\) needs a tuple of states"),
        ("describe", "odd.describe raised ValueError: cannot describe"),
    ],
)
def test_explains_what_is_wrong_with_a_specification(function: str, message: str) -> None:
    with pytest.raises(DscheckError, match=message):
        check(build_sequential((function, None, None)), Misbehaving())


@dataclass(frozen=True)
class Equal(Specification):
    """Two instances can be equal and yet have different initial states, such as 1 and True."""

    first: Any
    name = "equal"
    functions = ("read",)

    def initial(self) -> Any:
        return self.first

    def step(self, state: Any, call: Call) -> Any:
        return state if call.returned(state) else REFUSED


def test_equal_specifications_do_not_share_a_table() -> None:
    assert check(build_sequential(("read", None, 1)), Equal(1))[0].verdict is Verdict.HOLDS
    assert check(build_sequential(("read", None, True)), Equal(True))[0].verdict is Verdict.HOLDS


@dataclass
class Unhashable(Register):
    """Defines equality, and so has no hash."""

    first: int = 0

    def initial(self) -> int:
        return self.first


def test_a_specification_need_not_be_hashable() -> None:
    assert check(build_sequential(("read", None, 7)), Unhashable(7))[0].verdict is Verdict.HOLDS
