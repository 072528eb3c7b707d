"""Long histories, which are solved in windows and have trees as vector clocks, match the oracle.

A small history is spread among transactions on another key, which change no verdict. The borders of the
windows then fall between its events.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from random import Random

import pytest

from dscheck.common.limits import Limits
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.isolation_levels import canonicalize, find_violated_levels
from dscheck.consistency.isolation import mixed_objects, search_budget
from dscheck.consistency.isolation.check import check, find_serial_order
from dscheck.histories.building import Builder
from dscheck.histories.history import INFO, OK, History
from history_checker.brute.isolation import NAMES, find_satisfied_levels
from history_checker.isolation.generators import generate_history, generate_two_value_history, interleave
from history_checker.isolation.textbook import Micro, one_by_one
from support.sampling import scale_count


@pytest.fixture(autouse=True)
def without_the_serial_order_shortcut(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mixed_objects, "try_quick_serial_order", lambda *_: None)


def spread(rng: Random, history: History) -> History:
    """Add at least 400 transactions, each in a session of its own."""
    builder, running = Builder(hints=dict(history.hints)), {}
    processes = iter(range(100, 10_000))

    def pad(count: int) -> None:
        for _ in range(count):
            micro = [("r", "other", history.metadata.initial)]
            builder.respond(builder.invoke(next(processes), "txn", micro=micro))

    rows = range(len(history))
    events = [(history.invoked[row], row) for row in rows]
    events += [(history.returned[row], row) for row in rows if history.outcome[row] != INFO]
    pad(rng.randint(135, 145))
    for _, row in sorted(events):
        operation = history.operation(row)
        if row not in running:
            running[row] = builder.invoke(operation.process, "txn", micro=operation.micro)
            if history.outcome[row] == INFO:
                builder.respond(running[row], outcome=INFO)
        else:
            builder.respond(running[row], outcome=int(history.outcome[row]))
        pad(rng.choice([0, 0, 0, 2, 50, 200]))
    pad(265)
    return builder.build()


def generate_appends(rng: Random) -> History:
    """Generate transactions that append to two lists, and read from recent snapshots."""
    states: list[dict[str, tuple[int, ...]]] = [{"x": (), "y": ()}]
    micros: list[list[Micro]] = []
    for element in range(5):
        read, written = rng.choice("xy"), rng.sample("xy", rng.randint(1, 2))
        micros.append(
            [("r", read, rng.choice(states[-2:])[read]), *(("append", key, element) for key in written)]
        )
        states.append(states[-1] | {key: (*states[-1][key], element) for key in written})
    return interleave(rng, rng.choices(range(5), k=5), micros, rng.choices([OK, OK, OK, INFO], k=5))


@pytest.mark.slow
@pytest.mark.parametrize(
    "generate",
    [
        generate_history,
        partial(generate_history, duplicates=True),
        generate_two_value_history,
        generate_appends,
    ],
    ids=["unique", "some-repeated", "two-values", "lists"],
)
def test_spread_histories_match_the_oracle(generate: Callable[[Random], History]) -> None:
    for seed in range(scale_count(60)):
        rng = Random(seed)
        small = generate(rng)
        expected = set(map(canonicalize, find_satisfied_levels(small)))
        history = spread(rng, small)
        for name in map(canonicalize, NAMES):
            [result] = check(history, [name])
            assert result.verdict is (Verdict.HOLDS if name in expected else Verdict.VIOLATED), (seed, name)
            for anomaly in result.anomalies:
                assert not find_violated_levels(anomaly.name, anomaly.everyday) & expected, (seed, name)
                assert len(anomaly.witness.operations) <= len(small), (seed, name)


def run_serial_store(count: int, values: int, ending: tuple[Micro, ...] = ()) -> History:
    """Run rounds of five concurrent transactions. One in ten times out, and its process is renamed."""
    rng, builder, processes = Random(count), Builder(), list(range(5))
    store: dict[str, int] = {}
    for _ in range(count // 5):
        calls = []
        for client in range(5):
            read, written, value = rng.choice("xyz"), rng.choice("xyz"), rng.randrange(values)
            outcome = INFO if rng.random() < 0.1 else OK
            calls.append((processes[client], [("r", read, store.get(read)), ("w", written, value)], outcome))
            if outcome == OK or rng.random() < 0.5:
                store[written] = value
            if outcome == INFO:
                processes[client] += 5
        rng.shuffle(calls)
        running = [(builder.invoke(process, "txn", micro=micro), end) for process, micro, end in calls]
        for operation, outcome in running:
            builder.respond(operation, outcome=outcome)
    for micro in ending:
        builder.respond(builder.invoke(processes[0], "txn", micro=[micro]))
    return builder.build()


@pytest.mark.parametrize("values", [5, 10**9])
def test_the_order_of_a_run_with_timeouts_gives_its_results(values: int) -> None:
    history = run_serial_store(600, values)
    order = find_serial_order(history, "strict-serializable", Limits())
    assert order is not None
    assert all(order.count(row) == 1 for row in range(len(history)) if history.outcome[row] == OK)
    store, now = {}, 0
    for row in order:
        (_, read, result), (_, written, value) = history.operation(row).micro
        now = max(now, history.invoked[row])
        if history.outcome[row] == OK:
            assert (store.get(read), now < history.returned[row]) == (result, True)
        store[written] = value


@pytest.mark.slow
@pytest.mark.parametrize("level", ["strict-serializable", "strong-snapshot-isolation", "prefix"])
@pytest.mark.parametrize("values", [5, 10**9])
def test_a_stale_read_after_many_timeouts_has_a_minimal_witness(level: str, values: int) -> None:
    history = run_serial_store(2000, values, (("w", "x", -1), ("w", "x", -2), ("r", "x", -1)))
    [result] = check(history, [level])
    assert [sorted(anomaly.witness.operations) for anomaly in result.anomalies] == [[2000, 2001, 2002]]


@pytest.mark.parametrize(("read", "verdict"), [(298, Verdict.VIOLATED), (299, Verdict.HOLDS)])
def test_causality_passes_through_hundreds_of_sessions(read: int, verdict: Verdict) -> None:
    steps = [(index, f"y={index - 1 or ''} y{index} x{index}") for index in range(1, 300)]
    [result] = check(one_by_one(*steps, (0, "y=299"), (0, f"x={read}")), ["causal"])
    assert result.verdict is verdict


def test_unrequested_weak_levels_are_rationed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search_budget, "UNREQUESTED_SECONDS", 0)
    history = one_by_one((0, "x1"), (1, "x1"), (2, "x2"), (3, "x=1"))
    strict, causal = check(history, ["strict-serializable", "causal"], are_requested=False)
    assert (strict.verdict, causal.verdict) == (Verdict.VIOLATED, Verdict.UNDECIDED)
