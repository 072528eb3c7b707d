"""What a call reads, changes and locks when it runs alone, and which preemptions can therefore matter.

A *point* is a place at which the call can be preempted, and a *part* is a named piece of the shared state.

A preemption is skipped if the run would equal a sequential one, as in Lipton's reduction ("Reduction: a
method of proving properties of parallel programs"). The others are ranked by how likely they are to fail.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from enum import IntEnum
from itertools import groupby
from math import ceil
from types import FrameType
from typing import Final, NamedTuple

from dscheck.testing.concurrency.execution import Subject
from dscheck.testing.concurrency.scheduling.scheduling_points import SchedulingPoints, find_mutations
from dscheck.testing.concurrency.search.pairs import SECOND_CLIENT, Observe, PairChoices
from dscheck.testing.concurrency.search.states import OWN, Fingerprint, Lock

EVERYTHING: Final = "*"
"""Among the names that a call uses, this stands for all."""
_REFLECTIVE_NAMES: Final = frozenset(
    """
    __dict__ __getattribute__ __setattr__ asdict astuple attrgetter copy deepcopy delattr dumps format
    format_map getattr globals hasattr replace setattr vars
    """.split()  # noqa: SIM905 - one word a line would be long
)
"""With these, code can reach an attribute without naming it."""
_MAX_POINTS: Final = 100
"""Only this many points of a call are analysed."""
_POINTS_PER_SERIES: Final = 4
"""Of consecutive conflicting points, at most this many keep their rank. The others become SIMILAR."""


class Rank(IntEnum):
    """How likely a preemption is to show a race, the likeliest first."""

    CONFLICTING = 0
    """The other call can run, and one of the two changes what the other uses."""
    SIMILAR = 1
    """As CONFLICTING, but a nearby point is tried first, and probably shows the same race."""
    UNLOCKED = 2
    """The other call can run, but no conflict is known."""
    LOCKED = 3
    """The other call needs a lock that is held."""
    INDEPENDENT = 4
    """The run equals a sequential one."""


class Progress(NamedTuple):
    """What a call has done up to some instruction. Names are those of `Fingerprint.parts`."""

    used: frozenset[str]
    changed: frozenset[str]
    locks: frozenset[Lock]
    """The locks that it has acquired and not released, or released without having acquired them."""
    just_changed: frozenset[str]
    """The parts that it has changed since the previous point."""

    @property
    def effects(self) -> frozenset[str]:
        return self.changed.union(name for name, _ in self.locks)


class Entry(NamedTuple):
    """The first lock that a call acquires, if it has changed nothing before."""

    lock: Lock
    used: frozenset[str]
    """The parts that the call has used before it acquires the lock."""
    choices: int
    """The number of earlier points."""


class Footprint(NamedTuple):
    """What one call does when it runs alone."""

    path: int
    """A number that is equal for calls that run the same instructions."""
    points: tuple[Progress, ...]
    """The progress at each point at which it can be preempted."""
    end: Progress
    entry: Entry | None
    acquired: frozenset[Lock]
    hands_over: bool
    """Whether a task that waits for one of its locks may run before this call ends."""
    is_alone: bool
    """Whether nothing but the call could run, so that `points` has all its preemptions."""
    is_exact: bool
    """Whether it was alone and fingerprints showed all its state. Only then may preemptions be skipped."""


def overlaps(changed: Set[str], used: Set[str]) -> bool:
    """Return whether some changed part is used."""
    return bool(changed) and (EVERYTHING in used or not changed.isdisjoint(used))


def rank_preemptions(first: Footprint, second: Footprint, *, second_waits: bool) -> list[Rank]:
    """Return the rank of a switch to `second` at each point of `first`.

    Args:
        first: The call that is preempted.
        second: The other call, from the same state.
        second_waits: Whether `second` is known to wait at its entry while that lock is held.
    """
    is_exact, entry, other = first.is_exact and second.is_exact, second.entry, second.end
    awaited = entry.lock if entry and second_waits and not overlaps(first.end.changed, entry.used) else None
    ranks = []
    # the number of points before the first call acquires a lock
    preamble = first.entry.choices if first.entry else 0
    for number, point in enumerate(first.points):
        # the locks with which the first call keeps the second out at this point
        excluding = frozenset() if first.hands_over else point.locks & first.acquired
        conflicts = overlaps(point.effects, other.used) or overlaps(other.effects, point.used)
        if is_exact and (not conflicts or awaited in excluding):
            ranks.append(Rank.INDEPENDENT)
        elif excluding & second.acquired:
            reads_before_lock = entry and entry.choices > 1 and overlaps(point.changed, entry.used)
            ranks.append(Rank.CONFLICTING if reads_before_lock else Rank.LOCKED)
        elif number < preamble and not overlaps(other.changed - {OWN}, point.used):
            ranks.append(Rank.UNLOCKED)  # any step counts as a use of OWN, even a call of another method
        else:
            ranks.append(Rank.CONFLICTING if conflicts else Rank.UNLOCKED)
    return _thin_out(ranks)


def find_partial_updates(writer: Footprint, first_read: Set[str], second_read: Set[str]) -> set[int]:
    """Return the points at which two reads may see half of an update.

    There, the writer has just changed a part in `first_read`, and will later change one in `second_read`.
    """
    points: set[int] = set()
    later = writer.end.just_changed
    for number, point in reversed(list(enumerate(writer.points))):
        if overlaps(point.just_changed, first_read) and overlaps(later, second_read):
            points.add(number)
        later |= point.just_changed
    return points


def _thin_out(ranks: Sequence[Rank]) -> list[Rank]:
    """Most races span several points, so demote all but a few evenly spaced ones of a conflicting series."""
    thinned: list[Rank] = []
    for rank, group in groupby(ranks):
        length = len(list(group))
        spacing = ceil(length / _POINTS_PER_SERIES) if rank is Rank.CONFLICTING else 1
        thinned += [rank if offset % spacing == spacing // 2 else Rank.SIMILAR for offset in range(length)]
    return thinned


class ProbeChoices(PairChoices):
    """Runs client 1 alone, and follows its last call.

    Args:
        calls: The number of calls of client 1.
        observe: Takes a fingerprint.
        start: The state before the last call.
        member: The attribute that the client itself reads or writes.
        variables: The names that some client writes, so that reading them is a step.
    """

    def __init__(
        self, calls: int, observe: Observe, start: Fingerprint, member: str, variables: Set[str]
    ) -> None:
        super().__init__(calls, None, observe)
        self._is_alone = True
        """Whether client 1 could always run, and nothing else but client 2 could."""
        self.is_complete = start.is_complete
        self.on_instruction = self._note_instruction
        self._take, self._start, self._variables = observe, start, variables
        self._aliases = set(start.aliases)
        self._path: list[tuple[str, int]] = []
        self._points: list[Progress] = []
        self._entry: Entry | None = None
        self._acquisitions: list[Lock] = []
        self._held = start.held
        self._loaded = {OWN, member}
        """The names that have been read. They count as used from the next step or truth test on."""
        self._used: frozenset[str] = frozenset()
        self._used_before_step = self._used
        self._written: set[str] = set()
        self._changed: set[str] = set()
        self._just_changed: set[str] = set()
        self._has_begun = False
        self._state = start
        """The latest fingerprint."""

    def choose(self, options: int, actors: Sequence[str]) -> int:
        if self.is_past_prefix:
            self._is_alone &= options == 2 and sorted(actors) == ["client 1", SECOND_CLIENT]
            self._is_alone &= len(self._points) < _MAX_POINTS
            if len(self._points) < _MAX_POINTS:
                self._note_locks()
                self._points.append(self._note_progress())
                self._just_changed.clear()
        return super().choose(options, actors)

    def build_footprint(self, paths: dict[object, int], subject: Subject) -> Footprint:
        """Return the footprint after the run. `paths` numbers the paths, and is extended."""
        is_alone = self._is_alone and self.final is not None and not subject.own_work.total()
        self._used |= self._loaded
        noticed = self._build_progress(self._held)
        self._note_state(self.final or self._start)
        end = self._build_progress(self._state.held)
        points = [point._replace(used=self._add_aliases(point.used)) for point in self._points]
        if not self.is_complete:  # without a fingerprint at each point, any use may have been the change
            unnoticed = end.changed - noticed.changed
            points = [point._replace(changed=point.changed | (unnoticed & point.used)) for point in points]
            end = end._replace(just_changed=noticed.just_changed | unnoticed)
        entry = self._entry and self._entry._replace(used=self._add_aliases(self._entry.used))
        # the locks of tasks are fair: a waiter gets in at the next `await`, or before the next acquisition
        has_unlocked_end = bool(points) and not points[-1].locks
        return Footprint(
            paths.setdefault(tuple(self._path), len(paths)),
            tuple(points),
            end._replace(used=self._add_aliases(end.used)),
            entry,
            frozenset(self._acquisitions),
            hands_over=subject.are_tasks and (len(self._acquisitions) > 1 or has_unlocked_end),
            is_alone=is_alone,
            is_exact=is_alone and self.is_complete and subject.has_loop == subject.are_tasks,
        )

    def _note_instruction(self, frame: FrameType, points: SchedulingPoints) -> None:
        if not self._has_begun:
            if not self.is_past_prefix:
                return
            self._has_begun = True
            self._note_progress()
        if len(self._points) >= _MAX_POINTS:
            return
        self._note_locks()
        offset, code = frame.f_lasti, frame.f_code
        if name := points.names.get(offset):
            self._loaded.add(EVERYTHING if name in _REFLECTIVE_NAMES else name)
        if offset in points.unconditional or name in self._variables:
            self._path.append((points.location, offset))
            self._used_before_step, self._used = self._used, self._used | self._loaded
            written = points.writes.get(offset) or find_mutations(code).get(offset)
            if written and code.co_name != "__init__":  # a new object is not shared yet
                self._written.add(written)
        elif offset in points.truth_tests:
            self._used |= self._loaded

    def _note_locks(self) -> None:
        held = self._locks.list_held()
        if acquired := sorted(held - self._held):
            if not self._acquisitions and len(acquired) == 1:
                progress = self._note_progress()
                if not progress.changed and len(progress.locks) == 1:
                    self._entry = Entry(acquired[0], self._used_before_step, len(self._points))
            self._acquisitions += acquired
        self._held = held

    def _note_progress(self) -> Progress:
        """Return the progress so far.

        The first fingerprint finds the locks. Further ones serve to skip preemptions, so they are taken only
        while the footprint can still be exact.
        """
        if self._state is self._start or (self.is_complete and self._is_alone):
            self._note_state(self._take(self._instance, self._locks))
        return self._build_progress(self._locks.list_held())

    def _note_state(self, state: Fingerprint) -> None:
        self.is_complete &= state.is_complete
        self._aliases |= state.aliases
        self._just_changed |= state.list_differences(self._state)
        self._state = state

    def _build_progress(self, held: frozenset[Lock]) -> Progress:
        for written in self._written:  # an object may have been replaced by an equal one
            parts = self._state.parts.items()
            self._just_changed.update(name for name, part in parts if written == name or written in part)
        self._written.clear()
        self._changed |= self._just_changed
        locks = held ^ self._start.held
        return Progress(self._used, frozenset(self._changed), locks, frozenset(self._just_changed))

    def _add_aliases(self, names: Iterable[str]) -> frozenset[str]:
        reached = set(names)
        while more := {target for name, target in self._aliases if name in reached} - reached:
            reached |= more
        return frozenset(reached)
