"""The built-in collections with two more functions: `size` and `is_empty`.

These depend on all elements at once, so the algorithms that follow single elements do not apply. A history
gets one of these classes only if it has such calls, and then goes to the general search. The plain classes
lack the two names, so that a user's subclass of one is free to define them.
"""

from typing import Any, Final

from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind
from dscheck.specifications.queue import FifoQueue, PriorityQueue, UnorderedQueue
from dscheck.specifications.sets import Set
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification, format_literal
from dscheck.specifications.stack import Deque, Stack


def _declare(name: str, *synonyms: str) -> Function:
    """Delivery guarantees ignore these calls, whatever their shape. So only `validate_call` checks that."""
    return Function(
        name, synonyms, argument=ArgumentKind.IGNORED, result=ResultKind.VALUE, effect=Effect.READ
    )


SIZE_FUNCTIONS: Final = (_declare("size", "len", "length"), _declare("is_empty"))


def validate_size_call(call: Call) -> str | None:
    if call.argument not in (None, call.result):  # a log may have one value for both
        return f"{call.function} takes no argument, but was called with {format_literal(call.argument)}"
    result_type, expected = (int, "an integer") if call.function == "size" else (bool, "true or false")
    if call.result is UNKNOWN or type(call.result) is result_type:
        return None
    return f"{call.function} must return {expected}, not {format_literal(call.result)}"


class Sized(CollectionSpecification):
    """The first base of each class below. It passes all other calls on to the second."""

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "size":
            return state if call.returned(len(state)) else REFUSED
        if call.function == "is_empty":
            return state if call.returned(not state) else REFUSED
        return super().step(state, call)

    def validate_call(self, call: Call) -> str | None:
        if call.function in ("size", "is_empty"):
            return validate_size_call(call)
        return super().validate_call(call)

    def is_pure(self, call: Call) -> bool:
        return call.function in self.pure or super().is_pure(call)


class SizedQueue(Sized, FifoQueue):
    declarations = (*FifoQueue.declarations, *SIZE_FUNCTIONS)


class SizedUnorderedQueue(Sized, UnorderedQueue):
    declarations = (*UnorderedQueue.declarations, *SIZE_FUNCTIONS)


class SizedPriorityQueue(Sized, PriorityQueue):
    declarations = (*PriorityQueue.declarations, *SIZE_FUNCTIONS)


class SizedStack(Sized, Stack):
    declarations = (*Stack.declarations, *SIZE_FUNCTIONS)


class SizedDeque(Sized, Deque):
    declarations = (*Deque.declarations, *SIZE_FUNCTIONS)


class SizedSet(Sized, Set):
    declarations = (*Set.declarations, *SIZE_FUNCTIONS)


SIZED: Final[dict[str, type[Specification]]] = {
    cls.name: cls
    for cls in (SizedQueue, SizedUnorderedQueue, SizedPriorityQueue, SizedStack, SizedDeque, SizedSet)
}
"""By the name of the data type."""


def with_size(specification: Specification) -> Specification:
    """Return the counterpart of a built-in collection, with the same options."""
    sized = SIZED[specification.name]()
    vars(sized).update(vars(specification))
    return sized
