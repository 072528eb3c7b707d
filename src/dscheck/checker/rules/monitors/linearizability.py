"""The monitor of @linearizable: an automaton over the invocations and completions of client operations.

Its state is the set of *configurations* that are still possible. A configuration is one way to linearize the
events so far: a state of the specification, and the pending operations that have already taken effect. For a
register that starts with 0:

    c1 invokes write(1)     0; the write is linearized only when a result requires it
    c2 invokes read()       0
    c2 gets 1               1 by c1's write(1)
    c2 invokes read()       1 by c1's write(1)
    c2 gets 0               nothing is possible, so the property is violated

Completed operations are dropped, so the monitor stays finite even if clients never stop. The engine computes
the configurations (engine/model/src/monitor/). This class translates events to its numbers, and its states
to text.
"""

from collections.abc import Hashable, Sequence
from functools import partial

from dscheck._engine import LinearizabilityMonitor
from dscheck.checker.notation.operations import Abandoned, Event, Failed, Invoked, Responded
from dscheck.checker.rules.monitors.monitor import (
    Monitor,
    MonitorState,
    describe_double_invocation,
    describe_unmatched_completion,
)
from dscheck.checker.rules.monitors.steps import StepTable


class Linearizability(Monitor):
    """An operation that a client has abandoned may take effect at any later time, or never."""

    def __init__(self, steps: StepTable, may_crash: bool) -> None:
        super().__init__(steps, may_crash)
        self._engine_monitor = LinearizabilityMonitor(steps, steps.start(), may_crash)
        self._numbers: dict[Hashable, int] = {}
        self._events: dict[int, Event] = {}
        self._wrap_new_states()

    def successors(self, before: Sequence[int], event: Event) -> list[int]:
        after = self._engine_monitor.after(self._intern_event(event), list(before))
        self._wrap_new_states()
        return after

    def _intern_event(self, event: Event) -> int:
        identity = event.identity()
        if identity not in self._numbers:
            client = self._client(event)
            match event:
                case Invoked():
                    operation = self._steps.operation(event.function, event.argument, event.process.name)
                    number = self._engine_monitor.invoked(client, operation)
                case Responded():
                    number = self._engine_monitor.responded(client, self._steps.result(event.result))
                case Failed():
                    number = self._engine_monitor.failed(client)
                case Abandoned():
                    number = self._engine_monitor.abandoned(client)
            self._numbers[identity] = number
            self._events[number] = event
        return self._numbers[identity]

    def _wrap_new_states(self) -> None:
        """Create a `MonitorState` for each new state of the engine's monitor."""
        for number in range(len(self.values), len(self._engine_monitor)):
            verdict, event = self._engine_monitor.verdict(number)
            if verdict == "holds":
                self.values.append(MonitorState(number, partial(self._describe, number), True))
            elif verdict == "violated":
                self.values.append(MonitorState(number, lambda: "nothing is possible", False))
            else:  # "already pending" or "not pending", and `event` is the number of the malformed event
                explain = (
                    describe_double_invocation
                    if verdict == "already pending"
                    else describe_unmatched_completion
                )
                text = explain(self._events[event])
                self.values.append(MonitorState(number, partial(str, text), text))

    def _describe(self, number: int) -> str:
        pending, configurations = self._engine_monitor.content(number)
        operations = dict(pending)
        return " or ".join(
            sorted({self._describe_configuration(operations, *entry) for entry in configurations})
        )

    def _describe_configuration(
        self, operations: dict[int, int], state: int, linearized: Sequence[int]
    ) -> str:
        """Return a text such as "1 by c1's write(1)".

        `operations` has each client's pending operation, `state` is the specification's state, and
        `linearized` lists the clients whose operations have taken effect.
        """
        causes = [
            f"{self._name(client)}'s {self._steps.describe_operation(operations[client])}"
            for client in linearized
        ]
        text = self._steps.describe_state(state)
        return f"{text} by {' and '.join(causes)}" if causes else text
