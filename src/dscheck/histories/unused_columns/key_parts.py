"""Detect unused columns that may be a part of the key, or may name a second key.

    op   key  value  shop
    put  x    1      acme
    put  x    2      globex
    get  x    1      acme

With one object `x`, the read is stale. But if each shop has its own `x`, the read is right. So the detector
proposes an alternative reading with the keys `acme/x` and `globex/x`.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Final

import numpy as np

from dscheck.common.lexicon.headers import POSSIBLE_KEY_WORDS
from dscheck.common.lexicon.words import split_name
from dscheck.histories.history import History
from dscheck.histories.sources.column import Codes, Column
from dscheck.histories.unused_columns.correlations import (
    CONCLUSIVE,
    MOST,
    SUGGESTIVE,
    Correlation,
    Trial,
    estimate_coincidence,
)
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import Sample, collect_cells, group_by_case
from dscheck.histories.unused_columns.versions import is_revision, varies_within_a_key
from dscheck.histories.values import NIL

_FEW_CROSSINGS: Final = 4
"""A read *crosses* if no write of its value has the read's cell. This many are tolerated even in a short log,
since a bug of the system may cause them.
"""


def find_key_part(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find a column that may divide each key into several objects, as in the example above.

    The column may explain a violation. But it puts a pass in doubt only if its header suggests a namespace,
    or if reads share the cell with the write of their value too often for chance.
    """
    if topic in (Topic.LOCATION, Topic.MEASURE, Topic.TIME) or sample.history.micro is not None:
        return
    # If each key has only one cell, then the column divides no key.
    if not varies_within_a_key(sample) or (topic is not Topic.SCOPE and not _may_be_scope(sample, topic)):
        return
    trials = _pair_reads_with_writers(sample)
    # if the column is a part of the key, a read has the same cell as the write of its value
    crossings = sum(cell not in writers for cell, writers in trials)
    if topic is not Topic.SCOPE and crossings > max(_FEW_CROSSINGS, (1 - MOST) * len(trials)):
        return  # the history would not pass with such keys either
    chance = estimate_coincidence(trials, sample) if _is_interleaved(sample) else 1.0
    if sample.history.metadata.datatype == "versioned-kv" and (sample.history.key == NIL).any():
        # An operation with the key NIL, such as the listing of a range, has its keys inside its argument and
        # result. `_split_keys` cannot change those, so no reading is offered.
        if topic is not Topic.CONTEXT:
            everything = np.ones(len(sample.history), np.bool_)
            yield Correlation(
                phrase="may be a part of the key", may_hide=topic is Topic.SCOPE, affected=everything
            )
    elif topic is not Topic.CONTEXT or chance < CONCLUSIVE:  # a header such as `app` needs strong evidence
        reading = partial(_split_keys, sample.column, sample.codes)
        yield Correlation(
            phrase="may be a part of the key",
            role="" if sample.history.has_keys and topic is not Topic.SCOPE else "key",
            may_hide=topic is Topic.SCOPE or chance < SUGGESTIVE,
            cleared_by=reading,
            explained_by=reading,
        )


def find_whole_key(sample: Sample, topic: Topic, header: str) -> Iterator[Correlation]:
    """Find a column whose header suggests that it is the key, if the operations have none.

        op   value  cache_key
        put  1      a
        put  2      b
        get  1      a

    The header must end in a word such as `key`. No statistical test is made, so the column can explain a
    violation even in a short log. Its cells must repeat, unlike an id of the row.
    """
    if sample.history.has_keys or sample.history.micro is not None:
        return
    is_named = topic in (Topic.CONTEXT, Topic.UNKNOWN) and POSSIBLE_KEY_WORDS & set(split_name(header)[-1:])
    if is_named and 1 < len(sample.cells) < len(sample.filled):
        reading = partial(_split_keys, sample.column, sample.codes)
        yield Correlation(phrase="may be the key", role="key", may_hide=False, explained_by=reading)


def find_repeated_keys(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find cells that name another key.

        op   key  value  dest
        put  a    1      b
        get  b    1

    The write may have been a copy or a rename, and so may have changed `b` too.
    """
    keys = {row.call.key for row in sample.rows}
    rows = [row for row in sample.filled if row.cell != row.call.key]
    # Numbers and Booleans are skipped, since they easily equal a key by accident.
    if topic.is_descriptive or sample.numbers or sample.is_boolean or not rows:
        return
    if sum(row.cell in keys for row in rows) >= MOST * len(rows):
        yield Correlation(phrase="names other keys", affected=np.ones(len(sample.history), np.bool_))


def _may_be_scope(sample: Sample, topic: Topic) -> bool:
    """Return whether the cells look like those of a namespace, whatever the header says.

    A namespace applies to all operations, so every function must have a filled cell. Operations share a
    namespace, so the cells must repeat. They must also vary within some group of `group_by_case`; otherwise
    they may be just the logger's message for each case. Finally, they must be neither dates nor versions.
    """
    functions = {row.call.function for row in sample.rows}
    return (
        functions == {row.call.function for row in sample.filled}
        and len(sample.cells) <= max(2, MOST * len(sample.filled))
        and any(len(collect_cells(rows)) > 1 for rows in group_by_case(sample.filled))
        and not sample.has_dates
        and not is_revision(sample, topic)
    )


def _is_interleaved(sample: Sample) -> bool:
    """Return whether the cells alternate, as in a b a b a b, rather than mark periods, as in a a a b b b.

    Reads mostly return recent values. So if the cells mark periods, a read usually has the cell of its write
    even if the column is no part of the key. The test uses `leading`, the first rows of the history, because
    the sample has no gaps there.
    """
    changes = sum(earlier.cell != later.cell for earlier, later in pairwise(sample.leading))
    return changes > 2 * len(collect_cells(sample.leading))


def _pair_reads_with_writers(sample: Sample) -> list[Trial]:
    writers = defaultdict(set)
    for row in sample.writes:
        writers[row.call.key, row.call.value].add(row.cell)
    reads = (row for row in sample.reads if row.call.value and (row.call.key, row.call.value) in writers)
    return [Trial(row.cell, writers[row.call.key, row.call.value]) for row in reads]


def _split_keys(column: Column, codes: Codes, history: History) -> History:
    """Return the reading in which each pair of a cell and a key is a key of its own, written as cell/key.

    `codes` has, for each operation, the index of its cell in `column.distinct`.
    """
    keys, key_numbers = np.unique(history.key, return_inverse=True)
    # each pair of a cell and a key is packed into one integer
    pairs, numbers = np.unique(codes.astype(np.int64) * len(keys) + key_numbers, return_inverse=True)
    values = history.values
    names = (
        f"{column.distinct[pair // len(keys)]}/{values.value(int(keys[pair % len(keys)]))}"
        for pair in pairs.tolist()
    )
    return replace(history, key=np.array([values.code(name) for name in names], np.int64)[numbers])
