"""Prove the session guarantees of sets where a result does not show which change a read saw.

If several operations added an element, a read may have seen any of them:

    ann: add(a); add(x)
    bob: add(x)
    cat: read() -> {x}

Under monotonic-writes, ann's x would require cat to see a too, but bob's would not. `RequiredVisibility`
assumes neither, so it can only refute a level. `ChosenVisibility` chooses one, here bob's. It also assumes
that each removal follows all additions of its element. If there is then no violation, and `has_valid_order`
is true, the level holds.
"""

from collections.abc import Sequence

from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead
from dscheck.consistency.sessions.sets.visibility import Guarantees, RequiredVisibility


class ChosenVisibility(RequiredVisibility):
    """The changes that each read was required to see, under one choice of the changes that it saw."""

    def __init__(self, changes: SetChanges, reads: Sequence[SetRead], guarantees: Guarantees) -> None:
        super().__init__(changes, reads, guarantees)
        self._needs_choices = (
            guarantees.monotonic_writes or guarantees.writes_follow_reads or bool(self._removals)
        )
        """Whether a choice matters: only if seeing one change can require seeing another."""
        self._chosen: dict[int, list[int]] = {}
        """By the index of a read, the changes that it is assumed to have seen."""

    @property
    def has_valid_order(self) -> bool:
        """Whether each removal can follow the additions that it undoes, as the choices assume."""
        with_reads = self.guarantees.writes_follow_reads
        return not self._removals or self._removals.has_valid_order(
            self.reads, self._chosen, with_reads=with_reads
        )

    def _get_forbidden(self, read: SetRead) -> int:
        """Also forbid the removals of the elements that the read contains, since no addition follows them."""
        return super()._get_forbidden(read) | read.observation.unseen_removals

    def _add_assumptions(self, index: int, required: int) -> int:
        """Extend the requirements of a read by its choices of earlier passes, and by new ones."""
        if not self._needs_choices:
            return required
        for change in self._chosen.get(index, ()):
            required |= self._get_dependencies(change)
        read = self.reads[index]
        forbidden = self._get_forbidden(read)
        required = self._choose(index, read.observation.alternatives, required, forbidden)
        # A chosen change may bring a removal or an addition with it that implies further changes.
        while implied := list(self._removals.iter_implied_changes(required, read.observation.maybe_removed)):
            required = self._choose(index, implied, required, forbidden)
        return required

    def _choose(self, index: int, groups: Sequence[tuple[int, ...]], required: int, forbidden: int) -> int:
        """Let a read see at least one change of each group, and return its extended requirements.

        It prefers a change that causes no violation, and then the one that requires the fewest others.
        """
        for changes in groups:
            if any(required >> change & 1 for change in changes):
                continue
            costs = {}
            for change in changes:
                dependencies = self._get_dependencies(change)
                is_forbidden = bool(dependencies & forbidden)
                costs[change] = is_forbidden, (dependencies & ~required).bit_count()
            best = min(costs, key=costs.__getitem__)
            self._chosen.setdefault(index, []).append(best)
            required |= self._get_dependencies(best)
        return required
