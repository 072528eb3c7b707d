"""How queues and stacks are checked."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from dscheck.common.limits import Limits
from dscheck.consistency.data_types.data_type import DataType
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.deliveries.queues import QueueChecker
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability.near_linear import collections
from dscheck.consistency.linearizability.near_linear.datatype import DatatypeRules
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.histories.history import History
from dscheck.specifications.meanings import PUTS_AND_TAKES
from dscheck.specifications.queue import FifoQueue, PriorityQueue, TotalQueue, UnorderedQueue
from dscheck.specifications.specification import Specification
from dscheck.specifications.stack import Stack


class QueueType(DataType):
    """A collection with one function that puts an element, and one that takes it."""

    specification: type[Specification]
    returns_written_values = True
    guarantees = deliveries.QUEUE_LEVELS
    final_read_level = "at-least-once"
    is_drained = False
    """Whether the workload empties the collection at its end, so that whatever is left was lost."""

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        put, take = PUTS_AND_TAKES[self.specification.name]
        return deliveries.check(
            history, partial(QueueChecker, put=put, take=take, is_drained=self.is_drained), levels
        )

    def mark_used(self, history: History) -> Rows:
        return history.calls(*PUTS_AND_TAKES[self.specification.name])


class FifoQueueType(QueueType):
    specification = FifoQueue
    near_linear = EngineAlgorithm(collections.QUEUE)


class UnorderedQueueType(QueueType):
    specification = UnorderedQueue
    counts_before_search = True
    near_linear = EngineAlgorithm(collections.UNORDERED_QUEUE)


class TotalQueueType(QueueType):
    specification = TotalQueue
    returns_written_values = False
    default_level = "exactly-once"
    is_drained = True


class _PriorityAlgorithm(EngineAlgorithm):
    """Follows the hint "order" ("min" or "max"), and without it takes the greatest element first."""

    def applies_to(self, history: History, specification: Specification) -> bool:
        assert isinstance(specification, PriorityQueue)
        return specification.largest_first is not history.metadata.least_first

    def select_rules(self, history: History) -> DatatypeRules:
        return collections.LEAST_FIRST if history.metadata.least_first else self.rules


class PriorityQueueType(QueueType):
    specification = PriorityQueue
    near_linear = _PriorityAlgorithm(collections.GREATEST_FIRST)


class StackType(QueueType):
    specification = Stack
    near_linear = EngineAlgorithm(collections.STACK)

    def find_look_alike(self, history: History) -> str:
        return "queue"
