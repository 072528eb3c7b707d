"""Detect an unused column that may be the id of a request, which a retry repeats.

    op    value  nonce
    inc   1      a
    inc   1      a
    read  1      b

Two increments should give 2. But if `nonce` identifies a request, they are two attempts of one call, and the
read is right. The detector proposes the alternative reading in which such attempts are merged.
"""

from collections.abc import Iterator
from functools import partial
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.histories.retries import merge_attempts
from dscheck.histories.tables.fields import count_groups, group_rows
from dscheck.histories.unused_columns.correlations import Correlation
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import Sample, collect_cells, is_default
from dscheck.specifications.meanings import select_names


def find_retries(sample: Sample, topic: Topic) -> Iterator[Correlation]:
    """Find cells that are mostly distinct, and that only equal calls share, among them writes.

    Calls are equal if they have the same function, key and argument. A default cell is no id. Transactions
    are not merged.
    """
    history = sample.history
    if topic not in (Topic.UNKNOWN, Topic.CONTEXT) or sample.is_boolean or history.micro is not None:
        return
    if len(sample.cells) < 2 or np.bincount(sample.codes).max() < 2 or _is_shared_by_other_calls(sample):
        return
    has_id = ~sample.mark(set(filter(is_default, collect_cells(sample.rows))))
    is_write = ~history.calls(*select_names(history.functions, lambda function: function.is_read_only))
    is_write_with_id = has_id & is_write
    # A logger gives ids to at least half of the calls, or to all writes. A rarer cell is taken for a remark.
    if 2 * has_id.sum() < len(history) and (is_write & ~has_id).any():
        return
    columns = (history.process, history.function, history.key, history.argument)
    # For the operations with an id, number the distinct values of each column from 0. `call` has the
    # function, the key and the argument.
    process, *call = (np.unique(column, return_inverse=True)[1][has_id] for column in columns)
    cells = sample.codes[has_id]
    # A request is identified by its cell or, if each process counts its own requests, by cell and process.
    may_be_counter = all(any(map(str.isdigit, cell)) for cell in sample.cells)
    identities: list[list[npt.NDArray[Any]]] = [[cells], [cells, process]] if may_be_counter else [[cells]]
    for identity in identities:
        # Number the requests: in the example, `requests` is [0, 0, 1]. If grouping by the call as well gives
        # no more groups, then all operations of each request are equal calls.
        requests, _ = group_rows(*identity)
        request_count = count_groups(requests)
        are_mostly_distinct = 2 * request_count >= len(requests)
        if are_mostly_distinct and count_groups(requests, *call) == request_count:
            # Only writes are merged. Every other operation gets an id of its own, above those of requests.
            ids = len(history) + np.arange(len(history))
            ids[is_write_with_id] = requests[is_write_with_id[has_id]]
            if len(np.unique(ids)) < len(ids):
                merge = partial(merge_attempts, ids)
                phrase = "repeats for equal calls, as the id of a retry would"
                yield Correlation(phrase=phrase, role="call", cleared_by=merge, explained_by=merge)
            return


def _is_shared_by_other_calls(sample: Sample) -> bool:
    """Return whether, in the sample, one process has the same cell on different calls.

    The cell is then no id of a request. This quick test spares the pass over the whole history.
    """
    rows = [row for row in sample.filled if not is_default(row.cell)]
    ids = {(row.cell, row.call.process) for row in rows}
    return len({(row.cell, row.call.process, row.call.function, row.call.key) for row in rows}) > len(ids)
