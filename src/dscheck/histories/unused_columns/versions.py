"""Detect unused columns that follow the values of a key: its version, or its previous value.

    op   key  value  stamp
    put  x    a      17
    put  x    b      42
    get  x    b      42

`stamp` changes with each write, and the read repeats the cell of the write that it saw. So it may be a
version, such as an ETag. A read with a wrong version would be a violation that the values do not show.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from itertools import pairwise
from typing import Final

import numpy as np

from dscheck.histories.unused_columns.correlations import (
    CONCLUSIVE,
    MOST,
    SUGGESTIVE,
    Correlation,
    Trial,
    estimate_coincidence,
)
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import (
    Row,
    Sample,
    group_rows,
    is_default,
    normalise,
)
from dscheck.specifications.functions import ArgumentKind

_NEARLY_ALL: Final = 0.9
"""The share that must fit a pattern which has few innocent exceptions, such as that versions rise."""
_SEVERAL: Final = 4
"""This many observations make a pattern."""
_MANY: Final = 20
"""This many make a pattern even under a header that suggests a harmless column."""
_WINDOW: Final = 4
"""A previous value is looked for among this many writes to each side."""


def find_version(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find cells that change with each write, and that reads repeat, as in the example above."""
    # A flag, a measure or a namespace is no version.
    if sample.is_boolean or topic in (Topic.MEASURE, Topic.SCOPE):
        return
    if topic is Topic.VERSION and varies_within_a_key(sample):
        phrase = "changes between the operations on a key, like a version"
    elif _is_followed_by_reads(sample) and _outweighs_header(sample, topic) and not _is_digest(sample):
        phrase = "changes with each write and is repeated by reads, like a version"
    else:
        return
    if _is_expected_by_cas(sample):
        phrase += ", and has the values that cas expects"
        yield Correlation(phrase=phrase, affected=np.ones(len(sample.history), np.bool_))
    else:
        yield Correlation(phrase=phrase)


def _is_expected_by_cas(sample: Sample) -> bool:
    """Return whether `cas(old, new)` may compare `old` with this column, rather than with the value.

    After the example above, `cas(42, c)` expects a cell, whereas `cas(b, c)` expects a value. The expected
    values must match cells at least as often as they match written values, and in at least half of the calls.
    A column that merely copies the written values does not count.
    """
    history, expected, written = sample.history, [], set()
    for call, _ in sample.gapless:
        is_cas = call.meaning is not None and call.meaning.argument is ArgumentKind.OLD_AND_NEW
        if is_cas and isinstance(pair := history.values.value(int(history.argument[call.row])), tuple):
            expected += [(call.key, normalise(old)) for old in pair[:1] if not is_default(normalise(old))]
            written |= {(call.key, normalise(new)) for new in pair[1:]}
        elif not call.is_read:
            written.add((call.key, call.value))
    cells = {(call.key, cell) for call, cell in sample.gapless if cell}
    matches = sum(entry in cells for entry in expected)
    return cells != written and matches >= max(
        sum(entry in written for entry in expected), len(expected) / 2, 1
    )


def is_revision(sample: Sample, topic: Topic) -> bool:
    """Return whether the column only numbers the writes.

    Such numbers do not change what an operation does. They may reveal a violation, but cannot explain one.

    A header with a known topic decides this. Otherwise, cells that reads repeat need several pairs of writes,
    or two rises. Cells that reads do not repeat must rise several times, and must not be times, because the
    deadlines at which keys expire rise too.
    """
    if topic is not Topic.UNKNOWN:
        return topic is Topic.VERSION
    if _is_followed_by_reads(sample):
        return len(_pair_writes(sample)) >= _SEVERAL or _count_rises(sample) > 1
    may_be_deadline = sample.has_epoch_times or sample.has_dates
    return _count_rises(sample) >= _SEVERAL and not may_be_deadline


def find_repeated_values(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find writes whose cells are the values of neighbouring writes, as in a compare-and-set.

        op   key  value  before
        put  x    a
        put  x    b      a
        put  x    c      b

    `before` may be the value that each write expected, or the one that it replaced.
    """
    # A trial passes if a write's cell is the value of a write that may have taken effect just before it: an
    # earlier one, or a later one that overlaps it. A key's first write has no earlier value.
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
                trials.append(Trial(row.cell, {other.call.value for other in neighbours}))
    # `limit` bounds the probability that as many trials pass by chance. The estimate is 1 unless most trials
    # pass, so the limit 1.0 needs little more than that.
    if topic.is_descriptive:
        limit = CONCLUSIVE
    elif sample.numbers and topic is not Topic.PARAMETER:  # small numbers often match by chance
        limit = SUGGESTIVE
    else:
        limit = 1.0
    if estimate_coincidence(trials, sample) < limit:
        phrase = "repeats the values of other writes"
        # Unless the cells only number the writes, each operation that has a cell may be conditional.
        yield Correlation(phrase=phrase, affected=None if is_revision(sample, topic) else ~sample.mark({""}))


def _outweighs_header(sample: Sample, topic: Topic) -> bool:
    """Return whether the evidence for a version is strong enough for this header.

    A trace id or a time that is stored with a value is repeated by reads too, so such headers need more.

    A column of times needs several pairs of writes, or a read with a lower cell than an earlier operation (a
    *fall*), which the time of the read itself would rarely have. Other descriptive columns need many rises.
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


def varies_within_a_key(sample: Sample) -> bool:
    pairs = {(row.call.key, row.cell) for row in sample.filled}
    return len(pairs) > len({key for key, _ in pairs})


def _repeats_version(row: Row) -> bool:
    """Return whether the operation would repeat a version: it is a read, or the release of a lock."""
    meaning = row.call.meaning
    return row.call.is_read or (meaning is not None and meaning.argument is ArgumentKind.TOKEN)


def _pair_writes(sample: Sample) -> list[tuple[Row, Row]]:
    """Return the pairs of consecutive writes of each key.

    A write that keeps the value may also keep the version, so such pairs count only if there are no others.
    """
    writes = (row for row in sample.gapless if row.cell and not _repeats_version(row))
    pairs = [pair for rows in group_rows(writes, lambda row: row.call.key) for pair in pairwise(rows)]
    return [(earlier, later) for earlier, later in pairs if earlier.call.value != later.call.value] or pairs


def _count_rises(sample: Sample) -> int:
    """Count the rises from one write of a key to a later one; 0 unless the cell nearly always rises."""
    numbers, history = sample.numbers, sample.history
    if not numbers:
        return 0
    steps = [
        numbers[earlier.cell] < numbers[later.cell]
        for earlier, later in _pair_writes(sample)
        if history.returned[earlier.call.row] < history.invoked[later.call.row]
    ]
    return sum(steps) if sum(steps) >= _NEARLY_ALL * len(steps) else 0


def _is_followed_by_reads(sample: Sample) -> bool:
    """Return whether most writes give their key a cell that it never had, and reads repeat those cells."""
    pairs = _pair_writes(sample)
    changes = sum(earlier.cell != later.cell for earlier, later in pairs)
    if not changes or changes < (_NEARLY_ALL if len(pairs) > _MANY else MOST) * len(pairs):
        return False
    # A cell must rarely stand for two values of a key, as it would if it alternated between two hosts.
    writes = {(row.call.key, row.cell, row.call.value) for pair in pairs for row in pair}
    if len({(key, cell) for key, cell, _ in writes}) < MOST * len(writes):
        return False
    return _are_repeated(sample.gapless, by_key=True) or _are_repeated(sample.leading, by_key=False)


def _are_repeated(rows: Sequence[Row], *, by_key: bool) -> bool:
    """Return whether most reads have the cell of a write.

    With `by_key`, it must be a write of their key. Otherwise any write counts, as with a revision of the
    whole store, but then nearly all writes must have distinct cells.
    """
    written = Counter((row.call.key if by_key else "", row.cell) for row in rows if not _repeats_version(row))
    if not by_key and len(written) < _NEARLY_ALL * written.total():
        return False
    reads = [row for row in rows if _repeats_version(row) and not is_default(row.cell)]
    # A read that found nothing has no write to repeat, so such reads count only if there are no others.
    reads = [row for row in reads if row.call.value] or reads
    repeats = sum((row.call.key if by_key else "", row.cell) in written for row in reads)
    return repeats > 0 and repeats >= (MOST if len(reads) > _SEVERAL else 0.5) * len(reads)
