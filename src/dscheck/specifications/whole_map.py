"""A map that is checked as one object, so that calls such as `size` can concern all keys.

It is not in the catalogue, since other formats have the keys apart from the arguments, as `kv` does. So it is
checked like a user's type. A state is the sorted tuple of its (key, value) pairs.
"""

from collections.abc import Hashable
from typing import Any, Final

from dscheck.specifications.equality import same, sort_canonically
from dscheck.specifications.functions import ArgumentKind, Effect, Function, ResultKind, reader, writer
from dscheck.specifications.sized import SIZE_FUNCTIONS, validate_size_call
from dscheck.specifications.specification import (
    REFUSED,
    Call,
    Specification,
    describe_bad_argument,
)

_WRITES: Final = ("put", "get_and_put", "put_if_absent")
_REMOVALS: Final = ("delete", "remove")
_CONDITIONAL: Final = {"replace": 2, "replace_if_equal": 3, "remove_if_equal": 2}
"""The updates that need a value for the key, with the number of their arguments."""


def _declare(name: str, result: ResultKind, effect: Effect) -> Function:
    return Function(name, argument=ArgumentKind.VALUE, result=result, effect=effect)


class WholeMap(Specification):
    """A map, as in Java. Its calls have their key in the argument.

    `put`, `get_and_put` and `put_if_absent` take `[key, value]`. `get`, `delete`, `remove` and `contains_key`
    take a key. The results of `put`, `delete` and `clear` are ignored. The other updates return the previous
    value, or None; or else whether they changed the map, as true or false.

    `replace` takes `[key, value]`, and writes only if the key exists. `replace_if_equal` takes
    `[key, old, new]`, and `remove_if_equal` `[key, old]`; both return whether the key had that value.
    `get_or_default` takes `[key, default]`.
    """

    name = "map"
    declarations = (
        reader("get", argument=ArgumentKind.VALUE),
        writer("put", "set"),
        writer("get_and_put", result=ResultKind.VALUE_OR_NIL),
        writer("put_if_absent", result=ResultKind.VALUE_OR_NIL),
        _declare("delete", ResultKind.ACKNOWLEDGEMENT, Effect.REMOVE),
        _declare("remove", ResultKind.VALUE, Effect.REMOVE),
        _declare("replace", ResultKind.VALUE_OR_NIL, Effect.WRITE),
        _declare("replace_if_equal", ResultKind.BOOLEAN, Effect.WRITE),
        _declare("remove_if_equal", ResultKind.BOOLEAN, Effect.REMOVE),
        _declare("get_or_default", ResultKind.VALUE, Effect.READ),
        _declare("contains_key", ResultKind.BOOLEAN, Effect.READ),
        _declare("contains_value", ResultKind.BOOLEAN, Effect.READ),
        Function(
            "clear", argument=ArgumentKind.NONE, result=ResultKind.ACKNOWLEDGEMENT, effect=Effect.REMOVE
        ),
        *SIZE_FUNCTIONS,
    )

    def initial(self) -> Hashable:
        return ()

    def step(self, state: Any, call: Call) -> Any:
        if call.function == "clear":
            return ()
        if call.function in self.pure:
            return state if call.returned(_observe(state, call)) else REFUSED
        if call.function in _CONDITIONAL:
            return _update_existing(state, call)
        key = call.argument[0] if call.function in _WRITES else call.argument
        previous = _look_up(state, key)
        others = tuple(entry for entry in state if not same(entry[0], key))
        if call.function in _REMOVALS:
            after = others
        elif call.function == "put_if_absent" and previous is not None:
            after = state
        else:
            after = sort_canonically((*others, call.argument))
        if call.function in ("put", "delete"):
            return after
        is_flag = isinstance(call.result, bool) and not isinstance(previous, bool)
        if is_flag and call.function != "get_and_put":
            return after if call.returned(len(after) != len(state)) else REFUSED
        return after if call.returned(previous) else REFUSED

    def validate_call(self, call: Call) -> str | None:
        if call.function in ("size", "is_empty"):
            return validate_size_call(call)
        is_list = isinstance(call.argument, tuple)
        if count := {**_CONDITIONAL, "get_or_default": 2}.get(call.function):
            fits = is_list and len(call.argument) == count and None not in call.argument
            return None if fits else describe_bad_argument(call, f"{count} values, none of which is nil")
        if call.function in _WRITES:
            is_entry = is_list and len(call.argument) == 2 and call.argument[1] is not None
            return (
                None if is_entry else describe_bad_argument(call, "[key, value], and a value that is not nil")
            )
        return describe_bad_argument(call, "a single value") if is_list else None

    def describe(self, state: Any) -> str:
        return "{" + ", ".join(f"{key!r}: {value!r}" for key, value in state) + "}"


def _look_up(state: Any, key: Any) -> Any:
    return next((value for other, value in state if same(other, key)), None)


def _update_existing(state: Any, call: Call) -> Any:
    key, *values = call.argument
    previous = _look_up(state, key)
    applies = previous is not None if call.function == "replace" else same(previous, values[0])
    if not call.returned(previous if call.function == "replace" else applies):
        return REFUSED
    if not applies:
        return state
    others = tuple(entry for entry in state if not same(entry[0], key))
    return others if call.function == "remove_if_equal" else sort_canonically((*others, (key, values[-1])))


def _observe(state: Any, call: Call) -> Any:
    match call.function:
        case "get":
            return _look_up(state, call.argument)
        case "get_or_default":
            value = _look_up(state, call.argument[0])
            return call.argument[1] if value is None else value
        case "contains_key":
            return _look_up(state, call.argument) is not None
        case "contains_value":
            return any(same(value, call.argument) for _, value in state)
        case "size":
            return len(state)
        case _:
            return not state
