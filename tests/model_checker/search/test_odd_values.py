"""Awkward values: deeply nested, very large, or with special methods that raise."""

from __future__ import annotations

import json
from typing import Any

import pytest

from dscheck import (
    Message,
    Model,
    ModelError,
    Node,
    Verdict,
    action,
    always,
    choose,
    explore,
    invoke,
    receive,
    require,
    var,
)
from dscheck.checker.traces.itf import render_itf


def nest_tuples(depth: int) -> Any:
    value: Any = ()
    for _ in range(depth):
        value = (value,)
    return value


class Peer(Node):
    value: Any = var(0)
    seen: set[Any] = var(set())


class Letter(Message):
    text: Any


class Once(Model):
    """Takes one step, which violates the invariant."""

    done: bool = var(False)

    def setup(self) -> None:
        self.one, self.other = self.make(Peer, 2, "p")

    def do(self) -> None:
        """The operation under test."""

    @action
    def act(self) -> None:
        require(not self.done)
        self.do()
        self.done = True

    @receive
    def on_letter(self, p: Peer, m: Letter) -> None: ...

    @always
    def idle(self) -> bool:
        return not self.done


class Assigned(Once):
    def do(self) -> None:
        self.one.value = nest_tuples(5_000)


class Added(Once):
    def do(self) -> None:
        self.one.seen.add(nest_tuples(5_000))


class Sent(Once):
    def do(self) -> None:
        self.one.send(self.other, Letter(text=nest_tuples(5_000)))


class Invoked(Once):
    def do(self) -> None:
        invoke(self.one, "write", nest_tuples(5_000))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("model", "where"),
    [
        (Assigned, "p1.value"),
        (Added, "element of p1.seen"),
        (Sent, "p1.send(...)"),
        (Invoked, "invoke(p1"),
    ],
)
def test_deeply_nested_values_are_refused(model: type[Model], where: str) -> None:
    with pytest.raises(ModelError, match="nested more than 100 levels deep; write one ") as caught:
        explore(model())
    assert str(caught.value).startswith(where)


class Chosen(Once):
    def do(self) -> None:
        choose((nest_tuples(5_000),))


class ChosenCycle(Once):
    def do(self) -> None:
        cycle: list[Any] = []
        cycle += [cycle, cycle]
        choose([cycle])


class Raised(Once):
    def do(self) -> None:
        raise ValueError(nest_tuples(5_000))


class Hostile:
    """All its special methods raise."""

    def __setattr__(self, name: str, value: object) -> None:
        raise AttributeError(name)

    def __repr__(self) -> str:
        raise ValueError

    def __hash__(self) -> int:
        raise ValueError

    def __eq__(self, other: object) -> bool:
        raise ValueError


class StoresHostile(Once):
    def do(self) -> None:
        self.one.value = Hostile()
        self.one.send(self.other, Letter(text=choose((Hostile(), Hostile()))))


class Large(Once):
    def do(self) -> None:
        self.one.value = 10**5_000


class Many(Once):
    def do(self) -> None:
        self.one.value = tuple(range(100_000))


@pytest.mark.sampled(3)
@pytest.mark.parametrize(
    ("model", "shown"),
    [
        (Chosen, "chose "),  # the rest depends on the recursion limit
        (ChosenCycle, "chose [this, this]"),
        (StoresHostile, "<Hostile, whose repr raises ValueError>"),
        (Large, hex(10**5_000)),
        (Many, "99998, 99999)"),
    ],
)
def test_a_trace_can_show_any_value(model: type[Model], shown: str) -> None:
    result = explore(model())
    assert result.verdict is Verdict.VIOLATED
    assert shown in str(result)
    assert len(json.loads(render_itf(result.trace, ""))["states"]) == len(result.trace.steps) + 1


@pytest.mark.slow
def test_an_unprintable_exception_makes_the_model_invalid() -> None:
    result = explore(Raised())
    assert result.verdict is Verdict.INVALID
    assert "the model raised ValueError in act" in str(result)
