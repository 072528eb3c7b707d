"""Parse logfmt, and rewrite it as one JSON object per line for the table reader.

>>> parse_logfmt('12:00:01 client=ann op=put value="a b"')
{'client': 'ann', 'op': 'put', 'value': 'a b'}
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dscheck.common.account import Guess
from dscheck.histories.column_roles import is_history
from dscheck.histories.normalize.lines import rewrite_lines
from dscheck.histories.normalize.objects import collect_words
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
    """Return the pairs of a line. Text before the first pair, such as a timestamp, is ignored.

    The result is {} if other text stands between or after the pairs, if a name has two different values, or
    if there are fewer than `_MIN_PAIRS` names.
    """
    first = _FIRST_PAIR.search(line)
    if not first or not _PAIRS.fullmatch(line, first.start()):
        return {}
    try:
        # The dict serves as an ordered set, so that a pair which is repeated exactly counts once.
        pairs = {(name, _unquote(value)): None for name, value in _PAIR.findall(line, first.start())}
    except ValueError:
        return {}
    fields = dict(pairs.keys())
    return fields if len(fields) == len(pairs) >= _MIN_PAIRS else {}


def find_pairs(line: str) -> dict[str, str]:
    """Return the pairs of a line, also if commas or other words stand between them.

    >>> find_pairs("put key=a, value=1 took ms=3")
    {'key': 'a', 'value': '1', 'ms': '3'}
    """
    # `parse_logfmt` would take the comma in `key=a, value=1` as part of the value.
    if ", " not in line and (fields := parse_logfmt(line)):
        return fields
    try:
        return {name: _unquote(value.removesuffix(",")) for name, value in _SEPARATE_PAIR.findall(line)}
    except ValueError:
        return {}


def convert_logfmt(
    chunks: Iterable[bytes], head: bytes, user_roles: Mapping[str, str], report: Report
) -> Iterator[bytes]:
    """Yield the operations as JSON, and drop the other lines. All values are strings, as in CSV.

    A line is an operation if its names look like the columns of a history, such as `client` and `op`.
    """
    report.guesses.append(Guess("lines", "logfmt"))
    words = collect_words(map(parse_logfmt, head.decode(errors="replace").split("\n")), user_roles)
    is_operation: dict[tuple[str, ...], bool] = {}  # a cache, by the names of a line

    def convert(line: bytes, number: int) -> bytes:
        text = line.decode(errors="replace")
        fields = parse_logfmt(text)
        if (names := tuple(fields)) not in is_operation:
            present = {role: name for role, name in user_roles.items() if name in names}
            is_operation[names] = is_history(names, present)
            if is_operation[names]:
                report.note_prefix(_FIRST_PAIR.split(text, maxsplit=1)[0])
        if is_operation[names]:
            return json.dumps(fields).encode()
        drop_other_line(text, number, words, report)
        return b""

    return rewrite_lines(chunks, convert)


def _unquote(value: str) -> str:
    if not value.startswith('"'):
        return value
    return str(json.loads(value, strict=False)) if "\\" in value else value[1:-1]
