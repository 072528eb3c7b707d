"""The monitor of sequential consistency (Lamport 1979): an automaton over the events of client operations.

The operations must have one order that the specification allows, and that keeps each client's own order. Real
time does not matter. For a register that starts with 0:

    c1: write(1)    c2: read() -> 0                holds, even if the read began after the write completed
    c1: write(1)    c2: read() -> 1, read() -> 0   is violated

A future operation may thus have to be ordered before everything that other clients have done, so the
monitor's state has each client's whole history. A model whose clients never stop therefore has infinitely
many states. Only an immediately repeated read with the same result is dropped.

The property is checked in every state, on the operations so far: a read cannot return a value whose write is
invoked later.

An event changes a client's history:

    Invoked      appends a pending operation
    Abandoned    makes the pending operation indeterminate, as after a timeout
    Failed       removes the pending operation, which had no effect
    otherwise    completes the pending operation with its result
"""

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Final, NamedTuple

from dscheck.checker.notation.operations import Abandoned, Event, Failed, Invoked
from dscheck.checker.rules.monitors.monitor import (
    Monitor,
    MonitorState,
    describe_double_invocation,
    describe_unmatched_completion,
)
from dscheck.checker.rules.monitors.steps import StepTable
from dscheck.common.formatting import plural

MAX_OPERATIONS: Final = 32
"""With many more operations, the search for an order in every state would be too slow."""


class ClientOperation(NamedTuple):
    operation: int
    result: int | None = None
    """None if it is not known."""
    is_pending: bool = False
    """Only a client's last operation can be pending."""


class AbandonedOperation(NamedTuple):
    """An indeterminate operation: it takes effect after the client's earlier operations, or never."""

    operation: int
    predecessors: int
    """The number of the client's operations that precede it."""


class ClientHistory(NamedTuple):
    operations: tuple[ClientOperation, ...] = ()
    abandoned: tuple[AbandonedOperation, ...] = ()


Histories = tuple[tuple[int, ClientHistory], ...]
"""The history of each client, ordered by client number."""


class HistoryState(MonitorState):
    def __init__(self, number: int, histories: Histories, text: str, verdict: bool | str) -> None:
        super().__init__(number, partial(str, text), verdict)
        self.histories = histories


class SequentialConsistency(Monitor):
    def __init__(self, steps: StepTable, may_crash: bool) -> None:
        super().__init__(steps, may_crash)
        self._numbers: dict[Histories | str, int] = {}
        """The number of each monitor state, by its histories or its error message."""
        self._intern_histories({})

    def successors(self, before: Sequence[int], event: Event) -> list[int]:
        return [self._successor(self.values[value], event) for value in before]

    def _successor(self, before: MonitorState, event: Event) -> int:
        assert isinstance(before, HistoryState)
        if before.verdict is not True:  # a violation or error is final
            return before.number
        histories = dict(before.histories)
        client = self._client(event)
        history = histories.get(client, ClientHistory())
        operations = history.operations
        is_pending = bool(operations) and operations[-1].is_pending
        if isinstance(event, Invoked):
            if is_pending and not self._may_crash:
                return self._intern_error(describe_double_invocation(event))
            history = self._abandon_last(history) if is_pending else history
            invoked = ClientOperation(
                self._steps.operation(event.function, event.argument, event.process.name), is_pending=True
            )
            history = history._replace(operations=(*history.operations, invoked))
        elif not is_pending:
            return self._intern_error(describe_unmatched_completion(event))
        elif isinstance(event, Abandoned):
            history = self._abandon_last(history)
        elif isinstance(event, Failed):
            history = history._replace(operations=operations[:-1])
        else:
            completed = ClientOperation(operations[-1].operation, self._steps.result(event.result))
            # A repeated read can be ordered right after the first one, where it gets the same result. So
            # dropping it changes no verdict, and a client that polls does not create ever more states.
            is_repeated_read = self._steps.is_pure(completed.operation) and operations[-2:-1] == (completed,)
            history = history._replace(
                operations=operations[:-1] if is_repeated_read else (*operations[:-1], completed)
            )
        return self._intern_histories({**histories, client: history})

    def _abandon_last(self, history: ClientHistory) -> ClientHistory:
        """Mark the client's pending operation as abandoned.

        A pure one is dropped, since it has neither an effect nor a result that could constrain the order.
        """
        *others, last = history.operations
        abandoned = (
            () if self._steps.is_pure(last.operation) else (AbandonedOperation(last.operation, len(others)),)
        )
        return ClientHistory(tuple(others), tuple(sorted([*history.abandoned, *abandoned])))

    def _intern_histories(self, histories: dict[int, ClientHistory]) -> int:
        items = ((client, history) for client, history in histories.items() if history != ClientHistory())
        non_empty = tuple(sorted(items))
        total = sum(len(history.operations) + len(history.abandoned) for _, history in non_empty)
        if total > MAX_OPERATIONS:
            return self._intern_error(
                f"more than {MAX_OPERATIONS} operations, and sequential consistency has to keep them all; "
                "bound the number of invocations, or use @linearizable"
            )
        if non_empty not in self._numbers:
            has_order = self._has_order([history for _, history in non_empty])
            count = plural(total, "operation")
            self._add(non_empty, non_empty, count if has_order else f"no order for {count}", has_order)
        return self._numbers[non_empty]

    def _intern_error(self, message: str) -> int:
        if message not in self._numbers:
            self._add(message, (), message, message)
        return self._numbers[message]

    def _add(self, identity: Histories | str, histories: Histories, text: str, verdict: bool | str) -> None:
        number = len(self.values)
        self.values.append(HistoryState(number, histories, text, verdict))
        self._numbers[identity] = number  # last, so that work interrupted by Ctrl-C is repeated

    def _has_order(self, clients: list[ClientHistory]) -> bool:
        """Search for a legal order of the completed operations; the others may be included or left out.

        A search node is (the number of ordered operations of each client, the abandoned operations not yet
        used, the state of the specification).
        """
        optional = frozenset(  # `number` distinguishes equal ones
            (client, number, abandoned)
            for client, history in enumerate(clients)
            for number, abandoned in enumerate(history.abandoned)
        )
        start = ((0,) * len(clients), optional, self._steps.start())
        seen, todo = {start}, [start]
        while todo:
            positions, remaining, state = todo.pop()
            if all(  # no completed operation is left
                operation.result is None
                for history, position in zip(clients, positions, strict=True)
                for operation in history.operations[position:]
            ):
                return True
            successors = {  # the next operation of one client
                ((*positions[:client], positions[client] + 1, *positions[client + 1 :]), remaining, after)
                for client, history in enumerate(clients)
                if positions[client] < len(history.operations)
                for after in self._states_after(state, history.operations[positions[client]])
            }
            successors |= {  # an abandoned operation whose predecessors are ordered
                (positions, remaining - {(client, number, abandoned)}, after)
                for client, number, abandoned in remaining
                if positions[client] >= abandoned.predecessors
                for _, after in self._steps.effects(state, abandoned.operation)
            }
            todo += successors - seen
            seen |= successors
        return False

    def _states_after(self, state: int, operation: ClientOperation) -> Iterable[int]:
        """Return the states after an operation; one without a result may also be skipped."""
        if operation.result is not None:
            return self._steps.next_states(state, operation.operation, operation.result)
        return [state, *(after for _, after in self._steps.effects(state, operation.operation))]
