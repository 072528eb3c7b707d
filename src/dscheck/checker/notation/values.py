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

import re
import sys
from collections import OrderedDict, defaultdict, deque
from collections.abc import Hashable, Iterable, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from enum import Enum, Flag
from functools import cache, cached_property, partial
from itertools import repeat
from types import BuiltinFunctionType, FunctionType, MethodType, ModuleType
from typing import Any, ClassVar, Final, NamedTuple

from dscheck._engine import InvalidValue, Packed, freeze, list_children
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.introspection import (
    Ranked,
    TypeInfo,
    inspect_attributes,
    inspect_type,
    is_internal,
    is_reserved,
)
from dscheck.checker.notation.singletons import find_singleton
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
_CONTAINERS: Final = frozenset((list, set, frozenset, dict, deque, defaultdict, OrderedDict))
_ADDRESS: Final = re.compile(r" at 0x[0-9a-fA-F]+")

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
    cls: type = type(value)
    if cls in SCALARS:
        return cls, value
    if cls is tuple:
        # This is `map(key, value)`, with the case of scalars inlined for speed.
        parts: Any = value
        keys: list[Any] = [(kind, part) if (kind := type(part)) in SCALARS else key(part) for part in parts]
        return cls, tuple(keys)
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
    if find_singleton(id(value)):
        return cls, id(value)
    if info.is_opaque or (cls.__eq__ is object.__eq__ and not info.is_trusted):
        try:
            return Packed, freeze(value)  # a container or an object
        except InvalidValue as error:
            raise ModelError(str(error)) from None
    attributes: tuple[Any, ...] = tuple(
        [
            (name, (kind, part) if (kind := type(part)) in SCALARS else key(part))
            for name, part in info.attributes(value)
        ]
    )
    return (cls, key(info.content(value)), attributes) if info.content else (cls, attributes)


def order(value: object) -> tuple[Any, ...]:
    """Return a sort key that works across types, and gives the same order in every process."""
    cls = type(value)
    if cls not in SCALARS and _may_have_cycles(value):
        return order_graph(value.thaw() if isinstance(value, Packed) else value)
    return f"{cls.__module__}.{cls.__qualname__}", _order_within_type(value)


def _may_have_cycles(value: Any) -> bool:
    """Return whether something is a singleton or is compared by identity, or packs such a part."""
    cls: Any = type(value)
    if cls is Packed:
        return bool(value.has_objects)
    return _is_identified_by_address(cls) or find_singleton(id(value)) is not None


@cache
def _is_identified_by_address(cls: Any) -> bool:
    return cls.__eq__ is object.__eq__ and not (inspect_type(cls).is_trusted or is_reserved(cls))


def order_graph(value: Any, numbers: dict[int, int] | None = None) -> tuple[Any, ...]:
    """Like `order`, for objects that may refer to each other. `numbers` has those that came before."""
    cls: Any = type(value)
    numbers = {} if numbers is None else numbers
    if singleton := find_singleton(id(value)):
        return "singleton", singleton.name
    if is_immutable(value):
        return order(value)
    if id(value) in numbers:
        return "reference", numbers[id(value)]
    numbers[id(value)] = len(numbers)
    children = list_children(value)
    if issubclass(cls, set | frozenset):
        children.sort(key=lambda member: order_graph(member, dict(numbers)))
    if not children and inspect_type(cls).is_opaque and cls.__repr__ is not object.__repr__:
        children = [_ADDRESS.sub("", _safe_repr(value))]  # the codec cannot read it, as with a file
    return f"object {cls.__module__}.{cls.__qualname__}", tuple(
        [order_graph(one, numbers) for one in children]
    )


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
    info = inspect_type(cls)
    if (cls.__eq__ is object.__eq__ and not info.content) or info.is_opaque:  # a model, a class, a function
        return getattr(value, "__qualname__", "") or _safe_repr(value)
    return tuple((name, order(part)) for name, part in info.parts(value))


def in_order(elements: Iterable[Any]) -> list[Any]:
    """Return the elements as a list; sort those of a set, whose own order differs between processes."""
    if issubclass(type(elements), (set, frozenset)):
        if {*map(type, elements)} in _NATURALLY_ORDERED:
            return sorted(elements)
        try:
            return sorted(elements, key=order)
        except RecursionError:  # records that are compared by content, and refer to each other
            return sorted(elements, key=order_graph)
    # Without `iter`, `list` would also observe the size of a set variable.
    return list(iter(elements))


def format_value(value: object, *, is_complete: bool = False) -> str:
    """Format a value like `repr`, but on one line and with sets in canonical order.

    With `is_complete`, each record shows all its attributes, whatever its own `repr` omits. An object that
    occurs again is shown as its path, from `this`:

    >>> queue = [{"id": 1}]
    >>> queue[0]["queue"] = queue
    >>> format_value({"jobs": queue})
    "{'jobs': [{'id': 1, 'queue': this['jobs']}]}"
    """
    if type(value) in SCALARS:
        return escape_unprintable(_safe_repr(value))
    try:
        return escape_unprintable(_Formatter(is_complete).format(value, "this"))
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


class _Formatter:
    def __init__(self, is_complete: bool) -> None:
        self._is_complete = is_complete
        self._paths: dict[int, tuple[str, object]] = {}
        """By id: the mutable parts that are not to be shown again, which it keeps alive."""
        self._has_objects = False
        """Whether that is all so far, and not only the enclosing ones; as in the codec."""

    def format(self, value: Any, path: str) -> str:
        cls: Any = type(value)
        if cls in SCALARS:
            return _safe_repr(value)
        if cls is Packed:
            return self.format(value.thaw(), path)
        if singleton := find_singleton(id(value)):
            return _safe_repr(value) if singleton.has_identity and self._uses_repr(value) else singleton.name
        if id(value) in self._paths:
            self._has_objects = True
            return self._paths[id(value)][0]
        if is_immutable(value) if cls is FunctionType else is_valid_class(cls):
            return self._format_parts(value, path)
        self._paths[id(value)] = path, value
        self._has_objects |= _is_identified_by_address(cls)
        text = self._format_parts(value, path)
        if not self._has_objects:
            del self._paths[id(value)]
        return text

    def _format_parts(self, value: Any, path: str) -> str:
        cls: Any = type(value)
        if issubclass(cls, (frozenset, set, list, deque, *DICT_TYPES)):
            if is_internal(cls) or not (attributes := _list_attributes(value)):
                return self._format_container(value, path)
            content = self._format_container(value, f"{path}.content")
            return self._format_record(value, attributes, path, f"content={content}")
        if isinstance(value, Enum) and not isinstance(value, Flag):
            return f"{cls.__name__}.{value.name}"
        if isinstance(value, tuple) and hasattr(value, "_fields"):
            named = [(name, getattr(value, name)) for name in value._fields]
            return self._format_record(value, [*named, *_list_attributes(value)], path)
        if isinstance(value, tuple):
            return f"({self._format_items(value, path)}{',' if len(value) == 1 else ''})"
        if isinstance(value, BaseException):
            arguments = [self._format_items(value.args, f"{path}.args")] if value.args else []
            return self._format_record(value, _list_attributes(value), path, *arguments)
        if cls in (FunctionType, MethodType, partial):
            return self._format_callable(value, path)
        if (selected := self._select_attributes(value)) is not None:
            return self._format_record(value, selected, path)
        text = _safe_repr(value)
        if hasattr(cls, "to_builtin") and _ADDRESS.search(text):  # a proxy with objects
            return self.format(value.to_builtin(), path)
        return text if isinstance(value, str | bytes) else _ADDRESS.sub("", text)  # it differs between runs

    def _select_attributes(self, value: Any) -> list[tuple[str, Any]] | None:
        """Return the attributes to show; None to use the object's `repr`."""
        cls: Any = type(value)
        info = inspect_type(cls)
        if info.is_trusted or (is_internal(cls) and not is_dataclass(cls)):
            return None
        # A `__repr__` that `@dataclass` has generated has `__wrapped__`. One that the user wrote is kept.
        is_generated = is_dataclass(value) and hasattr(cls.__repr__, "__wrapped__")
        if is_generated and not self._is_complete:
            return [(field.name, getattr(value, field.name)) for field in fields(value) if field.repr]
        if info.is_opaque or (info.content and not self._is_complete):
            return None
        if _is_identified_by_address(cls):
            return None if self._uses_repr(value) else _list_attributes(value)
        if self._is_complete and not is_internal(cls):
            return [*([("content", info.content(value))] if info.content else []), *_list_attributes(value)]
        return info.attributes(value) if cls.__repr__ is object.__repr__ else None

    def _uses_repr(self, value: object) -> bool:
        """Return whether to show an object by a `repr` that its class defines, and that has no address."""
        if self._is_complete or hasattr(type(value).__repr__, "__wrapped__"):
            return False
        with suppress(Exception):  # it may read a variable, such as a clock
            return _ADDRESS.search(repr(value)) is None
        return False

    def _format_container(self, value: Any, path: str) -> str:
        if issubclass(type(value), frozenset | set):
            return f"{{{self._format_items(in_order(value), f'[*{path}]')}}}"
        if issubclass(type(value), list | deque):
            return f"[{self._format_items(value, path)}]"
        entries = []
        for index, (name, entry) in enumerate(value.items()):
            text = self.format(name, f"[*{path}][{index}]")
            entries.append(f"{text}: {self.format(entry, f'{path}[{text}]')}")
        return f"{{{', '.join(entries)}}}"

    def _format_items(self, items: Iterable[Any], path: str) -> str:
        return ", ".join([self.format(item, f"{path}[{index}]") for index, item in enumerate(items)])

    def _format_record(self, value: object, parts: Iterable[tuple[str, Any]], path: str, *first: str) -> str:
        named = [f"{name}={self.format(part, f'{path}.{name}')}" for name, part in parts]
        return f"{type(value).__name__}({', '.join([*first, *named])})"

    def _format_callable(self, value: Any, path: str) -> str:
        if type(value) is MethodType:
            return f"{self.format(value.__self__, f'{path}.__self__')}.{getattr(value, '__name__', '')}"
        if type(value) is partial:
            parts = [("func", value.func), ("args", value.args), ("keywords", value.keywords)]
            return self._format_record(value, parts, path)
        if is_immutable(value):
            return str(value.__qualname__)
        captured: list[tuple[str, Any]] = [("name", value.__name__)]
        captured += list_captured(value).items()
        if value.__defaults__:
            captured.append(("defaults", value.__defaults__))
        return self._format_record(value, captured, path)


def _list_attributes(value: object) -> list[tuple[str, Any]]:
    """Return the attributes of an object in the order of their assignment."""
    cls: Any = type(value)
    if cls in _CONTAINERS:
        return []
    info = _inspect_attributes(cls)
    slots = replace(info, dict_descriptor=None, caches=frozenset()).attributes(value)
    return [*slots, *(info.dict_descriptor.__get__(value).items() if info.dict_descriptor else ())]


@cache
def _inspect_attributes(cls: type) -> TypeInfo:
    return inspect_attributes(cls, [object])


def _safe_repr(value: object) -> str:
    try:
        return repr(value)
    except KeyboardInterrupt, ControlFlow:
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
        with suppress(InvalidValue):
            freeze(value)  # a run then looks for singletons among the objects of these classes
        raise ModelError(f"{context}: {problem}")


def is_value(value: object) -> bool:
    return type(value) in SCALARS or _locate_problem(value, MAX_DEPTH) is None


def is_immutable(value: object) -> bool:
    """Like `is_value`, but a singleton counts only if any other instance of its class would."""
    return type(value) in SCALARS or _locate_problem(value, MAX_DEPTH, may_be_singleton=False) is None


def is_valid_class(cls: type) -> bool:
    return _find_class_problem(cls) is None


def find_problem(value: Any) -> str | None:
    """Return an error message if the value or a part of it is invalid, or is nested too deeply."""
    if (problem := _locate_problem(value, MAX_DEPTH)) is None:
        return None
    if not problem.reason:
        return (
            f"a value is nested more than {MAX_DEPTH} levels deep; "
            "write one tuple, (*xs, x) rather than (xs, x), or several variables"
        )
    holders = [f"{format_value(holder)} has `{name}`, and " for holder, name in problem.private]
    return f"{''.join(holders)}{format_value(problem.part)} is {problem.reason}"


class _Problem(NamedTuple):
    part: object
    reason: str
    """Empty if the part is nested too deeply."""
    private: tuple[tuple[object, str], ...] = ()
    """The private attributes on the way to it, of which the user may not know, each with its holder."""


def _locate_problem(value: Any, depth: int, *, may_be_singleton: bool = True) -> _Problem | None:
    cls: Any = type(value)
    if depth and issubclass(cls, Ranked):
        return None
    is_plain = cls is tuple or cls is frozenset
    if not is_plain and issubclass(cls, CachedKey) and vars(value).get("_packed"):
        return None  # a sealed message, whose containers no method gets
    if not is_plain and (reason := _find_class_problem(cls) or _find_instance_problem(value)):
        if may_be_singleton and (singleton := find_singleton(id(value))) and singleton.has_identity:
            freeze(value)  # so that the run watches it
            return None
        return _Problem(value, reason)
    if not depth:
        return _Problem(value, "")
    parts = zip(repeat(""), value) if is_plain else inspect_type(cls).parts(value)
    for name, part in parts:
        if type(part) not in SCALARS and (problem := _locate_problem(part, depth - 1)):
            return problem._replace(private=((value, name), *problem.private)) if name[:1] == "_" else problem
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
    if type(value) is FunctionType and not is_global_function(value):
        return (
            "a local function, which is created again on every call, so no two states would be equal; "
            "define it at module level"
        )
    if isinstance(value, BuiltinFunctionType) and not is_unbound(value):
        return f"a bound method, which is compared by identity; {_WRITE_RECORD}"
    if name := _find_assignable(value):
        return (
            f"{with_article(type(value).__name__)}, {_MUTABLE}: its `{name}` can be assigned; {_WRITE_RECORD}"
        )
    return None


def is_unbound(function: BuiltinFunctionType) -> bool:
    return isinstance(function.__self__, ModuleType | None)


def is_global_function(function: FunctionType) -> bool:
    """Return whether a module or class has defined a function, or has it as the result of a decorator."""
    if "<locals>" not in function.__code__.co_qualname:
        return "<locals>" not in function.__qualname__
    found: Any = sys.modules.get(function.__module__)
    for name in function.__qualname__.split("."):
        found = getattr(found, name, None)
    return found is function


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
