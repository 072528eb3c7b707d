"""Copy pipes and standard input, so that they can be opened several times, as files can.

An input is first opened to detect its format, and then again to parse it. So a pipe is copied: wholly by
`as_regular_files`, or only its beginning by `open_stream`.
"""

import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from itertools import chain, islice
from pathlib import Path
from typing import Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.raw_input import CHUNK_BYTES, STANDARD_INPUT, convert_read_errors, is_stream
from dscheck.histories.normalize.size_limits import SizeMeter, current_limits
from dscheck.histories.sources.files import read_chunks

_HEAD_CHUNKS: Final = 16
"""The number of a stream's chunks that are used to detect its format."""
_MIN_HEAD_BYTES: Final = 1 << 16
"""Chunks may be small, and a reader takes a shorter beginning than this for the whole file."""


@contextmanager
def as_regular_files(paths: Sequence[Path]) -> Iterator[list[Path]]:
    """Yield the paths, with each pipe replaced by a temporary copy. Errors name the original."""
    copies: dict[str, str] = {}
    with ExitStack() as stack:
        files = []
        for path in paths:
            if not is_stream(path):
                files.append(path)
                continue
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="dscheck-")))
            copy = folder / ("stdin" if path == STANDARD_INPUT else path.name)
            copies[str(copy)] = "standard input" if path == STANDARD_INPUT else str(path)
            _copy(path, copy)
            files.append(copy)
        try:
            yield files
        except HistoryError as error:
            error.file = copies.get(error.file or "", error.file)
            raise


@contextmanager
def open_stream(path: Path, folder: Path) -> Iterator[tuple[Path, Iterator[bytes]]]:
    """Open a file or pipe for a single pass.

    Yields a copy of its beginning in the new `folder`, for detecting the format and reading the header, and
    an iterator over the whole content. Errors name the original, not the copy.
    """
    folder.mkdir()
    copy = folder / ("stdin" if path == STANDARD_INPUT else path.name)
    try:
        with closing(read_chunks(path)) as rest:
            first = [next(rest, b"")]
            while first[-1].isspace():  # skip to the first content, so that the copy has the header
                first.append(next(rest, b""))
            first += islice(rest, _HEAD_CHUNKS)
            size = sum(map(len, first))
            while size < _MIN_HEAD_BYTES and (chunk := next(rest, None)) is not None:
                first.append(chunk)
                size += len(chunk)
            copy.write_bytes(b"".join(first))
            yield copy, chain(first, rest)
    except HistoryError as error:
        error.file = "standard input" if path == STANDARD_INPUT else str(path)
        raise


def _copy(stream: Path, copy: Path) -> None:
    """Copy the raw bytes. An overlong line is rejected before it fills the disk."""
    name = Path("standard input") if stream == STANDARD_INPUT else stream
    meter = SizeMeter(name, current_limits())
    with convert_read_errors(name), copy.open("wb") as output, ExitStack() as stack:
        stored = sys.stdin.buffer if stream == STANDARD_INPUT else stack.enter_context(stream.open("rb"))
        for chunk in iter(partial(stored.read, CHUNK_BYTES), b""):
            # Nothing is decompressed here, so the stored size is that of the chunks.
            meter.add(chunk, meter.size + len(chunk))
            output.write(chunk)
