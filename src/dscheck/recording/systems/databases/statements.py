"""Inspect the text of SQL statements: translate placeholders, and detect a change of the current schema."""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import pairwise
from typing import Final

from dscheck.common.errors import DscheckError

POSTGRES_QUOTED: Final = re.compile(
    r"""\b[eE]'(?:[^'\\]|\\.|'')*+'?|'[^']*+'?|"[^"]*+"?|--[^\n]*+|/\*.*?(?:\*/|\Z)"""
    r"|(?<![\w$])(\$(?:[^\W\d]\w*+)?\$).*?(?:\1|\Z)",
    re.DOTALL,
)
"""Strings, quoted names and comments."""
MARIADB_QUOTED: Final = re.compile(
    r"""'(?:[^'\\]|\\.)*+'?|"(?:[^"\\]|\\.)*+"?|`[^`]*+`?|(?:--(?=\s)|#)[^\n]*+|/\*.*?(?:\*/|\Z)""",
    re.DOTALL,
)
"""Strings, quoted names and comments in MariaDB, where a backslash escapes a quote."""


@lru_cache(maxsize=256)
def to_format_style(statement: str, quoted: re.Pattern[str]) -> str:
    """Replace each `?` outside quotes and comments by `%s`, and escape per cent signs.

    The driver's own style keeps working: `%%` is one per cent sign, and without any `?`, `%s` is a value.
    """
    edges = [0, *(edge for match in quoted.finditer(statement) for edge in match.span()), len(statement)]
    parts = [statement[start:end] for start, end in pairwise(edges)]  # code and quoted text alternate
    has_placeholders = any("?" in code for code in parts[::2])
    in_code = "%%?" if has_placeholders else r"%%|%(?![sbt]\b)"
    parts[::2] = [re.sub(in_code, "%%", code).replace("?", "%s") for code in parts[::2]]
    parts[1::2] = [re.sub("%%?", "%%", text) for text in parts[1::2]]
    return "".join(parts)


_SCHEMA_CHANGE: Final = re.compile(
    r"(?:\A|;)\s*+(?:USE\b|SET\s++(?:(?:LOCAL|SESSION)\s++)?(?:\"?search_path|SCHEMA)\b)"
    r"|\bset_config\s*+\(\s*+'search_path'",
    re.IGNORECASE,
)
_QUOTED_SEARCH_PATH: Final = ("'search_path'", '"search_path"')


@lru_cache(maxsize=256)
def refuse_schema_change(statement: str, quoted: re.Pattern[str]) -> None:
    """Raise DscheckError if the statement sets the schema; `quoted` matches strings and comments."""
    code = quoted.sub(lambda text: text[0] if text[0].lower() in _QUOTED_SEARCH_PATH else " ", statement)
    if match := _SCHEMA_CHANGE.search(code):
        raise DscheckError(
            f"the workload runs `{match[0].lstrip(';').strip()} ...`, after which unqualified names would "
            "refer to your own tables: remove it, and qualify the names of your own tables with their schema"
        )
