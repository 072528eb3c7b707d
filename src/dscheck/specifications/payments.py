"""Idempotent payments."""

from collections.abc import Hashable, Iterable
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

_Payment = tuple[Hashable, Number, Hashable]
"""The id, the amount, and the receipt or None. The state is a sorted tuple of these."""


class Payments(Specification):
    """An account with idempotent charges.

    `pay` takes [id, amount]. A retry with the same id charges nothing and returns the same receipt. The
    result is a receipt, None or True for success without one, or False if the payment is declined. A call
    may be declined only if its id is new, or was paid with another amount. `read` returns the sum of all
    payments.

    For example, after two calls of `pay(["a", 5])`, `read` must return 5.

    On the command line, it is `--model payments`.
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
        """Return the next state, or REFUSED if the call's result is impossible in this state.

        The result is UNKNOWN after a timeout, and then fits any state.
        """
        if call.function != "read":
            return _pay(state, call)
        total = sum_payments(state)
        # Before the first payment, a read may return None in place of 0.
        is_empty = call.result is None and not state
        return state if call.result is UNKNOWN or is_empty or matches_number(call.result, total) else REFUSED

    def validate_call(self, call: Call) -> str | None:
        argument = call.argument
        is_valid = isinstance(argument, tuple) and len(argument) == 2 and is_number(argument[1])
        return None if call.function == "read" or is_valid else describe_bad_argument(call, "[id, amount]")

    def is_pure(self, call: Call) -> bool:
        """Return whether the call changes no state: it is a read, or a declined payment."""
        return call.function == "read" or call.result is False

    def describe(self, state: Any) -> str:
        paid = ", ".join(f"{payment}: {format_number(amount)}" for payment, amount, _ in state)
        return f"{format_number(sum_payments(state))} paid" + (f" ({paid})" if state else "")


def _pay(state: Any, call: Call) -> Any:
    payment_id, amount = call.argument
    was_declined = call.result is False
    receipt = None if call.result is UNKNOWN or call.result is True else call.result
    earlier = _find_payment(state, payment_id)
    if earlier is None:
        return state if was_declined else sort_canonically((*state, (payment_id, to_number(amount), receipt)))
    _, earlier_amount, earlier_receipt = earlier
    if was_declined:  # a retry may be declined only if it changes the amount
        return REFUSED if is_close(earlier_amount, to_number(amount)) else state
    if receipt is None or same(receipt, earlier_receipt):
        return state
    if earlier_receipt is not None:  # two receipts mean two charges
        return REFUSED
    # The first call gave no receipt. This one is stored, so that later retries must return it too.
    others = (payment for payment in state if payment is not earlier)
    return sort_canonically((*others, (payment_id, earlier_amount, receipt)))


def _find_payment(state: Iterable[_Payment], wanted_id: Hashable) -> _Payment | None:
    for payment in state:
        payment_id, _, _ = payment
        if same(payment_id, wanted_id):
            return payment
    return None


def sum_payments(state: Any) -> Number:
    paid: Number = sum(amount for _, amount, _ in state)
    return paid
