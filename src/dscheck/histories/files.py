"""The bytes of histories: files, compressed or not, in pieces that fit into memory."""

from __future__ import annotations

import gzip
import stat
import sys
import tempfile
import threading
import zlib
from collections.abc import Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import lru_cache, partial
from io import BufferedReader, BytesIO, RawIOBase
from itertools import chain, islice
from pathlib import Path
from typing import IO, Any, Final, cast

from dscheck.histories.errors import HistoryError
from dscheck.histories.size_limits import Meter, SizeLimits, current_limits

PIECE: Final = 1 << 18
"""How much is read at once, in bytes: what stays in the processor's cache until it has been parsed."""
STANDARD_INPUT: Final = Path("-")
"""What stands for standard input, as for other commands."""
_BEGINNING: Final = 16
"""Pieces of a stream by which its format is recognised."""
_GZIP: Final = b"\x1f\x8b"
_LOOKAHEAD: Final = 1 << 23
"""Bytes of a compressed stream that are kept, so that they can be scanned like a file."""


def head(path: Path, size: int = 1 << 16) -> bytes:
    """The first bytes that are not blank, decompressed, to recognise a format by.  Raises HistoryError."""
    return next((piece for piece in pieces(path, size) if piece.strip()), b"")


def content(path: Path) -> bytes:
    """All bytes, decompressed.  Raises HistoryError if they cannot be read."""
    return b"".join(pieces(path))


class _Progress(threading.local):
    """What this thread reads, for whoever has to say how far it got."""

    name = "the history"
    read = 0
    """Bytes, decompressed."""


_progress = _Progress()


def progress() -> str:
    """How far reading got, for people."""
    return f"{_progress.read / 1e6:,.1f} MB of {_progress.name} had been read"


def pieces(path: Path, size: int = PIECE) -> Generator[bytes]:
    """All bytes, decompressed, in pieces of about this size.

    A file that looks as if it will exceed a size limit is first scanned in constant memory, so that it is
    refused before the caller has kept gigabytes of it.  Raises HistoryError if it is, or cannot be read.
    """
    _progress.name, _progress.read = path.name, 0
    limits = current_limits()
    with _read_errors(path), _buffered(path) as stored:
        source, meter = _Source(stored), Meter(path, limits)
        if _is_stream(path):
            start = source.look_ahead() if source.is_gzip else b""
            scannable, scan = len(start), partial(_scan_start, start, path, limits)
        else:
            status = path.stat()
            scannable, scan = status.st_size, partial(_scan_file, path, limits, status.st_mtime_ns)
        for piece in source.pieces(size, meter):
            if scannable and meter.is_suspect(scannable):
                scan()
                scannable = 0
            _progress.read = meter.size  # others may be read in between
            yield piece


class _Source:
    """The stored bytes of a file or a stream, counted as they are read."""

    def __init__(self, stored: BufferedReader) -> None:
        self._stored = stored
        self._ahead = BytesIO()
        self._count = 0
        self.is_gzip = stored.peek(2).startswith(_GZIP)

    def look_ahead(self) -> bytes:
        """The first bytes, which `read` still returns."""
        self._ahead = BytesIO(self._stored.read(_LOOKAHEAD))
        return self._ahead.getvalue()

    def read(self, size: int) -> bytes:
        piece = self._ahead.read(size)
        piece += self._stored.read(size - len(piece))
        self._count += len(piece)
        return piece

    def pieces(self, size: int, meter: Meter) -> Iterator[bytes]:
        """The decompressed bytes, each piece after the meter has accepted it."""
        file: Any = gzip.GzipFile(fileobj=cast("IO[bytes]", self), mode="rb") if self.is_gzip else self
        while piece := file.read(size):
            meter.add(piece, self._count)
            yield piece


def _scan(stored: BufferedReader, path: Path, limits: SizeLimits) -> None:
    """Read to the end and keep nothing.  Raises HistoryError at a size limit."""
    for _ in _Source(stored).pieces(PIECE, Meter(path, limits)):
        pass


def _scan_start(start: bytes, path: Path, limits: SizeLimits) -> None:
    """Scan the first bytes of a compressed stream."""
    with suppress(EOFError):  # the stream goes on
        _scan(BufferedReader(cast("RawIOBase", BytesIO(start))), path, limits)


@lru_cache(maxsize=16)
def _scan_file(path: Path, limits: SizeLimits, _modified: int) -> None:
    """Scan a file, but only once: recognising its format opens it several times."""
    with path.open("rb") as stored:
        _scan(stored, path, limits)


@contextmanager
def _read_errors(path: Path) -> Iterator[None]:
    """Turn errors of reading and decompression into HistoryError."""
    try:
        yield
    except (EOFError, zlib.error, gzip.BadGzipFile) as error:
        raise HistoryError(
            f"the compressed data are damaged ({error})", file=path, fix="copy or compress the file again"
        ) from error
    except OSError as error:
        raise HistoryError(f"cannot be read: {error.strerror or error}", file=path) from error


def _buffered(path: Path) -> BufferedReader:
    return BufferedReader(cast("RawIOBase", sys.stdin.buffer)) if path == STANDARD_INPUT else path.open("rb")


@contextmanager
def streamed(path: Path, folder: Path) -> Iterator[tuple[Path, Iterator[bytes]]]:
    """Of a file or a pipe that is read once: a copy of its beginning in a new folder, for its format and its
    header; and all of its bytes.  Errors name what was copied."""
    folder.mkdir()
    copy = folder / ("stdin" if path == STANDARD_INPUT else path.name)
    try:
        with closing(pieces(path)) as rest:
            first = [next(rest, b"")]
            while first[-1].isspace():  # the header may still come
                first.append(next(rest, b""))
            first += islice(rest, _BEGINNING)
            copy.write_bytes(b"".join(first))
            yield copy, chain(first, rest)
    except HistoryError as error:
        error.file = "standard input" if path == STANDARD_INPUT else str(path)
        raise


@contextmanager
def seekable(paths: Sequence[Path]) -> Iterator[list[Path]]:
    """The same files; what can be read only once, such as a pipe, is a copy in a file, since a format is
    recognised from the beginning and then read from there.  Errors name what was copied, not the copy."""
    copies: dict[str, str] = {}
    with ExitStack() as stack:
        found = []
        for path in paths:
            if not _is_stream(path):
                found.append(path)
                continue
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="dscheck-")))
            copy = folder / ("stdin" if path == STANDARD_INPUT else path.name)
            copies[str(copy)] = "standard input" if path == STANDARD_INPUT else str(path)
            _copy(path, copy)
            found.append(copy)
        try:
            yield found
        except HistoryError as error:
            error.file = copies.get(error.file or "", error.file)
            raise


def _is_stream(path: Path) -> bool:
    if path == STANDARD_INPUT:
        return True
    try:
        mode = path.stat().st_mode
    except OSError:
        return False
    return not (stat.S_ISREG(mode) or stat.S_ISDIR(mode))


def _copy(stream: Path, copy: Path) -> None:
    """Copy the bytes as they are stored; a line that is too long is refused before it fills the disk."""
    name = Path("standard input") if stream == STANDARD_INPUT else stream
    meter = Meter(name, current_limits())
    with _read_errors(name), copy.open("wb") as into, ExitStack() as stack:
        stored = sys.stdin.buffer if stream == STANDARD_INPUT else stack.enter_context(stream.open("rb"))
        for piece in iter(partial(stored.read, PIECE), b""):
            meter.add(piece, meter.size + len(piece))
            into.write(piece)
