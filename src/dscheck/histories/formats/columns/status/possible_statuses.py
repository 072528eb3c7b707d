"""Find the rows of a table that may be unsuccessful, although no column of outcomes says so.

    op   key  value  state
    get  x    1      served
    put  x    2      shed

`state` is unused. If it were the outcome, `served` would mean success, since that read returned a value, and
`shed` would not. So the write gets a `PossibleStatus`. A result such as `IOException` or `(none)` gives a
read one too.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import chain
from typing import Any

import numpy as np

from dscheck.common.lexicon.cells import FLAG_CELLS, NULL_PATTERN
from dscheck.common.lexicon.errors import ERROR_TEXT
from dscheck.common.lexicon.headers import PRESENCE_WORDS
from dscheck.common.lexicon.outcomes import (
    FAILURE_WORDS,
    SUCCESS_WORDS,
)
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.status.notations import (
    HTTP_CODES,
    collect_success_words,
    has_codes,
    has_outcome_header,
    make_status_parser,
    mark_successful_reads,
)
from dscheck.histories.formats.columns.status.resolution import PossibleStatus
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Column
from dscheck.histories.tables.cells import parse_error
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.tables.statuses import (
    Status,
    classify_code,
    find_error_texts,
    find_errors_among_results,
    is_code_header,
    lookup_status,
)


def find_possible_statuses(table: Table, statuses: Column, unused: Sequence[Field]) -> Column:
    """Return for each row the first `PossibleStatus` that any column suggests, or None."""
    possible_statuses = Column.repeat(None, len(statuses))
    by_column = (_iter_possible_statuses(table, column) for column in unused if "outcome" not in table.named)
    in_results = chain(_iter_errors_in_results(table, statuses), _iter_nulls_in_results(table))
    for suggested in chain(*by_column, in_results):
        possible_statuses = combine(lambda earlier, later: earlier or later, possible_statuses, suggested)
    return possible_statuses


def _iter_possible_statuses(table: Table, column: Field) -> Iterator[Column]:
    # With `found=false` and the value 0, the read probably found nothing, and 0 is only a default.
    if column.header_words & PRESENCE_WORDS:
        is_false = column.words.map(lambda word: FLAG_CELLS.get(word) is False, np.bool_)
        status = PossibleStatus(column.header, Status.PERHAPS_NOT_FOUND)
        yield combine(lambda marked: status if marked else None, is_false & mark_successful_reads(table))
    if meanings := dict(_find_unsuccessful_words(table, column)):
        is_readable = _is_readable(table, column)
        by_status = {
            meaning: PossibleStatus(column.header, meaning, is_readable) for meaning in set(meanings.values())
        }
        yield column.words.recode(meanings.get).recode(by_status.get)


def _iter_errors_in_results(table: Table, statuses: Column) -> Iterator[Column]:
    results = table.result_field
    if results is None or table.is_from_mapping or "outcome" in table.named:
        return
    reads = mark_successful_reads(table)
    rows = reads & statuses.map(lambda status: status is None, np.bool_)
    written: Sequence[Any] = ()
    if rows.any() and (arguments := table.argument_field):
        # If arguments and results share a column, the written values are its cells on the other rows.
        written = arguments.cells.take(~reads).distinct if arguments is results else arguments.cells.distinct
    if errors := find_errors_among_results(results.words.take(rows).distinct if rows.any() else (), written):
        status = PossibleStatus(results.header, Status.UNKNOWN, is_readable=False)
        rows &= results.words.map(set(errors).__contains__, np.bool_)
        yield combine(lambda marked: status if marked else None, rows)


def _iter_nulls_in_results(table: Table) -> Iterator[Column]:
    """Yield a possible status for the reads whose result, such as `(none)`, may be nil.

    Such a cell looks like a null in brackets, but the table's parser takes it as a value. If some write has
    that very argument, it is a value.
    """
    results, arguments = table.result_field, table.argument_field
    if results is None or arguments is None or table.is_from_mapping or str not in results.cells.types:
        return
    cells = (cell for cell in results.non_integers if isinstance(cell, str) and cell.endswith((")", ">")))
    parse = table.syntax.make_parser("result")
    if nulls := {cell for cell in cells if re.fullmatch(NULL_PATTERN, cell.lower()) and parse(cell)}:
        reads = mark_successful_reads(table)
        nulls -= set(map(str, arguments.cells.take(~reads).distinct))
        status = PossibleStatus(results.header, Status.PERHAPS_NOT_FOUND, is_readable=False)
        rows = reads & results.cells.map(lambda cell: isinstance(cell, str) and cell in nulls, np.bool_)
        yield combine(lambda marked: status if marked else None, rows)


def _is_readable(table: Table, column: Field) -> bool:
    try:
        read = make_status_parser(table, column, is_named=True)
        for word in column.vocabulary:
            read(word)
    except HistoryError, ValueError:
        return False
    return True


def _find_unsuccessful_words(table: Table, column: Field) -> Iterator[tuple[str, Status]]:
    """Yield the words of an unused column that may mean something other than success.

    Each comes with its status. There are three kinds of column:

    1. Neither the header nor the cells suggest outcomes. Only error messages count, such as "timed out".
    2. It has codes under a header such as `rc`. Every code counts that does not mean success.
    3. It is any other column that may hold outcomes. Every word counts unless there is a sign of success. If
       the reads with a value have `served` in a column `status`, for example, then `shed` there is NEGATIVE.
    """
    if not has_outcome_header(column) and not _are_statuses(column):
        yield from (
            (word, parse_error(word) or Status.UNKNOWN) for word in find_error_texts(column.words.distinct)
        )
        return
    header_words, words = column.header_words, column.vocabulary
    if is_code_header(header_words) and has_codes(table, column):
        codes = {word: classify_code(header_words, word) for word in words}
        yield from ((word, meaning) for word, meaning in codes.items() if meaning is not Status.OK)
        return
    # A word is taken as a success if it is the column's only one, or if a read that returned a value has it.
    # That does not apply if it has another known meaning, or looks like an error message.
    is_constant = words == {"0"} or len(column.words.distinct) == 1
    successes = words if is_constant else collect_success_words(table, column)
    for word in words:
        known = None if word in FLAG_CELLS else lookup_status(word)
        if word in FLAG_CELLS and header_words & (SUCCESS_WORDS | FAILURE_WORDS):
            # true is success under a header such as `acked`, and false is under one such as `failed`
            is_success = FLAG_CELLS[word] != bool(header_words & FAILURE_WORDS)
            meaning = Status.OK if is_success else Status.REJECTED
        elif word in successes and not ERROR_TEXT.search(word):
            meaning = known or Status.OK
        else:
            is_missing = parse_error(word) is Status.PERHAPS_NOT_FOUND
            meaning = known or (Status.PERHAPS_NOT_FOUND if is_missing else Status.NEGATIVE)
        if meaning is not Status.OK:
            yield word, meaning


def _are_statuses(column: Field) -> bool:
    """Return whether all words are statuses, and one is a success.

    Without a success, `info` and `error` may be log levels.
    """
    has_success = False
    for word in column.words.distinct:
        if word and word not in FLAG_CELLS:
            status = lookup_status(word)
            if status is None or (word.isdigit() and word not in HTTP_CODES):
                return False
            has_success |= status is Status.OK
    return has_success
