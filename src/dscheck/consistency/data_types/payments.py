"""How idempotent payments are checked.

The result of `pay([id, amount])` may be a receipt, or a mere acknowledgement. That matters, because two
receipts for one id mean that it was charged twice:

    pay([1, 5]) -> "r1", pay([2, 5]) -> "r2", pay([1, 5]) -> "r3"                  receipts: 1 was paid twice
    pay([1, 5]) -> "created", pay([2, 5]) -> "created", pay([1, 5]) -> "exists"    only words

So the results count as receipts if there are several payments (ids), and no two of them share a result.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from dscheck.common.account import Doubt, name_doubt
from dscheck.common.lexicon.outcomes import is_acknowledgement
from dscheck.consistency.linearizability.near_linear import payments
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.type_interface.algorithm import PerKeyAlgorithm
from dscheck.consistency.type_interface.data_type import DataType, PartitionObstacle, UncheckedResults
from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, NIL, Codes
from dscheck.specifications.payments import Payments


class PaymentsType(DataType):
    specification = Payments
    near_linear = PerKeyAlgorithm(payments.find_violation)

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        return PartitionObstacle("only all payments together show whether their results are receipts")

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        """Keep the results of `pay` if they are receipts, and clear the acknowledgements among them."""
        rows = np.flatnonzero(history.calls("pay") & (history.outcome == OK) & (history.result != NIL))
        result = history.result.copy()
        receipts = (history.values.value(code) for code in result[rows].tolist())
        is_acknowledged = np.array([*map(is_acknowledgement, receipts)], np.bool_)
        if not _are_receipts(history, rows[~is_acknowledged]):
            return history, rows[:0]
        # False stays, since it says that the payment was declined.
        result[rows[is_acknowledged & (result[rows] != history.values.code(False))]] = NIL
        return replace(history, result=result), rows

    def explain_unchecked(self, history: History, function: str, rows: Codes) -> UncheckedResults:
        """Return a note if one payment has two different results, which as receipts would be a violation.

        If no two payments share a result, as when the history has only one, nothing shows that the results
        are mere words. The note then also becomes a doubt.
        """
        note = _describe_second_receipt(history, rows)
        if note and _are_unshared(history, rows):
            return UncheckedResults(
                note,
                Doubt(
                    note,
                    "record null if they only acknowledge the call",
                    name=name_doubt("unchecked-results", function),
                ),
            )
        return UncheckedResults(note)


def _are_receipts(history: History, rows: Codes) -> bool:
    return (
        _are_unshared(history, rows)
        and len({payment for payment, _ in _list_payment_results(history, rows)}) > 1
    )


def _are_unshared(history: History, rows: Codes) -> bool:
    payment_by_result: dict[int, int] = {}
    return all(
        payment_by_result.setdefault(result, payment) == payment
        for payment, result in _list_payment_results(history, rows)
    )


def _describe_second_receipt(history: History, rows: Codes) -> str:
    """Return a clause about a payment with two different results; empty if there is none."""
    first_results: dict[int, int] = {}
    for payment, result in _list_payment_results(history, rows):
        if first_results.setdefault(payment, result) != result:
            name, first, second = (
                format_value(history.values.value(code)) for code in (payment, first_results[payment], result)
            )
            return f"if {first} and {second} are receipts, {name} was paid twice"
    return ""


def _list_payment_results(history: History, rows: Codes) -> Iterator[tuple[int, int]]:
    """Yield the value codes of the payment's id and of the result, for each of these calls."""
    for argument, result in zip(history.argument[rows].tolist(), history.result[rows].tolist(), strict=True):
        # The argument is `[id, amount]`, or else the id.
        payment, *_ = history.values.item_codes(argument) if COMPOUND <= argument < ATOM else (argument,)
        yield payment, result
