"""Rewrite logfmt (`client=ann op=put value="a b"`) as one JSON object per line."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.formats.columns.mapping import is_history
from dscheck.histories.normalize.lines import rewrite_lines
from dscheck.histories.normalize.objects import collect_vocabulary
from dscheck.histories.normalize.other_lines import drop_other_line
from dscheck.histories.normalize.report import Report

_NAME: Final = r"[^\W\d][\w.@/-]*+"
_VALUE: Final = r'"(?:[^"\\]|\\.)*+"|[^\s"]*+'
_PAIR: Final = re.compile(rf"({_NAME})=({_VALUE})")
_SEPARATE_PAIR: Final = re.compile(rf"(?<!\S){_PAIR.pattern}")
_FIRST_PAIR: Final = re.compile(rf"(?<!\S){_NAME}=")
_PAIRS: Final = re.compile(rf"(?:{_NAME}=(?:{_VALUE})(?:\s++|$))++")
_MIN_PAIRS: Final = 2


def parse_logfmt(line: str) -> dict[str, str]:
    """Return the pairs after a line's prefix; {} if other text follows, or a name has two values."""
    first = _FIRST_PAIR.search(line)
    if not first or not _PAIRS.fullmatch(line, first.start()):
        return {}
    try:
        pairs = {(name, _unquote(value)): None for name, value in _PAIR.findall(line, first.start())}
    except ValueError:
        return {}
    fields = dict(pairs.keys())
    return fields if len(fields) == len(pairs) >= _MIN_PAIRS else {}


def find_pairs(line: str) -> dict[str, str]:
    """Return the pairs of a line, also if commas or other words stand between them."""
    if ", " not in line and (fields := parse_logfmt(line)):
        return fields
    try:
        return {name: _unquote(value.removesuffix(",")) for name, value in _SEPARATE_PAIR.findall(line)}
    except ValueError:
        return {}


def convert_logfmt(
    chunks: Iterable[bytes], head: bytes, mapping: Mapping[str, str], report: Report
) -> Iterator[bytes]:
    """Yield the records as JSON, and drop the other lines. All values are strings, as in CSV."""
    report.guesses.append(Guess("lines", "logfmt"))
    vocabulary = collect_vocabulary(map(parse_logfmt, head.decode(errors="replace").split("\n")), mapping)
    is_operation: dict[tuple[str, ...], bool] = {}

    def convert(line: bytes, number: int) -> bytes:
        text = line.decode(errors="replace")
        fields = parse_logfmt(text)
        if (names := tuple(fields)) not in is_operation:
            is_operation[names] = is_history(
                names, {role: name for role, name in mapping.items() if name in names}
            )
        if is_operation[names]:
            return json.dumps(fields).encode()
        drop_other_line(text, number, vocabulary, report)
        return b""

    return rewrite_lines(chunks, convert)


def _unquote(value: str) -> str:
    if not value.startswith('"'):
        return value
    return str(json.loads(value, strict=False)) if "\\" in value else value[1:-1]
