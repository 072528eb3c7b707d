"""Columns that say nothing new: renderings of the operation, sizes of its value, and row numbers."""

from __future__ import annotations

import re
from operator import attrgetter
from typing import Final

import numpy as np

from dscheck.histories.unused_columns.sample import Row, Sample, group_by_case, is_default

_WORD: Final = re.compile(r"[^\W_]+")


def is_redundant(sample: Sample) -> bool:
    """Return whether the cells vary, but follow from what the history already has."""
    return len(sample.cells) > 1 and (_is_copy(sample) or _is_size(sample) or _is_rendering(sample))


def is_row_number(sample: Sample) -> bool:
    """Return whether the cells count the lines, the operations, or the operations of each process."""
    numbers, rows = sample.numbers, sample.filled
    if len(numbers) < 2 or len(rows) < len(sample.rows) or sample.is_boolean:
        return False
    lines = sample.history.line
    if len({numbers[row.cell] - int(lines[row.call.row]) for row in rows}) == 1:
        return True
    if len({numbers[row.cell] - row.call.row for row in rows}) == 1:
        return True
    # Compare the first cells with the number of earlier operations of their process. Counting is quadratic.
    processes = sample.history.process[:10_000]
    offsets = set()
    for call, cell in sample.leading[:100]:
        if call.row < len(processes):
            earlier = np.count_nonzero(processes[: call.row] == processes[call.row])
            offsets.add(numbers[cell] - int(earlier))
    return offsets in ({0}, {1})  # they count from 0, or from 1


def _is_copy(sample: Sample) -> bool:
    parts = map(attrgetter, ("value", "key", "process"))
    return any(all(row.cell == part(row.call) for row in sample.filled) for part in parts)


def _is_size(sample: Sample) -> bool:
    """Return whether the cells are the lengths of the values, plus a constant for each function."""
    numbers = sample.numbers
    rows = [row for row in sample.filled if row.call.value and not is_default(row.cell)]
    if not numbers or sample.is_boolean or len({len(row.call.value) for row in rows}) < 2:
        return False
    overheads = {(row.call.function, numbers[row.cell] - len(row.call.value)) for row in rows}
    functions = {function for function, _ in overheads}
    if len(overheads) > len(functions):
        return False
    # with one row for each function, any numbers would fit some constants
    return len(rows) > len(functions) + 1 or not any(overhead for _, overhead in overheads)


def _is_rendering(sample: Sample) -> bool:
    """Return whether the cells are templates, one for each function, filled in with the row's own parts."""
    if sample.numbers or any(len(_WORD.findall(cell)) < 2 for cell in sample.cells):
        return False
    groups = group_by_case(sample.filled)
    for first, *others in groups:
        template = extract_template(first)
        if any(extract_template(row) != template for row in others):
            return False
    return any(extract_template(row) != _WORD.findall(row.cell) for row in sample.filled)


def extract_template(row: Row) -> list[str]:
    """Return the words of the cell that are not the operation's process, key or value."""
    own = set(_WORD.findall(f"{row.call.process} {row.call.key} {row.call.value}"))
    return [word for word in _WORD.findall(row.cell) if word not in own]
