"""Line numbers in a history of several files, or with several records in one line.

The readers know only one line number for each operation. So while several files are read, each line number is
packed: it has the number of its file in the high bits. Files are numbered from 1, so that a packed line
always differs from a plain one.

>>> packed = get_line_offset(1) + 7  # line 7 of the second file
>>> _unpack_text(f"see line {packed}", ["ann.csv", "bob.csv"])
'see line 7 of bob.csv'

Afterwards, `unpack_lines` and `unpack_errors` restore the plain lines and the file names.

Likewise, the records of a JSON list on one line get distinct numbers from `pack_indices`. `unpack_indices`
restores their lines, and keeps the indices for reports.
"""

import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.errors import HistoryError
from dscheck.histories.history import History, change_versioned

Lines = npt.NDArray[np.int64]

_LINES_PER_FILE: Final = 1 << 40
"""Must match `FILE_SHIFT` in the engine."""
_FIRST_INDEX: Final = _LINES_PER_FILE >> 1
"""The packed index 0, which exceeds every plain line. Must match `INDEX_BIT` in the engine."""
_PACKED_INDEX: Final = re.compile(r"\b(?:on )?line (\d[\d,]{10,23}\d)\b")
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
    history = _rewrite_messages(history, partial(_unpack_text, names=names))
    return replace(
        change_versioned(history, partial(unpack_lines, paths=paths)),
        line=lines,
        file=(numbers - 1).astype(np.int32),
        files=names,
    )


def pack_indices(lines: Lines) -> Lines:
    """Return a distinct number for each record, given the lines of all. Each keeps the bits of its file."""
    offsets = lines - lines % _LINES_PER_FILE
    return offsets + _FIRST_INDEX + np.arange(len(lines)) - np.searchsorted(offsets, offsets)


def split_indices(packed: Lines, record_lines: Lines) -> tuple[Lines, Lines]:
    """Return the lines and the indices of some records. `record_lines` is the argument of `pack_indices`."""
    positions = np.searchsorted(pack_indices(record_lines), packed)
    return record_lines[positions], packed % _FIRST_INDEX


def unpack_indices(history: History, record_lines: Lines) -> History:
    """Split the packed indices into the columns `line` and `index`, and unpack those in messages."""
    line, index = split_indices(history.line, record_lines)
    history = change_versioned(history, partial(unpack_indices, record_lines=record_lines))
    return replace(_rewrite_messages(history, _unpack_index_text), line=line, index=index)


@contextmanager
def unpack_index_errors(record_lines: Lines | None = None) -> Iterator[None]:
    """Unpack the indices in a HistoryError from the block. Without `record_lines`, its line becomes 1."""
    try:
        yield
    except HistoryError as error:
        for part in (error, *getattr(error, "questions", ())):
            part.problem = _unpack_index_text(part.problem)
            if part.line is None or not part.line & _FIRST_INDEX:
                continue
            part.index = part.line % _FIRST_INDEX
            if record_lines is None:
                part.line -= _FIRST_INDEX + part.index - 1
            else:
                part.line = int(split_indices(np.array([part.line]), record_lines)[0][0])
        raise


def _unpack_index_text(text: str) -> str:
    def unpack(match: re.Match[str]) -> str:
        number = int(match[1].replace(",", ""))
        if not number & _FIRST_INDEX:
            return match[0]
        return f"{'at ' if match[0].startswith('on') else ''}index {number % _FIRST_INDEX:,}"

    return _PACKED_INDEX.sub(unpack, text)


def _rewrite_messages(history: History, rewrite: Callable[[str], str]) -> History:
    left_out = tuple(
        replace(omission, reason=rewrite(omission.reason)) for omission in history.account.left_out
    )
    return replace(history, account=replace(history.account, left_out=left_out))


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
