"""Guess which field of a log is the function, and which records are operations.

    verb      key  data
    SetValue  x    1
    GetValue  x    1

`verb` has few distinct texts, and they contain the names of functions that dscheck knows. So it becomes the
function, and the draft's table FUNCTIONS translates `SetValue` to `set`, and `GetValue` to `get`.
"""

import re
from collections import Counter
from typing import Any, Final

from dscheck.common.lexicon.commands import (
    EXISTENCE_METHODS,
)
from dscheck.common.lexicon.headers import TRANSACTION_ABBREVIATIONS
from dscheck.histories.mappings.draft.events import (
    find_alternation,
    guess_events,
    question_unpaired_events,
    split_by_event,
    use_events,
)
from dscheck.histories.mappings.draft.function_names import find_function, name_functions
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field, determines
from dscheck.histories.mappings.draft.stores import name_commands
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.meanings import (
    possible_meanings,
)

_MAX_FUNCTION_FIELDS: Final = 3
"""The most candidates for the function with which events are looked for."""
_MAX_TEXTS_PER_FUNCTION: Final = 3
"""With more spellings than this for each function, the texts include operands."""
_MAX_VARIETY: Final = 8
"""Beyond this many distinct functions, a field is no more likely to be the function."""
_SAMPLED_ROWS: Final = 20


def guess_calls(guesses: Guesses) -> None:
    """Find the function and the records of each operation.

    A log of transactions needs no function if a field lists their micro-operations, such as `["r", "x", 1]`.
    """
    rows = range(guesses.sample.size)
    steps = guesses.assign("micro", _score_steps)
    function = None if steps else guesses.assign("function", _score_function)
    if function is not None:
        guesses.roles["function"] = function = _find_whole_phrase(function, guesses)
        _find_calls(guesses, function)
    elif steps is not None:
        guesses.call_rows = [row for row in rows if steps.texts[row]]
    else:
        guesses.call_rows = list(rows)
        guesses.questions.append("Which field is the function, such as get or enqueue? None was recognised.")
    guesses.return_rows = guesses.call_rows
    if not guess_events(guesses) and not (function and _guess_unnamed_events(guesses)):
        question_unpaired_events(guesses)
    guesses.assign("transaction", lambda field: _score_transaction(field, guesses))


def _find_whole_phrase(word: Field, guesses: Guesses) -> Field:
    """Given the field of the word `INSERT`, return that of `INSERT IF NOT EXISTS`, if there is one."""
    for field in guesses.sample.fields:
        if word.path == (*field.path, 0) and field.is_text and determines(word.texts, field.texts):
            return field if any(_score_function(field)) else word
    return word


def _find_calls(guesses: Guesses, function: Field) -> None:
    if guesses.store:
        name_commands(guesses, guesses.store)
    else:
        name_functions(guesses, function)
    guesses.call_rows = [row for row, text in enumerate(function.texts) if text in guesses.function_names]


def _guess_unnamed_events(guesses: Guesses) -> bool:
    """Look for separate calls and returns that are marked with unknown words, such as `>` and `<`.

    The returns may have misled the choice of the function, so the best few fields are tried. If one of them
    shows alternating calls and returns, it replaces the earlier choice and the questions about that choice.
    The result is whether that happened.
    """
    candidates = (field for field in guesses.sample.fields if any(_score_function(field)))
    for function in sorted(candidates, key=_score_function, reverse=True)[:_MAX_FUNCTION_FIELDS]:
        names = {text: find_function(text) for text in dict.fromkeys(function.texts)}
        if events := find_alternation(guesses.sample, function, names):
            guesses.questions.clear()
            split_by_event(guesses.sample, events)
            guesses.roles["function"] = function
            _find_calls(guesses, function)
            use_events(guesses, events)
            return True
    return False


def _score_steps(field: Field) -> bool:
    values = [
        parse_value(cell)
        for cell, text in zip(field.cells[:_SAMPLED_ROWS], field.texts, strict=False)
        if text
    ]
    steps = [step for value in values for step in (value if isinstance(value, list | tuple) else [None])]
    return bool(steps) and all(map(_is_step, steps))


def _is_step(step: Any) -> bool:
    """Return whether a value is like ["r", key, value], or an object with such fields."""
    parts = list(step.values()) if isinstance(step, dict) else step
    return (
        isinstance(parts, list | tuple)
        and len(parts) in (2, 3)
        and isinstance(parts[0], str)
        and any(possible_meanings(str(part)) for part in parts[:2])
    )


def _score_function(field: Field) -> tuple[float, ...]:
    """Return how well a field fits the role of the function, as criteria in order of importance.

    They are the number of distinct functions, the share of records with a known function, whether the field
    has a name such as `op`, and the shortness of its texts. Without such a name, at least half of its filled
    cells must name a known function.
    """
    counts = Counter(filter(None, field.texts))
    # In lines such as `> get k` and `< v1`, the second word is a function or a returned value. The many
    # values must not rule that field out. So in a field without a name, texts with digits do not count
    # towards `MAX_WORDS`, the limit on distinct texts.
    words = [text for text in counts if field.name_words or not re.search(r"\d", text)]
    if not counts or len(words) > MAX_WORDS or field.role in ("key", "value", "error", "process"):
        return ()
    if dict in map(type, field.cells):
        return ()
    names = {text: name for text in counts if (name := find_function(text) or EXISTENCE_METHODS.get(text))}
    known, distinct = sum(counts[text] for text in names), len(set(names.values()))
    is_named = field.role == "function"
    # texts such as `get(a)` hold more than the function, which is then one of their parts
    has_operands = len(names) > _MAX_TEXTS_PER_FUNCTION * distinct or any(
        re.search(r"\w\(|\d", text) for text in names
    )
    if has_operands or not (is_named or 2 * known >= counts.total()):
        return ()
    variety: float = min(distinct, _MAX_VARIETY)
    if is_named:  # up to two unknown texts count as half a function each
        variety += min(len(counts) - len(names), 2) / 2
    share_known = round(known / len(field.texts), 1)
    longest_text = max(map(len, counts))
    return variety, share_known, is_named, -longest_text


def _score_transaction(field: Field, guesses: Guesses) -> bool:
    is_named = field.role == "transaction" or bool(field.name_words & TRANSACTION_ABBREVIATIONS)
    is_shared = (
        len(set(field.texts_at(guesses.call_rows))) < len(guesses.call_rows) and "event" not in guesses.roles
    )
    return is_named and is_shared and "tid" not in field.name_words  # a tid may be a thread id
