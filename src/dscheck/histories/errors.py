"""Errors for unreadable and invalid histories.

>>> print(HistoryError("the process is missing", file="run.jsonl", line=7, fix="add a process field"))
run.jsonl, line 7: the process is missing; add a process field
"""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from enum import Enum
from pathlib import Path
from typing import Final

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import shorten
from dscheck.common.option_names import current_formatter

_draft_command: Final = ContextVar("draft command", default="dscheck verify ... --draft-mapping FILE.py")
_OPTION: Final = re.compile(r"\{(\w+)=([^{}]*)\}")
"""An option in the text of a fix, such as `{order=time}`. It is printed as a flag or as a keyword argument.
"""
_MAX_WORD_CHARS: Final = 200
_MAX_TEXT_CHARS: Final = 600
_LONG_WORD: Final = re.compile(rf"\S{{{_MAX_WORD_CHARS},}}")


@contextmanager
def use_draft_command(command: str) -> Iterator[None]:
    token = _draft_command.set(command)
    try:
        yield
    finally:
        _draft_command.reset(token)


def advise_draft() -> str:
    return f"draft a mapping with `{_draft_command.get()}`"


def advise_draft_instead() -> str:
    return f"These options may reveal more questions. To see all at once, {advise_draft()}."


def shorten_input(text: str) -> str:
    """Shorten a text that quotes the input, which may be of any length."""
    return shorten(shorten_words(text), _MAX_TEXT_CHARS)


def shorten_words(text: str) -> str:
    return _LONG_WORD.sub(lambda word: shorten(word[0], _MAX_WORD_CHARS), text)


class ErrorKind(Enum):
    """The errors that a caller treats in a way of their own. The values are those of the engine."""

    NO_TIMES = "no times"
    """The events are to be ordered by time, but have no times."""
    TIME_ORDER = "time order"
    """The times contradict the order of the lines."""
    PROCESS_TIME_ORDER = "process time order"
    """The times of one process decrease, which no order of the lines can fix."""
    FRACTIONAL_TIME = "fractional time"
    """A time has a fraction, so the times are not in nanoseconds."""
    SHARED_LINE = "shared line"
    """A line has several records, so only their indices can locate them."""
    NO_INVOCATION = "no invocation"
    """A completion has no invocation, as at the beginning of an excerpt."""
    OTHER = "other"


class HistoryError(DscheckError):
    """A history is unreadable or invalid. The message has the form "location: problem; fix"."""

    def __init__(
        self,
        problem: str,
        *,
        file: str | Path | None = None,
        line: int | None = None,
        byte: int | None = None,
        fix: str | None = None,
        kind: ErrorKind = ErrorKind.OTHER,
    ):
        self.problem = problem
        self.file = None if file is None else str(file)
        self.line = line
        """Counted from 1. In a binary format, the record number."""
        self.index: int | None = None
        """The index of the record, counted from 0, if its line has several. It is shown in place of the line.
        """
        self.byte = byte
        """The offset, counted from 0."""
        self.fix = fix
        """Advice for the user. Write an option as `{order=time}`, so that it is printed as `--order time`
        on the command line, and as a keyword argument in Python."""
        self.kind = kind
        self.format_option = current_formatter()
        super().__init__(problem)

    def with_file(self, file: str | Path) -> HistoryError:
        """Set the file unless it is already set, and return this error."""
        self.file = self.file or str(file)
        return self

    def __str__(self) -> str:
        location = [] if self.file is None else [self.file]
        if self.index is not None:
            location.append(f"index {self.index:,}")
        elif self.line is not None:
            location.append(f"line {self.line:,}")
        if self.byte is not None:
            location.append(f"byte {self.byte:,}")
        problem = shorten_input(self.problem)
        text = f"{', '.join(location)}: {problem}" if location else problem
        if not self.fix:
            return text
        fix = _OPTION.sub(lambda match: self.format_option(match[1], match[2]), self.fix)
        return f"{text}; {shorten_input(fix)}"


class WrongOption(HistoryError):  # noqa: N818 - it names what is invalid
    """The format does not accept an option, or the option's value is invalid."""
