"""Formatting of durations, sizes, counts and lists for messages."""

import re
from collections.abc import Iterable, Sequence

from dscheck.common.redaction import mask


def format_duration(seconds: float) -> str:
    """Return, for example, `12 ms`, `1.5 s` or `3 min`."""
    if seconds < 0.1:
        return f"{seconds * 1000:.0f} ms"
    if seconds < 120:
        return f"{seconds:.1f} s" if seconds < 10 else f"{seconds:.0f} s"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.1f} h"


def format_size(count: float) -> str:
    """Return a number of bytes as, for example, `12 KiB` or `1.5 GiB`."""
    for unit in ("bytes", "KiB", "MiB"):
        if count < 1024:
            return f"{count:.0f} {unit}"
        count /= 1024
    return f"{count:.1f} GiB"


def plural(count: int, noun: str) -> str:
    """Return the count with its noun: `1 step`, `1,234 steps`."""
    return f"{count:,} {noun}" if count == 1 else f"{count:,} {noun}s"


def format_times(count: int) -> str:
    """Return `once` or `3 times`."""
    return "once" if count == 1 else f"{count} times"


def with_article(noun: str) -> str:
    """Put the indefinite article before a name, such as that of a data type or a class.

    >>> [with_article(name) for name in ("queue", "unordered-queue", "unique-ids", "OrderedDict", "UUID")]
    ['a queue', 'an unordered-queue', 'a unique-ids', 'an OrderedDict', 'a UUID']
    """
    # The exceptions begin with the sound "you".
    begins_with_vowel = re.match(r"(?!uni|use|uu|ur[il]|uint|eu)[aeiou]", noun, re.IGNORECASE)
    return f"an {noun}" if begins_with_vowel else f"a {noun}"


def join_with_and(texts: Iterable[str]) -> str:
    """Return `a`, `a and b` or `a, b and c`; `nothing` for no items."""
    *leading, last = list(texts) or ["nothing"]
    return f"{', '.join(leading)} and {last}" if leading else last


def join_with_or(texts: Iterable[str]) -> str:
    """Return `a`, `a or b` or `a, b or c`; an empty text for no items."""
    *leading, last = list(texts) or [""]
    return f"{', '.join(leading)} or {last}" if leading else last


def join_first(texts: Sequence[str], limit: int = 3) -> str:
    """Join at most `limit` texts, and count the others: `a, b, c and 2 more`."""
    listed = ", ".join(texts[:limit])
    return f"{listed} and {len(texts) - limit:,} more" if len(texts) > limit else listed


def to_snake_case(name: str) -> str:
    """Convert `RequestVote` to `request_vote`."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


def shorten(text: str, width: int) -> str:
    """Cut a text to `width` characters by replacing its middle with an ellipsis."""
    if len(text) > width:
        text = mask(text)  # the parts of a secret could not be recognised later
    if len(text) <= width:
        return text
    front = (width - 1) * 2 // 3
    return f"{text[:front]}…{text[len(text) - (width - 1 - front) :]}"
