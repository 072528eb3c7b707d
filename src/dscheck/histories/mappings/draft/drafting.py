"""Draft a mapping: make the guesses, write the code, and try it on the log."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.histories.history import History
from dscheck.histories.mappings.draft.calls import check_variants, guess_calls
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.intervals import guess_times
from dscheck.histories.mappings.draft.keys import guess_key, is_crossed_by_values
from dscheck.histories.mappings.draft.later import check_later_records
from dscheck.histories.mappings.draft.outcomes import explain_outcome, guess_outcome
from dscheck.histories.mappings.draft.queues import check_queue_order, check_stack_order, guess_queue
from dscheck.histories.mappings.draft.records import check_other_records, check_repeated_calls
from dscheck.histories.mappings.draft.replies import guess_counts, guess_flags, guess_token
from dscheck.histories.mappings.draft.results import check_results, has_failed
from dscheck.histories.mappings.draft.sample import Field, determines, take_sample
from dscheck.histories.mappings.draft.stores import explain_store, find_store
from dscheck.histories.mappings.draft.values import guess_condition, guess_values, split_argument_lists
from dscheck.histories.mappings.draft.writing import FUNCTION_NAME, write_code, write_comments
from dscheck.histories.mappings.reading import UNANSWERED_REMEDY, read_mapped
from dscheck.histories.sources.records import ReadOptions
from dscheck.histories.vocabulary import use_vocabulary


class Draft(NamedTuple):
    source: str
    """The content of a Python file with the mapping."""
    questions: Sequence[str]
    """Those that stand in the way of a verdict come first."""
    obstacles: int = 0
    """The number of those."""


Interpret = Callable[[History], History]
"""Does what a check does before its search. Raises DscheckError if no data type fits."""


def draft_mapping(
    paths: Sequence[Path],
    options: ReadOptions,
    datatype: str | None = None,
    interpret: Interpret | None = None,
) -> Draft:
    """Guess a mapping for the files. Raises HistoryError if their records cannot be read."""
    sample = take_sample(paths, options._replace(for_history=True))
    guesses = _make_guesses(Guesses(sample, datatype=datatype))
    if store := find_store(guesses):  # again, so that a time to live is no duration, and a version no value
        guesses = _make_guesses(Guesses(sample, store))
    check_later_records(guesses)
    code, unread = write_code(guesses)
    problems, of_fields = _try_code(code, paths, options, interpret)
    if of_fields:
        guesses.unanswered += of_fields
        code, unread = write_code(guesses)
    obstacles = list(dict.fromkeys([*guesses.unanswered, *problems]))
    questions = [*obstacles, *guesses.questions]
    return Draft(write_comments(questions, unread) + code, questions, len(obstacles))


def _make_guesses(guesses: Guesses) -> Guesses:
    # The order matters: each step chooses among the fields that the earlier ones left free.
    guess_calls(guesses)
    split_argument_lists(guesses)
    guess_outcome(guesses)
    guess_times(guesses)
    guess_queue(guesses)
    guess_values(guesses)
    guess_key(guesses)
    check_queue_order(guesses)
    check_stack_order(guesses)
    guess_condition(guesses)
    check_variants(guesses)
    explain_outcome(guesses)
    guess_flags(guesses)
    guess_counts(guesses)
    check_results(guesses)
    guess_token(guesses)
    check_other_records(guesses)
    check_repeated_calls(guesses)
    explain_store(guesses)
    _guess_copies(guesses)
    return guesses


def _try_code(
    code: str, paths: Sequence[Path], options: ReadOptions, interpret: Interpret | None
) -> tuple[list[str], list[str]]:
    """Return the errors and the doubts that the mapping gives on the whole log, if its guesses are right.

    The second list repeats the doubts about unread fields that no alternative reading can settle.
    """
    namespace: dict[str, Any] = {}
    exec(compile(code, "the draft", "exec"), namespace)
    errors, history = [], None
    try:
        with use_vocabulary():
            history = read_mapped(namespace[FUNCTION_NAME], {path: path for path in paths}, options)
        history = interpret(history) if interpret else history
    except DscheckError as error:
        errors.append(f"The draft does not work yet: {error}.")
    if history is None:
        return errors, []
    # a doubt and an alternative about one field have the same remedy
    doubts = {
        one.remedy or str(one): f"{str(one)[0].upper()}{str(one)[1:]}." for one in history.account.doubts
    }
    for one in history.alternatives:
        if not one.doubts:
            doubts.setdefault(one.remedy, f"A violation may be due to {one.cause}; {one.remedy}.")
    checked = {doubt for one in history.alternatives for doubt in one.doubts}
    hiding = (one for one in history.account.left_out if one.may_hide_violation and one not in checked)
    fields = [doubts[one.remedy] for one in hiding if one.remedy and one.what.startswith("field ")]
    problems = [text for remedy, text in doubts.items() if remedy != UNANSWERED_REMEDY]
    return errors + problems, fields


def _guess_copies(guesses: Guesses) -> None:
    """Find the fields that only repeat the function, the argument, the client or the size of the result."""
    rows, process = guesses.calls, guesses.roles.get("process")
    sources = [guesses.roles.get("function"), *guesses.arguments.values()]
    originals = [source.at(rows) for source in sources if isinstance(source, Field)]
    for field in guesses.list_free():
        texts = field.at(rows)
        if field.is_group or len(set(texts)) < 2 or not all(texts):
            continue
        is_client = process and _correspond(texts, process.at(rows)) and is_crossed_by_values(field, guesses)
        if texts in originals or is_client or _is_size_of_result(field, guesses):
            guesses.copies.append(field)


def _is_size_of_result(field: Field, guesses: Guesses) -> bool:
    """Return whether the field is the length of each result, and a constant for calls without one."""
    sizes, others = [], set()
    for name, _, end in guesses.iter_operations():
        if name not in guesses.results:
            if not has_failed(guesses, end):
                others.add(field.texts[end])
        elif result := guesses.results[name].texts[end]:
            sizes.append(field.texts[end] == str(len(result.encode(errors="replace"))))
    return len(sizes) > 1 and all(sizes) and len(others) <= 1


def _correspond(texts: list[str], others: list[str]) -> bool:
    """Return whether the two determine each other, and repeat too often for that to be chance."""
    return determines(texts, others) and determines(others, texts) and len(set(texts)) <= len(texts) / 2
