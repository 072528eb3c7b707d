"""Detect unused columns that may say whether an operation succeeded, or whether a read found something.

A read that returned a value has certainly succeeded (see `Sample.hits`). So a cell that such reads have means
success, and a flag, error or status code that they never have may mean failure.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial
from http import HTTPStatus
from typing import Final

from dscheck.common.lexicon.errors import FAILURE_TEXT
from dscheck.common.lexicon.outcomes import NOT_FOUND_CODES, PLAIN_OK_STATUSES
from dscheck.histories.alternatives import fail_operations, forget_outcomes
from dscheck.histories.history import OK
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.sources.column import Mask
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import (
    Row,
    Sample,
    collect_cells,
    group_rows,
    is_default,
    parse_boolean,
)
from dscheck.histories.unused_columns.ties import CONCLUSIVE, Tie, empty_results, format_functions
from dscheck.specifications.functions import Effect

_MAX_STATUSES: Final = 5
"""A column with more distinct cells is not taken for a status."""
_MANY_FAILURES: Final = 10


def find_outcome(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find a flag that is the same on all reads that returned a value, and differs on other operations."""
    is_flag = sample.is_boolean or (len(sample.cells) == 2 and all(map(_is_letter, sample.cells)))
    affirmative = sample.cells & PLAIN_OK_STATUSES if 1 < len(sample.cells) <= _MAX_STATUSES else set()
    if topic.is_descriptive or not (is_flag or affirmative):
        return
    # success is the cell of the reads that returned a value, or else "ok", or else true
    on_hits = collect_cells(sample.hits) - {""}
    successes = on_hits or affirmative or set(filter(parse_boolean, sample.cells))
    if len(successes) != 1 or not successes & collect_cells(sample.writes):
        return
    functions = {row.call.function for row in sample.filled}
    failures = sample.cells - successes or {""}  # loggers often omit what is false
    failures = {cell for cell in failures if not is_not_found_error(cell)}
    flagged = [row for row in sample.rows if row.cell in failures and row.call.function in functions]
    if not flagged or any(row.cell in failures and row.call.function in functions for row in sample.hits):
        return
    rows = sample.mark(failures) & sample.history.calls(*functions)
    restates_outcome = bool((rows & (sample.history.outcome != OK)).any())
    if (topic is Topic.PRESENCE or restates_outcome) and all(row.call.is_negative for row in flagged):
        return  # the results already say that these operations found nothing, or were refused
    # if the history passes although this many operations would have failed, the flag means something else
    is_common = not sample.hits and len(flagged) >= max(_MANY_FAILURES, len(sample.rows) // 5)
    yield Tie(
        phrase="is a flag that may be the outcome",
        role="outcome",
        statuses="" if "" in failures else _format_statuses(successes, failures),
        may_hide=not is_common,
        cleared_by=partial(fail_operations, rows),
        explained_by=partial(forget_outcomes, rows),
    )


def _build_failure_tie(phrase: str, rows: Mask) -> Tie:
    """Return the tie of a column by which these operations may have failed."""
    return Tie(
        phrase=phrase,
        role="outcome",
        cleared_by=partial(fail_operations, rows),
        explained_by=partial(forget_outcomes, rows),
    )


def find_errors(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find error codes or messages on operations that count as successful, but on no read with a result."""
    on_hits = collect_cells(sample.hits)
    errors = {
        cell for cell in sample.cells - on_hits if FAILURE_TEXT.search(cell) and not is_not_found_error(cell)
    }
    if not topic.is_descriptive and not sample.is_boolean and all(map(is_default, on_hits)):
        # if only some of the reads without a result have a cell, then it does not just mean "not found"
        misses = collect_cells(row for row in sample.reads if row.call.is_negative)
        if len(misses) > 1 and any(map(is_default, misses)):
            errors |= {cell for cell in misses if not is_default(cell)}
    # a compare-and-set that returned false is already known to have been refused
    rows = [
        row for row in sample.filled if row.cell in errors and (row.call.is_read or not row.call.is_negative)
    ]
    if rows:
        marked = sample.mark(collect_cells(rows))
        yield _build_failure_tie(f"may report errors of {format_functions(rows)}", marked)


def find_remarks(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find words on a few operations, none of which is a read with a result: errors, in any wording."""
    if sample.numbers or sample.is_boolean or topic in (Topic.PLACE, Topic.TIME):
        return
    on_hits = collect_cells(sample.hits)
    remarks = {cell for cell in sample.cells - on_hits if not (is_default(cell) or is_not_found_error(cell))}
    groups = group_rows(sample.rows, lambda row: row.call.function)
    is_sparse = all(2 * sum(is_default(row.cell) for row in rows) >= len(rows) for rows in groups)
    if on_hits and remarks and is_sparse:
        yield Tie(
            phrase="is set on a few operations that may have failed",
            role="outcome",
            may_hide=False,
            explained_by=partial(forget_outcomes, sample.mark(remarks)),
        )


def find_unread_writes(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find a cell that marks writes whose values are never read, although those of other writes are."""
    if topic in (Topic.PLACE, Topic.MEASURE):  # a node that loses writes is a bug
        return
    seen = {(row.call.key, row.call.value) for row in sample.reads}
    keys = {key for key, _ in seen}
    writes = [
        row for row in sample.gapless if not row.call.is_read and row.call.value and row.call.key in keys
    ]
    groups = group_rows(writes, lambda row: row.cell)
    if not 1 < len(groups) <= _MAX_STATUSES:
        return
    counts = [sum((row.call.key, row.call.value) in seen for row in group) for group in groups]
    unread = [row for group, count in zip(groups, counts, strict=True) if not count for row in group]
    share_read = sum(counts) / len(writes)
    chance_all_unread = (1 - share_read) ** len(unread)
    if chance_all_unread < CONCLUSIVE:
        yield _build_failure_tie("marks writes that no read sees", sample.mark_alike(unread))


def find_misses(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find a flag that may mean "not found" on reads that have a result, such as Go's zero value."""
    reads = [
        row for row in sample.reads if row.cell and row.call.meaning and row.call.meaning.may_find_nothing
    ]
    if len(collect_cells(reads)) > 2 or topic.is_descriptive:
        return
    on_hits = collect_cells(sample.hits)
    on_writes = collect_cells(sample.writes) - {""}
    is_about_reads = len(on_writes) <= 1 if topic is Topic.PRESENCE else not on_writes
    for group in group_rows(reads, lambda row: row.cell):
        cell, results = group[0].cell, {row.call.value for row in group} - {""}
        # The cell may mean "not found" if no read of a real value has it ...
        has_placeholders = cell not in on_hits and (len(sample.cells) > 1 or is_default(cell))
        # ... or if it is false, and either the header says so or its reads all have the same result.
        is_negative = parse_boolean(cell) is False or cell == "miss"
        is_contrasted = len(results) == 1 and len(collect_cells(reads)) == 2
        may_deny = is_negative and is_about_reads and (is_contrasted or topic is Topic.PRESENCE)
        if results and (has_placeholders or may_deny):
            reading = partial(empty_results, sample.mark_alike(group))
            yield Tie(phrase="may say that a read found nothing", cleared_by=reading, explained_by=reading)


def find_hits(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find a flag that says "found" on reads without a result."""
    rows = [row for row in sample.reads if not row.call.value and parse_boolean(row.cell)]
    found = collect_cells(sample.hits)
    if topic is Topic.PRESENCE and rows and found and all(map(parse_boolean, found)):
        phrase = "says that a read without a result found something"
        yield Tie(phrase=phrase, affected=sample.mark(collect_cells(rows)))


def _is_letter(cell: str) -> bool:
    return len(cell) == 1 and cell.isalpha()


def _format_statuses(successes: set[str], failures: set[str]) -> str:
    return ",".join(
        f"{cell}={'ok' if cell in successes else 'fail'}" for cell in sorted(successes | failures)
    )


_HTTP: Final = {"0", "499", *(str(status.value) for status in HTTPStatus if status >= HTTPStatus.OK)}
"""Clients log 0, and proxies 499, if there was no response."""
_SQLSTATE: Final = re.compile(r"0|(0[0-9a-z]|2[0-9a-f]|3[4-9a-f]|4[024]|5[3-8]|hy|p0|xx)[0-9a-z]{3}")
_TRANSACTION_ERRORS: Final = {"40001", "40003", "40p01", "23505", "55p03", "57014"}
_NOT_FOUND: Final = NOT_FOUND_CODES | {"02000"}


def find_status_codes(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find codes of errors on operations that count as successful."""
    if topic in (Topic.MEASURE, Topic.TIME):
        return
    errors = _select_errors(sample)
    rows = [row for row in sample.filled if row.cell in errors and not _restates_result(row)]
    if rows:
        marked = sample.mark_alike(rows)
        yield _build_failure_tie(
            f"has status codes that may report errors of {format_functions(rows)}", marked
        )


def _select_errors(sample: Sample) -> set[str]:
    """Return the cells that report errors, if all cells are codes of one protocol."""
    cells = sample.cells
    if cells <= _HTTP:
        successes = {cell for cell in cells if cell.startswith("2")}
        found = collect_cells(sample.hits) - {""}
        return cells - successes if successes and (not found or found & successes) else set()
    if all(map(_SQLSTATE.fullmatch, cells)) and ("00000" in cells or cells & _TRANSACTION_ERRORS):
        return {cell for cell in cells if cell != "0" and not cell.startswith(("00", "01"))}
    return set()


def _restates_result(row: Row) -> bool:
    """Return whether the status code only repeats the result: nothing was found, or a write was refused."""
    call = row.call
    if call.is_read:
        return call.is_negative and row.cell in _NOT_FOUND
    removes = call.meaning is not None and call.meaning.effect is Effect.REMOVE
    return (removes and row.cell in _NOT_FOUND) or (call.is_negative and row.cell.startswith("4"))
