"""The stack and the double-ended queue. A state is the tuple of elements, with the top or back last."""

from typing import Any, ClassVar

from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.functions import Function, reader, taker, writer
from dscheck.specifications.specification import REFUSED, Call, require_element


class Stack(CollectionSpecification):
    """A last-in, first-out stack.

    `push` adds its argument; its result is ignored. `pop` removes and returns the top element, and `peek`
    only returns it. Both return None if the stack is empty.

    On the command line, it is `--model stack`.

    Args:
        initial: a list of the elements that it starts with, the top one last.
    """

    name = "stack"
    declarations: ClassVar[tuple[Function, ...]] = (
        writer("push", "put_nowait", "try_push"),
        taker("pop", "get_nowait", "try_pop", "pop_or_null"),
        reader("peek", "try_peek", "top"),
    )

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "push":
            return (*state, require_element(call))
        if not call.returned(state[-1] if state else None):
            return REFUSED
        return state if call.function == "peek" else state[:-1]

    def is_pure(self, call: Call) -> bool:
        return call.function == "peek" or (call.function == "pop" and call.result is None)


class Deque(CollectionSpecification):
    """A double-ended queue.

    `push_front` and `push_back` add their argument; their results are ignored. `pop_front` and `pop_back`
    remove and return the element at that end, and `peek_front` and `peek_back` only return it. All four
    return None if the deque is empty.

    On the command line, it is `--model deque`.

    Args:
        initial: a list of the elements that it starts with, from front to back.
    """

    name = "deque"
    declarations: ClassVar[tuple[Function, ...]] = (
        writer("push_front", "add_first", "offer_first", "put_first"),
        writer("push_back", "add_last", "offer_last", "put_last"),
        taker(
            "pop_front", "poll_first", "take_first", "remove_first", "remove_first_or_null", "try_pop_front"
        ),
        taker("pop_back", "poll_last", "take_last", "remove_last", "remove_last_or_null", "try_pop_back"),
        reader("peek_front", "peek_first", "get_first", "first_or_null", "front"),
        reader("peek_back", "peek_last", "get_last", "last_or_null", "back"),
    )

    def step(self, state: Any, call: Call) -> Any:
        action, end = call.function.split("_")
        front = end == "front"
        if action == "push":
            return (require_element(call), *state) if front else (*state, require_element(call))
        if not call.returned(state[0 if front else -1] if state else None):
            return REFUSED
        if action == "peek":
            return state
        return state[1:] if front else state[:-1]

    def is_pure(self, call: Call) -> bool:
        action = call.function.split("_")[0]
        return action == "peek" or (action == "pop" and call.result is None)
