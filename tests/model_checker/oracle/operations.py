"""Reference linearizability and sequential consistency: tries every order of the whole history."""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any

from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import Abandoned, Event, Failed, Invoked
from dscheck.checker.notation.properties import specification_of
from dscheck.common.errors import UnpairedOperation
from dscheck.specifications.specification import UNKNOWN, Call, Specification
from model_checker.oracle.identity import identity
from support.specifications import next_states


@dataclass
class Operation:
    """One operation, with the positions of its events in the history."""

    process: Node
    function: str
    argument: Any
    invoked: int
    returned: int | None = None
    result: Any = UNKNOWN


def operations(history: Sequence[Event], on: Hashable, may_crash: bool) -> list[Operation]:
    """Return the operations on one object, in order of invocation."""
    result: list[Operation] = []
    pending: dict[Node, Operation] = {}
    for index, event in enumerate(history):
        if identity(event.on) != identity(on):
            continue
        if isinstance(event, Invoked):
            if event.process in pending and not may_crash:
                raise UnpairedOperation("invoked while another one is pending")
            pending[event.process] = Operation(event.process, event.function, event.argument, index)
            result.append(pending[event.process])
        elif event.process not in pending:
            raise UnpairedOperation("completed without an invocation")
        else:
            operation = pending.pop(event.process)
            if isinstance(event, Failed):
                result.remove(operation)
            elif not isinstance(event, Abandoned):
                operation.returned, operation.result = index, event.result
    return result


def may_crash(model: Model) -> bool:
    """Return whether a client can crash, and so lose its pending operation."""
    budget = model.layout.budgets.get("crash")
    return budget is not None and any(
        start.values.get(budget, model.layout.default(budget)) > 0 for start in model.layout.starts
    )


def history_satisfies(
    model: Model, declared: Declared, args: tuple[Any, ...], history: Sequence[Event]
) -> bool:
    """Check a property on the operations so far, by its definition."""
    all_operations = operations(history, args[0] if args else None, may_crash(model))
    return has_order(all_operations, specification_of(declared, model), declared.kind == "linearizable")


def has_order(all_operations: Sequence[Operation], spec: Specification, real_time: bool) -> bool:
    """Return whether all completed operations, and some of the others, have a legal order."""

    def precedes(a: int, b: int) -> bool:
        first, other = all_operations[a], all_operations[b]
        if real_time:
            return first.returned is not None and first.returned < other.invoked
        # an abandoned operation may take effect at any time after its invocation
        return first.process is other.process and first.returned is not None and first.invoked < other.invoked

    seen: set[Hashable] = set()

    def extend_order(remaining: frozenset[int], state: Hashable) -> bool:
        if all(all_operations[row].returned is None for row in remaining):
            return True
        if (remaining, identity(state)) in seen:
            return False
        seen.add((remaining, identity(state)))
        for row in remaining:
            if any(precedes(other, row) for other in remaining if other != row):
                continue
            operation = all_operations[row]
            call = Call(operation.function, operation.argument, operation.result, operation.process.name)
            if any(extend_order(remaining - {row}, after) for after in next_states(spec, state, call)):
                return True
            if operation.returned is None and extend_order(remaining - {row}, state):
                return True  # it never took effect
        return False

    return extend_order(frozenset(range(len(all_operations))), spec.initial())


def partial_order(history: Sequence[Event]) -> Hashable:
    """Return the partial order of a history: each process's events, with the completions before each.

    No property depends on more. In particular, the order of adjacent invocations, or of adjacent completions,
    makes no difference.
    """
    completed: Counter[Node] = Counter()
    events_of: dict[Node, list[Hashable]] = {}
    for event in history:
        own_events = events_of.setdefault(event.process, [])
        if isinstance(event, Invoked):
            before = frozenset((other, n) for other, n in completed.items() if other is not event.process)
            own_events.append((event.identity(), identity(event.on), before))
        else:
            completed[event.process] += 1
            own_events.append((event.identity(), identity(event.on)))
    return frozenset((process, tuple(events)) for process, events in events_of.items())
