"""Find reads that contradict the rest of a history in ways that the algorithms of the levels ignore.

A level must not be reported to hold on such a history. There are three kinds:

    check_version_orders          no order of a key's writes fits: one read returns [1, 2], another [2, 1]
    find_internal_inconsistency   a transaction saw no single state: w(x, 1); r(x) = 2
    find_impossible_list          a read returns [1, 1], but 1 was appended once
"""

import numpy as np

from dscheck import _engine
from dscheck.common.formatting import plural
from dscheck.consistency.groups import number_groups
from dscheck.consistency.level_result import Anomaly, Finding
from dscheck.consistency.operation_formatting import format_value
from dscheck.consistency.reasons import Reason, Remedy
from dscheck.consistency.sessions.accesses import DIFFERS, IntArray, SessionAccesses, Sources
from dscheck.consistency.sessions.explanations import AccessExplainer
from dscheck.histories.values import COMPOUND


def check_version_orders(engine_accesses: _engine.Accesses, explainer: AccessExplainer) -> Finding | None:
    """Report keys with a contradictory version order; None if there are none.

    The finding is a violation if a cycle proves it, and otherwise undecided.
    """
    if not dict(engine_accesses.counts())["contradictory"]:
        return None
    # A list of writes for each contradictory key, which is empty if the engine has no cycle for that key.
    cycles = engine_accesses.cycles()
    cycle = next((cycle for cycle in cycles if cycle), None)
    if cycle is None or not _is_evidence_conclusive(explainer.accesses):
        return Finding(
            inconclusive=Reason("the recorded version order is contradictory", Remedy.FIND_IMPOSSIBLE_READ)
        )
    sentence = (
        f"{explainer.describe(cycle[0])}, which is on a cycle of {plural(len(cycle), 'write')}, "
        "so no version order explains the reads"
    )
    witness = explainer.build_witness(cycle, sentence)
    everyday, key = "versions were seen in contradictory orders", explainer.get_key(cycle[0])
    count = len([cycle for cycle in cycles if cycle])
    return Finding(
        (Anomaly(name="cyclic versions", everyday=everyday, witness=witness, key=key, count=count),)
    )


def _is_evidence_conclusive(accesses: SessionAccesses) -> bool:
    """Whether the version order comes only from reads of uniquely written values, not from timestamps.

    If a value was written twice to a key, a read does not identify its write, so a cycle proves nothing.
    """
    if accesses.history.commit_stamp is not None:
        return False
    columns = accesses.columns
    writes = columns["write"] != 0
    key, value = (columns[name][writes].astype(np.int64) for name in ("key", "value"))
    distinct_count = int(number_groups(key, value).max(initial=-1)) + 1
    return distinct_count == len(key)


def find_internal_inconsistency(engine_accesses: _engine.Accesses, explainer: AccessExplainer) -> str | None:
    if explainer.accesses.history.micro is None:
        return None
    bad_reads = _find_future_reads(engine_accesses, explainer.accesses)
    bad_reads = np.concatenate([bad_reads, _find_inconsistent_reads(explainer.accesses)])
    if not len(bad_reads):
        return None
    read = explainer.describe(int(bad_reads[0]))
    return f"{read}, which contradicts another operation of the same transaction"


def _find_future_reads(engine_accesses: _engine.Accesses, accesses: SessionAccesses) -> IntArray:
    access, source = Sources.of(engine_accesses)
    reads, writes = access[source >= 0], source[source >= 0]
    row = accesses.columns["row"]
    future_reads: IntArray = reads[(row[reads] == row[writes]) & (writes > reads)]
    return future_reads


def _find_inconsistent_reads(accesses: SessionAccesses) -> IntArray:
    """Find reads that differ from their transaction's previous read or write of the key."""
    columns = accesses.columns
    row, key, value = (columns[name].astype(np.int64) for name in ("row", "key", "value"))
    # Group the accesses by transaction and key. The masks below compare each of `order[1:]` with the access
    # before it.
    order = np.lexsort((np.arange(len(row)), key, row))
    # A failed comparison shows only a value that the key did not have, so it is skipped.
    is_read = (columns["write"] == 0) & (columns["flags"].astype(np.int64) & DIFFERS == 0)
    is_reread = (np.diff(row[order]) == 0) & (np.diff(key[order]) == 0) & is_read[order[1:]]
    differs = is_reread & (np.diff(value[order]) != 0)
    bad_reads = [order[1:][differs]]
    if accesses.has_lists:
        bad_reads.append(_find_inconsistent_lengths(accesses, order))
    return np.concatenate(bad_reads)


def _find_inconsistent_lengths(accesses: SessionAccesses, order: IntArray) -> IntArray:
    """Find list reads whose length does not match their transaction's earlier reads and appends.

    `order` groups the accesses by transaction and key. Without the transaction's own appends so far, all
    lists that it read from a key must have the same length.

    The other test compares only the last elements, and so accepts this transaction:

        micro-operation     length   own_appends   external_length
        r(x) = [1]          1        0             1
        append(x, 2)
        r(x) = [1, 3, 2]    3        1             2, so it saw another state than the first read

    A negative external length means that the list lacks some of the transaction's own appends.
    """
    columns, values = accesses.columns, accesses.history.values
    offsets = np.array(values.offsets, np.int64)
    # The arrays down to `own_appends` are parallel to `order`. `group` numbers the (transaction, key) pairs.
    lists = columns["list"][order].astype(np.int64)
    length = np.zeros(len(order), np.int64)
    length[lists >= 0] = np.diff(offsets)[lists[lists >= 0]]
    is_write = columns["write"][order] != 0
    group = np.cumsum(
        (np.diff(columns["row"][order].astype(np.int64), prepend=-1) != 0)
        | (np.diff(columns["key"][order].astype(np.int64), prepend=-1) != 0)
    )
    appends_so_far = np.cumsum(is_write)
    group_start = np.searchsorted(group, group)
    own_appends = appends_so_far - (appends_so_far - is_write)[group_start]
    reads = np.flatnonzero(~is_write)
    external_length = length[reads] - own_appends[reads]
    is_reread = np.diff(group[reads], prepend=-1) == 0
    is_bad = (external_length < 0) | (is_reread & (np.diff(external_length, prepend=0) != 0))
    bad_reads: IntArray = order[reads[is_bad]]
    return bad_reads


def find_impossible_list(explainer: AccessExplainer) -> str | None:
    """Describe a list that contains an element more often than it was appended, if there is one.

    Only the longest list of each key is examined, since the others are its prefixes.
    """
    accesses = explainer.accesses
    columns, values = accesses.columns, accesses.history.values
    reads = np.flatnonzero(columns["list"].astype(np.int64) >= 0)
    # Codes from COMPOUND on include all lists. The elements of an initial list need no append.
    if not len(reads) or accesses.initial >= COMPOUND:
        return None
    offsets, items = np.array(values.offsets, np.int64), np.array(values.items, np.int64)
    key, lists = (columns[name].astype(np.int64) for name in ("key", "list"))
    length = np.diff(offsets)[lists[reads]]
    order = reads[np.lexsort((length, key[reads]))]
    longest = order[np.append(np.diff(key[order]) != 0, True)]
    longest_length = np.diff(offsets)[lists[longest]]
    # `item` has the elements of all these lists, one list after another, and `positions` the index in each.
    positions = np.arange(longest_length.sum()) - np.repeat(
        np.cumsum(longest_length) - longest_length, longest_length
    )
    item = items[np.repeat(offsets[lists[longest]], longest_length) + positions]
    writes = np.flatnonzero(columns["write"] != 0)
    # Number the distinct (key, element) pairs: first those that were read, then those that were appended.
    pair_number = number_groups(
        np.concatenate([np.repeat(key[longest], longest_length), key[writes]]),
        np.concatenate([item, columns["value"][writes].astype(np.int64)]),
    )
    times_read = np.bincount(pair_number[: len(item)], minlength=int(pair_number.max(initial=0)) + 1)
    times_written = np.bincount(pair_number[len(item) :], minlength=len(times_read))
    excess = np.flatnonzero((times_read > times_written)[pair_number[: len(item)]])
    if not len(excess):
        return None
    read, code = int(np.repeat(longest, longest_length)[excess[0]]), int(item[excess[0]])
    return (
        f"{explainer.format_process(read)} read a list from {explainer.format_key(read)} that contains "
        f"{format_value(values.value(code))} more often than it was appended"
    )
