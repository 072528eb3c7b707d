"""Guess from its header what an unused column is about.

The cells alone cannot always distinguish a harmless column from one that matters: a size that is logged for
writes looks exactly like a time to live, and in five rows a random flag often looks like the outcome. In such
cases the detectors go by the column's `Topic`.
"""

from __future__ import annotations

import re
from enum import Enum, auto
from typing import Final

from dscheck.common.lexicon.cells import LOG_LEVELS
from dscheck.common.lexicon.headers import (
    CONTEXT_FLAG_WORDS,
    CONTEXT_WORDS,
    DIGEST_WORDS,
    FILLER_WORDS,
    FREE_TEXT_WORDS,
    MEASURE_WORDS,
    PARAMETER_WORDS,
    PLACE_WORDS,
    PRESENCE_WORDS,
    SCOPE_WORDS,
    SOFTWARE_WORDS,
    VERSION_WORDS,
)
from dscheck.common.lexicon.times import BOUND_WORDS, FINE_UNIT_WORDS, LATENCY_WORDS, TIME_WORDS, UNIT_WORDS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.unused_columns.sample import Sample, group_rows, is_default


class Topic(Enum):
    """What a column seems to be about."""

    UNKNOWN = auto()
    CONTEXT = auto()
    """How an operation was sent or logged."""
    PLACE = auto()
    """Where it ran."""
    MEASURE = auto()
    """A size, a latency or a count of retries."""
    TIME = auto()
    VERSION = auto()
    SCOPE = auto()
    """A namespace of keys."""
    PRESENCE = auto()
    """Whether a read found something."""
    PARAMETER = auto()
    """A condition, an amount or a lifetime."""

    @property
    def is_descriptive(self) -> bool:
        """Whether such a column only describes an operation, and cannot change its meaning."""
        return self in (Topic.CONTEXT, Topic.PLACE, Topic.MEASURE, Topic.TIME)


_SCOPES: Final = SCOPE_WORDS | {"customer", "org", "env", "environment"}
_PRESENCE: Final = PRESENCE_WORDS | {"hit", "miss"}
_TIMES: Final = TIME_WORDS | BOUND_WORDS | {"asctime", "clock", "logged"}
_UNITS: Final = UNIT_WORDS.keys() | {"sec", "sent", "received"}
_LATENCIES: Final = LATENCY_WORDS | {"ttfb", "wait", "pause", "connect"}
_FILLERS: Final = FILLER_WORDS | _UNITS
"""Words that say nothing on their own."""

_MAX_MEASURED: Final = 10**9
_LEVELS: Final = (LOG_LEVELS - {"error"}) | {"information"}
_SELF_EXPLANATORY: Final = re.compile(
    r"([0-9]{1,3}\.){3}[0-9]{1,3}(:[0-9]+)?"  # an address
    r"|[\w/.-]+\.[a-z]{1,5}:[0-9]+"  # a caller, or a host and its port
    r"|[a-z][\w.-]*/[0-9]+\.[0-9].*"  # a user agent or a protocol
    r"|(application|text|image)/.+"  # a media type
)


def guess_topic(header: str, sample: Sample) -> Topic:
    """Return what the header suggests, if the cells have the form of such a column."""
    words = split_name(header)
    if header.rpartition(".")[2].isdigit():  # a position in a list or a line of text
        words = []
    named = {word for word in words if word not in _FILLERS} or set(words)
    if named & PARAMETER_WORDS:
        return Topic.PARAMETER
    # the last word names the thing: `server_version` is a version
    last = next((word for word in reversed(words) if word in named), "")
    if sample.is_boolean and last in CONTEXT_FLAG_WORDS:
        return Topic.CONTEXT
    if last in VERSION_WORDS:
        is_release = named & SOFTWARE_WORDS or any("." in cell and ":" not in cell for cell in sample.cells)
        return Topic.CONTEXT if is_release else Topic.VERSION
    has_fractions = any(number % 1 for number in sample.numbers.values())
    if last in DIGEST_WORDS and _is_determined_by_value(sample):
        return Topic.MEASURE
    if last in _SCOPES and sample.numbers and (has_fractions or (len(words) > 1 and words[-1] in _UNITS)):
        return Topic.MEASURE  # db_ms
    if last in _SCOPES:
        return Topic.SCOPE
    if last in _PRESENCE:
        return Topic.CONTEXT if "cache" in named else Topic.PRESENCE
    return _guess_description(set(words), last, sample)


def _guess_description(words: set[str], last: str, sample: Sample) -> Topic:
    """Return the descriptive topic that the words of a header suggest, or else UNKNOWN."""
    if all(any(map(str.isdigit, cell)) for cell in sample.cells):
        if words & MEASURE_WORDS or (words & FINE_UNIT_WORDS and _are_measured(sample)):
            return Topic.MEASURE
        if words & (_LATENCIES | _TIMES) or (words & _UNITS and last in CONTEXT_WORDS | PLACE_WORDS):
            if _is_setting(sample):
                return Topic.UNKNOWN
            is_instant = sample.has_epoch_times or (sample.has_dates and not words & _LATENCIES)
            may_be_instant = not sample.history.ordered_in_time and not words & _LATENCIES
            return Topic.TIME if is_instant or may_be_instant else Topic.MEASURE
    if sample.is_boolean and not sample.numbers:
        return Topic.UNKNOWN
    if last == "level" and not words <= CONTEXT_WORDS | _FILLERS:  # such as a level of consistency
        return Topic.CONTEXT if sample.cells & _LEVELS else Topic.UNKNOWN
    if last in PLACE_WORDS:
        return Topic.PLACE
    if (
        last in CONTEXT_WORDS | CONTEXT_FLAG_WORDS
        or "cache" in words
        or (last in FREE_TEXT_WORDS and not sample.numbers)
    ):
        return Topic.CONTEXT
    if sample.cells <= _LEVELS or all(map(_SELF_EXPLANATORY.fullmatch, sample.cells)):
        return Topic.CONTEXT
    return Topic.UNKNOWN


def _is_determined_by_value(sample: Sample) -> bool:
    pairs = {(row.call.key, row.call.value, row.cell) for row in sample.filled if row.call.value}
    return bool(pairs) and len(pairs) == len({(key, value) for key, value, _ in pairs})


def _are_measured(sample: Sample) -> bool:
    """Return whether the cells are measured durations, not settings: they are short, varied and not round."""
    numbers = sample.numbers.values()
    is_irregular = len(numbers) > 1 and any(number % 10 for number in numbers)
    return is_irregular and sample.history.ordered_in_time and max(numbers) < _MAX_MEASURED


def _is_setting(sample: Sample) -> bool:
    """Return whether some function lacks these times, and they are deadlines or round numbers."""
    groups = group_rows(sample.rows, lambda row: row.call.function)
    if not any(all(is_default(row.cell) for row in rows) for rows in groups):
        return False
    return sample.has_dates or sample.has_epoch_times or all(n % 5 == 0 for n in sample.numbers.values())
