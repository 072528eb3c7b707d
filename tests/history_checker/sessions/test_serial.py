"""Serial single-copy histories satisfy every level, and an injected stale read is found."""

from __future__ import annotations

from random import Random

import pytest

from dscheck import Verdict
from dscheck.consistency.definitions.session_levels import LEVELS
from dscheck.consistency.sessions.registers.check import check
from dscheck.histories.building import Builder, Micro
from dscheck.histories.history import History

UNTIMED_LEVELS = [name for name in LEVELS[:11] if name not in ("bounded-staleness", "eventual")]


def generate_serial_history(seed: int, *, lists: bool, stale: bool = False) -> History:
    """Generate transactions of three clients on three keys.

    With `stale`, the last reads the initial value.
    """
    random, builder = Random(seed), Builder(hints={} if lists else {"initial": None})
    state: dict[str, tuple[int, ...]] = dict.fromkeys("xyz", ())
    number, writer = 0, ("append" if lists else "w")

    def value(versions: tuple[int, ...]) -> object:
        return versions if lists else versions[-1] if versions else None

    def record(process: int, micro: list[Micro]) -> None:
        builder.respond(builder.invoke(process, "txn", micro=micro), micro=micro)

    for _ in range(60):
        micro: list[Micro] = []
        for _ in range(random.randint(1, 4)):
            key = random.choice("xyz")
            if random.random() < 0.5:
                micro.append(("r", key, value(state[key])))
            else:
                number += 1
                state[key] = (*state[key], number)
                micro.append((writer, key, number))
        record(random.randrange(3), micro)
    if stale:
        record(0, [(writer, "x", number + 1)])
        record(0, [("r", "x", value(()))])
    return builder.build()


@pytest.mark.sampled(9)
@pytest.mark.parametrize("lists", [False, True], ids=["registers", "lists"])
@pytest.mark.parametrize("seed", range(8))
def test_serial_history_satisfies_every_level(seed: int, lists: bool) -> None:
    for result in check(
        generate_serial_history(seed, lists=lists), [*UNTIMED_LEVELS, "bounded-staleness:k=1"]
    ):
        assert result.verdict is Verdict.HOLDS, result


@pytest.mark.sampled(9)
@pytest.mark.parametrize("lists", [False, True], ids=["registers", "lists"])
@pytest.mark.parametrize("seed", range(8))
def test_a_read_that_misses_its_sessions_own_write_is_found(seed: int, lists: bool) -> None:
    levels = [
        "causal-memory",
        "causal-convergence",
        "pram",
        "read-your-writes",
        "cosmos-session",
        "cosmos-strong",
    ]
    for result in check(generate_serial_history(seed, lists=lists, stale=True), levels):
        assert result.verdict is Verdict.VIOLATED, result
        assert result.anomalies[0].witness.edges or len(result.anomalies[0].witness.operations) >= 2
