"""Recognises times: datetimes, ISO text, ids of Redis streams, and numbers of seconds or their fractions."""

import re
from contextlib import suppress
from datetime import UTC, datetime
from decimal import Decimal
from typing import Final

ISO_TIME: Final = r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d(?::?\d\d)?(?!\w))?"
STREAM_ID: Final = r"\d{13}-\d{1,3}"
TIME_TEXT: Final = rf"{ISO_TIME}|{STREAM_ID}|\d{{10,19}}(?:\.\d+)?"
TICK_SECONDS: Final = 1.0
"""A value that stays the same for longer is a constant, even if it looks like a time."""
_TIME: Final = re.compile(TIME_TEXT)
_YEAR: Final = 366 * 24 * 3600
_UNITS_PER_SECOND: Final = (1, 10**3, 10**6, 10**9)


def is_number(time: object) -> bool:
    """Return whether a value that looks like a time may as well be an amount."""
    return not isinstance(time, datetime) and ":" not in str(time)


def read_time(value: object, now: float) -> float | None:
    """Return the seconds since 1970, or None if the value is no time. A number must be near `now`."""
    if isinstance(value, str) and _TIME.fullmatch(value):
        with suppress(ValueError):
            value = datetime.fromisoformat(value) if ":" in value else float(value.partition("-")[0])
    if isinstance(value, datetime):
        # Only differences between times matter, so any fixed zone will do.
        return (value if value.tzinfo else value.replace(tzinfo=UTC)).timestamp()
    if isinstance(value, int | float | Decimal):
        for units in _UNITS_PER_SECOND:
            if int(now - _YEAR) * units < value < int(now + 10 * _YEAR) * units:
                return float(value) / units
    return None
