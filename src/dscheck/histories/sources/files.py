"""Read the content of a history file or a pipe, as chunks, lines or text.

    for line in read_lines(Path("run.csv.gz")): ...

The content is decompressed, and then passed through a normaliser. By default that only converts the text to
UTF-8. `reading.read` installs one that also removes log prefixes and other lines (`normalised_by`).
"""

from collections.abc import Callable, Generator, Iterator
from contextlib import closing, contextmanager
from contextvars import ContextVar
from io import StringIO
from itertools import chain
from pathlib import Path
from typing import Final

from dscheck.histories.errors import HistoryError
from dscheck.histories.normalize.lines import iter_blocks
from dscheck.histories.normalize.raw_input import CHUNK_BYTES, read_decompressed
from dscheck.histories.normalize.report import Report
from dscheck.histories.normalize.text import normalise_text

Normaliser = Callable[[Path, Iterator[bytes]], Iterator[bytes]]
"""Takes the path and the decompressed chunks of a file, and returns the chunks for the format's reader."""


def _normalise_text_only(path: Path, chunks: Iterator[bytes]) -> Iterator[bytes]:
    report = Report(path)
    yield from normalise_text(chunks, report)
    report.check()


_normaliser: Final = ContextVar[Normaliser]("normaliser", default=_normalise_text_only)


@contextmanager
def normalised_by(normaliser: Normaliser) -> Iterator[None]:
    token = _normaliser.set(normaliser)
    try:
        yield
    finally:
        _normaliser.reset(token)


def read_chunks(path: Path, size: int = CHUNK_BYTES) -> Generator[bytes]:
    """Yield the normalised content in chunks. Raises HistoryError like `read_decompressed`."""
    with closing(read_decompressed(path, size)) as chunks:
        yield from _normaliser.get()(path, chunks)


def peek(chunks: Iterator[bytes], size: int) -> tuple[bytes, Iterator[bytes]]:
    """Return the first `size` bytes, and an iterator that still has all chunks.

    Chunks of only white space at the beginning do not count for those bytes, since they show no format.
    """
    seen, head = [], b""
    while len(head) < size and (chunk := next(chunks, None)) is not None:
        seen.append(chunk)
        head += chunk if head or not chunk.isspace() else b""
    return head[:size], chain(seen, chunks)


def read_head(path: Path, size: int = 1 << 16) -> bytes:
    """Return the beginning of the normalised content, for format detection. Raises HistoryError."""
    with closing(read_chunks(path, size)) as chunks:
        return peek(chunks, size)[0]


def read_all(path: Path) -> bytes:
    return b"".join(read_chunks(path))


def read_text(path: Path) -> str:
    return _decode(read_all(path), path)


def read_lines(path: Path) -> Iterator[str]:
    """Yield the normalised lines with their ends. Raises HistoryError if the file is binary."""
    blocks = iter_blocks(read_chunks(path))
    return chain.from_iterable(StringIO(_decode(block, path), newline="") for block in blocks)


def _decode(content: bytes, path: Path) -> str:
    try:
        return content.decode()
    except UnicodeDecodeError:
        raise HistoryError(
            "the file is not UTF-8", file=path, fix="name its encoding with {encoding=}"
        ) from None
