"""Recognises the *consumers*: functions that may iterate over a set, but whose code is not instrumented.

A consumer in the table of Python's functions can get a list instead of the set. Any other is *opaque*: the
audit cannot select the order in which it gets the members, so a run in which it gets a set decides nothing.

>>> import statistics
>>> [(is_consumer(one), is_opaque(one)) for one in (len, list, statistics.mode)]
[(False, False), (True, False), (True, True)]
"""

import ast
import builtins
from collections import UserList, deque
from collections.abc import Collection
from operator import attrgetter, itemgetter
from typing import Final

from dscheck.checker.notation.code_index.libraries import find_module, find_package, is_standard
from dscheck.checker.rules.python_functions import Behavior, Order, find_behavior, list_behaviors

SET_METHODS: Final = ("pop", "__iter__")
"""The methods of a set that show its order."""
ITERATING_METHODS: Final = ("update", "subtract", "_make", "from_bytes")
"""Methods of dicts, and class methods, that iterate over their first argument but are not in the table."""
ITERABLE_KEYWORDS: Final = ("iterable", "data", "selectors", "source")
"""The names under which the consumers in the table take an argument that they iterate over."""
_WITHOUT_OPAQUE_CODE: Final = frozenset(
    {"dscheck", "builtins", "collections", "functools", "typing", "types", "abc", "enum", "dataclasses"}
    | {"contextlib", "asyncio", "logging", "copy"}
)
"""The functions of these packages are in the table, or only store a set or pass it on."""
_REJECTING_SETS: Final = frozenset(
    {"json", "hashlib", "zlib", "base64", "struct", "re", "math", "decimal", "fractions", "uuid", "sqlite3"}
    | {"time", "datetime", "os", "posix", "sys", "threading", "contextvars", "inspect", "weakref"}
)
"""These iterate over a set only through a consumer that they get, as in `json.dumps(s, default=list)`."""
_KEEPING_SETS: Final = ("pickle", "marshal", "pprint")
"""These sort a set, or store it so that it is read back as one."""
_TAKE_CLASSES: Final = ("isinstance", "issubclass", "cast", "defaultdict", "field", "var")
"""These may get a class such as `list`, and never call it with an argument."""
_SEQUENCES: Final = (list, deque, UserList)
"""The constructor of a subclass may iterate over its argument."""


def is_consumer(value: object) -> bool:
    if behavior := find_behavior(value):
        return behavior.may_show_order
    return is_opaque(value) and _find_public_package(value) not in _REJECTING_SETS


def needs_consumer(function: object) -> bool:
    """Return whether an opaque function shows the order of a set only through a function that it gets."""
    return _find_public_package(function) in (*_REJECTING_SETS, *_KEEPING_SETS)


def is_opaque(value: object) -> bool:
    if value is attrgetter or type(value) in (attrgetter, itemgetter):  # they only select a part
        return False
    if not callable(value) or find_behavior(value):
        return False
    if isinstance(value, type) and issubclass(value, _SEQUENCES):
        return not find_module(value).startswith("dscheck.checker.")
    package = _find_public_package(value)
    return package not in _WITHOUT_OPAQUE_CODE and is_standard(package)


def names_consumer(node: ast.expr) -> bool:
    name = _get_last_name(node)
    return name in SET_METHODS or any(behavior.may_show_order for behavior in list_behaviors(name))


def list_consumed(call: ast.Call) -> list[ast.expr]:
    """Return the expressions of a call that `Site.bind` may arrange, if they are sets."""
    name = _get_last_name(call.func)
    if name in SET_METHODS and isinstance(call.func, ast.Attribute):
        owner = call.func.value
        return [owner] if not call.args or _get_last_name(owner) == "set" else []
    if name in ITERATING_METHODS and isinstance(call.func, ast.Attribute):
        return call.args
    if name in ("from_iterable", "starmap") or (name == "map" and _has_named_function(call)):
        iterables = call.args[1:] or call.args
        return [*iterables, *(ast.Starred(one, ast.Load()) for one in iterables)]  # their items may be sets
    keywords = [keyword.arg or "key" for keyword in call.keywords]
    behaviors = [behavior for behavior in list_behaviors(name) if behavior.may_show_order]
    if not any(shows_order(behavior, len(call.args), keywords) for behavior in behaviors):
        return []
    is_plain = isinstance(call.func, ast.Name) and not any(isinstance(one, ast.Starred) for one in call.args)
    consumed = [
        argument
        for position, argument in enumerate(call.args)
        if not is_plain or any(position in behavior.iterates for behavior in behaviors)
    ]
    return consumed + [one.value for one in call.keywords if one.arg is None or one.arg in ITERABLE_KEYWORDS]


def list_passed_consumers(call: ast.Call, own: Collection[str]) -> list[ast.expr]:
    """Return the built-in consumers among the arguments, as in `partial(list, s)`. `own` has the locals."""
    name = _get_last_name(call.func)
    if name in _TAKE_CLASSES or name == "map":  # see `list_consumed`
        return []
    arguments = [*call.args, *(keyword.value for keyword in call.keywords)]
    return [one for one in arguments if names_consumer(one) and _is_built_in(one, own)]


def shows_order(behavior: Behavior, count: int, keywords: Collection[str]) -> bool:
    """Return whether a call may show the order of a set. `count` is the number of positional arguments."""
    if behavior.order is Order.ALWAYS:
        return True
    if behavior.calls:  # only members with equal keys can swap
        return count == 1 and "key" in keywords
    return count + len(keywords) > 1  # the start of a sum may be a tuple or list


def _is_built_in(node: ast.expr, own: Collection[str]) -> bool:
    """Return whether it names a built-in function, or a method of a built-in class or of a literal."""
    match node:
        case ast.Attribute(owner):
            return isinstance(owner, ast.Constant) or _is_built_in(owner, own)
        case ast.Name(name):
            return name in vars(builtins) and name not in own
    return False


def _find_public_package(value: object) -> str:
    """`operator` stands for `_operator` too."""
    return find_package(find_module(value)).lstrip("_")


def _has_named_function(call: ast.Call) -> bool:
    return bool(call.args) and not isinstance(call.args[0], ast.Lambda)


def _get_last_name(node: ast.expr) -> str:
    return getattr(node, "attr", "") or getattr(node, "id", "")
