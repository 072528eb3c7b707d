"""Reads the time stamps of logs in the usual formats, so that several logs can be merged into one order.

`read_time` leaves a number as it is, and converts a date to nanoseconds since 1970. The date may begin a
longer text. A missing zone is read as UTC here; see `time_zones`.

>>> read_time("1970-01-01T00:00:02Z"), read_time("01/Jan/1970:00:00:03 +0000 GET /"), read_time("soon")
(2000000000, 3000000000, None)

The other functions detect time stamps whose order is unclear: they lack a date or a year, name a zone without
its offset, or have different units.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from datetime import datetime
from decimal import Decimal
from itertools import chain, pairwise
from math import isclose
from typing import Any, Final

from dscheck.common.dates import DATE_PREFIX, HALF_OF_DAY, LEAP_YEAR, find_date, parse_day, to_plain
from dscheck.common.lexicon.times import UTC_NAMES
from dscheck.histories.tables.cells import parse_time

Time = int | float | Decimal

_NUMBER: Final = re.compile(r"[\d.\s]++")
LEADING_SECONDS: Final = re.compile(r"\[ *+(\d++\.\d++)\]|\[?(\d{10,19}(?:\.\d++)?)[]:\s]")
"""An uptime in brackets, or a Unix time."""
_AMBIGUOUS_DAY: Final = re.compile(r"\b(\d++(?:[-/.]\d++){2}|\d\d[-/]\d\d),? \d\d?:\d\d:")
"""A date such as `01/02/25` before a time, in which the day and the month cannot be distinguished."""
_WORD_AFTER_TIME: Final = re.compile(
    rf":\d\d:\d\d(?:[.,:]\d++)?+{HALF_OF_DAY}(?: \d{{4}})? ?[\[(]?"
    r"(?P<word>(?:[A-Z][a-z.]*+ ){1,4}Time\b|[A-Za-z][\w/]*+|(?<= )[-+]\d\d\b(?!:))"
    r"(?P<end>[])]?(?: \d{4})?\s*+$)?"
)
"""The word after a time, which may name a zone: `CET`, `Europe/Paris`, `Pacific Standard Time` or `+02`. The
group `end` matches if nothing but a year follows."""
_COMMON_ZONE_NAME: Final = re.compile(r"[A-Z][SD]T|(?:A[CEKW]|NZ|SA)[SD]T|[CEW]ES?T|MSK|HKT|SGT|BRT")
_POSSIBLE_ZONE_NAME: Final = re.compile(
    r"(?!GET$|SET$|PUT$|POST$)[A-Z]{2,3}T|[A-Z]\w{1,2}[SD]T|WIB|WITA|[A-Z]\w+/[A-Z][\w/]+|.+ Time|[-+]\d\d"
)
"""Words that have the form of a zone's name, except for HTTP methods and commands."""
_TEXT_FIELDS: Final = ("text", "prefix")
"""The fields that hold free text of a line. In them, a time may be followed by any word."""
_DAY_NS: Final = 86_400 * 10**9
MIN_UNIX_TIME: Final = 10**9
"""September 2001, in seconds. A number of at least this size is taken for a Unix time, in any unit.

Dates pass the same test, since `read_time` converts them to nanoseconds.
"""


def read_time(value: Any) -> Time | None:
    """Return the time in a number, a date, or a text that begins with a date; None if there is none."""
    if type(value) in (int, float):
        return value if value == value else None  # NaN is no time
    with suppress(ValueError, ArithmeticError):
        # This reads ISO 8601 dates and numbers in strings. The other forms raise an error, and follow below.
        return parse_time(value, None)
    with suppress(ValueError, TypeError, ArithmeticError):
        if isinstance(value, str):
            if parts := find_date(value):
                day = parse_day(parts.day or f"{LEAP_YEAR}-1-1")
                return parse_time(parts.format(day), None) if day else None
            match = LEADING_SECONDS.match(value)
            return Decimal(match[1] or match[2]) if match else None
        if is_protobuf_time(value):
            return Decimal(value["seconds"]) + Decimal(value.get("nanos", 0)) / 10**9
    return None


def is_protobuf_time(value: Any) -> bool:
    if not isinstance(value, Mapping) or value.keys() - {"nanos"} != {"seconds"}:
        return False
    return all(str(part).isdecimal() for part in value.values())


def _find_word_after_time(value: Any) -> re.Match[str] | None:
    return _WORD_AFTER_TIME.search(to_plain(value)) if isinstance(value, str) else None


def find_period(value: Any) -> int | None:
    """Return the nanoseconds after which a time stamp without a date or a year repeats; else None."""
    if not isinstance(value, str) or not (parts := find_date(value)):
        return None
    if not parts.day:
        return _DAY_NS
    return 366 * _DAY_NS if parts.day.startswith(f"{LEAP_YEAR}-") else None


def find_ambiguous_day(value: Any) -> str:
    match = _AMBIGUOUS_DAY.search(str(value), 0, DATE_PREFIX)
    return match[1] if match else ""


def find_offset(value: Any) -> int | None:
    """Return a time stamp's offset from UTC in seconds; None for a time of day without a zone.

    A number counts from the epoch, so its offset is 0.
    """
    if isinstance(value, str) and not _NUMBER.fullmatch(value):
        with suppress(ValueError):
            value = datetime.fromisoformat(value.strip())
    if isinstance(value, datetime):
        offset = value.utcoffset()
        return None if offset is None else int(offset.total_seconds())
    if not isinstance(value, str) or not (parts := find_date(value)):
        return 0
    if parts.offset is not None:
        return 60 * parts.offset
    match = _find_word_after_time(value)
    return 0 if match and match["word"] in UTC_NAMES else None


def find_zone_names(values: Iterable[Any], field: str) -> set[str]:
    """Return the names of local time zones in the time stamps of one log, and "" if a time has none.

    `values` are the contents of the field named `field`. A name gives no offset, since CST, for example, has
    several. The word after a time counts as the name of a zone in three cases:

        14:00:00 XYZ            any word, if it ends the value, and the field does not hold free text
        14:00:00 CET started    a common name of a zone
        14:00:00 NPT started    a word with the form of such a name, if it follows every time of the log

    Names of UTC give "", as does any other word.
    """
    matches = list(map(_find_word_after_time, values))
    words = {match and match["word"] for match in matches}

    def find_name(match: re.Match[str] | None) -> str:
        if match is None or match.start() > DATE_PREFIX or match["word"] in UTC_NAMES:
            return ""
        word = match["word"]
        is_only_word = match["end"] is not None and field not in _TEXT_FIELDS
        is_everywhere = len(words) == 1 and _POSSIBLE_ZONE_NAME.fullmatch(word)
        return word if is_only_word or is_everywhere or _COMMON_ZONE_NAME.fullmatch(word) else ""

    return set(map(find_name, matches))


def may_wrap_around(times_by_log: Sequence[Sequence[Time]], period: int) -> bool:
    """Return whether times without a full date seem to pass midnight or New Year.

    `period` is a day or a year, from `find_period`. The times 23:59:58 and 00:00:03 seem almost a day apart,
    but are more likely five seconds apart, in the other order. So the result is true if the sorted times of
    all logs have a gap of more than half the period, or if one log steps back by that much.
    """
    in_order = sorted(map(int, chain.from_iterable(times_by_log)))
    gaps = (later - earlier for earlier, later in pairwise(in_order))
    descents = (earlier - later for times in times_by_log for earlier, later in pairwise(map(int, times)))
    return 2 * max(chain(gaps, descents), default=0) > period


def have_different_units(first: Time, second: Time) -> bool:
    """Return whether two times are about the same Unix time, but one is in seconds and one in ms, say."""
    smaller, larger = sorted((first, second))
    # A small number is no Unix time, and neither is a number that is too large even for nanoseconds.
    if smaller < MIN_UNIX_TIME or larger > MIN_UNIX_TIME**3:
        return False
    return any(isclose(smaller * 1000**power, larger, rel_tol=0.01) for power in (1, 2, 3))
