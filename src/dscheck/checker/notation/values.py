"""The values that a state may hold: their validity, identity, canonical order and formatting.

A value is immutable throughout, and has no content that cannot be compared. The codec (codec.py) turns an
object with containers into such a value, a `Packed`:

>>> is_value((1, frozenset("a"))), is_value((1, ["a"]))
(True, False)

In Python ``True == 1 == 1.0``, and a NamedTuple equals a plain tuple, yet a model can distinguish them. So
states are compared by the `key` of their values, never by a value's own ``==``:

>>> (1, "a") == (True, "a"), key((1, "a")) == key((True, "a"))
(True, False)

The canonical order is a total order of all values that is the same in every process, unlike that of a set:

>>> in_order({"b", 2, "a", 1})
[1, 2, 'a', 'b']
"""

from __future__ import annotations

import re
from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass
from enum import Enum, Flag
from functools import cache, cached_property
from itertools import repeat
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, ClassVar, Final

from dscheck._engine import InvalidValue, Packed, freeze
from dscheck.checker.notation.introspection import Ranked, inspect_type
from dscheck.common.errors import ControlFlow, ModelError
from dscheck.common.formatting import with_article
from dscheck.common.new_builtins import DICT_TYPES, FrozenDict, Sentinel
from dscheck.common.text import escape_unprintable

SCALARS: Final = frozenset((type(None), bool, int, str, bytes))
"""Classes of values without parts, whose own ``==`` compares their whole content."""
MAX_DEPTH: Final = 100
"""The maximum nesting of a value; all traversals are recursive."""
_NATURALLY_ORDERED: Final = ({str}, {int})
"""For a set with one of these classes, `<` gives the same as `order`, and is faster."""
_TOKEN: Final = re.compile(r"""'(?:[^'\\]|\\.)*+'|"(?:[^"\\]|\\.)*+"|, |\w++|.""", re.DOTALL)

_MUTABLE = "which can change in place without the checker noticing"
_OPAQUE = "whose content is opaque, so the checker cannot compare two of them"
_WRITE_RECORD = "write a NamedTuple or a frozen dataclass"


class NotAValue:
    """An object that refers to a part of the state, such as a set variable, and so cannot be stored in it."""

    _invalid_reason: ClassVar[str]
    """Completes the error message "... is": what the object is, and what to write instead."""
    _imitated_class: ClassVar[type | None] = None
    """The built-in class that `isinstance` reports for it."""

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self._imitated_class or type(self)


class CachedKey:
    """An immutable object that caches its `key`."""

    @cached_property
    def _key(self) -> Hashable:
        return _key_of_parts(self)


def key(value: object) -> Hashable:
    """Return the identity of a value: no model can distinguish two values with equal keys."""
    cls = type(value)
    if cls in SCALARS:
        return cls, value
    if cls is tuple:
        # This is `map(key, value)`, with the case of scalars inlined for speed.
        parts: Any = value
        return cls, tuple([(kind, part) if (kind := type(part)) in SCALARS else key(part) for part in parts])
    if cls is Packed or issubclass(cls, Ranked):
        return cls, value
    if cls is frozenset:
        return cls, frozenset(map(key, value))  # type: ignore[call-overload]
    return value._key if isinstance(value, CachedKey) else _key_of_parts(value)


def _key_of_parts(value: object) -> Hashable:
    cls: Any = type(value)
    info = inspect_type(cls)
    if info.has_identity:  # one object for each value, as with classes and functions
        return cls, value
    if info.is_opaque:
        try:
            return Packed, freeze(value)  # a container
        except InvalidValue as error:
            raise ModelError(str(error)) from None
    attributes = tuple(
        [
            (name, (kind, part) if (kind := type(part)) in SCALARS else key(part))
            for name, part in info.attributes(value)
        ]
    )
    return (cls, key(info.content(value)), attributes) if info.content else (cls, attributes)


def order(value: object) -> tuple[Any, ...]:
    """Return a sort key that works across types, and gives the same order in every process."""
    cls = type(value)
    return f"{cls.__module__}.{cls.__qualname__}", _order_within_type(value)


def _order_within_type(value: Any) -> Any:
    """Return a sort key that is compared only with those of values of the same class."""
    cls: Any = type(value)
    if cls in SCALARS:
        return value
    if isinstance(value, Ranked):
        return value._rank
    if isinstance(value, Enum) and not isinstance(value, Flag):
        return list(cls.__members__).index(value.name)
    if isinstance(value, float):
        is_nan = value != value
        return is_nan, 0.0 if is_nan else value, repr(value)  # the repr separates 0.0 and -0.0
    if cls is Packed:
        return order(value.thaw())
    if cls is tuple or issubclass(cls, list | deque):
        return tuple(map(order, value))
    if issubclass(cls, DICT_TYPES):
        return sorted(map(order, value.items())), tuple(map(order, value))
    if cls is frozenset or issubclass(cls, set):
        return len(value), sorted(map(order, value))
    if _is_record(value):
        return tuple(order(getattr(value, field.name)) for field in fields(value))
    if cls is Sentinel:
        return str(value.__module__), value.__name__
    if cls.__eq__ is object.__eq__ or inspect_type(cls).is_opaque:  # a model, a class, a function
        return getattr(value, "__qualname__", "") or _safe_repr(value)
    return tuple((name, order(part)) for name, part in inspect_type(cls).parts(value))


def in_order(elements: Iterable[Any]) -> list[Any]:
    """Return the elements as a list; sort those of a set, whose own order differs between processes."""
    if issubclass(type(elements), (set, frozenset)):
        if {*map(type, elements)} in _NATURALLY_ORDERED:
            return sorted(elements)
        return sorted(elements, key=order)
    # Without `iter`, `list` would also observe the size of a set variable.
    return list(iter(elements))


def format_value(value: object) -> str:
    """Format a value like `repr`, but on one line and with sets in canonical order."""
    try:
        return escape_unprintable(_format(value))
    except RecursionError:
        return f"<{with_article(type(value).__name__)}, nested too deeply to be shown>"


def sort_entries(text: str) -> str:
    """Return formatted values with the entries of their dicts and sets sorted, to compare them as `==` does.

    >>> sort_entries("M(a={'y': '{,}', 'x': [2, 1]}) s1->s2")
    "M(a={'x': [2, 1], 'y': '{,}'}) s1->s2"
    """
    levels = [[""]]  # for each open bracket: its parts so far
    for token in _TOKEN.findall(text):
        if token in ("(", "[", "{"):
            levels[-1][-1] += token
            levels.append([""])
        elif token in (")", "]", "}") and len(levels) > 1:
            parts = levels.pop()
            levels[-1][-1] += ", ".join(sorted(parts) if token == "}" else parts) + token
        elif token == ", ":
            levels[-1].append("")
        else:
            levels[-1][-1] += token
    return "".join(map(", ".join, levels))


def _format(value: Any) -> str:
    cls: Any = type(value)
    if cls in SCALARS:
        return _safe_repr(value)
    if cls is Packed:
        return _format(value.thaw())
    if issubclass(cls, frozenset | set):
        return f"{{{', '.join(map(_format, in_order(value)))}}}"
    if issubclass(cls, list | deque):
        return f"[{', '.join(map(_format, value))}]"
    if issubclass(cls, DICT_TYPES):
        return f"{{{', '.join(f'{_format(name)}: {_format(entry)}' for name, entry in value.items())}}}"
    if isinstance(value, Enum) and not isinstance(value, Flag):
        return f"{cls.__name__}.{value.name}"
    if isinstance(value, tuple) and hasattr(value, "_fields"):
        return _format_record(value, [(name, getattr(value, name)) for name in value._fields])
    if isinstance(value, tuple):
        return f"({', '.join(map(_format, value))}{',' if len(value) == 1 else ''})"
    # A `__repr__` that `@dataclass` has generated has `__wrapped__`. One that the user wrote is kept.
    if is_dataclass(value) and hasattr(cls.__repr__, "__wrapped__"):
        shown = [field.name for field in fields(value) if field.repr]
        return _format_record(value, [(name, getattr(value, name)) for name in shown])
    # The repr of a function, and the default one of an object, has an address that differs between processes.
    if cls is FunctionType:
        return str(value.__qualname__)
    if cls.__repr__ is object.__repr__ and cls.__eq__ is not object.__eq__:
        return _format_record(value, inspect_type(cls).attributes(value))
    return _safe_repr(value)


def _format_record(value: object, parts: Iterable[tuple[str, Any]]) -> str:
    return f"{type(value).__name__}({', '.join(f'{name}={_format(part)}' for name, part in parts)})"


def _safe_repr(value: object) -> str:
    try:
        return repr(value)
    except (KeyboardInterrupt, ControlFlow):
        raise
    except BaseException as error:
        if isinstance(value, int):  # Python refuses to convert a huge int to decimal
            return hex(value)
        return f"<{type(value).__name__}, whose repr raises {type(error).__name__}>"


def check_value(value: object, context: object) -> None:
    """Raise ModelError, with a fix, if a value is mutable or cannot be compared with others.

    The message begins with `context`, which names where the value was found.
    """
    if type(value) not in SCALARS and (problem := find_problem(value)):
        raise ModelError(f"{context}: {problem}")


def is_value(value: object) -> bool:
    return type(value) in SCALARS or not find_problem(value)


def is_valid_class(cls: type) -> bool:
    return _find_class_problem(cls) is None


def find_problem(value: Any, depth: int = MAX_DEPTH) -> str | None:
    """Return an error message if the value or a part of it is invalid, or is nested deeper than `depth`."""
    cls: Any = type(value)
    if cls in SCALARS or (depth and issubclass(cls, Ranked)):
        return None
    is_plain = cls is tuple or cls is frozenset
    if not is_plain and issubclass(cls, CachedKey) and vars(value).get("_packed"):
        return None  # a sealed message, whose containers no method gets
    if not is_plain and (reason := _find_class_problem(cls) or _find_instance_problem(value)):
        return f"{format_value(value)} is {reason}"
    if not depth:
        return (
            f"a value is nested more than {MAX_DEPTH} levels deep; "
            "write one tuple, (*xs, x) rather than (xs, x), or several variables"
        )
    parts = zip(repeat(""), value) if is_plain else inspect_type(cls).parts(value)
    for name, part in parts:
        if type(part) not in SCALARS and (problem := find_problem(part, depth - 1)):
            is_private = name.startswith("_")  # the user may not know that it exists
            return f"{format_value(value)} has `{name}`, and {problem}" if is_private else problem
    return None


@cache
def _find_class_problem(cls: Any) -> str | None:
    """Return why no instance of a class is a valid value, with a fix; None if some are."""
    info, name = inspect_type(cls), cls.__name__
    description = with_article(name)
    if info.is_trusted:
        return None
    if issubclass(cls, NotAValue):
        return str(cls._invalid_reason)
    if issubclass(cls, bytearray):
        return f"a bytearray, {_MUTABLE}; write bytes(...)"
    if issubclass(cls, list):
        return f"{description}, {_MUTABLE}; write {'tuple' if cls is list else 'list'}(...)"
    if issubclass(cls, Iterator):
        return f"{description}, which can be iterated only once; write tuple(...)"
    problem = _MUTABLE if cls.__hash__ is None else _OPAQUE
    if issubclass(cls, Mapping) and not issubclass(cls, FrozenDict):
        return f"{description}, {problem}; write {'tuple(d.items())' if cls is dict else 'dict(...)'}"
    if issubclass(cls, Set) and not issubclass(cls, frozenset):
        return f"{description}, {problem}; write frozenset(...)"
    if is_dataclass(cls) and cls.__eq__ is not object.__eq__ and not cls.__dataclass_params__.frozen:  # type: ignore[union-attr]
        return f"{description}, {_MUTABLE}; write @dataclass(frozen=True) above `class {name}`"
    if cls.__hash__ is None:
        return f"{description}, which is not hashable; write a tuple, a NamedTuple or a frozen dataclass"
    if object.__hash__ is cls.__hash__ or object.__eq__ is cls.__eq__:
        return (
            f"{description}, which is compared by identity, so no two states would be equal; "
            "write a dataclass, a NamedTuple or an enum"
        )
    return f"{description}, {_OPAQUE}; {_suggest_replacement(cls)}" if info.is_opaque else None


def _suggest_replacement(cls: type) -> str:
    if hasattr(cls, "item"):  # a NumPy scalar, for example
        return "write x.item()"
    return "write tuple(...)" if hasattr(cls, "__iter__") else _WRITE_RECORD


def _find_instance_problem(value: object) -> str | None:
    if isinstance(value, FunctionType) and "<locals>" in value.__qualname__:
        return (
            "a local function, which is created again on every call, so no two states would be equal; "
            "define it at module level"
        )
    if isinstance(value, BuiltinFunctionType) and not isinstance(value.__self__, ModuleType | None):
        return f"a bound method, which is compared by identity; {_WRITE_RECORD}"
    if name := _find_assignable(value):
        return (
            f"{with_article(type(value).__name__)}, {_MUTABLE}: its `{name}` can be assigned; {_WRITE_RECORD}"
        )
    return None


def _find_assignable(value: object) -> str | None:
    cls: Any = type(value)
    if getattr(vars(cls).get("__dataclass_params__"), "frozen", False):
        return None  # the common case needs no probing
    if cls.__module__ == "urllib.parse":
        return None  # from Python 3.15 on, its tuples have a private attribute that only it assigns
    for name, part in inspect_type(cls).attributes(value):
        if cls.__setattr__ is object.__setattr__:
            return name
        with suppress(Exception):  # assigning the same value is a harmless test
            setattr(value, name, part)
            return name
    return None


def _is_record(value: object) -> bool:
    return is_dataclass(value) and not isinstance(value, type)
