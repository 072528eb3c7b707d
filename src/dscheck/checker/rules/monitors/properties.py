"""Connects @linearizable and @sequentially_consistent to their monitors, the automata that check them.

    @linearizable(Register())
    def atomic(self, name: Literal["x", "y"]) -> None: ...

This gives two `MonitoredProperty` objects. The first covers the events with ``on="x"``, as in ``invoke(c,
"read", on="x")``. Each has its own place, which holds the state of its monitor. A step calls `record` for
each of its events, and the search calls `evaluate` like an invariant.
"""

from collections.abc import Iterable
from operator import attrgetter
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.operations import Event
from dscheck.checker.notation.properties import MONITORED, specification_of
from dscheck.checker.notation.run import Place, Run
from dscheck.checker.notation.values import key
from dscheck.checker.rules.monitors.linearizability import Linearizability
from dscheck.checker.rules.monitors.monitor import EventUpdate, Monitor
from dscheck.checker.rules.monitors.sequential import SequentialConsistency
from dscheck.checker.rules.monitors.steps import StepTable
from dscheck.common.errors import UnpairedOperation

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.model import Model

_MONITORS: dict[str, type[Monitor]] = {
    "linearizable": Linearizability,
    "sequentially_consistent": SequentialConsistency,
}


class MonitoredProperty:
    def __init__(self, model: Model, declared: Declared, args: tuple[Any, ...]) -> None:
        self.declared, self.args = declared, args
        may_crash = model.layout.can_happen("crash")
        self.monitor = _MONITORS[declared.kind](StepTable(specification_of(declared, model)), may_crash)
        self._on = args[0] if args else None
        self.place = Place(model, declared.name, self._on)

    def covers(self, event: Event) -> bool:
        return key(event.on) == key(self._on)

    def record(self, run: Run, event: Event) -> None:
        self.monitor.check(event)  # raises if the specification lacks the event's function
        run.operate(self.place, event.identity(), EventUpdate(self.monitor, event))

    def evaluate(self, run: Run) -> bool:
        verdict = run.view(self.place, "kept", attrgetter("verdict"))
        # A text is an error message: the events are malformed, as with a response without an invocation.
        if isinstance(verdict, str):
            raise UnpairedOperation(verdict)
        return bool(verdict)


def monitored_properties(model: Model, selected: Iterable[str]) -> list[MonitoredProperty]:
    names = set(selected)
    return [
        MonitoredProperty(model, declared, args)
        for kind in MONITORED
        for declared in model.declared(kind)
        if declared.name in names
        for args in model.instances_of(declared)
    ]
