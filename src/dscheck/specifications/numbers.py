"""Arithmetic for specifications, with a tolerance for floating-point rounding.

For 0.1 + 0.2, a decimal store returns 0.3 and a binary one 0.30000000000000004; both are correct. Integers,
decimals and fractions are computed exactly. A float stands for its shortest decimal form, and a sum that
includes one carries a bound on the rounding error that a store may have accumulated.

>>> total = to_number(0.1) + to_number(0.2)
>>> [matches_number(result, total) for result in (0.3, 0.30000000000000004, 0.3001)]
[True, True, False]
"""

import math
from dataclasses import dataclass
from decimal import Decimal, localcontext
from fractions import Fraction
from typing import Any, Final

_PRECISION: Final = 2**52
"""The inverse of the relative rounding error of a 64-bit float."""
_MAX_EXACT_INTEGER: Final = 2**53
"""From this magnitude on, floats cannot represent every integer."""
_MAX_DIGITS: Final = 5000
"""A decimal with a larger exponent is no number, since converting it to a fraction is too slow."""


@dataclass(frozen=True, slots=True)
class Rounded:
    """A sum that includes floats, with the data for its error bound."""

    exact: int | Fraction
    magnitude: int | Fraction
    """The sum of the terms' absolute values, which bounds every partial sum."""
    count: int = 1
    """The number of terms."""

    @property
    def margin(self) -> Fraction:
        """A bound on the error of a store that rounds after each addition.

        Each of the `count` terms adds an error of at most `magnitude` divided by `_PRECISION`.
        """
        return Fraction(self.count * self.magnitude, _PRECISION)

    def __add__(self, other: Number) -> Rounded:
        term = _to_rounded(other)
        return Rounded(self.exact + term.exact, self.magnitude + term.magnitude, self.count + term.count)

    __radd__ = __add__

    def __neg__(self) -> Rounded:
        return Rounded(-self.exact, self.magnitude, self.count)

    def __sub__(self, other: Number) -> Rounded:
        return self + -other

    def __rsub__(self, other: Number) -> Rounded:
        return -self + other


Number = int | Fraction | Rounded


def is_number(value: Any) -> bool:
    """Return whether the value is a finite number; bools are not numbers."""
    if type(value) is int:
        return True
    if isinstance(value, Decimal):
        return value.is_finite() and abs(value.adjusted()) < _MAX_DIGITS
    if isinstance(value, float):
        return math.isfinite(value)
    return isinstance(value, int | Fraction) and not isinstance(value, bool)


def to_number(value: Any) -> Number:
    """Convert a numeric value of a history to a Number. It is Rounded for a float that may be inexact.

    The float 0.5 is exactly its decimal form, so it becomes a plain fraction. The float 0.1 is not, and a
    float from 2**53 on may be a rounded integer. Those become Rounded.
    """
    if isinstance(value, int):
        return value
    decimal = Fraction(repr(value) if isinstance(value, float) else value)
    if isinstance(value, float) and (decimal != Fraction(value) or abs(value) >= _MAX_EXACT_INTEGER):
        return Rounded(decimal, abs(decimal))
    return decimal.numerator if decimal.denominator == 1 else decimal


def multiply(first: Fraction, second: Fraction) -> Number:
    """Multiply two fractions. The product is Rounded unless both denominators are powers of two.

    A store that computes with floats has to round any other factor, such as 1/10.
    """
    is_exact = all(factor.denominator.bit_count() == 1 for factor in (first, second))
    return first * second if is_exact else Rounded(first * second, abs(first * second))


def scale(value: Number, factor: int | Fraction) -> Number:
    """Convert a number to another unit, which adds no rounding error. The factor is positive."""
    if isinstance(value, Rounded):
        return Rounded(value.exact * factor, value.magnitude * factor, value.count)
    return value * factor


def matches_number(result: Any, expected: Number) -> bool:
    """Return whether a result equals the expected number, exactly or within rounding."""
    return is_number(result) and is_close(to_number(result), expected)


def is_close(first: Number, second: Number) -> bool:
    """Return whether two numbers are equal, exactly or within rounding."""
    difference = first - second
    if not isinstance(difference, Rounded):
        return difference == 0
    # This compares with `margin`, without building a fraction.
    bound = difference.count * difference.magnitude
    return -bound <= difference.exact * _PRECISION <= bound


def is_at_least(first: Number, second: Number) -> bool | None:
    """Return whether `first >= second`; None if that depends on rounding."""
    if isinstance(first, Rounded) or isinstance(second, Rounded):
        return None if is_close(first, second) else exact(first) > exact(second)
    return first >= second


def exact(value: Number) -> int | Fraction:
    return value.exact if isinstance(value, Rounded) else value


def format_number(value: Number) -> str:
    """Format a number as a decimal, such as 0.3, or as a fraction if it has no exact decimal form."""
    if isinstance(value, Rounded):
        return str(float(value.exact))
    with localcontext(prec=50):
        digits = Decimal(value.numerator) / Decimal(value.denominator)
    return str(digits) if isinstance(value, Fraction) and Fraction(digits) == value else str(value)


def _to_rounded(value: Number) -> Rounded:
    return value if isinstance(value, Rounded) else Rounded(value, max(value, -value))
