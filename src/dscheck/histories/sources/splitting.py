"""Split a file into columns in the engine, in one pass."""

from __future__ import annotations

from array import array
from collections.abc import Sequence
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

from dscheck._engine import TableSplitter
from dscheck.histories.sources.column import Column
from dscheck.histories.sources.files import read_chunks


class Split(NamedTuple):
    """The columns of a file."""

    names: list[str]
    """Those of JSON's fields."""
    columns: list[Column]
    lines: Sequence[int]
    set_aside: list[tuple[int, list[str]]]
    """The line and the cells of each row of CSV that may not be data."""


def split_file(path: Path, splitter: TableSplitter) -> Split | None:
    """Return the columns, or None if the file is malformed or unusual, so that Python has to read it."""
    with closing(read_chunks(path)) as chunks:
        table = splitter.finish() if all(map(splitter.feed, chunks)) else None
    if table is None:
        return None
    names, columns, packed_lines, set_aside = table
    lines = array("q")
    lines.frombytes(packed_lines)
    return Split(names, [Column.from_engine(*column) for column in columns], lines, set_aside)
