"""Oracle for linearizability (Herlihy and Wing) and sequential consistency: try every order."""

from __future__ import annotations

from collections.abc import Hashable

from dscheck.histories.history import FAIL, OK, History
from dscheck.specifications.specification import UNKNOWN, Call, Specification
from support.specifications import next_states


def is_linearizable(history: History, spec: Specification) -> bool:
    """Whether some order of one object's operations respects real time and the specification."""
    return _has_valid_order(history, spec, lambda a, b: history.returned[a] < history.invoked[b])


def is_linearizable_in_process_order(history: History, spec: Specification) -> bool:
    """Like `is_linearizable`, but also respect each process's order when its events have equal times."""
    return _has_valid_order(
        history,
        spec,
        lambda a, b: (
            history.returned[a] < history.invoked[b]
            or (
                history.outcome[a] == OK
                and history.process[a] == history.process[b]
                and history.invoked[a] < history.invoked[b]
            )
        ),
    )


def is_sequentially_consistent(history: History, spec: Specification) -> bool:
    """Whether some order respects each process's order and the specification.

    An indeterminate operation may take effect at any time after its process's earlier operations.
    """
    return _has_valid_order(
        history,
        spec,
        lambda a, b: (
            history.outcome[a] == OK
            and history.process[a] == history.process[b]
            and history.invoked[a] < history.invoked[b]
        ),
    )


def _has_valid_order(history: History, spec: Specification, precedes) -> bool:  # type: ignore[no-untyped-def]
    rows = [row for row in range(len(history)) if history.outcome[row] != FAIL]
    required = {row for row in rows if history.outcome[row] == OK}
    calls = {}
    for row in rows:
        operation = history.operation(row)
        result = operation.result if row in required else UNKNOWN
        calls[row] = Call(operation.function, operation.argument, result, operation.process)
    seen: set[tuple[frozenset[int], Hashable]] = set()

    def extend(remaining: frozenset[int], state: Hashable) -> bool:
        if not remaining & required:
            return True
        if (remaining, state) in seen:
            return False
        seen.add((remaining, state))
        enabled = (
            row for row in remaining if not any(precedes(other, row) for other in remaining if other != row)
        )
        return any(
            extend(remaining - {row}, after)
            for row in enabled
            for after in next_states(spec, state, calls[row])
        )

    return extend(frozenset(rows), spec.initial())


def get_call(history: History, row: int) -> Call:
    operation = history.operation(row)
    result = operation.result if operation.outcome == "ok" else UNKNOWN
    return Call(operation.function, operation.argument, result, operation.process)


def list_states_during(history: History, spec: Specification, stuck: int) -> set[Hashable]:
    """The states just before `stuck`, in all orders up to its completion; it has any result, or no effect."""
    end = history.returned[stuck]
    operation = history.operation(stuck)
    unknown = Call(operation.function, operation.argument, UNKNOWN, operation.process)
    found = set()

    def extend(remaining: set[int], state: Hashable, seen: Hashable) -> None:
        if all(history.returned[row] > end for row in remaining):
            found.add(seen)
            return
        for row in remaining:
            if any(history.returned[other] < history.invoked[row] for other in remaining):
                continue
            if row == stuck:
                for after in {state, *next_states(spec, state, unknown)}:
                    extend(remaining - {row}, after, state)
            else:
                for after in next_states(spec, state, get_call(history, row)):
                    extend(remaining - {row}, after, seen)

    rows = {row for row in range(len(history)) if history.outcome[row] != FAIL and history.invoked[row] < end}
    extend(rows, spec.initial(), None)
    return found
