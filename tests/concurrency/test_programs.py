"""Generated programs call the right methods, with arguments that fit their signatures."""

from __future__ import annotations

import typing
from collections.abc import Awaitable, Callable, Hashable
from typing import Any

import pytest
from hypothesis import find, given, settings
from hypothesis import strategies as st

from dscheck import DscheckError
from dscheck.testing import LAST, Gives
from dscheck.testing.concurrency.objects.members import find_members
from dscheck.testing.concurrency.search.programs import CallStrategies, build_program_strategy


class Ticket:
    """A value that one method returns and another takes."""


class Desk:
    """Has methods with every supported kind of signature."""

    size = 3

    def __len__(self) -> int:
        return 0

    def lookup(self, key: Hashable, other: typing.Hashable, *rest: int, name: str = "x", **more: int) -> None:
        """Takes arbitrary hashable keys."""

    def take(self) -> Ticket | None:
        """Returns a ticket."""

    def give(self, ticket: Ticket, note: str | None, urgent: bool = False, copies: int = 1) -> None:
        """Takes the ticket back."""

    def compute(self, function: Callable[[], str], slow: Callable[[int], Awaitable[int]]) -> str:
        """Takes functions."""

    def untyped(self, anything) -> None:  # type: ignore[no-untyped-def]
        """Has no annotations."""

    @property
    def open(self) -> bool:
        return True

    def _hidden(self) -> None:
        """Is private, and so never called."""


def desk_programs(**arguments: Any) -> st.SearchStrategy[Any]:
    calls = CallStrategies(find_members(Desk()), arguments).by_member
    return build_program_strategy(list(calls.values()), clients=3, calls=3)


MANY_EXAMPLES = settings(max_examples=1000, database=None, derandomize=True)

SHAPES: dict[str, Callable[..., bool]] = {
    "__len__": lambda: True,
    "open": lambda: True,
    "take": lambda: True,
    "lookup": lambda key, other: {type(key), type(other)} == {int},
    "give": lambda ticket, note: ticket is LAST and note in (None, "a", "b"),
    "compute": lambda function, slow: (
        isinstance(function, Gives) and function() in "ab" and "later" in repr(slow)
    ),
    "untyped": lambda anything: isinstance(anything, int),
}


def collect_method_names(program: Any) -> set[str]:
    return {call[0] for client in program for call in client}


@given(desk_programs())
def test_calls_fit_the_methods(program: Any) -> None:
    assert 2 <= len(program) <= 3
    for client in program:
        assert 1 <= len(client) <= 3
        assert all(SHAPES[name](*arguments) for name, *arguments in client)


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", SHAPES)
def test_every_method_is_called(name: str) -> None:
    find(
        desk_programs(),
        lambda program: name in collect_method_names(program),
        settings=settings(max_examples=50, database=None, derandomize=True),
    )


@pytest.mark.slow
def test_optional_parameters_are_generated_if_they_have_a_strategy() -> None:
    strategy = desk_programs(copies=st.just(7))
    program = find(strategy, lambda program: "give" in collect_method_names(program), settings=MANY_EXAMPLES)
    assert ("give", LAST, None, False, 7) in [call for client in program for call in client]


def test_repr_of_gives_can_be_evaluated() -> None:
    assert eval(repr(Gives(3)))("whatever", it="is") == 3


@pytest.mark.parametrize("instance", [Ticket(), {}])
def test_nothing_to_call_is_an_error(instance: object) -> None:
    with pytest.raises(DscheckError, match="has no public methods"):
        find_members(instance)
