"""Draws the plan of a seed: its calls and faults."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from random import Random
from typing import Final

from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Plan, Step, Trigger, get_fault_kind
from dscheck.simulation.settings import CRASHES, FAULTS, NODE_FAULTS, Settings, count_needed_nodes


def draw_plan(settings: Settings, seed: int) -> Plan:
    """Draw calls and faults. Each seed has its own mix of them, as in swarm testing."""
    calls = _draw_calls(settings, Random(f"{seed} calls"))
    has_time_for_rounds = calls[0].time + SECOND // 2 < settings.duration
    if settings.faults and seed % 3 and has_time_for_rounds:
        return Plan(seed, tuple(calls), rounds="slow" if seed % 3 == 1 else "fast")
    faults = _draw_scattered_faults(settings, calls, Random(f"{seed} faults")) if settings.faults else ()
    steps: list[Step] = [*faults, *calls]
    return Plan(seed, tuple(sorted(steps, key=lambda step: step.time)))


def _draw_calls(settings: Settings, rng: Random) -> list[CallStep]:
    """Draw bursts of calls. Handlers take almost no time, so evenly spread calls would never overlap."""
    names, max_burst = settings.node_names, rng.choice((1, 2, 4, 8))
    calls: list[tuple[int, str]] = []
    while len(calls) < settings.calls:
        start = rng.randrange(settings.duration)
        spread = rng.choice((0, 0, MILLISECOND, 20 * MILLISECOND))
        nodes = [rng.choice(names)] if rng.random() < 0.4 else names
        for _ in range(min(rng.randint(1, max_burst), settings.calls - len(calls))):
            calls.append((min(start + rng.randint(0, spread), settings.duration - 1), rng.choice(nodes)))
    return [CallStep(time, node, number) for number, (time, node) in enumerate(sorted(calls))]


_FAULT_SECONDS: Final = ((0.001, 0.1), (0.01, 8.0), (0.3, 3.0), (2.0, 8.0))
"""The ranges of fault durations, of which a run uses one: from instant restarts to several elections."""


def _draw_scattered_faults(settings: Settings, calls: Sequence[CallStep], rng: Random) -> Iterator[FaultStep]:
    """Draw faults that are independent of each other."""
    mix = rng.sample(settings.faults, rng.randint(1, len(settings.faults)))
    shortest, longest = rng.choice(_FAULT_SECONDS)
    trigger_share = rng.choice((0.0, 0.5, 0.9))
    most = 1 + int(settings.duration / SECOND / (1 + shortest))
    for index in range(max(len(mix), rng.randint(1, most))):
        fault = _draw_variant(mix[index % len(mix)], settings.nodes, rng)
        duration = int(draw_log_uniform(shortest, longest, rng) * SECOND)
        if get_fault_kind(fault) not in CRASHES:  # others need time to meet a message
            duration += 100 * MILLISECOND
        call = rng.choice(calls)
        nodes = draw_targets(fault, call.node, settings.node_names, rng)
        step = FaultStep(
            rng.randrange(settings.duration), fault, duration, nodes, "time", draw_amount(fault, rng)
        )
        if step.kind == "clock" and rng.random() < 0.3 and (ages := _list_recent_ages(calls, call)):
            # Two calls see the same time, which a random offset almost never achieves.
            step = replace(step, time=call.time, amount=-rng.choice(ages))
        elif rng.random() < trigger_share:
            triggers: list[Trigger] = ["reply", "message"]
            if step.kind in (*CRASHES, "pause"):
                triggers.append("write")
            # With the time and node of a call, it finds the same message when other steps are removed.
            step = draw_trigger(replace(step, time=call.time), triggers, rng)
        yield replace(step, duration=min(duration, settings.duration - step.time))


def _list_recent_ages(calls: Sequence[CallStep], call: CallStep) -> list[int]:
    """Return how long before a call the last few calls to its node were."""
    recent = calls[max(0, call.number - 50) : call.number]
    ages = (call.time - one.time for one in recent if one.node == call.node)
    return [age for age in ages if 0 < age < 5 * SECOND]


def draw_trigger(step: FaultStep, triggers: Sequence[Trigger], rng: Random) -> FaultStep:
    """Make a step wait. A handler may send or write several times, so it does not always take the first."""
    trigger = rng.choice(triggers)
    count = rng.choice((1, rng.randint(1, 6))) if trigger in ("message", "write") else 1
    return replace(step, trigger=trigger, trigger_count=count)


def _draw_variant(fault: str, size: int, rng: Random) -> str:
    variants = [name for name in FAULTS if name.startswith(f"{fault}:") and count_needed_nodes(name) <= size]
    return rng.choice(variants) if variants and size > 1 and rng.random() < 0.5 else fault


def draw_targets(fault: str, first: str, names: Sequence[str], rng: Random) -> tuple[str, ...]:
    nodes = (first, *rng.sample([name for name in names if name != first], len(names) - 1))
    if fault == "partition":
        return nodes[: rng.randint(1, len(names) // 2)]
    if fault in NODE_FAULTS:
        return nodes[: rng.choice((1, rng.randint(1, len(names))))]
    return nodes


def draw_amount(fault: str, rng: Random, min_offset_ms: int = 10) -> int:
    if get_fault_kind(fault) == "clock":
        return rng.choice((-1, 1)) * round(draw_log_uniform(min_offset_ms, 30_000, rng)) * MILLISECOND
    return rng.choice((10, 30, 60, 90)) if fault in ("drop", "delay", "duplicate") else 0


def draw_log_uniform(least: float, most: float, rng: Random) -> float:
    return float(least * (most / least) ** rng.random())
