"""Enumeration and generation of small histories: every order of events, and every choice of operations."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product
from random import Random
from typing import Any

import numpy as np

from dscheck.common.verdict import Verdict
from dscheck.histories.history import INFO, NEVER, OK, History
from dscheck.histories.values import NIL, Values
from history_checker.rows import is_reinterpreted

Choice = tuple[str, Any, Any, int]
"""Function, argument, result, outcome."""


def build_history(
    choices: Sequence[Choice],
    invoked: Sequence[int],
    returned: Sequence[int],
    processes: Sequence[int],
    keys: Sequence[Any] | None = None,
) -> History:
    """Build a history from columns. `returned` is NEVER for an indeterminate operation."""
    values = Values()
    names = tuple(dict.fromkeys(choice[0] for choice in choices))
    return History(
        process=np.array(processes, np.int64),
        function=np.array([names.index(choice[0]) for choice in choices], np.uint16),
        outcome=np.array([choice[3] for choice in choices], np.uint8),
        key=np.array([values.code(key) for key in keys or [None] * len(choices)], np.int64),
        argument=np.array([values.code(choice[1]) for choice in choices], np.int64),
        result=np.array([values.code(choice[2]) for choice in choices], np.int64),
        invoked=np.array(invoked, np.int64),
        returned=np.array(returned, np.int64),
        functions=names,
        values=values,
        line=np.arange(1, len(choices) + 1),
    )


def drop_uninformative_results(history: History) -> History:
    """Replace True from add and remove with nil, unless the same function also returns False."""
    result = history.result.copy()
    true_code, false_code = history.values.code(True), history.values.code(False)
    for function in ("add", "remove"):
        rows = history.calls(function)
        if not (result[rows] == false_code).any():
            result[rows & (result == true_code)] = NIL
    return replace(history, result=result)


def matches_oracle(result: Any, expected: bool) -> bool:
    """Whether a verdict matches brute force, which takes results at face value.

    The checker may instead hold under another reading of the results, if its account says so.
    """
    holds = result.verdict is Verdict.HOLDS
    return holds is expected or (holds and is_reinterpreted(result))


def enumerate_overlaps(outcomes: Sequence[int]) -> Iterator[tuple[list[int], list[int]]]:
    """Yield the positions of every interleaving of events that keeps the invocations in order."""
    count = len(outcomes)

    def extend(started: int, pending: tuple[int, ...], events: list[int]) -> Iterator[list[int]]:
        if started == count and not pending:
            yield events
            return
        if started < count:
            still_pending = (*pending, started) if outcomes[started] == OK else pending
            yield from extend(started + 1, still_pending, [*events, started])
        for operation in pending:
            rest = tuple(other for other in pending if other != operation)
            yield from extend(started, rest, [*events, count + operation])

    for events in extend(0, (), []):
        invoked = [events.index(operation) for operation in range(count)]
        returned = [events.index(count + op) if outcomes[op] == OK else NEVER for op in range(count)]
        yield invoked, returned


def enumerate_concurrent(choices: Sequence[Choice], operations: int) -> Iterator[History]:
    """Yield every history of this size in which each operation has its own process."""
    for chosen in product(choices, repeat=operations):
        for invoked, returned in enumerate_overlaps([choice[3] for choice in chosen]):
            yield build_history(chosen, invoked, returned, range(operations))


def enumerate_sequential(choices: Sequence[Choice], operations: int) -> Iterator[History]:
    """Yield every history of this size without overlaps, for every assignment to processes."""
    for chosen in product(choices, repeat=operations):
        for processes in enumerate_assignments(operations):
            invoked = [2 * index for index in range(operations)]
            returned = [2 * index + 1 if choice[3] == OK else NEVER for index, choice in enumerate(chosen)]
            yield build_history(chosen, invoked, returned, processes)


def enumerate_assignments(count: int) -> Iterator[list[int]]:
    """Yield every assignment of `count` operations to processes, up to renaming."""

    def extend(row: list[int]) -> Iterator[list[int]]:
        if len(row) == count:
            yield row
            return
        for process in range(max(row, default=-1) + 2):
            yield from extend([*row, process])

    yield from extend([])


def with_info(choices: Sequence[tuple[str, Any, Any]]) -> list[Choice]:
    """Return each choice as a successful operation, and each distinct request as an indeterminate one."""
    requests = {
        (function, repr(argument)): (function, argument) for function, argument, _ in choices
    }.values()
    return [
        *((*choice, OK) for choice in choices),
        *((function, argument, None, INFO) for function, argument in requests),
    ]


def generate_history(choices: Sequence[Choice], operations: int, random: Random, *, keys: int = 1) -> History:
    """Generate a history of a few processes, which continue after an indeterminate operation."""
    chosen = [random.choice(choices) for _ in range(operations)]
    invoked, returned, processes = [], [], []
    pending: dict[int, int] = {}
    count = random.randint(2, 4)
    now = 0
    while len(invoked) < operations or pending:
        idle = [process for process in range(count) if process not in pending]
        if len(invoked) < operations and idle and (not pending or random.random() < 0.5):
            processes.append(random.choice(idle))
            if chosen[len(invoked)][3] == OK:
                pending[processes[-1]] = len(invoked)
            invoked.append(now)
            returned.append(NEVER)
        else:
            returned[pending.pop(random.choice(list(pending)))] = now
        now += 1
    chosen_keys = [random.randrange(keys) for _ in chosen] if keys > 1 else None
    return build_history(chosen, invoked, returned, processes, chosen_keys)
