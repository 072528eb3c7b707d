"""Oracle for several levels at once: search for a single execution that satisfies all of them.

An execution is a total order of events. A writing operation has one *commit* event for all its writes. A read
has one *observation* event for each requirement, at which the store must hold the value that it returned.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from math import inf

from dscheck.histories.history import History
from history_checker.brute.sessions import Step, World, iter_worlds


@dataclass(frozen=True)
class Requirements:
    """The guarantees that one execution must satisfy."""

    sessions: bool = False
    """The four session guarantees."""
    prefix: bool = False
    """Consistent prefix: all reads of an operation see one state."""
    versions: int | None = None
    """The staleness bound in versions, if any."""
    time: int | None = None
    """The staleness bound in time, if any."""


@dataclass(frozen=True)
class Event:
    """A commit or an observation."""

    steps: tuple[Step, ...]
    begin: float
    end: float
    versions: int = 0
    """The number of latest versions that an observation may return; 0 for a commit."""
    may_be_early: bool = False
    """Whether an observation may precede its process's previous operation."""

    @property
    def row(self) -> int:
        """The identifier of its operation."""
        return self.steps[0].place[0]


def holds_jointly(history: History, required: Requirements) -> bool:
    """Whether one execution explains the history and satisfies all requirements."""
    return any(_satisfies(world, required) for world in iter_worlds(history))


def _satisfies(world: World, required: Requirements) -> bool:
    constraints = [*_iter_write_constraints(world, required)]
    if any(
        later is None or (earlier.place >= later.place and _is_same_operation(earlier, later))
        for earlier, later in constraints
    ):
        return False
    rows = {
        (a.place[0], b.place[0]) for a, b in constraints if b is not None and not _is_same_operation(a, b)
    }
    return _has_order(world, [*_iter_commits(world, required), *_iter_observations(world, required)], rows)


def _is_same_operation(a: Step, b: Step) -> bool:
    return a.place[0] == b.place[0]


def _iter_write_constraints(world: World, required: Requirements) -> Iterator[tuple[Step, Step | None]]:
    """Yield the pairs of writes that must be ordered. None is the initial version, which nothing precedes."""
    number = {s.number: s for s in world.steps}
    yield from ((number[a], number[b]) for a, b in world.evidence)
    for a in world.steps:
        for b in (b for b in world.steps if world.precedes_in_session(a, b)):
            seen, later = (s if s.write else world.source[s.number] for s in (a, b))
            if a.write and b.write and (required.sessions or required.prefix):
                yield a, b
            elif (
                required.sessions and seen is not None and (b.write or (a.key == b.key and seen is not later))
            ):
                yield seen, later


def _iter_commits(world: World, required: Requirements) -> Iterator[Event]:
    timed = required.versions is not None or required.time is not None
    for row in sorted({w.place[0] for w in world.writes}):
        writes = tuple(w for w in world.writes if w.place[0] == row)
        yield Event(writes, *((writes[0].begin, writes[0].end) if timed else (-inf, inf)))


def _iter_observations(world: World, required: Requirements) -> Iterator[Event]:
    """Yield the observations of the reads of other operations' writes."""
    external = [
        r for r in world.reads if (w := world.source[r.number]) is None or not _is_same_operation(r, w)
    ]
    for r in external:
        if required.versions is not None:
            yield Event((r,), r.begin, r.end, required.versions)
        if required.time is not None:
            yield Event((r,), r.begin - required.time, r.end, 1, may_be_early=required.time > 0)
    for row in sorted({r.place[0] for r in external}) if required.prefix else ():
        yield Event(tuple(r for r in external if r.place[0] == row), -inf, inf, 1, may_be_early=True)


def _has_order(world: World, events: list[Event], rows: set[tuple[int, int]]) -> bool:
    """Whether the events have an order in which each observation returns the value read."""

    def before(a: Event, b: Event) -> bool:
        if not a.versions and not b.versions and (a.row, b.row) in rows:
            return True
        if a.row == b.row:
            # a transaction reads its snapshot before it commits
            return a.end == inf and a.versions > b.versions
        is_exact = -inf < a.begin and -inf < b.begin and not a.may_be_early and not b.may_be_early
        own = (
            is_exact
            and a.steps[0].key == b.steps[0].key
            and world.precedes_in_session(a.steps[0], b.steps[0])
        )
        return a.end < b.begin or own

    earlier = [
        {other_index for other_index, a in enumerate(events) if a is not b and before(a, b)} for b in events
    ]
    seen: set[tuple[frozenset[int], tuple[int, ...]]] = set()

    def extend(placed: frozenset[int], commits: tuple[int, ...]) -> bool:
        if len(placed) == len(events):
            return True
        if (placed, commits) in seen:
            return False
        seen.add((placed, commits))
        return any(
            extend(placed | {index}, commits if event.versions else (*commits, index))
            for index, event in enumerate(events)
            if index not in placed
            and earlier[index] <= placed
            and _is_valid_observation(world, event, [events[c] for c in commits])
        )

    return extend(frozenset(), ())


def _is_valid_observation(world: World, event: Event, commits: list[Event]) -> bool:
    """Whether each read of the event returns one of the latest versions. A commit reads nothing."""
    for read in event.steps if event.versions else ():
        written = (next((w for w in reversed(commit.steps) if w.key == read.key), None) for commit in commits)
        versions = [None, *filter(None, written)]
        if not any(version is world.source[read.number] for version in versions[-event.versions :]):
            return False
    return True
