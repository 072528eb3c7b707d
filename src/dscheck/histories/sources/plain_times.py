"""Times in the most common forms, parsed for a whole column at once."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, Final, Literal

import numpy as np
import numpy.typing as npt

_BILLION: Final = 10**9
_TIME_LIMIT_NS: Final = 2**62
_NUMBER: Final = re.compile(r"(0|[1-9][0-9]{0,18})(?:\.([0-9]{1,9}))?")
_DATE: Final = re.compile(
    r"(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))?(Z| UTC|[+-]\d\d(?::?[0-5]\d)?)?", re.ASCII
)


@dataclass(frozen=True, slots=True)
class PlainTimes:
    """The exact times of a column. The arrays have one entry per row, which is 0 for an empty cell.

    A plain number, as text or typed, has no sign, exponent, padding or leading zero. A plain date is like
    `2026-11-24T01:35:00`, with T or a space, and then perhaps a fraction, and Z, an offset or " UTC". Both
    have at most nine decimals. An empty cell is None, "" or MISSING.
    """

    kind: Literal["integer", "decimal", "date"]
    """"decimal" if some number has a point. "integer" also if all cells are empty."""
    is_empty: npt.NDArray[np.bool_]
    whole: npt.NDArray[np.int64]
    """The part before the point. For dates, the seconds since 1970, in UTC unless they have a zone."""
    billionths: npt.NDArray[np.int64]
    """The part after the point."""
    has_zone: npt.NDArray[np.bool_]
    integer_digits: frozenset[int]
    """The numbers of digits before the point that occur. Dates count as 0."""
    decimals: int
    """The largest number of digits after the point."""

    def nanoseconds(self, unit_ns: int = _BILLION) -> npt.NDArray[np.int64] | None:
        """Return the times, or None if one is too large or has a fraction of a nanosecond.

        `unit_ns` is the unit of numbers: 1 for nanoseconds, up to 10**9 for seconds. Dates ignore it.
        """
        unit_ns = _BILLION if self.kind == "date" else unit_ns
        if (int(np.abs(self.whole).max(initial=0)) + 1) * unit_ns >= _TIME_LIMIT_NS:
            return None
        if not self.decimals:
            return self.whole * unit_ns
        fraction, rest = np.divmod(self.billionths, _BILLION // unit_ns)
        return None if rest.any() else self.whole * unit_ns + fraction


def parse_plain_times(distinct: Sequence[Any], codes: npt.NDArray[np.int32]) -> PlainTimes | None:
    """Return the times of the rows of a column, or None if they are not all plain and of one kind."""
    parsed = []
    for cell in distinct:
        text = "" if cell is None else str(cell) if isinstance(cell, str | int | float | Decimal) else "?"
        if not text:
            parsed.append((-1, 0, 0, 0, 0))
        elif (number := _NUMBER.fullmatch(text)) and int(number[1]) < 2**63:
            digits = number[2] or ""
            parsed.append((len(number[1]), int(number[1]), int(digits.ljust(9, "0")), len(digits), 0))
        elif match := _DATE.fullmatch(text):
            digits, zone = match[2] or "", (match[3] or "").replace(" UTC", "Z")
            try:
                date = datetime.fromisoformat(match[1] + zone)
            except ValueError:
                return None
            seconds = int((date if zone else date.replace(tzinfo=UTC)).timestamp())
            parsed.append((0, seconds, int(digits.ljust(9, "0")), len(digits), bool(zone)))
        else:
            return None
    sizes, whole, billionths, decimals, zones = np.array(parsed, np.int64).reshape(-1, 5).T
    integer_digits = frozenset(np.unique(sizes).tolist()) - {-1}
    if 0 in integer_digits and len(integer_digits) > 1:
        return None
    most = int(decimals.max(initial=0))
    return PlainTimes(
        "date" if 0 in integer_digits else "decimal" if most else "integer",
        (sizes < 0)[codes],
        whole[codes],
        billionths[codes],
        (zones > 0)[codes],
        integer_digits,
        most,
    )
