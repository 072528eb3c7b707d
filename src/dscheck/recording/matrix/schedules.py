"""Fifteen schedules, each of which a level permits or prevents.

They are those of Hermitage (Martin Kleppmann, 2014), after Adya, Berenson and Fekete, and P2.  Each begins
with two rows, 1 with the value 10 and 2 with 20.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Any, Final

Rows = tuple[tuple[Any, ...], ...]

COMMIT, ABORT = "COMMIT", "ROLLBACK"
ALL: Final = "SELECT id, value FROM test ORDER BY id"
INITIAL: Final = {1: 10, 2: 20}


@dataclass(frozen=True, slots=True)
class Played:
    """What came of a schedule."""

    rows: Mapping[int, Rows]
    """By step, from 1 on: what was read."""
    committed: frozenset[int]
    """Who could commit."""
    left: Mapping[int, int]
    """The table in the end: values by id."""
    waited: bool = False
    """Whether somebody had to wait for somebody else."""
    aborted: bool = False
    """Whether somebody was refused."""
    refused: frozenset[int] = frozenset()
    """The transactions that the database refused because of a conflict."""

    def saw(self, step: int) -> dict[int, int]:
        """What a step read: values by id."""
        return {row[0]: row[1] for row in self.rows.get(step, ())}

    def seen(self, *steps: int) -> list[int]:
        """All values that some steps read, in order."""
        return [value for step in steps for value in self.saw(step).values()]


@dataclass(frozen=True, slots=True)
class Schedule:
    """Who does what, in this order; and how one sees that it went wrong."""

    name: str
    """Adya's name for the anomaly, or the one that it has in papers."""
    story: str
    steps: Sequence[tuple[int, str]]
    """A transaction by its number, and its statement."""
    is_wrong: Callable[[Played], bool]
    mutant: str = ""
    """The mutant of the model `isolation` that goes wrong like this, if there is one ..."""
    kindred: str = ""
    """... or else the one with the plain form of the same anomaly."""

    def why_untested(self, played: Played) -> str:
        """Return why the absence of the anomaly proves nothing; empty if it does."""
        if played.refused >= {number for number, _ in self.steps}:
            return "every transaction was refused"
        writers = {number for number, step in self.steps if step.startswith(("UPDATE", "INSERT", "DELETE"))}
        if writers & played.committed and played.left == INITIAL:
            return "committed writes did not change the table"
        return ""

    @property
    def model(self) -> str:
        """What shows the same in the catalogue: for `dscheck explore`."""
        return f"isolation --mutant {self.mutant or self.kindred}"

    @property
    def invitation(self) -> str:
        """What to say before that."""
        return "see it" if self.mutant else "see its plain form"


def _read(key: int) -> str:
    return f"SELECT id, value FROM test WHERE id = {key}"


def _write(key: int, value: int) -> str:
    return f"UPDATE test SET value = {value} WHERE id = {key}"


def _find(condition: str) -> str:
    return f"SELECT id, value FROM test WHERE {condition} ORDER BY id"


def _both(played: Played) -> bool:
    return {1, 2} <= played.committed


def _vanished(played: Played) -> bool:
    """Whether what was seen of the second transaction was gone at the next look."""
    seen = [value in (12, 18) for value in played.seen(5, 6, 9, 10)]
    return any(one and not other for one, other in pairwise(seen))


SCHEDULES: Final = (
    Schedule(
        "G0",
        "dirty write: two write both rows, and the writes mix",
        (
            (1, _write(1, 11)),
            (2, _write(1, 12)),
            (1, _write(2, 21)),
            (1, COMMIT),
            (2, _write(2, 22)),
            (2, COMMIT),
        ),
        lambda played: played.left in ({1: 11, 2: 22}, {1: 12, 2: 21}) and _both(played),
        "LocksNoRows",
    ),
    Schedule(
        "G1a",
        "dirty read: one reads what is taken back, and so never was",
        ((1, _write(1, 101)), (2, ALL), (1, ABORT), (2, ALL), (2, COMMIT)),
        lambda played: 101 in played.seen(2, 4),
        "ReadsWithoutLocks",
    ),
    Schedule(
        "G1b",
        "intermediate read: one reads what was only meanwhile",
        ((1, _write(1, 101)), (2, ALL), (1, _write(1, 11)), (1, COMMIT), (2, ALL), (2, COMMIT)),
        lambda played: 101 in played.seen(2, 5),
        kindred="ReadsWithoutLocks",
    ),
    Schedule(
        "G1c",
        "circular information flow: each reads what the other one wrote",
        ((1, _write(1, 11)), (2, _write(2, 22)), (1, _read(2)), (2, _read(1)), (1, COMMIT), (2, COMMIT)),
        lambda played: played.seen(3, 4) == [22, 11],
        kindred="ReadsWithoutLocks",
    ),
    Schedule(
        "OTV",
        "observed transaction vanishes: its write is seen, and then another one is not",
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
        _vanished,
        kindred="ReadsWithoutLocks",
    ),
    Schedule(
        "P2",
        "non-repeatable read: one reads a row again, and finds another value",
        ((1, _read(1)), (2, _write(1, 11)), (2, COMMIT), (1, _read(1)), (1, COMMIT)),
        lambda played: played.seen(1, 4) == [10, 11],
        "ReadsTwice",
    ),
    Schedule(
        "PMP",
        "phantom: a search finds what an earlier one should have found",
        (
            (1, _find("value = 30")),
            (2, "INSERT INTO test VALUES (3, 30)"),
            (2, COMMIT),
            (1, _find("value % 3 = 0")),
            (1, COMMIT),
        ),
        lambda played: 3 in played.saw(4),
        "LocksWhatItFound",
    ),
    Schedule(
        "PMP-w",
        "the same of a write: it deletes other rows than were found",
        (
            (1, "UPDATE test SET value = value + 10"),
            (2, _find("value = 20")),
            (2, "DELETE FROM test WHERE value = 20"),
            (1, COMMIT),
            (2, COMMIT),
        ),
        lambda played: (
            _both(played) and (played.saw(2), played.left) not in (({1: 20}, {2: 30}), ({2: 20}, {1: 20}))
        ),
        kindred="LocksWhatItFound",
    ),
    Schedule(
        "P4",
        "lost update: two read the same, and both write",
        ((1, _read(1)), (2, _read(1)), (1, _write(1, 11)), (2, _write(1, 12)), (1, COMMIT), (2, COMMIT)),
        lambda played: _both(played) and played.seen(1, 2) == [10, 10],
        "AddsOne",
    ),
    Schedule(
        "G-single",
        "read skew: one row from before a transaction, the other from after it",
        (
            (1, _read(1)),
            (2, _write(1, 12)),
            (2, _write(2, 18)),
            (2, COMMIT),
            (1, _read(2)),
            (1, COMMIT),
        ),
        lambda played: played.seen(1, 5) == [10, 18],
        "AddsUpWhatMoves",
    ),
    Schedule(
        "G-single-p",
        "the same of a search",
        (
            (1, _find("value % 5 = 0")),
            (2, "UPDATE test SET value = 12 WHERE value = 10"),
            (2, COMMIT),
            (1, _find("value % 3 = 0")),
            (1, COMMIT),
        ),
        lambda played: 12 in played.seen(4),
        kindred="AddsUpWhatMoves",
    ),
    Schedule(
        "G-single-w",
        "the same of a write: what was there when it read is not found when it deletes",
        (
            (1, _read(1)),
            (2, _write(1, 12)),
            (2, _write(2, 18)),
            (2, COMMIT),
            (1, "DELETE FROM test WHERE value = 20"),
            (1, COMMIT),
        ),
        lambda played: _both(played) and played.seen(1) == [10] and 2 in played.left,
        kindred="AddsUpWhatMoves",
    ),
    Schedule(
        "G2-item",
        "write skew: each reads both rows, and writes the one that the other does not",
        ((1, ALL), (2, ALL), (1, _write(1, 11)), (2, _write(2, 21)), (1, COMMIT), (2, COMMIT)),
        lambda played: _both(played) and played.seen(1, 2) == [10, 20, 10, 20],
        "CallsItSerializable",
    ),
    Schedule(
        "G2",
        "the same of searches: each finds nothing, and adds what the other one looked for",
        (
            (1, _find("value % 3 = 0")),
            (2, _find("value % 3 = 0")),
            (1, "INSERT INTO test VALUES (3, 30)"),
            (2, "INSERT INTO test VALUES (4, 42)"),
            (1, COMMIT),
            (2, COMMIT),
        ),
        lambda played: _both(played) and not played.seen(1, 2),
        kindred="CallsItSerializable",
    ),
    Schedule(
        "G2-2e",
        "read-only anomaly: who only reads sees what no order explains (Fekete, 2004)",
        (
            (1, ALL),
            (2, "UPDATE test SET value = value + 5 WHERE id = 2"),
            (2, COMMIT),
            (3, ALL),
            (3, COMMIT),
            (1, _write(1, 0)),
            (1, COMMIT),
        ),
        lambda played: {1, 2, 3} <= played.committed and played.seen(4) == [10, 25],
        "TrustsWhoOnlyReads",
    ),
)
