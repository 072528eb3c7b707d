"""Metamorphic tests: verdicts and anomaly names do not depend on names, timestamps or unrecorded orders."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from random import Random
from typing import Any

import pytest

from dscheck import verify
from dscheck.consistency.definitions.session_levels import DEFAULT_LEVELS
from dscheck.histories.building import Builder
from dscheck.histories.history import NEVER, OUTCOMES, History
from dscheck.specifications.catalogue import by_name
from history_checker.isolation.edge_cases import KINDS, generate_edge_case_history
from history_checker.linearizability.simulated import (
    CLIENTS,
    inject_error,
    record_concurrently,
    run_sequentially,
)
from support.sampling import scale_count

pytestmark = pytest.mark.slow

Rename = Callable[[Any], Any]


def make_renaming(rng: Random, values: set[Any], *, is_monotone: bool = False) -> Rename:
    """Return a random injective renaming of these numbers, which is monotone if requested."""
    others = rng.sample(range(2000), len(values))
    numbers = dict(zip(sorted(values), sorted(others) if is_monotone else others, strict=True))

    def rename(value: Any) -> Any:
        match value:
            case tuple() | frozenset():
                return type(value)(map(rename, value))
            case bool():
                return value
        return numbers.get(value, value)

    return rename


def transform(history: History, rng: Random, values: Rename, keys: Rename) -> History:
    """Return an equivalent history with other names and timestamps, and with commuting events shuffled."""
    processes = make_renaming(rng, set(map(int, history.process)))
    builder = Builder(hints={name: values(scanned) for name, scanned in history.hints.items()})
    numbers: dict[int, int] = {}
    now = 0
    for row, is_return in shuffle_events(history, rng):
        now += rng.randint(1, 1000)
        operation = history.operation(row)
        if is_return:
            builder.respond(
                numbers[row], values(operation.result), outcome=OUTCOMES.index(operation.outcome), at=now
            )
            continue
        micro = [
            (kind, key, {keys(scanned): values(held) for scanned, held in value.items()})
            if kind == "scan"
            else (kind, keys(key), values(value))
            for kind, key, value in operation.micro
        ]
        process, argument = processes(operation.process), values(operation.argument)
        key = None if operation.key is None else keys(operation.key)
        numbers[row] = builder.invoke(process, operation.function, argument, key=key, at=now, micro=micro)
    return builder.build()


def shuffle_events(history: History, rng: Random) -> Iterator[tuple[int, bool]]:
    """Yield the events, shuffling each run of invocations or of completions by different processes."""
    events = [(int(position), False, row) for row, position in enumerate(history.invoked)]
    events += [
        (int(position), True, row) for row, position in enumerate(history.returned) if position != NEVER
    ]
    block: list[tuple[int, bool]] = []
    for _, is_return, row in sorted(events):
        is_same = block and block[-1][1] == is_return
        if not is_same or any(history.process[row] == history.process[other] for other, _ in block):
            yield from rng.sample(block, len(block))
            block = []
        block.append((row, is_return))
    yield from rng.sample(block, len(block))


def summarise(history: History, **options: Any) -> dict[str, tuple[str, frozenset[str]]]:
    """Return the verdict and the anomaly names of each level."""
    results = verify(history, **options).level_results
    return {
        result.level: (str(result.verdict), frozenset(anomaly.name for anomaly in result.anomalies))
        for result in results
    }


@pytest.mark.parametrize("kind", KINDS)
def test_isolation_verdicts_are_invariant(kind: str) -> None:
    for seed in range(scale_count(50)):
        rng = Random(seed)
        history = generate_edge_case_history(rng, kind)
        values, keys = make_renaming(rng, {*range(20), 99}), dict(zip("xy", "yx", strict=True)).get
        transformed = transform(history, rng, values, keys)
        rows = [history.operation(row) for row in range(len(history))]
        assert summarise(transformed) == summarise(history), (seed, history.hints, rows)


@pytest.mark.parametrize("name", CLIENTS)
def test_linearizability_verdicts_are_invariant(name: str) -> None:
    for seed in range(scale_count(40)):
        rng = Random(seed)
        operations = run_sequentially(by_name(name), CLIENTS[name], 8, rng)
        history = record_concurrently(inject_error(operations, rng), 3, rng, info=0.1)
        values = make_renaming(
            rng, set() if name == "counter" else set(range(1010)), is_monotone=name == "priority-queue"
        )
        transformed = transform(history, rng, values, lambda key: key)
        assert summarise(transformed, model=name) == summarise(history, model=name), seed


def test_session_verdicts_are_invariant() -> None:
    bounded = [f"bounded-staleness:k={bound}" for bound in (1, 2)]
    for seed in range(scale_count(50)):
        rng = Random(seed)
        builder = Builder()
        wrote: dict[str, list[Any]] = {"x": [None], "y": [None]}
        for number in range(rng.randint(3, 7)):
            key, process = rng.choice("xy"), rng.randrange(3)
            is_read = rng.random() < 0.6
            row = builder.invoke(
                process, "read" if is_read else "write", None if is_read else number, key=key
            )
            wrote[key] += [] if is_read else [number]
            builder.respond(row, rng.choice(wrote[key][-3:]) if is_read else None)
        history = builder.build()
        transformed = transform(
            history, rng, make_renaming(rng, set(range(7))), {"x": "y", "y": "x"}.__getitem__
        )
        options = {"consistency": [*DEFAULT_LEVELS, *bounded], "model": "register"}
        assert summarise(transformed, **options) == summarise(history, **options), seed


def test_bank_verdicts_are_invariant() -> None:
    """Accounts are renamed, but amounts are not."""
    for seed in range(scale_count(40)):
        rng = Random(seed)
        builder = Builder()
        balances = {1: 10, 2: 10, 3: 10}
        for step in range(rng.randint(3, 6)):
            process, (source, target) = rng.randrange(3), rng.sample(sorted(balances), 2)
            if step == 0 or (step > 1 and rng.random() < 0.5):
                moved = {"from": source, "to": target, "amount": rng.randint(1, 12)}
                balances[source] -= moved["amount"]
                balances[target] += moved["amount"]
                builder.respond(builder.invoke(process, "transfer", moved))
            else:
                wrong = {source: balances[source] + (rng.random() < 0.2)}
                builder.respond(builder.invoke(process, "read"), balances | wrong)
        history = builder.build()
        accounts = make_renaming(rng, set(balances))

        def rename(value: Any, accounts: Rename = accounts) -> Any:
            if not isinstance(value, dict):
                return value
            return {
                accounts(field): accounts(v) if field in ("from", "to") else v for field, v in value.items()
            }

        assert summarise(transform(history, rng, rename, rename)) == summarise(history), seed
