"""Remove what people add when they paste a short Jepsen history into a message.

    ...                                 becomes a blank line, and marks the history as an excerpt
    **3  :invoke  :read  nil**          loses Markdown's bold type
    3  :ok  :read  7   <--- here        loses the note
    ...                                 becomes a blank line

An ellipsis between events is an error, since the missing ones could explain any violation.
"""

import re
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.history import EXCERPT, EXCERPT_SIGN
from dscheck.histories.normalize.report import NO_OPERATION, Report

_MARKS: Final = (b"...", "\N{HORIZONTAL ELLIPSIS}".encode(), b"snip", b"**", b"<-", b"```", b"~~~")
_EVENT: Final = re.compile(rb"(?::type|\d|:nemesis)\s++:(?:invoke|ok|fail|info)\b")
_ELLIPSIS: Final = re.compile(rb"\s*+[\[(<]?\s*+(?:(?:\.{3,}+|\xe2\x80\xa6|snip)\s*+)++[\])>]?\s*+")
_STRING_OR_MARK: Final = re.compile(
    rb'("(?:[^"\\]++|\\.)*+")|(?<![^\s\[{])\*\*|\*\*(?![^\s,\]}])|(?<=[\s}])<--[^{}\r]*+(?=\r?$)'
)
_FENCE: Final = re.compile(rb"\s*+(?:```|~~~)\w*+\s*+")
_GAP_FIX: Final = (
    "check each part alone or, if no client's event is missing, skip it with {ignore_lines=REGEX}"
)


def has_markup(text: bytes) -> bool:
    """Return whether a whole file has Jepsen's events, and something for `remove_markup` to do."""
    if not any(mark in text for mark in _MARKS) or text.lstrip().startswith((b'{"', b'[{"')):
        return False
    lines = text.split(b"\n")
    return bool(_EVENT.search(text)) and any(
        _is_markup(line) or _remove_marks(line) != line for line in lines
    )


def remove_markup(text: bytes, report: Report) -> bytes:
    lines = text.split(b"\n")
    events = [index for index, line in enumerate(lines) if _EVENT.search(line)] or [0]
    for index, line in enumerate(lines):
        if not _is_markup(line):
            continue
        if _ELLIPSIS.fullmatch(line) and index < events[0]:
            _note_earlier_events(lines[index + 1 : events[0] + 1], report)
        elif _ELLIPSIS.fullmatch(line) and index < events[-1]:
            report.refuse("events are missing at this ellipsis", line=index + 1, fix=_GAP_FIX)
        report.dropped[NO_OPERATION] += 1
        lines[index] = b""
    return b"\n".join(map(_remove_marks, lines))


def _note_earlier_events(following: list[bytes], report: Report) -> None:
    """`following` has the lines after an ellipsis, up to the first event."""
    *between, event = following
    if any(line.strip() and not _is_markup(line) for line in between) or event.lstrip().startswith(
        (b"(", b"[")
    ):
        report.hints[EXCERPT_SIGN] = "an ellipsis precedes its events"
    else:
        report.hints[EXCERPT] = True
        report.guesses.append(Guess("the ellipsis", "the events before this excerpt"))


def _is_markup(line: bytes) -> bool:
    return bool(_ELLIPSIS.fullmatch(line) or _FENCE.fullmatch(line))


def _remove_marks(line: bytes) -> bytes:
    if not _EVENT.search(line):
        return line
    return _STRING_OR_MARK.sub(lambda match: match[1] or b"", line)
