"""Convert text to UTF-8 without a byte order mark, with lines that end in LF or CRLF.

Unless the user names the encoding, the standard library's `json.detect_encoding` does. It recognises UTF-16
and UTF-32, and calls any other text UTF-8. Text without any UTF-8 character beyond ASCII is read as cp1252,
in which Excel saves CSV.

Invalid bytes are never replaced silently, since two different values could then become equal. They are
recorded as an error, and the conversion goes on so that the format can still be detected.
"""

import codecs
import json
import re
from collections.abc import Iterator
from itertools import chain
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.errors import WrongOption
from dscheck.histories.normalize.report import Report

_SAMPLE_BYTES: Final = 1 << 10
_BINARY: Final = re.compile(rb"\x00|\APAR1")
"""A zero byte, or the signature of a Parquet file."""
_NOT_TEXT: Final = re.compile(r"[\x00-\x08\x0e-\x1a\ufffd]")
"""A control character, or what stands for invalid bytes."""
_UTF8_SEQUENCE: Final = re.compile(rb"[\xc2-\xdf][\x80-\xbf]|[\xe0-\xf4][\x80-\xbf]{2}")
"""The start of a UTF-8 character beyond ASCII. Such bytes are unlikely in cp1252 text."""
_LINE_END: Final = re.compile(rb"\r*+\n|\r++")
_FIX: Final = "name its encoding, as in {encoding=cp1250}, or save it as UTF-8"


def check_encoding(encoding: str) -> None:
    try:
        "a".encode(encoding).decode(encoding, "replace")
    except LookupError, TypeError, ValueError:
        fix = "give {encoding=} a name such as utf-8, utf-16-le or cp1252"  # noqa: RUF027
        raise WrongOption(f"there is no text encoding {encoding!r}", fix=fix) from None


def is_binary(head: bytes) -> bool:
    """Return whether a file's first bytes are no text. UTF-16 has zero bytes too, but decodes to text."""
    sample = head[:_SAMPLE_BYTES]
    if not _BINARY.search(sample) or sample.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return False
    decoder = codecs.getincrementaldecoder(json.detect_encoding(sample))("replace")
    return bool(_NOT_TEXT.search(decoder.decode(sample)))


def normalise_text(chunks: Iterator[bytes], report: Report, encoding: str | None = None) -> Iterator[bytes]:
    """Yield the chunks as UTF-8. Binary data are unchanged unless `encoding` is given."""
    first = next(chunks, b"")
    chunks = chain([first], chunks)
    if not encoding and is_binary(first):
        yield from chunks
        return
    if not encoding and (detected := json.detect_encoding(first)) != "utf-8":
        encoding = detected.removesuffix("-sig")
        if encoding != "utf-8":
            report.guesses.append(Guess("encoding", encoding, "--encoding"))
    chunks = _transcode(chunks, encoding, report) if encoding else _transcode_8_bit(chunks, report)
    first = next(chunks, b"").removeprefix(codecs.BOM_UTF8)
    chunks = chain([first], chunks)
    yield from filter(None, _convert_carriage_returns(chunks) if _has_cr_line_ends(first) else chunks)


def _transcode(chunks: Iterator[bytes], encoding: str, report: Report) -> Iterator[bytes]:
    """Convert from a known encoding. At invalid bytes, report their line, and decode the chunk leniently."""
    decoder, line = codecs.getincrementaldecoder(encoding)(), 1
    for chunk in chain(filter(None, chunks), [b""]):  # the empty chunk marks the end
        state = decoder.getstate()
        try:
            converted = decoder.decode(chunk, final=not chunk).encode()
        except UnicodeError as error:
            if not isinstance(error, UnicodeDecodeError):
                report.refuse(f"the file is not {encoding}: {error}", fix=_FIX)
                return
            line += error.object[: error.start].decode(error.encoding, "replace").count("\n")
            report.refuse(f"bytes that are not {encoding.upper()}", line=line, fix=_FIX)
            decoder.setstate(state)
            decoder.errors = "replace"
            converted = decoder.decode(chunk, final=not chunk).encode(errors="replace")
        line += converted.count(b"\n")
        yield converted


def _transcode_8_bit(chunks: Iterator[bytes], report: Report) -> Iterator[bytes]:
    """Read UTF-8, or cp1252 if the first character beyond ASCII is not UTF-8. A mixture is refused."""
    for chunk in chunks:
        if chunk.isascii():
            yield chunk
            continue
        # The chunks so far were ASCII, which is the same in both encodings. This chunk decides for the rest,
        # which the branches below consume. It may end within a character, so the next chunk is added.
        chunk += next(chunks, b"")
        rest = chain([chunk], chunks)
        if _UTF8_SEQUENCE.search(chunk):
            yield from _check_utf8(rest, report)
        else:
            report.guesses.append(Guess("encoding", "cp1252", "--encoding"))
            yield from (_decode_cp1252(part, report) for part in rest)


def _check_utf8(chunks: Iterator[bytes], report: Report) -> Iterator[bytes]:
    """Yield the chunks unchanged, and report the first bytes that are not UTF-8.

    An incomplete last character is not reported here. The file may have been cut off, and the parser of its
    format decides whether that is an error.
    """
    decoder = codecs.getincrementaldecoder("utf-8")()
    for chunk in chunks:
        try:
            decoder.decode(chunk)
        except UnicodeDecodeError as error:
            _refuse_mixture(error.object, error.start, report)
            decoder.errors = "ignore"
        yield chunk


def _decode_cp1252(chunk: bytes, report: Report) -> bytes:
    if match := _UTF8_SEQUENCE.search(chunk):
        _refuse_mixture(chunk, match.start(), report)
    try:
        return chunk.decode("cp1252").encode()
    except UnicodeDecodeError as error:
        report.refuse(f"bytes that are neither UTF-8 nor cp1252: {_quote(chunk, error.start)}", fix=_FIX)
        return chunk.decode("cp1252", "replace").encode()


def _refuse_mixture(chunk: bytes, offset: int, report: Report) -> None:
    report.refuse(f"the file mixes UTF-8 with bytes that are not UTF-8: {_quote(chunk, offset)}", fix=_FIX)


def _quote(chunk: bytes, offset: int) -> str:
    return repr(chunk[max(offset - 20, 0) : offset + 20])[1:]


def _has_cr_line_ends(head: bytes) -> bool:
    if b"\r" not in head or not (first := _LINE_END.search(head)) or first[0].endswith(b"\n"):
        return False
    ends: list[bytes] = _LINE_END.findall(head)
    return 2 * sum(end.endswith(b"\r") for end in ends) >= len(ends)


def _convert_carriage_returns(chunks: Iterator[bytes]) -> Iterator[bytes]:
    """Replace CR and CRLF by LF. A CRLF that is split between two chunks gives a single LF too."""
    follows_cr = False
    for chunk in chunks:
        rest = chunk.removeprefix(b"\n") if follows_cr else chunk
        yield rest.replace(b"\r\n", b"\n").replace(b"\r", b"\n")
        follows_cr = chunk.endswith(b"\r")
