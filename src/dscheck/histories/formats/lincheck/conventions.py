"""Translate the calls in a report of Lincheck by the conventions of Java's collections.

    printed                               read as
    put(1, 5): null                       a write of 5 to the key 1, which had no value before
    remove(1): null                       a delete of the key 1, which did not exist
    removeFirst(): NoSuchElementException the result nil
    remove(): 1, element(): 1             a queue's poll and peek
    offer(1): false                       a call without effect; whether the queue was full is not checked
    offer(): true                         an insertion of some element, if no call returns one

A map with calls such as `size` is checked as one object, and then its keys stay in the arguments.

Any other exception, and a call that was suspended or has hung, has an unknown outcome. For a user's data type
without declarations, none of this applies: several arguments are a list, and the result of an exception is
its name.
"""

import re
from collections.abc import Sequence
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from dscheck.histories.formats.lincheck.report import VOID, Call, parse_value
from dscheck.histories.history import FAIL, INFO, OK
from dscheck.histories.vocabulary import has_own_functions, has_usual_functions
from dscheck.specifications.functions import Effect, simplify_name
from dscheck.specifications.key_value import ABSENT, REMOVED
from dscheck.specifications.meanings import match_functions, may_mean, possible_meanings
from dscheck.specifications.whole_map import WholeMap

_EXCEPTION: Final = re.compile(r"(?:[\w$]+\.)*([\w$]*(?:Exception|Error))(?: #\d+)?")
_UNFINISHED: Final = re.compile(r"<hung>|SUSPENDED|CANCELLED|SUSPENDED \+ CANCELLED")
_NO_RESULTS: Final = (VOID, "kotlin.Unit")
_EMPTY: Final = ("NoSuchElementException", "EmptyStackException")
_QUEUE_NAMES: Final = {"remove": "poll", "element": "peek"}
"""Their meanings if they have no argument."""
_DECREMENTS: Final = {"decrementAndGet": "addAndGet", "getAndDecrement": "getAndAdd"}
_MAP_CALLS: Final = {
    ("replace", 2): "replace",
    ("replace", 3): "replace_if_equal",
    ("remove", 2): "remove_if_equal",
    ("getOrDefault", 2): "get_or_default",
}
"""By the name and the number of arguments, the functions of `WholeMap`."""
_ANY_ELEMENT: Final = "an element"


class Operation(NamedTuple):
    function: str
    key: Any
    argument: Any
    result: Any
    outcome: int


class Layout(Enum):
    """Where the calls have their keys."""

    NO_KEYS = auto()
    BY_KEY = auto()
    WHOLE_MAP = auto()


def choose_layout(calls: Sequence[Call]) -> Layout:
    if has_own_functions() or not any(map(_has_key, calls)):
        return Layout.NO_KEYS
    names = {_name_overload(call) for call in calls}
    only_in_map = match_functions(names, WholeMap()).keys() - match_functions(names, "kv").keys()
    needs_map = any(simplify_name(name) != "putifabsent" for name in only_in_map)
    return Layout.WHOLE_MAP if needs_map else Layout.BY_KEY


def translate_calls(calls: Sequence[Call], layout: Layout) -> list[Operation]:
    operations = [_translate(call, layout) for call in calls]
    return _apply_queue_conventions(operations) if has_usual_functions() else operations


def _name_overload(call: Call) -> str:
    return _MAP_CALLS.get((call.function, len(call.arguments)), call.function)


def _has_key(call: Call) -> bool:
    """Return whether the call can only be that of a map, as `get(k)` and `put(k, v)` are."""
    if simplify_name(call.function) == "putifabsent":
        return len(call.arguments) == 2
    if simplify_name(call.function) == "containskey" or (call.function, len(call.arguments)) in _MAP_CALLS:
        return True
    function = match_functions([call.function], "kv").get(call.function)
    if function is None:
        return False
    return (
        len(call.arguments) == 1 if function.is_lookup else function.overwrites and len(call.arguments) == 2
    )


def _translate(call: Call, layout: Layout) -> Operation:
    function, arguments, text = call.function, call.arguments, call.result.removeprefix("SUSPENDED + ")
    if not arguments and has_usual_functions():
        function = _QUEUE_NAMES.get(function, function)
        if function in _DECREMENTS:
            function, arguments = _DECREMENTS[function], (-1,)
    if layout is Layout.WHOLE_MAP:
        function = _name_overload(call._replace(function=function))
    key = None
    if layout is Layout.BY_KEY and arguments:
        key, arguments = arguments[0], arguments[1:]
    argument = arguments[0] if len(arguments) == 1 else arguments or None
    result = None if text in _NO_RESULTS else parse_value(text)
    outcome = INFO if _UNFINISHED.fullmatch(call.result) else OK
    if text == VOID and not has_own_functions() and _needs_result(function):
        outcome = INFO
    elif exception := _EXCEPTION.fullmatch(text):
        if has_own_functions():
            result = exception[1]
        elif exception[1] in _EMPTY and may_mean(function, lambda meaning: meaning.may_find_nothing):
            result = None
        else:
            outcome = INFO
    elif layout is Layout.WHOLE_MAP and function in ("remove", "delete"):
        function = "delete" if text in _NO_RESULTS else "remove"
    elif layout is not Layout.NO_KEYS and text not in _NO_RESULTS and not isinstance(result, bool):
        if len(call.arguments) == 2 and may_mean(function, lambda meaning: meaning.overwrites):
            # The result is the previous value.
            function = "get_and_put"
        elif layout is Layout.BY_KEY and may_mean(function, lambda meaning: meaning.deletes_key):
            result = ABSENT if result is None else (REMOVED, result)
    return Operation(function, key, argument, result if outcome == OK else None, outcome)


def _needs_result(function: str) -> bool:
    """Lincheck prints every result, also null. So a read without one was edited."""
    meanings = possible_meanings(function)
    return bool(meanings) and all(meaning.needs_result for meaning in meanings)


def _apply_queue_conventions(operations: Sequence[Operation]) -> list[Operation]:
    shows_elements = any(may_return_element(one.function) and one.result is not None for one in operations)
    translated = []
    for operation in operations:
        if operation.key is None and _is_queue_insertion(operation.function):
            if operation.result is False:
                operation = operation._replace(result=None, outcome=FAIL)
            if operation.argument is None and not shows_elements:
                operation = operation._replace(argument=_ANY_ELEMENT)
        translated.append(operation)
    return translated


def _is_queue_insertion(function: str) -> bool:
    """Names that other types have too, such as `add` and `put`, do not count."""
    matches = [match_functions([function], name).get(function) for name in ("queue", "deque")]
    is_insertion = any(match and match.effect is Effect.WRITE for match in matches)
    return is_insertion and not any(match_functions([function], name) for name in ("set", "kv", "log"))


def is_flag_of_write(operation: Operation) -> bool:
    """Return whether it is a call such as `put(1, 5): true`, whose result no built-in type checks."""
    has_key = operation.key is not None or isinstance(operation.argument, tuple)
    is_write = may_mean(operation.function, lambda meaning: meaning.overwrites)
    return has_key and is_write and operation.result is True


def may_return_element(function: str) -> bool:
    return may_mean(function, lambda meaning: meaning.may_find_nothing)
