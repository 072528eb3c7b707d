"""Line numbers in a history of several files.

The readers know only one line number for each operation. So while several files are read, each line number is
packed: it has the number of its file in the high bits. Files are numbered from 1, so that a packed line
always differs from a plain one.

>>> packed = get_line_offset(1) + 7  # line 7 of the second file
>>> _unpack_text(f"see line {packed}", ["ann.csv", "bob.csv"])
'see line 7 of bob.csv'

Afterwards, `unpack_lines` and `unpack_errors` restore the plain lines and the file names.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History, change_versioned

_LINES_PER_FILE: Final = 1 << 40
"""Must match `FILE_SHIFT` in the engine."""
_PACKED_LINE: Final = re.compile(r"\bline (\d[\d,]{11,23}\d)\b")
"""A packed line in a message. It has at least 13 digits, which no plain line has."""


def get_line_offset(index: int) -> int:
    """Return the number that packs the lines of the file with this index, when added to them."""
    return (index + 1) * _LINES_PER_FILE


def find_common_folder(paths: Sequence[Path]) -> Path:
    return Path(os.path.commonpath([path.absolute().parent for path in paths]))


def unpack_lines(history: History, paths: Sequence[Path]) -> History:
    """Split the packed lines into the columns `file` and `line`, and unpack those in messages."""
    names = _name_files(paths)
    numbers, lines = np.divmod(history.line, _LINES_PER_FILE)
    left_out = tuple(
        replace(omission, reason=_unpack_text(omission.reason, names))
        for omission in history.account.left_out
    )
    hints = dict(history.hints)
    if "warnings" in hints:
        hints["warnings"] = [_unpack_text(warning, names) for warning in hints["warnings"]]
    return replace(
        change_versioned(history, partial(unpack_lines, paths=paths)),
        line=lines,
        file=(numbers - 1).astype(np.int32),
        files=names,
        hints=hints,
        account=replace(history.account, left_out=left_out),
    )


@contextmanager
def unpack_errors(paths: Sequence[Path]) -> Iterator[None]:
    """Unpack the lines in a HistoryError from the block. If it names no file, name the common folder."""
    try:
        yield
    except HistoryError as error:
        if error.line is not None and error.line >= _LINES_PER_FILE:
            number, error.line = divmod(error.line, _LINES_PER_FILE)
            error.file = str(paths[number - 1])
        error.problem = _unpack_text(error.problem, _name_files(paths))
        raise error.with_file(find_common_folder(paths)) from None


def _name_files(paths: Sequence[Path]) -> tuple[str, ...]:
    folder = find_common_folder(paths)
    return tuple(str(path.absolute().relative_to(folder)) for path in paths)


def _unpack_text(text: str, names: Sequence[str]) -> str:
    def unpack(match: re.Match[str]) -> str:
        number, line = divmod(int(match[1].replace(",", "")), _LINES_PER_FILE)
        return f"line {line:,} of {names[number - 1]}" if 0 < number <= len(names) else match[0]

    return _PACKED_LINE.sub(unpack, text)
