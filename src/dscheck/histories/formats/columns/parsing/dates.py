"""Rewrite dates, times of day and durations from the forms that programs print into canonical ones.

>>> rewrite_dates(["25/03/2024 2:15:07 PM CET"])
({'25/03/2024 2:15:07 PM CET': '2024-03-25T14:15:07+01:00'}, {'dates': 'day/month'})
>>> rewrite_durations(["1.5s", "PT0.25S", "0:00:02"])
({'1.5s': '1500', 'PT0.25S': '250', '0:00:02': '2000'}, 'ms')

Only the order of the times matters to a check. So a missing date, year or time zone is accepted if it cannot
change that order, and is an error otherwise. Each single date is parsed by `common/dates.py`.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal
from itertools import pairwise
from typing import Final

from dscheck.common.dates import LEAP_YEAR, parse_date, parse_day
from dscheck.common.lexicon.times import UTC_NAMES

_SLASHED: Final = re.compile(r"[0-9]{1,2}([/-])[0-9]{1,2}\1([0-9]{2}|[0-9]{4})")
"""A date such as 3/5/24 or 3-5-2024, in which either the day or the month may come first."""
_OFFSET_HOURS: Final = {
    **dict.fromkeys((*UTC_NAMES, "WET"), 0),
    "CET": 1,
    "CEST": 2,
    "WEST": 1,
    "EET": 2,
    "EEST": 3,
    "MSK": 3,
    "JST": 9,
    "KST": 9,
    "AEST": 10,
    "AEDT": 11,
    "EST": -5,
    "EDT": -4,
    "MST": -7,
    "MDT": -6,
    "PST": -8,
    "PDT": -7,
}
"""The hours by which each time zone is ahead of UTC.

Abbreviations with several common meanings, such as CST and IST, are left out.
"""
_HALF_DAY: Final = 12 * 3600
_HALF_YEAR: Final = timedelta(days=183)
_NANOSECONDS: Final = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": 10**9}
_DURATION_UNITS: Final = {**_NANOSECONDS, "m": 60 * 10**9, "h": 3600 * 10**9}
_DURATION_PART: Final = re.compile(rf"([0-9]{{1,19}}(?:\.[0-9]{{1,19}})?) ?({'|'.join(_DURATION_UNITS)})")
_TIMEDELTA: Final = re.compile(r"(?:0 days )?([0-9]{1,2}):([0-9]{2}):([0-9]{2}(?:\.[0-9]{1,9})?)")
_ISO_FIX: Final = "write dates such as 2026-11-24T01:35:00Z"


class DateError(ValueError):
    """A time is ambiguous or has lost its precision. `text` is that time, and `fix` the advice."""

    def __init__(self, text: str, problem: str, fix: str = _ISO_FIX) -> None:
        super().__init__(problem)
        self.text, self.fix = text, fix


def rewrite_dates(texts: Sequence[str]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the ISO 8601 form of each text that is a date, and the guesses that this took.

    `texts` are all times of a table, row by row. The guesses are for the report: each maps a topic, such as
    "dates", to the interpretation that was chosen. Raises DateError if their order is ambiguous.
    """
    parsed = {text: parts for text in dict.fromkeys(texts) if (parts := parse_date(text))}
    if not parsed:
        return {}, {}
    guesses: dict[str, str] = {}
    first = next(iter(parsed))
    if not any(parts.has_seconds for parts in parsed.values()):
        fix = "use the original file, or format the column with seconds before saving"
        raise DateError(first, "has lost its precision: a spreadsheet has rounded it to minutes", fix)
    if " m=" in first:
        guesses["clock"] = "wall (not m=)"
    examples = {parts.day: text for text, parts in parsed.items()}
    days = _parse_days(examples, guesses)
    # Times of day without a date may run past midnight. Then those below this second are of the next day.
    next_day_below = 0
    if "" in days:
        if len(days) > 1:
            raise DateError(examples[""], "has no date, but other times do")
        next_day_below = _find_next_day_limit(
            [parsed[text].seconds for text in texts if text in parsed], first
        )
        guesses["times of day"] = "across one midnight" if next_day_below else "of one day"
    has_one_zone = len({(parts.offset, parts.zone) for parts in parsed.values()}) == 1
    rewritten = {}
    for text, parts in parsed.items():
        if day := days[parts.day]:
            if parts.seconds < next_day_below:
                day += timedelta(days=1)
            if parts.offset is None and parts.zone:
                offset = _find_offset(text, parts.on(day), parts.zone, is_only_zone=has_one_zone)
                parts = parts._replace(offset=offset)
            rewritten[text] = parts.format(day)
    return rewritten, guesses


def _find_offset(text: str, local: datetime, zone: str, *, is_only_zone: bool) -> int | None:
    """Return the minutes by which the zone with the name `zone` is ahead of UTC, at the time `local`.

    The result is None if the name is unknown and all times have it (`is_only_zone`). An offset that is common
    to all times cannot change their order. `text` is for error messages.
    """
    from zoneinfo import ZoneInfo, ZoneInfoNotFoundError  # rarely needed

    if zone in _OFFSET_HOURS:
        return 60 * _OFFSET_HOURS[zone]
    if "/" in zone:
        with suppress(ZoneInfoNotFoundError, ValueError, OSError):
            # When clocks change for daylight saving time, a local time may have two offsets. `fold` selects
            # one.
            first, second = (ZoneInfo(zone).utcoffset(local.replace(fold=fold)) for fold in (0, 1))
            if first is not None and first == second:
                return first // timedelta(minutes=1)
        raise DateError(text, f"has no unique offset in the time zone {zone}")
    if not is_only_zone:
        raise DateError(text, f"has the time zone {zone}, whose offset is ambiguous or unknown")
    return None


def _parse_days(examples: Mapping[str, str], guesses: dict[str, str]) -> dict[str, date | None]:
    """Return the date for each key of `examples`, or None for a key that is no date.

    `examples` maps each date, as it was written, to a cell that has it, for error messages.

    In 3/5/24 the day or the month may come first. The order is chosen under which all dates are valid or, if
    both orders are valid, under which the dates are consecutive days. The choice is added to `guesses`.

        dates             month/day      day/month       choice
        3/5/24, 3/25/24   Mar 5, Mar 25  invalid         month/day
        3/5/24, 4/5/24    Mar 5, Apr 5   May 3, May 4    day/month
        3/5/24, 3/9/24    Mar 5, Mar 9   May 3, Sep 3    DateError

    If both orders pass, as for a single date, month/day is used.
    """
    readings = {
        order: {day: parse_day(day, is_day_first=order == "day/month") for day in examples}
        for order in ("month/day", "day/month")
    }
    days = readings["month/day"]
    if slashed := [day for day in examples if _SLASHED.fullmatch(day)]:
        valid = [order for order, dates in readings.items() if all(dates[day] for day in slashed)]
        if len(valid) > 1 and readings["day/month"] != days:
            # N distinct dates are consecutive if the first and the last are less than N days apart.
            valid = [order for order in valid if _measure_span(readings[order].values()).days < len(days)]
        if not valid:
            raise DateError(examples[slashed[0]], "has a date whose day or month may come first")
        guesses["dates"], days = valid[0], readings[valid[0]]
    # Dates without a year are all put into one year. If they then lie far apart, as Dec 31 and Jan 1 do, the
    # run may have crossed New Year, and their order would be wrong.
    if (
        any(day and day.year == LEAP_YEAR for day in days.values())
        and _measure_span(days.values()) > _HALF_YEAR
    ):
        raise DateError(next(iter(examples.values())), "has no year, and the times may span two")
    return days


def _measure_span(days: Collection[date | None]) -> timedelta:
    known = list(filter(None, days))
    return max(known) - min(known)


def _find_next_day_limit(seconds: Sequence[int], example: str) -> int:
    """Return the time of day, in seconds, below which times belong to the next day; 0 if all are of one day.

    For 23:59:58, 23:59:59, 00:00:01 that is 23:59:58. Times that lie within twelve hours on the clock are
    taken to be of one day. For others, there are two signs that a short run has crossed midnight:

    * In the order of the rows, the clock jumps back by more than twelve hours.
    * The sorted times have a gap of more than twelve hours, here from 00:00:01 to 23:59:58. The run then
      began at the end of that gap.

    With neither sign, it is a long run on one day. With only one, DateError is raised, which quotes the cell
    `example`.
    """
    distinct = sorted(set(seconds))
    if distinct[-1] - distinct[0] <= _HALF_DAY:
        return 0
    gap, start = max((later - earlier, later) for earlier, later in pairwise(distinct))
    jumps_back = any(earlier - later > _HALF_DAY for earlier, later in pairwise(seconds))
    if jumps_back != (gap > _HALF_DAY):
        raise DateError(example, "has no date, and it is unclear which times are after midnight")
    return start if jumps_back else 0


def rewrite_durations(texts: Collection[str]) -> tuple[dict[str, str], str]:
    """Return durations such as 1.5ms, PT0.5S or 0:00:01.5 as integers, and their common unit.

    That is the largest of s, ms, us and ns in which all are whole numbers. Other texts are left out.
    """
    parsed = dict(_parse_durations(texts))
    unit = next(
        unit for unit in ("s", "ms", "us", "ns") if not any(ns % _NANOSECONDS[unit] for ns in parsed.values())
    )
    return {text: str(ns // _NANOSECONDS[unit]) for text, ns in parsed.items()}, unit


def _parse_durations(texts: Collection[str]) -> Iterator[tuple[str, int]]:
    for text in texts:
        plain = text.strip().lower().removeprefix("pt")
        if clock := _TIMEDELTA.fullmatch(plain):
            plain = "{}h{}m{}s".format(*clock.groups())
        if plain and not _DURATION_PART.sub("", plain):
            parts = _DURATION_PART.findall(plain)
            yield text, round(sum(Decimal(amount) * _DURATION_UNITS[unit] for amount, unit in parts))
