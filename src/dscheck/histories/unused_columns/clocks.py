"""Columns that may be the real time of a history that has no times."""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Final

import numpy as np

from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.redundancy import is_row_number
from dscheck.histories.unused_columns.sample import Sample, group_rows
from dscheck.histories.unused_columns.ties import Tie

_DURATION: Final = re.compile(r"(pt)?([0-9.]+ ?([nuµμm]?s|m|h))+")
_MANY_STEPS: Final = 8
"""A size or a latency counts as a clock only with this many steps in one direction; fewer may be chance."""


def find_time(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """In a history without times, find dates, Unix times, or numbers that advance like a clock."""
    if sample.history.ordered_in_time or len(sample.cells) < 2:
        return
    rises, falls = _count_steps(sample)
    if phrase := _describe_time(sample, topic, rises, falls):
        # if it runs backwards within a process, even the order of that process's rows is in doubt
        is_unsorted = falls > rises or (falls > 0 and (sample.has_dates or sample.has_epoch_times))
        affected = np.ones(len(sample.history), np.bool_) if is_unsorted else None
        first = sample.filled[0].cell
        yield Tie(phrase=phrase, role="invoked", example=sample.sort_key(first), affected=affected)


def find_real_time(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find times that vary, although the times in use make all operations begin, or end, together.

    Then the wrong column was taken as the time: for example, a bound of the query that exported the log.
    """
    history = sample.history
    if topic is Topic.MEASURE or len(sample.cells) < 2 or not (sample.has_dates or sample.has_epoch_times):
        return
    rows = [row.call.row for row in sample.rows]
    clocks = (history.invoke_time, history.return_time)
    if any(times is not None and np.ptp(times[rows]) == 0 for times in clocks):
        first = sample.filled[0].cell
        yield Tie(
            phrase="holds times that vary, while all operations overlap",
            role="invoked",
            example=sample.sort_key(first),
        )


def find_other_order(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find times that contradict the order of the events in the file, if that order stands for real time."""
    history = sample.history
    if not history.ordered_in_time or history.invoke_time is not None or topic is Topic.MEASURE:
        return
    is_time = sample.has_dates or (sample.has_epoch_times and topic is not Topic.VERSION)
    if is_time and len(sample.filled) == len(sample.rows) and any(sample.iter_falls()):
        yield Tie(
            phrase="holds times that contradict the order of the rows",
            role="time",
            affected=np.ones(len(history), np.bool_),
        )


def _describe_time(sample: Sample, topic: Topic, rises: int, falls: int) -> str:
    """Return why the column may be a time, or "". A latency does not count, since it orders no operations."""
    if sample.has_dates and topic is not Topic.MEASURE:
        return "holds dates or times"
    if sample.numbers and (topic is Topic.TIME or (sample.has_epoch_times and not is_row_number(sample))):
        return "holds numbers that may be times"
    if sample.is_boolean or topic in (Topic.CONTEXT, Topic.PLACE):
        return ""
    if topic is Topic.MEASURE and max(rises, falls) < _MANY_STEPS:
        return ""
    is_amount = sample.numbers or sample.has_dates or all(map(_DURATION.fullmatch, sample.cells))
    if is_amount and not sample.numbers and topic is not Topic.MEASURE:
        return "holds durations that may count from the start"
    return "advances like a clock" if is_amount and _runs_like_a_clock(sample, rises, falls) else ""


def _runs_like_a_clock(sample: Sample, rises: int, falls: int) -> bool:
    if is_row_number(sample):
        return False
    if not rises and not falls:  # a constant of each process, unless each has only one operation
        return len({row.call.process for row in sample.filled}) == len(sample.filled)
    return 10 * min(rises, falls) <= max(rises, falls)  # nearly all steps go in one direction


def _count_steps(sample: Sample) -> tuple[int, int]:
    """Count how often the cell rises, and how often it falls, from one operation of a process to its next."""
    rises = falls = 0
    for rows in group_rows(sample.filled, lambda row: row.call.process):
        cells = [sample.sort_key(row.cell) for row in rows]
        rises += sum(before < after for before, after in pairwise(cells))
        falls += sum(before > after for before, after in pairwise(cells))
    return rises, falls
