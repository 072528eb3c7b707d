"""Inspects the text of SQL statements: translates placeholders, and detects commits and changes of schema.

Workloads write `?` for a value, but the drivers of PostgreSQL and MariaDB expect `%s`, and `%%` for a per
cent sign. A question mark in a string or comment is no placeholder:

>>> to_format_style("SELECT 'why?' WHERE id % 2 = ?", POSTGRES_QUOTED)
"SELECT 'why?' WHERE id %% 2 = %s"

On a user's server a run must stay in its own schema, so `refuse_schema_change` rejects `USE other` and `SET
search_path`.
"""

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
"""The parts of a PostgreSQL statement that are not code. Each may also be ended by the end of the text.

In order: `E'a string with escapes'`, `'a string'`, `"a name"`, `-- a comment`, `/* a comment */`, and `$tag$
a string $tag$`.
"""
MARIADB_QUOTED: Final = re.compile(
    r"""'(?:[^'\\]|\\.)*+'?|"(?:[^"\\]|\\.)*+"?|`[^`]*+`?|(?:--(?=\s)|#)[^\n]*+|/\*.*?(?:\*/|\Z)""",
    re.DOTALL,
)
"""Strings, quoted names and comments in MariaDB, where a backslash escapes a quote."""
TRANSACTION_END: Final = re.compile(
    r"(COMMIT|END|ABORT|PREPARE\s+TRANSACTION|ROLLBACK(?!(\s+\w+)?\s+TO\b))\b", re.IGNORECASE
)
"""The only statements that can commit an open transaction, or end it, in PostgreSQL, SQLite and DuckDB."""
NOT_PLAIN: Final = re.compile(
    r"^(?![(\s]*(SELECT|INSERT|UPDATE|DELETE|REPLACE|MERGE|WITH|VALUES|SHOW|SAVEPOINT|RELEASE"
    r"|ROLLBACK(\s+\w+)?\s+TO)\b)",
    re.IGNORECASE,
)
"""All statements except those that never commit. Elsewhere, DDL or a procedure may commit too."""
_UNCLEAR_COMMENT: Final = re.compile(r"/\*(M?!|.*/\*)", re.DOTALL)
"""MariaDB executes `/*! code */`. In PostgreSQL comments nest, so the first `*/` may not be the end."""


@lru_cache(maxsize=256)
def may_contain(text: str, pattern: re.Pattern[str], quoted: re.Pattern[str]) -> bool:
    """Return whether one of the statements in `text` may begin with `pattern`.

    >>> may_contain("SELECT 1; /* done */ COMMIT", TRANSACTION_END, POSTGRES_QUOTED)
    True
    >>> may_contain("SELECT '; COMMIT'", TRANSACTION_END, POSTGRES_QUOTED)
    False
    """
    if any(_UNCLEAR_COMMENT.match(match[0]) for match in quoted.finditer(text)):
        return True
    statements = [part.strip() for part in quoted.sub(" ", text).split(";")]
    return any(pattern.match(statement) for statement in statements if statement)


@lru_cache(maxsize=256)
def to_format_style(statement: str, quoted: re.Pattern[str]) -> str:
    """Replace each `?` outside quotes and comments by `%s`, and escape per cent signs.

    `quoted` is one of the two patterns above. A statement that is already in the driver's style keeps its
    meaning: `%%` stays as it is, and so does `%s` if the statement has no placeholder `?`.

        a % 2 = ?      becomes   a %% 2 = %s
        a %% 2 = %s    stays as it is
    """
    edges = [0, *(edge for match in quoted.finditer(statement) for edge in match.span()), len(statement)]
    parts = [statement[start:end] for start, end in pairwise(edges)]  # code and quoted text alternate
    has_placeholders = any("?" in code for code in parts[::2])
    # The pattern of what becomes `%%`. It matches an existing `%%` as a whole, which is thus not doubled.
    # Without a `?`, it skips `%s`, `%b` and `%t`, which are then the driver's own placeholders.
    per_cent_signs = "%%?" if has_placeholders else r"%%|%(?![sbt]\b)"
    parts[::2] = [re.sub(per_cent_signs, "%%", code).replace("?", "%s") for code in parts[::2]]
    # The driver does not parse SQL, so it needs the escapes in strings and comments too.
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
    # Blank out strings and comments, except for the quoted name of the setting itself.
    code = quoted.sub(lambda text: text[0] if text[0].lower() in _QUOTED_SEARCH_PATH else " ", statement)
    if match := _SCHEMA_CHANGE.search(code):
        raise DscheckError(
            f"the workload runs `{match[0].lstrip(';').strip()} ...`, after which unqualified names would "
            "refer to your own tables: remove it, and qualify the names of your own tables with their schema"
        )
