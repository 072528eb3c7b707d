"""Parse and format single cells of a table: identifiers, values, times and outcomes.

>>> [parse_value(cell) for cell in ("7", "007", "0.5", "0.50", "nil", "[1, 2]")]
[7, '007', 0.5, '0.50', None, (1, 2)]
>>> parse_time("1500", "ms")
1500000000

A cell is a number only if it is in canonical form. Otherwise two keys or values that the system
distinguishes, such as 7 and 007, would be merged.

A cell is a string if it comes from a text format such as CSV. In a format such as Parquet it is typed:
already a number, a list or a date.
"""

import json
import math
import re
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, Final

from dscheck.common.formatting import with_article
from dscheck.common.lexicon.cells import (
    ALL_BOOLEANS,
    AMBIGUOUS_NULLS,
    BOOLEAN_SPELLINGS,
    NOT_AVAILABLE,
    NULLS,
)
from dscheck.common.lexicon.words import normalise_cell
from dscheck.common.option_names import format_option
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.sources.json_objects import DECODER
from dscheck.histories.tables.statuses import Status, classify_error, lookup_status

_EMPTY: Final = {*NULLS, *AMBIGUOUS_NULLS}
"""The spellings of null in a column such as a time, which cannot hold arbitrary strings.

`NULLS`, such as "" and `nil`, are null as values too. `AMBIGUOUS_NULLS`, such as `undefined`, could be real
strings there.
"""
_BLANK: Final = _EMPTY | NOT_AVAILABLE
"""The cells for which `is_empty` is true: also `NaN` and `NA`, which pandas and R write for null."""
_CANONICAL_BOOLEANS: Final[Mapping[str, bool]] = {"true": True, "false": False}
"""Used for identifiers, and for values unless the table has another spelling."""
_INTEGER: Final = re.compile(r"-?[1-9][0-9]{0,999}|0")
_FLOAT: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?(e[+-]?[0-9]+)?")
_LENIENT_INTEGER: Final = re.compile(r"[+-]?[0-9]{1,1000}")
"""An integer in any form. That suffices for times, of which only the magnitude matters."""
_DECIMAL: Final = re.compile(r"[+-]?([0-9]+\.[0-9]*|\.?[0-9]+)([eE][+-]?[0-9]{1,4})?")
_ROUNDED: Final = re.compile(r"\s*[1-9](\.[0-9]{1,5})?E\+1[0-9]\s*")
_DATE_WITH_FRACTION: Final = re.compile(
    r"(?P<seconds>[^.,]+[^0-9+-][0-9]{2}(:?)[0-9]{2}\2[0-9]{2})[.,](?P<digits>[0-9]+)(?P<zone>Z|[+-][0-9:]+)?"
)
"""Splits `2026-11-24T01:35:00.25Z` into the part up to the `seconds`, the `digits` 25 and the `zone`."""
_DATE_WITH_TIME: Final = re.compile(
    r"[0-9]{4}-?[0-9]{2}-?[0-9]{2}[T ][0-9:.,]+(?P<zone>Z|[+-][0-9:]+)?", re.IGNORECASE
)
_TOO_PRECISE: Final = "{:.60} is more precise than nanoseconds, the resolution of a history"
_FLOAT_DIGITS: Final = 17
"""A float prints with at most this many significant digits."""
_POINT: Final = re.compile("[.,]")
_NANOSECOND_DIGITS: Final = 9
UNITS: Final = {"ns": 1, "us": 1_000, "ms": 1_000_000, "s": 1_000_000_000}
"""The nanoseconds in each unit of time."""
_TIME_LIMIT_NS: Final = 2**62
"""About 146 years. The sum of a time and a duration still fits into 64 bits."""


def detect_booleans(columns: Iterable[Iterable[Any]]) -> Mapping[str, bool]:
    """Return the table's spelling of booleans, such as true/false or True/False.

    Raises ValueError if it has several, because `true` and `True` might be different values.
    """
    words_seen = {
        cell for column in columns for cell in column if isinstance(cell, str) and cell in ALL_BOOLEANS
    }
    used = [words for words in BOOLEAN_SPELLINGS if words_seen.intersection(words)]
    if len(used) > 1:
        listed = ", ".join(sorted(words_seen))
        raise ValueError(f"booleans are spelt in several ways ({listed}): write true and false")
    return {word: word.lower() == "true" for word in used[0]} if used else _CANONICAL_BOOLEANS


def parse_identifier(cell: Any) -> Any:
    """Parse a key, process or transaction id: None, a number, a boolean, or else the string.

    A cell that `format_cell` would write differently stays a string, so distinct cells remain distinct.
    """
    if not isinstance(cell, str):
        return _normalise(cell)
    if cell in NULLS:
        return cell or None  # only the empty cell is None; a key may be named "nil"
    try:
        parsed = parse_value(cell)
        return parsed if format_cell(parsed) == cell else cell
    except ValueError:
        return cell


def parse_value(cell: Any, words: Mapping[str, bool] = _CANONICAL_BOOLEANS) -> Any:
    """Parse a value: None, a number, a boolean, JSON, or else the string.

    `words` is the spelling of booleans, from `detect_booleans`. Raises ValueError for an unsupported value.
    """
    if not isinstance(cell, str):
        return _normalise(cell)
    if cell in NULLS:
        return None
    if cell in words:
        return words[cell]
    if _INTEGER.fullmatch(cell):
        return int(cell)
    # A float is canonical if Python prints it in the same way. -0.0 equals 0.0, so it stays a string.
    if _FLOAT.fullmatch(cell) and repr(float(cell)) == cell != "-0.0":
        return float(cell)
    try:
        return _normalise(DECODER.decode(cell)) if cell[0] in '[{"' else cell
    except json.JSONDecodeError:
        return cell


def format_cell(value: Any) -> str:
    """Format a value so that `parse_value` restores it. Raises ValueError if a cell cannot hold it."""
    if value is None:
        return ""
    if isinstance(value, str):
        return (
            value
            if value == value.strip() and _is_safe_unquoted(value)
            else json.dumps(value, ensure_ascii=False)
        )
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"the number {value}")
    if isinstance(value, bool | int | float):
        # Adding 0 turns -0.0, which would be parsed as a string, into 0.0.
        return str(value).lower() if isinstance(value, bool) else repr(value + 0)
    if isinstance(value, tuple):
        return json.dumps(_to_json_list(value), ensure_ascii=False)
    kinds: dict[type, str] = {dict: "map", frozenset: "set", bytes: "byte string", Decimal: "exact decimal"}
    raise ValueError(with_article(kinds.get(type(value), type(value).__name__)))


def _is_safe_unquoted(text: str) -> bool:
    """Return whether a string can be written without quotes, under any spelling of booleans.

    Strings that a spreadsheet would execute as formulas are always quoted. So are those with a control
    character, which the quotes escape, since it would make the file look binary.
    """
    if text.startswith(("=", "+", "-", "@")) or re.search(r"[\x00-\x1f]", text):
        return False
    try:
        return bool(parse_value(text, ALL_BOOLEANS) == text)
    except ValueError:
        return False


def _to_json_list(value: Any) -> Any:
    if isinstance(value, tuple):
        return [_to_json_list(item) for item in value]
    if value is None or isinstance(value, str | bool | int):
        return value
    if isinstance(value, float) and math.isfinite(value):
        return value
    raise ValueError(f"a list with {with_article(type(value).__name__)}")


def _normalise(value: Any) -> Any:
    """Convert a typed cell, such as a Parquet list, into a history value. Unknown types become strings."""
    if value is None or isinstance(value, str | bool | int | float | bytes | Decimal):
        return value
    if isinstance(value, list | tuple):
        return tuple(_normalise(item) for item in value)
    if isinstance(value, dict):
        return {str(key): _normalise(item) for key, item in value.items()}
    return str(value)


def parse_time(cell: Any, unit: str | None) -> int | Decimal | None:
    """Parse a time into nanoseconds, keeping any fraction. Return None for an empty cell.

    Numbers are in `unit` (default: nanoseconds). ISO 8601 dates count from 1970, in UTC unless they have a
    time zone. Raises ValueError for anything else.
    """
    if _is_short_integer(cell) and (nanoseconds := int(cell) * UNITS[unit or "ns"]) < _TIME_LIMIT_NS:
        return nanoseconds
    if isinstance(cell, str):
        cell = cell.strip()
        if cell in _EMPTY:
            return None
        if not _LENIENT_INTEGER.fullmatch(cell) and not _DECIMAL.fullmatch(cell):
            return _parse_date(cell)
        cell = Decimal(cell)
    if cell is None:
        return None
    if isinstance(cell, datetime):
        return _to_epoch_ns(cell)
    if isinstance(cell, bool) or not isinstance(cell, int | float | Decimal) or cell != cell:
        raise ValueError(f"{str(cell)[:40]!r} is not a time")
    exact = Decimal(repr(cell) if isinstance(cell, float) else cell)
    # The limit is tested before the multiplication too, since a huge number could overflow a `Decimal`.
    if -_TIME_LIMIT_NS < exact < _TIME_LIMIT_NS:
        exact *= UNITS[unit or "ns"]
    if not -_TIME_LIMIT_NS < exact < _TIME_LIMIT_NS:
        raise ValueError(f"the time {str(cell)[:40]} is too large")
    # A time such as 0.30000000000000004 s has a fraction of a nanosecond only because it was a float, so it
    # is accepted. With more digits than a float has, the fraction is real, and a history would lose it.
    if exact % 1 and len(exact.normalize().as_tuple().digits) > _FLOAT_DIGITS:
        raise ValueError(_TOO_PRECISE.format(str(cell)))
    return exact


def _is_short_integer(cell: Any) -> bool:
    """Return whether a cell consists of at most 19 digits, as a Unix time in ns does.

    Most times do, so the callers test this first, and then need no regular expression.
    """
    return type(cell) is str and len(cell) < 20 and cell.isdigit() and cell.isascii()


def _parse_date(text: str) -> int:
    """Parse an ISO 8601 date into nanoseconds. `datetime` alone would truncate it to microseconds."""
    seconds, digits, zone = text, "", ""
    if match := _DATE_WITH_FRACTION.fullmatch(text):
        seconds, digits, zone = match["seconds"], match["digits"].rstrip("0"), match["zone"] or ""
    try:
        # `fromisoformat` would misread a fraction of a minute or an hour, so "" makes it raise instead
        date = datetime.fromisoformat("" if _POINT.search(seconds + zone) else seconds + zone)
        if digits:
            datetime.fromisoformat(f"{seconds}.1")  # raises after 24:00:00, which has no fraction
    except ValueError:
        fix = "write a number, or a date such as 2026-11-24T01:35:00Z"
        raise ValueError(f"{text[:40]!r} is not a time: {fix}") from None
    if len(digits) > _NANOSECOND_DIGITS:
        raise ValueError(_TOO_PRECISE.format(text))
    return _to_epoch_ns(date) + int(digits.ljust(_NANOSECOND_DIGITS, "0"))


def _to_epoch_ns(date: datetime) -> int:
    since = (date if date.tzinfo else date.replace(tzinfo=UTC)) - datetime(1970, 1, 1, tzinfo=UTC)
    return (since.days * 86_400 + since.seconds) * 1_000_000_000 + since.microseconds * 1_000


def is_fraction(cell: Any) -> bool:
    """Return whether a cell is a number with a point or an exponent.

    The table reader takes such times to be in seconds, unless it knows their unit.
    """
    if isinstance(cell, str):
        if cell.isdigit():
            return False
        text = cell.strip()
        return bool(_DECIMAL.fullmatch(text)) and not _LENIENT_INTEGER.fullmatch(text)
    return isinstance(cell, float) or (isinstance(cell, Decimal) and cell.as_tuple().exponent != 0)


def extract_zone(cell: Any) -> str | None:
    """Return the time zone of a date and time ("" if it has none), or None for any other cell."""
    match = _DATE_WITH_TIME.fullmatch(cell.strip()) if isinstance(cell, str) else None
    return match and (match["zone"] or "")


def count_decimals(cell: Any) -> int:
    if _is_short_integer(cell):
        return 0
    text = repr(cell) if isinstance(cell, float) else str(cell).strip()
    if match := _DATE_WITH_FRACTION.fullmatch(text):
        return len(match["digits"])
    return len(text.partition(".")[2]) if is_fraction(text) else 0


def count_integer_digits(cell: Any) -> int | None:
    """Count the digits of a time before its point. Return 0 for a date, and None for an empty cell."""
    if _is_short_integer(cell):
        return len(cell)
    if isinstance(cell, str):
        cell = cell.strip()
        if cell in _EMPTY:
            return None
        if not is_fraction(cell):
            return len(cell.lstrip("+-")) if _LENIENT_INTEGER.fullmatch(cell) else 0
        cell = Decimal(cell)
    if cell is None:
        return None
    is_number = isinstance(cell, int | float | Decimal) and math.isfinite(cell)
    return len(str(abs(int(cell)))) if is_number else 0


def is_error(cell: Any) -> bool:
    """Return whether a cell reports an error: it is not empty, false or 0."""
    if is_empty(cell):
        return False
    try:
        return bool(parse_value(cell, ALL_BOOLEANS))
    except ValueError:
        return True


def parse_status(cell: Any) -> Status | None:
    """Parse a cell of the outcome column; None if it is empty. Raises ValueError for an unknown word."""
    if is_empty(cell):
        return None
    word = normalise_cell(cell)
    if (status := lookup_status(word)) is None:
        option = format_option("outcomes", f"{word[:40]}=...")
        raise ValueError(
            f"{word[:40]!r} is not an outcome; use ok, fail or info, or a synonym such as success, "
            f"or give its meaning (ok, fail, unknown, absent, refused) with {option}"
        )
    return status


def parse_error(cell: Any) -> Status | None:
    return classify_error(normalise_cell(cell)) if is_error(cell) else None


def parse_outcome(cell: Any) -> int | None:
    """Return OK, FAIL (no effect) or INFO (indeterminate), or None for an empty cell. Raises ValueError.

    The meaning of a status such as "nothing found" depends on the operation's function. That is not known
    here, so such a status gives INFO.
    """
    status = parse_status(cell)
    return status and {Status.OK: OK, Status.FAILED: FAIL, Status.REFUSED: FAIL}.get(status, INFO)


def is_empty(cell: Any) -> bool:
    return cell is None or (isinstance(cell, str) and cell.strip() in _BLANK)


def is_rounded(cell: Any) -> bool:
    """Return whether a spreadsheet rounded the cell's number to six digits, as in 1.70963E+12."""
    return isinstance(cell, str) and bool(_ROUNDED.fullmatch(cell))
