"""Detect values that were misread: `put(k, s1)` followed by `get(k) -> b's1'` is no violation."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import replace
from functools import partial
from itertools import product
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.common.option_names import format_option
from dscheck.histories.alternatives import Mask, with_alternative_on_keys, with_alternatives
from dscheck.histories.errors import shorten_input
from dscheck.histories.history import NEVER, OK, READ, WRITE, Alternative, History
from dscheck.histories.values import NIL, Codes
from dscheck.histories.vocabulary import current_vocabulary
from dscheck.specifications.functions import ArgumentKind, Effect, ResultKind
from dscheck.specifications.meanings import meanings

_SAMPLE: Final = 200
"""The most results that are examined."""
_SEVERAL: Final = 5
"""If reads return this many values, and none of them was written, the values were misread in some way."""
_OPENING: Final = re.compile(r"""['"(\[{<=:\s]""")
_CLOSING: Final = re.compile(r"""['")\]}>,;\s]|$""")
_SUMMANDS: Final = (ArgumentKind.AMOUNT, ArgumentKind.ID_AND_AMOUNT, ArgumentKind.TRANSFER)
"""A count or a balance is a sum of these, which nothing needs to have written."""
_USUAL_PLACEHOLDERS: Final = (0, -1)
_MAX_BOUNDARIES: Final = 12
_REMEDY: Final = "if reads and writes log a value in different forms, convert it in a mapping"


class _Accesses(NamedTuple):
    written: Codes
    read: Codes
    """The results of the successful reads that found something."""
    keys: Codes
    """The keys of those reads."""


def with_misread_values(history: History) -> History:
    """Add an alternative if the values that nothing wrote are written ones in another form."""
    history = _with_placeholders(history)
    if (accesses := _list_accesses(history)) is None:
        return history
    is_unwritten = ~np.isin(accesses.read, accesses.written)
    if not _has_value(history, accesses.read) and _count_late_reads(history) >= _SEVERAL:
        cause = "the column or field of the results, since no read returns a value"
        remedy = f"if the results were read correctly, use {format_option('allow_vacuous', 'True')}"
        return with_alternative_on_keys(history, Alternative(cause, remedy))
    if _expects_unwritten_values(history, accesses.written):
        cause = "the expected values of cas, since none of them was written"
        remedy = 'if they are versions, give the argument {"value": ..., "if_version": ...} in a mapping'
        return with_alternative_on_keys(history, Alternative(cause, remedy))
    if not is_unwritten.any():
        return history
    value = history.values.value
    codes = list(dict.fromkeys(accesses.read[is_unwritten][: 10 * _SAMPLE].tolist()))[:_SAMPLE]
    results = [one for one in map(_get_stored, map(value, codes)) if one is not None]
    if _are_written(results, map(value, accesses.written[: 10 * _SAMPLE].tolist())):
        return history
    written = [_get_stored(value(code)) for code in np.unique(accesses.written).tolist()]
    exact = set(map(repr, written))
    unwritten = [one for one in results if repr(one) not in exact]
    parts = {str(part) for one in written for part in _iter_scalars(one)}
    if unwritten and all(not parts.isdisjoint(_iter_contents(one)) for one in unwritten):
        cause = (
            f"results such as {shorten_input(str(unwritten[0]))}, which are written values in another form"
        )
    elif is_unwritten.all() and len(set(map(repr, unwritten))) >= _SEVERAL and len(unwritten) == len(results):
        cause = "the form of the values, since no read returns one that was written"
    else:
        return history
    keys = frozenset(accesses.keys[is_unwritten].tolist())
    return with_alternative_on_keys(history, Alternative(cause, _REMEDY, keys))


def _with_placeholders(history: History) -> History:
    """Add the reading in which a result such as `empty` or -1 means that nothing was found."""
    is_ok = history.outcome == OK
    if (micro := history.micro) is not None:
        results, keys, written = micro.value, micro.key, micro.value[micro.kind == WRITE]
        reads = [(micro.kind == READ) & is_ok[micro.owners()]] if micro.kinds <= {READ, WRITE} else []
    else:
        accesses = _list_accesses(history)
        written = history.argument if accesses is None else accesses.written
        results, keys, declared = history.result, history.key, meanings(history.functions)
        has_sums = any(one.argument in _SUMMANDS for one in declared.values())
        names = [name for name, one in declared.items() if one.may_find_nothing and not has_sums]
        reads = [is_ok & history.calls(name) for name in names]
    codes = sorted({_find_placeholder(history, results[rows], written) for rows in reads} - {NIL})
    if not codes:
        return history
    is_read = np.logical_or.reduce(reads)
    words = [str(_get_stored(history.values.value(code))) for code in codes]
    for code, word in zip(codes, words, strict=True):
        if _is_declared_absent(word):
            return _with_placeholders(_find_nothing(is_read & (results == code), history))
    rows, listed = is_read & np.isin(results, codes), shorten_input(" or ".join(words))
    option = format_option("outcomes", shorten_input(",".join(f"{word}=absent" for word in words)))
    cause = f"the result {listed}, which was never written and may mean that nothing was found"
    remedy = (
        f"if it does, use {option}; if it is an initial value, use "
        f"{format_option('initial', 'VALUE')}; if neither, use {format_option('allow_vacuous', 'True')}"
    )
    affected = frozenset(keys[rows].tolist())
    return with_alternatives(history, Alternative(cause, remedy, affected, partial(_find_nothing, rows)))


def _find_placeholder(history: History, results: Codes, written: Codes) -> int:
    """Return the most frequent unwritten result if it recurs, is 0 or -1, or has its own type; else NIL."""
    codes, counts = np.unique(results[(results != NIL) & ~np.isin(results, written)], return_counts=True)
    if not len(codes):
        return NIL
    code, value = int(codes[counts.argmax()]), history.values.value
    result = _get_stored(value(code))
    arguments = [_get_stored(value(one)) for one in written[written != NIL][: 10 * _SAMPLE].tolist()]
    parts = [*arguments, *_iter_scalars(tuple(arguments))]
    if result is None or result in parts or (result and isinstance(result, tuple)):
        return NIL
    if "append" in history.functions and str(result).startswith(tuple(map(str, parts))):
        return NIL
    has_own_type = bool(parts) and type(result) not in map(type, parts)
    is_likely = counts.max() > 1 or has_own_type or result in _USUAL_PLACEHOLDERS
    return code if is_likely or _is_declared_absent(result) else NIL


def _is_declared_absent(result: Any) -> bool:
    return current_vocabulary().lookup_outcome(str(result).lower()) == "absent"


def _find_nothing(rows: Mask, history: History) -> History:
    """The reading in which these operations, or these steps of transactions, return nil."""
    if (micro := history.micro) is None:
        return replace(history, result=np.where(rows, NIL, history.result))
    return replace(history, micro=replace(micro, value=np.where(rows, NIL, micro.value)))


def _list_accesses(history: History) -> _Accesses | None:
    """Return None unless reads return what one write has stored, as in a register or a queue."""
    if (micro := history.micro) is not None:
        if not micro.kinds <= {READ, WRITE}:
            return None
        is_hit = (micro.kind == READ) & (micro.value != NIL) & (history.outcome == OK)[micro.owners()]
        return _Accesses(micro.value[micro.kind == WRITE], micro.value[is_hit], micro.key[is_hit])
    declared = meanings(history.functions)
    reads = [name for name, one in declared.items() if one.result is ResultKind.VALUE_OR_NIL]
    writes = {name: one for name, one in declared.items() if one.effect is Effect.WRITE}
    is_queue = any(declared[name].effect is Effect.REMOVE for name in reads)
    replace_values = all(
        one.overwrites or one.argument is ArgumentKind.OLD_AND_NEW for one in writes.values()
    )
    if not (reads and writes and (is_queue or replace_values)):
        return None
    is_hit = history.calls(*reads) & (history.outcome == OK) & (history.result != NIL)
    written = history.argument[history.calls(*writes)]
    pairs = history.calls(*(name for name, one in writes.items() if one.argument is ArgumentKind.OLD_AND_NEW))
    decoded = map(history.values.value, np.unique(history.argument[pairs]).tolist())
    new = [history.values.code(pair[-1]) for pair in decoded if isinstance(pair, tuple) and pair]
    return _Accesses(np.append(written, np.array(new, np.int64)), history.result[is_hit], history.key[is_hit])


def _expects_unwritten_values(history: History, written: Codes) -> bool:
    """Return whether the calls of `cas`, successful or not, expect several values, and no written one."""
    declared = meanings(history.functions)
    names = (name for name, one in declared.items() if one.argument is ArgumentKind.OLD_AND_NEW)
    pairs = map(history.values.value, history.argument[history.calls(*names)][: 10 * _SAMPLE].tolist())
    expected = {history.values.code(pair[0]) for pair in pairs if isinstance(pair, tuple) and pair} - {NIL}
    return len(expected) >= _SEVERAL and not np.isin(written, list(expected)).any()


def _get_stored(value: Any) -> Any:
    """Return the value in an argument or a result of a `versioned-kv`, and any other one as it is."""
    is_fields = isinstance(value, Mapping) and ("value" in value or "version" in value or "exists" in value)
    return value.get("value") if is_fields else value


def _count_late_reads(history: History) -> int:
    """Count the successful reads that are invoked after a successful write of their key."""
    declared, is_ok = meanings(history.functions), history.outcome == OK
    is_write = is_ok & history.calls(*(name for name, one in declared.items() if one.effect is Effect.WRITE))
    is_read = is_ok & history.calls(*(name for name, one in declared.items() if one.may_find_nothing))
    keys = np.unique(history.key, return_inverse=True)[1]
    first_writes = np.full(len(history), NEVER)
    np.minimum.at(first_writes, keys[is_write], history.invoked[is_write])
    return int((is_read & (history.invoked > first_writes[keys])).sum())


def _has_value(history: History, results: Codes) -> bool:
    decoded = map(history.values.value, results.tolist())
    return any(_get_stored(one) is not None or one.get("exists") or one.get("version") for one in decoded)


def _are_written(results: list[Any], first_writes: Iterator[Any]) -> bool:
    """Return whether the first writes have these values, which saves decoding all writes."""
    written = {repr(_get_stored(one)) for one in first_writes}
    return all(repr(one) in written for one in results)


def _iter_scalars(value: Any) -> Iterator[Any]:
    if isinstance(value, Mapping | tuple | frozenset):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _iter_scalars(item)
    elif isinstance(value, bytes):
        yield value.decode(errors="replace")
    elif value is not None:
        yield value


def _iter_contents(result: Any) -> Iterator[str]:
    """Yield the texts that a wrapper may enclose: `s1` for `Some(s1)`, `b's1'` or `["k", "s1"]`."""
    for text in map(str, _iter_scalars(result)):
        starts = [0, *(match.end() for match in _OPENING.finditer(text))][:_MAX_BOUNDARIES]
        ends = [match.start() for match in _CLOSING.finditer(text)][-_MAX_BOUNDARIES:]
        yield from (text[start:end] for start, end in product(starts, ends) if start < end)
