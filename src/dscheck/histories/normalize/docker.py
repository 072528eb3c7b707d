r"""Unwrap the logs of Docker's json-file driver, which stores each line of output in an entry:

    {"log": "op=get key=1\n", "stream": "stdout", "time": "2026-01-05T10:00:00Z"}

becomes the line `op=get key=1`.
"""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.normalize.lines import rewrite_lines
from dscheck.histories.normalize.report import Report

_FIELDS: Final = {"log", "stream", "time", "attrs"}
_ENTRY_START: Final = re.compile(rb'\s*+\{\s*"(log|stream|time|attrs)"')
_FIRST_LINES: Final = 8


def is_docker_log(head: bytes) -> bool:
    if b'"log"' not in head[: 1 << 15]:  # a quick test, which most files fail
        return False
    complete_lines = head.split(b"\n", _FIRST_LINES)[:-1]
    return any(map(_parse_entry, complete_lines or [head]))


def unwrap_docker_log(chunks: Iterable[bytes], head: bytes, report: Report) -> Iterator[bytes]:
    """Replace each entry with its output, and leave other lines unchanged.

    Docker splits a long line into several entries, of which only the last ends in a line break. The parts are
    joined on the line of the last entry, and the other lines become blank, so line numbers stay valid.
    """
    report.guesses.append(Guess("lines", "Docker's field log"))
    unfinished: dict[str, list[str]] = {}  # for stdout and stderr, the parts of the current line
    # Log collectors strip the line breaks. If `head` shows none, each entry counts as a whole line.
    has_line_ends = b'\\n"' in head

    def unwrap(line: bytes, number: int) -> bytes:
        if not (entry := _parse_entry(line)):
            return line
        stream, text = entry
        unfinished.setdefault(stream, []).append(text)
        if has_line_ends and not text.endswith("\n"):
            return b""
        text = "".join(unfinished.pop(stream)).rstrip("\r\n")
        if "\n" in text:
            report.refuse(
                "the field log has several lines", line=number, fix="save the output of docker logs"
            )
        return text.replace("\n", " ").encode(errors="backslashreplace")

    yield from rewrite_lines(chunks, unwrap)
    # The file may end before the last part of a line.
    yield "\n".join(map("".join, unfinished.values())).encode(errors="backslashreplace")


def _parse_entry(line: bytes) -> tuple[str, str] | None:
    """Return the stream and the output of an entry, or None for any other line."""
    try:
        entry = json.loads(line) if _ENTRY_START.match(line) else {}
    except ValueError, RecursionError:
        return None
    if entry.keys() <= _FIELDS and isinstance(entry.get("log"), str):
        return str(entry.get("stream")), entry["log"]
    return None
