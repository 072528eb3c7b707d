"""Detect a result in a table that means "nothing was found", as in `get(k) -> "empty"` or `get(k) -> -1`.

No call wrote such a placeholder, so its read looks like a violation. The history therefore gets an
alternative reading, in which those reads returned nil. A table has no fixed notation for nil, so this also
suspects numbers and any repeated result, which `absent_words` does not.
"""

from typing import Final, NamedTuple

import numpy as np

from dscheck.histories.absent_words import adds_up_arguments, apply_declared_words, build_reading
from dscheck.histories.accesses import SAMPLE_ROWS, get_stored, iter_scalars, list_accesses
from dscheck.histories.alternatives import Mask, with_alternatives
from dscheck.histories.history import OK, READ, WRITE, History
from dscheck.histories.values import NIL, Codes
from dscheck.histories.vocabulary import current_vocabulary
from dscheck.specifications.meanings import meanings

_USUAL_PLACEHOLDERS: Final = (0, -1)


def with_placeholders(history: History) -> History:
    history = apply_declared_words(history, current_vocabulary())
    reads = _select_reads(history)
    results = reads.results
    codes = sorted(
        {_find_placeholder(history, results[rows], reads.written) for rows in reads.by_function} - {NIL}
    )
    if not codes:
        return history
    words = {code: str(get_stored(history.values.value(code))) for code in codes}
    rows = np.logical_or.reduce(reads.by_function) & np.isin(results, codes)
    affected = frozenset(reads.keys[rows].tolist())
    return with_alternatives(history, build_reading(words, affected))


class _Reads(NamedTuple):
    """The reads that may have returned a placeholder, among all operations or all micro-operations."""

    by_function: list[Mask]
    results: Codes
    keys: Codes
    written: Codes


def _select_reads(history: History) -> _Reads:
    """Select the successful reads, or none if a correct result need not be a value that one call wrote.

    That is so if transactions do more than read and write, or if arguments are added up.
    """
    is_ok = history.outcome == OK
    if (micro := history.micro) is not None:
        masks = [(micro.kind == READ) & is_ok[micro.owners()]] if micro.kinds <= {READ, WRITE} else []
        return _Reads(masks, micro.value, micro.key, micro.value[micro.kind == WRITE])
    accesses, declared = list_accesses(history), meanings(history.functions)
    written = history.argument if accesses is None else accesses.written
    has_sums = adds_up_arguments(history)
    names = [name for name, function in declared.items() if function.may_find_nothing and not has_sums]
    return _Reads([is_ok & history.calls(name) for name in names], history.result, history.key, written)


def _find_placeholder(history: History, results: Codes, written: Codes) -> int:
    """Return the code of the result that probably means "nothing was found", or NIL.

    The candidate is the most frequent result that was never written. It counts if it occurs twice, is 0 or
    -1, or has another type than all written values.
    """
    codes, counts = np.unique(results[(results != NIL) & ~np.isin(results, written)], return_counts=True)
    if not len(codes):
        return NIL
    code, decode = int(codes[counts.argmax()]), history.values.value
    result = get_stored(decode(code))
    arguments = [get_stored(decode(argument)) for argument in written[written != NIL][:SAMPLE_ROWS].tolist()]
    written_parts = [*arguments, *iter_scalars(tuple(arguments))]
    # A result is no placeholder if it already means nil, is part of a written value, or is a non-empty list.
    if result is None or result in written_parts or (result and isinstance(result, tuple)):
        return NIL
    if "append" in history.functions and str(result).startswith(tuple(map(str, written_parts))):
        return NIL  # it may be several appended strings
    has_own_type = bool(written_parts) and type(result) not in map(type, written_parts)
    is_likely = counts.max() > 1 or has_own_type or result in _USUAL_PLACEHOLDERS
    return code if is_likely else NIL
