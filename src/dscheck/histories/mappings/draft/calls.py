"""Guess which records are operations, their functions, and how events pair up."""

from __future__ import annotations

import re
from collections import Counter
from typing import Any

from dscheck.common.lexicon.commands import (
    ARROW_EVENTS,
    CALL_EVENTS,
    EXISTENCE_METHODS,
    FUNCTION_BY_VERB,
    RETURN_EVENTS,
    TRANSACTION_VERBS,
)
from dscheck.common.lexicon.headers import TRANSACTION_ABBREVIATIONS
from dscheck.common.lexicon.words import normalise_name, split_name
from dscheck.histories.formats.columns.status.meanings import Status, lookup_status
from dscheck.histories.mappings.draft.guesses import Guesses, choose_field
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field
from dscheck.histories.mappings.draft.stores import name_commands
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.functions import Effect
from dscheck.specifications.meanings import (
    declared_functions,
    fit_one_type,
    meanings,
    possible_meanings,
)


def guess_calls(guesses: Guesses) -> None:
    """Find the function and the records of each operation."""
    rows = range(guesses.sample.size)
    steps = guesses.assign("micro", _score_steps)
    function = None if steps else guesses.assign("function", _score_function)
    if function is not None:
        if guesses.store:
            name_commands(guesses, guesses.store)
        else:
            _name_functions(guesses, function)
        guesses.calls = [row for row in rows if function.texts[row] in guesses.function_names]
    elif steps is not None:
        guesses.calls = [row for row in rows if steps.texts[row]]
    else:
        guesses.calls = list(rows)
        guesses.questions.append("Which field is the function, such as get or enqueue? None was recognised.")
    guesses.returns = guesses.calls
    _guess_events(guesses)
    guesses.assign("transaction", lambda field: _score_transaction(field, guesses))


def _score_steps(field: Field) -> bool:
    """Return whether the cells are lists of micro-operations."""
    values = [parse_value(cell) for cell, text in zip(field.cells[:20], field.texts, strict=False) if text]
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


def _find_function(text: str) -> str:
    """Return the function that a text names, as in `get`, `kv.Get` or `GetItem`; "" if it names none."""
    return _split_function(text)[0]


def _split_function(text: str) -> tuple[str, list[str]]:
    """Return the function that a text names, and its other words."""
    words = split_name(text[-80:])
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


def _score_function(field: Field) -> tuple[float, ...]:
    """Prefer the field with the most distinct functions, and then the one that is filled most often."""
    counts = Counter(filter(None, field.texts))
    if not counts or len(counts) > MAX_WORDS or field.role in ("key", "value", "error", "process"):
        return ()
    if dict in map(type, field.cells):
        return ()
    names = {text: name for text in counts if (name := _find_function(text) or EXISTENCE_METHODS.get(text))}
    known, distinct = sum(counts[text] for text in names), len(set(names.values()))
    is_named = field.role == "function"
    # texts such as `get(a)` hold more than the function, which is then one of their parts
    has_operands = len(names) > 3 * distinct or any(re.search(r"\w\(|\d", text) for text in names)
    if has_operands or not (is_named or 2 * known >= counts.total()):
        return ()
    variety: float = min(distinct, 8)
    if is_named:  # up to two unknown texts count as half a function each
        variety += min(len(counts) - len(names), 2) / 2
    share_known = round(known / len(field.texts), 1)
    longest_text = max(map(len, counts))
    return variety, share_known, is_named, -longest_text


def _name_functions(guesses: Guesses, field: Field) -> None:
    """Name the functions. An unknown text is one too, if its records have the fields of an operation."""
    texts = list(dict.fromkeys(filter(None, field.texts)))
    names = {text: name for text in texts if (name := _find_function(text))}
    if "HEAD" in texts and EXISTENCE_METHODS.keys() >= set(texts):
        names, guesses.has_only_existence = {text: EXISTENCE_METHODS[text] for text in texts}, True
        guesses.questions.append("Are the objects that exist the elements of a set? The log has no GET.")
    known = [row for row, text in enumerate(field.texts) if text in names]
    usual = [one for one in guesses.sample.fields if one.share_filled(known) == 1 and not one.overlaps(field)]
    for text in texts:
        rows = [row for row, other in enumerate(field.texts) if other == text]
        if text not in names and all(one.share_filled(rows) == 1 for one in usual):
            names[text] = text
            guesses.questions.append(f"Which function is {text[:60]!r}? Name it in FUNCTIONS.")
    if renamed := _fit_to_store(set(names.values())):
        names = {text: renamed[name] for text, name in names.items()}
        guesses.questions.append("Are the FUNCTIONS right? No data type has all of the log's own names.")
    guesses.function_names = names
    guesses.meanings = meanings(names.values())


def check_variants(guesses: Guesses) -> None:
    """Ask about a function of a store with a word that the others lack, as `set_if_newer` beside `get`."""
    field = guesses.roles.get("function")
    if field is None or not any(one.overwrites for one in guesses.meanings.values()):
        return
    commands = guesses.store.commands if guesses.store else {}
    conditions = [guesses.condition.field] if guesses.condition else []
    texts = dict.fromkeys(field.at(guesses.calls))
    for text in texts:
        rows = [row for row in guesses.calls if field.texts[row] == text]
        is_explained = any(one.share_filled(rows) == 1 for one in conditions) or (
            text in commands and normalise_name(text).endswith(commands[text])
        )
        others = {word for other in texts if other != text for word in split_name(other)}
        if others and not is_explained and not others.issuperset(_split_function(text)[1]):
            guesses.unanswered.append(
                f"Is {text[:60]!r} a plain {guesses.function_names[text]}? If not, change it in FUNCTIONS."
            )


def _fit_to_store(names: set[str]) -> dict[str, str]:
    """Rename functions such as `get` and `insert`, which no one data type has, to those of a store."""
    if fit_one_type(names):
        return {}
    datatype = "bank" if "transfer" in names else "kv"
    store = {one.effect: one.name for one in reversed(declared_functions(datatype).values())}
    renamed = {name: store.get(one.effect, name) for name in names for one in possible_meanings(name)[:1]}
    are_distinct = len(set(renamed.values())) == len(names)
    return renamed if are_distinct and store[Effect.READ] in renamed.values() else {}


def _guess_events(guesses: Guesses) -> None:
    """If each operation has two records, find the fields that distinguish and pair them."""
    candidates = [*guesses.list_free(), *guesses.roles.values()]
    event = choose_field(candidates, lambda field: _score_event(field, guesses))
    if event is None:
        return
    guesses.call_words, guesses.return_words = _split_event_words(event, guesses)
    link = guesses.assign("id", lambda field: _score_link(field, event, guesses))
    if link is None:
        question = f"Does {event.name} distinguish invocations from returns? No field pairs them."
        has_two_calls = not set(guesses.return_words).isdisjoint(event.at(guesses.calls))
        guesses.add_question(question, is_evident=not has_two_calls)
        guesses.call_words, guesses.return_words = [], []
        return
    guesses.roles["event"] = event
    guesses.calls = [row for row in guesses.calls if event.texts[row] in guesses.call_words]
    returns = _pair(link, event, guesses) or {}
    guesses.returns = [returns.get(row, row) for row in guesses.calls]
    ids = link.at(guesses.calls)
    if link.role != "call" and len(set(ids)) < len(ids) and (link.role or 2 * len(set(ids)) <= len(ids)):
        # an id that often repeats names a client
        guesses.roles["process"] = guesses.roles.pop("id")


def _split_event_words(field: Field, guesses: Guesses) -> tuple[list[str], list[str]]:
    """Return the texts that mark an invocation, and those that mark a return."""
    calls, returns = [], []
    texts, own = dict.fromkeys(filter(None, field.texts)), set(field.at(guesses.calls))
    marks_calls = len(own) == 1 and field.texts.count(*own) == len(guesses.calls)
    if len(texts) == 2 and marks_calls and not any(lookup_status(text.lower()) is Status.OK for text in own):
        return [*own], [*(texts.keys() - own)]  # only invocations have a function
    for text in texts:
        words = set(split_name(ARROW_EVENTS.get(text, text))) - set(guesses.meanings)
        if words & RETURN_EVENTS or any(map(lookup_status, words)):
            returns.append(text)
        elif words & CALL_EVENTS:
            calls.append(text)
    return calls, returns


def _score_event(field: Field, guesses: Guesses) -> int:
    """Score a field by its number of event words; 0 unless it marks about as many returns as invocations."""
    if len(set(field.texts)) > MAX_WORDS:
        return 0
    calls, returns = _split_event_words(field, guesses)
    called = sum(text in calls for text in field.at(guesses.calls))
    returned = sum(text in returns for text in field.texts)
    is_paired = len(guesses.calls) / 3 < called and called / 2 < returned <= called
    return len(calls) + len(returns) if is_paired else 0


def _score_link(field: Field, event: Field, guesses: Guesses) -> tuple[Any, ...]:
    """Prefer a field that names each call to one that names a client."""
    pairs = _pair(field, event, guesses)
    return (len(pairs), len(set(field.at(pairs))), field.role in ("call", "process")) if pairs else ()


def _pair(field: Field, event: Field, guesses: Guesses) -> dict[int, int] | None:
    """Return the record of each call's return, or None if the field does not pair them."""
    pending: dict[str, int] = {}
    pairs = {}
    for row, (word, link) in enumerate(zip(event.texts, field.texts, strict=True)):
        if word in guesses.call_words:
            if not link or pending.setdefault(link, row) != row:
                return None
        elif word in guesses.return_words:
            if link not in pending:
                return None
            pairs[pending.pop(link)] = row
    return pairs


def _score_transaction(field: Field, guesses: Guesses) -> bool:
    is_named = field.role == "transaction" or bool(field.words & TRANSACTION_ABBREVIATIONS)
    is_shared = len(set(field.at(guesses.calls))) < len(guesses.calls) and "event" not in guesses.roles
    return is_named and is_shared and "tid" not in field.words  # a tid may be a thread id
