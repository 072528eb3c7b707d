"""Decide how a column of outcomes writes success: as the code 0, as a flag, or as a word such as "ok".

    op   key  value  rc
    put  x    1      0
    put  x    2      1
    get  x    1      0

Either 0 or 1 could mean success. But a read that returned a value has certainly succeeded, so here it is 0.
"""

import re
from collections.abc import Callable
from functools import partial
from http import HTTPStatus
from typing import Final

import numpy as np

from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.errors import ERROR_TEXT, REFUSAL
from dscheck.common.lexicon.headers import QUANTITY_WORDS
from dscheck.common.lexicon.outcomes import (
    FAILURE_WORDS,
    OUTCOME_WORDS,
    STATEMENT_WORDS,
    SUCCESS_WORDS,
    TIMEOUT_WORDS,
    WEAK_OUTCOME_WORDS,
    ZERO_CODES,
)
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.functions import returns_value
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.sources.column import Mask
from dscheck.histories.tables.cells import parse_error, parse_status
from dscheck.histories.tables.fields import Field
from dscheck.histories.tables.statuses import (
    Status,
    are_codes,
    classify_code,
    is_code_header,
    lookup_status,
)

SQLSTATE_OK: Final = "00000"
HTTP_CODES: Final = {str(code.value) for code in HTTPStatus}


def make_status_parser(table: Table, column: Field, *, is_named: bool) -> Callable[[str], Status | None]:
    """Return the function that reads a word of this outcome column; it raises ValueError for unknown ones.

    The column has codes in which zero is success, or flags in which false is success, or else status words.

    Args:
        is_named: whether the user chose the column; then it may have codes or error messages too.
    """
    if has_codes(table, column, is_named=is_named):
        return partial(classify_code, column.header_words)
    if _is_inverted(table, column):
        true = Status.UNKNOWN if column.header_words & TIMEOUT_WORDS else Status.NEGATIVE
        return lambda word: true if FLAG_CELLS[word] else Status.OK
    return _parse_status_or_error if is_named else parse_status


def _parse_status_or_error(word: str) -> Status | None:
    if not lookup_status(word) and (
        ERROR_TEXT.search(word) or re.search(REFUSAL, word) or is_not_found_error(word)
    ):
        return parse_error(word)
    return parse_status(word)


def has_codes(table: Table, column: Field, *, is_named: bool = False) -> bool:
    """Return whether the cells are codes in which zero means success, as in exit codes and unlike in HTTP.

    The first line that applies decides. A *code header* is one such as `rc` or `errno`, and 00000 is SQL's
    code for success.

        the column                                                 result
        has other cells than codes, or a header such as `acked`    no
        has only flags or HTTP codes, and no code header           no
        is filled on reads that returned a value                   whether one of those has zero
        has a zero                                                 yes with a code header, 00000 or `is_named`
        has no zero                                                yes with a code header, unless it is HTTP
    """
    words, header_words = column.vocabulary, column.header_words
    if not words or not are_codes(words) or header_words & SUCCESS_WORDS:
        return False
    non_binary = words - FLAG_CELLS.keys()
    is_http = bool(non_binary) and non_binary <= HTTP_CODES
    if not is_code_header(header_words) and SQLSTATE_OK not in words and (is_http or not non_binary):
        return False
    if successes := collect_success_words(table, column):
        return bool(successes & ZERO_CODES)
    if words & ZERO_CODES:
        return is_code_header(header_words) or is_named or SQLSTATE_OK in words
    return is_code_header(header_words) and not is_http


def _is_inverted(table: Table, column: Field) -> bool:
    """Return whether the cells are flags in which 0 or false means success.

    The header decides if it can: `failed` is inverted, and `acked` is not. Otherwise the words true and false
    have their plain meaning, but 0 and 1 are ambiguous. The reads that returned a value then show which one
    is success. Failing that, a column with only 1 is taken as all successes, and any other raises
    HistoryError.
    """
    words, header_words = column.vocabulary, column.header_words
    if not words or not words <= FLAG_CELLS.keys() or header_words & SUCCESS_WORDS:
        return False
    if header_words & FAILURE_WORDS:
        return True
    if not words & {"0", "1"}:
        return False
    successes = collect_success_words(table, column)
    if len(successes) == 1:
        return successes == {"0"}
    if words == {"1"}:
        return False
    problem = f"in the column {column.header!r}, either 0 or 1 may mean success"
    raise HistoryError(problem, fix="use {outcomes=1=ok,0=fail} or {outcomes=0=ok,1=fail}")


def mark_successful_reads(table: Table) -> Mask:
    """Return a mask of the rows of reads that returned a value.

    If calls and returns are separate rows, a return may lack the function. So a row with a result and without
    a function counts too.
    """
    results = table.result_field
    if results is None or not table.has("function"):
        return np.zeros(len(table.lines), np.bool_)
    return results.filled & (table.calls.mark(returns_value) | ~table.calls.mark_named())


def collect_success_words(table: Table, column: Field) -> set[str]:
    """Return the column's words on the reads that returned a value. Those succeeded, so the words mean ok."""
    return set(column.words.take(mark_successful_reads(table)).distinct) - {""}


def is_measure(column: Field) -> bool:
    """Return whether the header names a quantity, such as `bytes`, in which 404 is no status.

    A word for outcomes overrides that, as in `retry_status`.
    """
    header_words = column.header_words
    outcome_words = OUTCOME_WORDS | {"result", "ok", "success", "error", "failed"}
    return bool(header_words & QUANTITY_WORDS) and not header_words & outcome_words


def has_outcome_header(column: Field) -> bool:
    """Return whether the header suggests an outcome, whatever the cells are.

    A *weak* word counts only if all words of the header are weak: `exit_code` does, but not `zip_code`. The
    `STATEMENT_WORDS` are weak too, and need another word: `sql_code` counts, but not `sql`.
    """
    header_words = column.header_words
    return bool(
        header_words & (SUCCESS_WORDS | FAILURE_WORDS | OUTCOME_WORDS)
        or (header_words - STATEMENT_WORDS and header_words <= WEAK_OUTCOME_WORDS)
    )
