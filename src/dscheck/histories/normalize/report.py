"""Collect what was guessed, dropped or wrong while one file was prepared for its reader."""

import re
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from dscheck.common.account import Guess, Omission
from dscheck.histories.accounting import count_omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import Alternative

# The reasons for dropping a line, as the user sees them.
NO_OPERATION: Final = "without an operation"
NO_RECORD: Final = "without a record"
REPEATED_HEADER: Final = "the header again"
IGNORED: Final = "matched by --ignore-lines"
_SKIP_LINES: Final = "skip such lines with --ignore-lines"


@dataclass(slots=True)
class Report:
    """The findings of one pass over a file.

    A conversion records an error and continues, so that the format of a damaged file can still be detected.
    """

    path: Path
    guesses: list[Guess] = field(default_factory=list)
    dropped: Counter[str] = field(default_factory=Counter)
    left_out: list[Omission] = field(default_factory=list)
    """Other omissions, such as unused sheets."""
    documents: list[dict[str, Any]] = field(default_factory=list)
    """For each JSON document with a list of operations inside, the fields beside that list."""
    hints: dict[str, Any] = field(default_factory=dict)
    """What the text around the records says about the history, such as that it is an excerpt."""
    alternatives: list[Alternative] = field(default_factory=list)
    """For a table: what may explain a violation."""
    has_time_in_prefix: bool = False
    """Whether the ignored text before the first record has a time of day."""
    error: HistoryError | None = None

    def note_prefix(self, prefix: str) -> None:
        self.has_time_in_prefix |= bool(re.search(r"\d\d:\d\d:\d\d", prefix))

    def refuse(self, problem: str, *, line: int | None = None, fix: str | None = None) -> None:
        """Record an error, unless there is an earlier one."""
        self.error = self.error or HistoryError(problem, file=self.path, line=line, fix=fix)

    def check(self) -> None:
        if self.error:
            raise self.error


def list_omissions(*reports: Report) -> list[Omission]:
    dropped = sum((report.dropped for report in reports), Counter[str]())
    lines = [
        count_omission(
            count,
            "line",
            reason,
            remedy=_SKIP_LINES,
            ignored=reason in (IGNORED, REPEATED_HEADER),
            name="skipped-lines",
        )
        for reason, count in dropped.items()
    ]
    return [*lines, *(omission for report in reports for omission in report.left_out)]
