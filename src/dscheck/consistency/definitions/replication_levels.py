"""The levels of convergence and availability. `replication` checks them."""

from fractions import Fraction
from typing import Final

from dscheck.common.errors import DscheckError

AVAILABLE: Final = "available"
LEVELS: Final = ("convergent", "lossless", "prefix-closed", "session-ordered", AVAILABLE)


def parse_share(level: str) -> Fraction:
    """Return the share in `available:0.99` or `available:total`; 0 without one. Raises DscheckError."""
    text = level.partition(":")[2] if ":" in level else "0"
    if text == "total":
        return Fraction(1)
    try:
        share = Fraction(float(text) if "e" in text else text)  # Fraction would expand a huge exponent
    except ValueError, ZeroDivisionError, OverflowError:
        share = Fraction(-1)
    if not 0 <= share <= 1:
        raise DscheckError(
            f"{level!r} has an invalid share: write {AVAILABLE}:total, or a number from 0 to 1"
        )
    return share


def is_supported(level: str) -> bool:
    """Raises DscheckError for an invalid share of `available`."""
    if level.startswith(f"{AVAILABLE}:"):
        parse_share(level)
        return True
    return level in LEVELS
