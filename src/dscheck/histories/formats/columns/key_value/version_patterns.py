"""Test whether a column of a key-value store's table behaves like a version, and like which kind.

    operation         fits_entries   fits_store
    put(x, a)         1              1
    put(y, b)         1              2
    put(y, c)         2              3
    get(x) -> a       1              3

The version of an entry changes when that key is written, and a read repeats the version of the write that it
saw. The store revision counts the writes to all keys. Most cells must fit a pattern, but not all, since the
others may be the bugs to find.
"""

from collections import Counter
from typing import Final

import numpy as np

from dscheck.common.option_names import format_option
from dscheck.histories.formats.columns.key_value.log import Log
from dscheck.histories.formats.columns.key_value.translation import UNSET
from dscheck.histories.history import FAIL, NEVER, History
from dscheck.histories.remedies import ColumnRemedy
from dscheck.histories.simultaneous_calls import pair_neighbours
from dscheck.histories.sources.column import Mask
from dscheck.histories.values import NIL, Codes

_MOST: Final = 0.75
"""The share of the cells that must fit a pattern. It allows for concurrency and for bugs."""
_MIN_REVISIONS: Final = 3
"""Fewer numbers often rise by chance."""


def fits_entries(log: Log, codes: Codes, *, is_evident: bool) -> bool:
    """Return whether writes change the cell, and reads and conditions repeat it.

    Args:
        is_evident: whether the header, such as `etag`, is enough evidence. Then half of the reads and
            conditions must repeat a version. Otherwise the share `_MOST` must, and the column needs further
            support: the log has conditions on versions, or the cells advance with the writes.
    """
    history, values, is_given = log.history, get_values(log), codes != NIL
    writes, hits = mark_writes(log) & is_given, mark_hits(log) & is_given
    entries = set(zip_rows(writes, history.key, values, codes))
    written = {(key, value) for key, value, _ in entries}
    # for each read of a written value, and each condition that was met: whether it repeats a known version
    repeats = [
        (key, value, version) in entries
        for key, value, version in zip_rows(hits, history.key, values, codes)
        if (key, value) in written
    ]
    if (expected := log.details.arguments.get("if_version")) is not None:
        conditions = expected[mark_writes(log) & (expected != UNSET) & (expected != 0)]
        are_known = np.isin(conditions, codes)
        # If most of the expected versions occur nowhere in this column, they refer to something else.
        if 2 * are_known.sum() < len(conditions):
            return False
        repeats += are_known.tolist()
    if is_evident:
        if expected is None and len(written) > 1 and len(np.unique(codes[is_given])) == 1:
            remedy = ColumnRemedy(f"if the store returned it, use {format_option('columns', 'version=...')}")
            log.note_uncertain("version", is_given, "a constant version, which may be a placeholder", remedy)
        return 2 * sum(repeats) >= len(repeats)
    # A watch's event that repeats the version of a write is evidence too. Other events are not counted.
    repeats += [True] * int(np.isin(codes[log.mark_ok("watch")], codes[writes]).sum())
    if not repeats or sum(repeats) < _MOST * len(repeats) or has_unwritten_versions(log, codes):
        return False
    return expected is not None or _advances_with_writes(log, codes)


def _advances_with_writes(log: Log, codes: Codes) -> bool:
    """Return whether most writes that change the value of a key give it a new version.

    Two other kinds of column would pass that test, and are ruled out. One has the version that a write
    replaced, as in `put(x, a) -> 4` followed by `get(x) = a -> 5`. The other is constant for each client, as
    the release of its software is, and so changes whenever another client writes.
    """
    history, values, is_given = log.history, get_values(log), codes != NIL
    writes, hits = mark_writes(log) & is_given, mark_hits(log) & is_given
    earlier, later = pair_neighbours(history.key, np.flatnonzero(writes | hits))
    # For each write that is followed by a read of its value: how far the number of the read is ahead.
    leads = (codes[later] - codes[earlier])[
        writes[earlier] & hits[later] & (values[earlier] == values[later])
    ]
    # if reads are usually one above the write of their value, writes log the version that they replaced
    if (leads == 1).sum() > (leads == 0).sum():
        return False
    earlier, later = pair_neighbours(history.key, np.flatnonzero(writes))
    # A new version usually has a higher code. That holds for texts too, which get their codes in the order of
    # first occurrence. The code need only differ if the two writes overlap, and so may take effect in either
    # order, or if a counter has restarted at 0 or 1.
    may_fall = (history.invoked[later] < history.returned[earlier]) | (codes[later] <= 1)
    is_new = np.where(may_fall, codes[earlier] != codes[later], codes[earlier] < codes[later])
    changes = is_new[values[earlier] != values[later]]
    of_clients = set(zip_rows(is_given, history.process, codes))
    is_of_client = log.table.has("process") and len(of_clients) == len(np.unique(history.process[is_given]))
    # No write changed a value, so the cells show no advance. The column is then accepted only in a log with
    # watches.
    if not len(changes):
        return "watch" in history.functions
    return bool(changes.mean() >= _MOST) and not is_of_client


def has_unwritten_versions(log: Log, codes: Codes) -> bool:
    """Return whether reads have versions that no earlier write of their key explains.

        put(x, a) -> 1      put(y, b) -> 2      get(x) = a -> 2

    No write of x has the number 2, so the column cannot be the version of the entry. It might be, if another
    `put(x, a)` had no logged number, for example after a timeout.
    """
    history, values, is_given = log.history, get_values(log), (codes != NIL) & (codes != 0)
    # A read that found no entry cannot have the version of an entry.
    if (log.mark_ok("get", "head") & ~mark_hits(log) & is_given).any():
        return True
    writes = history.calls("put", "cas") & (history.outcome != FAIL)
    known = mark_writes(log) & is_given
    # The operations are in the order of invocation, so in reverse the earliest write is stored last.
    in_order = zip_rows(known, history.key, codes, history.invoked)
    first_written = {(key, version): start for key, version, start in reversed(in_order)}
    reads = zip_rows(mark_hits(log) & is_given, history.key, values, codes, history.returned)
    # What reads returned before any write with that key and version had begun.
    seen = {
        (key, value, version)
        for key, value, version, end in reads
        if end < first_written.get((key, version), NEVER)
    }
    unwritten: Counter[tuple[int, ...]] = Counter((key, value) for key, value, _ in seen)
    if not unwritten:
        return False
    # Each write of that key and value without a logged version explains one of them. A value that was never
    # written to the key may be its initial value, which also has one version.
    unversioned = Counter(zip_rows(writes & ~known, history.key, values))
    initial = Counter(unwritten.keys() - zip_rows(writes, history.key, values))
    return bool(unwritten - unversioned - initial)


def fits_store(log: Log, numbers: Codes) -> bool:
    """Return whether the numbers behave like the store's revision at the time of each call.

    The writes must have mostly distinct numbers from one counter. Most reads must repeat the number of a
    write, and each such write must have begun before the read returned. At least one of those writes must be
    to another key than its read. Finally, the numbers of reads and writes together must rarely fall.
    """
    history = log.history
    writes, reads = mark_writes(log) & (numbers > 0), log.mark_ok("get", "head") & (numbers > 0)
    written, first = np.unique(numbers[writes], return_index=True)
    if len(written) < max(_MIN_REVISIONS, _MOST * writes.sum()) or not is_store_wide(log, numbers):
        return False
    repeating = reads & np.isin(numbers, written)
    # For each read in `repeating`, the first write that has its number.
    writers = np.flatnonzero(writes)[first[np.searchsorted(written, numbers[repeating])]]
    return bool(
        2 * repeating.sum() > reads.sum()
        and (history.invoked[writers] < history.returned[repeating]).all()
        and (history.key[writers] != history.key[repeating]).any()
        and _measure_rises(history, numbers, writes | reads, by=0) >= _MOST
    )


def is_store_wide(log: Log, numbers: Codes) -> bool:
    """Return whether the writes seem to share one counter, rather than have one for each key."""
    writes = mark_writes(log) & (numbers > 0)
    # with one counter, only one key can have the number 1
    counted_from_one = np.unique(log.history.key[writes & (numbers == 1)])
    return len(counted_from_one) < 2 and _measure_rises(log.history, numbers, writes, by=1) >= _MOST


def _measure_rises(history: History, numbers: Codes, rows: Mask, *, by: int) -> float:
    """Return the share of these operations whose number is at least `by` above that of their predecessor.

    The predecessor is the last of them to return before the operation began. Operations without one are not
    counted.
    """
    ended = np.flatnonzero(rows)[np.argsort(history.returned[rows])]
    last = np.searchsorted(history.returned[ended], history.invoked[rows]) - 1
    rises = (numbers[rows] >= numbers[ended[last]] + by)[last >= 0]
    return float(rises.mean()) if len(rises) else 1.0


def mark_writes(log: Log) -> Mask:
    refused = log.details.results.get("succeeded", UNSET) == log.history.values.code(False)
    writes: Mask = log.mark_ok("put", "cas") & np.logical_not(refused)
    return writes


def mark_hits(log: Log) -> Mask:
    exists = log.details.results.get("exists", UNSET) == log.history.values.code(True)
    hits: Mask = exists | (log.mark_ok("get") & (log.history.result != NIL))
    return hits


def zip_rows(rows: Mask, *columns: Codes) -> list[tuple[int, ...]]:
    return list(zip(*(column[rows].tolist() for column in columns), strict=True))


def get_values(log: Log) -> Codes:
    return np.where(log.history.calls("get"), log.history.result, log.details.arguments.get("value", UNSET))
