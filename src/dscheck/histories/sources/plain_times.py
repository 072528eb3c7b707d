"""Parse a whole column of times at once, if they are in one of the most common forms.

>>> from dscheck.histories.sources.column import Column
>>> times = Column.of(["1.5", "12.25"]).plain_times()
>>> times.kind, times.nanoseconds(unit_ns=10**6).tolist()  # as milliseconds
('decimal', [1500000, 12250000])

This is the fast path, in the engine. The table reader parses any other form cell by cell.
"""

from dataclasses import dataclass
from typing import Final, Literal

import numpy as np
import numpy.typing as npt

from dscheck._engine import Cells

_BILLION: Final = 10**9
_TIME_LIMIT_NS: Final = 2**62
"""Below this, the difference of two times fits into 64 bits."""


@dataclass(frozen=True, slots=True)
class PlainTimes:
    """The exact times of a column. The arrays have one entry per row, which is 0 for an empty cell.

    The cells are all plain numbers, or all plain dates, with at most nine decimals:

    - A plain number, such as `1700000000.25`, has no sign, exponent, padding or leading zero.
    - A plain date is like `2026-11-24T01:35:00`, with T or a space. A fraction may follow, and then Z, an
      offset or " UTC".

    A cell is empty if it is None or "", or if its record lacks the field.
    """

    kind: Literal["integer", "decimal", "date"]
    """"decimal" if some number has a point. "integer" also if all cells are empty."""
    is_empty: npt.NDArray[np.bool_]
    whole: npt.NDArray[np.int64]
    """The part before the point. For a date, the seconds since 1970; one without a zone counts as UTC."""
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


def parse_plain_times(distinct: Cells, codes: npt.NDArray[np.int32]) -> PlainTimes | None:
    """Return the times of the rows of a column, or None if they are not all plain and of one kind."""
    parsed = distinct.times()
    if parsed is None:
        return None
    whole, billionths, forms = parsed
    # `forms` has four bytes for each distinct cell: whether it is empty, its number of digits before the
    # point (0 for a date) and after the point, and whether it has a time zone.
    is_empty, digit_counts, decimals, has_zone = np.frombuffer(forms, np.uint8).reshape(-1, 4).T
    integer_digits = frozenset(np.flatnonzero(np.bincount(digit_counts[is_empty == 0])).tolist())
    has_dates = 0 in integer_digits
    if has_dates and len(integer_digits) > 1:
        return None
    most_decimals = int(decimals.max(initial=0))
    number_kind: Literal["decimal", "integer"] = "decimal" if most_decimals else "integer"
    return PlainTimes(
        kind="date" if has_dates else number_kind,
        is_empty=(is_empty > 0)[codes],
        whole=np.frombuffer(whole, np.int64)[codes],
        billionths=np.frombuffer(billionths, np.int64)[codes],
        has_zone=(has_zone > 0)[codes],
        integer_digits=integer_digits,
        decimals=most_decimals,
    )
