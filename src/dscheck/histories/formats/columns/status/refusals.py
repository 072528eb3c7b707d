"""Decide which statuses of a conditional write say that its condition was false.

`412` and `PreconditionFailed` do. An error in a store's own words, such as `BadVersion`, may be a refusal or
a timeout, so the history must pass with both meanings.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

import numpy as np

from dscheck.common.lexicon.errors import LIKELY_REFUSAL, REFUSAL
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.formats.columns.cells import is_error
from dscheck.histories.formats.columns.fields import combine
from dscheck.histories.formats.columns.status.meanings import Status, is_unknown_error, lookup_declared
from dscheck.histories.formats.columns.status.resolution import Evidence
from dscheck.histories.formats.columns.table import Table
from dscheck.histories.sources.column import Column, Mask

_VARIABLE_PART: Final = re.compile(r"""(?:\W*(?:"[^"]*"|'[^']*'|[\w.-]*\d[\w.-]*|[,=*'"]))+\W*""")
_MAX_PATTERN_LENGTH: Final = 60
_MAX_PATTERNS: Final = 8
"""Further errors share one doubt."""


def with_possible_refusals(table: Table, evidence: Column) -> Column:
    """Give each row's `Evidence` the pattern of its error, if that may be a refusal."""
    patterns: dict[str, str] = {}

    def find_pattern(cell: Any) -> str:
        word = normalise_cell(cell)
        if not is_error(cell) or lookup_declared(cell) or not _may_be_refusal(word):
            return ""
        pattern = _make_pattern(word)
        return patterns.setdefault(pattern, pattern if len(patterns) < _MAX_PATTERNS else "ERROR")

    for column in filter(None, [*table.error_fields, table.fields.get("outcome")]):
        errors = column.cells.recode(find_pattern)
        if any(errors.distinct):
            evidence = combine(lambda one, error: one._replace(error=one.error or error), evidence, errors)
    return evidence


def _may_be_refusal(word: str) -> bool:
    if re.search(r"\b409\b", word):  # S3's answer to concurrent writes, whatever their conditions
        return False
    return is_unknown_error(word) or bool(re.search(REFUSAL, word) or re.search(LIKELY_REFUSAL, word))


def _make_pattern(word: str) -> str:
    """Return the form of an error for the option `outcomes`: `wrong last sequence*`."""
    if len(word) > _MAX_PATTERN_LENGTH:
        word = f"{word[:_MAX_PATTERN_LENGTH]}*"
    pattern = _VARIABLE_PART.sub("*", word)
    return pattern if pattern.strip("*") else re.sub("[,=]", "*", word)


def with_conditions(table: Table, evidence: Column, is_conditional: Mask) -> Column:
    """Mark in the `Evidence` the conditional writes to a `versioned-kv`, and those that were refused."""
    is_refused = np.zeros_like(is_conditional)
    is_declared = np.zeros_like(is_conditional)
    for column in filter(None, [*table.error_fields, table.fields.get("outcome")]):
        is_refused |= column.words.map(lambda word: bool(re.search(REFUSAL, word)), np.bool_)
        is_declared |= column.words.map(lambda word: lookup_declared(word) not in (None, Status.OK), np.bool_)

    def add(one: Evidence, has_condition: bool, is_false: bool) -> Evidence:
        if has_condition and is_false:
            return Evidence(Status.REFUSED, is_conditional=True)
        return one._replace(is_conditional=bool(has_condition))

    return combine(add, evidence, is_conditional, is_refused & ~is_declared)


def mark_conditions(table: Table) -> Mask:
    """Return a mask of a mapping's operations that are a `cas`, or have a condition in the argument."""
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
