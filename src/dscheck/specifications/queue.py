"""Queues: FIFO, unordered and by priority.

A state is a tuple of elements. For a FIFO queue:

    state    call               step returns
    (1,)     enqueue(2)         (1, 2)
    (1, 2)   dequeue() -> 1     (2,)
    (1, 2)   dequeue() -> 2     REFUSED

A `dequeue` that returned None is pure, because it is possible only if the queue is empty.
"""

from collections.abc import Hashable, Iterable
from typing import Any, ClassVar, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.equality import same, sort_canonically
from dscheck.specifications.functions import Function, reader, taker, writer
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    OneOf,
    format_literal,
    require_element,
)

_ENQUEUE: Final = writer(
    "enqueue",
    "enq",
    "add",
    "offer",
    "put",
    "put_nowait",
    "push",
    "send",
    "publish",
    "produce",
    "try_enqueue",
    "try_push",
    "try_send",
)
_DEQUEUE: Final = taker(
    "dequeue",
    "deq",
    "poll",
    "take",
    "pop",
    "popleft",
    "shift",
    "get",
    "get_nowait",
    "receive",
    "consume",
    "fetch",
    "recv",
    "try_dequeue",
    "try_pop",
    "try_take",
    "try_receive",
    "try_recv",
    "dequeue_or_null",
    "remove_first",
    "remove_first_or_null",
)


class FifoQueue(CollectionSpecification):
    """A first-in, first-out queue.

    `enqueue` appends its argument; its result is ignored. `dequeue` removes and returns the oldest element,
    and `peek` only returns it. Both return None if the queue is empty.

    On the command line, it is `--model queue`.

    Args:
        initial: a list of the elements that it starts with, the oldest first.
    """

    name = "queue"
    declarations: ClassVar[tuple[Function, ...]] = (_ENQUEUE, _DEQUEUE, reader("peek", "try_peek"))

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "enqueue":
            return (*state, require_element(call))
        if not call.returned(state[0] if state else None):
            return REFUSED
        return state if call.function == "peek" else state[1:]

    def is_pure(self, call: Call) -> bool:
        return call.function == "peek" or (call.function == "dequeue" and call.result is None)


class UnorderedQueue(CollectionSpecification):
    """A multiset.

    `enqueue` adds its argument; its result is ignored. `dequeue` removes and returns any element, or returns
    None if there is none.

    On the command line, it is `--model unordered-queue`.

    Args:
        initial: a list of the elements that it starts with.
    """

    name = "unordered-queue"
    declarations: ClassVar[tuple[Function, ...]] = (_ENQUEUE, _DEQUEUE)
    ordered = False

    def make_state(self, elements: tuple[Any, ...]) -> Hashable:
        return sort_canonically(elements)

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "enqueue":
            return self.make_state((*state, require_element(call)))
        # A dequeue returns None exactly if the queue is empty.
        if call.result is None or not state:
            return state if not state and call.returned(None) else REFUSED
        # The elements that it may have removed: with an UNKNOWN result, any of them.
        indices = list(range(len(state)))
        if call.result is not UNKNOWN:  # equal elements leave the same state, so one of them is enough
            indices = [index for index in indices if same(state[index], call.result)][:1]
        return OneOf.of(state[:index] + state[index + 1 :] for index in indices)

    def is_pure(self, call: Call) -> bool:
        return call.function == "dequeue" and call.result is None


class TotalQueue(UnorderedQueue):
    """An unordered queue that is drained at the end of the history: an element never dequeued is lost.

    Its functions are those of `UnorderedQueue`. By default it is checked for exactly-once delivery, and not
    for linearizability.

    On the command line, it is `--model total-queue`.

    Args:
        initial: a list of the elements that it starts with.
    """

    name = "total-queue"


class PriorityQueue(CollectionSpecification):
    """A queue that returns its greatest element first, or its least with `largest_first=False`.

    `insert` adds its argument; its result is ignored. `poll` removes and returns the first element, and
    `peek` only returns it. Both return None if the queue is empty. Equal elements, such as 1 and 1.0, may
    come in any order.

    On the command line, it is `--model priority-queue`.

    Args:
        initial: a list of the elements that it starts with.
        largest_first: whether the greatest element is first, or else the least.
    """

    name = "priority-queue"
    declarations: ClassVar[tuple[Function, ...]] = (
        writer("insert", "add", "offer", "put", "put_nowait", "push", "enqueue", "try_enqueue", "try_push"),
        taker("poll", "take", "pop", "get_nowait", "dequeue", "try_dequeue", "try_pop", "try_take"),
        reader("peek", "try_peek"),
    )
    ordered = False

    def __init__(self, initial: Iterable[Any] | None = None, largest_first: bool = True) -> None:
        super().__init__(initial)
        self.largest_first = largest_first

    def make_state(self, elements: tuple[Any, ...]) -> Hashable:
        try:
            return tuple(sorted(elements, key=_rank, reverse=self.largest_first))
        except TypeError as error:
            raise DscheckError(
                f"a priority queue cannot order the elements {', '.join(map(format_literal, elements))}: "
                f"{error}"
            ) from error

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "insert":
            return self.make_state((*state, require_element(call)))
        if not state:
            return state if call.returned(None) else REFUSED
        # Any element that equals the head may be first: in (1.0, 1), both. NaN is not `==` to itself, but is
        # the `same` as itself.
        head = state[0]
        firsts = [index for index, element in enumerate(state) if element == head or same(element, head)]
        matching = [index for index in firsts if call.returned(state[index])]
        if call.function == "peek":
            return state if matching else REFUSED
        return OneOf.of(state[:index] + state[index + 1 :] for index in matching)

    def is_pure(self, call: Call) -> bool:
        return call.function == "peek" or (call.function == "poll" and call.result is None)


def _rank(element: Any) -> tuple[Any, str]:
    """Sort equal elements of different types, such as 1 and 1.0, by type, so that a state is canonical."""
    return element, type(element).__name__
