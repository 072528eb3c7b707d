"""Runs a call alone, and records its `Footprint`.

The call is cut into *segments*, which end at each point:

    self.calls += 1              segment 0 changes `calls`
    if key not in self.items:    segment 1 uses `items`
        self.items.append(key)   segment 2 changes `items`

A point then has the accesses of all segments before it, and those of all segments after it. Accesses are
known by the names in the code, and by comparing the fingerprints before and after the call.
"""

from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from functools import cache, reduce
from itertools import accumulate
from types import FrameType
from typing import Final, NamedTuple

from dscheck.testing.concurrency.execution.fingerprints import UNNAMED, Fingerprint, Lock
from dscheck.testing.concurrency.search.footprints import Accesses, Footprint, Point
from dscheck.testing.concurrency.search.operands import Operands, find_operands
from dscheck.testing.concurrency.search.pairs import (
    FIRST_CLIENT,
    SECOND_CLIENT,
    Observe,
    PairChoices,
    Preemption,
)
from dscheck.testing.scheduling.actors import Actor
from dscheck.testing.scheduling.scheduling_points import SchedulingPoints

_REFLECTIVE_NAMES: Final = frozenset(
    """
    __dict__ __getattribute__ __setattr__ asdict astuple attrgetter copy deepcopy delattr dumps getattr
    hasattr setattr vars
    """.split()  # noqa: SIM905 - one word a line would be long
)
"""With one of these and `self`, a line can reach an attribute without naming it."""
_MAX_POINTS: Final = 1_000
_MAX_ROUNDS: Final = 2
"""In a loop, only the points of this many rounds count as likely."""


@dataclass
class _Segment(Operands):
    """A stretch of a call that ends at a point, or where the call acquires or releases a lock."""

    locks: list[Lock] = field(default_factory=list)
    """The locks that it has acquired, and those that it has released although an earlier call acquired them.
    """
    has_released: bool = False
    instruction: Hashable = None


class _SeenPoint(NamedTuple):
    segment: int
    """The index of the segment that it ends."""
    preemption: Preemption
    locks: frozenset[Lock]


class ProbeChoices(PairChoices):
    """Runs client 1 alone, and records the accesses and points of its last call, which is at `position`.

    The earlier calls only prepare the state. Each instruction adds its names to the current segment, and each
    choice ends that segment at a point.
    """

    def __init__(self, position: int, observe: Observe) -> None:
        super().__init__(position, None, observe)
        self.on_instruction = self._note_instruction
        self._take_fingerprint = observe
        self._start: Fingerprint | None = None
        """The state before the call; None until its first instruction or point."""
        self._held: frozenset[Lock] = frozenset()
        self._segments = [_Segment()]
        self._seen_points: list[_SeenPoint] = []
        self._is_alone = True

    def choose(self, options: int, actors: Sequence[Actor]) -> int:
        option = super().choose(options, actors)
        if self.has_begun:
            # Any further option, such as a background thread or a timeout, is a preemption that `points`
            # lacks. So are those beyond the limit.
            self._is_alone &= options == 2 and set(actors) == {FIRST_CLIENT, SECOND_CLIENT}
            self._is_alone &= len(self._seen_points) < _MAX_POINTS
            if SECOND_CLIENT in actors and len(self._seen_points) < _MAX_POINTS:
                start = self._note_locks()
                preemption = Preemption(self._point, actors.index(SECOND_CLIENT))
                locks = self._held - start.held
                self._seen_points.append(_SeenPoint(len(self._segments) - 1, preemption, locks))
                self._segments.append(_Segment())
        return option

    def _note_instruction(self, frame: FrameType, points: SchedulingPoints) -> None:
        offset = frame.f_lasti
        if (self._start or self.has_begun) and (operands := find_operands(points).get(offset)):
            self._note_locks()
            segment = self._segments[-1]
            segment.used |= operands.used
            segment.written |= operands.written
            segment.passed |= operands.passed
            segment.instruction = points, offset

    def _note_locks(self) -> Fingerprint:
        if self._start is None:
            self._start = self._take_fingerprint(self._instance, self._locks)  # this also finds the locks
            # The caller inspects `was_read` to see whether this call, and not an earlier one, read the clock.
            self._held, self.clock.was_read = self._start.held, False
        if (held := self._locks.list_held()) != self._held:
            acquired, released = held - self._held, self._held - held
            self._segments[-1].locks += sorted(acquired | (released & self._start.held))
            self._segments[-1].has_released |= bool(released)
            self._held = held
            self._segments.append(_Segment(instruction=self._segments[-1].instruction))
        return self._start

    def build_footprint(self, start: Fingerprint, member: str, *, are_tasks: bool) -> Footprint:
        """Return the footprint after the run. `start` is the state before the call."""
        final, segments = self.final or start, self._segments
        segments[0].used |= {UNNAMED, member}
        if self._start:
            # A call that leaves a lock acquired, or releases one of an earlier call, has changed that lock.
            segments[-1].locks += sorted(final.held ^ start.held)
        steps, inputs = _resolve_names(segments, start, final)
        before = list(accumulate(steps, Accesses.join))
        acquisitions: dict[Lock, Accesses] = {}
        for segment, accesses in zip(segments, before, strict=True):
            acquisitions |= {lock: accesses for lock in segment.locks if lock not in acquisitions}
        points = self._build_points(steps, before, are_tasks=are_tasks)
        is_alone = self._is_alone and bool(self.final)
        return Footprint(points, before[-1], inputs, tuple(acquisitions.items()), is_alone)

    def _build_points(
        self, steps: list[Accesses], before: list[Accesses], *, are_tasks: bool
    ) -> tuple[Point, ...]:
        """Return the points. `steps` has the accesses of each segment, and `before` those up to its end."""
        segments = self._segments
        after = list(accumulate(reversed(steps), Accesses.join))[::-1]
        # The locks of tasks are fair. If the call has several critical sections, a call that waits for the
        # lock gets it between two of them. So a held lock does not keep the other call out, and the points
        # are given no locks.
        hands_over = are_tasks and sum(len(segment.locks) for segment in segments) > 1
        points = []
        rounds = Counter[Hashable]()  # the points after each instruction, which repeat in a loop
        previous = 0  # the first segment after the previous point
        for number, preemption, locks in self._seen_points:
            recent, previous = slice(previous, number + 1), number + 1
            has_released = any(segment.has_released for segment in segments[recent])
            # After a release, the other call can see all that was done under the lock for the first time.
            latest = before[number] if has_released else reduce(Accesses.join, steps[recent])
            instruction = segments[number].instruction
            rounds[instruction] += 1
            points.append(
                Point(
                    preemption,
                    instruction,
                    before=before[number],
                    after=after[number + 1],
                    latest=latest if rounds[instruction] <= _MAX_ROUNDS else Accesses(),
                    locks=frozenset() if hands_over else locks,
                )
            )
        return tuple(points)


def _resolve_names(
    segments: Sequence[_Segment], start: Fingerprint, final: Fingerprint
) -> tuple[list[Accesses], frozenset[str]]:
    """Return the accesses of each segment, and the names that the call depends on.

    Using a name also uses the names of the objects that it refers to. An attribute may have changed without a
    visible write, as by `heappush(self.heap, x)`. Then any segment that passed it to a call may have changed
    it, and if none did, any segment at all. For an attribute `x`, these segments count as changing it:

        a segment visibly writes x                     that segment
        else x differs, and was passed to a call       each segment that passed it
        else x differs (`unexplained`)                 every segment
        x is `hidden`: its state cannot be read        also each segment that passed it
    """
    aliases = start.aliases | final.aliases

    @cache
    def expand(names: frozenset[str]) -> frozenset[str]:
        reached = set(names)
        if "self" in reached and not reached.isdisjoint(_REFLECTIVE_NAMES):
            reached |= final.parts.keys()
        while more := {target for name, target in aliases if name in reached} - reached:
            reached |= more
        return frozenset(reached)

    changed = final.list_differences(start)
    uses = [(expand(frozenset(segment.used)), expand(frozenset(segment.passed))) for segment in segments]
    written = set().union(*(segment.written for segment in segments))
    unexplained = changed.difference(written, *(passed for _, passed in uses))
    mutated = (changed - written) | final.hidden
    steps = []
    for segment, (used, passed) in zip(segments, uses, strict=True):
        changes = frozenset([*segment.written, *(passed & mutated), *unexplained, *segment.locks])
        steps.append(Accesses(used | changes, changes))
    return steps, frozenset().union(*(used for used, _ in uses))
