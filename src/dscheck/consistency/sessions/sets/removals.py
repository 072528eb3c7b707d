"""What follows from assuming that each removal from a set comes after all additions of its element.

    ann: add(x)       change 0
    bob: remove(x)    change 1
    cat: remove(x)    change 2

Under this assumption, a read that saw a removal of x also saw its addition. And a read that saw the addition,
but lacks x, saw one of the removals. `iter_implied_changes` draws these conclusions, and `has_valid_order`
checks that the assumption is possible. One valid order is enough to prove a level.
"""

from collections.abc import Iterator, Mapping, Sequence
from graphlib import CycleError, TopologicalSorter
from typing import NamedTuple

import numpy as np

from dscheck.consistency.sessions.sets.changes import SetChanges, SetRead, unpack_bits


class _ElementChanges(NamedTuple):
    additions: list[int]
    removals: list[int]


class Removals:
    """The elements of a history that have removals. It is false if there are none."""

    def __init__(self, changes: SetChanges) -> None:
        self._changes = changes
        self._elements = [
            _ElementChanges(changes.list_additions(key, element), bits)
            for key, by_element in changes.removals.items()
            for element, bits in by_element.items()
        ]
        self._additions_by_removal = {bit: added for added, removed in self._elements for bit in removed}
        # The arrays have one entry for each addition, or for each removal. An element is given by its index.
        added = [(index, bit) for index, element in enumerate(self._elements) for bit in element.additions]
        removed = [(index, bit) for index, element in enumerate(self._elements) for bit in element.removals]
        self._added_element, self._addition_bits = np.array(added, np.int64).reshape(-1, 2).T
        self._removed_element, self._removal_bits = np.array(removed, np.int64).reshape(-1, 2).T
        self._is_acknowledged = unpack_bits(changes.acknowledged, changes.bit_count)[self._addition_bits]

    def __bool__(self) -> bool:
        return bool(self._elements)

    def get_undone_additions(self, removal: int) -> list[int]:
        return self._additions_by_removal[removal]

    def iter_implied_changes(self, visible: int, maybe_removed: int) -> Iterator[tuple[int, ...]]:
        """Yield groups of changes. Given `visible`, at least one change of each group must be visible too.

        A visible removal implies the acknowledged additions of its element, and a visible addition of an
        absent element implies one of its removals.

        `maybe_removed` has the additions of the elements that the read lacks. In the example at the top, this
        yields (0,) if 1 is visible. It yields (1, 2) if only 0 is visible, and the read lacks x.
        """
        if not self._elements:
            return
        is_visible = unpack_bits(visible, self._changes.bit_count)
        has_visible_removal = np.zeros(len(self._elements), np.bool_)
        has_visible_removal[self._removed_element[is_visible[self._removal_bits]]] = True
        is_implied = (
            has_visible_removal[self._added_element]
            & self._is_acknowledged
            & ~is_visible[self._addition_bits]
        )
        yield from ((bit,) for bit in self._addition_bits[is_implied].tolist())
        lacks_removal = (
            unpack_bits(visible & maybe_removed, self._changes.bit_count)[self._addition_bits]
            & ~has_visible_removal[self._added_element]
        )
        yield from (
            tuple(self._elements[index].removals)
            for index in np.unique(self._added_element[lacks_removal]).tolist()
        )

    def has_valid_order(
        self, reads: Sequence[SetRead], chosen: Mapping[int, Sequence[int]], *, with_reads: bool
    ) -> bool:
        """Whether some order of the changes respects sessions and puts removals after their additions.

        With `with_reads`, as for writes-follow-reads, the reads are in the order too. Each keeps its place in
        its session, and follows the changes that it saw or that `chosen` has for it.
        """
        order: TopologicalSorter[int] = TopologicalSorter()
        for earlier, later in self._iter_constraints(reads, chosen, with_reads=with_reads):
            order.add(later, earlier)
        try:
            order.prepare()
        except CycleError:
            return False
        return True

    def _iter_constraints(
        self, reads: Sequence[SetRead], chosen: Mapping[int, Sequence[int]], *, with_reads: bool
    ) -> Iterator[tuple[int, int]]:
        """Yield the pairs (earlier, later) that the order must respect.

        A change is given by its number, and the read with index i by -1 - i. A session's changes are those
        from `begin` up to `end`. Each follows the last acknowledged change before it.
        """
        changes = self._changes
        is_acknowledged = unpack_bits(changes.acknowledged, changes.bit_count)
        yield from (
            (added, removal) for removal, bits in self._additions_by_removal.items() for added in bits
        )
        for begin, end in changes.sessions:
            last_acknowledged = -1
            for change in range(begin, end):
                if last_acknowledged >= 0:
                    yield last_acknowledged, change
                if is_acknowledged[change]:
                    last_acknowledged = change
        if not with_reads:
            return
        previous_read: dict[int, int] = {}
        for index, set_read in enumerate(reads):
            node, (begin, end) = -1 - index, changes.sessions[set_read.session]
            yield from (
                (change, node) for change in (*set_read.observation.last_per_session, *chosen.get(index, ()))
            )
            earlier_changes = np.flatnonzero(is_acknowledged[begin : set_read.next_change])
            if len(earlier_changes):
                yield begin + int(earlier_changes[-1]), node
            if set_read.session in previous_read:
                yield previous_read[set_read.session], node
            previous_read[set_read.session] = node
            if set_read.next_change < end:
                yield node, set_read.next_change
