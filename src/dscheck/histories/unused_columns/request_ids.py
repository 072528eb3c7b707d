"""A column that may be the id of a request, which a retry repeats."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from typing import Any

import numpy as np
import numpy.typing as npt

from dscheck.histories.formats.columns.fields import count_groups, group_rows
from dscheck.histories.retries import merge_attempts
from dscheck.histories.unused_columns.headers import Topic
from dscheck.histories.unused_columns.sample import Sample, collect_cells, is_default
from dscheck.histories.unused_columns.ties import Tie
from dscheck.specifications.meanings import select_names


def find_retries(sample: Sample, topic: Topic) -> Iterator[Tie]:
    """Find cells that are mostly distinct, and that only equal calls share, among them writes."""
    history = sample.history
    if topic not in (Topic.UNKNOWN, Topic.CONTEXT) or sample.is_boolean or history.micro is not None:
        return
    if len(sample.cells) < 2 or np.bincount(sample.codes).max() < 2 or _is_shared_by_other_calls(sample):
        return
    is_set = ~sample.mark(set(filter(is_default, collect_cells(sample.rows))))
    is_change = ~history.calls(*select_names(history.functions, lambda one: one.is_read_only))
    is_write = is_set & is_change
    if 2 * is_set.sum() < len(history) and (is_change & ~is_set).any():  # a remark on a few calls
        return
    columns = (history.process, history.function, history.key, history.argument)
    process, *call = (np.unique(column, return_inverse=True)[1][is_set] for column in columns)
    cells = sample.codes[is_set]
    # each process may count its own requests
    is_counted = all(any(map(str.isdigit, cell)) for cell in sample.cells)
    scopes: list[list[npt.NDArray[Any]]] = [[cells], [cells, process]]
    for scope in scopes if is_counted else scopes[:1]:
        groups, _ = group_rows(*scope)
        count = count_groups(groups)
        if 2 * count >= len(groups) and count_groups(groups, *call) == count:
            ids = len(history) + np.arange(len(history))
            ids[is_write] = groups[is_write[is_set]]
            if len(np.unique(ids)) < len(ids):
                merge = partial(merge_attempts, ids)
                phrase = "repeats for equal calls, as the id of a retry would"
                yield Tie(phrase=phrase, role="call", cleared_by=merge, explained_by=merge)
            return


def _is_shared_by_other_calls(sample: Sample) -> bool:
    """Return whether one process has the same cell on different calls. That spares a pass over all rows."""
    rows = [row for row in sample.filled if not is_default(row.cell)]
    ids = {(row.cell, row.call.process) for row in rows}
    return len({(row.cell, row.call.process, row.call.function, row.call.key) for row in rows}) > len(ids)
