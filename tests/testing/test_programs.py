"""Programs for clients: what they call, and with what."""

from __future__ import annotations

import typing
from collections.abc import Awaitable, Callable, Hashable
from typing import Any

import pytest
from hypothesis import find, given, settings
from hypothesis import strategies as st

from dscheck import DscheckError
from dscheck.testing import LAST, Gives
from dscheck.testing.concurrency.drawing import programs


class Ticket:
    """Something to pass on."""


class Desk:
    """Takes all there is."""

    size = 3

    def __len__(self) -> int:
        return 0

    def ask(self, key: Hashable, other: typing.Hashable, *rest: int, name: str = "x", **more: int) -> None:
        """Its keys may be anything."""

    def take(self) -> Ticket | None:
        """A thing."""

    def give(self, ticket: Ticket, note: str | None, urgent: bool = False, copies: int = 1) -> None:
        """The thing, again."""

    def compute(self, function: Callable[[], str], slow: Callable[[int], Awaitable[int]]) -> str:
        """Whatever a function gives."""

    def old(self, anything) -> None:  # type: ignore[no-untyped-def]
        """From before there were types."""

    @property
    def open(self) -> bool:
        return True

    def _hidden(self) -> None:
        """Nobody's business."""


def drawn(**options: Any) -> st.SearchStrategy[Any]:
    return programs(Desk(), clients=3, calls=3, **options)


PATIENT = settings(max_examples=1000, database=None, derandomize=True)

SHAPES: dict[str, Callable[..., bool]] = {
    "__len__": lambda: True,
    "open": lambda: True,
    "take": lambda: True,
    "ask": lambda key, other: {type(key), type(other)} == {int},
    "give": lambda ticket, note: ticket is LAST and note in (None, "a", "b"),
    "compute": lambda function, slow: (
        isinstance(function, Gives) and function() in "ab" and "later" in repr(slow)
    ),
    "old": lambda anything: isinstance(anything, int),
}


def names(program: Any) -> set[str]:
    return {call[0] for client in program for call in client}


@given(drawn())
def test_calls_fit_the_methods(program: Any) -> None:
    assert 2 <= len(program) <= 3
    for client in program:
        assert 1 <= len(client) <= 3
        assert all(SHAPES[name](*arguments) for name, *arguments in client)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("name", SHAPES)
def test_every_method_is_called(name: str) -> None:
    find(drawn(), lambda program: name in names(program), settings=settings(database=None, derandomize=True))


@pytest.mark.slow
def test_optional_parameters_are_drawn_if_they_are_named() -> None:
    many = drawn(arguments={"copies": st.just(7)})
    program = find(many, lambda program: "give" in names(program), settings=PATIENT)
    assert ("give", LAST, None, False, 7) in [call for client in program for call in client]


def test_functions_can_be_pasted() -> None:
    assert eval(repr(Gives(3)))("whatever", it="is") == 3


@pytest.mark.parametrize("thing", [Ticket(), {}])
def test_nothing_to_call_is_an_error(thing: object) -> None:
    with pytest.raises(DscheckError, match="has no public methods"):
        programs(thing, clients=2, calls=1)
