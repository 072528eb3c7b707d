"""Check the linearizability of payments with idempotency keys, one payment at a time.

`pay([id, amount])` makes a payment once, however often it is repeated, and `read` returns the sum of all
payments. Here the retry was charged again:

    time  process  operation
    1-2   ann      pay([a, 10])
    3-4   ann      pay([a, 10])
    5-6   bob      read() -> 20      the sum must be 10

Each call of `pay` is a request, and the requests with one id belong to one payment. A request that returns
False is refused. Any other is accepted, and it is also confirmed unless it is indeterminate. A confirmed
request returns nil, True, or a receipt, which must be the same for the whole payment.

The first accepted request to take effect makes the payment. So the payment is made by the time that any
confirmed request completes. A refused request must have come before the payment, or have another amount.

A read that overlaps no payment must return the sum of those before it. If a read overlaps one, the payments
count as the increments of a counter. Unless `counters` finds an order of those and the reads, the history is
left to the general search.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Sequence
from itertools import accumulate, chain

from dscheck.consistency.linearizability.near_linear.counters import CounterCall, finds_order, parse_call
from dscheck.consistency.operation_formatting import cite
from dscheck.consistency.type_interface.algorithm import NotApplicableError, Violation
from dscheck.histories.history import NEVER, OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.numbers import (
    Number,
    format_number,
    is_close,
    is_number,
    matches_number,
    to_number,
)


def find_violation(history: History, rows: Sequence[int]) -> Violation | None:
    requests, reads = defaultdict[int, list[int]](list), list[int]()
    for row in rows:
        function, argument = history.functions[history.function[row]], int(history.argument[row])
        if function == "read":
            if history.outcome[row] == OK:
                reads.append(row)
        elif function == "pay" and _is_payment(history.values.value(argument)):
            requests[history.values.item_codes(argument)[0]].append(row)  # by the code of the id
        else:
            raise NotApplicableError(f"{cite(history, row)} is neither a pay of [id, amount] nor a read")
    payments = [_Payment(history, payment_rows) for payment_rows in requests.values()]
    violation = next(filter(None, (payment.find_violation() for payment in payments)), None)
    return violation or (_find_wrong_sum(history, payments, reads) if reads else None)


def _is_payment(argument: object) -> bool:
    return isinstance(argument, tuple) and len(argument) == 2 and is_number(argument[1])


class _Payment:
    def __init__(self, history: History, rows: Sequence[int]) -> None:
        self._history = history
        refusal = history.values.code(False)
        self._refused = [row for row in rows if history.result[row] == refusal]
        self._accepted = [row for row in rows if history.result[row] != refusal]
        """The requests that may have made the payment."""
        self._confirmed = [row for row in self._accepted if history.outcome[row] == OK]
        self.earliest = min((int(history.invoked[row]) for row in self._accepted), default=NEVER)
        """The event position before which the payment cannot have been made."""
        self.latest = min((int(history.returned[row]) for row in self._confirmed), default=NEVER)
        """The event position by which it had certainly been made."""

    def _parse_amount(self, row: int) -> Number:
        return to_number(self._history.values.value(int(self._history.argument[row]))[1])

    def get_amount(self) -> Number:
        if len({int(self._history.argument[row]) for row in self._accepted}) > 1:
            raise NotApplicableError("one id has requests for different amounts, and the sum was read")
        return self._parse_amount(self._accepted[0])

    def make_increment(self) -> CounterCall:
        """Return the payment as an update of a counter. It must have an accepted request.

        The first such request is open throughout the update. Wherever it takes effect in that period, the
        refusals of its amount can go before it, and all other requests after it.
        """
        amount, payer = self.get_amount(), self._accepted[0]
        if type(amount) is not int or amount <= 0:
            raise NotApplicableError("a read is concurrent with a payment that is not a positive integer")
        refusals = [row for row in self._refused if is_close(amount, self._parse_amount(row))]
        start = max(int(self._history.invoked[row]) for row in (payer, *refusals))
        return CounterCall(self.latest, start, payer, amount, has_result=False, before=0)

    def find_violation(self) -> Violation | None:
        """Find two different receipts, or a refusal that no order explains.

        Suppose that `pay([a, 10])` was confirmed from 1 to 2. A refusal of `pay([a, 10])` from 3 to 4 is then
        a violation: it has the amount that was paid, and cannot have come before the payment. A refusal of
        `pay([a, 20])` at that time is none.
        """
        history, acknowledgements = self._history, (NIL, self._history.values.code(True))
        receipts: dict[int, int] = {}  # by result, the first row that returned it
        for row in self._confirmed:
            if history.result[row] not in acknowledgements:
                receipts.setdefault(int(history.result[row]), row)
        if len(receipts) > 1:
            earlier, later, *_ = receipts.values()
            calls = f"{cite(history, earlier)} and {cite(history, later)}"
            return (earlier, later), f"{calls} returned different receipts for one payment"
        # Without a confirmed request, the payment may never have been made, which explains any refusal.
        if not self._confirmed or not self._refused:
            return None
        # By argument, and thus by amount: the first accepted request, and the last refused one. The test
        # below is that a request began early enough, so for each amount these two decide it.
        first_accepted = {int(history.argument[row]): row for row in reversed(self._accepted)}
        last_refused = {int(history.argument[row]): row for row in self._refused}
        # Try each amount as the one that was paid. `payer` is the request that would have made the payment.
        # That request, and each refusal of the same amount, must have begun before `latest`.
        for payer in first_accepted.values():
            refusals = [
                row
                for row in last_refused.values()
                if is_close(self._parse_amount(payer), self._parse_amount(row))
            ]
            if all(history.invoked[row] < self.latest for row in (payer, *refusals)):
                return None
        row = max(last_refused.values(), key=lambda row: int(history.invoked[row]))
        payer = min(self._confirmed, key=lambda row: int(history.returned[row]))
        sentence = f"{cite(history, row)} was refused, although {cite(history, payer)} had paid it"
        return (payer, row), sentence


def _find_wrong_sum(history: History, payments: Sequence[_Payment], reads: Sequence[int]) -> Violation | None:
    made = sorted(
        (payment for payment in payments if payment.latest < NEVER), key=lambda payment: payment.latest
    )
    sums = [*accumulate(chain([to_number(0)], (payment.get_amount() for payment in made)))]
    ends, begins = [payment.latest for payment in made], sorted(payment.earliest for payment in payments)
    has_overlap = False
    for row in reads:
        count = bisect_left(ends, int(history.invoked[row]))
        # `count` payments were certainly made before the read began. If more than those had begun when the
        # read ended, the sum may or may not include the others.
        if bisect_left(begins, int(history.returned[row])) > count:
            has_overlap = True
            continue
        result = history.values.value(int(history.result[row]))
        if not (result is None or is_number(result)):
            raise NotApplicableError(f"{cite(history, row)} did not return a number")
        # Before the first payment, a read may return nil in place of 0.
        if not (matches_number(result, sums[count]) or (result is None and not count)):
            total = format_number(sums[count])
            return (row,), f"{cite(history, row)} is wrong: the payments before it add up to {total}"
    if has_overlap:
        _require_order(history, payments, reads)
    return None


def _require_order(history: History, payments: Sequence[_Payment], reads: Sequence[int]) -> None:
    calls = [payment.make_increment() for payment in payments if payment.earliest < NEVER]
    calls += [parse_call(history, row) for row in reads]
    if not finds_order(sorted(calls, key=lambda call: call.invoked), initial=0):
        raise NotApplicableError("a read of the sum is concurrent with a payment, and no order was found")
