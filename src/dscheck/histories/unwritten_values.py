"""Detect values that may have been misread, so that they cause no false violation.

A read of a value that no call wrote is a violation. But in a log of unknown origin, it more often has a
harmless cause:

    put(k, s1), get(k) -> b's1'            reads and writes log the value in different forms
    every get returns nil                  the results are in a column that was not read
    cas(7, a), cas(8, b), ...              the expected values are versions
    get(k) -> "empty"                      nothing was found; see `placeholders`

For the first three, the history gets an alternative reading that makes a violation on the affected keys
undecided. The reader of tables looks for all four, since a cell has no type, and its column is a guess. In
any format, the checker looks for the first: see `suspect_wrappers`.
"""

import re
from collections.abc import Iterator
from itertools import product
from typing import Any, Final

import numpy as np

from dscheck.histories.accesses import (
    SAMPLE_ROWS,
    Accesses,
    get_stored,
    iter_scalars,
    list_accesses,
    mark_calls,
)
from dscheck.histories.alternatives import with_alternative_on_keys
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import NEVER, OK, Alternative, History
from dscheck.histories.placeholders import with_placeholders
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.functions import ArgumentKind, Effect

_SAMPLE_RESULTS: Final = 200
"""The most distinct results that are decoded and examined."""
_SEVERAL: Final = 5
"""A pattern without a single exception must have this many cases to count as a misreading."""
_OPENING: Final = re.compile(r"""['"(\[{<=:\s]""")
_CLOSING: Final = re.compile(r"""['")\]}>,;\s]|$""")
"""These two match where the content of a wrapper, such as `Some(s1)`, may begin and end."""
_MAX_BOUNDARIES: Final = 12
"""The most beginnings, and the most ends, that are tried in one text."""
_REMEDY: Final = "if reads and writes log a value in different forms, convert it in a mapping"


def with_misread_values(history: History) -> History:
    history = with_placeholders(history)
    if (accesses := list_accesses(history)) is None:
        return history
    if not _has_value(history, accesses.read) and _count_late_reads(history) >= _SEVERAL:
        cause = "the column or field of the results, since no read returns a value"
        return with_alternative_on_keys(history, Alternative(cause, name="empty-results"))
    if _expects_unwritten_values(history, accesses.written):
        cause = "the expected values of cas, since none of them was written"
        remedy = 'if they are versions, give the argument {"value": ..., "if_version": ...} in a mapping'
        return with_alternative_on_keys(history, Alternative(cause, remedy, name="unwritten-expectations"))
    return _with_other_form(history, accesses)


def _with_other_form(history: History, accesses: Accesses) -> History:
    """Add an alternative if reads seem to log the values in another form than writes do.

    There are two signs of that. If s1 to s5 were written:

        reads return b's1' and s2    each unwritten result contains a written value
        reads return h1 to h5        there are several distinct results, and none at all was written

    If reads return s1 and s9, neither applies, and s9 remains a violation.
    """
    is_unwritten = ~np.isin(accesses.read, accesses.written)
    if not is_unwritten.any():
        return history
    decode = history.values.value
    codes = list(dict.fromkeys(accesses.read[is_unwritten][:SAMPLE_ROWS].tolist()))[:_SAMPLE_RESULTS]
    results = [stored for stored in map(get_stored, map(decode, codes)) if stored is not None]
    # The result {"value": 5, "version": 2} has another code than the argument 5, but is no misreading. So the
    # stored values are compared: here with the first writes, as a shortcut, and below with all.
    if _are_written(results, map(decode, accesses.written[:SAMPLE_ROWS].tolist())):
        return history
    written = [get_stored(decode(code)) for code in np.unique(accesses.written).tolist()]
    written_reprs = set(map(repr, written))
    unwritten = [result for result in results if repr(result) not in written_reprs]
    is_none_written = is_unwritten.all() and len(unwritten) == len(results)
    cause = _describe_wrappers(unwritten, written)
    if not cause and is_none_written and len(set(map(repr, unwritten))) >= _SEVERAL:
        cause = "the form of the values, since no read returns one that was written"
    return (
        with_alternative_on_keys(history, _on_keys(cause, accesses.keys[is_unwritten])) if cause else history
    )


def suspect_wrappers(history: History) -> Alternative | None:
    """Return an alternative if no read returns a written value as it is, but each result contains one.

    If other reads are plain, a result such as [1, 2] comes from the system, and remains a violation. So does
    "1" for 1, whose witness points out the types.
    """
    accesses = list_accesses(history)
    if accesses is None or np.isin(accesses.read, accesses.written).any() or has_mixed_reads(history):
        return None
    decode = history.values.value
    results = [decode(code) for code in np.unique(accesses.read)[:_SAMPLE_RESULTS].tolist()]
    written = [decode(code) for code in np.unique(accesses.written).tolist()]
    if not set(map(str, iter_scalars(written))).isdisjoint(map(str, results)):
        return None
    cause = _describe_wrappers(results, written)
    return _on_keys(cause, accesses.keys) if cause else None


def has_mixed_reads(history: History) -> bool:
    """Whether the reads return values of several types, which a wrapper around each would not."""
    accesses = list_accesses(history)
    codes = [] if accesses is None else np.unique(accesses.read).tolist()
    return len({type(history.values.value(code)) for code in codes}) > 1


def _describe_wrappers(results: list[Any], written: list[Any]) -> str:
    """Return the cause for an alternative if each of the results contains a written value; else ""."""
    texts = {str(scalar) for value in written for scalar in iter_scalars(value)}
    if not results or any(texts.isdisjoint(_iter_contents(result)) for result in results):
        return ""
    return f"results such as {shorten_input(str(results[0]))}, which are written values in another form"


def _on_keys(cause: str, keys: Codes) -> Alternative:
    return Alternative(cause, _REMEDY, frozenset(keys.tolist()), name="unwritten-values")


def _expects_unwritten_values(history: History, written: Codes) -> bool:
    compares = mark_calls(history, lambda function: function.argument is ArgumentKind.OLD_AND_NEW)
    pairs = map(history.values.value, history.argument[compares][:SAMPLE_ROWS].tolist())
    expected = {history.values.code(pair[0]) for pair in pairs if isinstance(pair, tuple) and pair} - {NIL}
    return len(expected) >= _SEVERAL and not np.isin(written, list(expected)).any()


def _count_late_reads(history: History) -> int:
    """Count the successful reads that are invoked after a successful write of their key."""
    is_ok = history.outcome == OK
    is_write = is_ok & mark_calls(history, lambda function: function.effect is Effect.WRITE)
    is_read = is_ok & mark_calls(history, lambda function: function.may_find_nothing)
    # For each key, find the earliest invocation of a write.
    keys = np.unique(history.key, return_inverse=True)[1]
    first_writes = np.full(len(history), NEVER)
    np.minimum.at(first_writes, keys[is_write], history.invoked[is_write])
    return int((is_read & (history.invoked > first_writes[keys])).sum())


def _has_value(history: History, results: Codes) -> bool:
    """Return whether some result shows that its key exists.

    The results are not nil. So if one stores no value, it is a mapping, whose other fields may show that.
    """
    decoded = map(history.values.value, results.tolist())
    return any(
        get_stored(result) is not None or result.get("exists") or result.get("version") for result in decoded
    )


def _are_written(results: list[Any], first_writes: Iterator[Any]) -> bool:
    written = {repr(get_stored(value)) for value in first_writes}
    return all(repr(value) in written for value in results)


def _iter_contents(result: Any) -> Iterator[str]:
    """Yield the texts that a wrapper may enclose: `s1` for `Some(s1)`, `b's1'` or `["k", "s1"]`."""
    for text in map(str, iter_scalars(result)):
        starts = [0, *(match.end() for match in _OPENING.finditer(text))][:_MAX_BOUNDARIES]
        ends = [match.start() for match in _CLOSING.finditer(text)][-_MAX_BOUNDARIES:]
        yield from (text[start:end] for start, end in product(starts, ends) if start < end)
