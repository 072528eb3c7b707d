"""Runs of a correct object whose clients overlap and time out, in dscheck's format.

Each call gets an interval and a moment at which it takes effect. The object then runs the calls in the order
of those moments, which is therefore a linearization. A typical call takes 1,000 units of time.
"""

from __future__ import annotations

import json
from bisect import bisect_left
from collections.abc import Callable
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from random import Random
from typing import Any, Final, NamedTuple

from benchmarks.verify.general.objects import Caller, Request, SharedObject


def draw_exponential(rng: Random, client: int) -> int:
    return 100 + int(rng.expovariate(1 / 1000))


def draw_heavy_tail(rng: Random, client: int) -> int:
    """One call in a hundred takes over 30 times the median."""
    return 100 + int(rng.lognormvariate(6, 1.6))


def draw_by_distance(rng: Random, client: int) -> int:
    """Every third client is far from the server."""
    return rng.randint(15_000, 25_000) if client % 3 == 2 else rng.randint(500, 1500)


def place_anywhere(rng: Random, start: int, end: int) -> float:
    return rng.uniform(start, end)


def place_near_start(rng: Random, start: int, end: int) -> float:
    return start + (end - start) * rng.betavariate(1, 8)


def place_near_end(rng: Random, start: int, end: int) -> float:
    return start + (end - start) * rng.betavariate(8, 1)


def place_near_either(rng: Random, start: int, end: int) -> float:
    """The delay is in the request, or else in the reply."""
    return start + (end - start) * rng.betavariate(0.3, 0.3)


@dataclass(frozen=True)
class Timing:
    draw_latency: Callable[[Random, int], int] = draw_exponential
    place_effect: Callable[[Random, int, int], float] = place_anywhere
    idle: int = 200
    """The longest time between two calls of a client."""
    late_share: float = 0
    """Half of the calls that time out take effect. This share of those do so after the client gave up."""
    has_faults: bool = False
    """Whether the last 50 of every 500 calls meet a fault. They pause or time out, and no others do."""


@dataclass(frozen=True)
class Workload:
    clients: int
    calls: int
    timeout_share: float
    timing: Timing = Timing()
    keys: int = 1
    seed: int = 1


class Mistake(StrEnum):
    IMPOSSIBLE = "impossible"
    STALE = "stale"
    OFF_BY_ONE = "off-by-one"


class Plant(NamedTuple):
    mistake: Mistake
    position: float
    """The share of the run's calls that come before the first one that may be changed."""


@dataclass
class Call:
    process: int
    client: int
    key: int
    start: int
    end: int | None
    """None after a timeout."""
    effect: float | None
    """None if it has no effect."""
    request: Request = Request("")  # noqa: RUF009 (immutable)
    result: Any = None


class _Timeline:
    """All states of one key."""

    def __init__(self, initial: Any) -> None:
        self.times: list[float] = []
        self.states: list[Any] = [initial]

    def list_states_before(self, time: float, count: int) -> list[Any]:
        """Return the last `count` states, the newest first."""
        end = bisect_left(self.times, time) + 1
        return self.states[max(0, end - count) : end][::-1]


def schedule(rng: Random, workload: Workload) -> list[Call]:
    """Return the calls with their times, but without requests."""
    timing = workload.timing
    free = {client: rng.randint(0, 1000) for client in range(workload.clients)}
    processes, calls = list(range(workload.clients)), []
    for index in range(workload.calls):
        client = min(free, key=free.__getitem__)
        start = free[client]
        end = start + timing.draw_latency(rng, client)
        idle = rng.randint(1, timing.idle)
        meets_fault = timing.has_faults and index % 500 >= 450
        timeout_share = workload.timeout_share
        if timing.has_faults:
            timeout_share = 10 * timeout_share if meets_fault else 0
        times_out = rng.random() < timeout_share
        if meets_fault and not times_out:
            end += rng.randint(10_000, 20_000)
        effect: float | None
        if times_out and rng.random() >= 0.5:
            effect = None
        elif times_out and timing.late_share and rng.random() < timing.late_share:
            effect = end + rng.expovariate(1 / 30_000)
        else:
            effect = timing.place_effect(rng, start, end)
        key = rng.randrange(workload.keys) if workload.keys > 1 else 0
        calls.append(Call(processes[client], client, key, start, None if times_out else end, effect))
        free[client] = end + idle
        if times_out:
            processes[client] += workload.clients
    return calls


def _execute(rng: Random, shared: SharedObject, workload: Workload, calls: list[Call]) -> list[_Timeline]:
    """Give each call its request and its result, and return the timeline of each key."""
    timelines = [_Timeline(shared.initial) for _ in range(workload.keys)]
    for serial, call in enumerate(sorted(calls, key=lambda call: call.effect or call.start)):
        timeline = timelines[call.key]
        [seen] = timeline.list_states_before(call.start, 1)
        call.request = shared.draw(rng, Caller(call.client, serial, seen))
        call.result, after = shared.apply(timeline.states[-1], call.request)
        if call.effect is not None:
            timeline.times.append(call.effect)
            timeline.states.append(after)
    return timelines


_NEVER_REACHED: Final = 10**9


def _add_to(result: Any, amount: int) -> Any:
    """Change a number, or the last number of a tuple. Return any other result as it is."""
    if type(result) is int:
        return result + amount
    if isinstance(result, tuple) and result:
        return (*result[:-1], result[-1] + amount)
    return result


def _falsify(call: Call, mistake: Mistake, shared: SharedObject, timeline: _Timeline) -> Any:
    """Return a wrong result, or the right one if the call cannot make this mistake."""
    if mistake is Mistake.IMPOSSIBLE:
        return _add_to(call.result, _NEVER_REACHED)
    if mistake is Mistake.OFF_BY_ONE:
        return True if call.result is False else _add_to(call.result, 1)
    # A result from one of the last few states would often be right in another order of the calls.
    results = [shared.apply(state, call.request)[0] for state in timeline.list_states_before(call.start, 40)]
    return next((result for result in results if result not in (call.result, *results[:10])), call.result)


def _plant(plant: Plant, shared: SharedObject, calls: list[Call], timelines: list[_Timeline]) -> None:
    for call in calls[int(plant.position * len(calls)) :]:
        wrong = _falsify(call, plant.mistake, shared, timelines[call.key])
        if call.end is not None and wrong != call.result:
            call.result = wrong
            return
    raise ValueError(f"{type(shared).__name__}: no call after {plant.position:.0%} can be {plant.mistake}")


def _format(call: Call, workload: Workload) -> str:
    line: dict[str, Any] = {"process": call.process, "call": call.start}
    line |= {"type": "info"} if call.end is None else {"return": call.end}
    line |= {"f": call.request.function, "argument": call.request.argument}
    if workload.keys > 1:
        line["key"] = f"k{call.key}"
    if call.end is not None:
        line["result"] = call.result
    return json.dumps(line) + "\n"


def write_run(file: Path, shared: SharedObject, workload: Workload, plant: Plant | None = None) -> None:
    """Write a line for each call. `plant` changes one result, and nothing else."""
    rng = Random(workload.seed)
    calls = schedule(rng, workload)
    timelines = _execute(rng, shared, workload, calls)
    if plant:
        _plant(plant, shared, calls, timelines)
    file.write_text("".join(_format(call, workload) for call in calls), encoding="utf-8")
