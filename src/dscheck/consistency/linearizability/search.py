"""Run the engine's general search for an order of operations that a specification allows.

    search = HistorySearch.prepare(history, TransitionTable(Register()))
    search.linearize(limits).violated    # [(0, 1)] if, on object 0, row 1 cannot be linearized

To find out which operations a violation needs, a caller can search again with some of them made optional or
omitted; see the argument `weak`.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck._engine import LinearizationReport, Operations, Prefix, SequentialReport
from dscheck.common.limits import Limits
from dscheck.consistency.linearizability.transition_table import EncodedCalls, TransitionTable
from dscheck.histories.history import NEVER, History, select_rows
from dscheck.histories.values import Codes
from dscheck.specifications.specification import UNKNOWN, Call, Specification
from dscheck.specifications.versioned_kv import VersionedKeyValue

Rows = npt.NDArray[np.int64]
"""History rows, in ascending order."""

REQUIRED: Final = 0
"""An entry of `weak`: the operation counts as recorded. The numbers are the engine's."""
OPTIONAL: Final = 1
OMITTED: Final = 2
UNLIMITED: Final = Limits()


def build_call(history: History, row: int) -> Call:
    operation = history.operation(row)
    result = operation.result if operation.outcome == "ok" else UNKNOWN
    return Call(operation.function, operation.argument, result, operation.process)


def is_pure(history: History, specification: Specification, row: int) -> bool:
    return specification.is_pure(build_call(history, row))


def pair_arguments_with_processes(history: History) -> Codes:
    """Return the value code of (process, argument) for each row.

    The engine treats operations with equal function, argument and result as the same call. If a
    specification depends on the caller, the pair replaces the argument, which keeps the callers apart.
    """
    pairs, inverse = np.unique(np.stack([history.process, history.argument], 1), axis=0, return_inverse=True)
    value, code = history.values.value, history.values.code
    codes = [code((value(process), value(argument))) for process, argument in pairs.tolist()]
    return np.array(codes, np.int64)[inverse.reshape(-1)]


def build_operations(history: History, specification: Specification) -> Operations:
    return Operations(
        history.process,
        history.function,
        history.outcome,
        history.key,
        pair_arguments_with_processes(history) if specification.knows_processes else history.argument,
        history.result,
        history.invoked,
        history.returned,
        keyed=specification.keyed,
    )


@dataclass(frozen=True, slots=True)
class HistorySearch:
    table: TransitionTable
    """The table that the search uses. It may merge states that this history cannot distinguish."""
    history: History
    operations: Operations
    calls: EncodedCalls
    initial: int
    """The number of the initial state in `table`."""
    full_table: TransitionTable
    """The table that distinguishes all states."""

    @classmethod
    def prepare(
        cls, history: History, full_table: TransitionTable, limits: Limits = UNLIMITED
    ) -> HistorySearch:
        """Encode a history's operations.

        Raises DscheckError for unknown functions, and OutOfTimeError if the time limit is reached.
        """
        if isinstance(full_table.specification, VersionedKeyValue):
            from dscheck.consistency.linearizability.whole_store import prepare_store

            history, specification = prepare_store(history, full_table.specification)
            full_table = TransitionTable(specification)
        table = full_table.restrict_to(history)
        operations = build_operations(history, table.specification)
        calls = table.encode_calls(history, operations.classes, limits.seconds)
        return cls(table, history, operations, calls, table.compute_initial_state(), full_table)

    @classmethod
    def prepare_rows(cls, history: History, rows: Rows, full_table: TransitionTable) -> HistorySearch:
        """Encode only these rows. The search numbers them from 0."""
        plain = replace(history, micro=None, invoke_time=None, return_time=None)
        return cls.prepare(select_rows(plain, rows), full_table)

    def linearize(
        self,
        limits: Limits,
        *,
        objects: list[int] | None = None,
        weak: bytes | None = None,
        until: int = NEVER,
        refute: Callable[[int, int, int], bool] | None = None,
    ) -> LinearizationReport:
        """Check whether each object is linearizable.

        Args:
            objects: the numbers of the objects to check; all by default. `operations.keys` has their keys.
            weak: by history row, REQUIRED, OPTIONAL or OMITTED; all are required by default.
            until: the last event position that counts.
            refute: called while the repair search is stuck, with the object's number, the stuck row and the
                units of work that it may spend. It returns True if it has proved a violation of that object.
        """
        return self.table.steps.linearize(
            self.operations,
            self.calls.classes,
            self.calls.effects,
            self.initial,
            objects=objects,
            weak=weak,
            until=until,
            refute=refute,
            seconds=limits.seconds,
            memory=limits.memory,
        )

    def find_longest_prefixes(
        self, limits: Limits, objects: list[int] | None = None, *, until: int = NEVER, last: int | None = 1000
    ) -> list[Prefix]:
        """Return the longest linearizable prefix of each object's operations; none if a limit was reached.

        `last` is the number of events at the end of a prefix for which the order is recorded; None for all.
        """
        return self.table.steps.longest_prefixes(
            self.operations,
            self.calls.classes,
            self.calls.effects,
            self.initial,
            objects=objects,
            until=until,
            last=last,
            seconds=limits.seconds,
            memory=limits.memory,
        )

    def find_sequential_order(
        self, limits: Limits, *, objects: list[int] | None = None, weak: bytes | None = None
    ) -> SequentialReport:
        return self.table.steps.in_program_order(
            self.operations,
            self.calls.classes,
            self.calls.effects,
            self.initial,
            objects=objects,
            weak=weak,
            seconds=limits.seconds,
            memory=limits.memory,
        )
