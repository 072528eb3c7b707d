"""Check the session guarantees of sets, by computing the changes that each read was required to see.

    read-your-writes      a read sees its session's earlier additions
    monotonic-reads       a read sees what its session's earlier reads saw
    monotonic-writes      a read that sees an addition sees that session's earlier additions
    writes-follow-reads   a read that sees an addition sees what that session had read before
    pram                  the first three
    causal consistency    all four; additions commute, so its variants coincide

Here cat saw b, so writes-follow-reads requires it to see a too. Its read lacks a, which is a violation:

    ann: add(a)
    bob: read() -> {a}; add(b)
    cat: read() -> {b}

One requirement can lead to another, so `RequiredVisibility` applies the rules until nothing grows.

Where a result does not show which change a read saw, nothing is assumed here. `choices` covers those reads.

(Terry et al., PDIS 1994, where the visible changes are a server's write set; Brzezinski, Sobaniec,
Wawrzyniak, PDP 2004: the four guarantees together are causal consistency.)
"""

from bisect import bisect_right
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from typing import Final

from dscheck.common.limits import Budget
from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead, find_lowest_bit
from dscheck.consistency.sessions.sets.removals import Removals

_READS_PER_BUDGET_POLL: Final = 256


@dataclass(frozen=True, slots=True)
class Guarantees:
    read_your_writes: bool = False
    monotonic_reads: bool = False
    monotonic_writes: bool = False
    writes_follow_reads: bool = False

    @property
    def forbids_future_reads(self) -> bool:
        """Whether a read must not see a later addition of its own session."""
        return self.writes_follow_reads or (self.read_your_writes and self.monotonic_reads)


_ALL: Final = Guarantees(
    read_your_writes=True, monotonic_reads=True, monotonic_writes=True, writes_follow_reads=True
)
GUARANTEES_BY_LEVEL: Final[Mapping[str, Guarantees]] = {
    "read-your-writes": Guarantees(read_your_writes=True),
    "monotonic-reads": Guarantees(monotonic_reads=True),
    "monotonic-writes": Guarantees(monotonic_writes=True),
    "writes-follow-reads": Guarantees(writes_follow_reads=True),
    "pram": Guarantees(read_your_writes=True, monotonic_reads=True, monotonic_writes=True),
    "causal-consistency": _ALL,
    "causal-convergence": _ALL,
    "causal-memory": _ALL,
}


@dataclass(frozen=True, slots=True)
class Violation:
    read: SetRead
    bad_changes: int
    """The required changes that the read lacks, or that its own session made only later."""


class RequiredVisibility:
    """The changes that each read was certainly required to see, so that each violation is certain."""

    def __init__(self, changes: SetChanges, reads: Sequence[SetRead], guarantees: Guarantees) -> None:
        self.changes, self.reads, self.guarantees = changes, reads, guarantees
        self._removals = Removals(changes)
        self._next_changes: list[list[int]] = [[] for _ in changes.sessions]
        """By session, for each of its reads, the number of the change that follows that read."""
        self._required_so_far: list[list[int]] = [[] for _ in changes.sessions]
        """By session, the changes required by each read and all earlier ones."""
        self._index_in_session: list[int] = []
        self.required = [0] * len(reads)
        for read in reads:
            self._index_in_session.append(len(self._next_changes[read.session]))
            self._next_changes[read.session].append(read.next_change)
            self._required_so_far[read.session].append(0)

    def find_violations(self, budget: Budget) -> list[Violation]:
        """Raises TimeoutError if the budget expires."""
        while self._propagate(budget) and self._needs_iteration:
            pass
        violations = []
        for read, required in zip(self.reads, self.required, strict=True):
            bad_changes = required & self._get_forbidden(read)
            bad_changes |= self._find_ignored_removals(read, required)
            if bad_changes:
                violations.append(Violation(read, bad_changes))
        return violations

    def _find_ignored_removals(self, read: SetRead, required: int) -> int:
        """Return the removals that a read had to see, but whose element it contains.

        The read is still right if some addition of the element came after the removal. So a removal counts
        only if it certainly follows all those additions, because it depends on them or follows them in its
        session.
        """
        ignored, remaining = 0, required & read.observation.unseen_removals
        while remaining:
            removal = find_lowest_bit(remaining)
            remaining ^= 1 << removal
            before = self._get_dependencies(removal)
            before |= self.changes.get_changes_before(int(self.changes.session_of[removal]), removal)
            if all(before >> addition & 1 for addition in self._removals.get_undone_additions(removal)):
                ignored |= 1 << removal
        return ignored

    def _get_forbidden(self, read: SetRead) -> int:
        """Return the changes that a read cannot have seen: those it lacks, and its session's later ones."""
        later = self.changes.get_changes_after(read) if self.guarantees.forbids_future_reads else 0
        return read.observation.missing | later

    def _get_dependencies(self, change: int) -> int:
        """Return a change and all changes that must be visible along with it."""
        session = int(self.changes.session_of[change])
        dependencies = 1 << change
        if self.guarantees.monotonic_writes:
            dependencies |= self.changes.get_changes_before(session, change)
        if self.guarantees.writes_follow_reads:
            earlier_reads = bisect_right(self._next_changes[session], change)
            if earlier_reads:
                dependencies |= self._required_so_far[session][earlier_reads - 1]
        return dependencies

    def _propagate(self, budget: Budget) -> bool:
        """Make one pass over the reads, and return whether any requirement grew."""
        has_changed = False
        for index, read in enumerate(self.reads):
            if index % _READS_PER_BUDGET_POLL == 0 and budget.is_expired:
                raise TimeoutError
            required_so_far, position = self._required_so_far[read.session], self._index_in_session[index]
            required_earlier = required_so_far[position - 1] if position else 0
            required = (
                self.required[index]
                | read.observation.visible
                | (required_earlier if self.guarantees.monotonic_reads else 0)
            )
            if self.guarantees.read_your_writes:
                required |= self.changes.get_changes_before(read.session, read.next_change)
            # The dependencies of a session's additions only grow, so the last visible one covers the others.
            for addition in read.observation.last_per_session:
                required |= self._get_dependencies(addition)
            required = self._add_assumptions(index, required)
            has_changed |= required != self.required[index]
            self.required[index] = required
            required_so_far[position] = _unite(required_earlier, required)
        return has_changed

    def _add_assumptions(self, index: int, required: int) -> int:
        """Extend the requirements of a read by what it is assumed to have seen. Here that is nothing."""
        return required

    @cached_property
    def _needs_iteration(self) -> bool:
        """Whether one pass may not be enough, because a read may depend on one that the pass reaches later.

        A pass takes the reads in the order of their completion. A read depends on the reads that precede, in
        their session, an addition that it saw. If that addition was invoked before the read completed, those
        reads completed earlier, and the pass has handled them. Without real time, or with removals, the
        passes are always repeated.
        """
        history, rows = self.changes.history, self.changes.rows
        if self._removals or not history.ordered_in_time:
            return True
        return any(
            history.invoked[rows[addition]] > history.returned[read.row]
            for read in self.reads
            for addition in _list_possibly_seen(read)
        )


def _list_possibly_seen(read: SetRead) -> tuple[int, ...]:
    """List the last addition of each session that a read saw, and those that it only may have seen."""
    return (*read.observation.last_per_session, *chain.from_iterable(read.observation.alternatives))


def _unite(left: int, right: int) -> int:
    """Return the union of two bit sets. To save memory, it is one of them if that contains the other."""
    union = left | right
    if union == left:
        return left
    return right if union == right else union
