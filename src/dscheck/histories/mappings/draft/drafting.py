"""Draft a mapping: make the guesses, write the code, and try it on the sample."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.draft.calls import guess_calls
from dscheck.histories.mappings.draft.conditions import guess_condition
from dscheck.histories.mappings.draft.copies import guess_copies
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.intervals import guess_times
from dscheck.histories.mappings.draft.keys import guess_key
from dscheck.histories.mappings.draft.outcomes import explain_outcome, guess_outcome
from dscheck.histories.mappings.draft.plausibility import check_results
from dscheck.histories.mappings.draft.queues import check_queue_order, check_stack_order, guess_queue
from dscheck.histories.mappings.draft.sample import take_sample
from dscheck.histories.mappings.draft.values import guess_values
from dscheck.histories.mappings.draft.writing import FUNCTION_NAME, write_code, write_comments
from dscheck.histories.mappings.reading import read_mapped
from dscheck.histories.sources.records import ReadOptions

_STEPS: Final = (
    guess_calls,
    guess_outcome,
    guess_times,
    guess_queue,
    guess_values,
    guess_key,
    check_queue_order,
    check_stack_order,
    check_results,
    guess_condition,
    explain_outcome,
    guess_copies,
)


class Draft(NamedTuple):
    source: str
    """The content of a Python file with the mapping."""
    questions: Sequence[str]


def draft_mapping(paths: Sequence[Path], options: ReadOptions) -> Draft:
    """Guess a mapping for the files. Raises HistoryError if their records cannot be read."""
    guesses = Guesses(take_sample(paths, options._replace(for_history=True)))
    for guess in _STEPS:
        guess(guesses)
    code, unread = write_code(guesses)
    doubts = [one for one in _try_code(code, guesses.sample.values) if "unanswered=" not in one]
    questions = [*guesses.unanswered, *guesses.questions, *doubts]
    return Draft(write_comments(questions, unread) + code, questions)


def _try_code(code: str, values: Sequence[Any]) -> list[str]:
    """Return the error that the mapping gives on the sample, or else the doubts."""
    namespace: dict[str, Any] = {}
    exec(compile(code, "the draft", "exec"), namespace)
    try:
        history = read_mapped(namespace[FUNCTION_NAME], {Path(): values}, ReadOptions())
    except HistoryError as error:
        error.file = error.line = None
        return [f"The draft does not work yet: {error}."]
    return [f"{text[0].upper()}{text[1:]}." for text in map(str, history.account.doubts)]
