"""The set. A state is the sorted tuple of its elements:

state    call             next state
(1,)     add(2) -> True   (1, 2)
(1,)     add(1) -> False  (1,)
(1,)     add(1) -> True   REFUSED
"""

from collections.abc import Hashable
from typing import Any, ClassVar

from dscheck.specifications.collection import CollectionSpecification
from dscheck.specifications.equality import sort_canonically, typed_key
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call


class Set(CollectionSpecification):
    """A set.

    `add` and `remove` return True if they changed it, False if not, or None if that is not reported.
    `contains` returns whether its argument is a member. `read` returns all elements, as a set or a list
    without duplicates.

    On the command line, it is `--model set`.

    Args:
        initial: a list of the elements that it starts with.
    """

    name = "set"
    declarations: ClassVar[tuple[Function, ...]] = (
        writer("add", "insert", "write", "w", "broadcast", result=ResultKind.CHANGED),
        Function(
            "remove",
            ("delete", "discard"),
            argument=ArgumentKind.VALUE,
            result=ResultKind.CHANGED,
            effect=Effect.REMOVE,
        ),
        Function(
            "contains", ("has",), argument=ArgumentKind.VALUE, result=ResultKind.BOOLEAN, effect=Effect.READ
        ),
        reader("read", "r", "members", "elements"),
    )
    """The functions, each with its name and then the other names that a log may use for it."""
    ordered = False
    """The order of insertion does not matter."""
    distinct = True
    """No element occurs twice."""

    def make_state(self, elements: tuple[Any, ...]) -> Hashable:
        return sort_canonically(elements)

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "read":
            return state if _matches_elements(call.result, state) else REFUSED
        is_member = typed_key(call.argument) in map(typed_key, state)
        if call.function == "contains":
            return state if call.returned(is_member) else REFUSED
        changes = is_member if call.function == "remove" else not is_member
        if call.result is not None and not call.returned(changes):
            return REFUSED
        if not changes:
            return state
        if call.function == "add":
            return self.make_state((*state, call.argument))
        return tuple(element for element in state if typed_key(element) != typed_key(call.argument))

    def is_pure(self, call: Call) -> bool:
        """Return whether a call changes no state: it only reads, or is an update that returned False."""
        return call.function in self.pure or call.result is False


def _matches_elements(result: Any, state: tuple[Any, ...]) -> bool:
    """None counts as the empty set."""
    if result is UNKNOWN:
        return True
    elements = () if result is None else result
    if not isinstance(elements, tuple | frozenset):
        return False
    return len(elements) == len(state) and set(map(typed_key, elements)) == set(map(typed_key, state))
