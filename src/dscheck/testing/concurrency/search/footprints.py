"""What a call reads, changes and locks when it runs alone, and which preemptions are likely to fail.

Suppose that call B runs at a *point* inside call A. If B conflicts only with what A did before that point,
the run equals the order A, B. If it conflicts only with what A does afterwards, it equals B, A. So a race
needs a conflict on both sides, as in Lipton's reduction ("Reduction: a method of proving properties of
parallel programs"). Footprints are estimates: they order the preemptions, and exclude none.
"""

from __future__ import annotations

import dis
from collections import Counter, defaultdict
from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cache, lru_cache, reduce
from itertools import accumulate
from types import FrameType
from typing import Final, NamedTuple

from dscheck.testing.concurrency.scheduling.scheduling_points import MUTATORS, SchedulingPoints
from dscheck.testing.concurrency.search.fingerprints import OWN, Fingerprint, Lock
from dscheck.testing.concurrency.search.pairs import SECOND_CLIENT, Observe, PairChoices, Preemption

_REFLECTIVE_NAMES: Final = frozenset(
    """
    __dict__ __getattribute__ __setattr__ asdict astuple attrgetter copy deepcopy delattr dumps getattr
    hasattr setattr vars
    """.split()  # noqa: SIM905 - one word a line would be long
)
"""With one of these and `self`, a line can reach an attribute without naming it."""
_MUTATING: Final = ("CALL", "STORE", "DELETE", "BINARY", "FOR_ITER")
"""The kinds of instruction that may change their operands."""
_MAX_POINTS: Final = 1_000
"""Only this many points of a call are analysed."""
_MAX_ROUNDS: Final = 2
"""In a loop, only the points of this many rounds count as likely."""


class Rank(Enum):
    """How likely a preemption is to show a race."""

    LIKELY = auto()
    """The other call conflicts with both sides, and the previous point is not equivalent."""
    POSSIBLE = auto()
    """The other call can run, and conflicts with what the preempted call has done."""
    UNLIKELY = auto()


class Accesses(NamedTuple):
    """Names of attributes, globals and locks. A change of a name conflicts with each use of it."""

    used: frozenset[Hashable] = frozenset()
    changed: frozenset[Hashable] = frozenset()

    def join(self, other: Accesses) -> Accesses:
        is_included = other.used <= self.used and other.changed <= self.changed
        return self if is_included else Accesses(self.used | other.used, self.changed | other.changed)

    def affects(self, other: Accesses) -> bool:
        return not self.changed.isdisjoint(other.used)

    def conflicts(self, other: Accesses) -> bool:
        return self.affects(other) or other.affects(self)


class Point(NamedTuple):
    """A place in a call at which client 2 could run."""

    preemption: Preemption
    place: Hashable
    """The latest instruction."""
    before: Accesses
    after: Accesses
    latest: Accesses
    """The accesses since the previous point. Empty in the later rounds of a loop."""
    locks: frozenset[Lock]


class Footprint(NamedTuple):
    """What one call does when it runs alone."""

    points: tuple[Point, ...]
    total: Accesses
    inputs: frozenset[str]
    """The names that it depends on: all that it uses, except for counters that it only adds to."""
    entries: tuple[tuple[Lock, Accesses], ...]
    """Each lock that it acquires, in order, with its accesses up to then."""
    is_alone: bool
    """Whether nothing but the clients could run, so that `points` has all its preemptions."""

    def get_reach(self, locks: frozenset[Lock]) -> Accesses:
        """Return the accesses that it can make while another call holds these locks."""
        return next((accesses for lock, accesses in self.entries if lock in locks), self.total)

    def may_run_at(self, point: Point) -> bool:
        """Return whether it needs none of the locks that another call holds at a point."""
        return all(lock not in point.locks for lock, _ in self.entries)


def rank_preemption(point: Point, other: Footprint) -> Rank:
    """Return the rank of a switch to another call."""
    reach = other.get_reach(point.locks)
    if reach.conflicts(point.before) and reach.conflicts(point.after):
        return Rank.LIKELY if reach.conflicts(point.latest) else Rank.POSSIBLE
    return Rank.POSSIBLE if other.may_run_at(point) and reach.conflicts(point.before) else Rank.UNLIKELY


def sees_partial_update(point: Point, second: Accesses, third: Accesses) -> bool:
    """Return whether two calls read one thing that has just changed, and another that has yet to."""
    reads = second.used - second.changed, third.used - third.changed
    return not (point.latest.changed.isdisjoint(reads[0]) or point.after.changed.isdisjoint(reads[1]))


def may_come_between(point: Point, second: Accesses, third: Accesses) -> bool:
    """Return whether one of two calls conflicts with the latest access, and the other with a later one."""
    orders = (second, third), (third, second)
    return any(one.conflicts(point.latest) and other.conflicts(point.after) for one, other in orders)


@dataclass
class _Segment:
    """What a call does up to a point or a change of locks."""

    used: set[str] = field(default_factory=set)
    written: set[str] = field(default_factory=set)
    passed: set[str] = field(default_factory=set)
    """The names whose objects were operands of an instruction that may change them, such as a call."""
    locks: list[Lock] = field(default_factory=list)
    """The locks that it has acquired, and those of earlier calls that it has released."""
    has_released: bool = False
    place: Hashable = None
    """Its last instruction."""


class ProbeChoices(PairChoices):
    """Runs client 1 alone, and follows its call at `position`, which is its last."""

    def __init__(self, position: int, observe: Observe) -> None:
        super().__init__(position, None, observe)
        self.on_instruction = self._note_instruction
        self._take = observe
        self._start: Fingerprint | None = None
        self._held: frozenset[Lock] = frozenset()
        self._segments = [_Segment()]
        self._ends: list[tuple[int, Preemption, frozenset[Lock]]] = []
        """For each point, the index of the segment that it ends, and the locks that the call holds there."""
        self._is_alone = True

    def choose(self, options: int, actors: Sequence[str]) -> int:
        option = super().choose(options, actors)
        if self.has_begun:
            self._is_alone &= options == 2 and sorted(actors) == ["client 1", SECOND_CLIENT]
            self._is_alone &= len(self._ends) < _MAX_POINTS
            if SECOND_CLIENT in actors and len(self._ends) < _MAX_POINTS:
                start = self._note_locks()
                preemption = Preemption(self._point, actors.index(SECOND_CLIENT))
                self._ends.append((len(self._segments) - 1, preemption, self._held - start.held))
                self._segments.append(_Segment())
        return option

    def _note_instruction(self, frame: FrameType, points: SchedulingPoints) -> None:
        offset = frame.f_lasti
        if (self._start or self.has_begun) and (operands := _find_operands(points).get(offset)):
            self._note_locks()
            segment = self._segments[-1]
            segment.used |= operands.used
            segment.written |= operands.written
            segment.passed |= operands.passed
            segment.place = points, offset

    def _note_locks(self) -> Fingerprint:
        """Add the changes of locks to the current segment, and return the state before the call."""
        if self._start is None:
            self._start = self._take(self._instance, self._locks)  # this also finds the locks
            self._held, self.clock.was_read = self._start.held, False
        if (held := self._locks.list_held()) != self._held:
            self._segments[-1].locks += sorted((held - self._held) | (self._start.held & self._held - held))
            self._segments[-1].has_released |= not held >= self._held
            self._held = held
            self._segments.append(_Segment(place=self._segments[-1].place))
        return self._start

    def build_footprint(self, start: Fingerprint, member: str, *, are_tasks: bool) -> Footprint:
        """Return the footprint after the run. `member` is the attribute that the client itself uses."""
        final, segments = self.final or start, self._segments
        segments[0].used |= {OWN, member}
        if self._start:
            segments[-1].locks += sorted(final.held ^ start.held)
        steps, inputs = _resolve_names(segments, start, final)
        before = list(accumulate(steps, Accesses.join))
        after = list(accumulate(reversed(steps), Accesses.join))[::-1]
        entries: dict[Lock, Accesses] = {}
        for segment, accesses in zip(segments, before, strict=True):
            entries |= {lock: accesses for lock in segment.locks if lock not in entries}
        # the locks of tasks are fair, so a waiter gets in between two critical sections
        hands_over = are_tasks and sum(len(segment.locks) for segment in segments) > 1
        points, rounds, previous = [], Counter[Hashable](), 0
        for number, preemption, locks in self._ends:
            recent, previous = slice(previous, number + 1), number + 1
            has_released = any(segment.has_released for segment in segments[recent])
            latest = before[number] if has_released else reduce(Accesses.join, steps[recent])
            rounds[place := segments[number].place] += 1
            points.append(
                Point(
                    preemption,
                    place,
                    before[number],
                    after[number + 1],
                    latest if rounds[place] <= _MAX_ROUNDS else Accesses(),
                    frozenset() if hands_over else locks,
                )
            )
        return Footprint(
            tuple(points), before[-1], inputs, tuple(entries.items()), self._is_alone and bool(self.final)
        )


def _resolve_names(
    segments: Sequence[_Segment], start: Fingerprint, final: Fingerprint
) -> tuple[list[Accesses], frozenset[str]]:
    """Return the accesses of each segment, and the inputs.

    If a part has changed without a visible write, any segment that passed it may have changed it.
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


@lru_cache(maxsize=1024)
def _find_operands(points: SchedulingPoints) -> dict[int, _Segment]:
    """Return the names that each instruction may access, by its offset.

    These are the names that its line has mentioned so far. A local variable stands for those of the line that
    assigned it, as after `items = self._items`.
    """
    by_line: defaultdict[object, set[str]] = defaultdict(set)
    by_variable: defaultdict[str, set[str]] = defaultdict(set)
    chains: defaultdict[object, list[set[str]]] = defaultdict(list)  # the parts of `a.b[key]` begin together
    operands, counters, previous = {}, set[str](), ""
    for instruction in dis.get_instructions(points.code):
        kind, offset, place = instruction.opname, instruction.offset, instruction.positions or dis.Positions()
        names, chain = by_line[place.lineno], chains[place.lineno, place.col_offset]
        variables = instruction.argval if type(instruction.argval) is tuple else [instruction.argval]
        if kind.startswith("STORE_FAST"):
            by_variable[variables[0]] |= names
        elif kind.startswith("LOAD_FAST"):
            chain.append(set().union(*(by_variable[one] for one in variables)))
            names |= chain[-1] | {"self"}.intersection(variables)
        elif (previous, kind) == ("COPY", "LOAD_ATTR") or (kind == "STORE_ATTR" and variables[0] in counters):
            counters ^= {variables[0]}  # the two ends of `self.hits += 1`
            operands[offset] = _Segment(set(), {variables[0]})
        elif name := points.names.get(offset):
            names.add(name)
            chain.append({name})
            is_new = points.code.co_name == "__init__" or (
                kind == "STORE_DEREF" and name in points.code.co_cellvars
            )
            operands[offset] = _Segment({name}, {name} if offset in points.writes and not is_new else set())
        elif offset in points.unconditional or offset in points.truth_tests:
            used = {OWN, *names}
            segment = operands[offset] = _Segment(used, passed=used if kind.startswith(_MUTATING) else set())
            if kind in ("STORE_SUBSCR", "DELETE_SUBSCR") and chain:
                segment.written = chain[-1]
            elif kind == "CALL" and len(chain) > 1 and not MUTATORS.isdisjoint(chain[-1]):
                segment.written = chain[-2]
        previous = kind
    return operands
