"""Idempotent payments."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same, sort_canonically
from dscheck.specifications.functions import ArgumentKind, ResultKind, reader, writer
from dscheck.specifications.numbers import (
    Number,
    format_number,
    is_close,
    is_number,
    matches_number,
    to_number,
)
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Specification,
    describe_bad_argument,
    format_literal,
)


class Payments(Specification):
    """An account with idempotent charges.

    `pay` takes [id, amount]. A retry with the same id charges nothing and returns the same receipt. The
    result is a receipt, None or True for success without one, or False for a refusal, which is allowed for a
    new id or a changed amount. `read` returns the sum of all payments.

    The state is (id, amount, receipt or None) for each payment.
    """

    name = "payments"
    declarations = (
        writer("pay", argument=ArgumentKind.ID_AND_AMOUNT, result=ResultKind.CHANGED),
        reader("read", "r"),
    )

    def __init__(self, initial: None = None) -> None:
        if initial is not None:
            raise DscheckError(f"payments takes no initial value, but was given {format_literal(initial)}")

    def initial(self) -> Hashable:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            paid = _sum(state)
            is_empty = call.result is None and not state
            return (
                state if call.result is UNKNOWN or is_empty or matches_number(call.result, paid) else REFUSED
            )
        payment, amount = call.argument
        existing = next((entry for entry in state if same(entry[0], payment)), None)
        if call.result is False:
            return state if existing is None or not is_close(existing[1], to_number(amount)) else REFUSED
        receipt = None if call.result is UNKNOWN or call.result is True else call.result
        if existing is None:
            return sort_canonically((*state, (payment, to_number(amount), receipt)))
        if receipt is None or same(receipt, existing[2]):
            return state
        others = (entry for entry in state if entry is not existing)
        return (
            sort_canonically((*others, (payment, existing[1], receipt))) if existing[2] is None else REFUSED
        )

    def validate_call(self, call: Call) -> str | None:
        argument = call.argument
        is_valid = isinstance(argument, tuple) and len(argument) == 2 and is_number(argument[1])
        return None if call.function == "read" or is_valid else describe_bad_argument(call, "[id, amount]")

    def is_pure(self, call: Call) -> bool:
        return call.function == "read" or call.result is False

    def describe(self, state: Any) -> str:
        paid = ", ".join(f"{payment}: {format_number(amount)}" for payment, amount, _ in state)
        return f"{format_number(_sum(state))} paid" + (f" ({paid})" if state else "")


def _sum(state: Any) -> Number:
    paid: Number = sum(amount for _, amount, _ in state)
    return paid
