"""Limits on the line length and the decompressed size of history files.

A few megabytes of gzip can expand to gigabytes, and a reader buffers a whole line. With these limits such a
file gets an error message before it exhausts the memory.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Final, NamedTuple

from dscheck.common.formatting import format_size
from dscheck.histories.errors import HistoryError, WrongOption

MAX_LINE: Final = 1 << 30
"""The default limit on a line, in bytes. JSON arrays of several hundred MB on one line exist."""
ALWAYS_ALLOWED_BYTES: Final = 1 << 30
"""By default any file may decompress to this many bytes."""
MAX_RATIO: Final = 100
"""By default a larger file may decompress to this multiple of its stored size; gzip can reach 1,000."""
SAMPLE_BYTES: Final = 1 << 20
"""This much of a file, or of one line, must be read before its full size is estimated."""


class SizeLimits(NamedTuple):
    """The limits in bytes. None selects the default."""

    max_line: int | None = None
    max_size: int | None = None

    @property
    def line(self) -> int:
        """The maximum length of a line, without its newline."""
        return self.max_line or MAX_LINE

    def size(self, stored: int) -> int:
        return self.max_size or max(ALWAYS_ALLOWED_BYTES, MAX_RATIO * stored)

    def check_size(self, path: Path, decompressed: int, stored: int) -> None:
        if decompressed > (limit := self.size(stored)):
            problem = f"the content exceeds the limit of {format_size(limit)}"
            if self.max_size is None:
                problem += (
                    f" (the first {format_size(stored)} decompress to over {MAX_RATIO} times their size)"
                )
            raise HistoryError(
                problem, file=path, fix="if that is expected, raise the limit with {max_size=}"
            )


_limits: Final = ContextVar("size_limits", default=SizeLimits())  # noqa: B039 - it is immutable
current_limits: Final = _limits.get


@contextmanager
def size_limits(max_line: int | None, max_size: int | None) -> Iterator[None]:
    """Apply these limits to every file that is read inside the block. None keeps the current limit."""
    overrides = {
        name: limit for name, limit in SizeLimits(max_line, max_size)._asdict().items() if limit is not None
    }
    for name, limit in overrides.items():
        if not isinstance(limit, int) or limit < 1:
            raise WrongOption(f"{limit!r} is not a size", fix=f"give {{{name}=}} a positive number of bytes")
    token = _limits.set(current_limits()._replace(**overrides))
    try:
        yield
    finally:
        _limits.reset(token)


class SizeMeter:
    """Checks the chunks of one file against the limits, without examining every byte."""

    def __init__(self, path: Path, limits: SizeLimits) -> None:
        self._path, self._limits = path, limits
        self._stored = 0
        self._line_start = 0
        """The decompressed offset at which the current line begins."""
        self.size = 0

    def add(self, chunk: bytes, stored: int) -> None:
        """Count the next chunk, after `stored` bytes of the file. Raises HistoryError at a limit."""
        start, limit = self.size, self._limits.line
        self.size, self._stored = start + len(chunk), stored
        # Find the last newline within `limit` bytes of the current line's start. All lines up to it are short
        # enough, so continue after it. `offset` is negative if the line began in an earlier chunk.
        while True:
            offset = self._line_start - start
            newline = chunk.rfind(b"\n", max(offset, 0), offset + limit + 1)
            if newline < 0:
                break
            self._line_start = start + newline + 1
        if self.size - self._line_start > limit:
            problem = f"the line that starts here exceeds the limit of {format_size(limit)}"
            fix = "if that is expected, raise the limit with {max_line=}"
            raise HistoryError(problem, file=self._path, byte=self._line_start, fix=fix)
        self._limits.check_size(self._path, self.size, stored)

    def may_exceed_limit(self, file_size: int) -> bool:
        """Return whether, by extrapolation, a file of `file_size` stored bytes may exceed a limit.

        This rejects no file. If it is true, the caller scans the file for the limits before it parses more.
        """
        if self.size < SAMPLE_BYTES:
            return False
        is_compressed = self.size > self._stored
        # allow for a rest that compresses twice as well as the start
        estimate = 2 * file_size * self.size // self._stored if is_compressed else file_size
        has_long_line = self.size - self._line_start >= SAMPLE_BYTES
        return estimate > self._limits.size(file_size) or (has_long_line and estimate > self._limits.line)
