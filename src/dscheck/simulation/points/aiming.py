"""Draws the aimed runs, which try each of the user's faults at each point.

An aimed run is a series of episodes, each with one aim:

    0 s    the fault begins to wait for its point, and a few calls lead a replica there
    0.4 s  that replica is paused for 90 s
    60 s   more calls arrive, which meet the expired leases
    100 s  the next episode begins

Calls are expensive, and idle time is cheap. So an episode has few calls, and long faults.

The seeds go through all aims in a fixed order, the most promising first. Each further *pass* has a random
order and other durations. So a seed is the same run wherever the search begins. The numbers are heuristics.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import zip_longest
from random import Random
from typing import Final, NamedTuple

from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, FaultStep, Step, get_fault_kind
from dscheck.harness.roles import select_replicas
from dscheck.simulation.events import draw_log_uniform
from dscheck.simulation.plan import draw_calls
from dscheck.simulation.points.survey import Point, Survey
from dscheck.simulation.rules import OpenPlan
from dscheck.simulation.settings import CRASHES, DISK_ERROR, NETWORK_FAULTS, OUTAGES, Settings

_AIMED_POSITIONS: Final = (0, 1, 2, 4, 5, 6, 9)
"""The last digits of the seeds that are aimed. The others have random schedules."""
_EPISODES: Final = 8
_MAX_IDLE_EVENTS: Final = 100_000
"""A run has fewer episodes if its nodes poll so often that it would have more events than this."""
_LONG_FAULT: Final = 90 * SECOND
"""It outlasts the usual leases and visibility timeouts, of 5 to 60 s."""
_SHORT_FAULT: Final = SECOND // 5
_REST: Final = 4 * SECOND
"""The time before each episode, in which nodes can start and reconnect."""
_AMOUNTS: Final = {"drop": 60, "delay": 100, "duplicate": 100, DISK_ERROR: 100, "clock": 30 * SECOND}
_WITHOUT_EFFECT: Final = re.compile(r"`(H?M?GET|SELECT|EXISTS|BEGIN|WATCH|CLIENT|HELLO|PING|INFO)")
"""Requests that usually change nothing, so that a fault before one is like a fault before the next."""
_BEYOND_NETWORK: Final = re.compile(r"^before receiving|^\w+ syncing|sending .* to a client$")
"""A fault of the network affects neither a message that has arrived, nor files, nor clients."""


class Aim(NamedTuple):
    fault: str
    point: Point


def list_aimed_roles(fault: str, roles: Sequence[str]) -> set[str]:
    """Return the roles at whose points a fault is tried; none for one such as `kill:all`."""
    return {role for role in roles if fault.partition(":")[2] in ("", role)}


class Aiming:
    def __init__(self, settings: Settings, survey: Survey) -> None:
        self._settings = settings
        by_fault = [self._list_aims(fault, survey.points) for fault in settings.faults]
        self.aims = [aim for aims in zip_longest(*by_fault) for aim in aims if aim]
        """In the order of the first pass, in which the faults take turns."""
        longest = max(_LONG_FAULT, settings.fault_duration or 0)
        affordable = _MAX_IDLE_EVENTS * SECOND / (longest * (1 + survey.idle_rate))
        if not settings.draws_load:
            affordable = settings.duration / (settings.fault_duration or SECOND)
        self._episodes = max(1, min(_EPISODES, int(affordable)))
        # Even a search of one run must have each fault take effect. Only a random schedule tries all.
        are_outages = all(get_fault_kind(fault) in OUTAGES for fault in settings.faults)
        self._first_episodes = max(len(by_fault), self._episodes // 2) if all(by_fault) and are_outages else 0
        """Those of seed 0, which is short because it is run twice."""

    def _list_aims(self, fault: str, points: Sequence[Point]) -> list[Aim]:
        roles = list_aimed_roles(fault, self._settings.roles)
        usable = [point for point in points if point.role in roles]
        if get_fault_kind(fault) in NETWORK_FAULTS:
            usable = [point for point in usable if not _BEYOND_NETWORK.search(point.name)]
        Random(fault).shuffle(usable)  # neighbouring points tend to show the same bugs
        return sorted((Aim(fault, point) for point in usable), key=_rank)

    def list_tries(self, seed: int) -> range:
        """Return a seed's positions in the endless series of passes; none if its schedule is random."""
        tens, digit = divmod(seed, 10)
        if not self.aims or digit not in _AIMED_POSITIONS:
            return range(0)
        end = self._first_episodes
        end += (tens * len(_AIMED_POSITIONS) + _AIMED_POSITIONS.index(digit)) * self._episodes
        start = max(0, end - self._episodes) if seed else 0
        if start >= 2 * len(self.aims) and seed % 2 == 0:  # after two passes, most runs are random
            return range(0)
        return range(start, end)

    def draw(self, seed: int) -> tuple[Settings, OpenPlan]:
        settings, rng = self._settings, Random(f"{seed} aims")
        faults = [self._draw_fault(position, rng) for position in self.list_tries(seed)]
        steps: list[Step]
        if settings.draws_load:
            steps = list(_draw_episodes(settings, faults, rng))
            settings = settings.with_load(len(steps) - len(faults), steps[-1].time)
        else:
            steps = [*_fit_into_load(settings, faults), *draw_calls(settings, rng)]
        return settings, OpenPlan(seed, tuple(sorted(steps, key=lambda step: step.time)))

    def _draw_fault(self, position: int, rng: Random) -> FaultStep:
        """Return the step of an aim, without its time."""
        passes, index = divmod(position, len(self.aims))
        fault, point = (Random(passes).sample(self.aims, len(self.aims)) if passes else self.aims)[index]
        kind, replicas = get_fault_kind(fault), select_replicas([point.role], self._settings.roles)
        # A quick restart and a long outage show different bugs, whereas a long pause includes a short one.
        is_short = kind == DISK_ERROR or (kind in CRASHES and rng.random() < 0.6)
        duration = _SHORT_FAULT if is_short else _LONG_FAULT
        if passes and rng.random() < 0.7:
            duration = int(draw_log_uniform(_SHORT_FAULT, duration, rng))
        return FaultStep(
            time=0,
            fault=fault,
            duration=0 if kind in self._settings.own_steps else self._settings.fault_duration or duration,
            nodes=tuple(rng.sample(replicas, len(replicas))),
            trigger="point",
            amount=_AMOUNTS.get(kind, 0),
            trigger_count=rng.randint(1, 2) if passes else 1,
            point=point.name,
            wait=_REST + 2 * point.interval,
        )


def _rank(aim: Aim) -> tuple[bool, ...]:
    """Order the aims. Other nodes see only what a node sends, so the points before its writes differ most.

    A fault of the network matters as much after a request, whose reply is then lost. So does a crash after a
    reply, which may have acknowledged what is then lost.
    """
    point, is_network = aim.point, get_fault_kind(aim.fault) in NETWORK_FAULTS
    after = "after sending" if is_network else "after sending the reply"
    is_at_output = point.name.startswith(("before sending", "before syncing", after))
    is_read = bool(_WITHOUT_EFFECT.search(point.name))
    return not point.is_repeated, not is_at_output, is_read, not point.needs_calls


def _draw_episodes(settings: Settings, faults: Sequence[FaultStep], rng: Random) -> Iterator[Step]:
    """Yield the faults, one after another, and then their calls in the order of time."""
    start, times = _REST, [SECOND]
    for fault in faults:
        yield replace(fault, time=start)
        first_call = start + MILLISECOND
        times += [first_call] * rng.randint(1, 2)
        times += _draw_times(first_call, fault.wait // 2, min(12, fault.wait // SECOND // 2), rng)
        if fault.duration > _REST:
            times += _draw_times(start + fault.duration * 3 // 4, fault.duration // 4, 5, rng)
        times.append(first_call + fault.duration)  # it competes with the call that the fault has interrupted
        start += fault.wait + fault.duration + _REST
    for number, time in enumerate(sorted([*times, start])):
        yield CallStep(time, rng.choice(settings.called_names), number)


def _draw_times(start: int, length: int, count: int, rng: Random) -> list[int]:
    """Draw times within an interval. Some are equal, so that their calls overlap."""
    return rng.choices([start + rng.randrange(length) for _ in range(2 * count)], k=count)


def _fit_into_load(settings: Settings, faults: Sequence[FaultStep]) -> Iterator[FaultStep]:
    """Spread the faults over a run whose length or rate the user has set.

    If that is only the rate, the last fault keeps its duration, and outlasts the calls.
    """
    share = settings.duration // len(faults)
    for index, fault in enumerate(faults):
        keeps_duration = settings.fault_duration or (fault is faults[-1] and "duration" in settings.drawn)
        duration = fault.duration if keeps_duration else min(fault.duration, share * 6 // 10)
        yield replace(fault, time=index * share + share // 10, wait=share * 3 // 10, duration=duration)
