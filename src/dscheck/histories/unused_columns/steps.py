"""Detect unused columns that are a part of the keys in transactions, such as the name of a table.

    client  txn  op  key  value  relation
    ann     t1   w   1    a      users
    ann     t1   w   1    b      orders
    bob     t2   r   1    a      users

Key 1 of `users` and key 1 of `orders` may be different objects. `key_parts.find_key_part` detects such a
column, but only among plain operations. So `StepSampler` gives it a history with one operation for each
micro-operation (step). If it proposes new keys, they are copied back into the transactions. A SCAN has no
single key to divide. Rows here are table rows.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.histories.alternatives import Change
from dscheck.histories.history import READ, SCAN, History, select_rows
from dscheck.histories.sources.column import Column
from dscheck.histories.unused_columns.correlations import Correlation
from dscheck.histories.unused_columns.headers import guess_topic
from dscheck.histories.unused_columns.key_parts import find_key_part
from dscheck.histories.unused_columns.redundancy import is_redundant
from dscheck.histories.unused_columns.sample import Sampler
from dscheck.histories.values import NIL

Rows = npt.NDArray[np.intp]
_BEGIN_AND_COMMIT: Final = 2
"""With this many markers (rows that are no steps), a transaction is taken to have a row that begins it."""


class StepSampler:
    def __init__(self, history: History, order: Rows, first: Rows, last: Rows) -> None:
        """Make the history of steps.

        Args:
            order: the rows of the input, sorted by transaction.
            first: for each transaction, the index of its first row in `order`.
            last: likewise, the index of its last row.
        """
        micro = history.micro
        assert micro is not None
        sizes = np.diff(micro.offsets)
        transaction_of_step = micro.owners()
        self._order, self._first, self._last = order, first[transaction_of_step], last[transaction_of_step]
        self._index = np.arange(len(transaction_of_step)) - micro.offsets[transaction_of_step]
        """The position of each step in its transaction."""
        self._markers = (last - first + 1 - sizes)[transaction_of_step]
        """For each step, how many rows of its transaction are markers, such as begin and commit."""
        is_read = np.isin(micro.kind, (READ, SCAN))
        self._steps = replace(
            select_rows(replace(history, micro=None), transaction_of_step),
            functions=("write", "read"),
            function=is_read.astype(np.uint16),
            key=np.where(micro.kind == SCAN, NIL, micro.key),
            argument=np.where(is_read, NIL, micro.value),
            result=np.where(is_read, micro.value, NIL),
        )
        self._sampler = Sampler(self._steps)

    def find_key_part(self, header: str, column: Column) -> Iterator[Correlation]:
        """Yield a correlation if this column may divide the keys of the steps, as the name of a table does.

        To get the cell of a step, its input row must be found. The history records only the first and last
        row of each transaction, and those may be markers:

            rows of the transaction    markers    the first step is in
            w, r                       0          row 1
            begin, w, r, commit        2          row 2
            begin, w, r                1          row 2
            w, r, commit               1          row 1

        The last two cases have the same counts. The first row is then taken to be a `begin` if its cell in
        this column is empty.
        """
        begins_empty = column.mark_empty()[self._order[self._first]]
        has_begin = (self._markers >= _BEGIN_AND_COMMIT) | ((self._markers > 0) & begins_empty)
        first_step = np.where(has_begin, self._first + 1, self._first)
        # If there are fewer rows than steps, as when one row holds them all, the rest share the last row.
        rows = self._order[np.minimum(first_step + self._index, self._last)]
        sample = self._sampler.take(column, column.codes[rows])
        # A column cannot matter if it is empty, or follows from what the history already has.
        if not sample.cells or is_redundant(sample):
            return
        for correlation in find_key_part(sample, guess_topic(header, sample)):
            assert correlation.explained_by is not None
            reading = partial(self._change_keys, correlation.explained_by)
            yield replace(correlation, cleared_by=reading, explained_by=reading)

    def _change_keys(self, reading: Change, history: History) -> History:
        micro = history.micro
        if micro is None or len(micro.key) != len(self._steps):
            # Another reading has already changed the steps, so the new keys would not line up with them.
            return history
        keys = reading(replace(self._steps, values=history.values)).key
        return replace(history, micro=replace(micro, key=np.where(micro.kind == SCAN, micro.key, keys)))
