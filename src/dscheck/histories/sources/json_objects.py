"""Parse a file of JSON objects: one per line, concatenated, or in a list.

>>> list(parse_first_objects(b'[{"op": "get"}, {"op": "put"}, {"op": '))
[{'op': 'get'}, {'op': 'put'}]
"""

import json
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.histories.encoding import parse_fraction
from dscheck.histories.errors import HistoryError
from dscheck.histories.sources.files import read_text

Object = dict[str, Any]

_SURROGATE_ESCAPE: Final = re.compile(r"\\u[dD]")
"""The start of an escape that may be half of a UTF-16 surrogate pair. A lone half is not valid in UTF-8."""
_SEPARATORS: Final = re.compile(r"[\s,]*")
_MAX_INTEGER_DIGITS: Final = 4000
"""Python refuses to convert integers of more than 4,300 digits to and from text."""


def _reject_constant(name: str) -> None:
    raise ValueError(f"the number {name} is not supported")


def _build_dict(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    entries = dict(pairs)
    if len(entries) < len(pairs):
        raise ValueError("a JSON object has a duplicate key")
    return entries


def _parse_int(digits: str) -> int:
    if len(digits) > _MAX_INTEGER_DIGITS:
        raise ValueError(f"an integer has {len(digits):,} digits; the limit is {_MAX_INTEGER_DIGITS:,}")
    return int(digits)


DECODER: Final = json.JSONDecoder(
    parse_constant=_reject_constant,
    parse_float=parse_fraction,
    parse_int=_parse_int,
    object_pairs_hook=_build_dict,
)
"""A strict JSON decoder.

It keeps numbers exact, and raises ValueError for NaN, infinities and duplicate keys.
"""


class Objects(NamedTuple):
    objects: list[Object]
    lines: list[int]
    is_truncated: bool = False
    """Whether an incomplete last object was dropped."""


class _UnsupportedValueError(ValueError):
    """A number or string that a history cannot hold, in the object that begins at `offset`."""

    def __init__(self, problem: str, offset: int) -> None:
        super().__init__(problem)
        self.offset = offset


def read_objects(path: Path, *, truncated: bool = False) -> Objects:
    """Read the objects of a file, dropping an incomplete last one if `truncated`.

    Raises HistoryError, with the line, if the file has anything other than JSON objects.
    """
    text = read_text(path)
    parsed, lines = [], []
    line, counted = 1, 0  # `line` is the line of the offset `counted`
    try:
        for item, offset in _parse_objects(text):
            line, counted = line + text.count("\n", counted, offset), offset
            parsed.append(item)
            lines.append(line)
    except json.JSONDecodeError as error:
        # Only an error in the last line that is not blank can come from a file that was cut off.
        is_last = not text[error.pos :].partition("\n")[2].strip()
        if truncated and is_last:
            return Objects(parsed, lines, is_truncated=True)
        fix = "repair it or, if it is no operation, skip such lines with {ignore_lines=REGEX}"
        if is_last:
            fix = "if the file was truncated, read it with {truncated=True}"
        problem = f"invalid JSON: {error.msg}"
        raise HistoryError(problem, file=path, line=error.lineno, fix=fix) from None
    except _UnsupportedValueError as error:
        raise HistoryError(str(error), file=path, line=text.count("\n", 0, error.offset) + 1) from None
    return Objects(parsed, lines)


def parse_first_objects(head: bytes) -> Iterator[Object]:
    """Yield the objects at the beginning of a file, up to the first malformed or incomplete one."""
    with suppress(ValueError, RecursionError):
        for item, _ in _parse_objects(head.decode(errors="ignore")):
            yield item


def _parse_objects(text: str) -> Iterator[tuple[Object, int]]:
    offset = _skip_separators(text, 0)
    is_list = text.startswith("[", offset)
    if is_list:
        offset = _skip_separators(text, offset + 1)
    while offset < len(text) and not (is_list and text[offset] == "]"):
        try:
            item, end = DECODER.raw_decode(text, offset)
        except json.JSONDecodeError:
            raise
        except ValueError as error:  # such as NaN
            raise _UnsupportedValueError(str(error), offset) from None
        if not isinstance(item, dict):
            raise json.JSONDecodeError("Expecting an object", text, offset)
        if _SURROGATE_ESCAPE.search(text, offset, end) and _has_lone_surrogate(item):
            raise _UnsupportedValueError("a string contains half of a surrogate pair", offset)
        yield item, offset
        offset = _skip_separators(text, end)
    if is_list and text[offset:].strip() != "]":
        raise json.JSONDecodeError("the list is not closed, or text follows it", text, offset)


def _has_lone_surrogate(item: Object) -> bool:
    try:
        json.dumps(item, ensure_ascii=False, default=str).encode("utf-8")
    except UnicodeEncodeError:
        return True
    return False


def _skip_separators(text: str, offset: int) -> int:
    match = _SEPARATORS.match(text, offset)
    return match.end() if match else offset
