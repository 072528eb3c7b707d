"""Guess from its header what an unused column is about.

    op   key  value  bytes  lifetime
    put  x    1      30     30
    get  x    1

The last two columns have the same cells, yet the first is a harmless size, and the second may make the key
expire. Where the cells cannot decide, the detectors go by the `Topic` that `guess_topic` returns: here
MEASURE for `bytes`, and UNKNOWN for `lifetime`, which is in no list of words. Only the second puts the
verdict in doubt.
"""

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
    UNKNOWN = auto()
    CONTEXT = auto()
    """How an operation was sent or logged: a protocol, a log level or a trace id."""
    LOCATION = auto()
    """Where it ran: a host, a region or a connection."""
    MEASURE = auto()
    """A size, a latency or a count of retries."""
    TIME = auto()
    """When it ran, or was logged."""
    VERSION = auto()
    """The version of the data, such as an ETag."""
    SCOPE = auto()
    """A namespace of keys."""
    PRESENCE = auto()
    """Whether a read found something."""
    PARAMETER = auto()
    """A condition, an amount or a lifetime."""

    @property
    def is_descriptive(self) -> bool:
        """Whether such a column only describes an operation, and cannot change its meaning."""
        return self in (Topic.CONTEXT, Topic.LOCATION, Topic.MEASURE, Topic.TIME)


_SCOPES: Final = SCOPE_WORDS | {"customer", "org", "env", "environment"}
_PRESENCE: Final = PRESENCE_WORDS | {"hit", "miss"}
_TIMES: Final = TIME_WORDS | BOUND_WORDS | {"asctime", "clock", "logged"}
_UNITS: Final = UNIT_WORDS.keys() | {"sec", "sent", "received"}
_LATENCIES: Final = LATENCY_WORDS | {"ttfb", "wait", "pause", "connect"}
_FILLERS: Final = FILLER_WORDS | _UNITS
"""Words that say nothing on their own, such as `name` or `ms`. The other words are *significant*."""

_MAX_MEASURED: Final = 10**9
"""A larger number may be a Unix time rather than a duration."""
_LEVELS: Final = (LOG_LEVELS - {"error"}) | {"information"}
"""The cells that show a column to be the log level. `error` does not, since it may be an outcome."""
_SELF_EXPLANATORY: Final = re.compile(
    r"([0-9]{1,3}\.){3}[0-9]{1,3}(:[0-9]+)?"  # an address
    r"|[\w/.-]+\.[a-z]{1,5}:[0-9]+"  # a caller, or a host and its port
    r"|[a-z][\w.-]*/[0-9]+\.[0-9].*"  # a user agent or a protocol
    r"|(application|text|image)/.+"  # a media type
)
"""Matches the cells whose form shows that they are harmless, whatever the header."""


def guess_topic(header: str, sample: Sample) -> Topic:
    """Return what the header suggests, if the cells have the form of such a column."""
    words = split_name(header)
    # A header such as `args.2` names only a position in a list or a line, so its words say nothing.
    if header.rpartition(".")[2].isdigit():
        words = []
    significant = {word for word in words if word not in _FILLERS} or set(words)
    if significant & PARAMETER_WORDS:
        return Topic.PARAMETER
    # the last word names the thing: `server_version` is a version
    last = next((word for word in reversed(words) if word in significant), "")
    if sample.is_boolean and last in CONTEXT_FLAG_WORDS:
        return Topic.CONTEXT
    if last in VERSION_WORDS:
        # The version of a program has a header such as `api_version`, or cells such as 1.2.0.
        is_release = significant & SOFTWARE_WORDS or any(
            "." in cell and ":" not in cell for cell in sample.cells
        )
        return Topic.CONTEXT if is_release else Topic.VERSION
    has_fractions = any(number % 1 for number in sample.numbers.values())
    # A checksum that follows from the value adds nothing to it, just as its size does not.
    if last in DIGEST_WORDS and _is_determined_by_value(sample):
        return Topic.MEASURE
    if last in _SCOPES and sample.numbers and (has_fractions or (len(words) > 1 and words[-1] in _UNITS)):
        return Topic.MEASURE  # `db_ms` is the time spent in the database, and not its name
    if last in _SCOPES:
        return Topic.SCOPE
    if last in _PRESENCE:
        # `cache_hit` says where a value came from, and not whether the key exists.
        return Topic.CONTEXT if "cache" in significant else Topic.PRESENCE
    return _guess_description(set(words), last, sample)


def _guess_description(words: set[str], last: str, sample: Sample) -> Topic:
    """Return CONTEXT, LOCATION, MEASURE or TIME if the header suggests it, or else UNKNOWN.

    `last` is the last significant word of the header, as `host` is in `db_host_name`.
    """
    # Measures and times have a digit in every cell. A header with only a fine unit, such as `us`, may also be
    # a time to live, so its cells must look measured.
    if all(any(map(str.isdigit, cell)) for cell in sample.cells):
        if words & MEASURE_WORDS or (words & FINE_UNIT_WORDS and _are_measured(sample)):
            return Topic.MEASURE
        if words & (_LATENCIES | _TIMES) or (words & _UNITS and last in CONTEXT_WORDS | PLACE_WORDS):
            if _is_setting(sample):
                return Topic.UNKNOWN
            # The column is a time or a duration. Unix times are instants, and so are dates, unless the header
            # says latency, as for a duration written 00:00:01. If the history has no times, this column may
            # be the missing one, so it counts as an instant unless the header says latency.
            is_instant = sample.has_epoch_times or (sample.has_dates and not words & _LATENCIES)
            may_be_instant = not sample.history.ordered_in_time and not words & _LATENCIES
            return Topic.TIME if is_instant or may_be_instant else Topic.MEASURE
    # A column of words such as true and false is a flag, and may change what a call does. The harmless flags
    # were recognised in `guess_topic`. Cells of 0 and 1 go on, since they may be ids.
    if sample.is_boolean and not sample.numbers:
        return Topic.UNKNOWN
    # A header such as `read_level` may be a level of consistency. It is a log level only if a cell shows so.
    if last == "level" and not words <= CONTEXT_WORDS | _FILLERS:
        return Topic.CONTEXT if sample.cells & _LEVELS else Topic.UNKNOWN
    if last in PLACE_WORDS:
        return Topic.LOCATION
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
    """Return whether equal values of a key have equal cells, as they would have equal checksums."""
    pairs = {(row.call.key, row.call.value, row.cell) for row in sample.filled if row.call.value}
    return bool(pairs) and len(pairs) == len({(key, value) for key, value, _ in pairs})


def _are_measured(sample: Sample) -> bool:
    """Return whether the cells are measured durations, not settings: they are short, varied and not round."""
    numbers = sample.numbers.values()
    is_irregular = len(numbers) > 1 and any(number % 10 for number in numbers)
    return is_irregular and sample.history.ordered_in_time and max(numbers) < _MAX_MEASURED


def _is_setting(sample: Sample) -> bool:
    """Return whether the times may be a parameter, such as a time to live, rather than a measurement.

    A measurement is logged for every function. A parameter is missing for some function, all of whose cells
    are then empty or a default such as 0. A parameter is also either a deadline or a round number. An example
    is a column that has 30 or 60 for each put, and nothing for a get.
    """
    groups = group_rows(sample.rows, lambda row: row.call.function)
    if not any(all(is_default(row.cell) for row in rows) for rows in groups):
        return False
    return sample.has_dates or sample.has_epoch_times or all(n % 5 == 0 for n in sample.numbers.values())
