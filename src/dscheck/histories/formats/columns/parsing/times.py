"""Infer the units of a table's columns of times, and parse the times into nanoseconds.

A unit comes from the header or an option. Otherwise a Unix time reveals it by its number of digits:

>>> from dscheck.histories.sources.column import Column
>>> start = Field("start", Column.of(["1700000000123", "1700000000456"]), lines=[2, 3])
>>> unit = infer_units({"invoked": start}, named={}).get("invoked")
>>> unit, parse_times(start, unit).tolist()
('ms', [1700000000123000000, 1700000000456000000])

Other numbers get a default unit. That is harmless as long as times are only compared with each other.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from functools import partial
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Guess
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import NEVER
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.cells import (
    UNITS,
    count_decimals,
    count_integer_digits,
    extract_zone,
    is_fraction,
    is_rounded,
    parse_time,
)
from dscheck.histories.tables.fields import Field, check_rows

Times = npt.NDArray[np.int64]

TIME_ROLES: Final = ("time", "invoked", "returned")
UNIT_NAMES: Final = {"s": "seconds", "ms": "milliseconds", "us": "microseconds", "ns": "nanoseconds"}
ROUNDED: Final = "has lost its precision: a spreadsheet has rounded it"
ROUNDED_FIX: Final = "use the original file, or format the column as a number before saving"
UNIT_BY_DIGITS: Final = {10: "s", 13: "ms", 16: "us", 19: "ns"}
"""The unit of a Unix timestamp with this many digits, for the years 2001 to 2286."""
_DATE: Final = 0
"""Stands for a date, in place of a number of digits."""
_FLOAT_TOLERANCE: Final = Decimal("1e-15")
"""The relative difference up to which two times are the same: it is only a float's rounding error."""


class _Digits(NamedTuple):
    sizes: Collection[int]
    """The numbers of digits before the point. Dates count as 0."""
    decimals: int
    has_fractions: bool


@dataclass(frozen=True, slots=True)
class Units:
    """The units of the time columns, keyed by role."""

    named: Mapping[str, str]
    """Specified by the header or by an option."""
    by_size: Mapping[str, str]
    """Inferred from the magnitude of the numbers."""
    defaulted: Mapping[str, str]
    """Neither of those: nanoseconds, or seconds if some time has a fraction."""
    dates: Collection[str]
    """The roles whose times are dates, which need no unit."""
    decimals: Mapping[str, int]
    """The largest number of digits after the point."""

    def get(self, role: str) -> str | None:
        return self.named.get(role) or self.by_size.get(role) or self.defaulted.get(role)

    def resolution(self, role: str) -> int:
        """Return the value of the last digit of a role's times, in nanoseconds.

        Trailing zeros may have been dropped, so the most precise time in any column with the same unit
        counts.
        """
        unit = self.get(role)
        digits = max(count for other, count in self.decimals.items() if self.get(other) == unit)
        return max(UNITS[unit or "s"] // int(10**digits), 1)

    def iter_guesses(self, headers: Mapping[str, str]) -> Iterator[Guess]:
        inferred = {role: f"{unit} since 1970" for role, unit in self.by_size.items()} | dict(self.defaulted)
        for unit in dict.fromkeys(inferred.values()):
            if names := [headers[role] for role in inferred if role in headers and inferred[role] == unit]:
                yield Guess(f"unit of {' and '.join(names)}", unit)


def infer_units(fields: Mapping[str, Field], named: Mapping[str, str]) -> Units:
    digits = {role: _count_digits(fields[role]) for role in TIME_ROLES if role in fields}
    sizes = {role: set(form.sizes) for role, form in digits.items()}
    by_size: dict[str, str] = {}
    defaulted: list[str] = []
    for role, counts in sizes.items():
        numbers = counts - {_DATE}
        if role in named or not numbers:
            continue
        are_unix_times = numbers <= UNIT_BY_DIGITS.keys()
        # Unix times of different lengths have different units. Other numbers, such as 7 and 42, may differ in
        # length, and are an error only beside dates.
        is_mixed = len(counts) > 1 and (are_unix_times or _DATE in counts)
        # dates are read as Unix nanoseconds, which have 19 digits, so those two may mix
        if is_mixed and counts != {_DATE, 19}:
            problem = f"a time column mixes {_describe_forms(counts)}"
            raise HistoryError(problem, fix="write all times in one format")
        if are_unix_times:
            # A named unit of a column with the same number of digits is better evidence than the digits.
            alike = (named[other] for other in sizes if other in named and sizes[other] == numbers)
            by_size[role] = next(alike, UNIT_BY_DIGITS[max(numbers)])
        else:
            defaulted.append(role)
    default = "s" if any(digits[role].has_fractions for role in defaulted) else "ns"
    dates = {role for role, counts in sizes.items() if counts == {_DATE}}
    decimals = {role: form.decimals for role, form in digits.items()}
    return Units(named, by_size, dict.fromkeys(defaulted, default), dates, decimals)


def _describe_forms(digit_counts: Collection[int]) -> str:
    units = [UNIT_NAMES[unit] for digits, unit in UNIT_BY_DIGITS.items() if digits in digit_counts]
    dates = ["dates"] if _DATE in digit_counts else []
    return " and ".join(dates + (units or ["numbers"]))


def _count_digits(field: Field) -> _Digits:
    if plain := field.cells.plain_times():
        return _Digits(plain.integer_digits, plain.decimals, plain.kind == "decimal")
    cells = field.cells.distinct
    sizes = {size for size in map(count_integer_digits, cells) if size is not None}
    return _Digits(sizes, max(map(count_decimals, cells)), any(map(is_fraction, cells)))


def parse_times(field: Field, unit: str | None) -> Times:
    """Return a column's times in nanoseconds. Numbers are in `unit`."""
    if (times := _parse_plain(field, unit)) is not None:
        return times

    def read(cell: object) -> int:
        exact = parse_time(cell, unit)
        if isinstance(exact, int) and abs(exact) >= NEVER:
            raise ValueError(f"the time {str(cell)[:40]} is too far from 1970")
        return NEVER if exact is None else round(exact)

    return field.parse(read, np.int64)


def parse_stamps(fields: Mapping[str, Field]) -> dict[str, Times]:
    """Return, by role, the database's own start and commit timestamps of transactions.

    Only their order matters, so the unit is chosen just to keep fractions from being rounded away.
    """
    stamps = {role: fields[role] for role in ("begin_stamp", "commit_stamp") if role in fields}
    unit = "s" if any(_count_digits(field).has_fractions for field in stamps.values()) else "ns"
    return {role: parse_times(field, unit) for role, field in stamps.items()}


def _parse_plain(field: Field, unit: str | None) -> Times | None:
    """Parse a whole column at once, which is the fast path. Return None if some cell has an unusual form."""
    plain = field.cells.plain_times()
    if plain is None or (times := plain.nanoseconds(UNITS[unit or "ns"])) is None:
        return None
    return np.where(plain.is_empty, NEVER, times)


def check_times(fields: Mapping[str, Field], units: Units) -> None:
    fields = {role: fields[role] for role in TIME_ROLES if role in fields}
    zones = {role: _mark_zones(field) for role, field in fields.items()}
    # A date without a zone cannot be compared with one that has a zone, nor with a Unix time, which is in
    # UTC.
    if units.by_size or any(has_zone.any() for _, has_zone in zones.values()):
        for role, (is_local, _) in zones.items():
            fix = "write all times in UTC, with the suffix Z"
            check_rows(is_local, fields[role].lines, "this time has no time zone, but others do", fix)
    # The fast path is exact, so nothing is rounded if it handles every column.
    if all(_parse_plain(field, units.get(role)) is not None for role, field in fields.items()):
        return
    # two different times must not become equal, or their order would be lost
    by_nanosecond: dict[int, int | Decimal] = {}
    for role, field in fields.items():
        problem = f"{field.header} {ROUNDED}"
        check_rows(field.cells.map(is_rounded, np.bool_), field.lines, problem, ROUNDED_FIX)
        times = field.parse_distinct(partial(parse_time, unit=units.get(role)))
        for exact, row in zip(times, field.cells.first_rows.tolist(), strict=True):
            if exact is None:
                continue
            other = by_nanosecond.setdefault(round(exact), exact)
            if exact != other and abs(exact - other) > abs(exact) * _FLOAT_TOLERANCE:
                first, second = (f"{Decimal(time).normalize():f}" for time in (exact, other))
                problem = f"{first} and {second} ns round to the same nanosecond"
                raise HistoryError(problem, line=field.line(row), fix="write integers in a finer unit")


def _mark_zones(field: Field) -> tuple[Mask, Mask]:
    """Return masks of the dates without a time zone, and of those with one."""
    if plain := field.cells.plain_times():
        return ~plain.is_empty & ~plain.has_zone & (plain.kind == "date"), plain.has_zone
    zones = field.cells.recode(extract_zone)
    return zones.map(lambda zone: zone == "", np.bool_), zones.map(bool, np.bool_)
