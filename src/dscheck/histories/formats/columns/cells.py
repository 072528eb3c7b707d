"""Single cells of tables: names, values, times, outcomes.

A cell is a number only in the one way in which that number is written: 7, but not 007 or +7; 0.5, but not
.5 or 0.50.  Otherwise two keys or values that a system tells apart would become one.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Iterable, Mapping
from datetime import UTC, datetime
from decimal import Decimal
from typing import Any, Final

from dscheck.histories.formats.columns.statuses import Status, error_meaning, known_status, word_of
from dscheck.histories.formats.encoding import fraction
from dscheck.histories.history import FAIL, INFO, OK

_NOTHING: Final = ("", "nil", "null", "None", "NULL")
OTHER_NOTHINGS: Final = {
    "<nil>",
    "(nil)",
    "\\N",
    "undefined",
    "none",
    "Null",
    "Nil",
    "NIL",
    "<null>",
    "(null)",
}
"""What Go, redis-cli, dumps of databases and others print for nothing; a value may look so, too."""
NOT_AVAILABLE: Final = {"NaN", "nan", "<NA>", "NA"}
"""The same of pandas and R."""
_EMPTY: Final = {*_NOTHING, *OTHER_NOTHINGS}
"""All that is nothing where no value can be."""
_BLANK: Final = _EMPTY | NOT_AVAILABLE
_TRUTHS: Final = (("true", "false"), ("True", "False"), ("TRUE", "FALSE"))
_CANONICAL: Final[Mapping[str, bool]] = {"true": True, "false": False}
"""The truth values of names, and of values unless a table spells them otherwise."""
_EVERY_TRUTH: Final = {word: word.lower() == "true" for words in _TRUTHS for word in words}
_INTEGER: Final = re.compile(r"-?[1-9][0-9]{0,999}|0")
_FLOAT: Final = re.compile(r"-?[0-9]+(\.[0-9]+)?(e[+-]?[0-9]+)?")
_WHOLE: Final = re.compile(r"[+-]?[0-9]{1,1000}")
_DECIMAL: Final = re.compile(r"[+-]?([0-9]+\.[0-9]*|\.?[0-9]+)([eE][+-]?[0-9]{1,4})?")
_ROUNDED: Final = re.compile(r"\s*[1-9](\.[0-9]{1,5})?E\+1[0-9]\s*")
_WITH_FRACTION: Final = re.compile(
    r"(?P<seconds>[^.,]+[^0-9+-][0-9]{2}(:?)[0-9]{2}\2[0-9]{2})[.,](?P<digits>[0-9]+)(?P<zone>Z|[+-][0-9:]+)?"
)
"""A date with a fraction of a second."""
_CLOCK: Final = re.compile(
    r"[0-9]{4}-?[0-9]{2}-?[0-9]{2}[T ][0-9:.,]+(?P<zone>Z|[+-][0-9:]+)?", re.IGNORECASE
)
"""A date with a time of day."""
_TOO_FINE: Final = "{:.60} is finer than nanoseconds, which are the finest that a history has"
_DIGITS_OF_A_FLOAT: Final = 17
_POINT: Final = re.compile("[.,]")
_FINEST: Final = 9
"""Digits of a second that nanoseconds have."""
_DIGITS: Final = 4000
UNITS: Final = {"ns": 1, "us": 1_000, "ms": 1_000_000, "s": 1_000_000_000}
_MOST: Final = 2**62


class _Unsaid(str):
    """A cell that is not there, which is less than an empty one."""

    __slots__ = ()


UNSAID: Final = _Unsaid()
"""What a row lacks that others have, where that can be told from nothing."""


def truths(columns: Iterable[Iterable[Any]]) -> Mapping[str, bool]:
    """How a table writes truth values: as true and false, or as some languages print them.

    Raises ValueError for a table with two spellings: nobody knows whether `true` and `True` are one value.
    """
    found = {cell for column in columns for cell in column if isinstance(cell, str) and cell in _EVERY_TRUTH}
    used = [words for words in _TRUTHS if found.intersection(words)]
    if len(used) > 1:
        several = ", ".join(sorted(found))
        raise ValueError(f"truth values in several spellings ({several}): write true and false")
    return {word: word.lower() == "true" for word in used[0]} if used else _CANONICAL


def name_of(cell: Any) -> Any:
    """The key, process or transaction in a cell: nothing, a number, a truth value, or else the text.

    What is written in another way than `text_of` writes it is a text: different cells are different names.
    """
    if not isinstance(cell, str):
        return _plain(cell)
    if cell in _NOTHING:
        return cell or None
    try:
        read = value(cell)
        return read if text_of(read) == cell else cell
    except ValueError:
        return cell


def value(cell: Any, words: Mapping[str, bool] = _CANONICAL) -> Any:
    """The value in a cell: nothing, a number, a truth value, JSON, or else the text.

    `words` are the truth values, as `truths` found them.  Raises ValueError for what no history can hold.
    """
    if not isinstance(cell, str):
        return _plain(cell)
    if cell in _NOTHING:
        return None
    if cell in words:
        return words[cell]
    if _INTEGER.fullmatch(cell):
        return int(cell)
    if _FLOAT.fullmatch(cell) and repr(float(cell)) == cell != "-0.0":
        return float(cell)
    return _json(cell) if cell[0] in '[{"' else cell


def _json(cell: str) -> Any:
    """A list, map or text in JSON; what only begins like one is the text in the cell."""
    try:
        return _plain(DECODER.decode(cell))
    except json.JSONDecodeError:
        return cell


def text_of(held: Any) -> str:
    """A cell that `value` reads as this again.  Raises ValueError for what a cell cannot hold."""
    if held is None:
        return ""
    if isinstance(held, str):
        return held if held == held.strip() and _is_plain(held) else json.dumps(held, ensure_ascii=False)
    if isinstance(held, float) and not math.isfinite(held):
        raise ValueError(f"the number {held}")
    if isinstance(held, bool | int | float):
        return str(held).lower() if isinstance(held, bool) else repr(held + 0)
    if isinstance(held, tuple):
        return json.dumps(_listed(held), ensure_ascii=False)
    kinds: dict[type, str] = {dict: "map", frozenset: "set", bytes: "byte string", Decimal: "exact decimal"}
    raise ValueError(f"a {kinds.get(type(held), type(held).__name__)}")


def _is_plain(text: str) -> bool:
    """Whether a text needs no quotes, however the table that it is written to spells its truth values.

    Without them, a spreadsheet would take some texts for formulas, and run what a history says.
    """
    if text.startswith(("=", "+", "-", "@")):
        return False
    try:
        return bool(value(text, _EVERY_TRUTH) == text)
    except ValueError:
        return False


def _listed(held: Any) -> Any:
    """As JSON has it."""
    if isinstance(held, tuple):
        return [_listed(item) for item in held]
    if held is None or isinstance(held, str | bool | int):
        return held
    if isinstance(held, float) and math.isfinite(held):
        return held
    raise ValueError(f"a list with a {type(held).__name__}")


def _refuse(name: str) -> None:
    raise ValueError(f"no history can hold the number {name}")


def _map(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    found = dict(pairs)
    if len(found) < len(pairs):
        raise ValueError("a map with one key twice")
    return found


def _integer(digits: str) -> int:
    if len(digits) > _DIGITS:
        raise ValueError(f"an integer of {len(digits):,} digits; {_DIGITS:,} are the most")
    return int(digits)


DECODER: Final = json.JSONDecoder(
    parse_constant=_refuse, parse_float=fraction, parse_int=_integer, object_pairs_hook=_map
)
"""Reads JSON strictly: numbers stay what they are, and no name comes twice.  Raises ValueError."""


def _plain(held: Any) -> Any:
    """Values as histories have them; lists of Parquet and numpy's numbers among them."""
    if held is None or isinstance(held, str | bool | int | float | bytes | Decimal):
        return held
    if isinstance(held, list | tuple):
        return tuple(_plain(item) for item in held)
    if isinstance(held, dict):
        return {str(key): _plain(item) for key, item in held.items()}
    return str(held)


def moment(cell: Any, unit: str | None) -> int | Decimal | None:
    """A time in nanoseconds, with what there is below them; None for an empty cell.

    Numbers are in the unit, nanoseconds by default; dates and times as in ISO 8601 count from 1970, in UTC
    unless they say otherwise.  Raises ValueError.
    """
    if _is_short_integer(cell) and (whole := int(cell) * UNITS[unit or "ns"]) < _MOST:
        return whole
    if isinstance(cell, str):
        cell = cell.strip()
        if cell in _EMPTY:
            return None
        if not _WHOLE.fullmatch(cell) and not _DECIMAL.fullmatch(cell):
            return _of_date(cell)
        cell = Decimal(cell)
    if cell is None:
        return None
    if isinstance(cell, datetime):
        return _since_1970(cell)
    if isinstance(cell, bool) or not isinstance(cell, int | float | Decimal) or cell != cell:
        raise ValueError(f"{str(cell)[:40]!r} is no time")
    exact = Decimal(repr(cell) if isinstance(cell, float) else cell)
    if -_MOST < exact < _MOST:  # a million digits would overflow
        exact *= UNITS[unit or "ns"]
    if not -_MOST < exact < _MOST:
        raise ValueError(f"the time {str(cell)[:40]} is too large")
    if exact % 1 and len(exact.normalize().as_tuple().digits) > _DIGITS_OF_A_FLOAT:
        raise ValueError(_TOO_FINE.format(str(cell)))
    return exact


def _is_short_integer(cell: Any) -> bool:
    """Whether a cell has up to 19 digits and nothing else, as most times do."""
    return type(cell) is str and len(cell) < 20 and cell.isdigit() and cell.isascii()


def _of_date(text: str) -> int:
    """Nanoseconds of a date as in ISO 8601.  Python's own dates would cut them to microseconds."""
    seconds, digits, zone = text, "", ""
    if found := _WITH_FRACTION.fullmatch(text):
        seconds, digits, zone = found["seconds"], found["digits"].rstrip("0"), found["zone"] or ""
    try:
        moment = datetime.fromisoformat("" if _POINT.search(seconds + zone) else seconds + zone)
    except ValueError:
        what = "write a number, or a date such as 2026-11-24T01:35:00Z"
        raise ValueError(f"{text[:40]!r} is no time: {what}") from None
    if len(digits) > _FINEST:
        raise ValueError(_TOO_FINE.format(text))
    return _since_1970(moment) + int(digits.ljust(_FINEST, "0"))


def _since_1970(moment: datetime) -> int:
    since = (moment if moment.tzinfo else moment.replace(tzinfo=UTC)) - datetime(1970, 1, 1, tzinfo=UTC)
    return (since.days * 86_400 + since.seconds) * 1_000_000_000 + since.microseconds * 1_000


def is_fraction(cell: Any) -> bool:
    """Whether a cell is a number with a point or an exponent: a time in seconds, if no unit is told."""
    if isinstance(cell, str):
        if cell.isdigit():
            return False
        text = cell.strip()
        return bool(_DECIMAL.fullmatch(text)) and not _WHOLE.fullmatch(text)
    return isinstance(cell, float) or (isinstance(cell, Decimal) and cell.as_tuple().exponent != 0)


def zone(cell: Any) -> str | None:
    """The time zone of a date with a time of day, empty if it has none; None for all else."""
    found = _CLOCK.fullmatch(cell.strip()) if isinstance(cell, str) else None
    return found and (found["zone"] or "")


def decimals(cell: Any) -> int:
    """How many digits a time has behind its second, or behind its point."""
    if _is_short_integer(cell):
        return 0
    text = repr(cell) if isinstance(cell, float) else str(cell).strip()
    if found := _WITH_FRACTION.fullmatch(text):
        return len(found["digits"])
    return len(text.partition(".")[2]) if is_fraction(text) else 0


def whole_digits(cell: Any) -> int | None:
    """How many digits a time has before its point; 0 for a date, None for an empty cell."""
    if _is_short_integer(cell):
        return len(cell)
    if isinstance(cell, str):
        cell = cell.strip()
        if cell in _EMPTY:
            return None
        if not is_fraction(cell):
            return len(cell.lstrip("+-")) if _WHOLE.fullmatch(cell) else 0
        cell = Decimal(cell)
    if cell is None:
        return None
    is_number = isinstance(cell, int | float | Decimal) and math.isfinite(cell)
    return len(str(abs(int(cell)))) if is_number else 0


def is_error(cell: Any) -> bool:
    """Whether a cell names an error: it has neither nothing in it, nor false, nor 0."""
    if is_empty(cell):
        return False
    try:
        return bool(value(cell, _EVERY_TRUTH))
    except ValueError:
        return True


def status(cell: Any) -> Status | None:
    """Return the meaning of a cell of the outcome column, None if it is empty.  Raises ValueError."""
    if is_empty(cell):
        return None
    word = word_of(cell)
    if (found := known_status(word)) is None:
        raise ValueError(
            f"{word[:40]!r} is no outcome; those are ok, fail and info, and words such as success"
        )
    return found


def error_status(cell: Any) -> Status | None:
    """Return the meaning of a cell of an error column, None if there was no error."""
    return error_meaning(word_of(cell)) if is_error(cell) else None


def outcome(cell: Any) -> int | None:
    """OK, FAIL or INFO, whatever the function was; None for an empty cell.  Raises ValueError."""
    found = status(cell)
    return found and {Status.OK: OK, Status.FAILED: FAIL}.get(found, INFO)


def is_empty(cell: Any) -> bool:
    """Whether a cell has nothing in it, or a word for nothing."""
    return cell is None or (isinstance(cell, str) and cell.strip() in _BLANK)


def is_rounded(cell: Any) -> bool:
    """Whether a cell is a large number that a spreadsheet has cut to six digits, such as 1.70963E+12."""
    return isinstance(cell, str) and bool(_ROUNDED.fullmatch(cell))


__all__ = [
    "DECODER",
    "NOT_AVAILABLE",
    "OTHER_NOTHINGS",
    "UNITS",
    "UNSAID",
    "decimals",
    "error_status",
    "is_empty",
    "is_error",
    "is_fraction",
    "is_rounded",
    "moment",
    "name_of",
    "outcome",
    "status",
    "text_of",
    "truths",
    "value",
    "whole_digits",
    "zone",
]
