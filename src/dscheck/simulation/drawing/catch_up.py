"""Draws crashes of a node that is catching up, when its files may claim more than they have.

That needs several crashes in a fixed order, which independent rules hardly ever give. In one *episode*:

    1. the lagging node is down, and misses writes;
    2. mostly, a minority goes down too, so that no majority is left without the lagging node;
    3. the lagging node restarts, and crashes again after one of its first renames, writes or messages;
    4. a node from which it may have copied goes down and the minority returns, so that its state may prevail.

Before the first episode, all nodes crash at once: what the setup has created last is not yet in any snapshot,
and no later entry of a log confirms it. The numbers are heuristics.
"""

from collections.abc import Iterator
from random import Random
from typing import Final

from dscheck.harness.nemesis import MAX_TRIGGER_WAIT
from dscheck.harness.plan import MILLISECOND, SECOND, FaultStep, Trigger
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.settings import CRASHES, Settings

_QUICK_RESTART: Final = 20 * MILLISECOND
_MAX_COUNTS: Final[dict[Trigger, int]] = {"rename": 3, "write": 12, "message": 12}


def list_usable_crashes(settings: Settings) -> list[str]:
    """Return the faults for episodes, which need three nodes that are all alike, and their own durations."""
    if settings.nodes < 3 or settings.roles or settings.fault_duration:
        return []
    return [fault for fault in settings.faults if fault in CRASHES]


def draw_episodes(settings: Settings, end: int, rng: Random) -> Iterator[FaultStep]:
    """Yield the crash of all nodes, and the steps of as many episodes as are over before `end`."""
    pause = int(draw_log_uniform(1, 3, rng) * SECOND)  # the time for an election and a few calls
    first, fault = min(pause // 4, end // 2), rng.choice(list_usable_crashes(settings))
    yield FaultStep(first, fault, min(_QUICK_RESTART, end // 4), settings.node_names)
    start = first + pause
    while True:
        steps = list(_draw_episode(settings, start, pause, rng))
        last_restart = max(step.time + step.duration for step in steps)
        if last_restart >= end:
            return
        yield from steps
        start = last_restart + pause // 2


def _draw_episode(settings: Settings, start: int, pause: int, rng: Random) -> Iterator[FaultStep]:
    fault = rng.choice(list_usable_crashes(settings))
    lagging, source, *others = rng.sample(settings.node_names, settings.nodes)
    restart = start + pause + MAX_TRIGGER_WAIT
    handover = restart + MAX_TRIGGER_WAIT + 2 * MILLISECOND  # the second crash has happened by then
    yield FaultStep(start, fault, restart - start, (lagging,))
    if rng.random() < 0.75:
        absent = tuple(others[: (settings.nodes - 1) // 2])
        yield FaultStep(start + pause, fault, handover + MILLISECOND - start - pause, absent)
    [trigger] = rng.choices(list(_MAX_COUNTS), weights=(2, 1, 1))
    count = rng.randint(1, _MAX_COUNTS[trigger])
    yield FaultStep(
        restart + MILLISECOND, fault, handover - restart, (lagging,), trigger, trigger_count=count
    )
    yield FaultStep(handover, fault, MAX_TRIGGER_WAIT + pause, (source,))
