"""Simulation of a primary with a lagging replica, which yields a history and each read's true staleness."""

from __future__ import annotations

from bisect import bisect_right
from dataclasses import dataclass
from random import Random

from dscheck.histories.building import Builder
from dscheck.histories.history import History


@dataclass(frozen=True)
class Simulation:
    """A history, and the true lag of each read in row order."""

    history: History
    versions: list[int]
    time: list[int]


def simulate_replica(
    *,
    operations: int,
    clients: int,
    lag: int,
    seed: int,
    writes: float = 0.2,
    latency: int = 40,
    step: int = 25,
    lists: bool = False,
) -> Simulation:
    """Simulate one key. Each read sees the primary's state of up to `lag` nanoseconds ago.

    Requests and responses each take up to `latency`. A client pauses for up to `clients * step`.
    """
    random = Random(seed)
    builder = Builder(hints={} if lists else {"initial": None})
    free_at = [random.randrange(clients * step) for _ in range(clients)]
    planned = []
    for number in range(1, operations + 1):
        client = min(range(clients), key=free_at.__getitem__)
        start = free_at[client]
        effect = start + random.randrange(1, latency)
        end = effect + random.randrange(1, latency)
        free_at[client] = end + 1 + random.randrange(clients * step)
        planned.append((client, random.random() < writes, number, start, effect, end))
    applied = sorted((effect, number) for _, write, number, _, effect, _ in planned if write)
    moments = [effect for effect, _ in applied]
    versions, time = [], []
    name = "append" if lists else "write"

    def get_value(count: int) -> object:
        if lists:
            return tuple(number for _, number in applied[:count])
        return applied[count - 1][1] if count else None

    for client, write, number, start, effect, end in sorted(planned, key=lambda plan: plan[3]):
        operation = builder.invoke(
            client, name if write else "read", number if write else None, key="x", at=start
        )
        if write:
            builder.respond(operation, at=end)
            continue
        now, seen = bisect_right(moments, effect), bisect_right(moments, effect - random.randrange(lag + 1))
        builder.respond(operation, get_value(seen), at=end)
        versions.append(now - seen)
        time.append(effect - moments[seen] if now > seen else 0)
    return Simulation(builder.build(), versions, time)
