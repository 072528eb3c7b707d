"""`Relaxation`: how the calls on one object map to those of a simpler specification.

The base class changes no call. Its anchors are the blind writes, after which the state does not depend on the
past. That holds for any type. A user's declaration of them is tested in every state that the search has seen.
"""

from collections.abc import Hashable, Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

from dscheck.consistency.linearizability.search import Rows, build_call
from dscheck.histories.history import History
from dscheck.specifications.specification import Call, Specification

Parts = tuple[Hashable, ...]


class Scope(NamedTuple):
    """What a window follows, and from where."""

    parts: Parts
    anchor: int | None
    """Its row; None to begin with the history."""


class Relaxation:
    has_unknown_state = False
    """Whether the initial state of the simpler specification stands for all, so that anchors are optional."""

    def __init__(self, history: History, rows: Rows, specification: Specification) -> None:
        self.history, self.specification = history, specification
        self.rows = rows
        """The calls on the object that did not fail."""
        self._calls: dict[int, Call] = {}

    def get_call(self, row: int) -> Call:
        if row not in self._calls:
            self._calls[row] = build_call(self.history, row)
        return self._calls[row]

    def is_applicable(self) -> bool:
        return True

    def list_parts(self, row: int) -> Iterable[Hashable]:
        """Return the parts that a call names. This and `suspect` only choose what is tried."""
        return (None,)  # the whole object

    @cached_property
    def suspect(self) -> int | None:
        """A row that looks wrong in a quick pass. The search may stall long before it gets there."""
        return None

    def select_rows(self, parts: Parts) -> Rows:
        """Return the rows to translate. A row may be left out if it cannot change these parts."""
        return self.rows

    def is_anchor(self, row: int, parts: Parts) -> bool:
        """Whether `open_window` can begin a window with this completed call."""
        return self.specification.is_blind(self.get_call(row))

    def open_window(self, scope: Scope) -> tuple[Specification, Sequence[Call]] | None:
        """Return the simpler specification, and calls that lead from its initial state to that of the window.

        That state must stand for every state that the object can have just after the anchor, or at first if
        there is none. None means that such a window is not worth a search.
        """
        return None if scope.anchor is None else (self.specification, [self.get_call(scope.anchor)])

    def translate(self, row: int, scope: Scope) -> Call | None:
        """Return a call that allows every step that this row can take; None if no such step changes a part.

        A call that timed out is optional, so its translation need not allow the steps that change nothing.
        """
        return self.get_call(row)

    def describe(self, parts: Parts) -> str:
        """Return a noun phrase for these parts; empty for the whole object."""
        return ""


class StoredValue(Relaxation):
    """One key of a key-value store, whose `get` shows the whole state."""

    def is_anchor(self, row: int, parts: Parts) -> bool:
        call = self.get_call(row)
        # The result "" has two meanings: that string, or no value.
        return (call.function == "get" and call.result != "") or super().is_anchor(row, parts)

    def open_window(self, scope: Scope) -> tuple[Specification, Sequence[Call]] | None:
        if scope.anchor is not None and (call := self.get_call(scope.anchor)).function == "get":
            return self.specification, [Call("put", call.result, None)]
        return super().open_window(scope)
