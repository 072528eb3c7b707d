"""Guess which fields of a log are the outcome and the error, and what their texts mean.

    op   key  data  status
    put  x    1     OK
    put  x    2     DEADLINE_EXCEEDED
    get  y          NO_SUCH_KEY

`guess_outcome` chooses `status`, by its name and its words. Once the results are known too,
`guess_outcome_meanings` fills the draft's table OUTCOMES. The first two texts are known statuses, and stay as
they are. The third becomes "absent": the read found nothing.

A text whose meaning is unclear gets an ambiguous status, "failure" or "false", which the checker tries in
each of its meanings. If the text may even mean success, it becomes a question that keeps the verdict
undecided.

A known status is one that the table reader understands without OUTCOMES, such as "ok" or "404". A word is a
text in lower case.
"""

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any, Final

from dscheck.common.lexicon.cells import FLAG_CELLS, LOG_LEVELS
from dscheck.common.lexicon.errors import (
    ERROR_TEXT,
    PLAINLY_MISSING,
    REFUSED_CONNECTION,
    REJECTION_TEXT,
    TURNED_AWAY_TEXT,
)
from dscheck.common.lexicon.outcomes import COMMON_OUTCOME_WORDS, ERROR_WORDS, TURNED_AWAY_STATUSES
from dscheck.common.lexicon.words import normalise_cell
from dscheck.histories.errors import shorten_input
from dscheck.histories.mappings.draft.guesses import Guesses, Reply
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field
from dscheck.histories.not_found import is_not_found_error
from dscheck.histories.tables.cells import is_error
from dscheck.histories.tables.statuses import (
    Status,
    are_codes,
    classify_code,
    find_errors_among_results,
    is_code_header,
    is_timeout_error,
    lookup_status,
)
from dscheck.specifications.functions import ArgumentKind, ResultKind

_ERROR_NAMES: Final = ERROR_WORDS | {"threw", "thrown", "raised"}
_LEVELS: Final = LOG_LEVELS - {"trace", "notice"}
_ECONNREFUSED: Final = "111"
"""Linux's errno for a refused connection."""
_MAX_UNNAMED_WORDS: Final = 5
"""A field with "ok" among at most this many words may be the outcome, whatever its name."""
_MIN_READS: Final = 8
"""A flag that has one value in this many successful reads may be the outcome."""


def guess_outcome(guesses: Guesses) -> None:
    rows = guesses.return_rows
    outcome = guesses.assign("outcome", lambda field: _score_outcome(field, rows))
    event = guesses.roles.get("event")
    # The event's field may double as the outcome, as Jepsen's `type` does with invoke, ok and fail. That
    # needs a known status among its returns. A field with lists in it holds results, and no statuses.
    if event is not None and list in map(type, event.cells):
        event = None
    if (
        outcome is None
        and event is not None
        and any(map(_lookup, {*event.texts_at(rows)} - {*guesses.call_words}))
    ):
        guesses.roles["outcome"] = event
    guesses.assign("error", lambda field: _score_error(field, rows))
    # several words for a return, such as `done` and `gave up`, must differ in the outcome
    if event is not None and guesses.roles.get("outcome") is not event:
        words = [word for word in guesses.return_words if word not in guesses.function_names]
        if len(words) > 1 and "outcome" not in guesses.roles:
            guesses.roles["outcome"] = event


def guess_outcome_meanings(guesses: Guesses) -> None:
    """Guess what the words of the outcome mean. This needs the results.

    Without an outcome, a field of errors with few distinct texts serves as one: a call succeeded if it has no
    error. Without either, errors may be among the results, or some flag may be the outcome.
    """
    rows, outcome, error = guesses.return_rows, guesses.roles.get("outcome"), guesses.roles.get("error")
    if outcome is None and error is None:
        _guess_reply(guesses)
        if guesses.reply is None:
            _guess_flag(guesses)
    elif outcome is not None:
        _interpret_statuses(guesses, outcome)
    elif error is not None and not guesses.store and len(set(error.texts_at(rows))) <= MAX_WORDS:
        guesses.roles["outcome"] = error
        _interpret_texts(
            guesses, error, {text: "ok" for text in error.texts_at(rows) if not is_error(text)} | {"": "ok"}
        )


def _interpret_statuses(guesses: Guesses, outcome: Field) -> None:
    """Fill `guesses.outcomes`, unless the table reader understands all texts of the outcome as they are."""
    counts = Counter(text for text in outcome.texts_at(guesses.return_rows) if text not in guesses.call_words)
    [(usual, _)] = counts.most_common(1)
    # In a log of events, an operation whose return row is among these never returned.
    pending = set(guesses.call_rows) if "event" in guesses.roles else set()
    # If the most frequent text is 0, the field has codes in which 0 is success, and not flags in which it is
    # false. Then no text keeps its usual meaning. In `known`, a text that maps to itself stays as it is.
    is_code = normalise_cell(usual) == "0"
    known = {text: text for text in counts if not is_code and _lookup(text) not in (None, Status.NEGATIVE)}
    # without a known word for success, the most frequent text is taken for one
    if Status.OK not in map(_lookup, known):
        known[usual] = "ok"
        question = f"Does {outcome.name} mean success if it is {usual!r}? See OUTCOMES."
        # That is evident for the code 0, or if some call with this text returned a result.
        guesses.add_question(question, is_evident=is_code or any(_list_results(usual, outcome, guesses)))
    # With 400, 401, 403 or 429, the server did not process the request.
    known |= {text: "fail" for text in known if text in TURNED_AWAY_STATUSES}
    if "" in counts:
        # Some logs omit the status if a result already shows the success. So an empty status is "ok" if some
        # call with it has a result. But that shows nothing about a write that returned without a status,
        # while most calls have one, so the user must confirm that case.
        known.setdefault("", "ok" if any(_list_results("", outcome, guesses)) else "unknown")
        of_writes = (end for name, _, end in guesses.iter_operations() if name not in guesses.results)
        if (
            known[""] == "ok"
            and usual
            and "" in outcome.texts_at(end for end in of_writes if end not in pending)
        ):
            guesses.unanswered.append(f"Did a write succeed if {outcome.name} is empty? See OUTCOMES.")
    if any(known.get(text) != text for text in counts):
        _interpret_texts(guesses, outcome, known)


def _interpret_texts(guesses: Guesses, field: Field, known: Mapping[str, str]) -> None:
    """Give a meaning to each text of a field that is not `known` yet.

    The first of these cases that applies gives the meaning:

        text                                       meaning     the call
        a timeout                                  "unknown"   may have had an effect
        a refused connection, or a rate limit      "fail"      had no effect
        only on reads that returned values         "ok"        succeeded
        like "not found", and only on reads        "absent"    found nothing
        like "not found", and on writes too        "false"     is checked as failed, unknown and absent
        any other that may mean "not found"        "false"     the same
        any other                                  "failure"   is checked as failed and as unknown

    Here a read is a function whose result may be nil because it found nothing. All others count as writes.
    """
    guesses.outcomes = dict(known)
    is_read = {name: function.may_find_nothing for name, function in guesses.meanings.items()}
    calls = list(zip(guesses.functions, field.texts_at(guesses.return_rows), strict=True))
    of_writes = {text for name, text in calls if not is_read.get(name)}
    of_reads = {text for name, text in calls if is_read.get(name)}
    of_insertions = {text for name, text in calls if _needs_no_entry(name, guesses)}
    # An unclear text on a read may mean "not found". There are three exceptions. The text is also on a write
    # that needs no existing entry (`of_insertions`). Or the data type is a counter, which always has a value.
    # Or some read shows that the log has another way to say "not found".
    is_counter = any(function.argument is ArgumentKind.AMOUNT for function in guesses.meanings.values())
    has_other_absence = is_counter or any(
        is_read.get(name) and _may_show_absence(text, known) and not guesses.results[name].texts[row]
        for (name, text), row in zip(calls, guesses.return_rows, strict=True)
        if name in guesses.results
    )
    unclear = [
        text for text in dict.fromkeys(text for _, text in calls) if text not in (*known, *guesses.call_words)
    ]
    for text in unclear:
        word = normalise_cell(text)
        is_code = is_code_header(field.name_words) and are_codes({word})
        status = classify_code(field.name_words, word) if is_code else None
        if is_timeout_error(word) or status is Status.UNKNOWN:
            guesses.outcomes[text] = "unknown"
        elif (
            REFUSED_CONNECTION.search(word)
            # a store may also say "rejected" if a condition was false
            or (re.search(TURNED_AWAY_TEXT, word) and not guesses.store)
            or (is_code and word == _ECONNREFUSED)
        ):
            guesses.outcomes[text] = "fail"
        elif text not in of_writes and _marks_hits(text, field, guesses):
            guesses.outcomes[text] = "ok"
        elif is_not_found_error(word) or status in (Status.NOT_FOUND, Status.PERHAPS_NOT_FOUND):
            guesses.outcomes[text] = "false" if text in of_writes else "absent"
        else:  # if a read that found nothing counted as a failure, it would hide a lost write
            may_be_absent = text in of_reads and text not in of_insertions and not has_other_absence
            guesses.outcomes[text] = "false" if may_be_absent else "failure"
    if unclear:
        listed = shorten_input(", ".join(map(repr, unclear)))
        # neither ambiguous status is checked as a success, so a word that may mean one needs an answer
        failures = (text for text in unclear if guesses.outcomes[text] in ("failure", "false"))
        question = (
            f"What does {field.name} mean if it is {listed}? In OUTCOMES, give ok, fail, unknown, absent or "
            "refused."
        )
        guesses.add_question(
            question, is_evident=all(_is_no_success(text, field, guesses) for text in failures)
        )


def _may_show_absence(text: str, known: Mapping[str, str]) -> bool:
    return _lookup(known.get(text, "")) in (Status.OK, Status.NOT_FOUND) or is_not_found_error(text.lower())


def _needs_no_entry(name: str, guesses: Guesses) -> bool:
    """Return whether a function is a plain write, such as `put`, which cannot end with "not found".

    In a log with conditions, any write may need an existing entry.
    """
    function = guesses.meanings.get(name)
    is_plain = not (guesses.store or guesses.condition)
    return is_plain and function is not None and function.result is ResultKind.ACKNOWLEDGEMENT


def _marks_hits(text: str, field: Field, guesses: Guesses) -> bool:
    sources = (source for source in guesses.arguments.values() if isinstance(source, Field))
    writes = [call for name, call, _ in guesses.iter_operations() if name in guesses.arguments]
    written = {value for source in sources for value in source.texts_at(writes)}
    reads = ((name, end) for name, _, end in guesses.iter_operations() if field.texts[end] == text)
    results = [guesses.results[name].texts[end] if name in guesses.results else "" for name, end in reads]
    is_error_text = ERROR_TEXT.search(text.lower()) or is_not_found_error(text.lower())
    return (
        all(results) and 2 * sum(result in written for result in results) > len(results) and not is_error_text
    )


def _is_no_success(text: str, field: Field, guesses: Guesses) -> bool:
    """Return whether a text evidently does not mean success.

    That is so if it is an error message, a flag or a code, or if its field is named like an error. It is also
    so if some calls of functions with results have the text, and none of those calls has a result.
    """
    word = normalise_cell(text)
    is_error_text = ERROR_TEXT.search(word) or REJECTION_TEXT.search(word) or is_not_found_error(word)
    is_no = word == "n" and {*map(str.lower, field.texts)} <= {"", "y", "n"}
    if is_error_text or is_no or word in FLAG_CELLS or are_codes({word}) or field.name_words & _ERROR_NAMES:
        return True
    results = _list_results(text, field, guesses)
    return bool(results) and not any(results)


def _list_results(text: str, field: Field, guesses: Guesses) -> list[str]:
    reads = ((name, end) for name, _, end in guesses.iter_operations() if name in guesses.results)
    return [guesses.results[name].texts[end] for name, end in reads if field.texts[end] == text]


def _guess_reply(guesses: Guesses) -> None:
    """In a log without an outcome, find a field that holds the result of a call, or else its error.

        level  op   key  data
        info   put  x    1
        info   get  x    1
        error  get  x    IOException

    A text that looks like an error may also be a wrong value. So the guess is evident only if a log level
    agrees.
    """
    rows = guesses.return_rows
    for field in dict.fromkeys(guesses.results.values()):
        calls = zip(guesses.functions, guesses.call_rows, strict=True)
        written = [
            source.texts[row]
            for name, row in calls
            # a failed write may have its error in place of its value
            if isinstance(source := guesses.arguments.get(name), Field) and source is not field
        ]
        words = [normalise_cell(text) for text in field.texts_at(rows)]
        if errors := set(find_errors_among_results(words, written)):
            failed = [row for row, word in zip(rows, words, strict=True) if word in errors]
            level = next(
                (other for other in guesses.list_unassigned() if _is_level_of(other, failed, rows)), None
            )
            marker = level or field
            guesses.reply = Reply(field, marker, sorted(set(marker.texts_at(failed))))
            listed = shorten_input(", ".join(map(repr, dict.fromkeys(field.texts_at(failed)))))
            question = f"If {field.name} is {listed}, is that an error, and no value?"
            guesses.add_question(question, is_evident=level is not None)
            return


def _is_level_of(field: Field, failed: Sequence[int], rows: Sequence[int]) -> bool:
    levels = {row: field.texts[row].lower() for row in rows}
    raised = [row for row, level in levels.items() if level not in ("debug", "info")]
    return _LEVELS.issuperset(levels.values()) and raised == failed


def _guess_flag(guesses: Guesses) -> None:
    """As a last resort, take a flag as the outcome if all reads that returned something agree in it."""
    rows = zip(guesses.functions, guesses.return_rows, strict=True)
    reads = [row for name, row in rows if name in guesses.results and guesses.results[name].texts[row]]

    def score(field: Field) -> bool:
        texts = set(field.texts_at(guesses.return_rows))
        is_flag = len(texts) == 2 and all(len(text) == 1 or text.lower() in FLAG_CELLS for text in texts)
        return is_flag and len(reads) >= _MIN_READS and len(set(field.texts_at(reads))) == 1

    if flag := guesses.assign("outcome", score):
        _interpret_texts(guesses, flag, {flag.texts[reads[0]]: "ok"})
        guesses.questions.append(f"Is {flag.name} the outcome, and {flag.texts[reads[0]]!r} a success?")
    elif guesses.list_unassigned():
        guesses.questions.append("Did every operation succeed? No field seems to be the outcome.")


def is_unsuccessful(text: str) -> bool:
    """Return whether a text is a status other than success, whatever its field."""
    return _lookup(text) not in (None, Status.OK, Status.ACCEPTED, Status.NEGATIVE)


def _lookup(text: str) -> Status | None:
    return lookup_status(normalise_cell(text))


def _score_outcome(field: Field, rows: Sequence[int]) -> tuple[Any, ...]:
    """Score a field as the outcome. The criteria, from the most important:

        is_known     all its words are known statuses, not only flags, and over a quarter of the rows succeed
        is_named     its name suggests an outcome
        says_ok      it has a word for success among a few others
        len(words)   it is more detailed

    A field that is not `is_known` needs one of the next two, and must be filled in most rows.
    """
    words = Counter(normalise_cell(text) for text in field.texts_at(rows) if text)
    if not words or len(words) > MAX_WORDS or not {dict, list}.isdisjoint(map(type, field.cells)):
        return ()
    statuses = {word: lookup_status(word) for word in words}
    successes = sum(count for word, count in words.items() if statuses[word] is Status.OK)
    is_named = field.role == "outcome" or bool(field.name_words & COMMON_OUTCOME_WORDS)
    is_known = all(statuses.values()) and successes > len(rows) / 4 and not words.keys() <= FLAG_CELLS.keys()
    replies = {word for word in words if statuses[word] is not Status.UNKNOWN}
    if replies == {"0", "1"} and not is_named and (field.is_reply or field.role == "result"):
        return ()  # 0 and 1 are results here, perhaps with timeouts among them
    # Any number from 200 to 599 is a known status, but the field may hold sizes. So it needs a fitting name,
    # or all its successes must be the usual codes.
    if is_known and all(map(str.isdigit, words)):
        is_known = is_named or sum(words[code] for code in ("200", "201", "204")) == successes
    # `info` and `error` are statuses too, but here they are log levels
    if words.keys() <= _LEVELS:
        return ()
    says_ok = "ok" in words and len(words) <= _MAX_UNNAMED_WORDS and not field.is_reply
    meanings = {statuses[word] for word in words.keys() - FLAG_CELLS.keys()} - {None}
    # a known success and another known status, such as STORED and NOT_FOUND, also allow for unknown words
    has_both = Status.OK in meanings and len(meanings) > 1 and not re.search(r"\d", "".join(words))
    says_ok |= has_both and "ok" not in words and len(words) <= 2 * _MAX_UNNAMED_WORDS
    is_likely = (is_named or says_ok) and field.share_filled(rows) > 0.5
    return (is_known, is_named, says_ok, len(words)) if is_known or is_likely else ()


def _score_error(field: Field, rows: Sequence[int]) -> tuple[Any, ...]:
    texts = [text for text in field.texts_at(rows) if text and normalise_cell(text) not in ("0", "false")]
    is_named = field.role == "error" or bool(field.name_words & _ERROR_NAMES)
    are_errors = all(
        ERROR_TEXT.search(text) or PLAINLY_MISSING.search(text) for text in map(str.lower, texts)
    )
    is_problem = bool(texts) and len(texts) < len(rows) / 2 and are_errors
    is_level = _LEVELS.issuperset(map(str.lower, texts))
    return (not is_level, is_problem, is_named, len(texts)) if is_problem or (is_named and texts) else ()
