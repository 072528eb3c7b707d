"""Decompress gzip, xz, bzip2 and zstd streams, detected by their magic numbers."""

import re
import zlib
from collections.abc import Iterator
from importlib import import_module
from pathlib import Path
from typing import Any, Final

from dscheck.histories.errors import HistoryError

MAGIC_BYTES: Final = 10
_MAGIC: Final = {
    "gzip": re.compile(rb"\x1f\x8b"),
    "lzma": re.compile(rb"\xfd7zXZ\x00"),
    "bz2": re.compile(rb"BZh[1-9](1AY&SY|\x17rE8P\x90)"),
    # pzstd begins with a skippable frame.
    "compression.zstd": re.compile(rb"\x28\xb5\x2f\xfd|[\x50-\x5f]\x2a\x4d\x18"),
}
"""The magic number of each decompression module."""


class TruncatedStreamError(HistoryError):
    """A compressed stream ends too early."""


def detect_compression(start: bytes) -> str | None:
    """Return the module that decompresses a stream with these first `MAGIC_BYTES`, if it is compressed."""
    return next((module for module, magic in _MAGIC.items() if magic.match(start)), None)


def decompress(stored: Any, compression: str, size: int, path: Path) -> Iterator[bytes]:
    """Yield chunks of at most `size` bytes from a binary file. Raises HistoryError if it is damaged."""
    module = import_module(compression)
    own_errors = [getattr(module, name) for name in ("LZMAError", "ZstdError") if hasattr(module, name)]
    errors: tuple[type[Exception], ...] = (EOFError, OSError, zlib.error, *own_errors)
    try:
        with module.open(stored, "rb") as file:
            while chunk := file.read(size):
                yield chunk
    except errors as error:
        if getattr(error, "errno", None):  # the disk failed, not the data
            raise
        problem = f"the compressed data are damaged ({error})"
        error_type = TruncatedStreamError if isinstance(error, EOFError) else HistoryError
        raise error_type(problem, file=path, fix="copy or compress the file again") from error
