"""Detect unused columns that may be the result of reads, their default, or an option of theirs."""

from collections.abc import Iterator
from functools import partial

import numpy as np

from dscheck.common.lexicon.options import GUARANTEE_OPTIONS
from dscheck.common.lexicon.outcomes import COMMON_OUTCOME_WORDS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.alternatives import forget_outcomes
from dscheck.histories.tables.statuses import lookup_status
from dscheck.histories.unused_columns.correlations import Correlation, empty_results, format_functions
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.parameters import MAX_OPTIONS
from dscheck.histories.unused_columns.sample import (
    Sample,
    collect_cells,
    group_rows,
    is_default,
    parse_boolean,
)


def find_result(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a column that is filled for a function whose results are all missing.

        op   key  value  got
        put  x    a
        get  x           a

    The read seems to have found nothing, but its result may be in `got`.
    """
    written = {row.call.value for row in sample.writes} - {""}
    is_about_reads = all(is_default(row.cell) for row in sample.writes)
    for rows in group_rows(sample.reads, lambda row: row.call.function):
        cells, meaning = collect_cells(rows) - {""}, rows[0].call.meaning
        if not cells or not meaning or not meaning.needs_result or any(row.call.value for row in rows):
            continue
        # Cells that are all written values are evidence under any header, unless they are numbers, which may
        # be equal by chance. Weaker evidence counts only if the header is not descriptive: the function must
        # always return a value, some cell is a written value, or no write sets the column.
        repeats_values = cells <= written and not sample.numbers
        is_likely = not meaning.may_find_nothing or cells & written or is_about_reads
        if repeats_values or (is_likely and not topic.is_descriptive and not all(map(is_default, cells))):
            phrase = f"is filled for {format_functions(rows)}, which has no result"
            yield Correlation(
                phrase=phrase, role="result", affected=sample.history.calls(rows[0].call.function)
            )


def find_default(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find reads that return their own cell, although it was never written, as `get(key, default)` does.

        op   key  value  fallback
        put  x    a
        get  y    zero   zero

    The read may have found nothing.
    """
    if topic.is_descriptive or any(row.cell for row in sample.writes):
        return
    history = sample.history
    # For each cell that a read has returned, the index of one such read. Real defaults are few.
    echoes = {row.cell: row.call.row for row in sample.reads if row.cell and row.cell == row.call.value}
    if len(echoes) > MAX_OPTIONS:
        return
    rows = np.zeros(len(history), np.bool_)
    for cell, row in echoes.items():
        default = history.result[row]
        is_written_to_key = np.isin(history.key, history.key[history.argument == default])
        rows |= sample.mark({cell}) & (history.result == default) & ~is_written_to_key
    if rows.any():
        phrase = "may be what a read returns if it finds nothing"
        yield Correlation(phrase=phrase, may_hide=False, explained_by=partial(empty_results, rows))


def find_read_options(sample: Sample, topic: Topic, header: str) -> Iterator[Correlation]:
    """Find cells that only reads have. They may request a past version, or a weaker consistency level.

        op   key  value  mode
        put  x    1
        put  x    2
        get  x    1      eventual

    The read is stale, but it may have been allowed to be. That leaves a pass as it is.
    """
    words = set(split_name(header))
    # A column such as `consistent`, with true in all filled cells, weakens nothing. One such as `status` or
    # `hit` is an outcome, and no request.
    always_requests_guarantee = words & GUARANTEE_OPTIONS and all(map(parse_boolean, sample.cells))
    if always_requests_guarantee or words & (COMMON_OUTCOME_WORDS | {"hit", "miss"}):
        return
    reads = [row for row in sample.filled if row.call.meaning and row.call.meaning.is_read_only]
    of_writes = collect_cells(sample.writes)
    # Two kinds of cell are left to other detectors: one that only negative reads have, and one that equals
    # the result of its read.
    options = collect_cells(row for row in reads if not row.call.is_negative and row.cell != row.call.value)
    rows = [row for row in reads if row.cell in options - of_writes]
    if not rows or len(of_writes) != 1 or topic in (Topic.MEASURE, Topic.TIME, Topic.PRESENCE):
        return
    if topic.is_descriptive and of_writes != {""}:  # in a short log, the writes may agree by chance
        return
    # statuses such as 200 say how a read ended, and not what it requested
    if topic is Topic.UNKNOWN and not sample.is_boolean and all(map(lookup_status, sample.cells)):
        return
    is_choice = of_writes <= collect_cells(reads) and len(sample.cells) <= MAX_OPTIONS
    # The writes all have one cell. That fits an option of reads if the cell is a default, or is one of a few
    # that reads have too. Otherwise the column only restates the function, as "w" and "r" would.
    if not (is_choice or all(map(is_default, of_writes))):
        return
    is_read = sample.history.calls(*{row.call.function for row in reads})
    # These cells request nothing. The reads with any other cell may have been allowed to be stale.
    unset = {"", *of_writes, *(collect_cells(reads) - options if sample.is_boolean else ())}
    yield Correlation(
        phrase=f"may ask {format_functions(rows)} for a past version or a weaker level",
        may_hide=False,
        explained_by=partial(forget_outcomes, is_read & ~sample.mark(unset)),
    )
