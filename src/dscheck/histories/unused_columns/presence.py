"""Detect unused columns that may say whether a read found something."""

from collections.abc import Iterator
from functools import partial

from dscheck.histories.unused_columns.correlations import Correlation, empty_results
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import (
    Sample,
    collect_cells,
    group_rows,
    is_default,
    parse_boolean,
)


def find_misses(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a flag that may mean "not found" on reads that have a result.

        op   key  value  has
        put  x    5
        get  x    5      true
        get  y    0      false

    Go returns `0, false` for a missing key, so the last read may have found nothing.

    The 0 is then a placeholder. It is a default that no write wrote, so that read is no hit. The correlation
    offers the history in which such reads returned nil.
    """
    reads = [
        row for row in sample.reads if row.cell and row.call.meaning and row.call.meaning.may_find_nothing
    ]
    if len(collect_cells(reads)) > 2 or topic.is_descriptive:
        return
    on_hits = collect_cells(sample.hits)
    on_writes = collect_cells(sample.writes) - {""}
    # Writes should leave such a flag empty. With a header such as `found`, they may also all have one cell.
    is_about_reads = len(on_writes) <= 1 if topic is Topic.PRESENCE else not on_writes
    for group in group_rows(reads, lambda row: row.cell):
        cell, results = group[0].cell, {row.call.value for row in group} - {""}
        # The cell may mean "not found" in two cases. In the first, no hit has it, so its reads returned only
        # placeholders. It must also differ from some other cell of the column, or be a default.
        has_placeholders = cell not in on_hits and (len(sample.cells) > 1 or is_default(cell))
        # In the second, the placeholder may look like a real value. The cell must then be a word for false.
        # And either the header is like `found`, or the reads have two cells, and those with this one all have
        # the same result.
        is_negative = parse_boolean(cell) is False or cell == "miss"
        is_contrasted = len(results) == 1 and len(collect_cells(reads)) == 2
        may_deny = is_negative and is_about_reads and (is_contrasted or topic is Topic.PRESENCE)
        if results and (has_placeholders or may_deny):
            reading = partial(empty_results, sample.mark_alike(group))
            yield Correlation(
                phrase="may say that a read found nothing", cleared_by=reading, explained_by=reading
            )


def find_hits(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a flag that says "found" on reads without a result.

        op   key  value  found
        put  x    5
        get  x    5      true
        get  x           true

    The last read seems to have found nothing, but its value may just be missing from the log.
    """
    rows = [row for row in sample.reads if not row.call.value and parse_boolean(row.cell)]
    on_hits = collect_cells(sample.hits)
    if topic is Topic.PRESENCE and rows and on_hits and all(map(parse_boolean, on_hits)):
        phrase = "says that a read without a result found something"
        yield Correlation(phrase=phrase, affected=sample.mark(collect_cells(rows)))
