"""Reports what a check inside a test function has covered, or fails the test if it covered nothing.

pytest hides the output of passed tests, so the plugin collects these summaries and prints them at the end.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from dscheck.common.account import Account
from dscheck.common.errors import DscheckError
from dscheck.common.redaction import mask
from dscheck.common.text import escape_lines
from dscheck.common.verdict import Verdict

_collectors: list[list[str]] = []
"""A stack with a list for each active `collect_summaries`."""


def report_summary(text: str) -> None:
    """Hand a text to the pytest plugin during a test; otherwise print it to standard error."""
    text = escape_lines(mask(text))
    if _collectors:
        _collectors[-1].append(text)
    else:
        print(text, file=sys.stderr)


@contextmanager
def collect_summaries() -> Iterator[list[str]]:
    _collectors.append([])
    try:
        yield _collectors[-1]
    finally:
        _collectors.pop()


def require_nonvacuous(name: str, account: Account) -> None:
    """Raise DscheckError, listing what was checked and skipped, if the test has an open doubt."""
    __tracebackhide__ = True
    if account.verdict(complete=True) is not Verdict.HOLDS:
        details = [f"  {title:<9} {text}" for title, text in account.rows()]
        reasons = [f"{name} is undecided: {doubt}" for doubt in account.open_doubts]
        raise DscheckError("\n".join([*reasons, *details, f"  {account.advice}"]))
