"""Finds the points of the first start and of normal operation, in a short run without faults.

    before 1 s   the nodes start
    1 to 4 s     a few calls, so that the nodes have connected; these events do not count
    4 to 20 s    one call a second
    20 to 36 s   no calls

An event that is as frequent without calls comes from a timer, such as a heartbeat or a poll. Without roles,
the last two parts take a quarter of that time, since the heartbeats of a cluster make idle time expensive.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import cycle, pairwise
from typing import Final, Literal, NamedTuple

from dscheck.harness.plan import MILLISECOND, SECOND, CallStep, Plan
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import NodeEvent, Run

ANY_NODE: Final = "a node"
"""The role of all nodes in a system without roles."""
_FIRST_CALL: Final = SECOND
_START: Final = 4 * SECOND
_CALLS: Final = 16
_SAME_MOMENT: Final = 50 * MILLISECOND
"""Two events may share the point between them if they are at most this far apart."""
_MAX_OCCURRENCES: Final = 8
"""In the first start, so many events of one kind have their own points, as the commits of migrations do."""
_USUAL_CALL_COST: Final = 256
"""The system calls of all nodes for one call. A request to a service takes fewer, a new interpreter more."""
_LEAST_CALL_SHARE: Final = 1 / 16

Phase = Literal["start", "normal", "recovery", "error"]


class Point(NamedTuple):
    role: str
    name: str
    interval: int = 0
    """Roughly how long it takes to reach it, with the survey's calls, or after the faults that lead there."""
    needs_calls: bool = True
    is_repeated: bool = True
    """Whether it came more than once. If not, its name may contain an id, and never come again."""
    phase: Phase = "normal"
    occurrence: int = 1
    """In the first start, which event of that kind it is."""


class Survey(NamedTuple):
    points: Sequence[Point]
    """The points of the first start are in the order of time."""
    idle_rate: float
    """The events of all nodes in a second without calls, as a measure of what a long fault costs."""
    normal_kinds: frozenset[tuple[str, str]] = frozenset()
    """The role and the kind of each event of normal operation."""
    start_kinds: frozenset[tuple[str, str]] = frozenset()
    """The role and the kind of each event before normal operation."""
    call_share: float = 1.0
    """A factor for the number of calls in a run. It is below 1 if an application's calls are expensive."""


@dataclass(frozen=True, slots=True)
class SurveyPlan(Plan):
    """Its run has the nodes' events, although no fault waits for one."""


def find_roles(settings: Settings) -> dict[str, str]:
    """Return the role of each node."""
    return dict(zip(settings.node_names, settings.roles or cycle([ANY_NODE]), strict=False))


def choose_call_interval(settings: Settings) -> int:
    return SECOND if settings.roles else SECOND // 4


def plan_survey(settings: Settings, seed: int) -> tuple[Settings, Plan]:
    """Return the survey's input. It is the same run for any `seed`, which only names it if it fails."""
    interval = choose_call_interval(settings)
    idle, end = _START + _CALLS * interval, _START + 2 * _CALLS * interval
    first_times = [_FIRST_CALL] * len(settings.called_names)
    times = [*first_times, *range(_START, idle, interval), end]
    if {"duration", "rate"}.isdisjoint(settings.drawn):  # the workload may be written for so many calls
        times = times[-settings.calls :]
    targets = zip(times, cycle(settings.called_names))
    calls = tuple(CallStep(time, node, number) for number, (time, node) in enumerate(targets))
    latency = MILLISECOND if settings.latency is None else settings.latency
    return replace(settings.with_load(len(calls), end), latency=latency), SurveyPlan(seed, calls, origin=0)


def read_survey(run: Run, restartable_roles: Collection[str]) -> Survey:
    """Only `restartable_roles` get points in the first start. The run needs its `call_logs`."""
    roles, length = find_roles(run.settings), _CALLS * choose_call_interval(run.settings)
    events = [event._replace(time=event.time - run.start_time) for event in run.node_events]
    normal = [event for event in events if _START <= event.time < _START + 2 * length]
    points: list[Point] = []
    for role in dict.fromkeys(roles.values()):
        own = [event for event in normal if roles[event.node] == role]
        points += _list_points(role, own, length)
        if role in restartable_roles:
            first = next(node for node in roles if roles[node] == role)
            start = [
                one for one in events if one.node == first and one.is_of_start and one.time < _FIRST_CALL
            ]
            points += _list_start_points(role, start, {event.kind for event in own})
    return Survey(
        points,
        idle_rate=sum(event.time >= _START + length for event in normal) * SECOND / length,
        normal_kinds=frozenset((roles[event.node], event.kind) for event in events if event.time >= _START),
        start_kinds=frozenset((roles[event.node], event.kind) for event in events if event.time < _START),
        call_share=_choose_call_share(run, length) if run.settings.roles else 1.0,
    )


def _choose_call_share(run: Run, length: int) -> float:
    """Compare the system calls in the time with calls and in that without. Each has this `length`."""
    lines = (line for log in run.call_logs.values() for line in log.splitlines())
    periods = Counter((int(line.partition(b" ")[0]) - run.start_time - _START) // length for line in lines)
    cost, share = (periods[0] - periods[1]) / _CALLS, 1.0
    while share * cost > _USUAL_CALL_COST and share > _LEAST_CALL_SHARE:
        share /= 2
    return share


def _list_points(role: str, events: Sequence[NodeEvent], length: int) -> Iterator[Point]:
    """`length` is the time with calls, and also that without."""
    times = defaultdict[str, list[int]](list)
    for event in events:
        times[event.kind].append(event.time)
    for name, event in name_points(events).items():
        own = times[event.kind]
        idle = sum(time >= _START + length for time in own)
        interval = max(own[0] - _START, 2 * length // len(own))
        yield Point(role, name, interval, needs_calls=len(own) - idle > 1.5 * idle, is_repeated=len(own) > 1)


def _list_start_points(role: str, events: Sequence[NodeEvent], normal: Collection[str]) -> Iterator[Point]:
    """Only a crash is tried here. That before a node's next output is like one after it has received."""
    occurrences = Counter[str]()
    outputs = [event for event in events if not event.is_input]
    for event, following in zip(outputs, [*outputs[1:], None], strict=False):
        occurrences[event.kind] += 1
        if occurrences[event.kind] > _MAX_OCCURRENCES:
            continue
        sides = ["before"] if event.has_point_before else []
        if following is None or not following.has_point_before:
            sides.append("after")
        for side in sides:
            name, occurrence = f"{side} {event.kind}", occurrences[event.kind]
            yield Point(
                role, name, needs_calls=event.kind not in normal, phase="start", occurrence=occurrence
            )


def name_points(events: Sequence[NodeEvent]) -> dict[str, NodeEvent]:
    """Return the distinct points around some events, each with the first of its events."""
    duplicates, points = set(_find_duplicates(events)), dict[str, NodeEvent]()
    for event in events:
        for side in ("before", "after") if event.has_point_before else ("after",):
            if (name := f"{side} {event.kind}") not in duplicates:
                points.setdefault(name, event)
    return points


def _find_duplicates(events: Sequence[NodeEvent]) -> Iterator[str]:
    """Yield the points that another stands for.

    "After A" is the same as "before B" if a node always does B directly after A, and never otherwise. Of
    these two, the point at a receipt goes, since a partition there would come too late for the message.
    """
    counts = Counter(event.kind for event in events)
    pairs = Counter(
        (first.kind, second.kind)
        for first, second in pairwise(sorted(events, key=lambda event: event.node))
        if first.node == second.node and second.time - first.time <= _SAME_MOMENT and second.has_point_before
    )
    for (first, second), count in pairs.items():
        if count == counts[first] == counts[second]:
            yield f"before {second}" if second.startswith("receiving") else f"after {first}"
