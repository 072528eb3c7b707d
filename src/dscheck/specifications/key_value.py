"""The key-value store, checked one key at a time."""

from bisect import bisect_left
from collections.abc import Collection, Hashable, Iterable
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.specifications.equality import same
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.register import CAS, SWAPS, compare_and_set, validate_cas
from dscheck.specifications.specification import (
    REFUSED,
    UNKNOWN,
    Call,
    Sentinel,
    Specification,
    describe_bad_argument,
    format_literal,
    has_overrides,
)

EXISTED: Final = "existed"
"""The result of a `delete` that found the key. ABSENT is that of one that did not."""
ABSENT: Final = "did not exist"
REMOVED: Final = "removed the value"
"""`(REMOVED, value)` is the result of a `delete` that returned the value which it removed."""
NO_VALUE: Final = "nothing"


class KeyValue(Specification):
    """A key-value store. Each key is checked by itself, so the state is the value of one key.

    `put` replaces the value, and `append` appends its argument to the string; `step` ignores their results.
    `get` returns the value, or None or "" if there is none. `cas` is as for `CasRegister`.

    `delete` removes the value. If its result says whether the key existed, as true and false or 1 and 0 do,
    or which value it had, `verify` checks that too. To `step`, such a result is `EXISTED`, `ABSENT` or
    `(REMOVED, value)`, and any other is ignored.

    On the command line, it is `--model kv`.

    Args:
        initial: the value that every key starts with; by default, none.
    """

    name = "kv"
    declarations = (
        reader("get", "read", "r", "load", "lookup", "find"),
        writer("put", "set", "write", "w", "store", *SWAPS, blind=True),
        writer("append", argument=ArgumentKind.TEXT),
        Function(
            "delete",
            ("del", "remove", "getdel", "get_and_delete", "get_and_remove", "load_and_delete"),
            argument=ArgumentKind.NONE,
            result=ResultKind.CHANGED,
            effect=Effect.REMOVE,
        ),
        CAS,
    )
    none_is_a_state = True
    """`step` may return None, for a key without a value. Otherwise that would count as a missing `return`."""

    def __init__(self, initial: Hashable = None) -> None:
        self.beginning: Hashable = initial

    def initial(self) -> Hashable:
        return self.beginning

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "put":
            return call.argument
        if call.function == "append":
            if not isinstance(state, str | None):
                raise DscheckError(
                    f"{call.function} needs the stored value to be a string, not {format_literal(state)}"
                )
            return ("" if state is None else state) + call.argument
        if call.function == "delete":
            return None if _allows_delete(state, call.result) else REFUSED
        if call.function == "cas":
            return compare_and_set(state, call)
        return state if call.returned(state) or (state is None and call.result == "") else REFUSED

    def restricted_to(self, functions: Collection[str], results: Iterable[tuple[Any, int]]) -> KeyValue:
        """Return an equivalent specification with fewer states, for a history with these functions.

        `results` has each distinct result with its count. With appends, the strings that no read can return
        are merged into one state. That is not done if a cas, or a delete with a checked result, could
        distinguish them.
        """
        if "append" not in functions or "cas" in functions or has_overrides(self, KeyValue):
            return self
        values = [value for value, _ in results]
        return self if any(map(describes_key, values)) else RestrictedKeyValue(self.beginning, values)

    def validate_call(self, call: Call) -> str | None:
        is_valid = call.function != "append" or isinstance(call.argument, str)
        if not is_valid:
            return describe_bad_argument(call, "a string")
        return None if _has_own_step(self) else validate_cas(call)

    def is_pure(self, call: Call) -> bool:
        # A cas that returned false found another value, and so wrote nothing.
        is_refused_cas = call.function == "cas" and call.result is False and not _has_own_step(self)
        return call.function in self.pure or is_refused_cas

    def is_blind(self, call: Call) -> bool:
        # A delete whose result is not checked always succeeds, and leaves None. But a subclass that sets its
        # own `blind` may have given `delete` another meaning.
        is_plain_delete = call.function == "delete" and not describes_key(call.result)
        return call.function in self.blind or (is_plain_delete and self.blind == KeyValue.blind)

    def describe(self, state: Any) -> str:
        return NO_VALUE if state is None else repr(state)


def _has_own_step(specification: KeyValue) -> bool:
    """Whether a subclass overrides `step`, and so may give `cas` another meaning."""
    return type(specification).step is not KeyValue.step


def describes_key(result: Any) -> bool:
    return result in (EXISTED, ABSENT) or (
        isinstance(result, tuple) and len(result) == 2 and result[0] == REMOVED
    )


def _allows_delete(state: Any, result: Any) -> bool:
    if not describes_key(result):
        return True
    if result == ABSENT:
        return state in (None, "")  # as for `get`, an empty string cannot be distinguished from no value
    return state is not None if result == EXISTED else same(state, result[1])


class _Unread(Sentinel):
    """Stands for all strings that are not a prefix of any read result."""


UNREAD: Final = _Unread()


class RestrictedKeyValue(KeyValue):
    """A key-value store that merges all strings that are not a prefix of a read result into one state.

    Otherwise, concurrent appends would give one state for each of their orders. If the only read returns
    "abc", then "ab" is kept, but "ba" and "ca" both become UNREAD: no further append can lead from them to
    "abc".
    """

    def __init__(self, initial: Hashable, results: Iterable[Any]) -> None:
        super().__init__(initial)
        self._read_results = sorted({text for text in results if isinstance(text, str)})

    def step(self, state: Any, call: Call) -> Any:
        if state is UNREAD and call.function in ("get", "append"):
            # An append leaves the string unread. A get fits only if it timed out, since no get returned it.
            return state if call.function == "append" or call.result is UNKNOWN else REFUSED
        after = super().step(state, call)
        return after if not isinstance(after, str) or self._is_prefix_of_read(after) else UNREAD

    def describe(self, state: Any) -> str:
        return "a string that is never read" if state is UNREAD else super().describe(state)

    def _is_prefix_of_read(self, text: str) -> bool:
        # In sorted order, the strings that start with `text` come first among those that are not below it.
        index = bisect_left(self._read_results, text)
        return index < len(self._read_results) and self._read_results[index].startswith(text)
