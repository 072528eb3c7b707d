"""Translate the texts by which a log names its operations into the functions that dscheck knows.

    text        name
    SetValue    set
    GetValue    get
    LPUSH       push_front

The parameter `function` is the field that has these texts. The draft's table FUNCTIONS is written from the
result.
"""

from collections.abc import Collection
from typing import Final

from dscheck.common.formatting import with_article
from dscheck.common.lexicon.commands import (
    EXISTENCE_METHODS,
    FUNCTION_BY_VERB,
    SETTLING_COMMANDS,
    TRANSACTION_VERBS,
)
from dscheck.common.lexicon.headers import RANGE_WORDS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import MAX_NAME_CHARS, Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.histories.vocabulary import current_vocabulary
from dscheck.specifications.catalogue import DETECTION_ORDER
from dscheck.specifications.functions import ArgumentKind, Effect, Function, simplify_name
from dscheck.specifications.meanings import (
    declared_functions,
    fit_one_type,
    match_functions,
    meanings,
    possible_meanings,
)

_ARGUMENT_FORMS: Final = {
    ArgumentKind.VALUE: "value",
    ArgumentKind.AMOUNT: "amount",
    ArgumentKind.OLD_AND_NEW: "(old value, new value)",
    ArgumentKind.TRANSFER: '{"from": ..., "to": ..., "amount": ...}',
}
_CONDITIONAL_FORMS: Final = (
    'put_if_absent(value) -> True or False, and with datatype="versioned-kv" put({"value": ..., "if_value" '
    'or "if_version": ..., or "if_absent": True}) -> True or False'
)


def name_functions(guesses: Guesses, field: Field) -> None:
    texts = list(dict.fromkeys(filter(None, field.texts)))
    names = {text: name for text in texts if (name := find_function(drop_shared_words(text, texts)))}
    names |= {
        text: "get" for text in texts if text not in names and is_range_of_one_key(text, field, guesses)
    }
    # With only PUT, DELETE and HEAD, an HTTP log shows which objects exist, but not their content. So these
    # methods are read as the `add`, `remove` and `contains` of a set.
    if "HEAD" in texts and EXISTENCE_METHODS.keys() >= set(texts):
        names, guesses.has_only_existence = {text: EXISTENCE_METHODS[text] for text in texts}, True
        guesses.questions.append("Are the objects that exist the elements of a set? The log has no GET.")
    # if the known functions are those of a set, an unknown one that returns lists may read the whole set
    if names and len(match_functions(names.values(), "set")) == len(names) and "read" not in names.values():
        for text in (text for text in texts if text not in names and _returns_lists(text, field, guesses)):
            names[text] = "read"
            guesses.unanswered.append(f"Does {text[:60]!r} return all elements? If not, change FUNCTIONS.")
    _add_unknown_texts(guesses, field, texts, names)
    names = _rename_to_one_type(guesses, names)
    guesses.function_names = names
    guesses.meanings = meanings(names.values(), guesses.datatype)
    guesses.choices = _list_choices(names, guesses.datatype)


def _add_unknown_texts(guesses: Guesses, field: Field, texts: list[str], names: dict[str, str]) -> None:
    """Add each unknown text to `names` whose records fill all fields that known functions always fill.

    That leaves out records such as a start-up message. The acks and nacks of a queue are no unknown texts.
    """
    known_rows = [row for row, text in enumerate(field.texts) if text in names]
    usual_fields = [
        other
        for other in guesses.sample.fields
        if other.share_filled(known_rows) == 1 and not other.overlaps(field)
    ]
    is_queue = bool(names) and len(match_functions(names.values(), "queue")) == len(names)
    for text in texts:
        rows = [row for row, other in enumerate(field.texts) if other == text]
        if text not in names and is_queue and is_settling(text):
            names[text] = text.lower()
        elif text not in names and all(usual.share_filled(rows) == 1 for usual in usual_fields):
            names[text] = text
            guesses.questions.append(f"Which function is {text[:60]!r}? Name it in FUNCTIONS.")


def is_settling(name: str) -> bool:
    return simplify_name(name) in SETTLING_COMMANDS


def _rename_to_one_type(guesses: Guesses, names: dict[str, str]) -> dict[str, str]:
    if not guesses.datatype and (renamed := _fit_to_store(set(names.values()))):
        names = {text: renamed[name] for text, name in names.items()}
        # Reading `insert` as a write loses nothing. But if all meanings of a renamed function do more than
        # that, as for an increment, the user must confirm the renaming.
        changed = (possible_meanings(old) for old, new in renamed.items() if old != new)
        guesses.add_question(
            "Are the FUNCTIONS right? No data type has all of the log's own names.",
            is_evident=not any(all(map(_exceeds_plain_access, functions)) for functions in changed),
        )
    return names


def _fit_to_store(names: set[str]) -> dict[str, str]:
    """Rename functions such as `get` and `insert`, which no one data type has, to those of a store.

    Each name becomes the store's first function with the same effect, such as reading or writing. The result
    maps old names to new ones. It is empty if no renaming is needed, if two names would become one, or if no
    read would be among them.
    """
    if fit_one_type(names):
        return {}
    datatype = "bank" if "transfer" in names else "kv"
    store = {function.effect: function.name for function in reversed(declared_functions(datatype).values())}
    renamed = {
        name: store.get(function.effect, name) for name in names for function in possible_meanings(name)[:1]
    }
    are_distinct = len(set(renamed.values())) == len(names)
    return renamed if are_distinct and store[Effect.READ] in renamed.values() else {}


def _exceeds_plain_access(function: Function) -> bool:
    return function.argument is ArgumentKind.AMOUNT or (function.needs_result and not function.is_read_only)


def find_function(text: str) -> str:
    """Return the function that a text names, as in `get`, `kv.Get` or `GetItem`; "" if it names none."""
    return split_function(text)[0]


def split_function(text: str) -> tuple[str, list[str]]:
    """Return the function that a text names, and its other words.

    >>> split_function("kv.GetItem"), split_function("LPUSH"), split_function("listening")
    (('get', ['kv', 'item']), ('push_front', []), ('', []))
    """
    if given := current_vocabulary().functions.get(text.lower()):
        return given, []
    words = split_name(text[-MAX_NAME_CHARS:])
    if len(words) in (1, 2) and words[-1] in ("id", "ids") and words != ["id"]:  # as in `new_id`
        return "generate", []
    for size in (3, 2, 1):  # prefer the longest phrase, and then the last one
        for start in reversed(range(len(words) - size + 1)):
            phrase = "_".join(words[start : start + size])
            name = FUNCTION_BY_VERB.get(phrase, phrase)
            is_stray_letter = len(name) == 1 and len(text) > 1
            if not is_stray_letter and (possible_meanings(name) or name in TRANSACTION_VERBS):
                return name, words[:start] + words[start + size :]
    return "", []


def drop_shared_words(text: str, texts: Collection[str]) -> str:
    """Return a text without the words that all `texts` have, since those distinguish no function.

    `GetValue` beside `SetValue` becomes `get`. The text stays whole if the user has given its function, or if
    some text would lose its function: `get` beside `get_and_put` would be left with no word.
    """
    words = {name: split_name(name[-MAX_NAME_CHARS:]) for name in texts}
    shared = set(words[text]).intersection(*words.values())
    own = {name: "_".join(word for word in words[name] if word not in shared) for name in texts}
    is_needed = any(find_function(name) and not find_function(own[name]) for name in texts if shared)
    return (
        own[text] if shared and not is_needed and text.lower() not in current_vocabulary().functions else text
    )


def _returns_lists(text: str, function: Field, guesses: Guesses) -> bool:
    rows = {row for row, other in enumerate(function.texts) if other == text}
    for field in guesses.sample.fields:
        lists = {row for row, cell in enumerate(field.cells) if isinstance(parse_value(cell), list | tuple)}
        if lists <= rows and 2 * len(lists) > len(rows):
            return True
    return False


def is_range_of_one_key(text: str, function: Field, guesses: Guesses) -> bool:
    """Return whether a text is etcd's `Range`, used as a `get`.

    etcd reads a single key with `Range` too. Its records then always have a key, and never a list or a field
    such as `limit`.
    """
    if split_name(text[-MAX_NAME_CHARS:])[-1:] != ["range"] or text.lower() in current_vocabulary().functions:
        return False
    rows = [row for row, other in enumerate(function.texts) if other == text]
    fields = [field for field in guesses.sample.fields if field.share_filled(rows)]
    has_lists = any(isinstance(parse_value(field.cells[row]), list) for field in fields for row in rows)
    has_bounds = any(field.name_words & RANGE_WORDS for field in fields)
    return any(field.role == "key" and field.share_filled(rows) == 1 for field in fields) and not (
        has_lists or has_bounds
    )


def _list_choices(names: dict[str, str], datatype: str | None) -> dict[str, str]:
    """Return a comment for each text whose function the likeliest data type lacks, or that names two.

    The comment lists the functions of that type, from which the user can choose. `names` has the name of each
    text.
    """
    datatype = datatype or max(DETECTION_ORDER, key=lambda name: len(match_functions(names.values(), name)))
    matched = match_functions(names.values(), datatype)
    forms = list(map(_format_signature, declared_functions(datatype).values()))
    if "get" in match_functions(["get"], datatype) and any(
        function.overwrites for function in matched.values()
    ):
        forms.append(_CONDITIONAL_FORMS)
    subject = with_article(datatype).capitalize()
    comment = f"{subject} has: {', '.join(forms)}. Give the argument and the result below."
    if datatype != "counter":
        comment += f" A counter has: {', '.join(declared_functions('counter'))}."
    return {
        text: comment
        for text, name in names.items()
        if matched and not is_settling(name) and (name not in matched or has_two_meanings(text, names))
    }


def _format_signature(function: Function) -> str:
    result = " -> result" if function.needs_result else ""
    return f"{function.name}({_ARGUMENT_FORMS.get(function.argument, '')}){result}"


def has_two_meanings(text: str, texts: Collection[str]) -> bool:
    """Return whether two parts of a name are functions, as in `fetch_add`."""
    name, others = split_function(drop_shared_words(text, texts))
    return any(find_function(word) not in ("", name, "generate") for word in others if len(word) > 1)
