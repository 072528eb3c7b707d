"""Draft a mapping for a log: guess what its fields mean, write the code, and try it on the whole log."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.histories.history import History
from dscheck.histories.mappings.draft.calls import guess_calls
from dscheck.histories.mappings.draft.conditions import guess_condition
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.intervals import guess_times
from dscheck.histories.mappings.draft.keys import guess_key, is_crossed_by_values
from dscheck.histories.mappings.draft.later import check_later_records
from dscheck.histories.mappings.draft.outcomes import guess_outcome, guess_outcome_meanings
from dscheck.histories.mappings.draft.queues import check_queue_order, check_stack_order, guess_queue
from dscheck.histories.mappings.draft.records import check_other_records, check_repeated_calls
from dscheck.histories.mappings.draft.replies import guess_counts, guess_flags, guess_token
from dscheck.histories.mappings.draft.results import check_results, has_failed
from dscheck.histories.mappings.draft.sample import Field, determines, take_sample
from dscheck.histories.mappings.draft.store_statements import confirm_store_roles
from dscheck.histories.mappings.draft.stores import find_store
from dscheck.histories.mappings.draft.values import guess_values, split_argument_lists
from dscheck.histories.mappings.draft.variants import check_variants
from dscheck.histories.mappings.draft.writing import FUNCTION_NAME, write_code, write_comments
from dscheck.histories.mappings.reading import UNANSWERED_REMEDY, read_mapped
from dscheck.histories.sources.records import ReadOptions
from dscheck.histories.vocabulary import use_vocabulary


class Draft(NamedTuple):
    source: str
    questions: Sequence[str]
    """The questions that stand in the way of a verdict come first."""
    obstacles: int = 0
    """The number of the questions that stand in the way of a verdict."""


Interpret = Callable[[History], History]
"""Does what a check does before its search. Raises DscheckError if no data type fits."""


def draft_mapping(
    paths: Sequence[Path],
    options: ReadOptions,
    datatype: str | None = None,
    interpret: Interpret | None = None,
) -> Draft:
    """Guess a mapping for the files. Raises HistoryError if their records cannot be read.

    Args:
        datatype: the built-in data type that the user has named, if any.
        interpret: applied to the history of the trial run, so that its errors become questions too.
    """
    sample = take_sample(paths, options._replace(for_history=True))
    guesses = _make_guesses(Guesses(sample, datatype=datatype))
    # If the log is that of a versioned store, guess again with its fields set aside. Otherwise a time to live
    # might be taken for a duration, or a version for a value.
    if store := find_store(guesses):
        guesses = _make_guesses(Guesses(sample, store))
    check_later_records(guesses)
    code, unread = write_code(guesses)
    problems, field_doubts = _try_code(code, paths, options, interpret)
    if field_doubts:
        guesses.unanswered += field_doubts
        code, unread = write_code(guesses)
    obstacles = list(dict.fromkeys([*guesses.unanswered, *problems]))
    questions = [*obstacles, *guesses.questions]
    return Draft(write_comments(questions, unread) + code, questions, len(obstacles))


def _make_guesses(guesses: Guesses) -> Guesses:
    # The order matters: each stage chooses among the fields that the earlier ones left unassigned.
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
    guess_outcome_meanings(guesses)
    guess_flags(guesses)
    guess_counts(guesses)
    check_results(guesses)
    guess_token(guesses)
    check_other_records(guesses)
    check_repeated_calls(guesses)
    confirm_store_roles(guesses)
    _guess_copies(guesses)
    return guesses


def _try_code(
    code: str, paths: Sequence[Path], options: ReadOptions, interpret: Interpret | None
) -> tuple[list[str], list[str]]:
    """Run the mapping on the whole log, and return two lists of sentences for the user.

    The first list has the errors, the doubts, and the alternatives that may explain a violation. The second
    repeats the doubts about unread fields that no alternative can clear, so that the draft lists them as
    unanswered.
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
    # A doubt and an alternative about one field have the same remedy, so this keeps one sentence for both.
    by_remedy = {doubt.remedy or str(doubt): _format_sentence(str(doubt)) for doubt in history.account.doubts}
    for alternative in history.alternatives:
        if not alternative.doubts:
            sentence = f"A violation may be due to {alternative.cause}; {alternative.remedy}."
            by_remedy.setdefault(alternative.remedy, sentence)
    clearable = {doubt for alternative in history.alternatives for doubt in alternative.doubts}
    lasting = (
        doubt for doubt in history.account.left_out if doubt.may_hide_violation and doubt not in clearable
    )
    field_doubts = [
        by_remedy[doubt.remedy] for doubt in lasting if doubt.remedy and len(doubt.field_names) == 1
    ]
    # The draft's own unanswered questions come back as doubts. The caller has them already.
    problems = [text for remedy, text in by_remedy.items() if remedy != UNANSWERED_REMEDY]
    return errors + problems, field_doubts


def _format_sentence(text: str) -> str:
    return f"{text[0].upper()}{text[1:]}."


def _guess_copies(guesses: Guesses) -> None:
    """Find the fields that only repeat the function, the argument, the client or the size of the result.

    The draft declares them harmless with `ignore=`.
    """
    rows, process = guesses.call_rows, guesses.roles.get("process")
    sources = [guesses.roles.get("function"), *guesses.arguments.values()]
    originals = [source.texts_at(rows) for source in sources if isinstance(source, Field)]
    for field in guesses.list_unassigned():
        texts = field.texts_at(rows)
        if field.is_group or len(set(texts)) < 2 or not all(texts):
            continue
        # If each client uses a key of its own, the key corresponds to the client too, but is not harmless.
        # A field is no key if values are written under one of its texts, and read under another.
        is_client = (
            process and _correspond(texts, process.texts_at(rows)) and is_crossed_by_values(field, guesses)
        )
        if texts in originals or is_client or _is_size_of_result(field, guesses):
            guesses.copies.append(field)


def _is_size_of_result(field: Field, guesses: Guesses) -> bool:
    """Return whether the field is the length of each result in bytes, and constant for calls without one.

    Failed calls need not have that constant.
    """
    sizes, others = [], set()
    for name, _, end in guesses.iter_operations():
        if name not in guesses.results:
            if not has_failed(guesses, end):
                others.add(field.texts[end])
        elif result := guesses.results[name].texts[end]:
            sizes.append(field.texts[end] == str(len(result.encode(errors="replace"))))
    return len(sizes) > 1 and all(sizes) and len(others) <= 1


def _correspond(texts: list[str], others: list[str]) -> bool:
    return determines(texts, others) and determines(others, texts) and len(set(texts)) <= len(texts) / 2
