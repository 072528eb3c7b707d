"""Detect unused columns that may be the real time of the operations.

Without times, only the order within each process is checked, so a stale read passes. If the log does have
times under a header that the reader does not know, such as `asctime`, that pass must not count.
"""

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Final

import numpy as np

from dscheck.histories.unused_columns.correlations import Correlation
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.redundancy import is_row_number
from dscheck.histories.unused_columns.sample import Sample, group_rows

_DURATION: Final = re.compile(r"(pt)?([0-9.]+ ?([nuµμm]?s|m|h))+")
_MANY_STEPS: Final = 8
"""A size or a latency counts as a clock only if it rises, or falls, this often. Fewer steps may be chance."""
_MONOTONIC_RATIO: Final = 10
"""A clock moves in one direction at least this many times as often as in the other. It may be set back."""


def find_time(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """In a history without times, find dates, Unix times, or numbers that advance like a clock.

        client  op   key  value  asctime
        ann     put  x    1      10:00:01
        bob     get  x           10:00:05

    By `asctime`, Bob's read is stale, which the history without it cannot show.
    """
    if sample.history.ordered_in_time or len(sample.cells) < 2:
        return
    rises, falls = _count_steps(sample)
    if phrase := _describe_time(sample, topic, rises, falls):
        # If the column runs backwards within a process, even the order of that process's rows is in doubt.
        # For dates and Unix times, one fall is enough. Other numbers must fall more often than they rise.
        is_unsorted = falls > rises or (falls > 0 and (sample.has_dates or sample.has_epoch_times))
        affected = np.ones(len(sample.history), np.bool_) if is_unsorted else None
        first = sample.filled[0].cell
        yield Correlation(phrase=phrase, role="invoked", example=sample.sort_key(first), affected=affected)


def find_real_time(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find times that vary, although the times in use make all operations begin, or end, together.

        client  op   key  value  start                 end                   seen
        ann     put  x    1      2024-01-01T00:00:00Z  2024-01-02T00:00:00Z  2024-01-01T10:00:01Z
        bob     get  x           2024-01-01T00:00:00Z  2024-01-02T00:00:00Z  2024-01-01T10:00:05Z

    If `start` and `end` are taken as the times, all operations overlap, and almost any result passes. But
    they are the bounds of the query that exported the log, and the real time is in `seen`.
    """
    history = sample.history
    if topic is Topic.MEASURE or len(sample.cells) < 2 or not (sample.has_dates or sample.has_epoch_times):
        return
    rows = [row.call.row for row in sample.rows]
    clocks = (history.invoke_time, history.return_time)
    if any(times is not None and np.ptp(times[rows]) == 0 for times in clocks):
        first = sample.filled[0].cell
        yield Correlation(
            phrase="holds times that vary, while all operations overlap",
            role="invoked",
            example=sample.sort_key(first),
        )


def find_other_order(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find times that contradict the order of the events in the file, if that order stands for real time.

        client  type    op   key  value  asctime
        ann     invoke  put  x    1      10:00:07
        ann     ok      put  x    1      10:00:08
        bob     invoke  get  x           10:00:01
        bob     ok      get  x           10:00:02

    The rows say that the read followed the write, and `asctime` says the opposite. The file may be the logs
    of two clients, one after the other.
    """
    history = sample.history
    if not history.ordered_in_time or history.invoke_time is not None or topic is Topic.MEASURE:
        return
    # A version may look like a Unix time without being the time of the event.
    is_time = sample.has_dates or (sample.has_epoch_times and topic is not Topic.VERSION)
    if is_time and len(sample.filled) == len(sample.rows) and any(sample.iter_falls()):
        yield Correlation(
            phrase="holds times that contradict the order of the rows",
            role="time",
            affected=np.ones(len(history), np.bool_),
        )


def _describe_time(sample: Sample, topic: Topic, rises: int, falls: int) -> str:
    """Return why the column may be a time, or "".

    The first two tests accept columns that look like times, or whose header says so. The next two reject
    columns with another evident meaning. What remains counts if it has durations, such as `1m30s`, or if it
    moves like a clock. A MEASURE is usually a latency, which orders no operations, so it needs more evidence.
    """
    if sample.has_dates and topic is not Topic.MEASURE:
        return "holds dates or times"
    if sample.numbers and (topic is Topic.TIME or (sample.has_epoch_times and not is_row_number(sample))):
        return "holds numbers that may be times"
    if sample.is_boolean or topic in (Topic.CONTEXT, Topic.LOCATION):
        return ""
    if topic is Topic.MEASURE and max(rises, falls) < _MANY_STEPS:
        return ""
    is_quantity = sample.numbers or sample.has_dates or all(map(_DURATION.fullmatch, sample.cells))
    if is_quantity and not sample.numbers and topic is not Topic.MEASURE:
        return "holds durations that may count from the start"
    return "advances like a clock" if is_quantity and _runs_like_a_clock(sample, rises, falls) else ""


def _runs_like_a_clock(sample: Sample, rises: int, falls: int) -> bool:
    """Return whether the cells move mostly in one direction. Row numbers do, but add nothing to the file."""
    if is_row_number(sample):
        return False
    # A cell that is constant within each process is no clock. But if each process has only one operation,
    # there is no evidence either way.
    if not rises and not falls:
        return len({row.call.process for row in sample.filled}) == len(sample.filled)
    return _MONOTONIC_RATIO * min(rises, falls) <= max(rises, falls)  # a log may be sorted newest first


def _count_steps(sample: Sample) -> tuple[int, int]:
    rises = falls = 0
    for rows in group_rows(sample.filled, lambda row: row.call.process):
        cells = [sample.sort_key(row.cell) for row in rows]
        rises += sum(before < after for before, after in pairwise(cells))
        falls += sum(before > after for before, after in pairwise(cells))
    return rises, falls
