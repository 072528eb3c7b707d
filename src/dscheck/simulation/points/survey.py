"""Finds the points of an application's roles, in a short run without faults.

    0 to 4 s     a few calls, so that the nodes have started and connected; these events do not count
    4 to 20 s    one call a second
    20 to 36 s   no calls

An event that is as frequent without calls comes from a timer, such as a heartbeat or a poll.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import cycle, pairwise
from typing import Final, NamedTuple

from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, Plan
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import NodeEvent, Run

_START: Final = 4 * SECOND
_CALLS: Final = 16
_IDLE: Final = _START + _CALLS * SECOND
_END: Final = _IDLE + _CALLS * SECOND
_SAME_MOMENT: Final = 50 * MILLISECOND
"""Two events may share the point between them if they are at most this far apart."""


class Point(NamedTuple):
    role: str
    name: str
    interval: int
    """Roughly how long it takes to reach it, with one call a second."""
    needs_calls: bool
    is_repeated: bool
    """Whether it came more than once. If not, its name may contain an id, and never come again."""


class Survey(NamedTuple):
    points: Sequence[Point]
    idle_rate: float
    """The events of all nodes in a second without calls, as a measure of what a long fault costs."""


def plan_survey(settings: Settings, seed: int) -> tuple[Settings, Plan]:
    """Return the survey's input. It is the same run for any `seed`, which only names it if it fails."""
    first_times = [SECOND] * len(settings.called_names)
    times = zip([*first_times, *range(_START, _IDLE, SECOND), _END], cycle(settings.called_names))
    calls = tuple(CallStep(time, node, number) for number, (time, node) in enumerate(times))
    latency = MILLISECOND if settings.latency is None else settings.latency
    return replace(settings.with_load(len(calls), _END), latency=latency), Plan(seed, calls, origin=0)


def read_survey(run: Run) -> Survey:
    shifted = (event._replace(time=event.time - run.start_time) for event in run.node_events)
    events = [event for event in shifted if _START <= event.time < _END]
    roles = dict(zip(run.settings.node_names, run.settings.roles, strict=True))
    points: list[Point] = []
    for role in dict.fromkeys(run.settings.roles):
        points += _list_points(role, [event for event in events if roles[event.node] == role])
    return Survey(points, sum(event.time >= _IDLE for event in events) * SECOND / (_END - _IDLE))


def _list_points(role: str, events: Sequence[NodeEvent]) -> Iterator[Point]:
    times = defaultdict[str, list[int]](list)
    for event in events:
        times[event.kind].append(event.time)
    duplicates = set(_find_duplicates(events))
    for kind, own in times.items():
        idle = sum(time >= _IDLE for time in own)
        interval = max(own[0] - _START, (_END - _START) // len(own))
        needs_calls = len(own) - idle > 1.5 * idle
        for name in (f"before {kind}", f"after {kind}"):
            if name not in duplicates:
                yield Point(role, name, interval, needs_calls, is_repeated=len(own) > 1)


def _find_duplicates(events: Sequence[NodeEvent]) -> Iterator[str]:
    """Yield the points that another stands for.

    "After A" is the same as "before B" if a node always does B directly after A, and never otherwise. Of
    these two, the point at a receipt goes, since a partition there would come too late for the message.
    """
    counts = Counter(event.kind for event in events)
    pairs = Counter(
        (first.kind, second.kind)
        for first, second in pairwise(sorted(events, key=lambda event: event.node))
        if first.node == second.node and second.time - first.time <= _SAME_MOMENT
    )
    for (first, second), count in pairs.items():
        if count == counts[first] == counts[second]:
            yield f"before {second}" if second.startswith("receiving") else f"after {first}"
