"""Isolation levels: each permits the anomalies that the literature says, and no other."""

from __future__ import annotations

from itertools import permutations
from typing import Final

import pytest

from dscheck import Verdict, always, explore
from dscheck.models.transactions.isolation import LEVELS, Isolation, Transaction

PERMITTED: Final = {
    "read-uncommitted": "dirty_read non_repeatable_read phantom read_skew lost_update write_skew",
    "read-committed": "non_repeatable_read phantom read_skew lost_update write_skew",
    "repeatable-read": "phantom",
    "snapshot-isolation": "write_skew",
    "serializable": "",
}
"""Table 4 of Berenson et al. (1995); in a snapshot, a search finds what it found before (their A3)."""
PAIRS: Final = {f"no_{name}" for name in ("dirty_write", *PERMITTED["read-uncommitted"].split())}
"""The anomalies for which two transactions are enough."""


@pytest.mark.slow
@pytest.mark.parametrize("level", LEVELS)
def test_a_level_permits_what_the_literature_says(level: str) -> None:
    permitted = {f"no_{name}" for name in PERMITTED[level].split()}
    for name in permitted:
        assert explore(Isolation(level=level), properties=[name]).verdict is Verdict.VIOLATED, name
    assert explore(Isolation(level=level), properties=sorted(PAIRS - permitted)).verdict is Verdict.HOLDS


@pytest.mark.slow
@pytest.mark.parametrize(
    ("level", "verdict"),
    [
        ("read-committed", Verdict.VIOLATED),
        ("repeatable-read", Verdict.HOLDS),
        ("snapshot-isolation", Verdict.VIOLATED),
        ("serializable", Verdict.HOLDS),
    ],
)
def test_who_only_reads_needs_two_others_to_be_deceived(level: str, verdict: Verdict) -> None:
    model = Isolation(level=level, transactions=3, inserts=0)
    assert explore(model, properties=["no_read_only_anomaly"]).verdict is verdict


class Ordered(Isolation):
    """Judged by the definition."""

    @always
    def serializable(self) -> bool:
        """Some order of all who have committed explains what they saw, and what is there in the end."""
        done = [t for t in self.all(Transaction) if t.state == "committed"]
        return any(self.explains(order) for order in permutations(done))

    def explains(self, order: tuple[Transaction, ...]) -> bool:
        for row, versions in self.versions.items():
            there = None
            for t in order:
                if not t.saw[row] <= {there}:
                    return False
                there = t if t in versions else there
            if there is not self.newest(row, lambda writer: writer.state == "committed"):
                return False
        return True


@pytest.mark.slow
@pytest.mark.parametrize(
    ("level", "inserts", "verdict"),
    [
        ("serializable", 1, Verdict.HOLDS),
        ("repeatable-read", 0, Verdict.HOLDS),
        ("repeatable-read", 1, Verdict.VIOLATED),
        ("snapshot-isolation", 0, Verdict.VIOLATED),
    ],
)
def test_serializable_means_that_there_is_an_order(level: str, inserts: int, verdict: Verdict) -> None:
    """Without rows to insert there are no phantoms, and repeatable-read is as good as serializable."""
    assert explore(Ordered(level=level, inserts=inserts), properties=["serializable"]).verdict is verdict
