"""Guess which records are operations, their functions, how events pair up, and the outcomes."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, Final

from dscheck.histories.formats.columns.row_kinds import CALLS, RETURNS
from dscheck.histories.formats.columns.statuses import BINARY, Status, lookup_status, normalise_word
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.fields import parse_value
from dscheck.specifications.meanings import meanings, possible_meanings

_MAX_WORDS: Final = 40
"""A field with more distinct texts holds no functions, events or outcomes."""
_TRANSACTION_MARKERS: Final = ("begin", "commit", "abort", "rollback")
_WORD: Final = re.compile("[A-Z]?[a-z]+|[A-Z]+(?![a-z])")
_PROBLEM: Final = re.compile(r"time.?out|timed.out|deadline|refused|unavailable|not.?found|reset|fail", re.I)


def guess_calls(guesses: Guesses) -> None:
    """Find the function and the records of each operation."""
    rows = range(guesses.sample.size)
    steps = guesses.assign("micro", _score_steps)
    function = None if steps else guesses.assign("function", _score_function)
    if function is not None:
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
    parts = list(step.values()) if isinstance(step, dict) else step if isinstance(step, list | tuple) else []
    return len(parts) in (2, 3) and any(_find_function(str(part)) for part in parts)


def _find_function(text: str) -> str:
    """Return the function that a text names, as in `get`, `kv.Get` or `GetItem`; "" if it names none."""
    words = [word.lower() for word in _WORD.findall(text[-80:])]
    spans = [(start, start + size) for size in (3, 2, 1) for start in reversed(range(len(words) - size + 1))]
    names = ("_".join(words[start:end]) for start, end in spans)
    known = [name for name in names if possible_meanings(name) or name in _TRANSACTION_MARKERS]
    return next((name for name in known if len(name) > 1 or len(text) == 1), "")


def _score_function(field: Field) -> tuple[float, ...]:
    """Prefer the field with the most distinct functions of one data type, and then the plainest."""
    counts = Counter(filter(None, field.texts))
    if not counts or len(counts) > _MAX_WORDS:
        return ()
    names = {text: name for text in counts if (name := _find_function(text))}
    share = sum(counts[text] for text in names) / counts.total()
    is_named = field.role == "function"
    if share < 0.5:
        return (0, is_named) if is_named else ()
    distinct = len(set(names.values()))
    has_operands = any(re.search(r"\d", text) for text in names) or len(names) > 3 * distinct
    return min(distinct, 8) - has_operands / 2, round(share, 1), is_named, -max(map(len, names))


def _name_functions(guesses: Guesses, field: Field) -> None:
    """Name the functions. An unknown text is one too, if its records have the fields of an operation."""
    texts = list(dict.fromkeys(filter(None, field.texts)))
    names = {text: name for text in texts if (name := _find_function(text))}
    known = [row for row, text in enumerate(field.texts) if text in names]
    usual = [one for one in guesses.sample.fields if one.share_filled(known) == 1 and not one.overlaps(field)]
    for text in texts:
        rows = [row for row, other in enumerate(field.texts) if other == text]
        if text not in names and all(one.share_filled(rows) == 1 for one in usual):
            names[text] = text
            guesses.questions.append(f"Which function is {text[:60]!r}? Name it in FUNCTIONS.")
    guesses.function_names = names
    guesses.meanings = meanings(names.values())


def _guess_events(guesses: Guesses) -> None:
    """If each operation has two records, find the fields that tell them apart and pair them."""
    candidates = [*guesses.list_free(), *guesses.roles.values()]
    scored = [(score, -len(one.path), one) for one in candidates if (score := _score_event(one, guesses))]
    if not scored:
        return
    event = guesses.roles["event"] = max(scored, key=lambda entry: entry[:2])[2]
    guesses.call_words, guesses.return_words = _split_event_words(event, guesses)
    guesses.calls = guesses.returns = [row for row in guesses.calls if event.texts[row] in guesses.call_words]
    link = guesses.assign("id", lambda field: _score_link(field, event, guesses))
    if link is None:
        guesses.questions.append("Which field pairs an invocation with its return? None was recognised.")
        return
    returns = _pair(link, event, guesses) or {}
    guesses.returns = [returns.get(row, row) for row in guesses.calls]
    if len(set(link.at(guesses.calls))) < len(guesses.calls):
        guesses.roles["process"] = guesses.roles.pop("id")


def _split_event_words(field: Field, guesses: Guesses) -> tuple[list[str], list[str]]:
    """Return the texts that mark an invocation, and those that mark a return."""
    calls, returns = [], []
    for text in dict.fromkeys(filter(None, field.texts)):
        words = {word.lower() for word in _WORD.findall(text)} - set(guesses.meanings)
        if words & RETURNS or any(map(lookup_status, words)):
            returns.append(text)
        elif words & CALLS:
            calls.append(text)
    return calls, returns


def _score_event(field: Field, guesses: Guesses) -> int:
    """Return the number of its distinct texts, if about as many mark a return as an invocation."""
    if len(set(field.texts)) > _MAX_WORDS:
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
    is_named = field.role == "transaction" or bool(field.words & {"tx", "txn", "xid", "txid", "trx"})
    is_shared = len(set(field.at(guesses.calls))) < len(guesses.calls) and "event" not in guesses.roles
    return is_named and is_shared and "tid" not in field.words


def guess_outcome(guesses: Guesses) -> None:
    """Find the fields of the outcome and the error."""
    rows = guesses.returns
    outcome = guesses.assign("outcome", lambda field: _score_outcome(field, rows))
    event = guesses.roles.get("event")
    if outcome is None and event is not None and any(map(lookup_status, map(normalise_word, event.at(rows)))):
        outcome = guesses.roles["outcome"] = event
    guesses.assign("error", lambda field: _score_error(field, rows))
    if outcome is None:
        if "error" not in guesses.roles and guesses.list_free():
            guesses.questions.append("Did every operation succeed? No field seems to be the outcome.")
        return
    counts = Counter(outcome.at(rows))
    words = {text: normalise_word(text) for text in counts if text not in guesses.call_words}
    usual = counts.most_common(1)[0][0]
    is_code = words.get(usual) == "0" or {"0", "1"} == set(words.values()) != {words.get(usual)}
    if is_code or not all(lookup_status(word) for word in words.values() if word):
        successes = [text for text, word in words.items() if lookup_status(word) is Status.OK and not is_code]
        guesses.success_words = successes or [usual]
        listed = " or ".join(map(repr, guesses.success_words))
        guesses.questions.append(f"Does {outcome.name} mean success if it is {listed}, and only then?")


def _score_outcome(field: Field, rows: Sequence[int]) -> tuple[Any, ...]:
    """Prefer a field of known statuses with a fitting name, and then the most detailed one."""
    words = Counter(normalise_word(text) for text in field.at(rows) if text)
    if not words or len(words) > _MAX_WORDS or field.is_group:
        return ()
    statuses = {word: lookup_status(word) for word in words}
    successes = sum(count for word, count in words.items() if statuses[word] is Status.OK)
    is_named = field.role == "outcome" or bool(field.words & {"status", "code", "outcome", "success", "rc"})
    is_known = all(statuses.values()) and 4 * successes > len(rows) and not words.keys() <= BINARY.keys()
    if is_known and all(map(str.isdigit, words)):  # a size may be 200 too
        is_known = is_named or sum(words[code] for code in ("200", "201", "204")) == successes
    if set(words) <= {"info", "warn", "warning", "error", "debug"}:  # a log level
        return ()
    is_full = field.share_filled(rows) > 0.5
    return (is_known, is_named, len(words)) if is_known or (is_named and is_full) else ()


def _score_error(field: Field, rows: Sequence[int]) -> tuple[Any, ...]:
    texts = [text for text in field.at(rows) if text and normalise_word(text) not in ("0", "false")]
    is_named = field.role == "error" or bool(field.words & {"error", "err", "exception", "failure"})
    is_problem = bool(texts) and 2 * len(texts) < len(rows) and all(map(_PROBLEM.search, texts))
    return (is_problem, is_named, len(texts)) if is_problem or (is_named and texts) else ()
