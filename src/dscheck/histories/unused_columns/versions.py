"""Columns that follow the values or the keys: versions, previous values, and further parts of the key."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from functools import partial
from itertools import pairwise
from typing import Final, NamedTuple

import numpy as np

from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import (
    Row,
    Sample,
    collect_cells,
    group_by_case,
    group_rows,
    is_default,
    normalise,
)
from dscheck.histories.unused_columns.ties import CONCLUSIVE, SUGGESTIVE, Tie, estimate_chance, split_keys
from dscheck.histories.values import NIL
from dscheck.specifications.functions import ArgumentKind

_MOST: Final = 0.75
"""A pattern may have exceptions: concurrent operations, and the very bugs that the column would show."""
_NEARLY_ALL: Final = 0.9
_SEVERAL: Final = 4
"""This many observations make a pattern."""
_MANY: Final = 20
"""This many make a pattern even under a header that suggests a harmless column."""
_WINDOW: Final = 4
"""A previous value is looked for among this many writes to each side."""


class _Trial(NamedTuple):
    """One test of a pattern, which predicts that the cell is among the candidates."""

    cell: str
    candidates: set[str]


def find_version(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find cells that change with each write, and that reads repeat."""
    if sample.is_boolean or topic in (Topic.MEASURE, Topic.SCOPE):
        return
    if topic is Topic.VERSION and _varies_within_a_key(sample):
        phrase = "changes between the operations on a key, like a version"
    elif _is_followed_by_reads(sample) and _outweighs_header(sample, topic) and not _is_digest(sample):
        phrase = "changes with each write and is repeated by reads, like a version"
    else:
        return
    if _is_expected_by_cas(sample):
        phrase += ", and has the values that cas expects"
        yield Tie(phrase=phrase, affected=np.ones(len(sample.history), np.bool_))
    else:
        yield Tie(phrase=phrase)


def _is_expected_by_cas(sample: Sample) -> bool:
    """Return whether the expected values of `cas` match the cells at least as well as the written values."""
    history, expected, written = sample.history, [], set()
    for call, _ in sample.gapless:
        is_cas = call.meaning is not None and call.meaning.argument is ArgumentKind.OLD_AND_NEW
        if is_cas and isinstance(pair := history.values.value(int(history.argument[call.row])), tuple):
            expected += [(call.key, normalise(old)) for old in pair[:1] if not is_default(normalise(old))]
            written |= {(call.key, normalise(new)) for new in pair[1:]}
        elif not call.is_read:
            written.add((call.key, call.value))
    cells = {(call.key, cell) for call, cell in sample.gapless if cell}
    matches = sum(one in cells for one in expected)
    return cells != written and matches >= max(sum(one in written for one in expected), len(expected) / 2, 1)


def is_revision(sample: Sample, topic: Topic) -> bool:
    """Return whether the column only numbers the writes.

    Such numbers do not change what an operation does. They may reveal a violation, but cannot explain one.
    """
    if topic is not Topic.UNKNOWN:
        return topic is Topic.VERSION
    if _is_followed_by_reads(sample):
        return len(_pair_writes(sample)) >= _SEVERAL or _count_rises(sample) > 1
    may_be_deadline = sample.has_epoch_times or sample.has_dates
    return _count_rises(sample) >= _SEVERAL and not may_be_deadline


def find_key_part(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find a column that may divide each key into several objects, such as a tenant."""
    if topic in (Topic.PLACE, Topic.MEASURE, Topic.TIME) or sample.history.micro is not None:
        return
    if not _varies_within_a_key(sample) or (topic is not Topic.SCOPE and not _may_be_scope(sample, topic)):
        return
    trials = _pair_reads_with_writers(sample)
    # if the column is a part of the key, a read has the same cell as the write of its value
    crossings = sum(cell not in writers for cell, writers in trials)
    if topic is not Topic.SCOPE and crossings > max(_SEVERAL, (1 - _MOST) * len(trials)):
        return  # the history would not pass with such keys either
    chance = _estimate_coincidence(trials, sample) if _is_interleaved(sample) else 1.0
    if sample.history.metadata.datatype == "versioned-kv" and (sample.history.key == NIL).any():
        if topic is not Topic.CONTEXT:  # no reading can split the keys within arguments and results
            everything = np.ones(len(sample.history), np.bool_)
            yield Tie(phrase="may be a part of the key", may_hide=topic is Topic.SCOPE, affected=everything)
    elif topic is not Topic.CONTEXT or chance < CONCLUSIVE:
        reading = partial(split_keys, sample.column, sample.codes)
        yield Tie(
            phrase="may be a part of the key",
            role="" if sample.history.has_keys and topic is not Topic.SCOPE else "key",
            may_hide=topic is Topic.SCOPE or chance < SUGGESTIVE,
            cleared_by=reading,
            explained_by=reading,
        )


def find_repeated_values(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find writes whose cells are the values of their neighbours, as in a compare-and-set."""
    trials = []
    invoked, returned = sample.history.invoked, sample.history.returned
    for writes in group_rows(
        (row for row in sample.gapless if not row.call.is_read), lambda row: row.call.key
    ):
        for index, row in enumerate(writes):
            if index and not is_default(row.cell):
                later = writes[index + 1 : index + _WINDOW]
                concurrent = [other for other in later if invoked[other.call.row] < returned[row.call.row]]
                neighbours = writes[max(0, index - _WINDOW) : index] + concurrent
                trials.append(_Trial(row.cell, {other.call.value for other in neighbours}))
    if topic.is_descriptive:
        limit = CONCLUSIVE
    elif sample.numbers and topic is not Topic.PARAMETER:  # small numbers often match by chance
        limit = SUGGESTIVE
    else:
        limit = 1.0
    if _estimate_coincidence(trials, sample) < limit:
        phrase = "repeats the values of other writes"
        yield Tie(phrase=phrase, affected=None if is_revision(sample, topic) else ~sample.mark({""}))


def find_repeated_keys(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find cells that name another key, like the target of a rename."""
    keys = {row.call.key for row in sample.rows}
    rows = [row for row in sample.filled if row.cell != row.call.key]
    if topic.is_descriptive or sample.numbers or sample.is_boolean or not rows:
        return
    if sum(row.cell in keys for row in rows) >= _MOST * len(rows):
        yield Tie(phrase="names other keys", affected=np.ones(len(sample.history), np.bool_))


def _outweighs_header(sample: Sample, topic: Topic) -> bool:
    """Return whether the evidence for a version is strong enough for this header.

    A trace id or a time that is stored with a value is repeated by reads too, so such headers need more.
    """
    if topic is Topic.TIME:
        return len(_pair_writes(sample)) >= _SEVERAL or any(row.call.is_read for row in sample.iter_falls())
    return not topic.is_descriptive or _count_rises(sample) >= _MANY


def _is_digest(sample: Sample) -> bool:
    """Return whether the value determines the cell, even if it is written again. A version would change."""
    rows = [row for row in sample.filled if row.call.value]
    writes = [(row.call.key, row.call.value) for row in rows if not row.call.is_read]
    values = {row.call.value for row in rows}
    return len(set(writes)) < len(writes) and len({(row.call.value, row.cell) for row in rows}) == len(values)


def _varies_within_a_key(sample: Sample) -> bool:
    pairs = {(row.call.key, row.cell) for row in sample.filled}
    return len(pairs) > len({key for key, _ in pairs})


def _is_follower(row: Row) -> bool:
    """Return whether the operation would repeat a version: it is a read, or the release of a lock."""
    meaning = row.call.meaning
    return row.call.is_read or (meaning is not None and meaning.argument is ArgumentKind.TOKEN)


def _pair_writes(sample: Sample) -> list[tuple[Row, Row]]:
    """Return the pairs of consecutive writes of each key.

    A write that keeps the value may also keep the version, so such pairs count only if there are no others.
    """
    writes = (row for row in sample.gapless if row.cell and not _is_follower(row))
    pairs = [pair for rows in group_rows(writes, lambda row: row.call.key) for pair in pairwise(rows)]
    return [(one, other) for one, other in pairs if one.call.value != other.call.value] or pairs


def _count_rises(sample: Sample) -> int:
    """Count the rises from one write of a key to a later one; 0 unless the cell nearly always rises."""
    numbers, history = sample.numbers, sample.history
    if not numbers:
        return 0
    steps = [
        numbers[one.cell] < numbers[other.cell]
        for one, other in _pair_writes(sample)
        if history.returned[one.call.row] < history.invoked[other.call.row]
    ]
    return sum(steps) if sum(steps) >= _NEARLY_ALL * len(steps) else 0


def _is_followed_by_reads(sample: Sample) -> bool:
    """Return whether most writes give their key a cell that it never had, and reads repeat those cells."""
    pairs = _pair_writes(sample)
    changes = sum(one.cell != other.cell for one, other in pairs)
    if not changes or changes < (_NEARLY_ALL if len(pairs) > _MANY else _MOST) * len(pairs):
        return False
    writes = {(row.call.key, row.cell, row.call.value) for pair in pairs for row in pair}
    if len({(key, cell) for key, cell, _ in writes}) < _MOST * len(writes):
        return False
    return _are_repeated(sample.gapless, by_key=True) or _are_repeated(sample.leading, by_key=False)


def _are_repeated(rows: Sequence[Row], *, by_key: bool) -> bool:
    """Return whether most reads have the cell of a write.

    With `by_key`, it must be a write of their key. Otherwise any write counts, as with a revision of the
    whole store, but then nearly all writes must have distinct cells.
    """
    written = Counter((row.call.key if by_key else "", row.cell) for row in rows if not _is_follower(row))
    if not by_key and len(written) < _NEARLY_ALL * written.total():
        return False
    reads = [row for row in rows if _is_follower(row) and not is_default(row.cell)]
    reads = [row for row in reads if row.call.value] or reads
    hits = sum((row.call.key if by_key else "", row.cell) in written for row in reads)
    return hits > 0 and hits >= (_MOST if len(reads) > _SEVERAL else 0.5) * len(reads)


def _may_be_scope(sample: Sample, topic: Topic) -> bool:
    """Return whether all functions have the column, and share a few cells that do not just restate them."""
    functions = {row.call.function for row in sample.rows}
    return (
        functions == {row.call.function for row in sample.filled}
        and len(sample.cells) <= max(2, _MOST * len(sample.filled))
        and any(len(collect_cells(rows)) > 1 for rows in group_by_case(sample.filled))
        and not sample.has_dates
        and not is_revision(sample, topic)
    )


def _is_interleaved(sample: Sample) -> bool:
    """Return whether the cells alternate. If they only mark periods, reads stay within them anyway."""
    changes = sum(one.cell != other.cell for one, other in pairwise(sample.leading))
    return changes > 2 * len(collect_cells(sample.leading))


def _pair_reads_with_writers(sample: Sample) -> list[_Trial]:
    """Return the cell of each read, and the cells of the writes of its result."""
    writers = defaultdict(set)
    for row in sample.writes:
        writers[row.call.key, row.call.value].add(row.cell)
    reads = (row for row in sample.reads if row.call.value and (row.call.key, row.call.value) in writers)
    return [_Trial(row.cell, writers[row.call.key, row.call.value]) for row in reads]


def _estimate_coincidence(trials: Sequence[_Trial], sample: Sample) -> float:
    """Return the chance that as many trials would pass with shuffled cells; 1 unless most of them pass."""
    hits = sum(cell in candidates for cell, candidates in trials)
    if not hits or hits < _MOST * len(trials):
        return 1.0
    counts = Counter(row.cell for row in sample.rows)
    expected = sum(counts[cell] for _, candidates in trials for cell in candidates if cell) / len(sample.rows)
    return estimate_chance(hits, expected, len(trials))
