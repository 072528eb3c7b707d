"""Finds the members of an object: methods, properties, operators and `with`.

>>> class Stack:
...     def push(self, item: int) -> None: ...
...     def __len__(self): return 0
...     def __iter__(self): return iter([])
...     def _grow(self): ...
>>> list(find_members(Stack()))
['push', '__len__', '__iter__.run']

Iteration, in-place operators and property setters are *implicit* members. Often they are not meant to be
atomic, so they are used by default only if the object's own class defines them, and their docstring does not
warn against concurrent use.

A dotted name such as "stats.hits" is a member of an attribute, unless it is one of the names for statements
in `operations`.
"""

import asyncio
import builtins
import inspect
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property, partial, partialmethod, singledispatchmethod
from types import CodeType, MethodType
from typing import Any, Final, NamedTuple

from dscheck.common.errors import DscheckError
from dscheck.common.lexicon.members import UNSAFE_DISCLAIMER
from dscheck.specifications.meanings import list_names
from dscheck.testing.concurrency.objects.operations import AWAIT, ENTER, IN_PLACE_OPERATORS, ITERATE, SETTER
from dscheck.testing.scheduling.introspection import get_attributes
from dscheck.testing.scheduling.outlines import build_outline

_OPERATORS: Final = (
    "__getitem__",
    "__setitem__",
    "__delitem__",
    "__contains__",
    "__len__",
    "__call__",
    "__next__",
    "__int__",
    "__float__",
)
_CONSUMING_NAMES: Final = list_names(lambda meaning: meaning.takes_element) | {
    "get",
    "popitem",
    "wait",
    "recv",
}
"""Methods that remove an item or wait, such as `pop`. An `__iter__` that uses one is not a single read."""
_STANDARD_METHODS: Final = (
    ((threading.Condition, asyncio.Condition), ("acquire", "release", "locked")),
    ((asyncio.Future,), ("set_result", "cancel", "cancelled", "done", "result", "exception")),
)
"""Methods of synchronisation classes that would be missed, being instance attributes or written in C."""


class Member(NamedTuple):
    function: Callable[..., Any] | None
    """The bound method. None for an attribute, a property, or a statement such as `with`."""
    is_async: bool = False
    """Whether its definition shows that it needs an event loop."""
    is_implicit: bool = False
    """Whether it is an implicit member that `methods` does not name."""


def find_members(
    instance: Any, methods: Sequence[str] = (), exclude: Sequence[str] = (), *, is_awaited: bool = False
) -> dict[str, Member]:
    """Return the members to use, by name. Raises DscheckError if there is none, or a name does not exist.

    Without `methods`, they are all public methods and properties, plus the public attributes if none of those
    returns a value. `is_awaited` says that awaiting the object is a call, and not a part of its creation.
    """
    public = dict(_iter_public_members(instance))
    if is_awaited or asyncio.isfuture(instance):
        public[AWAIT] = _build_member(instance, AWAIT)
    implicit = dict(_iter_implicit_members(instance))
    if public:  # implicit members alone are not worth a test
        # One that `methods` names is not implicit, and is built below like any other name.
        public |= {name: member for name, member in implicit.items() if name not in methods}
    class_name = type(instance).__name__
    for name in (*methods, *exclude):
        if name not in public and not has_member(instance, name):
            raise DscheckError(f"{class_name} has no {name}; it has {', '.join(public)}")
    chosen = {name: public.get(name) or _build_member(instance, name) for name in methods} or public
    if not chosen:
        raise DscheckError(
            f"{class_name} has no public methods written in Python, and a call into C is one atomic step: "
            "test the Python code that uses it, or list the methods to call, as in methods=['get']"
        )
    # Excluding `stats` also excludes `stats.hits`.
    kept = {
        name: member for name, member in chosen.items() if not {name, name.partition(".")[0]} & set(exclude)
    }
    if not kept:
        raise DscheckError(f"exclude= leaves no method of {class_name} to call; it has {', '.join(public)}")
    return kept


def has_member(instance: Any, name: str) -> bool:
    first = name.partition(".")[0]
    names = (first, "__aenter__") if name == ENTER else (first,)
    return any(hasattr(type(instance), spelling) or hasattr(instance, spelling) for spelling in names)


def _iter_public_members(instance: Any, *, with_views: bool = True) -> Iterator[tuple[str, Member]]:
    """Yield the members that are used by default, except implicit ones, starting with the base classes.

    With `with_views`, a property that is another interface to the object (see `_find_view`) is replaced by
    its own members.
    """
    definitions: dict[str, Any] = {}
    for base in reversed(type(instance).__mro__):
        if base is not threading.Thread:  # `start` and `join` are not operations on shared data
            definitions |= {
                name: value for name, value in vars(base).items() if name in _OPERATORS or name[0] != "_"
            }
    attributes = {name: value for name, value in get_attributes(instance).items() if name[0] != "_"}
    usable = {
        name: value for name, value in definitions.items() if _is_method(value) or isinstance(value, property)
    }
    # An instance attribute can be a method too, as after `self.get = lru_cache()(self._get)`.
    usable |= {name: value for name, value in attributes.items() if _is_decorated_function(value)}
    if inspect.isroutine(instance) or isinstance(instance, partial) or _is_decorated_function(instance):
        usable["__call__"] = instance
    for classes, names in _STANDARD_METHODS:
        if isinstance(instance, classes):
            usable |= {name: getattr(instance, name) for name in names if hasattr(instance, name)}
    for name, definition in usable.items():
        if with_views and isinstance(definition, property) and (view := _find_view(instance, name)):
            is_async = any(member.is_async for member in view.values())
            yield from ((f"{name}.{inner}", Member(part.function, is_async)) for inner, part in view.items())
        elif (member := _build_member(instance, name)).function or isinstance(definition, property):
            yield name, member
    entries = [getattr(type(instance), name, None) for name in (ENTER, "__aenter__")]
    if any(map(inspect.isfunction, entries)):
        yield ENTER, _build_member(instance, ENTER)
    # If no method returns anything, a race can show only in the attributes, so clients read those. Where the
    # code does not show that, the test adds them once it has seen that every call returned None.
    if usable and not any(map(_returns_value, usable.values())):
        yield from find_attributes(instance).items()


def find_attributes(instance: Any) -> dict[str, Member]:
    """Return the public attributes that hold data."""
    attributes = get_attributes(instance).items()
    return {name: Member(None) for name, value in attributes if name[0] != "_" and not callable(value)}


def is_data(instance: Any, name: str) -> bool:
    """Return whether a member is a property or a public attribute, which clients read and do not call."""
    return isinstance(getattr(type(instance), name, None), property) or name in find_attributes(instance)


def _iter_implicit_members(instance: Any) -> Iterator[tuple[str, Member]]:
    cls = type(instance)
    for name, definition in vars(cls).items():
        is_setter = isinstance(definition, property) and name[0] != "_"
        function = definition.fset if is_setter else definition
        if not inspect.isfunction(function) or UNSAFE_DISCLAIMER.search(function.__doc__ or ""):
            continue
        if build_outline(function.__code__).only_raises:
            continue
        member = Member(MethodType(function, instance), is_implicit=True)
        if is_setter:
            yield name + SETTER, member
        elif name in IN_PLACE_OPERATORS:
            yield name, member
        # An object with `__next__` is its own iterator, so a loop over it would consume it.
        elif name == "__iter__" and not hasattr(cls, "__next__") and _only_reads(function):
            yield ITERATE, member


def _only_reads(iterate: Any) -> bool:
    code = getattr(inspect.unwrap(iterate), "__code__", iterate.__code__)
    return _CONSUMING_NAMES.isdisjoint(code.co_names) and build_outline(code).raises is False


def list_unused_members(instance: Any) -> list[str]:
    """Return the iteration, `await`, in-place operators and setters that are not used by default."""
    cls = type(instance)
    operators = IN_PLACE_OPERATORS if hasattr(cls, "__next__") else ("__iter__", *IN_PLACE_OPERATORS)
    names = [name for name in operators if inspect.isfunction(getattr(cls, name, None))]
    if hasattr(cls, AWAIT):
        names.append(AWAIT)
    for name in dir(cls):
        definition = inspect.getattr_static(cls, name, None)
        if isinstance(definition, property) and definition.fset and name[0] != "_":
            names.append(name + SETTER)
    used = {"__iter__" if name == ITERATE else name for name, _ in _iter_implicit_members(instance)}
    return [name for name in names if name not in used]


def _find_view(instance: Any, name: str) -> dict[str, Member]:
    """Return the members of a property's value if that is a view of the object, or else nothing.

    A view is another interface to the same state, such as `queue.sync_q` and `queue.async_q`. It is
    recognised as an attribute of `instance` all of whose own attributes refer back to `instance`.
    """

    def is_view(part: object) -> bool:
        attributes = get_attributes(part).values()
        return bool(attributes) and all(value is instance for value in attributes)

    views = list(filter(is_view, get_attributes(instance).values()))
    with suppress(Exception):
        if views and any((value := getattr(instance, name)) is view for view in views):
            return dict(_iter_public_members(value, with_views=False))
    return {}


def _build_member(instance: Any, name: str) -> Member:
    if name in (ITERATE, AWAIT):
        return Member(None, is_async=name == AWAIT)
    if name.endswith(SETTER):
        setter = getattr(getattr(type(instance), name.removesuffix(SETTER), None), "fset", None)
        if setter is None:
            raise DscheckError(f"{type(instance).__name__} has no {name}: name a property that has a setter")
        return Member(MethodType(setter, instance))
    *path, name = name.split(".")
    for part in path:
        instance = getattr(instance, part)
    if name == ENTER:
        return Member(None, is_async=not supports_with(type(instance)))
    if isinstance(getattr(type(instance), name, None), property | cached_property):
        return Member(None)
    # If the object under test is itself a function or a wrapper of one, it is used in place of its
    # `__call__`, which would hide the real signature.
    is_function = name == "__call__" and (
        hasattr(instance, "__wrapped__") or not _is_method(type(instance).__call__)
    )
    function = None
    with suppress(Exception):  # a descriptor may run any code
        function = instance if is_function else getattr(instance, name)
    if not callable(function):
        return Member(None)
    inner = inspect.unwrap(function, stop=_is_async_function)
    return Member(function, _is_async_function(inner))


def _is_async_function(function: Any) -> bool:
    return inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)


def supports_with(cls: type) -> bool:
    """Return whether a class supports a plain `with`. Some define `__enter__` only to raise an error."""
    enter = getattr(cls, "__enter__", None)
    if not inspect.isfunction(enter) or not hasattr(cls, "__aenter__"):
        return enter is not None
    return not build_outline(enter.__code__).only_raises


def _is_decorated_function(value: Any) -> bool:
    return callable(value) and not isinstance(value, type) and "__wrapped__" in dir(value)


def _is_method(definition: Any) -> bool:
    if isinstance(definition, staticmethod | classmethod | type):
        return False
    if inspect.isfunction(definition) or isinstance(definition, partialmethod | singledispatchmethod):
        return True
    cls = type(definition)
    # A decorator may return an object that binds like a function: it has `__get__`, but unlike a property no
    # `__set__`. Those from `builtins` are methods written in C.
    binds = hasattr(cls, "__get__") and not hasattr(cls, "__set__") and cls.__module__ != "builtins"
    return (binds and not isinstance(definition, cached_property)) or _is_decorated_function(definition)


def _returns_value(definition: Any) -> bool:
    """Return whether a member may return or yield anything but None, as far as its code shows."""
    function = inspect.unwrap(definition) if callable(definition) else definition
    return not inspect.isfunction(function) or build_outline(function.__code__).returns_value


def has_assertions(member: Member) -> bool:
    code = _get_code(member)
    return code is not None and build_outline(code).raises is True


def only_raises(member: Member) -> bool:
    """Return whether a method does nothing but raise an exception, as an unsupported one does."""
    code = _get_code(member)
    if code is None or not build_outline(code).only_raises:  # an endless loop never returns either
        return False
    namespace = vars(builtins) | getattr(member.function, "__globals__", {})
    classes = map(namespace.get, code.co_names)
    return bool(code.co_names) and all(isinstance(cls, type) for cls in classes)


def _get_code(member: Member) -> CodeType | None:
    return getattr(member.function and inspect.unwrap(member.function), "__code__", None)
