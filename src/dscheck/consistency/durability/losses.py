"""Find the acknowledged writes of each cell that its final reads lack.

In `write(1), write(2), a crash, final read -> 1`, the write of 2 is missing.
"""

from collections.abc import Iterator, Sequence
from functools import cached_property

from dscheck.consistency.durability.cells import Access, Cell
from dscheck.consistency.durability.promise import Promise
from dscheck.consistency.durability.register_losses import RegisterLosses
from dscheck.consistency.durability.string_losses import find_string_loss
from dscheck.consistency.durability.sum_losses import SumCheck, find_joint_loss, has_lagging_sum
from dscheck.consistency.durability.timeline import Cause, Loss, Timeline
from dscheck.histories.history import NEVER, History


class LossFinder:
    """Compares the final reads of a history with its writes. `is_bank` says that the cells share calls."""

    def __init__(self, history: History, cells: Sequence[Cell], promise: Promise, *, is_bank: bool) -> None:
        self._timeline, self._cells, self._promise = Timeline(history), cells, promise
        self._checks_jointly = is_bank and not promise.permits_lost_updates
        self.registers = RegisterLosses(self._timeline, promise, cells)

    def iter_unread(self) -> Iterator[Cell]:
        """Yield the cells that have an acknowledged write, but no final read that ended after it began."""
        invoked, returned = self._timeline.invoked, self._timeline.returned
        for cell in self._cells:
            starts = [invoked[write.row] for write in cell.writes if returned[write.row] != NEVER]
            ends = (returned[read.row] for read in self._timeline.list_final_reads(cell))
            if starts and max(ends, default=-1) < max(starts):
                yield cell

    def list_findings(self) -> list[Loss]:
        """Return what is wrong with each cell if every write is due.

        That includes losses that a reordering of the writes could explain, and those of writes that were
        acknowledged between two final reads.
        """
        return [loss for _, loss in self._findings] or self._check_accounts(NEVER)

    def list_overdue(self, due: int) -> list[Loss]:
        """Return a loss for each cell that lacks an acknowledged write begun before the position `due`."""
        cells = (cell for cell, _ in self._findings)
        found = (self._check(cell, self._timeline.list_final_reads(cell), due) for cell in cells)
        losses = [loss for loss in found if loss] or self._check_accounts(due)
        return [loss for loss in losses if loss.cause is Cause.MISSING]

    @cached_property
    def _findings(self) -> list[tuple[Cell, Loss]]:
        findings = []
        for cell in self._cells:
            if _is_plainly_kept(cell):
                continue
            reads = self._timeline.list_final_reads(cell)
            loss = self._check(cell, reads, NEVER, includes_unproven=True)
            if loss is None and len(reads) > 1 and len(later := self._select_later(cell, reads)) < len(reads):
                loss = self._check(cell, later, NEVER, includes_unproven=True)
            if loss:
                findings.append((cell, loss))
        return findings

    def _check(
        self, cell: Cell, reads: Sequence[Access], due: int, *, includes_unproven: bool = False
    ) -> Loss | None:
        if not reads or not (required := self._list_required(cell, reads, due)):
            return None
        if cell.is_sum and isinstance(cell.initial, str):
            return find_string_loss(self._timeline, cell, required, reads)
        if cell.is_sum:
            return SumCheck(self._timeline, self._promise, cell, required, reads).find_loss()
        return self.registers.check(cell, required, reads, includes_unproven=includes_unproven)

    def _check_accounts(self, due: int) -> list[Loss]:
        """Check the accounts of a bank together, once each is explained alone."""
        if not self._checks_jointly:
            return []
        accounts = [
            SumCheck(
                self._timeline, self._promise, cell, self._list_required(cell, cell.reads, due), cell.reads
            )
            for cell in self._cells
            if cell.reads
        ]
        return [loss] if (loss := find_joint_loss(self._timeline, accounts)) else []

    def _select_later(self, cell: Cell, reads: Sequence[Access]) -> list[Access]:
        """Return the reads that began after the last acknowledgement of a write."""
        ends = (self._timeline.returned[write.row] for write in cell.writes)
        last = max((end for end in ends if end != NEVER), default=-1)
        return [read for read in reads if self._timeline.invoked[read.row] > last]

    def _list_required(self, cell: Cell, reads: Sequence[Access], due: int) -> list[Access]:
        invoked, returned = self._timeline.invoked, self._timeline.returned
        start = min(invoked[read.row] for read in reads)
        return [
            write
            for write in cell.writes
            if not write.is_optional and invoked[write.row] < due and returned[write.row] < start
        ]

    def may_sums_lag(self) -> bool:
        """Whether a read was seen to lag, or the level permits that and there may be replicas."""
        if self._promise.permits_reordering and not self._timeline.history.metadata.has_one_node:
            return True
        return has_lagging_sum(self._timeline, self._cells)


def _is_plainly_kept(cell: Cell) -> bool:
    """Whether it is an element with one write that every read shows: the usual case, and much faster."""
    if cell.is_sum or not cell.element or len(cell.writes) > 1:
        return False
    return all(read.value is cell.writes[0].value for read in cell.reads)
