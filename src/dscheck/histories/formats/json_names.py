"""Scan the top-level field names of the first JSON objects in a file, for format detection.

>>> chunk = b'[{"type": "ok", "value": {"key": 1}}, {"type": "inv'
>>> [(field.operation, field.text) for field in FieldScanner().feed(chunk)]
[(1, 'type'), (1, 'value'), (2, 'type')]

The names distinguish the native format from Jepsen's. A JSON parser would not do, because the first line may
be the whole file. The scanner is incremental, and skips the values.

Each top-level object counts as an operation. The file is either one list of them, or has them one after
another.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path
from typing import Final

from dscheck.histories.sources.files import read_chunks

NATIVE_FIELDS: Final = frozenset(
    {"dscheck", "function", "argument", "result", "key", "call", "return", "event", "txn"}
)
"""Fields of the native format that Jepsen's operations do not have."""
_MAX_OPERATIONS: Final = 16
"""Several are scanned, because the first ones may be events such as faults, which lack the usual fields."""
_MAX_CHUNKS: Final = 16
"""Beyond this many chunks, scanning continues only inside the first operation."""
_MAX_NAME_BYTES: Final = 64
_STRUCTURE: Final = re.compile(rb'["{}\[\],]|\n\s*+')
_STRING_BODY: Final = re.compile(rb'[^"\\]*(?:\\.[^"\\]*)*', re.DOTALL)
"""The inside of a string, up to its closing quote or a backslash at the end of the chunk."""


@dataclass(slots=True)
class FieldScanner:
    text: str = ""
    """The most recent field name."""
    operation: int = 0
    """The number of the object that has it, from 1."""
    in_list: bool = False
    """Whether the operations are in one list."""
    is_multiline: bool = False
    _has_started: bool = False
    _depth: int = 0
    """The number of open brackets, excluding that of the outer list."""
    _expects_name: bool = False
    _string: bytearray | None = None
    """The prefix of the string being scanned, or None outside strings."""
    _escaped: int = 0
    """1 if the previous chunk ended with a backslash that escapes the next byte, otherwise 0."""

    @property
    def is_past_first(self) -> bool:
        """Whether the first operation has ended, or the text does not start with one."""
        if not self.operation:
            return self._has_started and not self.in_list
        return self.operation > 1 or self._depth <= 0

    def feed(self, chunk: bytes) -> Iterator[FieldScanner]:
        """Scan the next chunk, and yield this scanner after each field name."""
        if not self._has_started:
            chunk = chunk.lstrip()
            self._has_started = bool(chunk)
        offset, self._escaped = self._escaped, 0
        # The whole chunk is inside one string. This test is much faster than the regex.
        if self._string is not None and b'"' not in chunk and b"\\" not in chunk:
            self._append_to_name(chunk[offset:])
            return
        while match := self._match_next(chunk, offset):
            offset = match.end()
            if self._string is None:
                # A newline at the end of the chunk may be the end of the file, and so is no evidence that the
                # operation continues on another line.
                if offset < len(chunk) or not match[0].isspace():
                    self._handle_token(match[0])
                continue
            # Inside a string, the match ends at the end of the chunk, at the closing quote, or at a backslash
            # that is the last byte of the chunk.
            self._append_to_name(match[0])
            if offset == len(chunk):
                break
            offset += 1
            if chunk[offset - 1 : offset] == b"\\":
                self._escaped = 1
                break
            if self._finish_string():
                yield self

    def _match_next(self, chunk: bytes, offset: int) -> re.Match[bytes] | None:
        return _STRUCTURE.search(chunk, offset) if self._string is None else _STRING_BODY.match(chunk, offset)

    def _handle_token(self, token: bytes) -> None:
        match token:
            case b'"':
                self._string = bytearray()
            case b"[" if not self.operation:
                self.in_list = True
            case b"{" | b"[":
                if self._depth == 0:
                    self.operation += 1
                self._depth += 1
                self._expects_name = self._depth == 1
            case b"}" | b"]":
                self._depth -= 1
            case b",":
                self._expects_name = self._depth == 1
            case _:
                self.is_multiline |= self._depth > 0

    def _append_to_name(self, part: bytes) -> None:
        if self._string is not None and self._expects_name and self._depth == 1:
            self._string += part[: max(_MAX_NAME_BYTES - len(self._string), 0)]

    def _finish_string(self) -> bool:
        is_name = self._expects_name and self._depth == 1
        if is_name:
            self.text = bytes(self._string or b"").decode("utf-8", "replace")
            self._expects_name = False
        self._string = None
        return is_name


def scan_first_fields(path: Path) -> Iterator[str]:
    return (name.text for name in takewhile(lambda name: name.operation == 1, scan_fields(path)))


def scan_fields(path: Path) -> Iterator[FieldScanner]:
    """Yield the scanner at each field of the first operations.

    Yield nothing unless the file has JSON objects.
    """
    scanner = FieldScanner()
    for number, chunk in enumerate(read_chunks(path, 1 << 16)):
        # The file must begin with `{` or `[{`, unless the chunk ends first. `{:` begins a map in EDN, not
        # JSON.
        if number == 0 and not re.match(rb"\s*(\[\s*)?(\{(?!\s*:)|$)", chunk):
            return
        for name in scanner.feed(chunk):
            if name.operation > (_MAX_OPERATIONS if number < _MAX_CHUNKS else 1):
                return
            yield name
        if number >= _MAX_CHUNKS and scanner.is_past_first:
            return
