"""The syntax of single lines of a text table: separators, comments and horizontal rules."""

import csv
import re
from typing import Final

Row = tuple[int, list[str]]
"""A line number and the cells of that line."""
BARS: Final = "|│"
DECLARATION: Final = re.compile(r'"?sep=(.)"?[,;\t]*\s*', re.IGNORECASE)
"""Excel's line that names the separator."""
COMMENT: Final = re.compile(r"\A\s*(#|//|--)(\s|$)")
RULE: Final = re.compile(r"[\s|:+]*+[-=─-╿]{1,3}+[-=─-╿\s|:+]*+")
"""A horizontal line, such as `---+---`."""
_UNESCAPED_BAR: Final = re.compile(r"(?<!\\)\|")


def is_decoration(line: str) -> bool:
    return bool(DECLARATION.fullmatch(line) or RULE.fullmatch(line))


def has_spaces(line: str, separator: str) -> bool:
    """Return whether a space follows each separator, and so is no part of the cells."""
    return all(part.startswith(" ") for part in line.split(separator)[1:])


def split_header(line: str, separator: str) -> list[str]:
    if separator in BARS:
        return split_bar_line(line, separator, has_border=line.lstrip().startswith(separator))
    try:
        return next(csv.reader([line], delimiter=separator, skipinitialspace=has_spaces(line, separator)), [])
    except csv.Error, ValueError:
        return []


def split_bar_line(line: str, bar: str, *, has_border: bool) -> list[str]:
    """Split a line at bars. Padding is no part of a cell, and Markdown escapes a bar with a backslash."""
    if has_border:
        line = line.strip().removeprefix(bar).removesuffix(bar)
    if "\\|" in line and bar == "|":
        return [cell.strip().replace("\\|", "|") for cell in _UNESCAPED_BAR.split(line)]
    return [cell.strip() for cell in line.split(bar)]
