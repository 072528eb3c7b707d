"""Find the acknowledged writes of each cell that its final reads lack.

In `write(1), write(2), a crash, final read -> 1`, the write of 2 is missing.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from dscheck.consistency.durability.cells import Cell
from dscheck.consistency.durability.register_losses import RegisterLosses
from dscheck.consistency.durability.sum_losses import check_sum, has_lagging_sum
from dscheck.consistency.durability.timeline import Loss, Timeline
from dscheck.histories.history import NEVER, History


class LossFinder:
    """Compares the final reads of a history with its writes.

    Args:
        orders_writes: whether the level has one order of all writes. Otherwise replicas may resolve
            conflicts by their own clocks, and keep a write although another began after it.
        allows_lost_updates: whether concurrent updates of a sum may overwrite each other.
    """

    def __init__(
        self, history: History, cells: Sequence[Cell], *, orders_writes: bool, allows_lost_updates: bool
    ) -> None:
        self._timeline, self._cells, self._allows_lost_updates = Timeline(history), cells, allows_lost_updates
        self.registers = RegisterLosses(self._timeline, cells, orders_writes=orders_writes)

    def iter_unread(self) -> Iterator[Cell]:
        """Yield the cells that have an acknowledged write, but no final read that ended after it began."""
        invoked, returned = self._timeline.invoked, self._timeline.returned
        for cell in self._cells:
            starts = [invoked[write.row] for write in cell.writes if returned[write.row] != NEVER]
            ends = (returned[read.row] for read in self._timeline.list_final_reads(cell))
            if starts and max(ends, default=-1) < max(starts):
                yield cell

    def iter_losses(self, due: int, *, includes_unproven: bool = False) -> Iterator[Loss]:
        """Yield a loss for each cell that lacks an acknowledged write begun before the event position `due`.

        With `includes_unproven`, also yield those that a reordering of the writes could explain.
        """
        for cell in self._cells:
            if reads := self._timeline.list_final_reads(cell):
                start = min(self._timeline.invoked[read.row] for read in reads)
                required = [
                    write
                    for write in cell.writes
                    if not write.is_optional
                    and self._timeline.invoked[write.row] < due
                    and self._timeline.returned[write.row] < start
                ]
                if not required:
                    continue
                if cell.is_sum:
                    loss = check_sum(
                        self._timeline, cell, required, reads, allows_lost_updates=self._allows_lost_updates
                    )
                else:
                    loss = self.registers.check(cell, required, reads, includes_unproven=includes_unproven)
                if loss:
                    yield loss

    def has_lagging_sum(self) -> bool:
        return has_lagging_sum(self._timeline, self._cells)
