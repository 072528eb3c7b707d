"""How a partitioned log, such as Kafka's, is checked.

A poll may always return nothing, so linearizability would overlook a lost record. The default level is
therefore `exactly-once`. That and the other delivery guarantees are decided by `deliveries.logs`.

A `send` appends a record and returns its offset, a `poll` returns records, and a `commit` stores a group's
offsets, which `committed` returns. A `txn` has a list of sends and polls.
"""

from collections.abc import Sequence

import numpy as np

from dscheck.common.limits import Limits
from dscheck.common.resources import collect_garbage_rarely
from dscheck.consistency.definitions import delivery_levels, replication_levels
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.deliveries.logs import LogChecker
from dscheck.consistency.deliveries.send_results import interpret_send_results
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability.near_linear import logs
from dscheck.consistency.log_records import are_steps, mark_log_operations
from dscheck.consistency.replication import check as replication
from dscheck.consistency.type_interface.algorithm import PerKeyAlgorithm
from dscheck.consistency.type_interface.data_type import DataType, MinimalTest, PartitionObstacle
from dscheck.histories.history import History
from dscheck.histories.values import Codes
from dscheck.specifications.log import Log


class LogType(DataType):
    specification = Log
    limiting_updates = ("send", "commit")
    default_level = "exactly-once"
    guarantees = (*delivery_levels.LEVELS, *delivery_levels.ISOLATION, "lossless", "session-ordered")
    final_read_level = "at-least-once"
    places_final_reads = False
    minimal_test = MinimalTest.READ_AFTER_WRITE
    near_linear = PerKeyAlgorithm(logs.find_violation)

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        """The levels all have the same checker, so the first one selects it."""
        with collect_garbage_rarely():  # each record is an object, and none is in a cycle
            if levels[0] in replication_levels.LEVELS:
                return replication.check_logs(history, levels)
            return deliveries.check(history, LogChecker, levels)

    def interpret_results(self, history: History, *, is_initial_unknown: bool) -> tuple[History, Codes]:
        return interpret_send_results(history)

    def mark_used(self, history: History) -> Rows:
        of_groups = ("commit", "committed", "subscribe") if "commit" in history.functions else ("committed",)
        return mark_log_operations(history) | history.calls(*of_groups)

    def list_further_levels(self, requested: str) -> tuple[str, ...]:
        # a poll may always return nothing, so these two levels overlook a lost record
        return ("at-least-once",) if requested in ("linearizable", "sequentially-consistent") else ()

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        return PartitionObstacle("one poll of a log can read several of its partitions")

    def correct_accesses(self, history: History, rows: Codes, reads: Rows, writes: Rows) -> tuple[Rows, Rows]:
        """A send returns its offset, but does not read. A transaction reads or writes only if it polls or
        sends."""
        functions, writes = history.function[rows], writes.copy()
        reads = np.isin(history.functions, ["poll", "read"])[functions]
        for index in np.flatnonzero(np.isin(history.functions, ["txn"])[functions]).tolist():
            steps = history.values.value(int(history.argument[rows[index]]))
            step_kinds = {step[0] for step in steps} if are_steps(steps) else set()
            reads[index], writes[index] = "poll" in step_kinds, "send" in step_kinds
        return reads, writes
