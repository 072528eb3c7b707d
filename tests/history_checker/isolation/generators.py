"""Random and exhaustive generators of small histories of register transactions."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import product
from random import Random

from dscheck.histories.building import Builder
from dscheck.histories.history import FAIL, INFO, OK, History

Micro = tuple[str, object, object]


def generate_history(
    rng: Random,
    *,
    sessions: int = 3,
    transactions: int = 5,
    keys: int = 2,
    operations: int = 3,
    outcomes: bool = True,
    duplicates: bool = False,
) -> History:
    """Generate writes of distinct values and reads of any of them, in arbitrarily overlapping sessions."""
    names = "xyz"[: rng.randint(1, keys)]
    count = rng.randint(2, transactions)
    owners = [rng.randrange(rng.randint(1, sessions)) for _ in range(count)]
    shapes = [
        [(rng.choice("rw"), rng.choice(names)) for _ in range(rng.randint(1, operations))] for _ in owners
    ]
    written: dict[str, list[int]] = {name: [] for name in names}
    micros: list[list[Micro]] = []
    for shape in shapes:
        micros.append([])
        for kind, key in shape:
            repeat = duplicates and written[key] and rng.random() < 0.3
            value = rng.choice(written[key]) if repeat else len(written[key]) + 1
            if kind == "w":
                written[key].append(value)
            micros[-1].append((kind, key, value if kind == "w" else None))
    for index, micro in enumerate(micros):
        own: dict[object, object] = {}
        for position, (kind, key, value) in enumerate(micro):
            if kind == "w":
                own[key] = value
            elif key in own and rng.random() < 0.95:
                micro[position] = (kind, key, own[key])
            else:
                recent = [
                    other_value
                    for other in micros[max(0, index - 2) : index + 1]
                    for other_kind, other_key, other_value in other
                    if other_kind == "w" and other_key == key
                ]
                pool = recent if recent and rng.random() < 0.6 else [None, *written[str(key)]]
                micro[position] = (kind, key, rng.choice(pool))
                if rng.random() < 0.02:
                    micro[position] = (kind, key, 99)
    completions = [rng.choices([OK, INFO, FAIL], [10, 1, 1])[0] if outcomes else OK for _ in owners]
    return interleave(rng, owners, micros, completions)


def generate_two_value_history(
    rng: Random, *, sessions: int = 4, transactions: int = 5, keys: int = 2
) -> History:
    """Generate writes of 1 and 2, and mostly correct reads of recent states, so that many levels hold."""
    names, max_lag = "xyz"[: rng.randint(1, keys)], rng.randint(1, 3)
    error_rate, initial = rng.choice([0.0, 0.0, 0.1, 0.3]), rng.choice([None, 1])
    states: list[dict[str, int | None]] = [dict.fromkeys(names, initial)]
    micros: list[list[Micro]] = []
    for _ in range(rng.randint(2, transactions)):
        snapshot, own = rng.choice(states[-max_lag:]), dict[str, int | None]()
        micros.append([])
        for _ in range(rng.randint(1, 3)):
            key = rng.choice(names)
            if rng.random() < 0.5:
                own[key] = rng.randint(1, 2)
                micros[-1].append(("w", key, own[key]))
            else:
                value = own.get(key, snapshot[key])
                is_corrupted = key not in own and rng.random() < error_rate
                micros[-1].append(("r", key, rng.randint(1, 2) if is_corrupted else value))
        states.append({**states[-1], **own})
    owners = [rng.randrange(rng.randint(1, sessions)) for _ in micros]
    outcomes = [rng.choices([OK, INFO, FAIL], [12, 2, 1])[0] for _ in owners]
    return interleave(rng, owners, micros, outcomes, initial)


def interleave(
    rng: Random, sessions: list[int], micros: list[list[Micro]], outcomes: list[int], initial: object = None
) -> History:
    """Build a history in which these transactions are invoked and complete in a random order."""
    builder = Builder(hints={} if initial is None else {"initial": initial})
    waiting = {
        owner: [index for index, other in enumerate(sessions) if other == owner] for owner in set(sessions)
    }
    running: dict[int, tuple[int, int]] = {}
    concurrency = rng.random()
    while waiting or running:
        idle = [owner for owner in waiting if owner not in running]
        if idle and (not running or rng.random() < concurrency):
            owner = rng.choice(idle)
            index = waiting[owner].pop(0)
            running[owner] = (builder.invoke(owner, "txn", micro=micros[index]), outcomes[index])
            if not waiting[owner]:
                del waiting[owner]
        else:
            owner = rng.choice(list(running))
            operation, outcome = running.pop(owner)
            builder.respond(operation, outcome=outcome)
    return builder.build()


def all_two_value_histories(transactions: int, operations: int, keys: str) -> Iterator[History]:
    """Like `all_histories`, but write only the values 1 and 2."""
    kinds = [("w", key, value) for key in keys for value in (1, 2)]
    kinds += [("r", key, value) for key in keys for value in (None, 1, 2)]
    for chosen in product(product(kinds, repeat=operations), repeat=transactions):
        yield from iter_arrangements([list[Micro](micro) for micro in chosen])


def all_histories(transactions: int, operations: int) -> Iterator[History]:
    """Yield every history of this size over two keys, in each arrangement."""
    kinds = [(kind, key) for kind in "rw" for key in "xy"]
    for chosen in product(product(kinds, repeat=operations), repeat=transactions):
        flat = [(index, kind, key) for index, shape in enumerate(chosen) for kind, key in shape]
        counts = {"x": 0, "y": 0}
        values: list[list[int | None]] = []
        for _, kind, key in flat:
            counts[key] += kind == "w"
            values.append([counts[key]] if kind == "w" else [])
        for position, (_, kind, key) in enumerate(flat):
            if kind == "r":
                values[position] = [None, *range(1, counts[key] + 1)]
        for picked in product(*values):
            micros: list[list[Micro]] = [[] for _ in chosen]
            for (index, kind, key), value in zip(flat, picked, strict=True):
                micros[index].append((kind, key, value))
            yield from iter_arrangements(micros)


def iter_arrangements(micros: list[list[Micro]]) -> Iterator[History]:
    """Yield three arrangements: one session, all concurrent, and all concurrent except the last."""
    single, concurrent, staggered = Builder(), Builder(), Builder()
    for micro in micros:
        single.respond(single.invoke(0, "txn", micro=micro))
    for operation in [concurrent.invoke(index, "txn", micro=micro) for index, micro in enumerate(micros)]:
        concurrent.respond(operation)
    for operation in [staggered.invoke(index, "txn", micro=micro) for index, micro in enumerate(micros[:-1])]:
        staggered.respond(operation)
    staggered.respond(staggered.invoke(len(micros), "txn", micro=micros[-1]))
    yield from (single.build(), concurrent.build(), staggered.build())
