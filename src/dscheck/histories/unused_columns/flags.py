"""Detect unused columns that may say whether an operation succeeded.

    op   key  value  flag
    put  x    1      Y
    put  x    2      N
    get  x    1      Y

The hit has `Y`, so `Y` means success, and `N` may mean that the second write failed. If so, the read of 1 is
not stale.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from dscheck.common.lexicon.errors import FAILURE_TEXT
from dscheck.common.lexicon.outcomes import PLAIN_OK_STATUSES
from dscheck.histories.alternatives import fail_operations, forget_outcomes
from dscheck.histories.history import OK
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.sources.column import Mask
from dscheck.histories.unused_columns.correlations import CONCLUSIVE, Correlation, format_functions
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import (
    Sample,
    collect_cells,
    group_rows,
    is_default,
    parse_boolean,
)

_MAX_STATUSES: Final = 5
"""A column with more distinct cells is not taken for a status."""
_MANY_FAILURES: Final = 10
"""A flag is *common* if it marks at least this many operations as failed, and at least a fifth of all."""


def find_outcome(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a flag that is the same on all hits, and differs on other operations, as in the example above."""
    is_flag = sample.is_boolean or (len(sample.cells) == 2 and all(map(_is_letter, sample.cells)))
    affirmative = sample.cells & PLAIN_OK_STATUSES if 1 < len(sample.cells) <= _MAX_STATUSES else set()
    if topic.is_descriptive or not (is_flag or affirmative):
        return
    # The cell that means success is that of the hits. Without hits it is a word such as "ok" (`affirmative`),
    # or else a word for true. An outcome has exactly one such cell, and some write has it too.
    on_hits = collect_cells(sample.hits) - {""}
    successes = on_hits or affirmative or set(filter(parse_boolean, sample.cells))
    if len(successes) != 1 or not successes & collect_cells(sample.writes):
        return
    # A function that never fills the column has no outcome there, so its empty cells are no failures.
    functions = {row.call.function for row in sample.filled}
    failures = sample.cells - successes or {""}  # loggers often omit what is false
    # A cell such as "not found" is a result, and no failure.
    failures = {cell for cell in failures if not is_not_found_error(cell)}
    flagged = [row for row in sample.rows if row.cell in failures and row.call.function in functions]
    # A hit has succeeded, so if it has one of these cells, they do not mean failure.
    if not flagged or any(row.cell in failures and row.call.function in functions for row in sample.hits):
        return
    rows = sample.mark(failures) & sample.history.calls(*functions)
    # The cells restate the known outcome if they are also on operations that failed or are indeterminate.
    restates_outcome = bool((rows & (sample.history.outcome != OK)).any())
    if (topic is Topic.PRESENCE or restates_outcome) and all(row.call.is_negative for row in flagged):
        return  # the results already say that these operations found nothing, or were refused
    # Without hits, nothing shows which cell means success. A flag that would make so many operations fail
    # probably means something else, so it does not put a pass in doubt.
    is_common = not sample.hits and len(flagged) >= max(_MANY_FAILURES, len(sample.rows) // 5)
    yield Correlation(
        phrase="is a flag that may be the outcome",
        role="outcome",
        # The option `outcomes` cannot name an empty cell.
        statuses="" if "" in failures else _format_statuses(successes, failures),
        may_hide=not is_common,
        cleared_by=partial(fail_operations, rows),
        explained_by=partial(forget_outcomes, rows),
    )


def _is_letter(cell: str) -> bool:
    return len(cell) == 1 and cell.isalpha()


def _format_statuses(successes: set[str], failures: set[str]) -> str:
    return ",".join(
        f"{cell}={'ok' if cell in successes else 'fail'}" for cell in sorted(successes | failures)
    )


def find_errors(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find error codes or messages on operations that count as successful, but on no hit.

        op   key  value  note
        put  x    1
        put  x    2      access denied
        get  x    1

    The second write may have failed.
    """
    on_hits = collect_cells(sample.hits)
    errors = {
        cell for cell in sample.cells - on_hits if FAILURE_TEXT.search(cell) and not is_not_found_error(cell)
    }
    if not topic.is_descriptive and not sample.is_boolean and all(map(is_default, on_hits)):
        # The hits leave the column unset, as they would leave a column of errors. A cell on every read that
        # found nothing would just mean "not found". But if some of those reads leave it unset too, then the
        # cell on the others means something else, and counts as an error whatever its words.
        misses = collect_cells(row for row in sample.reads if row.call.is_negative)
        if len(misses) > 1 and any(map(is_default, misses)):
            errors |= {cell for cell in misses if not is_default(cell)}
    # a compare-and-set that returned false is already known to have been refused
    rows = [
        row for row in sample.filled if row.cell in errors and (row.call.is_read or not row.call.is_negative)
    ]
    if rows:
        marked = sample.mark(collect_cells(rows))
        yield report_failures(f"may report errors of {format_functions(rows)}", marked)


def find_remarks(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find words on a few operations, none of which is a hit. They may be errors in any wording.

        op   key  value  note
        put  x    1
        put  x    2      no answer
        get  x    1

    That is weak evidence. So it may explain a violation, as it does here, but it leaves a pass as it is.
    """
    if sample.numbers or sample.is_boolean or topic in (Topic.LOCATION, Topic.TIME):
        return
    on_hits = collect_cells(sample.hits)
    remarks = {cell for cell in sample.cells - on_hits if not (is_default(cell) or is_not_found_error(cell))}
    groups = group_rows(sample.rows, lambda row: row.call.function)
    # "A few" means that each function leaves the column unset in at least half of its calls.
    is_sparse = all(2 * sum(is_default(row.cell) for row in rows) >= len(rows) for rows in groups)
    if on_hits and remarks and is_sparse:
        yield Correlation(
            phrase="is set on a few operations that may have failed",
            role="outcome",
            may_hide=False,
            explained_by=partial(forget_outcomes, sample.mark(remarks)),
        )


def find_unread_writes(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a cell that marks writes whose values are never read, although those of other writes are.

    Suppose that a column is `a` on 20 writes, all of whose values are read, and `b` on 20 writes, none of
    whose values are. That is hardly chance, so `b` may mean that a write failed.
    """
    # If the column names a node whose writes are never read, then that node loses writes: a real bug.
    if topic in (Topic.LOCATION, Topic.MEASURE):
        return
    read_entries = {(row.call.key, row.call.value) for row in sample.reads}
    keys = {key for key, _ in read_entries}
    writes = [
        row for row in sample.gapless if not row.call.is_read and row.call.value and row.call.key in keys
    ]
    groups = group_rows(writes, lambda row: row.cell)
    if not 1 < len(groups) <= _MAX_STATUSES:
        return
    read_counts = [sum((row.call.key, row.call.value) in read_entries for row in group) for group in groups]
    unread = [row for group, count in zip(groups, read_counts, strict=True) if not count for row in group]
    share_read = sum(read_counts) / len(writes)
    # The probability of this if the cell had no effect on being read.
    chance_all_unread = (1 - share_read) ** len(unread)
    if chance_all_unread < CONCLUSIVE:
        yield report_failures("marks writes that no read sees", sample.mark_alike(unread))


def report_failures(phrase: str, rows: Mask) -> Correlation:
    """Return the correlation of a column according to which the operations in `rows` may have failed.

    A pass stands if it remains once they have failed, so that no read may see their writes. A violation
    stands if it remains once they are indeterminate, which permits the most.
    """
    return Correlation(
        phrase=phrase,
        role="outcome",
        cleared_by=partial(fail_operations, rows),
        explained_by=partial(forget_outcomes, rows),
    )
