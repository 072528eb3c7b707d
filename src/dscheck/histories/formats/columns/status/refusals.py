"""Decide which statuses of a conditional write are a refusal: they say that its condition was false.

    op   key  value  if_match  error
    put  x    1      7         PreconditionFailed
    put  x    2      7         BadVersion

A refusal is a result, and can be checked: the key must not have had version 7. The first error is one, as is
the status 412. The second is in the store's own words, and may be a refusal or something like a timeout. So
the history must pass with both meanings.

A rejection (`Status.REJECTED`), such as 409 or "aborted", is less: it says only that the call probably had no
effect.
"""

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

import numpy as np

from dscheck.common.account import Guess
from dscheck.common.lexicon.errors import LIKELY_REFUSAL, REFUSAL, TURNED_AWAY_TEXT
from dscheck.common.lexicon.outcomes import TURNED_AWAY_STATUSES
from dscheck.histories.formats.columns.status.resolution import Evidence
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Column, Mask
from dscheck.histories.tables.cells import is_error
from dscheck.histories.tables.fields import Field, combine
from dscheck.histories.tables.statuses import (
    Status,
    classify_error,
    is_unknown_error,
    lookup_declared,
    lookup_status,
)

_VARIABLE_PART: Final = re.compile(r"""(?:\W*(?:"[^"]*"|'[^']*'|[\w.-]*\d[\w.-]*|[,=*'"]))+\W*""")
"""Matches what varies between messages of one kind: quoted texts, and words with digits."""
_MAX_PATTERN_LENGTH: Final = 60
_MAX_PATTERNS: Final = 8
"""The report lists at most this many kinds of error. Any further ones are counted together."""


def with_possible_refusals(table: Table, evidence: Column) -> Column:
    """Give each row's `Evidence` the pattern of its error, if that may be a refusal.

    The report quotes the pattern in its advice on the option `outcomes`. Beyond `_MAX_PATTERNS`, all patterns
    become the placeholder ERROR.
    """
    columns, patterns = _list_status_columns(table), dict[str, str]()
    words = (word for column in columns for word in column.words.distinct)
    shows_refusals = any(
        re.search(REFUSAL, word) or lookup_declared(word) is Status.REFUSED for word in words
    )

    def find_pattern(word: str) -> str:
        if not is_error(word) or not _may_be_refusal(word, shows_refusals=shows_refusals):
            return ""
        pattern = _make_pattern(word)
        return patterns.setdefault(pattern, pattern if len(patterns) < _MAX_PATTERNS else "ERROR")

    for column in columns:
        errors = column.words.recode(find_pattern)
        if any(errors.distinct):
            errors = errors.replace(_mark_declared(table), "")
            evidence = combine(
                lambda known, error: known._replace(error=known.error or error), evidence, errors
            )
    return evidence


def _list_status_columns(table: Table) -> list[Field]:
    return [*table.error_fields, *([table.fields["outcome"]] if table.has("outcome") else [])]


def _mark_declared(table: Table) -> Mask:
    marked = np.zeros(len(table.lines), np.bool_)
    for column in _list_status_columns(table):
        marked |= column.words.map(lambda word: lookup_declared(word) not in (None, Status.OK), np.bool_)
    return marked


def _may_be_refusal(word: str, *, shows_refusals: bool) -> bool:
    """Return whether a status or error may be a refusal.

    If the log has no certain refusal (`shows_refusals`), then a rejection such as 409 may be the store's way
    to refuse. But beside a 412, as in S3, a 409 only reports concurrent writes.
    """
    is_rejection = (lookup_status(word) or classify_error(word)) is Status.REJECTED
    if is_rejection and not shows_refusals:
        # A request that was turned away, as with 401, 403 or a rate limit, never had its condition tested.
        # 400 is an exception, since some stores, such as DynamoDB, use it for a false condition.
        return word not in TURNED_AWAY_STATUSES - {"400"} and not re.search(TURNED_AWAY_TEXT, word)
    # Otherwise it must resemble a refusal, or be an error whose effect is unknown.
    is_likely = re.search(REFUSAL, word) or re.search(LIKELY_REFUSAL, word)
    return (is_unknown_error(word) or bool(is_likely)) and not re.search(r"\b409\b", word)


def _make_pattern(word: str) -> str:
    """Return a pattern for the option `outcomes` that matches this error, and others of its kind.

    >>> _make_pattern("wrong last sequence: 17")
    'wrong last sequence*'
    """
    if len(word) > _MAX_PATTERN_LENGTH:
        word = f"{word[:_MAX_PATTERN_LENGTH]}*"
    pattern = _VARIABLE_PART.sub("*", word)
    # A pattern of only `*` would match every error, so the word is then kept, without the option's
    # separators.
    return pattern if pattern.strip("*") else re.sub("[,=]", "*", word)


def with_conditions(table: Table, evidence: Column, is_conditional: Mask) -> Column:
    """Mark in the `Evidence` the conditional writes, and those among them that were certainly refused.

    This is for the data type `versioned-kv`: a store whose writes can have conditions, such as etcd or S3.
    """
    is_refused = np.zeros_like(is_conditional)
    for column in _list_status_columns(table):
        is_refused |= column.words.map(lambda word: bool(re.search(REFUSAL, word)), np.bool_)

    def add(known: Evidence, has_condition: bool, was_refused: bool) -> Evidence:
        if has_condition and was_refused:
            return Evidence(Status.REFUSED, is_conditional=True)
        return known._replace(is_conditional=bool(has_condition))

    return combine(add, evidence, is_conditional, is_refused & ~_mark_declared(table))


def mark_conditions(table: Table) -> Mask:
    """Return a mask of the operations that are a `cas`, or have a condition in the argument.

    The table is the output of a mapping, so the argument may be in its column `argument` or `value`.
    """
    marked: Mask = table.calls.names.map("cas".__eq__, np.bool_)
    for role in filter(table.has, ("argument", "value")):
        marked |= table.fields[role].cells.map(_has_condition, np.bool_)
    return marked


def _has_condition(argument: Any) -> bool:
    return isinstance(argument, Mapping) and bool(
        argument.get("if_absent")
        or argument.get("if_present")
        or argument.get("if_version") is not None
        or "if_value" in argument
    )


def correct_guesses(guesses: Iterable[Guess], evidence: Column) -> list[Guess]:
    """Make the report show a status such as 412 as a refusal, if it was checked as one.

    The report lists the meaning that the reader guessed for each status. That guess was made without the
    conditions, and so took 412 for a mere rejection.
    """
    if not any(row.is_conditional and row.status is Status.REFUSED for row in evidence.distinct):
        return list(guesses)

    def is_refusal(guess: Guess) -> bool:
        return guess.value == Status.REJECTED.value and bool(re.search(REFUSAL, guess.status))

    return [Guess(guess.name, Status.REFUSED.value) if is_refusal(guess) else guess for guess in guesses]
