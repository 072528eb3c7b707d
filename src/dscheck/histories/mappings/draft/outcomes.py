"""Guess the fields of the outcome and the error, and the meaning of their words."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, Final

from dscheck.histories.formats.columns.statuses import BINARY, Status, lookup_status, normalise_word
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field

_PROBLEM: Final = re.compile(r"time.?out|timed.out|deadline|refused|unavailable|not.?found|reset|fail", re.I)
_MIN_READS: Final = 8
"""A flag that has one value in this many successful reads may be the outcome."""


def guess_outcome(guesses: Guesses) -> None:
    """Find the outcome and the error by their words and names."""
    rows = guesses.returns
    outcome = guesses.assign("outcome", lambda field: _score_outcome(field, rows))
    event = guesses.roles.get("event")
    if outcome is None and event is not None and any(map(_lookup, {*event.at(rows)} - {*guesses.call_words})):
        outcome = guesses.roles["outcome"] = event
    guesses.assign("error", lambda field: _score_error(field, rows))
    if outcome is None:
        return
    counts = Counter(text for text in outcome.at(rows) if text not in guesses.call_words)
    usual = counts.most_common(1)[0][0]
    is_code = normalise_word(usual) == "0"
    known = {} if is_code else {text: text for text in counts if _lookup(text)}
    has_success = Status.OK in map(_lookup, known)
    if has_success and "" in counts:
        guesses.outcomes = {**known, "": "unknown"}
    elif not has_success:
        guesses.outcomes = {**known, usual: "ok"}
        guesses.questions.append(f"Does {outcome.name} mean success if it is {usual!r}? See OUTCOMES.")
    elif len(known) < len(counts):
        guesses.outcomes = known
    if unknown := [text for text in counts if guesses.outcomes and text not in guesses.outcomes]:
        listed = ", ".join(map(repr, unknown))
        guesses.questions.append(f"What does {outcome.name} mean if it is {listed}? Add it to OUTCOMES.")


def guess_flag(guesses: Guesses) -> None:
    """If there is no outcome yet, take a flag that has one value in all the reads that returned something."""
    if guesses.roles.keys() & {"outcome", "error"}:
        return
    rows = zip(guesses.functions, guesses.returns, strict=True)
    reads = [row for name, row in rows if name in guesses.results and guesses.results[name].texts[row]]

    def score(field: Field) -> bool:
        texts = set(field.at(guesses.returns))
        is_flag = len(texts) == 2 and all(len(text) == 1 or text.lower() in BINARY for text in texts)
        others = [row for row in guesses.returns if row not in set(reads)] if is_flag else []
        return len(reads) >= _MIN_READS and len(set(field.at(reads))) == 1 < len(set(field.at(others)))

    if flag := guesses.assign("outcome", score):
        guesses.outcomes = {flag.texts[reads[0]]: "ok"}
        guesses.questions.append(f"Is {flag.name} the outcome, and {flag.texts[reads[0]]!r} a success?")
    elif guesses.list_free():
        guesses.questions.append("Did every operation succeed? No field seems to be the outcome.")


def _lookup(text: str) -> Status | None:
    return lookup_status(normalise_word(text))


def _score_outcome(field: Field, rows: Sequence[int]) -> tuple[Any, ...]:
    """Prefer a field of known statuses with a fitting name, and then the most detailed one."""
    words = Counter(normalise_word(text) for text in field.at(rows) if text)
    if not words or len(words) > MAX_WORDS or field.is_group:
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
    is_named = field.role == "error" or bool(field.words & {"error", "err", "errno", "exception", "failure"})
    is_problem = bool(texts) and 2 * len(texts) < len(rows) and all(map(_PROBLEM.search, texts))
    return (is_problem, is_named, len(texts)) if is_problem or (is_named and texts) else ()
