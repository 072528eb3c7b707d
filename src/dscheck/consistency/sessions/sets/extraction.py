"""Extraction of the changes and reads of a history of sets.

* `contains` is a read of one element. So is an `add` or `remove` that reports whether the element was
  present. If it reports that nothing changed, it is only a read.
* Failed operations are omitted. An indeterminate addition took effect if its element was read. It follows the
  earlier operations of its session, but precedes none of the later ones.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from itertools import pairwise

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.consistency.sessions.sets.bits import pack_bits
from dscheck.consistency.sessions.sets.changes import IntArray, Observation, SetChanges, SetRead
from dscheck.consistency.sessions.sets.contents import ReadDecoder
from dscheck.histories.history import FAIL, OK, History

_FUNCTIONS = ("add", "remove", "contains", "read")


def extract_changes(history: History) -> SetChanges:
    """Extract the changes of a normalised set history. Raise DscheckError for other operations."""
    _validate_functions(history)
    processes, session = np.unique(history.process, return_inverse=True)
    happened = (history.outcome != FAIL) & (history.result != history.values.code(False))
    adds = history.calls("add")
    rows = np.flatnonzero((adds | history.calls("remove")) & happened)
    rows = rows[np.lexsort((history.invoked[rows], session[rows]))]
    elements: dict[int, dict[int, list[int]]] = defaultdict(dict)
    removals: dict[int, dict[int, list[int]]] = defaultdict(dict)
    entries = zip(
        history.key[rows].tolist(), history.argument[rows].tolist(), adds[rows].tolist(), strict=True
    )
    for bit, (key, element, is_addition) in enumerate(entries):
        (elements if is_addition else removals)[key].setdefault(element, []).append(bit)
    count = len(rows)
    for bits in (bits for by_element in elements.values() for bits in by_element.values() if len(bits) > 1):
        bits.append(count)
        count += 1
    ends = np.searchsorted(session[rows], np.arange(len(processes) + 1)).tolist()
    return SetChanges(
        history=history,
        rows=rows,
        sessions=tuple(pairwise(ends)),
        acknowledged=pack_bits(np.flatnonzero(history.outcome[rows] == OK), count),
        elements=elements,
        removals=removals,
        initial=frozenset(map(history.values.code, history.metadata.initial or ())),
        bit_count=count,
    )


def extract_reads(changes: SetChanges) -> Iterator[SetRead]:
    """Yield the reads in completion order. Raise DscheckError for a result that is not a collection."""
    history, values = changes.history, changes.history.values
    session = np.unique(history.process, return_inverse=True)[1]
    get_decoder = cache(lambda key: ReadDecoder(changes, key))
    decode_full_read = cache(lambda key, result: get_decoder(key).decode_full_read(result))
    reads, adds, true_code = history.calls("read"), history.calls("add"), values.code(True)
    has_boolean_result = np.isin(history.result, [true_code, values.code(False)])
    rows = np.flatnonzero((history.outcome == OK) & (reads | has_boolean_result))
    invoked = history.invoked[changes.rows].tolist()
    for row in rows[
        _sort_by_completion(session[rows], history.invoked[rows], history.returned[rows])
    ].tolist():
        session_number, key = int(session[row]), int(history.key[row])
        next_change = bisect_left(invoked, int(history.invoked[row]), *changes.sessions[session_number])
        if reads[row]:
            observation = decode_full_read(key, int(history.result[row]))
        else:
            is_present = (history.result[row] == true_code) != adds[row]
            observation = get_decoder(key).decode_membership(
                int(history.argument[row]), is_present=bool(is_present)
            )
            if observation == Observation():
                continue
        yield SetRead(row, session_number, next_change, observation)


def _sort_by_completion(session: IntArray, invoked: IntArray, returned: IntArray) -> IntArray:
    """Return the completion order, adjusted to respect session order where operations overlap."""
    count, order = len(session), np.lexsort((invoked, session))
    rank = np.argsort(np.argsort(returned, kind="stable"))
    latest = np.empty(count, np.int64)
    latest[order] = np.maximum.accumulate((session * count + rank)[order]) - session[order] * count
    return np.lexsort((invoked, latest))


def _validate_functions(history: History) -> None:
    used = {history.functions[number] for number in np.unique(history.function)}
    unsupported = "transactions" if history.micro is not None else ", ".join(sorted(used - {*_FUNCTIONS}))
    if unsupported:
        raise DscheckError(
            f"{history.name}: session guarantees and staleness of sets do not apply to {unsupported}. "
            f"Supported operations: {', '.join(_FUNCTIONS)}"
        )
