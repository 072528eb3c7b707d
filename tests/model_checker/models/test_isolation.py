"""The isolation model: each level permits exactly the anomalies given in the literature."""

from __future__ import annotations

from itertools import permutations
from typing import Final

import pytest

from dscheck import Verdict, always, explore
from dscheck.models.transactions.isolation import LEVELS, Isolation, Transaction

pytestmark = pytest.mark.slow

PERMITTED: Final = {
    "read-uncommitted": "dirty_read non_repeatable_read phantom read_skew lost_update write_skew",
    "read-committed": "non_repeatable_read phantom read_skew lost_update write_skew",
    "repeatable-read": "phantom",
    "snapshot-isolation": "write_skew",
    "serializable": "",
}
"""Table 4 of Berenson et al. (1995).

Under snapshot isolation a repeated search returns the same rows (A3).
"""
TWO_TRANSACTION_PROPERTIES: Final = {
    f"no_{name}" for name in ("dirty_write", *PERMITTED["read-uncommitted"].split())
}


@pytest.mark.exhaustive
@pytest.mark.parametrize("level", LEVELS)
def test_level_permits_exactly_the_published_anomalies(level: str) -> None:
    permitted = {f"no_{name}" for name in PERMITTED[level].split()}
    for name in permitted:
        assert explore(Isolation(level=level), properties=[name]).verdict is Verdict.VIOLATED, name
    assert (
        explore(Isolation(level=level), properties=sorted(TWO_TRANSACTION_PROPERTIES - permitted)).verdict
        is Verdict.HOLDS
    )


@pytest.mark.exhaustive
@pytest.mark.parametrize(
    ("level", "verdict"),
    [
        ("read-committed", Verdict.VIOLATED),
        ("repeatable-read", Verdict.HOLDS),
        ("snapshot-isolation", Verdict.VIOLATED),
        ("serializable", Verdict.HOLDS),
    ],
)
def test_read_only_anomaly_with_three_transactions(level: str, verdict: Verdict) -> None:
    model = Isolation(level=level, transactions=3, inserts=0)
    assert explore(model, properties=["no_read_only_anomaly"]).verdict is verdict


class Ordered(Isolation):
    """Checks serializability by its definition."""

    @always
    def graph_agrees(self) -> bool:
        return self.has_serial_order() or not self.serializable()

    def has_serial_order(self) -> bool:
        """Some order of the committed transactions explains their reads and the final state."""
        committed = [t for t in self.all(Transaction) if t.state == "committed"]
        return any(self.explains(order) for order in permutations(committed))

    def explains(self, order: tuple[Transaction, ...]) -> bool:
        for row, versions in self.versions.items():
            current = None
            for t in order:
                if not t.saw[row] <= {current}:
                    return False
                current = t if t in versions else current
            if current is not self.newest(row, lambda writer: writer.state == "committed"):
                return False
        return True


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize(
    ("level", "inserts", "verdict"),
    [
        ("serializable", 1, Verdict.HOLDS),
        ("repeatable-read", 0, Verdict.HOLDS),
        ("repeatable-read", 1, Verdict.VIOLATED),
        ("snapshot-isolation", 0, Verdict.VIOLATED),
    ],
)
def test_serializable_level_admits_a_serial_order(level: str, inserts: int, verdict: Verdict) -> None:
    """Without inserts there are no phantoms, so repeatable read equals serializable."""
    assert explore(Ordered(level=level, inserts=inserts), properties=["serializable"]).verdict is verdict


@pytest.mark.sampled(ci=2)
@pytest.mark.parametrize("level", ["read-committed", "snapshot-isolation"])
def test_an_acyclic_graph_implies_a_serial_order(level: str) -> None:
    assert explore(Ordered(level=level), properties=["graph_agrees"]).verdict is Verdict.HOLDS
