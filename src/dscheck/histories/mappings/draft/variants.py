"""Question the operations of a log that may do more than the function that they were taken for.

`SetIfNewer` is taken for a `set`, but it has the extra words `if` and `newer`. Checking a conditional write
as a plain one could give a wrong verdict. So it becomes the unanswered question "Is 'SetIfNewer' a plain
set?". `check_variants` needs the arguments and results to be known.
"""

from dscheck.common.lexicon.commands import (
    CREATING_ENDINGS,
)
from dscheck.common.lexicon.words import normalise_name, split_name
from dscheck.histories.mappings.draft.function_names import (
    drop_shared_words,
    has_two_meanings,
    is_range_of_one_key,
    split_function,
)
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.values import collect_values


def check_variants(guesses: Guesses) -> None:
    """Add a question about each text that may stand for a variant of its function.

    The first of these signs that applies leads to a question:

        text         beside       sign
        fetch_add    get          an extra word is a function too
        Remove       Delete       it never has an argument or a result, but a text of the same meaning has
        GetSize      Get, Set     it has extra words, and returns no value that was written
        SetIfNewer   Get, Set     it has extra words that no other text has

    Extra words are ignored if they are *explained*. That is so if the text's records all have a condition in
    another field, if it ends in a command of the store or in words such as `IfAbsent`, or if it is etcd's
    `Range` of one key.
    """
    field = guesses.roles.get("function")
    if field is None:
        return
    commands = guesses.store.commands if guesses.store else {}
    conditions = [guesses.condition.field] if guesses.condition else []
    texts = dict.fromkeys(field.texts_at(guesses.call_rows))
    is_store = any(function.overwrites for function in guesses.meanings.values())
    meant = {text: guesses.meanings.get(name, name) for text, name in guesses.function_names.items()}
    for text in texts:
        name = guesses.function_names[text]
        synonyms = [other for other in texts if other != text and meant[other] == meant[text]]
        rows = [row for row in guesses.call_rows if field.texts[row] == text]
        is_explained = any(condition.share_filled(rows) == 1 for condition in conditions) or (
            text in commands and normalise_name(text).endswith((commands[text], *CREATING_ENDINGS))
        )
        words_of_others = {word for other in texts if other != text for word in split_name(other)}
        is_explained |= is_range_of_one_key(text, field, guesses)
        extra_words = [] if is_explained else split_function(drop_shared_words(text, texts))[1]
        operands = _collect_operands(text, field, guesses)
        if extra_words and has_two_meanings(text, texts):
            reason = "Its name has two meanings. "
        elif any(not operands and _collect_operands(other, field, guesses) for other in synonyms):
            reason = f"Unlike another {name}, it never has a value. "
        elif extra_words and not _shares_values(text, field, guesses):
            reason = "No value links it to another function. "
        # Outside a store, a name often includes its object, as in `ReserveJob`. So there, extra words are
        # doubtful only if another text stands for the same function.
        elif (is_store or synonyms) and words_of_others and not words_of_others.issuperset(extra_words):
            reason = ""
        else:
            continue
        guesses.unanswered.append(f"Is {text[:60]!r} a plain {name}? {reason}If not, change it in FUNCTIONS.")


def _collect_operands(text: str, function: Field, guesses: Guesses) -> set[str]:
    values = set[str]()
    for name, call, end in guesses.iter_operations():
        if function.texts[call] == text:
            for source, row in ((guesses.arguments.get(name), call), (guesses.results.get(name), end)):
                for field in source if isinstance(source, tuple) else [source]:
                    values.update(collect_values(field, [row]) if isinstance(field, Field) else ())
    return values


def _shares_values(text: str, function: Field, guesses: Guesses) -> bool:
    """Return false for a read that returns no written value, and for a write whose values are never read.

    Here a read is a function that returns a value or nil (`may_find_nothing`). Its values are compared with
    those of all other kinds of function, and those of a write with those of the reads. The result is true for
    any other function, and for a log whose polls return lists of message objects (`guesses.messages`).
    """
    meaning = guesses.meanings.get(guesses.function_names[text])
    if meaning is None or guesses.messages or not (meaning.may_find_nothing or meaning.overwrites):
        return True
    values = _collect_operands(text, function, guesses)
    return any(
        values & _collect_operands(other, function, guesses)
        for other, name in guesses.function_names.items()
        if name in guesses.meanings and guesses.meanings[name].may_find_nothing != meaning.may_find_nothing
    )
