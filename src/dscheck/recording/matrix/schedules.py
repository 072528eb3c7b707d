"""Fifteen schedules, each of which tests whether an isolation level permits one anomaly.

Each starts with two rows: id 1 has the value 10, and id 2 has the value 20. In P4, the lost update, two
transactions read row 1, and then write 11 and 12. If both read 10 and commit, no serial order explains that:

>>> [schedule] = [schedule for schedule in SCHEDULES if schedule.name == "P4"]
>>> both_read_10 = {1: ((1, 10),), 2: ((1, 10),)}  # the rows that steps 1 and 2 returned
>>> schedule.shows_anomaly(Execution(schedule.steps, both_read_10, frozenset({1, 2}), {1: 12, 2: 20}))
True

The schedules are those of Hermitage (Martin Kleppmann, 2014), which follows Adya, Berenson and Fekete, plus
P2.
"""

import sqlite3
from collections.abc import Callable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field
from itertools import pairwise, permutations
from typing import Any, Final

Rows = tuple[tuple[Any, ...], ...]
Steps = Sequence[tuple[int, str]]
"""Pairs of a transaction number and a statement."""

COMMIT, ABORT = "COMMIT", "ROLLBACK"
SELECT_ALL: Final = "SELECT id, value FROM test ORDER BY id"
WRITES: Final = ("UPDATE", "INSERT", "DELETE")
INITIAL_ROWS: Final = {1: 10, 2: 20}


@dataclass(frozen=True, slots=True)
class Execution:
    steps: Steps
    rows: Mapping[int, Rows]
    """The rows that each step returned. Steps are numbered from 1."""
    committed: frozenset[int]
    final_rows: Mapping[int, int]
    """The final contents of the table: values by id."""
    waited: bool = False
    """Whether a transaction waited for a lock."""
    aborted: bool = False
    """Whether the database aborted a transaction."""
    aborted_transactions: frozenset[int] = frozenset()
    """The transactions that the database aborted because of a conflict."""
    row_counts: Mapping[int, int] = field(default_factory=dict)
    """The number of rows that each write changed, if the driver reports it."""

    def rows_read(self, step: int) -> dict[int, int]:
        """Return the values that a step read, by id."""
        return {row[0]: row[1] for row in self.rows.get(step, ())}

    def values_read(self, *steps: int) -> list[int]:
        return [value for step in steps for value in self.rows_read(step).values()]


@dataclass(frozen=True, slots=True)
class Schedule:
    """Two or three transactions that can show one anomaly, and the fixed interleavings of their statements to
    try."""

    name: str
    """Adya's name for the anomaly, or its usual name in the literature."""
    description: str
    steps: Steps
    """The interleaving that is tried first."""
    alternatives: Sequence[Steps] = ()
    """Further interleavings, which are tried until one shows the anomaly."""
    signature: Callable[[Execution], bool] | None = None
    """Detects the anomaly by the values read and written.

    It is needed only if the transactions can also show a different anomaly. Without it, any execution in
    which all transactions commit and fit no serial order counts.
    """
    mutant: str = ""
    """The deliberately wrong variant of the catalogue's model `isolation` that has this anomaly, if any."""
    related_mutant: str = ""
    """Otherwise, the mutant that has the basic form of the anomaly."""

    def shows_anomaly(self, execution: Execution) -> bool:
        if self.signature:
            return self.signature(execution)
        return (
            execution.committed == {number for number, _ in execution.steps}
            and execution.final_rows != INITIAL_ROWS  # otherwise nothing was tested: see `explain_vacuity`
            and not is_serializable(execution, INITIAL_ROWS)
        )

    def explain_vacuity(self, execution: Execution) -> str:
        """Return why the absence of the anomaly proves nothing; empty if the execution was a real test."""
        if execution.aborted_transactions >= {number for number, _ in self.steps}:
            return "every transaction was aborted"
        writers = {number for number, step in self.steps if step.startswith(WRITES)}
        # The schedules' writes change the table. If it is unchanged, the statements have had no effect.
        if writers & execution.committed and execution.final_rows == INITIAL_ROWS:
            return "committed writes did not change the table"
        # Without a signature, the anomaly needs all transactions to commit. Those that did commit fit no
        # serial order, so the database has not shown that it prevents the anomaly either.
        if not self.signature and not is_serializable(execution, INITIAL_ROWS):
            return f"no serial order explains an execution of {self.name}, although a transaction was aborted"
        return ""

    @property
    def model(self) -> str:
        return f"isolation --mutant {self.mutant or self.related_mutant}"

    @property
    def model_label(self) -> str:
        return "example" if self.mutant else "example of its basic form"


def _read(key: int) -> str:
    return f"SELECT id, value FROM test WHERE id = {key}"


def _write(key: int, value: int) -> str:
    return f"UPDATE test SET value = {value} WHERE id = {key}"


def _select_where(condition: str) -> str:
    return f"SELECT id, value FROM test WHERE {condition} ORDER BY id"


def _have_both_committed(execution: Execution) -> bool:
    return {1, 2} <= execution.committed


def _has_vanished(execution: Execution) -> bool:
    """Return whether, in the schedule OTV, a read saw a write of transaction 2 and the next read did not."""
    # Transaction 2 writes 12 and 18. The steps 5, 6, 9 and 10 are the reads of transaction 3.
    is_visible = [value in (12, 18) for value in execution.values_read(5, 6, 9, 10)]
    return any(earlier and not later for earlier, later in pairwise(is_visible))


SCHEDULES: Final = (
    Schedule(
        "G0",
        "dirty write: two transactions write both rows, and their writes interleave",
        (
            (1, _write(1, 11)),
            (2, _write(1, 12)),
            (1, _write(2, 21)),
            (1, COMMIT),
            (2, _write(2, 22)),
            (2, COMMIT),
        ),
        signature=lambda execution: (
            execution.final_rows in ({1: 11, 2: 22}, {1: 12, 2: 21}) and _have_both_committed(execution)
        ),
        mutant="DirtyWrite",
    ),
    Schedule(
        "G1a",
        "dirty read: a transaction reads a write that is later rolled back",
        ((1, _write(1, 101)), (2, SELECT_ALL), (1, ABORT), (2, SELECT_ALL), (2, COMMIT)),
        signature=lambda execution: 101 in execution.values_read(2, 4),
        mutant="DirtyRead",
    ),
    Schedule(
        "G1b",
        "intermediate read: a transaction reads a value that its writer later overwrites",
        ((1, _write(1, 101)), (2, SELECT_ALL), (1, _write(1, 11)), (1, COMMIT), (2, SELECT_ALL), (2, COMMIT)),
        signature=lambda execution: 101 in execution.values_read(2, 5),
        related_mutant="DirtyRead",
    ),
    Schedule(
        "G1c",
        "circular information flow: two transactions read each other's writes",
        ((1, _write(1, 11)), (2, _write(2, 22)), (1, _read(2)), (2, _read(1)), (1, COMMIT), (2, COMMIT)),
        signature=lambda execution: execution.values_read(3, 4) == [22, 11],
        related_mutant="DirtyRead",
    ),
    Schedule(
        "OTV",
        "observed transaction vanishes: one of its writes is visible, then another is not",
        (
            (1, _write(1, 11)),
            (1, _write(2, 19)),
            (2, _write(1, 12)),
            (1, COMMIT),
            (3, _read(1)),
            (3, _read(2)),
            (2, _write(2, 18)),
            (2, COMMIT),
            (3, _read(2)),
            (3, _read(1)),
            (3, COMMIT),
        ),
        signature=_has_vanished,
        related_mutant="DirtyRead",
    ),
    Schedule(
        "P2",
        "non-repeatable read: a transaction reads a row twice and gets different values",
        ((1, _read(1)), (2, _write(1, 11)), (2, COMMIT), (1, _read(1)), (1, COMMIT)),
        mutant="NonRepeatableRead",
    ),
    Schedule(
        "PMP",
        "phantom: a predicate read returns a row that an earlier one did not",
        (
            (1, _select_where("value = 30")),
            (2, "INSERT INTO test VALUES (3, 30)"),
            (2, COMMIT),
            (1, _select_where("value % 3 = 0")),
            (1, COMMIT),
        ),
        mutant="Phantom",
    ),
    Schedule(
        "PMP-w",
        "phantom in a write: the rows that a DELETE and a concurrent UPDATE match fit no serial order",
        (
            (1, "UPDATE test SET value = value + 10"),
            (2, _select_where("value = 20")),
            (2, "DELETE FROM test WHERE value = 20"),
            (1, COMMIT),
            (2, COMMIT),
        ),
        alternatives=[
            (
                (2, _select_where("value = 20")),
                (1, "UPDATE test SET value = value + 10"),
                (2, "DELETE FROM test WHERE value = 20"),
                (1, COMMIT),
                (2, COMMIT),
            )
        ],
        related_mutant="Phantom",
    ),
    Schedule(
        "P4",
        "lost update: two transactions read the same value, and both overwrite it",
        ((1, _read(1)), (2, _read(1)), (1, _write(1, 11)), (2, _write(1, 12)), (1, COMMIT), (2, COMMIT)),
        mutant="LostUpdate",
    ),
    Schedule(
        "G-single",
        "read skew: one row is read before another transaction's commit, and one after it",
        (
            (1, _read(1)),
            (2, _write(1, 12)),
            (2, _write(2, 18)),
            (2, COMMIT),
            (1, _read(2)),
            (1, COMMIT),
        ),
        mutant="ReadSkew",
    ),
    Schedule(
        "G-single-p",
        "read skew with predicate reads",
        (
            (1, _select_where("value % 5 = 0")),
            (2, "UPDATE test SET value = 12 WHERE value = 10"),
            (2, COMMIT),
            (1, _select_where("value % 3 = 0")),
            (1, COMMIT),
        ),
        related_mutant="ReadSkew",
    ),
    Schedule(
        "G-single-w",
        "read skew in a write: a read precedes another transaction's commit, and a DELETE follows it",
        (
            (1, _read(1)),
            (2, _write(1, 12)),
            (2, _write(2, 18)),
            (2, COMMIT),
            (1, "DELETE FROM test WHERE value = 20"),
            (1, COMMIT),
        ),
        alternatives=[
            (
                (1, _read(1)),
                (2, SELECT_ALL),
                (2, _write(1, 12)),
                (2, _write(2, 18)),
                (1, "DELETE FROM test WHERE value = 20"),
                (2, COMMIT),
                (1, COMMIT),
            )
        ],
        related_mutant="ReadSkew",
    ),
    Schedule(
        "G2-item",
        "write skew: two transactions read both rows, and each writes a different one",
        ((1, SELECT_ALL), (2, SELECT_ALL), (1, _write(1, 11)), (2, _write(2, 21)), (1, COMMIT), (2, COMMIT)),
        mutant="WriteSkew",
    ),
    Schedule(
        "G2",
        "write skew with predicates: each transaction finds no match, then inserts one",
        (
            (1, _select_where("value % 3 = 0")),
            (2, _select_where("value % 3 = 0")),
            (1, "INSERT INTO test VALUES (3, 30)"),
            (2, "INSERT INTO test VALUES (4, 42)"),
            (1, COMMIT),
            (2, COMMIT),
        ),
        related_mutant="WriteSkew",
    ),
    Schedule(
        "G2-2e",
        "read-only anomaly: a read-only transaction fits no serial order (Fekete, 2004)",
        (
            (1, SELECT_ALL),
            (2, "UPDATE test SET value = value + 5 WHERE id = 2"),
            (2, COMMIT),
            (3, SELECT_ALL),
            (3, COMMIT),
            (1, _write(1, 0)),
            (1, COMMIT),
        ),
        mutant="ReadOnlyAnomaly",
    ),
)


def is_serializable(execution: Execution, initial_rows: Mapping[int, int]) -> bool:
    """Return whether a serial order of the committed transactions gives the same results and final table."""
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
                # A write must change as many rows as it did, if the driver reported that number.
                elif execution.row_counts.get(step, cursor.rowcount) != cursor.rowcount:
                    return False
        return dict(reference.execute("SELECT id, value FROM test")) == execution.final_rows
