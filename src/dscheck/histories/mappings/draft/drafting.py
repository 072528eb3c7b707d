"""Draft a mapping: make the guesses, write the code, and try it on the sample."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from dscheck.histories.errors import HistoryError
from dscheck.histories.mappings.draft.calls import guess_calls
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.intervals import guess_times
from dscheck.histories.mappings.draft.keys import guess_key, is_crossed_by_values
from dscheck.histories.mappings.draft.outcomes import explain_outcome, guess_outcome
from dscheck.histories.mappings.draft.queues import check_queue_order, check_stack_order, guess_queue
from dscheck.histories.mappings.draft.sample import Field, determines, take_sample
from dscheck.histories.mappings.draft.values import guess_condition, guess_values
from dscheck.histories.mappings.draft.writing import FUNCTION_NAME, write_code, write_comments
from dscheck.histories.mappings.fields import parse_value
from dscheck.histories.mappings.reading import read_mapped
from dscheck.histories.sources.records import ReadOptions


class Draft(NamedTuple):
    source: str
    """The content of a Python file with the mapping."""
    questions: Sequence[str]


def draft_mapping(paths: Sequence[Path], options: ReadOptions) -> Draft:
    """Guess a mapping for the files. Raises HistoryError if their records cannot be read."""
    guesses = Guesses(take_sample(paths, options._replace(for_history=True)))
    # The order matters: each step chooses among the fields that the earlier ones left free.
    guess_calls(guesses)
    guess_outcome(guesses)
    guess_times(guesses)
    guess_queue(guesses)
    guess_values(guesses)
    guess_key(guesses)
    check_queue_order(guesses)
    check_stack_order(guesses)
    _check_results(guesses)
    guess_condition(guesses)
    explain_outcome(guesses)
    _guess_copies(guesses)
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


def _guess_copies(guesses: Guesses) -> None:
    """Find the fields that equal the function or the argument, or that are another name of the client."""
    rows, process = guesses.calls, guesses.roles.get("process")
    sources = [guesses.roles.get("function"), *guesses.arguments.values()]
    originals = [source.at(rows) for source in sources if isinstance(source, Field)]
    for field in guesses.list_free():
        texts = field.at(rows)
        if field.is_group or len(set(texts)) < 2 or not all(texts):
            continue
        if texts in originals or (
            process and _correspond(texts, process.at(rows)) and is_crossed_by_values(field, guesses)
        ):
            guesses.copies.append(field)


def _correspond(texts: list[str], others: list[str]) -> bool:
    """Return whether the two determine each other, and repeat too often for that to be chance."""
    return determines(texts, others) and determines(others, texts) and len(set(texts)) <= len(texts) / 2


_MOST: Final = 0.75
_SEVERAL: Final = 4
"""Fewer values show no pattern."""


def _check_results(guesses: Guesses) -> None:
    """Question the guesses if most results would be wrong under them, since a real bug spoils only a few.

    That is so if the values that are read were hardly ever written, or if a counter's reads repeat amounts.
    """
    is_counter = guesses.fit("counter")
    arguments, results = set[str](), set[str]()
    for name, call, end in guesses.iter_operations():
        source, function = guesses.arguments.get(name), guesses.meanings.get(name)
        for part in source if isinstance(source, tuple) else [source]:
            arguments.update(_read_cell(part, call))
        if function and (function.needs_result if is_counter else function.may_find_nothing):
            results.update(_read_cell(guesses.results.get(name), end))
    if is_counter:
        results.discard("0")
        if (
            len(arguments) >= _SEVERAL
            and len(results) > 1
            and len(results & arguments) > _MOST * len(results)
        ):
            guesses.unanswered.append(
                "Is the argument of an increment its amount? Reads repeat it, so it may be the new count."
            )
    elif (
        guesses.messages is None
        and arguments
        and len(results - arguments) > _MOST * max(len(results), _SEVERAL)
    ):
        guesses.unanswered.append(
            "Do the results have the form of the arguments? Most of them were never written. If the log "
            "begins in mid-run, use --initial unknown."
        )


def _read_cell(source: object, row: int) -> list[str]:
    """Return the value of a field as text, if it has one."""
    if not isinstance(source, Field) or not source.texts[row]:
        return []
    value = parse_value(source.cells[row])
    parts = value if isinstance(value, list | tuple) and len(value) == 2 else [value]  # as of a cas
    return [str(part).removesuffix(".0") for part in parts if part is not None]
