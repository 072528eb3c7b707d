"""How queues and stacks are checked.

Clients use the names `push` and `pop` for stacks, queues and heaps alike, so the guess that it is a stack can
be wrong. A violation therefore counts only if the other types have one too. A pass is doubted too, if few
results distinguish it from a faulty queue: see `StackType.find_faulty_rival`.
"""

from collections.abc import Sequence
from functools import partial
from typing import Final

import numpy as np

from dscheck.common.limits import Limits
from dscheck.consistency.definitions import delivery_levels
from dscheck.consistency.definitions.auxiliary_functions import select_settlements
from dscheck.consistency.deliveries import check as deliveries
from dscheck.consistency.deliveries.queues import QueueChecker
from dscheck.consistency.groups import Rows, number_groups
from dscheck.consistency.level_result import LevelResult
from dscheck.consistency.linearizability.near_linear import collections
from dscheck.consistency.linearizability.near_linear.engine import EngineAlgorithm
from dscheck.consistency.type_interface.algorithm import DatatypeRules
from dscheck.consistency.type_interface.data_type import DataType, PartitionObstacle, Rival
from dscheck.histories.history import INFO, NEVER, OK, History, select_rows
from dscheck.histories.values import NIL, Codes
from dscheck.specifications.meanings import PUTS_AND_TAKES
from dscheck.specifications.queue import FifoQueue, PriorityQueue, TotalQueue, UnorderedQueue
from dscheck.specifications.specification import Specification
from dscheck.specifications.stack import Stack

_CONVINCING_OVERTAKES: Final = 3
_CONVINCING_SHARE: Final = 0.25
"""An overtake is a pop or peek that returns an element while an older one waits, as no queue would.

A history counts as that of a stack if it has `_CONVINCING_OVERTAKES` of them, or if they make up this share
of the pops and peeks that returned an element. Both thresholds are heuristics.
"""
_SAMPLE_OPERATIONS: Final = 1000
"""The length of the beginning of a history that is examined first."""
_MIN_HEAP: Final = "priority-queue:largest_first=False"


class QueueType(DataType):
    """A collection with one function that puts an element, and one that takes it."""

    specification: type[Specification]
    returns_written_values = True
    guarantees = delivery_levels.QUEUE_LEVELS
    final_read_level = "at-least-once"
    places_final_reads = False
    is_drained = False
    """Whether the workload empties the collection at its end, so that whatever is left was lost."""

    def check_guarantees(self, history: History, levels: Sequence[str], limits: Limits) -> list[LevelResult]:
        put, take = PUTS_AND_TAKES[self.specification.name]
        return deliveries.check(
            history, partial(QueueChecker, put=put, take=take, is_drained=self.is_drained), levels
        )

    def mark_used(self, history: History) -> Rows:
        return history.calls(*PUTS_AND_TAKES[self.specification.name], *select_settlements(history.functions))

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        if select_settlements(sample.functions):
            return PartitionObstacle("a queue with acks is checked for delivery guarantees")
        return None


class FifoQueueType(QueueType):
    specification = FifoQueue
    near_linear = EngineAlgorithm(collections.QUEUE)
    relaxation = "elements:Elements"


class UnorderedQueueType(QueueType):
    specification = UnorderedQueue
    counts_before_search = True
    near_linear = EngineAlgorithm(collections.UNORDERED_QUEUE)
    relaxation = "elements:Elements"


class TotalQueueType(QueueType):
    """A queue in any order that is emptied at the end, so that each element must have been delivered."""

    specification = TotalQueue
    returns_written_values = False
    default_level = "exactly-once"
    is_drained = True

    def find_partition_obstacle(self, sample: History, *, is_guessed: bool) -> PartitionObstacle | None:
        return PartitionObstacle("a total-queue is checked for delivery guarantees")


class _PriorityAlgorithm(EngineAlgorithm):
    """The algorithm follows the history's hint `order`, so the specification must have the same order."""

    def applies_to(self, history: History, specification: Specification) -> bool:
        assert isinstance(specification, PriorityQueue)
        return specification.largest_first is not history.metadata.least_first

    def select_rules(self, history: History) -> DatatypeRules:
        return collections.LEAST_FIRST if history.metadata.least_first else self.rules


class PriorityQueueType(QueueType):
    specification = PriorityQueue
    near_linear = _PriorityAlgorithm(collections.GREATEST_FIRST)

    def list_look_alikes(self, history: History) -> list[str]:
        return [] if "order" in history.hints else [_MIN_HEAP]


class StackType(QueueType):
    specification = Stack
    near_linear = EngineAlgorithm(collections.STACK)
    relaxation = "elements:Elements"

    def list_look_alikes(self, history: History) -> list[str]:
        return ["queue", _MIN_HEAP]

    def find_faulty_rival(self, history: History) -> Rival | None:
        if not self._has_few_overtakes(history):
            return None
        return Rival("queue", "too few calls show that it is no faulty queue")

    def _has_few_overtakes(self, history: History) -> bool:
        """Whether some results contradict a queue, but too few to show that it is a stack.

        A faulty queue passes as a stack if it rarely holds two elements, and reorders them just then.
        """
        has_element = history.calls("pop", "peek") & (history.outcome == OK) & (history.result != NIL)
        takes = np.flatnonzero(has_element)
        if len(history) > _SAMPLE_OPERATIONS:  # its beginning is usually enough to recognise a stack
            # These takes completed before any later operation began, so no later one affects their count.
            early = takes[
                (takes < _SAMPLE_OPERATIONS) & (history.returned[takes] < history.invoked[_SAMPLE_OPERATIONS])
            ]
            if (
                _count_overtakes(select_rows(history, np.arange(_SAMPLE_OPERATIONS)), early)
                >= _CONVINCING_OVERTAKES
            ):
                return False
        enough = min(_CONVINCING_OVERTAKES, _CONVINCING_SHARE * len(takes))
        return 0 < _count_overtakes(history, takes) < enough


def _count_overtakes(history: History, takes: Codes) -> int:
    """Count the `takes` (pops and peeks) that return an element while an older one certainly waits.

    In `push(1), push(2), pop() -> 2, pop() -> 1`, the first pop overtakes. An element is older if its push
    completed before the other's began. Equal elements are taken to leave in the order of their pushes, as
    from a queue.

    If those four calls run at the positions 0-1, 2-3, 4-5 and 6-7 of the history's events, the arrays are:

        element   arrives   push ends   leaves   last_leaves
        1         0         1           6        6
        2         2         3           4        6

    Element 2 arrives at 2. One push ended before that (`older_count`), and its element leaves at 6 or later.
    The pop of element 2 returned at 5, so the older element was still waiting.
    """
    pushes = np.flatnonzero(history.calls("push") & (history.outcome == OK))
    if not (len(pushes) and len(takes)):
        return 0
    rows, is_pop = np.concatenate([pushes, takes]), history.calls("pop")
    # Number the elements by key and value. A value may be pushed several times, so `turns` then distinguishes
    # its copies: the nth push of a value, and a take that follows n - 1 pops of that value, get the same
    # number.
    elements = number_groups(
        history.key[rows], np.concatenate([history.argument[pushes], history.result[takes]])
    )
    pushed, taken = np.split(elements, [len(pushes)])
    turns = np.concatenate(
        [_count_earlier(pushed, np.ones(len(pushes), np.bool_)), _count_earlier(taken, is_pop[takes])]
    )
    pushed, taken = np.split(number_groups(elements, turns), [len(pushes)])
    # By element: the earliest position at which it can leave, and that at which it can arrive. A pop that
    # timed out (INFO) may have taken any element that no other pop returned. Without such a pop, that element
    # leaves NEVER. An element without a successful push arrives at -1, so that none is older.
    leaves = np.full(len(rows), history.invoked[is_pop & (history.outcome == INFO)].min(initial=NEVER))
    leaves[taken[is_pop[takes]]] = history.invoked[takes[is_pop[takes]]]
    arrives = np.full(len(rows), -1)
    arrives[pushed] = history.invoked[pushes]
    # Sort the pushes by completion, with a running maximum of when their elements leave. Each key is a
    # separate collection. The positions of key number k are shifted by k * span, beyond those of all earlier
    # keys. So one running maximum serves all keys, and an earlier key's element never seems to be waiting.
    span = int(history.returned[rows].max()) + 2
    push_shift, take_shift = np.split(number_groups(history.key[rows]) * span, [len(pushes)])
    ends = history.returned[pushes] + push_shift
    order = np.argsort(ends)
    last_leaves = np.maximum.accumulate((np.minimum(leaves[pushed], span - 1) + push_shift)[order])
    older_count = np.searchsorted(ends[order], arrives[taken] + take_shift)
    is_older_waiting = last_leaves[older_count - 1] > history.returned[takes] + take_shift
    return int(((older_count > 0) & is_older_waiting).sum())


def _count_earlier(groups: Codes, is_counted: Rows) -> Codes:
    """Return, for each entry, the number of counted entries before it in its group.

    >>> _count_earlier(np.array([7, 3, 7, 7]), np.array([True, True, False, True])).tolist()
    [0, 0, 1, 1]
    """
    order = np.argsort(groups, kind="stable")
    totals: Codes = np.cumsum(is_counted[order]) - is_counted[order]
    counts: Codes = np.empty_like(totals)
    counts[order] = totals - totals[np.searchsorted(groups[order], groups[order])]
    return counts
