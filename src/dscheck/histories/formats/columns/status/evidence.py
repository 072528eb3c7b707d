"""Gather what the columns of a table say about the outcome of each row, beyond its status.

    op   key  value  status  note
    put  x    1      ok
    put  x    2      failed  timed out

By its `Status`, the second write had no effect. But the unused column `note` shows that it timed out, and so
may have taken effect. The row's `Evidence` has both.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.errors import ERROR_TEXT, PLAINLY_MISSING
from dscheck.common.lexicon.headers import MESSAGE_WORDS
from dscheck.common.lexicon.outcomes import (
    TIMEOUT_WORDS,
)
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.status.notations import has_outcome_header, is_measure
from dscheck.histories.formats.columns.status.outcome_column import find_declared
from dscheck.histories.formats.columns.status.possible_statuses import find_possible_statuses
from dscheck.histories.formats.columns.status.refusals import with_possible_refusals
from dscheck.histories.formats.columns.status.resolution import Evidence
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import is_error
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.tables.statuses import (
    Status,
    are_codes,
    classify_code,
    is_code_header,
    is_timeout_error,
    is_unknown_error,
)
from dscheck.specifications.functions import ResultKind

_MESSAGES: Final = MESSAGE_WORDS | {"errmsg", "reason", "cause"}
"""The words in the header of a column that may explain a failure."""


def gather_evidence(table: Table, statuses: Column, unused: Sequence[Field]) -> Column:
    """Return the `Evidence` of each row: its status, and what unused columns and results add to that."""
    unused = [column for column in unused if not is_measure(column)]
    possible_statuses = find_possible_statuses(table, statuses, unused)
    # look for the reason of each row that may be unsuccessful, unless the user has declared its status
    rows = statuses.map(lambda status: status not in (None, Status.OK), np.bool_)
    rows = (rows | possible_statuses.map(bool, np.bool_)) & ~find_declared(table).map(bool, np.bool_)
    timed_out, found_nothing = np.zeros((2, len(rows)), np.bool_)
    for selected, reasons in _iter_explanations(table, rows, unused):
        timed_out[selected] |= reasons == Status.UNKNOWN
        found_nothing[selected] |= reasons == Status.PERHAPS_NOT_FOUND
    if rows.any() and not found_nothing.any():
        found_nothing = _mark_possible_absences(table, statuses, rows)
    return with_possible_refusals(
        table, combine(Evidence, statuses, possible_statuses, timed_out, found_nothing)
    )


def _mark_possible_absences(table: Table, statuses: Column, unsuccessful: Mask) -> Mask:
    """Mark the reads whose error, such as `KeyVacant`, may be the system's own word for "not found".

    A system is assumed to have one way to say so. Therefore nothing is marked if some row has the status
    NOT_FOUND, or some successful read has an empty result. A plain write cannot miss its key, so an error
    that such a write has is not marked either. An error that looks like a real one, such as `InternalError`,
    must also occur more than once.
    """
    marked = np.zeros_like(unsuccessful)
    results, is_read = table.result_field, table.calls.mark(lambda function: function.may_find_nothing)
    if results is None or Status.NOT_FOUND in statuses.distinct:
        return marked
    is_ok = statuses.map(lambda status: status in (None, Status.OK), np.bool_)
    if (is_read & is_ok & ~results.filled).any():
        return marked
    is_write = table.calls.mark(lambda function: function.result is ResultKind.ACKNOWLEDGEMENT)
    for column in table.error_fields:
        rows, of_writes = is_read & unsuccessful & column.filled, set(column.words.take(is_write).distinct)
        words = {
            word
            for word, count in Counter(column.words.take(rows)).items()
            if word not in of_writes and is_unknown_error(word) and (count > 1 or not ERROR_TEXT.search(word))
        }
        marked |= rows & column.words.map(words.__contains__, np.bool_)
    return marked


def _iter_explanations(table: Table, rows: Mask, unused: Sequence[Field]) -> Iterator[tuple[Mask, Any]]:
    """Yield what each column says about why these rows were unsuccessful.

    Each item is a mask of rows, and an array with the result of `_explain` for each row in the mask.
    """
    if not rows.any():
        return
    for column in table.error_fields:
        if not is_measure(column):
            yield rows, column.cells.take(rows).map(partial(_explain, column.header_words, is_outcome=True))
    for column in unused:
        explain = partial(_explain, column.header_words, is_outcome=has_outcome_header(column))
        yield rows, column.words.take(rows).map(explain)
    if results := table.result_field:
        reads = rows & table.calls.mark(returns_value)
        yield reads, results.cells.take(reads).map(partial(_explain, set(), is_outcome=False))


def _explain(header_words: set[str], cell: Any, *, is_outcome: bool) -> Status | None:
    """Return UNKNOWN if a cell reports a timeout, and PERHAPS_NOT_FOUND if it says that nothing was found.

    `is_outcome` says whether the column holds outcomes or errors. In such a column, and in one of messages,
    every sign counts. In any other, "not found" must be said plainly, and a bare number is no timeout.
    """
    if not is_error(cell):
        return None
    word = normalise_cell(cell)
    if header_words & TIMEOUT_WORDS:
        # Under a header such as `timeout`, only a true flag reports one.
        return Status.UNKNOWN if FLAG_CELLS.get(word) else None
    if is_code_header(header_words) and are_codes({word}):
        status = classify_code(header_words, word)
        if status in (Status.NOT_FOUND, Status.PERHAPS_NOT_FOUND):
            return Status.PERHAPS_NOT_FOUND
        return status if status is Status.UNKNOWN else None
    is_about_outcome = is_outcome or header_words & _MESSAGES
    if is_not_found_error(word) and (is_about_outcome or PLAINLY_MISSING.search(word)):
        return Status.PERHAPS_NOT_FOUND
    return Status.UNKNOWN if is_timeout_error(word) and (is_about_outcome or not word.isdigit()) else None
