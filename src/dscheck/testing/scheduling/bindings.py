"""Finds the variables and items of a module that hold a value, so that a lock in one can be replaced.

    _lock = Lock()              # a global
    class Pool:
        locks = [Lock()]        # an attribute of a class, and an item of a list
    def get(lock=Lock()): ...   # a default argument

The search must not run the code under test, which could have side effects. That is why it calls
`dict.items(x)` and not `x.items()`, and tests `type(x)` without `isinstance`.
"""

from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import suppress
from functools import partial
from types import FunctionType, MethodType, ModuleType
from typing import Any, Final

from dscheck.testing.scheduling.introspection import get_attributes, is_among

Setter = Callable[[str, Any], None]
_Bindings = tuple[Setter, Iterable[tuple[str, Any]]]
"""A function that assigns to the names of one namespace or object, and its (name, value) pairs."""
_MUTABLE_CONTAINERS: Final = (dict, list, deque, set)
_CONTAINERS: Final = (*_MUTABLE_CONTAINERS, tuple, frozenset)
_ATOMS: Final = (str, int, float, bool, bytes, type(None))
_MAX_OBJECT_DEPTH: Final = 3
"""Locks are found up to this many attributes away from a module or class."""
MAX_CONTAINER_SIZE: Final = 1_024


def iter_bindings(names: dict[str, Any], visited: dict[int, object]) -> Iterator[_Bindings]:
    """Yield the bindings of a module and inside its classes, objects and functions, each group with a setter.

    `names` are the module's globals. The search is breadth-first, and skips what is in `visited`, by id:

        value                     its bindings                    the search continues in
        a class of this module    its attributes                  their values
        a function                its defaults and its closure    the values in the closure
        a property or the like    none                            the function that it wraps
        any other object          its attributes and items        their values, with `depth` + 1

    For example, a decorator's closure may hold a lock, and a dataclass holds its default factories. Other
    modules and their classes are not entered, and neither are the objects of the test tools.
    """
    if id(names) in visited:
        return
    visited[id(names)] = names
    yield names.__setitem__, names.items()
    pending = deque((value, 0) for name, value in list(names.items()) if not str(name).startswith("__"))
    while pending:
        value, depth = pending.popleft()
        cls = type(value)
        if (
            is_among(cls, _ATOMS)
            or id(value) in visited
            or str(cls.__module__).startswith(("dscheck.", "hypothesis.", "_pytest."))
        ):
            continue
        inner: Iterable[Any] = ()
        if issubclass(cls, type):
            if vars(value).get("__module__") != names.get("__name__"):
                continue
            inner = list(vars(value).values())
            yield partial(type.__setattr__, value), vars(value).items()
        elif cls is FunctionType and not str(value.__globals__.get("__name__")).startswith("dscheck."):
            if value.__defaults__:
                yield partial(setattr, value), [("__defaults__", value.__defaults__)]
            if value.__kwdefaults__:
                yield value.__kwdefaults__.__setitem__, value.__kwdefaults__.items()
            for cell in value.__closure__ or ():
                with suppress(ValueError):
                    pending.append((cell.cell_contents, depth))
                    yield partial(setattr, cell), [("cell_contents", cell.cell_contents)]
        elif is_among(cls, (property, staticmethod, classmethod)):
            inner = [value.fget if cls is property else value.__func__]
        elif not issubclass(cls, ModuleType) and depth < _MAX_OBJECT_DEPTH:
            inner, depth = (yield from _iter_data_bindings(value)), depth + 1
        else:
            continue
        visited[id(value)] = value
        pending += ((item, depth) for item in inner)


def _iter_data_bindings(value: Any) -> Generator[_Bindings, None, list[Any]]:
    cls, inner = type(value), list[Any]()
    if cls.__module__ != "builtins":  # a plain list or dict has only items
        attributes = get_attributes(value)
        inner += attributes.values()
        # `partial` would fail for the value `functools.Placeholder`.
        yield MethodType(object.__setattr__, value), attributes.items()
    base: Any = next((base for base in _CONTAINERS if issubclass(cls, base)), None)
    if base is None or base.__len__(value) > MAX_CONTAINER_SIZE:
        return inner
    # A tuple has no setter: the caller replaces it as a whole. Its items are still searched.
    if base not in _MUTABLE_CONTAINERS:
        return [*inner, *base.__iter__(value)]
    setter, items = _bind_items(value, base)
    yield setter, items
    return [*inner, *(item for _, item in items)]


def _bind_items(container: Any, base: Any) -> tuple[Setter, list[tuple[Any, Any]]]:
    """Return a setter and the (key, item) pairs of a mutable container whose built-in class is `base`.

    The key of a list's item is its index. A set has no keys, so its members are numbered here.
    """
    if base is set:
        members = dict(enumerate(set.__iter__(container)))
        return partial(_set_member, container, members), list(members.items())
    items = dict.items(container) if base is dict else enumerate(base.__iter__(container))
    return partial(_set_item, base, container), list(items)


def _set_item(base: Any, container: Any, key: Any, value: Any) -> None:
    """Replace an item, unless the code under test has removed it."""
    if dict.__contains__(container, key) if base is dict else key < base.__len__(container):
        base.__setitem__(container, key, value)


def _set_member(container: set[Any], members: dict[int, Any], position: Any, value: Any) -> None:
    """Replace a member of a set, unless the code under test has removed it.

    `members` has the current member for each number. It is updated, so that the call that undoes this one
    finds the patch.
    """
    if set.__contains__(container, members[position]):
        set.remove(container, members[position])
        set.add(container, value)
    members[position] = value
