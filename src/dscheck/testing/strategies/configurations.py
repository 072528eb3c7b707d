"""A minimal online linearizability check, which tracks the set of possible configurations.

A *configuration* is a state, and the pending operations that have already taken effect. For a register:

    event                          configurations afterwards
    write(1) is invoked            (None, {})
    read() is invoked              (None, {})
    the read completes with 1      (1, {write}), because the write must have come first
    the write completes            (1, {})

Had the read returned 2, no configuration would remain, and the history would not be linearizable.

The check only has to handle small generated histories. It is independent of dscheck's history checkers,
because those are tested with these histories.
"""

from collections.abc import Hashable, Mapping
from typing import Any

from dscheck.specifications.specification import Call, Specification
from dscheck.testing.strategies.results import compute_successors

Configuration = tuple[Hashable, frozenset[int]]


class ConfigurationSet:
    """The configurations consistent with the events so far. It is falsy if they are not linearizable."""

    def __init__(self, specification: Specification) -> None:
        self._specification = specification
        self._configurations: set[Configuration] = {(specification.initial(), frozenset())}
        self._pending: Mapping[int, Call] = {}

    def __bool__(self) -> bool:
        return bool(self._configurations)

    def invoke(self, number: int, call: Call) -> None:
        """Add the invocation of the operation `number`.

        The call already carries its result, or UNKNOWN if it never completes.
        """
        self._pending = {**self._pending, number: call}

    def respond(self, number: int) -> None:
        """Add the completion of the operation `number`, which must have taken effect by this point.

        From each configuration, pending operations are linearized in every possible order, until this one is
        among them. Going further is unnecessary, since a later completion can still linearize the others.
        """
        stack, reached = list(self._configurations), set(self._configurations)
        while stack:
            state, linearized = stack.pop()
            if number in linearized:
                continue
            new: set[Any] = {
                (after, linearized | {other})
                for other, call in self._pending.items()
                if other not in linearized
                for after in compute_successors(self._specification, state, call)
            }
            stack += new - reached
            reached |= new
        self._configurations = {
            (state, linearized - {number}) for state, linearized in reached if number in linearized
        }
        self._pending = {other: call for other, call in self._pending.items() if other != number}
