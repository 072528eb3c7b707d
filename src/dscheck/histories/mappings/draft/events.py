"""Guess whether an invocation and its return have a record each, and how the two pair up."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from dscheck.common.lexicon.commands import ARROW_EVENTS, CALL_EVENTS, RETURN_EVENTS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.formats.columns.status.meanings import Status, lookup_status
from dscheck.histories.mappings.draft.guesses import Guesses, choose_field
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field, Sample

_MIN_PAIRS: Final = 8
"""Fewer records may alternate by chance."""
_MOSTLY: Final = 0.8


class Events(NamedTuple):
    field: Field
    """It distinguishes invocations from returns."""
    call_words: list[str]
    return_words: list[str]
    link: Field
    """The id of the call, or its client."""
    pairs: dict[int, int]
    """The record of the return of each invocation that has one."""


def guess_events(guesses: Guesses) -> bool:
    """Look for a field with words such as `call` and `return`. Return whether its records pair up."""
    if (event := _choose_event(guesses)) is None:
        return False
    calls, returns = _split_event_words(event, guesses)
    candidates = (
        Events(event, calls, returns, link, pairs)
        for link in guesses.list_free()
        if link is not event and (pairs := _pair(link, event, calls, returns))
    )
    if events := max(candidates, key=_rank, default=None):
        use_events(guesses, events)
    return events is not None


def ask_about_unpaired(guesses: Guesses) -> None:
    if event := _choose_event(guesses):
        _, returns = _split_event_words(event, guesses)
        question = f"Does {event.name} distinguish invocations from returns? No field pairs them."
        guesses.add_question(question, is_evident=set(returns).isdisjoint(event.at(guesses.calls)))


def use_events(guesses: Guesses, events: Events) -> None:
    event, link = events.field, events.link
    guesses.call_words, guesses.return_words = events.call_words, events.return_words
    guesses.calls = [row for row in guesses.calls if event.texts[row] in events.call_words]
    guesses.returns = [events.pairs.get(row, row) for row in guesses.calls]
    ids = link.at(guesses.calls)
    # an id that often repeats names a client
    is_client = (
        link.role != "call" and len(set(ids)) < len(ids) and (link.role or 2 * len(set(ids)) <= len(ids))
    )
    guesses.roles |= {"event": event, "process" if is_client else "id": link}
    last_calls = set(dict(zip(ids, guesses.calls, strict=True)).values())
    guesses.has_lost_returns = bool(is_client and {*guesses.calls} - events.pairs.keys() - last_calls)


def find_alternation(sample: Sample, function: Field, names: Mapping[str, str]) -> Events | None:
    """Find events without their words: in the records of each client or id, one text alternates with others.

    `names` has the function that each text of `function` stands for, or "".
    """
    candidates = [
        events
        for event in sample.fields
        if event is not function and not event.is_group and 1 < len(set(event.texts)) <= MAX_WORDS
        if event.role not in ("key", "process", "call")
        for events in _iter_alternations(sample, event)
        if events.link is not function and _are_calls(events, [names[text] for text in function.texts])
    ]
    # a field such as the status alternates too, since it is empty in invocations
    return max(
        candidates,
        key=lambda one: (*_rank(one), all(one.call_words + one.return_words), -len(one.return_words)),
        default=None,
    )


def _iter_alternations(sample: Sample, event: Field) -> Iterator[Events]:
    for word, count in Counter(event.texts).items():
        if count < _MIN_PAIRS or not 0.4 * sample.size < count < 0.6 * sample.size:
            continue
        rows = [row for row, text in enumerate(event.texts) if text == word]
        for link in sample.fields:
            if link is event or link.is_group or link.share_filled(rows) < 1:
                continue
            ids = set(link.at(rows))
            others = (text for text, one in zip(event.texts, link.texts, strict=True) if one in ids)
            returns = [text for text in dict.fromkeys(others) if text != word]
            pairs = _pair(link, event, [word], returns)
            # keys or servers that are used in turn alternate too, but at regular distances
            if len(pairs) > _MOSTLY * count and len({end - call for call, end in pairs.items()}) > 2:
                yield Events(event, [word], returns, link, pairs)


def _are_calls(events: Events, functions: list[str]) -> bool:
    """Return whether invocations have functions, and returns no others, unlike `acquire` and `release`."""
    named = sum(bool(functions[call]) for call in events.pairs)
    return 2 * named > len(events.pairs) and all(
        functions[end] in ("", functions[call]) for call, end in events.pairs.items()
    )


def split_by_event(sample: Sample, events: Events) -> None:
    """Make two fields of each word after the event's: it differs in meaning in `> get k` and `< ok 5`."""
    if any(one.is_of_returns for one in sample.fields):  # by the first guesses, before those for a store
        return
    *owner, position = events.field.path
    is_return = [text in events.return_words for text in events.field.texts]
    for field in list(sample.fields):
        *parent, place = field.path
        is_later = isinstance(position, int) and isinstance(place, int) and place > position
        if parent == owner and is_later and field is not events.link:
            marked = list(zip(field.cells, is_return, strict=True))
            of_returns = [cell if mark else None for cell, mark in marked]
            sample.fields.append(Field(field.path, of_returns, field.is_group, is_of_returns=True))
            field.replace_cells([None if mark else cell for cell, mark in marked])


def _choose_event(guesses: Guesses) -> Field | None:
    candidates = [*guesses.list_free(), *guesses.roles.values()]
    return choose_field(candidates, lambda field: _score_event(field, guesses))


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


def _rank(events: Events) -> tuple[Any, ...]:
    """Prefer a link that names each call to one that names a client."""
    link = events.link
    return (
        len(events.pairs),
        len(set(link.at(events.pairs))),
        link.role in ("call", "process"),
        -len(link.path),
    )


def _pair(link: Field, event: Field, calls: list[str], returns: list[str]) -> dict[int, int]:
    """Return the record of each call's return; nothing if the link does not pair them.

    An invocation without a return may be followed by the client's next one. But a second return shows that
    the calls of one link overlap.
    """
    pending: dict[str, int] = {}
    pairs = {}
    for row, (word, text) in enumerate(zip(event.texts, link.texts, strict=True)):
        if word in calls:
            if not text:
                return {}
            pending[text] = row
        elif word in returns:
            if text not in pending:
                return {}
            pairs[pending.pop(text)] = row
    return pairs
