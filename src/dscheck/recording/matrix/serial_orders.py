"""Decides whether a serial order of the committed transactions explains an execution of a schedule."""

from __future__ import annotations

import sqlite3
from collections.abc import Sequence
from contextlib import closing
from itertools import permutations
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from dscheck.recording.matrix.schedules import Execution


def is_serializable(execution: Execution, initial_rows: Mapping[int, int]) -> bool:
    """Return whether some serial order gives the same reads, the same row counts and the same final table."""
    return any(_explains(order, execution, initial_rows) for order in permutations(execution.committed))


def _explains(order: Sequence[int], execution: Execution, initial_rows: Mapping[int, int]) -> bool:
    """Run the transactions one after another on a table in memory, and compare every result."""
    with closing(sqlite3.connect(":memory:", isolation_level=None)) as reference:
        reference.execute("CREATE TABLE test (id INTEGER PRIMARY KEY, value INTEGER)")
        reference.executemany("INSERT INTO test VALUES (?, ?)", initial_rows.items())
        for transaction in order:
            reference.execute("BEGIN")
            for step, (number, statement) in enumerate(execution.steps, 1):
                if number != transaction:
                    continue
                cursor = reference.execute(statement)
                if statement.startswith("SELECT"):
                    if dict(cursor) != execution.rows_read(step):
                        return False
                elif execution.row_counts.get(step, cursor.rowcount) != cursor.rowcount:
                    return False
        return dict(reference.execute("SELECT id, value FROM test")) == execution.final_rows
