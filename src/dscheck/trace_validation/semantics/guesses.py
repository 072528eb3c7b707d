"""Counts the guesses of a behaviour.

If a record says `put` without its key, the search tries every key, and takes one that fits. A guess can hide
a bug, so each state counts those on the way to it, and the result reports them:

>>> guesses = add_guess({}, GuessKind.GUESSED_ARGUMENTS, "key of put")
>>> describe_guesses(add_guess(guesses, GuessKind.HIDDEN_STEPS, "expire", count=2))
'guesses: 1 argument guessed (key of put), 2 hidden steps inserted (expire)'
"""

from collections.abc import Mapping
from enum import Enum
from typing import Final

from dscheck.common.formatting import plural

_MAX_SUBJECTS: Final = 4


class GuessKind(Enum):
    """A kind of guess. Its value has the noun and the verb for reports, and its name appears in JSON."""

    GUESSED_ARGUMENTS = "argument", "guessed"
    GUESSED_CHOICES = "step", "with guessed choices"
    """The log allows several results for a `choose` in the step."""
    GUESSED_MESSAGES = "received message", "guessed"
    """The record does not determine which message the step received."""
    CHOSEN_READINGS = "record", "with alternative readings"
    """The record has several readings."""
    INTERLEAVED_EVENTS = "event", "in a guessed order"
    """Another record with the same time stamp could have come next."""
    REORDERED_EVENTS = "event", "moved before an earlier time stamp"
    """A record was taken before another that has an earlier time stamp."""
    HIDDEN_STEPS = "hidden step", "inserted"
    DUPLICATED_MESSAGES = "message", "duplicated"
    SKIPPED_MESSAGES = "message", "skipped as lost"
    """Messages were dropped from a FIFO channel, so that a later one could be received."""
    UNMERGED_MESSAGES = "message", "not merged with an equal one in flight"
    """Two equal messages were both kept, although a network that is a set would merge them."""
    UNSHOWN_ENTRIES = "table value", "not shown"
    """The log omits some entries of a table, so they were not compared."""


GuessCounts = Mapping[tuple[GuessKind, str], int]
"""Counts by kind and subject, such as a step's name.

Such a mapping is never modified, so states can share it. `add_guess` returns a new one.
"""


def add_guess(guesses: GuessCounts, kind: GuessKind, subject: str = "", count: int = 1) -> GuessCounts:
    return {**guesses, (kind, subject): guesses.get((kind, subject), 0) + count}


def count_by_kind(guesses: GuessCounts) -> dict[str, int]:
    totals = dict.fromkeys(GuessKind, 0)
    for (kind, _), count in guesses.items():
        totals[kind] += count
    return {kind.name.lower(): total for kind, total in totals.items()}


def describe_guesses(guesses: GuessCounts) -> str:
    """Return one line for a result's assumptions; empty if there is no guess."""
    texts = []
    for kind in GuessKind:
        counts = {subject: count for (counted, subject), count in guesses.items() if counted is kind}
        if not counts:
            continue
        noun, verb = kind.value
        subjects = sorted(filter(None, counts), key=lambda subject: -counts[subject])
        if len(subjects) > _MAX_SUBJECTS:
            subjects[_MAX_SUBJECTS:] = ["..."]
        text = f"{plural(sum(counts.values()), noun)} {verb}"
        texts.append(f"{text} ({', '.join(subjects)})" if subjects else text)
    return f"guesses: {', '.join(texts)}" if texts else ""
