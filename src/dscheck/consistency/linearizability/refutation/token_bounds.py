"""A rate limiter with one bound in place of its tokens and its clock.

The *income* at a reading of the clock is what an unlimited bucket would have gained by then, and the
*balance* is the tokens less the income. A grant lowers the balance, and time does not, unless the bucket is
full. With one token a second, and no overlap:

    call                   income   balance afterwards
    allow(9 s) -> false    9        at most -8, since there was less than one token
    allow(9.5 s) -> true   9.5      at most -9
    allow(9.8 s) -> true   9.8      refused, since that leaves at most 0.8 tokens

During a call, the clock is at least the call's own reading, and at most the latest of those that began before
it completed. Each step uses whichever keeps the bound valid, and allows for the greatest rounding error that
`RateLimiter` can allow in this history. So this only adds linearizations.
"""

from collections.abc import Hashable, Iterable, Sequence
from enum import Enum, auto
from fractions import Fraction
from functools import cached_property
from itertools import accumulate
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.consistency.linearizability.refutation.relaxation import Parts, Relaxation, Scope
from dscheck.consistency.linearizability.search import Rows
from dscheck.histories.history import OK, History
from dscheck.specifications.numbers import Rounded, exact, to_number
from dscheck.specifications.rate_limiter import RateLimiter
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification

_NANOSECONDS_PER_SECOND: Final = 10**9
_Number = int | Fraction


class _Side(Enum):
    """The parts of a rate limiter."""

    UPPER = auto()
    LOWER = auto()


class _Request(NamedTuple):
    time: _Number
    tokens: _Number


class _Bound(Specification):
    """The state is a bound on the balance, or None if none is known.

    The argument of a call has its tokens, and the least and the greatest income during it.
    """

    functions = ("take",)

    def __init__(self, capacity: _Number, error: Fraction) -> None:
        self.capacity, self.error = capacity, error

    def initial(self) -> Hashable:
        return None


class _UpperBound(_Bound):
    """The bound that refutes a grant. Any call may be left out, since none raises the balance."""

    def step(self, state: Any, call: Call) -> Any:
        wanted, least_income, most_income = call.argument
        most_tokens = (self.capacity if call.result else wanted) + self.error
        balance = most_tokens - least_income if state is None else min(state, most_tokens - least_income)
        if not call.result:
            return balance
        return balance - wanted if min(balance + most_income, most_tokens) + self.error >= wanted else REFUSED


class _LowerBound(_Bound):
    """The bound that refutes a refusal. The bucket is full, or has at least the state plus the income."""

    def step(self, state: Any, call: Call) -> Any:
        if call.result is UNKNOWN:
            return None
        wanted, least_income, most_income = call.argument
        if not call.result:
            may_lack = state is None or min(state + least_income, self.capacity) <= wanted + self.error
            return state if may_lack else REFUSED
        if_empty = -self.error - most_income
        return if_empty if state is None else max(min(state, self.capacity - most_income) - wanted, if_empty)

    def is_pure(self, call: Call) -> bool:
        return call.result is False


class TokenBounds(Relaxation):
    has_unknown_state = True

    def __init__(self, history: History, rows: Rows, specification: Specification) -> None:
        super().__init__(history, rows, specification)
        assert isinstance(specification, RateLimiter)
        self._capacity, rate = specification.get_capacity_and_rate()
        self._rate = rate / _NANOSECONDS_PER_SECOND
        rows = rows[np.argsort(history.invoked[rows])]
        self._invocations = history.invoked[rows]
        requests = [_parse(history.values.value(code)) for code in history.argument[rows].tolist()]
        self._requests = dict(zip(rows.tolist(), requests, strict=True))
        self._latest_times = list(accumulate((request.time for request in requests), max))
        """In order of invocation, the latest reading so far."""

    def is_applicable(self) -> bool:
        amounts = (self._capacity, self._rate, *(request.tokens for request in self._requests.values()))
        return all(amount >= 0 for amount in amounts)

    def list_parts(self, row: int) -> Iterable[Hashable]:
        return _Side

    @cached_property
    def suspect(self) -> int | None:
        """The grant that lacks the most tokens, if the grants take effect in order of their readings."""
        history, requests = self.history, self._requests
        grants = self.rows[history.result[self.rows] == history.values.code(True)].tolist()
        tokens, time = self._capacity, min(request.time for request in requests.values())
        shortfalls = []
        for row in sorted(grants, key=requests.__getitem__):
            tokens = (
                min(tokens + self._rate * (requests[row].time - time), self._capacity) - requests[row].tokens
            )
            if tokens < 0:
                shortfalls.append((-tokens, row))
            tokens, time = max(tokens, 0), requests[row].time
        return max(shortfalls)[1] if shortfalls else None

    def select_rows(self, parts: Parts) -> Rows:
        return self._rows_of_upper_bound if parts == (_Side.UPPER,) else self.rows

    @cached_property
    def _rows_of_upper_bound(self) -> Rows:
        """The grants, and for each the refusal with the latest reading of those that precede it."""
        history = self.history
        completed = self.rows[history.outcome[self.rows] == OK]
        grants = completed[history.result[completed] == history.values.code(True)]
        refusals = completed[history.result[completed] == history.values.code(False)]
        refusals = refusals[np.argsort(history.returned[refusals])]
        latest = list(accumulate(((self._requests[row].time, row) for row in refusals.tolist()), max))
        counts = np.searchsorted(history.returned[refusals], history.invoked[grants]).tolist()
        return np.union1d(grants, np.array([latest[count - 1][1] for count in counts if count], np.int64))

    @cached_property
    def _error(self) -> Fraction:
        """The rounding error of a sum of the capacity, all gains and all requests, in one more comparison."""
        requests = self._requests.values()
        gains = self._rate * (self._latest_times[-1] - min(request.time for request in requests))
        magnitude = 2 * self._capacity + gains + sum(request.tokens for request in requests)
        return Rounded(Fraction(0), magnitude, 2 * len(requests) + 2).margin

    def is_anchor(self, row: int, parts: Parts) -> bool:
        return parts == (_Side.UPPER,) or self.get_call(row).result is True

    def open_window(self, scope: Scope) -> tuple[Specification, Sequence[Call]] | None:
        if len(scope.parts) > 1:
            return None  # the two bounds are independent
        bound = _UpperBound if scope.parts == (_Side.UPPER,) else _LowerBound
        opening = [] if scope.anchor is None else [self.translate(scope.anchor, scope)]
        return bound(self._capacity, self._error), opening

    def translate(self, row: int, scope: Scope) -> Call:
        result, request = self.get_call(row).result, self._requests[row]
        if result is UNKNOWN:
            return Call("take", None, UNKNOWN)
        begun = int(np.searchsorted(self._invocations, self.history.returned[row], side="right"))
        incomes = (self._rate * request.time, self._rate * self._latest_times[begun - 1])
        return Call("take", (request.tokens, *incomes), result is True)


def _parse(argument: Any) -> _Request:
    time, tokens = argument if isinstance(argument, tuple) else (argument, 1)
    return _Request(exact(to_number(time)), exact(to_number(tokens)))
