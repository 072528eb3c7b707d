"""Recognise unused columns that only repeat what the history already has.

    op   key  value  n  width  summary
    put  x    abc    1  3      wrote abc to x
    put  y    de     2  2      wrote de to y
    get  x    abc    3  3      read abc from x

`n` counts the rows, `width` is the size of the value, and `summary` renders the operation as text. Such
columns correlate strongly with the operations: `n` rises like a version, and reads repeat the `width` of a
write. But they add nothing, so most of the tests for columns that may matter skip them.
"""

import re
from operator import attrgetter
from typing import Final

import numpy as np

from dscheck.histories.unused_columns.sample import Row, Sample, group_by_case, is_default

_WORD: Final = re.compile(r"[^\W_]+")
_MAX_COMPARED_CELLS: Final = 100
_MAX_COUNTED_OPERATIONS: Final = 10_000
"""Both limits bound the cost of counting the earlier operations of a process, which is quadratic."""


def is_redundant(sample: Sample) -> bool:
    """Return whether the cells vary, but follow from what the history already has."""
    return len(sample.cells) > 1 and (_is_copy(sample) or _is_size(sample) or _is_rendering(sample))


def is_row_number(sample: Sample) -> bool:
    """Return whether the cells count the lines, the operations, or the operations of each process."""
    numbers, rows = sample.numbers, sample.filled
    if len(numbers) < 2 or len(rows) < len(sample.rows) or sample.is_boolean:
        return False
    # a counter differs by a constant from the line, or from the index of the operation
    lines = sample.history.line
    if len({numbers[row.cell] - int(lines[row.call.row]) for row in rows}) == 1:
        return True
    if len({numbers[row.cell] - row.call.row for row in rows}) == 1:
        return True
    # Compare the first cells with the number of earlier operations of their process.
    processes = sample.history.process[:_MAX_COUNTED_OPERATIONS]
    offsets = set()
    for call, cell in sample.leading[:_MAX_COMPARED_CELLS]:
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
    # A default cell, such as 0, only means that the logger did not set the field. With fewer than two
    # different lengths, nothing shows that the cells follow the length.
    rows = [row for row in sample.filled if row.call.value and not is_default(row.cell)]
    if not numbers or sample.is_boolean or len({len(row.call.value) for row in rows}) < 2:
        return False
    overheads = {(row.call.function, numbers[row.cell] - len(row.call.value)) for row in rows}
    functions = {function for function, _ in overheads}
    if len(overheads) > len(functions):  # some function would need two constants
        return False
    # With one row for each function, any numbers would fit some constants. So two more rows are required,
    # unless the cells are exactly the lengths.
    return len(rows) > len(functions) + 1 or not any(overhead for _, overhead in overheads)


def _is_rendering(sample: Sample) -> bool:
    """Return whether the cells are texts that are filled in with the row's own process, key or value.

    All rows in a group of `group_by_case` must have the same template.
    """
    if sample.numbers or any(len(_WORD.findall(cell)) < 2 for cell in sample.cells):
        return False
    groups = group_by_case(sample.filled)
    for first, *others in groups:
        template = extract_template(first)
        if any(extract_template(row) != template for row in others):
            return False
    # a text that contains no part of its operation is no rendering
    return any(extract_template(row) != _WORD.findall(row.cell) for row in sample.filled)


def extract_template(row: Row) -> list[str]:
    """Return the words of the cell that are not the operation's process, key or value."""
    own = set(_WORD.findall(f"{row.call.process} {row.call.key} {row.call.value}"))
    return [word for word in _WORD.findall(row.cell) if word not in own]
