"""Guess whether a log has separate records for a call and its return, and how the two pair up.

    conn  dir       op   data
    c1    request   put  1
    c2    request   get
    c1    response  put
    c2    response  get  1

`dir` has a word for calls and one for returns, so it is the event field. `conn` is the *link*: each return
follows a call with the same text there. The event field is recognised by its words or, if they are unknown,
by the way its texts alternate.

`guesses.call_rows` starts as the records that have a function, here all four. `use_events` reduces it to the
calls, [0, 1], and sets `guesses.return_rows` to their returns, [2, 3].
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from dscheck.common.lexicon.commands import ARROW_EVENTS, CALL_EVENTS, RETURN_EVENTS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.mappings.draft.guesses import Guesses, choose_field
from dscheck.histories.mappings.draft.sample import MAX_WORDS, Field, Sample
from dscheck.histories.tables.statuses import Status, lookup_status

_MIN_PAIRS: Final = 8
"""Fewer records may alternate by chance."""
_MIN_CALL_SHARE: Final = 0.4
_MAX_CALL_SHARE: Final = 0.6
"""The word for a call is on about half of the records."""
_MOSTLY: Final = 0.8
"""The share of the calls that must have a return. The others may have timed out."""


class Events(NamedTuple):
    """One way to pair the records of a log."""

    field: Field
    call_words: list[str]
    return_words: list[str]
    link: Field
    """The id of the call, or its client."""
    pairs: dict[int, int]
    """From the row of each call that returned to the row of its return."""


def guess_events(guesses: Guesses) -> bool:
    if (event := _choose_event(guesses)) is None:
        return False
    calls, returns = _split_event_words(event, guesses)
    candidates = (
        Events(event, calls, returns, link, pairs)
        for link in guesses.list_unassigned()
        if link is not event and (pairs := _pair(link, event, calls, returns))
    )
    if events := max(candidates, key=_rank, default=None):
        use_events(guesses, events)
    return events is not None


def question_unpaired_events(guesses: Guesses) -> None:
    """Add a question if a field has the words of calls and returns, although no link pairs them.

    The guess is not evident if records with the word of a return are being taken as operations.
    """
    if event := _choose_event(guesses):
        _, returns = _split_event_words(event, guesses)
        question = f"Does {event.name} distinguish invocations from returns? No field pairs them."
        guesses.add_question(question, is_evident=set(returns).isdisjoint(event.texts_at(guesses.call_rows)))


def use_events(guesses: Guesses, events: Events) -> None:
    event, link = events.field, events.link
    guesses.call_words, guesses.return_words = events.call_words, events.return_words
    guesses.call_rows = [row for row in guesses.call_rows if event.texts[row] in events.call_words]
    guesses.return_rows = [events.pairs.get(row, row) for row in guesses.call_rows]
    ids = link.texts_at(guesses.call_rows)
    # The link names a client if some text repeats among the calls, and its name does not suggest the id of a
    # call. If its name suggests no role at all, each text must occur at least twice on average.
    is_client = (
        link.role != "call" and len(set(ids)) < len(ids) and (link.role or 2 * len(set(ids)) <= len(ids))
    )
    guesses.roles |= {"event": event, "process" if is_client else "id": link}
    # A client's last call may lack a return because the log ends. If an earlier call lacks one, the client
    # went on without a record of that return.
    last_calls = set(dict(zip(ids, guesses.call_rows, strict=True)).values())
    guesses.has_lost_returns = bool(is_client and {*guesses.call_rows} - events.pairs.keys() - last_calls)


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

    def rank(events: Events) -> tuple[Any, ...]:
        # a field such as the status alternates too, but it is empty in calls and has many words in returns
        is_never_empty = all(events.call_words + events.return_words)
        return *_rank(events), is_never_empty, -len(events.return_words)

    return max(candidates, key=rank, default=None)


def _iter_alternations(sample: Sample, event: Field) -> Iterator[Events]:
    for word, count in Counter(event.texts).items():
        if count < _MIN_PAIRS or not _MIN_CALL_SHARE * sample.size < count < _MAX_CALL_SHARE * sample.size:
            continue
        rows = [row for row, text in enumerate(event.texts) if text == word]
        for link in sample.fields:
            if link is event or link.is_group or link.share_filled(rows) < 1:
                continue
            ids = set(link.texts_at(rows))
            others = (
                text for text, link_text in zip(event.texts, link.texts, strict=True) if link_text in ids
            )
            returns = [text for text in dict.fromkeys(others) if text != word]
            pairs = _pair(link, event, [word], returns)
            # A key or server that is used in turn can look like a link too. But its pairs are at regular
            # distances, while the distance from a call to its return varies. So more than two distances are
            # required.
            if len(pairs) > _MOSTLY * count and len({end - call for call, end in pairs.items()}) > 2:
                yield Events(event, [word], returns, link, pairs)


def _are_calls(events: Events, functions: list[str]) -> bool:
    """Return whether most calls have a function, and no return has another function than its call.

    That rules out `acquire` and `release`, which alternate too. `functions` has the function of each row.
    """
    named = sum(bool(functions[call]) for call in events.pairs)
    return 2 * named > len(events.pairs) and all(
        functions[end] in ("", functions[call]) for call, end in events.pairs.items()
    )


def split_by_event(sample: Sample, events: Events) -> None:
    """In lines of text, make two fields of each word after the event's: one for calls, one for returns.

    The second word of `> get k` is a function, but that of `< ok 5` is a status.
    """
    # The log of a key-value store is guessed twice, and the first pass may have split the fields already.
    if any(existing.is_of_returns for existing in sample.fields):
        return
    # The path of a word is that of its line of text, followed by its position as an integer.
    *owner, position = events.field.path
    is_return = [text in events.return_words for text in events.field.texts]
    for field in list(sample.fields):
        *parent, own_position = field.path
        is_later = isinstance(position, int) and isinstance(own_position, int) and own_position > position
        if parent == owner and is_later and field is not events.link:
            marked = list(zip(field.cells, is_return, strict=True))
            of_returns = [cell if of_return else None for cell, of_return in marked]
            sample.fields.append(Field(field.path, of_returns, field.is_group, is_of_returns=True))
            field.replace_cells([None if of_return else cell for cell, of_return in marked])


def _choose_event(guesses: Guesses) -> Field | None:
    candidates = [*guesses.list_unassigned(), *guesses.roles.values()]
    return choose_field(candidates, lambda field: _score_event(field, guesses))


def _split_event_words(field: Field, guesses: Guesses) -> tuple[list[str], list[str]]:
    """Return the texts that mark an invocation, and those that mark a return.

    Suppose that the field has two texts, and that one of them is on exactly the records with a function. That
    text marks the calls whatever it says, unless it is a status such as `ok`, which suggests a return.

    Otherwise the words of each text decide. An arrow is first translated to a word, and the names of the
    log's functions do not count. A status, such as `timeout`, marks a return.
    """
    calls, returns = [], []
    texts, of_calls = dict.fromkeys(filter(None, field.texts)), set(field.texts_at(guesses.call_rows))
    marks_calls = len(of_calls) == 1 and field.texts.count(*of_calls) == len(guesses.call_rows)
    if (
        len(texts) == 2
        and marks_calls
        and not any(lookup_status(text.lower()) is Status.OK for text in of_calls)
    ):
        return [*of_calls], sorted(texts.keys() - of_calls)  # only invocations have a function
    for text in texts:
        words = set(split_name(ARROW_EVENTS.get(text, text))) - set(guesses.meanings)
        if words & RETURN_EVENTS or any(map(lookup_status, words)):
            returns.append(text)
        elif words & CALL_EVENTS:
            calls.append(text)
    return calls, returns


def _score_event(field: Field, guesses: Guesses) -> int:
    if len(set(field.texts)) > MAX_WORDS:
        return 0
    calls, returns = _split_event_words(field, guesses)
    called = sum(text in calls for text in field.texts_at(guesses.call_rows))
    returned = sum(text in returns for text in field.texts)
    # at least a third of the records with a function are calls, and most of those return
    is_paired = len(guesses.call_rows) / 3 < called and called / 2 < returned <= called
    return len(calls) + len(returns) if is_paired else 0


def _rank(events: Events) -> tuple[Any, ...]:
    """Prefer the link that pairs the most calls, and then the id of a call to that of a client.

    Of two links that pair equally many calls, the id of a call has more distinct texts. Further ties go to a
    link whose name fits, and then to the less deeply nested one.
    """
    link = events.link
    return (
        len(events.pairs),
        len(set(link.texts_at(events.pairs))),
        link.role in ("call", "process"),
        -len(link.path),
    )


def _pair(link: Field, event: Field, calls: list[str], returns: list[str]) -> dict[int, int]:
    """Return the record of each call's return; nothing if the link does not pair them.

    Among the records with one text of the link, "call, call, return" is accepted: the first call has no
    return, as after a timeout. But "call, call, return, return" is not. Those two calls overlap, so the link
    does not show which return belongs to which.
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
