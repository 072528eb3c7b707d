"""Splits and classifies SQLite's statements, and formats their parameters and rows for the report."""

import re
import reprlib
import sqlite3
from collections.abc import Iterator, Sequence
from datetime import date
from decimal import Decimal
from enum import Enum, auto
from functools import lru_cache
from typing import Any, Final

MAX_SHOWN_ROWS: Final = 10
_TOKEN: Final = re.compile(
    r"""(?P<comment> --[^\n]* | /\*.*?(?:\*/|\Z) )
      | '[^']*' | "[^"]*" | `[^`]*` | \[[^]]*]?
      | (?P<parameter> \?\d* | [:@$]\w+ )
      | \w[\w$]* | ;""",
    re.VERBOSE | re.DOTALL,
)
_CONNECTION_PRAGMAS: Final = re.compile(
    "ANALYSIS_LIMIT|AUTOMATIC_INDEX|CACHE_SIZE|CACHE_SPILL|CASE_SENSITIVE_LIKE|CELL_SIZE_CHECK|COMPILE_OPTIONS"
    "|DATABASE_LIST|(DEFER_)?FOREIGN_KEYS|ENCODING|(CHECKPOINT_)?FULLFSYNC|JOURNAL_SIZE_LIMIT|LOCKING_MODE"
    "|LEGACY_ALTER_TABLE|MMAP_SIZE|OPTIMIZE|PAGE_SIZE|AUTO_VACUUM|QUERY_ONLY|READ_UNCOMMITTED|SECURE_DELETE"
    "|RECURSIVE_TRIGGERS|SYNCHRONOUS|TEMP_STORE|THREADS|TRUSTED_SCHEMA|WAL_AUTOCHECKPOINT"
)
"""What programs run when they open or close a connection, and thus not if they get one from a pool."""


class Kind(Enum):
    ACCESS = auto()
    RETURNING = auto()
    """A write that returns rows."""
    BEGIN_EXCLUSIVE = auto()
    END = auto()
    """The statement may end a transaction."""
    LOCAL = auto()
    """The statement neither reads nor changes data, and keeps no lock."""
    JOURNAL_MODE = auto()
    BUSY_TIMEOUT = auto()
    WAL_CHECKPOINT = auto()


@lru_cache(maxsize=1_024)
def classify(sql: str) -> Kind:
    words = [token[0].upper() for token in _TOKEN.finditer(sql) if not token["comment"] and token[0] != ";"]
    match words:
        case ["PRAGMA", "MAIN", name, *_] | ["PRAGMA", name, *_]:
            if name in ("JOURNAL_MODE", "BUSY_TIMEOUT", "WAL_CHECKPOINT"):
                return Kind[name]
            return Kind.LOCAL if _CONNECTION_PRAGMAS.fullmatch(name) else Kind.ACCESS
        case ["BEGIN", "EXCLUSIVE", *_]:
            return Kind.BEGIN_EXCLUSIVE
        case ["BEGIN", "IMMEDIATE", *_]:
            return Kind.ACCESS
        case [] | ["BEGIN" | "SAVEPOINT", *_]:
            return Kind.LOCAL
        case ["SELECT", *rest] if "FROM" not in rest and "IN" not in rest:  # `x IN t` reads the table t
            return Kind.LOCAL
        case ["COMMIT" | "END" | "RELEASE" | "ROLLBACK", *_]:
            return Kind.END
    return Kind.RETURNING if "RETURNING" in words else Kind.ACCESS


def split_script(script: str) -> Iterator[str]:
    start = 0
    for token in _TOKEN.finditer(script):
        if token[0] == ";" and sqlite3.complete_statement(script[start : token.end()]):
            yield script[start : token.start()]
            start = token.end()
    yield script[start:]


def format_statement(sql: str, parameters: Any) -> str:
    """Return the statement without comments, and with its parameters inline.

    >>> format_statement("SELECT '?', ?2, ? -- why?", [1, "a", None])
    "SELECT '?', 'a', NULL"
    """
    numbers: dict[str, int] = {}
    highest = 0

    def replace(token: re.Match[str]) -> str:
        nonlocal highest
        if not (name := token["parameter"]):
            return " " if token["comment"] else token[0]
        if name.startswith("?"):
            number = int(name[1:] or highest + 1)
        else:
            number = numbers.setdefault(name, highest + 1)
        highest = max(highest, number)
        try:
            return _format_value(parameters[name[1:] if isinstance(parameters, dict) else number - 1])
        except LookupError, TypeError:  # SQLite will report it
            return name

    return _TOKEN.sub(replace, sql).strip()


def format_count(count: int) -> str:
    """Format a cursor's `rowcount`, which is negative if the statement has none."""
    if count < 0:
        return ""
    return "1 row" if count == 1 else f"{count} rows"


def format_rows(rows: Sequence[object]) -> str:
    texts = [_format_row(row) for row in rows[:MAX_SHOWN_ROWS]]
    if len(rows) > MAX_SHOWN_ROWS:
        texts.append("...")
    return ", ".join(texts) or "no rows"


def _format_row(row: object) -> str:
    if isinstance(row, dict):
        row = tuple(row.values())
    if not isinstance(row, tuple | list | sqlite3.Row):  # a `row_factory` may return anything
        return _format_value(row)
    text = ", ".join(map(_format_value, row))
    return text if len(row) == 1 else f"({text})"


def _format_value(value: object) -> str:
    if value is None:
        return "NULL"
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, str | date | Decimal):
        return "'" + str(value).replace("'", "''") + "'"
    if isinstance(value, bytes | bytearray | memoryview):
        return f"x'{value.hex()}'"
    return reprlib.repr(value)
