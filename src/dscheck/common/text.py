"""Lines of terminal output, their wrapping, and the escaping of untrusted text in them.

Reports are lists of `Line`, and the console wraps each to its width. A row of a table continues under its
second column, and a command is not broken, so that it can be copied:

>>> for part in Line("note", "next  to look deeper, run dscheck explore raft --walks").wrap(30):
...     print(f"|{part}")
|next  to look deeper, run
|      dscheck explore raft --walks
"""

import re
from collections.abc import Iterable
from textwrap import wrap
from typing import Final, NamedTuple

from dscheck.common.redaction import mask

_FIRST_COLUMN: Final = re.compile(r" *\S+(?: \S+)*(?<![.:;?!])  +(?=\S)")
"""Matches the first column of a table row, and the gap of two or more spaces after it. A gap after
punctuation is taken to separate sentences instead."""
_COMMAND_START: Final = (
    r"(?:pip install|dscheck (?:conform|convert|crash|explore|follow|graph|matrix|models|mutate|new|prove"
    r"|record|replay|resume|simulate|stats|step|sweep|verify))\b"
)
_UNBREAKABLE: Final = re.compile(
    rf" *(?:`{_COMMAND_START}[^`]*`\S*"  # a command in backticks
    rf"|\(?{_COMMAND_START}(?:'[^']*'|.)*?(?:[,;](?= )|$)"  # a command, up to the end of its clause
    r"|'[^' ]*/[^']*'\S*"  # a quoted path
    r"|--[a-z-]+ [A-Z0-9]\S*"  # an option with its value
    r"|\S+)"
)
"""Matches a word, or words that must stay on one line to be copied, with the spaces in front."""


def remove_colours(text: str) -> str:
    return re.sub(r"\x1b\[[0-9;]*m", "", text)


def escape_unprintable(text: str) -> str:
    r"""Replace unprintable characters with escapes such as `\x1b`, `\n` and `\u202e`.

    Names and values come from other people's histories, traces and models. Unescaped, they could clear the
    terminal, reverse the text direction, or add a line to a verdict.
    """
    if text.isprintable():
        return text
    return "".join(c if c.isprintable() else c.encode("unicode_escape").decode("ascii") for c in text)


def escape_lines(text: str) -> str:
    """Escape unprintable characters, but keep line breaks."""
    return "\n".join(map(escape_unprintable, text.split("\n")))


def wrap_words(text: str, width: int, indent: str = "") -> list[str]:
    """Wrap a text to `width`, with `indent` before continuation lines.

    Lines break between words; only a word longer than a line is split.

    >>> wrap_words("the lease has expired", width=12, indent="  ")
    ['the lease', '  has', '  expired']
    """
    return wrap(
        mask(text),  # a secret that is split could not be found later
        width,
        subsequent_indent=indent,
        expand_tabs=False,
        replace_whitespace=False,
        break_on_hyphens=False,
    )


class _Line(NamedTuple):
    """The fields of `Line`. A NamedTuple cannot define `__new__` itself."""

    role: str
    text: str


class Line(_Line):
    """A single line of output.

    Its `role` is its text style, which selects the colour: heading, step, change, sent, gone, note, warning,
    good, bad or plain.
    """

    _hanging_indent: int | None = None

    def __new__(cls, role: str, text: str, hanging_indent: int | None = None) -> Line:
        """Create a line, escaping line breaks and terminal control characters.

        `hanging_indent` is the column at which it continues if it is wrapped. The default is the start of
        its second column, if it has one.
        """
        line = super().__new__(cls, role, escape_unprintable(text))
        line._hanging_indent = hanging_indent
        return line

    def wrap(self, width: int) -> list[str]:
        """Break the text between words. A path or command that exceeds `width` stays whole."""
        if len(self.text) <= width:
            return [self.text]
        indent = " " * self._choose_indent(limit=width // 2)
        parts = [""]
        for word in _UNBREAKABLE.findall(self.text.rstrip()):
            # Start a new line only if the current one is longer than the indent; otherwise no room is gained.
            if len(parts[-1]) + len(word) > width and len(parts[-1]) > len(indent):
                parts.append(indent + word.lstrip())
            else:
                parts[-1] += word
        return parts

    def _choose_indent(self, limit: int) -> int:
        """Return the indent of continuation lines, which is at most `limit`."""
        if self._hanging_indent is not None and self._hanging_indent <= limit:
            return self._hanging_indent
        if first_column := _FIRST_COLUMN.match(self.text[: limit + 1]):
            return first_column.end()
        own_indent = len(self.text) - len(self.text.lstrip())
        return min(own_indent + 4, limit)


def join_lines(lines: Iterable[Line]) -> str:
    return mask("\n".join(line.text for line in lines))
