"""Process a stream by lines. A dropped line becomes blank, so that the others keep their numbers."""

import re
from collections.abc import Callable, Iterable, Iterator

from dscheck.histories.normalize.report import IGNORED, Report

LineRewriter = Callable[[bytes, int], bytes]
"""Takes a line without its LF, and its number. Returns its replacement, which has no LF."""


def iter_blocks(chunks: Iterable[bytes]) -> Iterator[bytes]:
    r"""Regroup chunks so that each ends with a line end, except perhaps the last.

    >>> list(iter_blocks([b"a\nb", b"c\nd"]))
    [b'a\n', b'bc\n', b'd']
    """
    pending: list[bytes | memoryview] = []
    for chunk in chunks:
        if chunk.endswith(b"\n") and not any(pending):
            yield chunk
            continue
        if end := chunk.rfind(b"\n") + 1:
            yield b"".join([*pending, memoryview(chunk)[:end]])
            pending.clear()
        pending.append(chunk[end:])
    if rest := b"".join(pending):
        yield rest


def rewrite_block(block: bytes, first_line: int, rewrite: LineRewriter) -> bytes:
    lines = enumerate(block.split(b"\n"), first_line)
    return b"\n".join(
        [rewrite(line, number) if line and not line.isspace() else b"" for number, line in lines]
    )


def rewrite_lines(chunks: Iterable[bytes], rewrite: LineRewriter) -> Iterator[bytes]:
    number = 1
    for block in iter_blocks(chunks):
        yield rewrite_block(block, number, rewrite)
        number += block.count(b"\n")


def drop_matching(chunks: Iterable[bytes], pattern: re.Pattern[str], report: Report) -> Iterator[bytes]:
    def drop(line: bytes, _number: int) -> bytes:
        if not pattern.search(line.decode(errors="replace").rstrip("\r")):
            return line
        report.dropped[IGNORED] += 1
        return b""

    return rewrite_lines(chunks, drop)
