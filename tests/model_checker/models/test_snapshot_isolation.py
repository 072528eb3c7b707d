"""The anomalies of snapshot isolation, and read validation as a fix."""

from __future__ import annotations

from collections import Counter
from itertools import permutations

import pytest

from dscheck import Verdict, always, explore, param, require
from dscheck.models.transactions.snapshot_isolation import (
    ClaimsSerializability,
    Key,
    SnapshotIsolation,
    Transaction,
)


class ValidatesReads(ClaimsSerializability):
    """A writing transaction commits only if none of its reads has been overwritten."""

    write_skew = None

    def may_commit(self, t: Transaction) -> bool:
        seen = [k for k in self.names if t.saw[k] is not None]
        is_valid = all(self.newest(k, len(self.log)) <= t.snapshot for k in seen)
        return super().may_commit(t) and (is_valid or not t.writes)


@pytest.mark.slow
def test_validating_reads_gives_serializability() -> None:
    assert explore(ValidatesReads()).verdict is Verdict.HOLDS


class OneKey(ClaimsSerializability):
    """Write skew needs two keys: with one, the write conflict is detected."""

    write_skew = None
    keys: int = param(1, "keys", least=1)


@pytest.mark.sampled(2)
@pytest.mark.parametrize(("transactions", "states"), [(2, 161), (3, 5_537)])
def test_one_key_alone_is_serializable(transactions: int, states: int) -> None:
    result = explore(OneKey(transactions=transactions))
    assert (result.verdict, result.states) == (Verdict.HOLDS, states)


@pytest.mark.slow
def test_finds_write_skew() -> None:
    result = explore(ClaimsSerializability())
    assert result.trace is not None
    assert [step.label for step in result.trace.steps] == [
        "begin(t1)",
        "read(t1, 'k1')",
        "write(t1, 'k2')",
        "begin(t2)",
        "read(t2, 'k2')",
        "write(t2, 'k1')",
        "commit(t1)",
        "commit(t2)",
    ]
    assert ("write_skew", 8) in [(goal.name, goal.depth) for goal in explore(SnapshotIsolation()).goals]


class WithReadOnlyTransaction(ClaimsSerializability):
    """The third transaction only reads. The property claims that it cannot break serializability."""

    transactions: int = param(3, "transactions", least=3, most=3)
    write_skew = serializable = None

    def write(self, t: Transaction, k: Key) -> None:
        require(t.name != "t3")
        super().write(t, k)

    @always
    def reader_does_no_harm(self) -> bool:
        if len(self.log) < 3:
            return True
        writers = [t for t in self.log if t.name != "t3"]
        all_are, writers_are = (any(map(self.explains, permutations(some))) for some in (self.log, writers))
        return all_are or not writers_are


@pytest.mark.exhaustive
def test_finds_the_read_only_transaction_anomaly() -> None:
    """Fekete, O'Neil and O'Neil, "A Read-Only Transaction Anomaly Under Snapshot Isolation" (2004)."""
    result = explore(WithReadOnlyTransaction())
    assert (result.verdict, result.finding and result.finding.name) == (
        Verdict.VIOLATED,
        "reader_does_no_harm",
    )
    assert result.trace is not None
    steps = [step.label.split("(")[0] for step in result.trace.steps]
    assert Counter(steps) == {"begin": 3, "read": 3, "write": 2, "commit": 3}
