"""Encode values as JSON or EDN, and decode them from JSON.

>>> value = {"seen": {1, 2}, "last": None}
>>> print(format_json(value))  # for the native format, which must restore the set
{"seen": {"$set": [1, 2]}, "last": null}
>>> print(format_plain_json(value))  # for other tools
{"seen":[1,2],"last":null}
>>> print(format_edn(value))
{:seen #{1 2}, :last nil}
"""

import json
import math
import re
from decimal import Decimal
from fractions import Fraction
from typing import Any, Final

from dscheck.histories.errors import HistoryError

_WORD: Final = re.compile(r"[A-Za-z*!_?<>=][\w*!?<>=.-]*")
"""A name that can be written as an EDN keyword."""


def to_json(value: Any) -> Any:
    """Convert a value for `json.dumps`, so that the native reader restores it exactly.

    JSON has no sets, bytes, non-finite floats, exact decimals, ratios, or maps with non-string keys. Each of
    these becomes an object with a single field whose name begins with `$`.
    """
    if isinstance(value, tuple | list):
        return [to_json(item) for item in value]
    if isinstance(value, frozenset | set):
        return {"$set": sorted((to_json(item) for item in value), key=repr)}
    if isinstance(value, dict):
        if all(isinstance(key, str) and not key.startswith("$") for key in value):
            return {key: to_json(entry) for key, entry in value.items()}
        return {"$map": [[to_json(key), to_json(entry)] for key, entry in value.items()]}
    if isinstance(value, bytes):
        return {"$bytes": value.hex()}
    if isinstance(value, float) and not math.isfinite(value):
        return {"$float": str(float(value))}  # nan, inf or -inf
    if isinstance(value, Decimal | Fraction):
        return {"$decimal" if isinstance(value, Decimal) else "$ratio": str(value)}
    return value


def from_json(value: Any) -> Any:
    if isinstance(value, list):
        return tuple(from_json(item) for item in value)
    if not isinstance(value, dict):
        return value
    match value:
        case {"$set": items}:
            return frozenset(from_json(item) for item in items)
        case {"$map": pairs}:
            return {from_json(key): from_json(entry) for key, entry in pairs}
        case {"$bytes": digits}:
            return bytes.fromhex(digits)
        case {"$float": name}:
            return float(name)
        case {"$decimal": digits}:
            return Decimal(digits)
        case {"$ratio": digits}:
            return Fraction(digits)
    return {key: from_json(entry) for key, entry in value.items()}


def parse_fraction(digits: str) -> float | Decimal:
    """Parse a number with a point or an exponent: as a float, or as a Decimal if a float would lose digits.

    Raises ValueError if it is outside the range of a float.
    """
    number = float(digits)
    if not math.isfinite(number):
        raise ValueError(f"{digits:.40} does not fit into a 64-bit float")
    return number if Decimal(repr(number)) == Decimal(digits) else Decimal(digits)


def format_json(value: Any) -> str:
    return json.dumps(to_json(value), ensure_ascii=False, allow_nan=False)


def format_plain_json(value: Any) -> str:
    """Format a value as JSON without `$` objects, for other tools.

    Raises HistoryError if that is impossible.
    """
    if isinstance(value, frozenset | set):
        return format_plain_json(sorted(value, key=repr))
    if isinstance(value, tuple | list):
        return f"[{','.join(map(format_plain_json, value))}]"
    if isinstance(value, dict) and all(isinstance(key, str) for key in value):
        pairs = (f"{format_json(key)}:{format_plain_json(entry)}" for key, entry in value.items())
        return "{" + ",".join(pairs) + "}"
    if isinstance(value, bytes | dict | Decimal | Fraction) or (
        isinstance(value, float) and not math.isfinite(value)
    ):
        raise HistoryError(f"JSON cannot represent {value!r}", fix="write jsonl or jepsen-edn")
    return format_json(value)


def format_edn(value: Any) -> str:
    if value is None or isinstance(value, bool):
        return {None: "nil", True: "true", False: "false"}[value]
    if isinstance(value, str):
        return _format_edn_string(value)
    if isinstance(value, int):
        return str(value) if abs(value) < 2**63 else f"{value}N"
    if isinstance(value, float):
        special = {"inf": "##Inf", "-inf": "##-Inf", "nan": "##NaN"}
        return special.get(str(value), repr(value))
    if isinstance(value, Decimal | Fraction):
        return f"{value}M" if isinstance(value, Decimal) else str(value)
    if isinstance(value, tuple | list):
        return f"[{' '.join(map(format_edn, value))}]"
    if isinstance(value, frozenset | set):
        return "#{" + " ".join(sorted(map(format_edn, value))) + "}"
    if isinstance(value, dict):
        pairs = (f"{_format_edn_key(key)} {format_edn(entry)}" for key, entry in value.items())
        return "{" + ", ".join(pairs) + "}"
    raise HistoryError(f"EDN cannot represent {value!r}", fix="write jsonl")


def format_edn_keyword(word: str) -> str:
    return f":{word}" if _WORD.fullmatch(word) else format_edn(word)


def _format_edn_key(key: Any) -> str:
    """Format a map key, as a keyword where possible, as Jepsen does."""
    return format_edn_keyword(key) if isinstance(key, str) else format_edn(key)


def _format_edn_string(text: str) -> str:
    for letter, escape in (("\\", "\\\\"), ('"', '\\"'), ("\n", "\\n"), ("\r", "\\r"), ("\t", "\\t")):
        text = text.replace(letter, escape)
    return f'"{text}"'
