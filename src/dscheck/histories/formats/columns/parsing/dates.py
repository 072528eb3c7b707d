"""Rewrite dates, times of day and durations from the forms that programs print into canonical ones.

>>> rewrite_dates(["25/03/2024 2:15:07 PM CET"])
({'25/03/2024 2:15:07 PM CET': '2024-03-25T14:15:07+01:00'}, {'dates': 'day/month'})
>>> rewrite_durations(["1.5s", "PT0.25S", "0:00:02"])
({'1.5s': '1500', 'PT0.25S': '250', '0:00:02': '2000'}, 'ms')

Only the order of the times matters to a check. So a missing date, year or time zone is accepted if it cannot
change that order, and is an error otherwise. `follow` finds dates within longer texts, and parses them with
`DateParts` and `parse_day` too.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final, NamedTuple

from dscheck.common.lexicon.times import MONTHS, UTC_NAMES

_DATE_TIME: Final = re.compile(
    r"(?:(?P<day>.*?[0-9])(?:[Tt_]|,? +|(?<=/[0-9]{4}):))?"
    r"(?P<hour>[0-9]{1,2}):(?P<minute>[0-9]{2})(?::(?P<second>[0-9]{2})(?:[.,:](?P<digits>[0-9]+))?)?"
    r"(?:\s?(?P<half>[AaPp][Mm])\b)?(?P<rest>(?![0-9:.,]).*)"
)
"""An optional day, a time of day, an optional AM or PM (`half`), and the `rest`, which `_ZONE` matches."""
_ZONE: Final = re.compile(
    r"\s{0,8}(?:(?:UTC|GMT)?(?P<sign>[+-])(?P<hours>[0-9]{1,2}?):?(?P<minutes>[0-9]{2})?(?![0-9:]))?"
    r"\s{0,8}(?:[\[{(]?(?P<name>[A-Za-z][\w/+:-]*|[+-][0-9]{2,4})[\]})]?)?"
    r"(?:\s{1,8}(?P<year>[0-9]{4}))?"
)
"""What may follow a time of day: an offset, the name of a zone, and a year, each optional."""
_MONOTONIC: Final = re.compile(r" m=[+-][0-9.]+$")
"""Go's reading of the monotonic clock, which is comparable only within one process."""
_WEEKDAY: Final = re.compile(r"^(mon|tue|wed|thu|fri|sat|sun)[a-z]*", re.IGNORECASE)
_SLASHED: Final = re.compile(r"[0-9]{1,2}([/-])[0-9]{1,2}\1([0-9]{2}|[0-9]{4})")
"""A date such as 3/5/24 or 3-5-2024, in which either the day or the month may come first."""
_MONTHS: Final = tuple(map(str.lower, MONTHS))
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
_EPOCH: Final = date(1970, 1, 1)
LEAP_YEAR: Final = 1972
"""Stands for a missing year, so that February 29 is valid."""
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


class DateParts(NamedTuple):
    day: str
    """The date as it was written, such as "3/5/24" or "Mar 5 2024"; empty if there is only a time of day."""
    seconds: int
    """Since midnight."""
    has_seconds: bool
    fraction: str
    """Of a second, such as ".25"; or empty."""
    offset: str
    """Such as "+01:00"; or empty."""
    zone: str
    """The name of the time zone, or empty."""

    @classmethod
    def from_groups(cls, day: str, groups: Mapping[str, Any]) -> DateParts | None:
        """Parse the texts that the groups of `_DATE_TIME` and `_ZONE` name; None if there is no such time."""
        hour, minute, second = int(groups["hour"]), int(groups["minute"]), int(groups["second"] or 0)
        if groups["half"]:
            hour = hour % 12 + (12 if groups["half"][0] in "Pp" else 0)
        if hour > 23 or minute > 59 or second > 59:
            return None
        return cls(
            day=day,
            seconds=3600 * hour + 60 * minute + second,
            has_seconds=bool(groups["second"]),
            fraction=f".{groups['digits']}" if groups["digits"] else "",
            offset=f"{groups['sign']}{groups['hours']:0>2}:{groups['minutes'] or '00'}"
            if groups["sign"]
            else "",
            zone=groups.get("name") or "",
        )

    def on(self, day: date) -> datetime:
        """Return the local time on that day, in whole seconds."""
        return datetime(day.year, day.month, day.day) + timedelta(seconds=self.seconds)


def rewrite_dates(texts: Sequence[str]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the ISO 8601 form of each text that is a date, and the guesses that this took.

    `texts` are all times of a table, row by row. The guesses are for the report: each maps a topic, such as
    "dates", to the interpretation that was chosen. Raises DateError if their order is ambiguous.
    """
    parsed = {text: parts for text in dict.fromkeys(texts) if (parts := _split(text))}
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
            local = parts.on(day)
            if parts.seconds < next_day_below:
                local += timedelta(days=1)
            offset = parts.offset or _find_offset(text, local, parts.zone, is_only_zone=has_one_zone)
            rewritten[text] = f"{local.isoformat()}{parts.fraction}{offset}"
    return rewritten, guesses


def _split(text: str) -> DateParts | None:
    """Return the parts of a text such as "Tue Mar 05 11:00:01 CET 2024"; None if it has no time of day."""
    match = _DATE_TIME.fullmatch(_MONOTONIC.sub("", text.strip(" []")))
    if not match or not (zone := _ZONE.fullmatch(match["rest"])):
        return None
    day = f"{match['day'] or ''} {zone['year'] or ''}".strip()
    return DateParts.from_groups(day, match.groupdict() | zone.groupdict())


def _find_offset(text: str, local: datetime, zone: str, *, is_only_zone: bool) -> str:
    """Return the offset from UTC of the zone with the name `zone`, at the time `local`.

    It is empty if there is no name, or if the name is unknown and all times have it (`is_only_zone`). An
    offset that is common to all times cannot change their order. `text` is for error messages.
    """
    from zoneinfo import ZoneInfo, ZoneInfoNotFoundError  # rarely needed

    if zone in _OFFSET_HOURS:
        return f"{_OFFSET_HOURS[zone]:+03}:00"
    if "/" in zone:
        with suppress(ZoneInfoNotFoundError, ValueError, OSError):
            # When clocks change for daylight saving time, a local time may have two offsets. `fold` selects
            # one.
            offsets = {f"{local.replace(tzinfo=ZoneInfo(zone), fold=fold):%z}" for fold in (0, 1)}
            if len(offsets) == 1:
                return offsets.pop()
        raise DateError(text, f"has no unique offset in the time zone {zone}")
    if zone and not is_only_zone:
        raise DateError(text, f"has the time zone {zone}, whose offset is ambiguous or unknown")
    return ""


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


@lru_cache(maxsize=64)
def parse_day(text: str, *, is_day_first: bool) -> date | None:
    """Parse 2024/03/05, 05.03.2024, 3/5/24, Tue Mar 5 2024, 05-Mar-2024 or Mar 5.

    Returns None for any other text. For an empty one, all times get the same arbitrary date. `is_day_first`
    applies to the form 3/5/24; with dots, the day always comes first.
    """
    if not text:
        return _EPOCH
    fields = re.findall("[a-z]+|[0-9]+", _WEEKDAY.sub("", text).lower())
    numbers = [field for field in fields if field.isdigit()]
    with suppress(ValueError, OverflowError):  # also if there are too few or too many fields
        if month_names := [field for field in fields if not field.isdigit()]:
            [month] = (_MONTHS.index(name[:3]) + 1 for name in month_names)
            if len(numbers) == 1:
                numbers.append(str(LEAP_YEAR))
            # The year has more digits than the day, or else comes after it.
            day, year = sorted(numbers, key=len)
            return date(_expand_year(year), month, int(day))
        if len(numbers) == 1:
            return date.fromisoformat(text)
        first, second, third = numbers
        if len(first) == 4:
            return date(int(first), int(second), int(third))
        day, month = (first, second) if is_day_first or "." in text else (second, first)
        return date(_expand_year(third), int(month), int(day))
    return None


def _expand_year(year: str) -> int:
    return 2000 + int(year) if len(year) == 2 else int(year)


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
