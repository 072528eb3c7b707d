"""Find the column of a table that holds the outcomes, and give each row a `Status`.

    op   key  value  rc  error
    put  x    1      0
    put  x    2      1   timed out
    get  x    1      0

`rc` is taken as the outcome, by its header and its cells, and is merged with the columns of errors: the
second row is UNKNOWN, and the others are OK.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.cells import FLAG_CELLS
from dscheck.common.lexicon.outcomes import (
    OUTCOME_WORDS,
    SUCCESS_WORDS,
    WEAK_OUTCOME_WORDS,
)
from dscheck.histories.column_roles import assign_roles
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.status.notations import (
    SQLSTATE_OK,
    has_codes,
    is_measure,
    make_status_parser,
    mark_successful_reads,
)
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.questions import OpenQuestions
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import parse_error
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.tables.statuses import (
    Status,
    is_code_header,
    lookup_declared,
    lookup_status,
)
from dscheck.histories.vocabulary import current_vocabulary

UNLISTED_STATUS: Final = " (not in OUTCOMES)"
"""A mapping that `--draft-mapping` has generated appends this to a status that its table `OUTCOMES` lacks."""
_MAX_UNKNOWN_WORDS: Final = 8


def with_outcome_column(table: Table) -> Table:
    """If no column is the outcome, give that role to one whose header and values both suggest it."""
    if table.has("outcome") or table.has("event") or "outcome" in table.named:
        return table
    assigned = set(table.roles.columns.values())
    columns = [column for index, column in enumerate(table.all_fields) if index not in assigned]
    words = current_vocabulary().outcomes.keys()
    with_declared_words = [
        candidate.header
        for candidate in columns
        if words and not is_measure(candidate) and words & candidate.vocabulary
    ]
    if len(with_declared_words) > 1:
        problem = f"{with_declared_words[0]!r} and {with_declared_words[1]!r} may both be the outcome"
        raise HistoryError(problem, fix=f"choose one: {{columns=outcome={with_declared_words[0]}}}")
    headers = with_declared_words or [column.header for column in columns if _is_outcome(table, column)]
    if not headers:
        return table
    mapping = {**table.roles.explicit, "outcome": headers[0]}
    return replace(table, roles=assign_roles(table.roles.headers, mapping))


def _is_outcome(table: Table, column: Field) -> bool:
    """Return whether the header has only words for outcomes, and the cells are statuses or codes.

    Statuses must include a success. If they are all flags, the header must also say that true is success:
    `acked` does, but `state` does not. Codes must include zero. A column that `is_varied` has too many
    distinct cells for either.
    """
    header_words = column.header_words
    outcome_words = SUCCESS_WORDS | OUTCOME_WORDS | WEAK_OUTCOME_WORDS | {"errno"}
    if not header_words or not header_words <= outcome_words or column.is_varied:
        return False
    words = column.vocabulary
    meanings = set(map(lookup_status, words))
    if (
        (words - FLAG_CELLS.keys() or header_words & SUCCESS_WORDS)
        and all(meanings)
        and Status.OK in meanings
    ):
        return True
    return (SQLSTATE_OK in words or (is_code_header(header_words) and "0" in words)) and has_codes(
        table, column
    )


def parse_statuses(table: Table) -> tuple[Column, list[Guess]]:
    """Return each row's status from its outcome and error columns, and the guessed meaning of each word.

    Raises HistoryError if words are unknown or ambiguous.
    """
    statuses = Column.repeat(None, len(table.lines))
    guesses, declared = [], current_vocabulary().outcomes
    if column := table.fields.get("outcome"):
        meanings = _parse_outcome_column(table, column)
        statuses = column.words.recode(meanings.get)
        # The meanings of these words are no guesses, so the report does not list them.
        obvious = {"ok", "fail", "info", *declared}
        if table.is_from_mapping:
            obvious |= {"unknown", "absent", "refused"}
        guessed = {word: status for word, status in meanings.items() if status and word not in obvious}
        guesses = [
            Guess(f"{column.header} {word}", status.value, status=word) for word, status in guessed.items()
        ]
    for column in table.error_fields:
        errors = column.cells.recode(lambda cell: None if lookup_declared(cell) else parse_error(cell))
        statuses = combine(_merge_error, statuses, errors)
    statuses = combine(lambda status, given: given or status, statuses, find_declared(table))
    return statuses, [*guesses, *(Guess(*pair, "--outcomes") for pair in declared.items())]


def mark_unstated(table: Table, statuses: Column, returned: Mask) -> Column:
    """Give the status UNSTATED to calls that returned without one, if others of their function say ok.

    If a logger writes `ok` for some puts, an empty cell may mean that there was no reply. A read that
    returned a value is exempt.
    """
    names = table.calls.names.codes
    is_ok = statuses.map(lambda status: status is Status.OK, np.bool_)
    rows = statuses.map(lambda status: status is None, np.bool_) & returned
    if not rows.any() or not is_ok.any():
        return statuses
    rows &= np.isin(names, names[is_ok]) & ~mark_successful_reads(table)
    return combine(lambda status, is_unstated: Status.UNSTATED if is_unstated else status, statuses, rows)


def _parse_outcome_column(table: Table, column: Field) -> dict[str, Status | None]:
    def lookup_given(word: str) -> Status | None:
        return lookup_declared(word) or (
            Status.REFUSED if table.is_from_mapping and word == "refused" else None
        )

    # Blank the words with a given meaning, so that only the others decide how the column is read.
    others = column.with_cells(column.words.recode(lambda word: "" if lookup_given(word) else word))
    read = make_status_parser(table, others, is_named="outcome" in table.named)
    meanings, questions = {}, []
    for word, row in zip(column.words.distinct, column.words.first_rows.tolist(), strict=True):
        try:
            meanings[word] = lookup_given(word) or (read(word) if word else None)
        except ValueError as error:
            problem, fix = f"{column.header}: {error}", None
            if table.is_from_mapping and word.endswith(mark := UNLISTED_STATUS.lower()):
                problem = f"{column.header}: {word.removesuffix(mark)[:40]!r} is not an outcome"
                fix = "add it to OUTCOMES in the mapping"
            questions.append(HistoryError(problem, line=column.line(row), fix=fix))
            if len(questions) == _MAX_UNKNOWN_WORDS:
                break
    if questions:
        raise OpenQuestions(questions)
    return meanings


def find_declared(table: Table) -> Column:
    """Return the declared status of each row, or None if it has none or that is OK.

    If several columns give one, the last counts, so an error takes precedence over the outcome.
    """
    declared = Column.repeat(None, len(table.lines))
    if not current_vocabulary().outcomes:
        return declared
    columns = [*(table.fields[role] for role in ("event", "outcome") if table.has(role)), *table.error_fields]
    for column in columns:
        given = column.cells.recode(lookup_declared)
        declared = combine(lambda old, new: old if new in (None, Status.OK) else new, declared, given)
    return declared


def _merge_error(outcome: Status | None, error: Status | None) -> Status | None:
    """Merge an outcome and an error.

    FAILED, NOT_FOUND and REFUSED are definite, and stay. REJECTED stays if the error is UNKNOWN, which is
    the status of every message that is not recognised. Otherwise the error replaces the outcome, even OK.
    """
    if error is None or outcome in (Status.FAILED, Status.NOT_FOUND, Status.REFUSED):
        return outcome
    return outcome if outcome is Status.REJECTED and error is Status.UNKNOWN else error
