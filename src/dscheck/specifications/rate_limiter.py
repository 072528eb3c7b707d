"""The token-bucket rate limiter."""

from collections.abc import Collection, Hashable, Iterable
from copy import copy
from fractions import Fraction
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind
from dscheck.specifications.numbers import (
    Number,
    Rounded,
    exact,
    format_number,
    is_at_least,
    is_number,
    multiply,
    scale,
    to_number,
)
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    OneOf,
    Specification,
    describe_bad_argument,
    format_literal,
)

_NANOSECONDS_PER_SECOND = 1_000_000_000
_EXACT_NANOSECONDS = 5**9
"""A multiple of this is a number of seconds whose denominator is a power of two; see `multiply`."""


class RateLimiter(Specification):
    """A token bucket that starts with `capacity` tokens, and refills at `rate` tokens per second.

    `allow` and `take` return True and take the tokens if there are enough; otherwise they return False and
    take none. A real limiter may compute with floats. So if the tokens are within a rounding error of the
    request, both results are allowed.

    The argument is the limiter's clock reading in nanoseconds (for one token), or the pair (time, tokens). It
    is required, because the times of invocation and completion differ from that reading. The clock is
    monotonic: an earlier time counts as the latest one so far.

    With the defaults, `allow(0)` returns True, `allow(500_000_000)` then False, and `allow(1_000_000_000)`
    True.

    On the command line, it is `--model rate-limiter:capacity=10,rate=5`.

    Args:
        capacity: the most tokens that the bucket holds.
        rate: the tokens that are added each second.
        initial: only None, since the bucket starts full.
    """

    name = "rate-limiter"
    declarations = (
        Function(
            "allow",
            ("try_acquire",),
            argument=ArgumentKind.TIME,
            result=ResultKind.BOOLEAN,
            effect=Effect.UPDATE,
        ),
        Function("take", argument=ArgumentKind.TIME, result=ResultKind.BOOLEAN, effect=Effect.UPDATE),
    )
    __units = 1
    """What one token counts as in a state."""

    def __init__(self, capacity: int = 1, rate: float = 1, initial: None = None) -> None:
        if initial is not None:
            raise DscheckError(
                f"a rate limiter starts full, so it cannot have the initial value {format_literal(initial)}; "
                "set its size with capacity="
            )
        self._capacity = to_number(capacity)
        self._rate = Fraction(exact(to_number(rate)))

    def get_capacity_and_rate(self) -> tuple[int | Fraction, Fraction]:
        """Return the two settings as exact numbers."""
        return exact(self._capacity), self._rate

    def restricted_to(self, functions: Collection[str], results: Iterable[tuple[Any, int]]) -> RateLimiter:
        """Return a copy that counts in parts of a token, and so computes with ints instead of fractions."""
        if type(self) is not RateLimiter or self.__units != 1:  # a subclass may read the state
            return self
        scaled = copy(self)
        scaled.__units = _NANOSECONDS_PER_SECOND * self._rate.denominator
        return scaled

    def initial(self) -> Hashable:
        # The state is (tokens, the latest clock reading or None).
        return (scale(self._capacity, self.__units), None)

    def step(self, state: Any, call: Call) -> Any:
        """Return the next state, `OneOf` several possible ones, or REFUSED if the result is impossible.

        `to_number` and `multiply` compute exactly, but mark a number that a float would have rounded. `exact`
        removes that mark.
        """
        tokens, latest = state
        request = call.argument if isinstance(call.argument, tuple) else (call.argument, 1)
        time, requested = exact(to_number(request[0])), scale(to_number(request[1]), self.__units)
        time = time if latest is None else max(time, latest)
        if latest is not None:
            tokens += self.__compute_refill(time - latest)
            capacity = scale(self._capacity, self.__units)
            tokens = capacity if is_at_least(tokens, capacity) else tokens
        # None means that rounding decides. The recorded result then shows whether the tokens were taken. If
        # that result is UNKNOWN, as after a timeout, both next states are possible.
        has_enough = is_at_least(tokens, requested)
        if has_enough is None and call.result is UNKNOWN:
            return OneOf(((tokens - requested, time), (tokens, time)))
        is_granted = call.result is not False if has_enough is None else has_enough
        if not call.returned(is_granted):
            return REFUSED
        return (tokens - requested if is_granted else tokens, time)

    def __compute_refill(self, nanoseconds: int | Fraction) -> Number:
        if self.__units == 1 or not isinstance(nanoseconds, int):
            return scale(multiply(Fraction(nanoseconds, _NANOSECONDS_PER_SECOND), self._rate), self.__units)
        amount = nanoseconds * self._rate.numerator
        is_exact = nanoseconds % _EXACT_NANOSECONDS == 0 and self._rate.denominator.bit_count() == 1
        return amount if is_exact else Rounded(amount, abs(amount))

    def validate_call(self, call: Call) -> str | None:
        """Return what is wrong with the call's argument, or None if it is valid."""
        request = call.argument if isinstance(call.argument, tuple) else (call.argument, 1)
        if len(request) == 2 and is_number(request[0]) and is_number(request[1]):
            return None
        if isinstance(call.argument, tuple):
            return describe_bad_argument(call, "[time, tokens]")
        return (
            f"{call.function}({format_literal(call.argument)}) lacks the limiter's clock reading; "
            "record it as the argument, in nanoseconds"
        )

    def describe(self, state: Any) -> str:
        tokens, latest = state
        tokens = scale(tokens, Fraction(1, self.__units))
        return f"{format_number(tokens)} tokens" + ("" if latest is None else f" at {latest} ns")
