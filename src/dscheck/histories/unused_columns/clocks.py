"""Columns that may be the real time of a history that has none."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

import numpy as np

from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.redundancy import is_row_number
from dscheck.histories.unused_columns.sample import Sample, group_rows
from dscheck.histories.unused_columns.ties import Tie

_DATE_OR_CLOCK: Final = re.compile(
    r"(?<![0-9.])[0-9]{1,2}:[0-9]{2}(?![0-9a-f])|[0-9]:[0-9]{2}:[0-9]{2}|[0-9]{8}[t _-][0-9]{6}"
    r"|^[0-9]{4}[/-][0-9]{2}[/-][0-9]{2}"
)
"""More lenient than the reader: a mapping can parse any form."""
_DURATION: Final = re.compile(r"(pt)?([0-9.]+ ?([nuµμm]?s|m|h))+")
_MIN_EPOCH: Final = 10**9


def find_time(sample: Sample, topic: Topic) -> Iterator[Tie]:
    if sample.history.ordered_in_time or len(sample.cells) < 2:
        return
    rises, falls = _count_steps(sample)
    if has_dates(sample) and topic is not Topic.MEASURE:
        phrase = "holds dates or times"
    elif sample.is_boolean or topic in (Topic.CONTEXT, Topic.MEASURE):
        return
    elif has_epoch_times(sample) or (topic is Topic.TIME and sample.numbers):
        phrase = "holds numbers that may be times"
    elif all(map(_DURATION.fullmatch, sample.cells)) and not sample.numbers:
        phrase = "holds durations that may count from the start"
    elif sample.numbers and _runs_like_a_clock(sample, rises, falls):
        phrase = "advances like a clock"
    else:
        return
    # if it runs backwards within a process, even the order of that process's rows is in doubt
    affected = np.ones(len(sample.history), np.bool_) if falls else None
    yield Tie(phrase=phrase, role="invoked", affected=affected)


def has_dates(sample: Sample) -> bool:
    return 2 * sum(bool(_DATE_OR_CLOCK.search(cell)) for cell in sample.cells) > len(sample.cells)


def has_epoch_times(sample: Sample) -> bool:
    """Return whether the cells are large numbers that lie close together."""
    numbers = [number for number in sample.numbers.values() if number]
    return bool(numbers) and min(numbers) >= _MIN_EPOCH and max(numbers) < 1.01 * min(numbers)


def _runs_like_a_clock(sample: Sample, rises: int, falls: int) -> bool:
    if is_row_number(sample):
        return False
    if not rises and not falls:  # a constant of each process, unless each has only one operation
        return len({row.call.process for row in sample.filled}) == len(sample.filled)
    return 10 * min(rises, falls) <= max(rises, falls)


def _count_steps(sample: Sample) -> tuple[int, int]:
    """Count how often the cell rises, and how often it falls, from one operation of a process to its next."""
    rises = falls = 0
    for rows in group_rows(sample.filled, lambda row: row.call.process):
        cells: list[Any] = [sample.numbers.get(row.cell, row.cell) for row in rows]
        rises += sum(before < after for before, after in pairwise(cells))
        falls += sum(before > after for before, after in pairwise(cells))
    return rises, falls
