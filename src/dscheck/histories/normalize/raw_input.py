"""Open a file, decompress it, and enforce the limits on its size. Every reader gets its bytes from here.

The limits apply to the decompressed content and to the length of a line.
"""

import stat
import sys
from collections.abc import Callable, Generator, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from functools import lru_cache, partial
from io import BufferedReader, BytesIO, RawIOBase
from pathlib import Path
from typing import Final, NamedTuple, cast

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.compression import (
    MAGIC_BYTES,
    TruncatedStreamError,
    decompress,
    detect_compression,
)
from dscheck.histories.normalize.size_limits import SizeLimits, SizeMeter, current_limits

CHUNK_BYTES: Final = 1 << 18
"""Small enough for a chunk to stay in the CPU cache until it is parsed."""
STANDARD_INPUT: Final = Path("-")
_LOOKAHEAD_BYTES: Final = 1 << 23
"""This much of a compressed stream is buffered, so that it can be checked against the limits in advance."""


_progress: Final = ContextVar("reading progress", default=("the history", 0))
"""The name of the file that was read last, and the number of decompressed bytes read from it."""


def read_decompressed(path: Path, size: int = CHUNK_BYTES) -> Generator[bytes]:
    """Yield the decompressed content in chunks of about `size` bytes.

    A file that seems likely to exceed a size limit is first scanned in constant memory, so that it is
    rejected before the caller has buffered gigabytes. Raises HistoryError at a limit, or if the input is
    unreadable.
    """
    _progress.set((path.name, 0))
    limits = current_limits()
    with convert_read_errors(path), _open_buffered(path) as stored:
        source, meter = _Source(stored, path), SizeMeter(path, limits)
        scan = _prepare_scan(source, path, limits)
        for chunk in source.read_chunks(size, meter):
            if scan is not None and meter.may_exceed_limit(scan.stored_size):
                scan.run()
                scan = None
            _progress.set((path.name, meter.size))
            yield chunk


def describe_progress() -> str:
    """Describe how far reading got, for the message about an interrupted run."""
    name, size = _progress.get()
    return f"{size / 1e6:,.1f} MB of {name} had been read"


def is_stream(path: Path) -> bool:
    """Return whether a path is a pipe or the like, which can be read only once."""
    if path == STANDARD_INPUT:
        return True
    try:
        mode = path.stat().st_mode
    except OSError:
        return False
    return not (stat.S_ISREG(mode) or stat.S_ISDIR(mode))


@contextmanager
def convert_read_errors(path: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise HistoryError(f"cannot be read: {error.strerror or error}", file=path) from error


def _open_buffered(path: Path) -> BufferedReader:
    return BufferedReader(cast("RawIOBase", sys.stdin.buffer)) if path == STANDARD_INPUT else path.open("rb")


class _Source:
    def __init__(self, stored: BufferedReader, path: Path) -> None:
        self._stored, self._path = stored, path
        self._ahead = BytesIO(stored.read(MAGIC_BYTES))
        """Bytes that were taken from `stored` in advance, and that `read` returns first."""
        self._count = 0
        self.compression = detect_compression(self._ahead.getvalue())

    def look_ahead(self) -> bytes:
        """Return the first `_LOOKAHEAD_BYTES` without consuming them. Call it before any `read`."""
        self._ahead = BytesIO(self.read(_LOOKAHEAD_BYTES))
        self._count = 0
        return self._ahead.getvalue()

    def read(self, size: int) -> bytes:
        chunk = self._ahead.read(size)
        chunk += self._stored.read(size - len(chunk))
        self._count += len(chunk)
        return chunk

    def read_chunks(self, size: int, meter: SizeMeter) -> Iterator[bytes]:
        plain = iter(partial(self.read, size), b"")
        for chunk in decompress(self, self.compression, size, self._path) if self.compression else plain:
            meter.add(chunk, self._count)
            yield chunk


class _Scan(NamedTuple):
    """A separate pass over the input, which only counts the decompressed bytes against the limits."""

    stored_size: int
    run: Callable[[], None]


def _prepare_scan(source: _Source, path: Path, limits: SizeLimits) -> _Scan | None:
    """Return the scan of a file, or of the start of a compressed stream; None if there is nothing to scan."""
    if is_stream(path):
        start = source.look_ahead() if source.compression else b""
        scan = _Scan(len(start), partial(_scan_start, start, path, limits))
    else:
        status = path.stat()
        scan = _Scan(status.st_size, partial(_scan_file, path, limits, status.st_mtime_ns))
    return scan if scan.stored_size else None


def _scan(stored: BufferedReader, path: Path, limits: SizeLimits) -> None:
    for _ in _Source(stored, path).read_chunks(CHUNK_BYTES, SizeMeter(path, limits)):
        pass


def _scan_start(start: bytes, path: Path, limits: SizeLimits) -> None:
    with suppress(TruncatedStreamError):  # the rest of the stream is not buffered
        _scan(BufferedReader(cast("RawIOBase", BytesIO(start))), path, limits)


@lru_cache(maxsize=16)
def _scan_file(path: Path, limits: SizeLimits, _modified: int) -> None:
    """Scan a file. The result is cached, because format detection opens a file several times.

    `_modified` is only a part of the cache's key.
    """
    with path.open("rb") as stored:
        _scan(stored, path, limits)
