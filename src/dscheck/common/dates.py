"""Parse the dates and times of day that programs print, in a cell of a table or in a line of a log.

>>> parse_date("25/03/2024 2:15:07.5 PM CET")
DateParts(day='25/03/2024', seconds=51307, has_seconds=True, fraction='.5', offset=None, zone='CET')
>>> parts = find_date("[25/Mar/2024:14:15:07 +0100] GET /")
>>> parts.format(parse_day(parts.day))
'2024-03-25T14:15:07+01:00'

What a single date leaves open, such as its year or whether the day or the month comes first, is for the
caller to decide from the other dates.
"""

import re
from collections.abc import Mapping
from contextlib import suppress
from datetime import date, datetime, timedelta
from functools import lru_cache
from typing import Any, Final, NamedTuple

from dscheck.common.lexicon.times import MONTHS, UTC_NAMES

LEAP_YEAR: Final = 1972
"""Stands for a missing year, so that February 29 is valid."""
DATE_PREFIX: Final = 48
"""A date in a longer text must begin and end within this many characters."""
HALF_OF_DAY: Final = r"(?:\s?(?P<half>[APap])\.?[Mm]\b\.?)?+"
"""The pattern of an optional AM or PM."""
_TIME_OF_DAY: Final = (
    r"(?<![0-9])(?P<hour>[0-9]{1,2}):(?P<minute>[0-9]{2})"
    rf"(?::(?P<second>[0-9]{{2}})(?:(?P<mark>[.,:])(?P<digits>[0-9]+))?)?{HALF_OF_DAY}"
)
_OFFSET: Final = r"(?P<sign>[-+])(?P<hours>[01]?[0-9])(?::?(?P<minutes>[0-5][0-9]))?"
_NAMED_OFFSET: Final = re.compile(rf"(?:UTC|GMT)?{_OFFSET}")
_MAX_OFFSET_HOURS: Final = 14

_DATE: Final = re.compile(
    rf"(?:(?P<day>.*?[0-9])(?:[Tt_]|,? +|(?<=/[0-9]{{4}}):))?{_TIME_OF_DAY}(?P<rest>(?![0-9:.,]).*)"
)
"""An optional day, a time of day, and the `rest`, which `_ZONE` matches."""
_ZONE: Final = re.compile(
    rf"(?:\s{{0,8}}{_NAMED_OFFSET.pattern}(?![0-9:])|(?!\s*+[-+]))"
    r"\s{0,8}(?:[\[{(]?(?P<name>[A-Za-z][\w/+:-]*|[+-][0-9]{2,4})[\]})]?)?"
    r"(?:\s{1,8}(?P<year>[0-9]{4}))?"
)
"""What may follow a time of day: an offset, the name of a zone, and a year, each optional."""
_MONOTONIC: Final = re.compile(r" m=[+-][0-9.]+$")
"""Go's reading of the monotonic clock, which is comparable only within one process."""

_TIME_IN_TEXT: Final = re.compile(
    rf"(?=\d\d?:\d\d:\d\d){_TIME_OF_DAY}(?: \d{{4}}(?= ))?"  # git has the year before the offset
    rf"(?:(?: ?\(?(?:UTC|GMT)| (?=[-+]\d\d:?\d\d\b)|(?=[-+]\d\d)){_OFFSET}\b(?![:.]\d))?"
)
"""A time with seconds, and an offset such as `GMT+2` or `-0300` unless it could be any number, as `-3`."""
_MONTH_NAME: Final = f"(?P<month>{'|'.join(MONTHS)})"
_DAYS_IN_TEXT: Final = (
    re.compile(r"(?P<year>\d{4})[-/](?P<month>\d\d)[-/](?P<day>\d\d)[T ]$"),
    re.compile(rf"(?P<day>\d\d?)[-/ ]{_MONTH_NAME}[-/ ](?P<year>\d{{4}})[: ]$"),  # HTTP, Apache, Redis
    re.compile(rf"{_MONTH_NAME} +(?P<day>\d\d?)(?:,? (?P<year>\d{{4}}))? $"),  # syslog, Java
    re.compile(r"\b[IWEF](?P<year>\d{4})?(?P<month>\d\d)(?P<day>\d\d) $"),  # glog
)
"""The forms of the text before a time of day that are certainly a day."""

_PLAIN_CHARACTERS: Final = str.maketrans("\N{NO-BREAK SPACE}\N{NARROW NO-BREAK SPACE}\N{MINUS SIGN}", "  -")
_WEEKDAY: Final = re.compile(r"^(mon|tue|wed|thu|fri|sat|sun)[a-z]*", re.IGNORECASE)
_MONTHS: Final = tuple(map(str.lower, MONTHS))


class DateParts(NamedTuple):
    day: str
    """A text for `parse_day`, such as "3/5/24" or "Mar 5 2024"; empty if there is only a time of day."""
    seconds: int
    """Since midnight."""
    has_seconds: bool
    fraction: str
    """Of a second, such as ".25"; or empty."""
    offset: int | None
    """The minutes by which the time is ahead of UTC."""
    zone: str
    """The name of the time zone, or empty."""

    def on(self, day: date) -> datetime:
        """Return the local time on that day, in whole seconds."""
        return datetime(day.year, day.month, day.day) + timedelta(seconds=self.seconds)

    def format(self, day: date) -> str:
        """Return the time on that day in ISO 8601."""
        local = f"{self.on(day).isoformat()}{self.fraction}"
        if self.offset is None:
            return local
        hours, minutes = divmod(abs(self.offset), 60)
        return f"{local}{'-' if self.offset < 0 else '+'}{hours:02}:{minutes:02}"


def parse_date(text: str) -> DateParts | None:
    """Parse a whole text such as "Tue Mar 05 11:00:01 CET 2024". Return None if it has no time of day."""
    match = _DATE.fullmatch(_MONOTONIC.sub("", to_plain(text).strip(" []")))
    if not match or not (zone := _ZONE.fullmatch(match["rest"])):
        return None
    day = f"{match['day'] or ''} {zone['year'] or ''}".strip()
    return _build_parts(day, match.groupdict() | zone.groupdict())


@lru_cache(maxsize=1)  # callers read the time of a text, and then its offset
def find_date(text: str) -> DateParts | None:
    """Return the date near the start of a text, without the name of its zone. None if there is none.

    Other words and numbers may surround it, so fewer forms are accepted than by `parse_date`.
    """
    text = to_plain(text)
    if not (time := _TIME_IN_TEXT.search(text, 0, DATE_PREFIX)):
        return None
    groups = time.groupdict()
    if digits := groups["digits"]:
        # After a colon, any number may follow. Only three digits are taken for a fraction there.
        groups["digits"] = "" if groups["mark"] == ":" and len(digits) != 3 else digits[:9]
    day = next(filter(None, (form.search(text, 0, time.start()) for form in _DAYS_IN_TEXT)), None)
    return _build_parts(f"{day['year'] or LEAP_YEAR}-{day['month']}-{day['day']}" if day else "", groups)


def parse_offset(text: str) -> int | None:
    """Return the minutes by which a zone such as UTC, GMT+2 or -03:30 is ahead of UTC; else None."""
    if text in UTC_NAMES:
        return 0
    match = _NAMED_OFFSET.fullmatch(text)
    return _read_offset(match.groupdict()) if match and int(match["hours"]) <= _MAX_OFFSET_HOURS else None


def to_plain(text: str) -> str:
    """Replace the typographic spaces and signs that some locales put into dates."""
    return text if text.isascii() else text.translate(_PLAIN_CHARACTERS)


def _build_parts(day: str, groups: Mapping[str, Any]) -> DateParts | None:
    """Read the groups of `_TIME_OF_DAY` and `_OFFSET`. Return None if there is no such time."""
    hour, minute, second = int(groups["hour"]), int(groups["minute"]), int(groups["second"] or 0)
    if groups["half"]:
        hour = hour % 12 + (12 if groups["half"] in "Pp" else 0)
    if hour > 23 or minute > 59 or second > 59:
        return None
    return DateParts(
        day=day,
        seconds=3600 * hour + 60 * minute + second,
        has_seconds=bool(groups["second"]),
        fraction=f".{groups['digits']}" if groups["digits"] else "",
        offset=_read_offset(groups) if groups["sign"] else None,
        zone=groups.get("name") or "",
    )


def _read_offset(groups: Mapping[str, Any]) -> int:
    minutes = 60 * int(groups["hours"]) + int(groups["minutes"] or 0)
    return -minutes if groups["sign"] == "-" else minutes


@lru_cache(maxsize=64)
def parse_day(text: str, *, is_day_first: bool = False) -> date | None:
    """Parse 2024/03/05, 05.03.2024, 3/5/24, Tue Mar 5 2024, 05-Mar-2024 or Mar 5.

    Returns None for any other text. For an empty one, all times get the same arbitrary date. `is_day_first`
    applies to the form 3/5/24; with dots, the day always comes first.
    """
    if not text:
        return date(1970, 1, 1)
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
