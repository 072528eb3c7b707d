"""The base class of data types that hold elements."""

from collections.abc import Hashable, Iterable
from typing import Any, ClassVar

from dscheck.common.errors import DscheckError
from dscheck.common.formatting import with_article
from dscheck.specifications.equality import typed_key
from dscheck.specifications.specification import Specification, format_literal


class CollectionSpecification(Specification):
    """A data type whose state is a tuple of elements.

    Args:
        initial: a list of the elements that it starts with, in the order of their insertion.
    """

    ordered: ClassVar[bool] = True
    """Whether the order of insertion matters."""
    distinct: ClassVar[bool] = False
    """Whether duplicates are forbidden."""

    def __init__(self, initial: Iterable[Any] | None = None) -> None:
        if isinstance(initial, list):  # histories have tuples
            initial = tuple(initial)
        self.beginning = initial
        elements = () if initial is None else initial
        allowed_types = (tuple,) if self.ordered else (tuple, frozenset)
        if not isinstance(elements, allowed_types):
            raise DscheckError(
                f"{with_article(self.name)} begins with a list of its elements, so its initial value "
                f"cannot be {format_literal(initial)}"
            )
        if self.distinct and len(set(map(typed_key, elements))) < len(elements):
            raise DscheckError(
                f"the initial value of {with_article(self.name)} cannot have duplicates, as "
                f"{format_literal(initial)} has"
            )
        # A function such as `dequeue` returns nil (None) if the collection is empty, so an element nil would
        # be ambiguous. A type with `read`, which returns all elements as a list, has no such problem.
        if None in elements and "read" not in self.functions:
            raise DscheckError(
                f"the initial value of {with_article(self.name)} cannot contain nil: the result nil means "
                "that it is empty"
            )

    def initial(self) -> Hashable:
        return self.make_state(tuple(self.beginning or ()))

    def make_state(self, elements: tuple[Any, ...]) -> Hashable:
        """Return the state with these elements. A subclass sorts them if their order must not matter."""
        return elements

    def describe(self, state: Any) -> str:
        return format_elements(state)


def format_elements(state: Any) -> str:
    """Format a sequence as `[1 2 3]`, a single element without brackets, and none as `empty`."""
    inside = " ".join(map(repr, state))
    return f"[{inside}]" if len(state) > 1 else inside or "empty"
