"""Translate the calls on a Python `dict`, `list` or `deque` into those of the built-in data types.

`Recorder.watch` keeps the methods' own names, since a user's specification may have those. Without one, a
list with `append(1)` and `pop(0)` is checked as a deque with `push_back(1)` and `pop_front()`. A method that
no built-in type has, such as `sort`, is an error.

The hint `container` is "mapping" or "sequence", `items` has the initial items of a sequence, and `missing` is
the default of a `Counter` or `defaultdict`.
"""

from dataclasses import replace
from typing import Final

import numpy as np

from dscheck.common.errors import DscheckError
from dscheck.consistency.interpretation.function_names import rename_functions
from dscheck.histories.capture.options import LeftOutOption
from dscheck.histories.history import History, renumber_positions, select_rows
from dscheck.histories.values import NIL
from dscheck.histories.watched_calls import INITIAL_ENTRY, MEMBERSHIP, iter_watched

_DEQUE_FUNCTIONS: Final = {
    "append": "push_back",
    "appendleft": "push_front",
    "pop": "pop_back",
    "popleft": "pop_front",
}
_INDEXING: Final = frozenset({"get", "put", "delete"})
"""The names under which `c[i]`, `c[i] = v` and `del c[i]` are recorded."""
_UNCHECKED_MAPPING_METHODS: Final = frozenset(
    {"setdefault", "pop", "popitem", "update", "clear", "keys", "values", "items", "copy"}
)
_UNCHECKED_SEQUENCE_METHODS: Final = frozenset(
    {"extend", "extendleft", "rotate", "reverse", "sort", "clear", "index", "count", "copy"}
)
_FIX: Final = "make the other calls on the object itself if they only read, or pass your own Specification"


def without_initial_entries(history: History) -> History:
    """Leave out the writes that `watch` has added for the entries that a dict had at the start.

    They are meant for the built-in store, which starts empty, so this is used with a user's own
    specification.
    """
    rows = [row for row, call in iter_watched(history) if call.method == INITIAL_ENTRY]
    if not rows:
        return history
    kept = np.ones(len(history), np.bool_)
    kept[rows] = False
    return renumber_positions(select_rows(history, kept))


def equate_default_with_nil(history: History) -> History:
    """Treat the value that a `Counter` or `defaultdict` gives for a missing key as no value.

    The built-in store returns nil for a missing key, where a `Counter` returns 0. Written values are replaced
    too, so that a read of 0 still matches a write of 0.
    """
    if history.hints.get("missing") is None:
        return history
    code = history.values.code(history.hints["missing"])
    argument, result = (
        np.where(column == code, NIL, column) for column in (history.argument, history.result)
    )
    return replace(history, argument=argument, result=result)


def translate_container_calls(history: History) -> tuple[History, dict[int, LeftOutOption]]:
    """Turn the calls on a list into those of a deque. Raises DscheckError if no type has all the methods.

    The calls on a dict already have the names of the built-in store. A list that is only indexed is checked
    as such a store too, with the indexes as keys. That is inexact: the store starts empty, and `c[-1]` and
    `c[2]` may be one item. So the second result maps each key to a `LeftOutOption`, a text that says what
    else could explain a violation on that key. In all other cases it is empty.
    """
    container, functions = history.hints.get("container"), set(history.functions) - {MEMBERSHIP}
    if container == "mapping" and (others := functions & _UNCHECKED_MAPPING_METHODS) and functions != {"pop"}:
        raise _build_error(history, "dict", "get, [], del and in", others)
    if container != "sequence":
        return history, {}
    if functions <= _INDEXING:
        unknown_items = LeftOutOption("the first items of the list, or another index of the same item")
        return history, dict.fromkeys(np.unique(history.key).tolist(), unknown_items)
    if not functions <= {*_DEQUE_FUNCTIONS, *_INDEXING, *_UNCHECKED_SEQUENCE_METHODS}:
        return history, {}  # a list has no such method, so the user has renamed the functions
    if others := functions - _DEQUE_FUNCTIONS.keys():
        raise _build_error(history, "list or deque", "append, appendleft, pop and popleft", others)
    history = rename_functions(_resolve_pop_indexes(history), _DEQUE_FUNCTIONS)
    if history.metadata.initial is None and (items := history.hints.get("items")):
        history = history.with_initial(items)
    # `watched` has the details of the original Python calls, which the translated ones do not match.
    return replace(history, watched=None), {}


def _resolve_pop_indexes(history: History) -> History:
    """Make `pop(0)` a `popleft()`, and `pop(-1)` a `pop()`."""
    pops, code = history.calls("pop"), history.values.code
    if not np.isin(history.argument[pops], (NIL, code(0), code(-1))).all():
        raise _build_error(history, "list", "append, pop() and pop(0)", {"pop with another index"})
    functions = tuple(dict.fromkeys([*history.functions, "popleft"]))
    function = history.function.copy()
    function[pops & (history.argument == code(0))] = functions.index("popleft")
    return replace(
        history, functions=functions, function=function, argument=np.where(pops, NIL, history.argument)
    )


def _build_error(history: History, container: str, checked: str, others: set[str]) -> DscheckError:
    names = ", ".join(sorted({"[]" if name in _INDEXING else name for name in others}))
    return DscheckError(
        f"{history.name} has calls of {names}, but a watched {container} can be checked only with "
        f"{checked}: {_FIX}"
    )
