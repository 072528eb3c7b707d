"""Liberties: what a run assumes, although the log does not show it. Each state counts those of its run."""

from __future__ import annotations

from collections.abc import Mapping
from enum import Enum
from typing import Final

from dscheck.common.formatting import plural

_MAX_SUBJECTS: Final = 4


class Liberty(Enum):
    """A kind of liberty: what is counted, and what the run did with it."""

    GUESSED_ARGUMENTS = "argument", "guessed"
    GUESSED_CHOICES = "step", "with guessed choices"
    GUESSED_MESSAGES = "received message", "guessed"
    CHOSEN_READINGS = "record", "with alternative readings"
    INTERLEAVED_EVENTS = "event", "in a guessed order"
    REORDERED_EVENTS = "event", "moved before an earlier time stamp"
    HIDDEN_STEPS = "hidden step", "inserted"
    DUPLICATED_MESSAGES = "message", "duplicated"
    SKIPPED_MESSAGES = "message", "skipped as lost"
    UNMERGED_MESSAGES = "message", "not merged with an equal one in flight"
    UNSHOWN_ENTRIES = "table value", "not shown"


Liberties = Mapping[tuple[Liberty, str], int]
"""Counts by kind and subject, such as a step's name. They never change, so states can share them."""


def add_liberty(liberties: Liberties, kind: Liberty, subject: str = "", count: int = 1) -> Liberties:
    return {**liberties, (kind, subject): liberties.get((kind, subject), 0) + count}


def count_by_kind(liberties: Liberties) -> dict[str, int]:
    """Return the total of every kind, by its name in lower case."""
    totals = dict.fromkeys(Liberty, 0)
    for (kind, _), count in liberties.items():
        totals[kind] += count
    return {kind.name.lower(): total for kind, total in totals.items()}


def describe_liberties(liberties: Liberties) -> str:
    """Return a line for the account, such as `liberties: 2 arguments guessed (k of put, v of put)`."""
    texts = []
    for kind in Liberty:
        counts = {subject: count for (one, subject), count in liberties.items() if one is kind}
        if not counts:
            continue
        noun, verb = kind.value
        subjects = sorted(filter(None, counts), key=lambda subject: -counts[subject])
        if len(subjects) > _MAX_SUBJECTS:
            subjects[_MAX_SUBJECTS:] = ["..."]
        text = f"{plural(sum(counts.values()), noun)} {verb}"
        texts.append(f"{text} ({', '.join(subjects)})" if subjects else text)
    return f"liberties: {', '.join(texts)}" if texts else ""
