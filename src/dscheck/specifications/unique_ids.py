"""Generators of unique ids and of increasing sequence numbers.

    UniqueIds    the state is the set of issued ids    generate -> 7 is refused in the state {3, 7}
    Sequence     the state is the last number          next -> 7 is refused in the state 7; read -> 7 is not

A call whose result is UNKNOWN or None shows no id or number, so it changes nothing.
"""

from collections.abc import Collection, Hashable, Iterable
from typing import Any

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import typed_key
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader
from dscheck.specifications.numbers import exact, format_number, is_number, to_number
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Specification,
    describe_quoted_number,
    format_literal,
    has_overrides,
)


class UniqueIds(Specification):
    """A generator of ids: `generate` returns a value of any type that it has never returned before.

    On the command line, it is `--model unique-ids`.

    Args:
        initial: only None.
        repeated: set by the checker to the ids that occur twice in a history; leave it out.
    """

    name = "unique-ids"
    declarations = (
        Function(
            "generate",
            ("next_id",),
            argument=ArgumentKind.NONE,
            result=ResultKind.VALUE,
            effect=Effect.UPDATE,
        ),
    )

    def __init__(self, initial: None = None, repeated: frozenset[Hashable] | None = None) -> None:
        if initial is not None:
            raise DscheckError(f"unique-ids takes no initial value, but was given {format_literal(initial)}")
        self._repeated = repeated
        """The ids that the history returns more than once, if known. Only these need to be stored."""

    def initial(self) -> Hashable:
        return frozenset()

    def step(self, state: Any, call: Call) -> Any:
        if self.is_pure(call):
            return state
        key = typed_key(call.result)
        return REFUSED if key in state else state | {key}

    def restricted_to(self, functions: Collection[str], results: Iterable[tuple[Any, int]]) -> UniqueIds:
        """Return an equivalent specification for one history, given each of its results with its count.

        An id that occurs only once can never be refused. Leaving such ids out keeps the states small.
        """
        del functions
        if has_overrides(self, UniqueIds):
            return self
        return UniqueIds(repeated=frozenset(typed_key(result) for result, count in results if count > 1))

    def is_pure(self, call: Call) -> bool:
        """A call leaves the state as it is if its id is unknown, or is known to occur only once."""
        is_known = call.result is not None and call.result is not UNKNOWN
        return not is_known or (self._repeated is not None and typed_key(call.result) not in self._repeated)

    def describe(self, state: Any) -> str:
        return f"{len(state)} issued"


class Sequence(Specification):
    """A generator of increasing numbers, possibly with gaps.

    `next` returns a number greater than all earlier results, and `read` one that is not less.

    On the command line, it is `--model sequence`.

    Args:
        initial: the last number that was issued before the history.
    """

    name = "sequence"
    declarations = (
        Function(
            "next", ("next_val",), argument=ArgumentKind.NONE, result=ResultKind.VALUE, effect=Effect.UPDATE
        ),
        reader("read", "r"),
    )
    # `read` is not pure: after it has returned 7, a `next` must return more than 7.
    pure = ()
    none_is_a_state = True  # None is the state before any number is known

    def __init__(self, initial: Any = None) -> None:
        if initial is not None and not is_number(initial):
            raise DscheckError(
                f"the initial value of a sequence must be a number, not {format_literal(initial)}"
            )
        self.beginning = initial

    def initial(self) -> Hashable:
        return None if self.beginning is None else exact(to_number(self.beginning))

    def step(self, state: Any, call: Call) -> Any:
        if self.is_pure(call):
            return state
        result = exact(to_number(call.result))  # a form in which comparisons involve no rounding
        is_increasing = state is None or result > state or (result == state and call.function == "read")
        return result if is_increasing else REFUSED

    def validate_call(self, call: Call) -> str | None:
        """Return an error message if the call is malformed, and otherwise None."""
        if call.result in (None, UNKNOWN) or is_number(call.result):
            return None
        return (
            describe_quoted_number(call)
            or f"{call.function} must return a number, not {format_literal(call.result)}"
        )

    def is_pure(self, call: Call) -> bool:
        return call.result is None or call.result is UNKNOWN

    def describe(self, state: Any) -> str:
        return "no number yet" if state is None else f"last number {format_number(state)}"
