"""The headline and the exit code agree with the table of levels."""

from __future__ import annotations

from random import Random
from typing import Any

import pytest

from dscheck import verify
from dscheck.common.verdict import Verdict
from dscheck.histories.building import Builder
from dscheck.histories.history import History


def generate_bank(rng: Random) -> History:
    """Generate transfers between two accounts that may be overdrawn, and that sometimes lose money."""
    builder, balances = Builder(), {"a": 4, "b": 4}
    for _ in range(rng.randint(1, 4)):
        amount = rng.randint(1, 5)
        builder.respond(builder.invoke(0, "transfer", {"from": "a", "to": "b", "amount": amount}))
        balances = {"a": balances["a"] - amount, "b": balances["b"] + amount - (rng.random() < 0.1)}
        builder.respond(builder.invoke(1, "read"), balances)
    return builder.build()


def generate_register(rng: Random) -> History:
    """Generate a few writes, each followed by a read of any value so far."""
    builder = Builder()
    for value in range(rng.randint(2, 5)):
        builder.respond(builder.invoke(rng.randint(0, 2), "write", value, key="k"))
        builder.respond(builder.invoke(rng.randint(0, 2), "read", key="k"), rng.randint(0, value))
    return builder.build()


def generate_timestamped(rng: Random) -> History:
    """Generate transactions with random start and commit timestamps."""
    builder = Builder()
    for process in range(rng.randint(2, 4)):
        micro: list[tuple[str, Any, Any]] = [("w", rng.choice("xy"), process), ("r", rng.choice("zw"), None)]
        start = rng.randint(0, 50)
        builder.respond(
            builder.invoke(process, "txn", micro=micro), stamps=(start, start + rng.randint(1, 50))
        )
    return builder.build()


@pytest.mark.slow
@pytest.mark.sampled(ci=3)
@pytest.mark.parametrize("generate", [generate_bank, generate_register, generate_timestamped])
@pytest.mark.parametrize("time", [None, 0.0])
def test_exit_code_is_1_exactly_if_a_level_is_violated(generate: Any, time: float | None) -> None:
    seen = set()
    for seed in range(60):
        result = verify(generate(Random(seed)), time=time)
        violated = {entry.level for entry in result.filter_by_verdict(Verdict.VIOLATED)}
        assert (result.exit_code == 1) == bool(violated), (seed, str(result))
        assert violated.issuperset(result.requested_levels[1:])
        assert (" is not " in result.sentence() or " violates " in result.sentence()) == bool(violated)
        seen.add(result.verdict)
    assert time == 0.0 or Verdict.HOLDS in seen


def test_an_overdraft_is_a_violation_by_default() -> None:
    builder = Builder(name="bank.edn")
    builder.respond(builder.invoke(0, "transfer", {"from": 1, "to": 2, "amount": 4}))
    builder.respond(builder.invoke(1, "read"), {1: -4, 2: 4})
    builder.respond(builder.invoke(1, "read"), {1: -4, 2: 4})
    history = builder.build()
    assert verify(history).sentence() == "bank.edn violates non-negative-balances"
    assert verify(history, consistency=["constant-total"]).exit_code == 0
    assert verify(history, consistency=["strict-serializable"]).exit_code == 0


@pytest.mark.slow
def test_several_violated_levels_are_not_joined_after_is_not() -> None:
    builder = Builder(name="stale")
    builder.respond(builder.invoke(0, "write", 1))
    builder.respond(builder.invoke(0, "read"), None)
    history = builder.build()
    assert verify(history).sentence() == "stale is not linearizable"
    both = verify(history, consistency=["linearizable", "read-your-writes"])
    assert both.sentence() == "stale violates linearizable and read-your-writes"


def build_with_stamps(*stamps: tuple[int, int]) -> History:
    """Build a writer of y, and a concurrent reader of the initial x and the new y."""
    builder = Builder()
    first = builder.invoke(0, "txn", micro=[("w", "y", 1)])
    second = builder.invoke(1, "txn", micro=[("r", "x", None), ("r", "y", 1)])
    builder.respond(first, stamps=stamps[0])
    builder.respond(second, stamps=stamps[1])
    return builder.build()


def test_timestamps_need_to_satisfy_only_one_interpretation() -> None:
    """A locking database reads at its commit timestamp, not at its start timestamp."""
    result = verify(build_with_stamps((1, 5), (2, 6)))
    assert (result.verdict, result.weakest_violated) == (Verdict.HOLDS, ())
    wrong = verify(build_with_stamps((3, 8), (1, 2)))  # it read what was committed later
    assert wrong.verdict is Verdict.VIOLATED
    assert "timestamped" in wrong.sentence()
