"""The options of every command that reads a history or a log."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from dscheck.cli.help_sections import option, stack
from dscheck.cli.options import parse_size


def text_options(section: str) -> Callable[[Any], Any]:
    """Return a decorator that adds the options for decompressing a file and splitting it into lines."""
    size_help = "Maximum decompressed size of a file.  [default: the larger of 1G and 100 times its size]"
    return stack(
        option(section, "--truncated", is_flag=True, default=None, help="Ignore an incomplete last line."),
        option(section, "--ignore-lines", metavar="REGEX", help="Skip lines that contain a match of REGEX."),
        option(section, "--encoding", metavar="NAME", help="Text encoding.  [default: detected]"),
        option(
            section, "--max-line", type=parse_size, metavar="B", help="Maximum line length.  [default: 1G]"
        ),
        option(section, "--max-size", type=parse_size, metavar="B", help=size_help),
    )
