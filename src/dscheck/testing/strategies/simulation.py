"""Makes a history from requests: executes them one at a time, but lets their intervals overlap.

Time is counted in effects. Request number n takes effect between the times n and n + 1. Its `lead` moves its
invocation earlier, and its `lag` moves its completion later:

    request                                effect    invoked    returned
    client 0: write(1), with lag=1         0 to 1    0          2
    client 1: read(), with lead=1          1 to 2    0          2

Every effect lies inside its operation's interval, so the history is linearizable, unless some request has a
`Handling` that a correct system would not use.
"""

from collections.abc import Iterable, Sequence
from copy import copy
from typing import Any, Final, NamedTuple

from dscheck.consistency.interpretation.acknowledgements import list_result_kinds
from dscheck.consistency.interpretation.datatypes import TRANSACTIONS
from dscheck.histories.building import Builder, Micro
from dscheck.histories.history import FAIL, INFO, OK, History
from dscheck.specifications.functions import ResultKind
from dscheck.specifications.specification import UNKNOWN, Call, Specification
from dscheck.specifications.versioned_kv.maps import thaw
from dscheck.testing.strategies.configurations import ConfigurationSet
from dscheck.testing.strategies.results import Response, list_responses


class Handling(NamedTuple):
    outcome: int = OK
    """The outcome that the client sees: OK, FAIL, or INFO (indeterminate)."""
    effects: int = 1
    is_stale: bool = False
    """Whether the result comes from an earlier state."""
    forced_result: Any = None
    """A result to return regardless of the state, or None for the true result."""


NORMAL: Final = Handling()
VALID_HANDLINGS: Final = (NORMAL, Handling(INFO), Handling(INFO, effects=0), Handling(FAIL, effects=0))
"""A correct system may succeed, lose the reply, lose the request, or reject it."""


class Request(NamedTuple):
    function: str
    argument: Any
    key: Any = None
    client: int = 0
    handling: Handling = NORMAL
    choice: int = 0
    """Selects one of the allowed responses."""
    lead: int = 0
    """How much earlier than the start of its effect it is invoked.

    The invocation is never earlier than the completion of the client's previous operation.
    """
    lag: int = 0
    """How much later than the end of its effect it completes.

    The completion is moved earlier if the client's next request takes effect before that.
    """


class SimulatedOperation(NamedTuple):
    request: Request
    result: Any
    invoked: int
    returned: int
    process: str
    """As in Jepsen, a client continues under a new name after an indeterminate operation."""

    def to_call(self, specification: Specification) -> Call:
        """Return the call as a checker sees it.

        For a function of the kind CHANGED, such as a set's `add`, true means that it changed something. But a
        client may also record true as a mere acknowledgement. So that result becomes None, which claims
        neither.
        """
        function, argument = self.request.function, self.request.argument
        is_change = list_result_kinds(specification).get(function) is ResultKind.CHANGED
        result = None if is_change and self.result is True else self.result
        return Call(
            function, argument, result if self.request.handling.outcome == OK else UNKNOWN, self.process
        )


class Simulation:
    def __init__(self, specification: Specification, requests: Iterable[Request] = ()) -> None:
        self.specification = specification
        self.operations: list[SimulatedOperation] = []
        """In the order in which they took effect."""
        self._states: dict[Any, list[Any]] = {}
        """By key, every state that the object has had. Stale reads use the earlier ones."""
        self._last_operation_index: dict[int, int] = {}
        """By client."""
        self._effect_count = 0
        for request in requests:
            self.execute(request)

    def execute(self, request: Request) -> None:
        """Execute a request, or skip it if it is not possible in the current state."""
        states = self._states.setdefault(request.key, [self.specification.initial()])
        call = Call(request.function, request.argument, UNKNOWN, self._get_process_name(request.client))
        responses = self._list_responses(states, call, request.handling)
        if not responses:
            return
        result, state = responses[request.choice % len(responses)]
        # A duplicated request takes effect again, but the client sees only the first result.
        for _ in range(request.handling.effects - 1):
            repeated = list_responses(self.specification, state, call)
            state = repeated[0].next_state if repeated else state
        # A total-queue keeps an element until a client has received it.
        is_unreceived = request.function == "dequeue" and request.handling.outcome == INFO
        if request.handling.effects and not (is_unreceived and self.specification.name == "total-queue"):
            states.append(state)
        idle_since = self._complete_last_operation(request.client)
        self._last_operation_index[request.client] = len(self.operations)
        invoked = max(self._effect_count - request.lead, idle_since)
        # A request takes one unit of time even if it has no effect.
        self._effect_count += 1
        self.operations.append(
            SimulatedOperation(request, result, invoked, self._effect_count + request.lag, call.process)
        )

    def _get_process_name(self, client: int) -> str:
        """Return "c1" for client 0, then "c1/2" after its first indeterminate operation, and so on."""
        crashes = sum(
            request.client == client and request.handling.outcome == INFO for request, *_ in self.operations
        )
        return f"c{client + 1}" + (f"/{crashes + 1}" if crashes else "")

    def _list_responses(self, states: Sequence[Any], call: Call, handling: Handling) -> list[Response]:
        """Return the possible responses, given all states of the object so far.

        A stale response comes from an earlier state, which it must leave unchanged, as a read does. Its
        result must also be impossible in the current state, since it would otherwise be no fault.
        """
        if handling.forced_result is not None:
            return [Response(handling.forced_result, states[-1])]
        responses = list_responses(self.specification, states[-1], call)
        if not handling.is_stale:
            return responses
        current_results = [response.result for response in responses]
        return [
            response
            for state in states[:-1]
            for response in list_responses(self.specification, state, call)
            if response.next_state == state and response.result not in current_results
        ]

    def _complete_last_operation(self, client: int) -> int:
        if client not in self._last_operation_index:
            return 0
        last = self.operations[self._last_operation_index[client]]
        last = last._replace(returned=min(last.returned, self._effect_count))
        self.operations[self._last_operation_index[client]] = last
        return last.returned

    def with_final_request(self, request: Request) -> Simulation:
        """Return a copy with one more request, invoked after all operations have completed."""
        new = copy(self)
        new.operations, new._last_operation_index = [*self.operations], {**self._last_operation_index}
        new._states = {key: [*states] for key, states in self._states.items()}
        new._effect_count = max((operation.returned for operation in self.operations), default=0)
        new.execute(request)
        return new

    def with_drained_queues(self) -> Simulation:
        new = self
        for key in self._states:
            while new._states[key][-1]:
                new = new.with_final_request(Request("dequeue", None, key))
        return new

    def with_delays(self, delays: Sequence[int]) -> Simulation:
        new = copy(self)
        new.operations = []
        for operation in self.operations:
            delay = delays[operation.request.client]
            new.operations.append(
                operation._replace(invoked=operation.invoked + delay, returned=operation.returned + delay)
            )
        return new

    def compute_configurations(self, key: Any) -> ConfigurationSet:
        """Check one object's operations for linearizability. The result is falsy if that fails.

        A failed operation is left out, and an indeterminate one is invoked but never completes.
        """
        configurations = ConfigurationSet(self.specification)
        for _, is_invocation, index in sort_events(self.operations):
            request = self.operations[index].request
            outcome = request.handling.outcome
            if request.key == key and is_invocation and outcome != FAIL:
                configurations.invoke(index, self.operations[index].to_call(self.specification))
            elif request.key == key and outcome == OK:
                configurations.respond(index)
        return configurations

    def build_history(self, datatype: str) -> History:
        # `beginning` is the initial value that the user gave, if any.
        hints = {"datatype": datatype, "initial": self.specification.beginning}
        builder = Builder(hints={name: value for name, value in hints.items() if value is not None})
        rows: dict[int, int] = {}
        for _, is_invocation, index in sort_events(self.operations):
            operation = self.operations[index]
            request, result, process = operation.request, operation.result, operation.process
            # `thaw` turns the frozen form of an argument into the dicts that a history has.
            is_transaction = datatype in TRANSACTIONS
            if is_invocation:
                invocation = (
                    {"micro": request.argument} if is_transaction else {"argument": thaw(request.argument)}
                )
                rows[index] = builder.invoke(process, request.function, key=request.key, **invocation)
                continue
            outcome = request.handling.outcome
            completion = (
                {"micro": _fill_in_reads(request.argument, result)} if is_transaction else {"result": result}
            )
            builder.respond(rows[index], outcome=outcome, **(completion if outcome == OK else {}))
        return builder.build()


def _fill_in_reads(steps: Iterable[Micro], values: Iterable[Any]) -> list[Micro]:
    results = iter(values)
    return [(kind, key, next(results) if kind == "r" else value) for kind, key, value in steps]


def sort_events(operations: Sequence[SimulatedOperation]) -> list[tuple[int, bool, int]]:
    """Return all events in time order, as (time, is invocation, operation index).

    At equal times, completions come first. So an operation that returns at 2 precedes one invoked at 2.
    """
    invocations = [(operation.invoked, True, index) for index, operation in enumerate(operations)]
    returns = [(operation.returned, False, index) for index, operation in enumerate(operations)]
    return sorted([*invocations, *returns])
