"""What the search can learn about the application of a reading, beyond its successors.

Collecting that is slow, so it is normally off. Once the search is stuck at an event, it applies it again:

    with interpreter.observer.collect_mismatches() as mismatches:
        interpreter.apply(state, reading, where)
    mismatches[0].text    # "after timeout(s1), s1.term is 3, but the log has 2"

With several logs, it also collects the `Dependencies` of each event.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from dscheck.trace_validation.readings import Reading
from dscheck.trace_validation.semantics.execution import Context, Execution
from dscheck.trace_validation.semantics.mismatch import (
    Mismatch,
)
from dscheck.trace_validation.semantics.state import Location, State, is_variable

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance


@dataclass(slots=True)
class Dependencies:
    """What an event depends on, which shows whether it commutes with the events of other logs.

    If `timeout(s1)` has only the owner s1, and no other log concerns s1, one order of the events is enough.
    """

    owners: set[Any] = field(default_factory=set)
    """The nodes, or the model itself, whose variables it reads or writes."""
    lacks_message: bool = False
    """Whether a receipt found no message. An event of another log may still send it."""
    has_open_receipt: bool = False
    """Whether the log omits a field of a received message, or lists a batch. Another order of the events
    could then offer other matching messages."""


class Observer:
    """Collects mismatches and dependencies, each only while its attribute is not None."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self.mismatches: list[Mismatch] | None = None
        self.dependencies: Dependencies | None = None
        # What the interpreter is trying at the moment.
        self.where = Location("", 0)
        self.reading: Reading | None = None
        self.step: Instance | None = None

    @contextmanager
    def collect_mismatches(self) -> Iterator[list[Mismatch]]:
        self.mismatches = mismatches = list[Mismatch]()
        try:
            yield mismatches
        finally:
            self.mismatches = None

    def reject(self, state: State, mismatch: Mismatch) -> None:
        if self.mismatches is not None:
            self.mismatches.append(replace(mismatch, state=state, reading=self.reading, step=self.step))

    def note_owners(self, run: Execution) -> None:
        """Record the owners of the variables that a run accessed.

        Fault budgets are left out: along a log, they never run out.
        """
        if self.dependencies is not None:
            budgets = self._context.model.layout.budgets.values()
            cells = (*(run.reads or ()), *filter(is_variable, run.old))
            owners = (getattr(cell, "owner", None) for cell in cells if cell not in budgets)
            self.dependencies.owners.update(owners)
