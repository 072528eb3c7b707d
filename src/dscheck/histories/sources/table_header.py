"""Find the line of a text table that names its columns. Titles and comments may precede it.

The header is recognised by the column roles of its names: `client` names the process, `op` the function, and
so on.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from itertools import islice
from typing import Final, NamedTuple

from dscheck.histories.column_roles import ROLES, is_history
from dscheck.histories.sources.table_lines import BARS, COMMENT, DECLARATION, split_header

MAX_TITLE_LINES: Final = 1000
_MAX_HEADER_LENGTH: Final = 1 << 16
_SEPARATORS: Final = ",;\t" + BARS
_FUNCTION_HEADER: Final = re.compile(
    rf"(?<![a-z])({'|'.join(ROLES['function'] + ROLES['micro'] + ROLES['event'])})", re.IGNORECASE
)
"""Finds a name for one of the three roles of which a history needs at least one.

Without `user_roles`, a line that lacks such a name is no header. This is much faster than assigning roles.
"""


class Header(NamedTuple):
    offset: int
    """The number of lines before it."""
    separator: str
    names: list[str]
    is_certain: bool
    """Whether the names are those of a history. If not, it is merely the first line with several cells."""


def find_header(lines: Iterable[str], user_roles: Mapping[str, str]) -> Header | None:
    """Return the first line that names a history's columns, or else the first one with several cells.

    >>> find_header(["Results, run 7", "client;op;value", "ann;put;1"], {})
    Header(offset=1, separator=';', names=['client', 'op', 'value'], is_certain=True)
    """
    # The best candidate so far. It is returned if the loop finds no certain header with rows below it. Once
    # there is a candidate, lines that cannot be a better one are skipped cheaply.
    fallback: Header | None = None
    declared_separator = None
    start = list(islice(lines, MAX_TITLE_LINES))
    for index, line in enumerate(start):
        if fallback and ("{" in line or "\t:" in line):  # a JSON or EDN object, or a line of Jepsen's log
            continue
        if declaration := DECLARATION.fullmatch(line):
            declared_separator = declaration[1]
            continue
        if len(line) >= _MAX_HEADER_LENGTH:
            continue
        if fallback and not user_roles and not _FUNCTION_HEADER.search(line):
            continue
        separator = declared_separator or max(_SEPARATORS, key=line.count)
        names = split_header(line, separator)
        is_comment = bool(COMMENT.match(line))
        # A line with `":` is JSON, whose field names could pass for a header.
        if '":' not in line and is_header(names, user_roles):
            if is_comment:  # NumPy comments its header
                names[0] = names[0].lstrip("#/- ")
            header = Header(index, separator, names, is_certain=True)
            has_rows = any(separator in row for row in start[index + 1 : index + 4])
            if has_rows and not is_comment:
                return header
            # This line is a comment or has no rows below it, so a better header may come later. It becomes
            # the candidate, except that a comment does not replace a certain header.
            if not (is_comment and fallback and fallback.is_certain):
                fallback = header
        elif not fallback and sum(map(bool, names)) > 1 and not is_comment:
            fallback = Header(index, separator, names, is_certain=False)
    return fallback


def is_header(names: Sequence[str], user_roles: Mapping[str, str]) -> bool:
    """Return whether these names are enough for a history, or include all that the user has named."""
    stripped = [name.strip() for name in names]
    named = set(user_roles.values()) - {""}
    if len(named) > 1 and named <= set(stripped):
        return True
    usable = {role: name for role, name in user_roles.items() if stripped.count(name) == 1}
    return len(names) > 1 and is_history(stripped, usable)


def take_first_line(lines: Sequence[str]) -> Header:
    first = next((index for index, line in enumerate(lines) if line.strip()), 0)
    return Header(first, ",", split_header("".join(lines[first : first + 1]), ","), is_certain=False)
