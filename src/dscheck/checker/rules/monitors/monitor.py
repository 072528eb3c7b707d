"""The base class of monitors: deterministic automata that check a consistency level during a search.

Each event moves the monitor to another `MonitorState`, whose `verdict` says whether the property holds for
the events so far. Two paths with different histories are merged if they lead to the same monitor state.

A monitor numbers its states as they appear, and the engine stores its transitions as a table of these
numbers. For a register that starts as nil, a monitor of linearizability goes through states like these:

    event                    state                         verdict
    c1 invokes write(1)      write(1) is pending           True
    c1 gets its response     the register holds 1          True
    c2 invokes read()        it holds 1, read is pending   True
    c2 gets nil              no order explains the events  False
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from typing import Any

from dscheck.checker.notation.introspection import Ranked
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import Event, Invoked
from dscheck.checker.rules.monitors.steps import StepTable
from dscheck.checker.rules.slot import Update


class MonitorState(Ranked):
    """A state of a monitor. States are interned, so they are compared by identity."""

    def __init__(self, number: int, describe: Callable[[], str], verdict: bool | str) -> None:
        self._rank, self._describe = number, describe
        self.verdict = verdict
        """Whether the property holds so far, or an error message if the operations are malformed."""

    @property
    def number(self) -> int:
        return self._rank

    def __repr__(self) -> str:
        return self._describe()


class Monitor(ABC):
    def __init__(self, steps: StepTable, may_crash: bool) -> None:
        """The subclass adds the initial state to `values`.

        With `may_crash`, a client may invoke an operation while its previous one is pending. The previous one
        is then abandoned: its outcome stays unknown. Otherwise that is an error.
        """
        self._steps, self._may_crash = steps, may_crash
        self._clients: dict[int, Node] = {}
        self.values: list[MonitorState] = []
        """All states so far; the first is the initial state."""

    @property
    def start(self) -> MonitorState:
        return self.values[0]

    def number(self, value: Any) -> int:
        assert isinstance(value, MonitorState)
        return value.number

    def after(self, before: MonitorState, event: Event) -> MonitorState:
        return self.values[self.successors([before.number], event)[0]]

    @abstractmethod
    def successors(self, before: Sequence[int], event: Event) -> list[int]:
        """Return the successor of each state for an event, by number."""

    def check(self, event: Event) -> None:
        if isinstance(event, Invoked):
            self._steps.check(event.function)

    def _client(self, event: Event) -> int:
        """Return the number of the event's client, which is its node's position among the model's nodes."""
        client: int = event.process._rank
        self._clients.setdefault(client, event.process)
        return client

    def _name(self, client: int) -> str:
        return self._clients[client].name


class EventUpdate(Update):
    """An event as a function from monitor state to monitor state.

    A step applies this function without reading the monitor's state. The step's cached result is then valid
    for every monitor state, and the engine only looks up the successor in the table of the event.
    """

    def __init__(self, monitor: Monitor, event: Event) -> None:
        self._monitor, self._event = monitor, event

    def __call__(self, value: Any) -> MonitorState:
        return self._monitor.after(value, self._event)

    def apply_to_numbers(self, before: Sequence[int]) -> list[int]:
        return self._monitor.successors(before, self._event)


def describe_double_invocation(event: Event) -> str:
    return f"{event}, but its previous operation is still pending"


def describe_unmatched_completion(event: Event) -> str:
    return f"{event}, but it has no pending operation"
