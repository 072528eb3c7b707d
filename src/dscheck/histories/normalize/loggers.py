"""Prepare Jepsen's text logs for the engine, which expects operations under the logger `jepsen.util`.

>>> b"".join(rename_logger([b"INFO jepsen.print: 0 :invoke :read nil"]))
b'INFO jepsen.util: 0 :invoke :read nil'

Lines before the first log entry, such as a title, are dropped, and so are the line numbers of `cat -n`.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.history import EXCERPT_SIGN, MAX_SETUP_EVENTS
from dscheck.histories.normalize.lines import iter_blocks
from dscheck.histories.normalize.other_lines import OperationWords, drop_other_line
from dscheck.histories.normalize.report import Report

_LOGGER: Final = re.compile(
    rb"jepsen\.print(?::| -)?(?=[ \t]++(?:\d++|:[\w-]++)\s++:(?:invoke|ok|fail|info)\s)"
)
"""The newer logger's name, if an operation follows it."""
_ENTRY: Final = re.compile(rb"(?<!\w):[a-z]|\b(?:INFO|WARN|ERROR|DEBUG|TRACE)\b")
"""A keyword or a log level: the line may be an operation or a log entry."""
_LINE_NUMBER: Final = re.compile(rb"^ *+\d++[:.]?[ \t]++", re.MULTILINE)
_NUMBERED_EVENT: Final = re.compile(
    rb"^ *+(\d{1,18})[:.]?[ \t]++(?:\d++|:[\w-]++)\s++:(?:invoke|ok|fail|info)\s", re.MULTILINE
)
_NUMBERED_LINES: Final = 3
_NUMBERED_BYTES: Final = 1 << 12


def has_line_numbers(head: bytes) -> bool:
    """Return whether the first entries, after any titles, are events with consecutive numbers."""
    entries = filter(_ENTRY.search, head[:_NUMBERED_BYTES].split(b"\n"))
    events = map(_NUMBERED_EVENT.match, islice(entries, _NUMBERED_LINES))
    numbers = [int(event[1]) for event in events if event]
    return bool(numbers) and numbers == list(range(numbers[0], numbers[0] + _NUMBERED_LINES))


def strip_line_numbers(chunks: Iterable[bytes], head: bytes, report: Report) -> Iterator[bytes]:
    first = _NUMBERED_EVENT.search(head)
    if first and int(first[1]) > MAX_SETUP_EVENTS:
        report.hints[EXCERPT_SIGN] = f"its first line has the number {int(first[1])}"
    report.guesses.append(Guess("line numbers", "ignored"))
    return (_LINE_NUMBER.sub(b"", block) for block in iter_blocks(chunks))


def drop_titles(chunks: Iterable[bytes], report: Report) -> Iterator[bytes]:
    blocks = iter_blocks(chunks)
    first = next(blocks, b"")
    entry = _ENTRY.search(first)
    titles = first[: first.rfind(b"\n", 0, entry.start()) + 1] if entry else b""
    for number, line in enumerate(titles.split(b"\n"), 1):
        if line.strip():
            drop_other_line(line.decode(errors="replace"), number, OperationWords(), report)
    yield b"\n" * titles.count(b"\n") + first[len(titles) :]
    yield from blocks


def rename_logger(chunks: Iterable[bytes]) -> Iterator[bytes]:
    """Rename `jepsen.print`, under which newer versions log their operations, to `jepsen.util`."""
    return (_LOGGER.sub(b"jepsen.util:", block) for block in iter_blocks(chunks))
