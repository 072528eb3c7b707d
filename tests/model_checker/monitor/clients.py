"""Helpers for monitor tests: client nodes, and generated event sequences."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from hypothesis import strategies as st

from dscheck import Model, Node, action
from dscheck.checker.notation.operations import Abandoned, Event, Failed, Invoked, Responded
from dscheck.checker.rules.monitors.linearizability import Linearizability
from dscheck.checker.rules.monitors.monitor import Monitor, MonitorState
from dscheck.checker.rules.monitors.sequential import SequentialConsistency
from dscheck.checker.rules.monitors.steps import StepTable
from dscheck.specifications.queue import FifoQueue, UnorderedQueue
from dscheck.specifications.register import CasRegister, Register
from dscheck.specifications.sets import Set
from dscheck.specifications.specification import Specification


class Client(Node):
    pass


class Clients(Model):
    def setup(self) -> None:
        self.clients = self.make(Client, 3, "c")

    @action
    def rest(self) -> None: ...


CLIENTS = Clients().clients

MONITORS: dict[str, type[Monitor]] = {
    "linearizable": Linearizability,
    "sequentially_consistent": SequentialConsistency,
}

OPERATIONS: dict[type[Specification], list[tuple[str, Sequence[Any], Sequence[Any]]]] = {
    Register: [("read", [None], [None, 1, 2]), ("write", [1, 2], [None])],
    CasRegister: [
        ("read", [None], [None, 1, 2]),
        ("write", [1, 2], [None]),
        ("cas", [(1, 2), (2, 1), (None, 1)], [True, False]),
    ],
    FifoQueue: [("enqueue", [1, 2], [None]), ("dequeue", [None], [None, 1, 2])],
    UnorderedQueue: [("enqueue", [1, 2], [None]), ("dequeue", [None], [None, 1, 2])],
    Set: [("add", [1, 2], [None]), ("contains", [1, 2], [True, False])],
}
"""The functions of each data type, with the arguments and results to generate."""


def make_monitor(kind: str, spec: Specification, may_crash: bool = True) -> Monitor:
    return MONITORS[kind](StepTable(spec), may_crash)


def feed(monitor: Monitor, events: Sequence[Event]) -> MonitorState:
    """Return the monitor's state after these events."""
    value = monitor.start
    for event in events:
        value = monitor.after(value, event)
    return value


@st.composite
def histories(draw: st.DrawFn, kind: type[Specification], max_events: int = 9) -> tuple[Event, ...]:
    """Generate events: clients invoke, complete, abandon, fail, or crash and invoke again."""
    events: list[Event] = []
    pending: dict[Node, Sequence[Any]] = {}
    for _ in range(draw(st.integers(1, max_events))):
        client = draw(st.sampled_from(CLIENTS))
        choice = draw(st.sampled_from((*["go on"] * 5, "give up", "forget", "fail")))
        if client in pending and choice == "go on":
            events.append(Responded(client, None, draw(st.sampled_from(pending.pop(client)))))
        elif client in pending and choice == "give up":
            del pending[client]
            events.append(Abandoned(client, None))
        elif client in pending and choice == "fail":
            del pending[client]
            events.append(Failed(client, None))
        else:
            function, arguments, results = draw(st.sampled_from(OPERATIONS[kind]))
            events.append(Invoked(client, None, function, draw(st.sampled_from(arguments))))
            pending[client] = results
    return tuple(events)
