"""The counter."""

from collections.abc import Hashable
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.functions import (
    ArgumentKind,
    Effect,
    Function,
    ResultKind,
    Synonym,
    reader,
    writer,
)
from dscheck.specifications.numbers import format_number, is_number, matches_number, to_number
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Specification,
    describe_bad_argument,
    describe_quoted_number,
    format_literal,
)

CHANGES: Final = ("add", "inc", "dec")
"""The updates that may return the new value, but need not."""


def _name_increments(*names: str) -> tuple[Synonym, ...]:
    return tuple(Synonym(name, argument=ArgumentKind.NONE) for name in names)


class Counter(Specification):
    """A counter.

    `read` returns its value. `add` adds its argument; `inc` and `dec` add and subtract their argument, or 1.
    If one of these three returns a number, it is the new value, as for `add_and_get`. `get_and_add` returns
    the old value. A counter that starts at 0 may also be read as None until its first update.

    On the command line, it is `--model counter`.

    Args:
        initial: the value that it starts with; by default, 0.
    """

    name = "counter"
    declarations = (
        reader("read", "r", "get", "value"),
        writer("add", "incr_by", argument=ArgumentKind.AMOUNT),
        writer("inc", "incr", "increment", argument=ArgumentKind.AMOUNT),
        writer("dec", "decr", "decrement", argument=ArgumentKind.AMOUNT),
        Function(
            "add_and_get",
            ("add_fetch", "add_and_fetch", *_name_increments("increment_and_get", "inc_and_get")),
            argument=ArgumentKind.AMOUNT,
            result=ResultKind.VALUE,
            effect=Effect.WRITE,
        ),
        Function(
            "get_and_add",
            ("fetch_add", "fetch_and_add", *_name_increments("get_and_increment", "get_and_inc")),
            argument=ArgumentKind.AMOUNT,
            result=ResultKind.VALUE,
            effect=Effect.WRITE,
        ),
    )
    none_is_a_state = True

    def __init__(self, initial: int | None = None) -> None:
        if initial is not None and not is_number(initial):
            raise DscheckError(
                f"the initial value of a counter must be a number, not {format_literal(initial)}"
            )
        self.beginning = initial

    def initial(self) -> Hashable:
        # The state None is 0 before any update, which a store may report as a missing key.
        return to_number(self.beginning) if self.beginning else None

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if _matches(call.result, state) else REFUSED
        amount = 1 if call.argument is None else to_number(call.argument)
        after = (state or 0) + (-amount if call.function == "dec" else amount)
        if call.function == "add_and_get" or (call.function in CHANGES and is_number(call.result)):
            return after if _matches(call.result, after) else REFUSED
        if call.function == "get_and_add":
            return after if _matches(call.result, state) else REFUSED
        return after

    def validate_call(self, call: Call) -> str | None:
        """Return a message if the argument is not a number, or if a numeric result is a string; else None."""
        if call.function != "read" and call.argument is not None and not is_number(call.argument):
            return describe_bad_argument(call, "a number")
        return (
            describe_quoted_number(call) if call.function in ("read", "add_and_get", "get_and_add") else None
        )

    def describe(self, state: Any) -> str:
        return format_number(state or 0)


def _matches(result: Any, state: Any) -> bool:
    """None matches a counter that was never updated."""
    return result is UNKNOWN or (result is None and state is None) or matches_number(result, state or 0)
