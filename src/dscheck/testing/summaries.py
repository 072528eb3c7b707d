"""The accounts of checks that passed inside a test function, on their way to the user."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from dscheck.common.text import escape_lines

_collectors: list[list[str]] = []


def report_summary(text: str) -> None:
    """Hand a text to the pytest plugin during a test; otherwise print it to standard error."""
    if _collectors:
        _collectors[-1].append(escape_lines(text))
    else:
        print(escape_lines(text), file=sys.stderr)


@contextmanager
def collect_summaries() -> Iterator[list[str]]:
    """Yield the list to which `report_summary` appends within the context."""
    _collectors.append([])
    try:
        yield _collectors[-1]
    finally:
        _collectors.pop()
