"""What the searches for losses in registers and in sums share: the order of the calls, and their result."""

from enum import IntEnum, auto
from typing import NamedTuple

from dscheck.consistency.durability.cells import Access, Cell
from dscheck.consistency.operation_formatting import format_value
from dscheck.histories.history import History


class Timeline:
    def __init__(self, history: History) -> None:
        assert history.final is not None
        self.history = history
        self.invoked: list[int] = history.invoked.tolist()
        self.returned: list[int] = history.returned.tolist()
        self.is_final: list[bool] = history.final.tolist()

    def list_final_reads(self, cell: Cell) -> list[Access]:
        return [read for read in cell.reads if self.is_final[read.row]]

    def has_fault_between(self, begin: int, end: int) -> bool:
        return any(event.begin < end and begin < event.end for event in self.history.events)


class Cause(IntEnum):
    """Why a final read differs from what the acknowledged writes leave; the most serious comes first."""

    MISSING = auto()
    """The read lacks a write, which is lost or late."""
    UNKNOWN = auto()
    """No choice of the writes gives its value, which therefore does not show whether one is missing."""
    UNDECIDED = auto()
    """The search for an explanation has reached its limit, or the history has no values to compare."""
    PERMITTED = auto()
    """The run's level permits it."""


class Loss(NamedTuple):
    """Writes of one cell that a final read lacks."""

    key: object
    rows: tuple[int, ...]
    """The calls that show the loss, including the final read."""
    sentence: str
    is_everywhere: bool
    """Whether all final reads of the cell lack them."""
    cause: Cause = Cause.MISSING
    may_be_reordered: bool = False
    """Whether it is unproven only because the store may have replicas, among which the earlier write won."""


def format_key(key: object, without_key: str) -> str:
    return without_key if key is None else f"key {format_value(key)}"
