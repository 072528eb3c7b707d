"""Makes `type(x)` in a model's code return what it returns for Python's own containers.

A method gets proxies, read-only constants and sets with a canonical order. Their `__class__` is the built-in
class, which satisfies `isinstance`, but `type` ignores that attribute. So while a method runs, the name
`type` in its module is bound to a substitute, as is any variable, default or class attribute with that value:

>>> module = {"KINDS": (set, list), "seen": SortedSet()}
>>> substitutes = TypeSubstitutes()
>>> substitutes.add_uses(eval("lambda: type(seen) in KINDS", module))
>>> restore = substitutes.bind()
>>> eval("type(seen) in KINDS", module), restore(), eval("type(seen) in KINDS", module)
(True, None, False)
"""

import builtins
from collections import Counter
from collections.abc import Callable, Iterator, MappingView
from contextlib import suppress
from threading import Lock
from types import FunctionType, SimpleNamespace
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.bytecode import may_call_type
from dscheck.checker.notation.code_names import used_names
from dscheck.checker.notation.codec import SortedSet, WatchedDict, is_constant
from dscheck.checker.notation.values import NotAValue


class _LikeType(type):
    """The class of the substitute, which also serves where `type` is used as a class."""

    def __call__(cls, value: Any, /, *rest: Any, **options: Any) -> Any:
        if cls is not _Type:
            return super().__call__(value, *rest, **options)
        if rest or options:
            return type(value, *rest, **options)
        if issubclass(found := type(value), NotAValue | SortedSet | WatchedDict | MappingView) or is_constant(
            value
        ):
            return value.__class__
        return cls if found is type else found

    def __instancecheck__(cls, value: Any) -> bool:
        return isinstance(value, type) if cls is _Type else super().__instancecheck__(value)

    def __subclasscheck__(cls, other: type) -> bool:
        return issubclass(other, type) if cls is _Type else super().__subclasscheck__(other)


_Type: Final = _LikeType("type", (type,), {"__module__": "builtins"})
_BUILTINS: Final = SimpleNamespace(**vars(builtins) | {"type": _Type})

_ITERATOR_NAMES: Final = frozenset(("iter", "reversed", "__iter__"))

_lock = Lock()
_users: Counter[tuple[int, str]] = Counter()
"""How many runs need each substitute, by the id of its holder and its name. Threads share modules."""


class _Substitute(NamedTuple):
    holder: Any
    """A dict, such as a module's globals, or else an object with the attribute `name`."""
    name: str
    value: Any
    original: Any
    """None if the name is that of the built-in."""

    def assign(self, value: Any) -> None:
        if type(self.holder) is not dict:
            setattr(self.holder, self.name, value)
        elif value is None:
            self.holder.pop(self.name, None)
        else:
            self.holder[self.name] = value


class TypeSubstitutes:
    """The names through which one model's code reaches `type`."""

    def __init__(self) -> None:
        self.found: dict[tuple[int, str], _Substitute] = {}
        self.kept_in: set[str] = set()
        """The objects that hold `type` itself, where it cannot be replaced."""
        self._takes_iterators = False

    def add_uses(self, function: FunctionType) -> None:
        module, names = function.__globals__, used_names(function.__code__)
        self._takes_iterators |= not _ITERATOR_NAMES.isdisjoint(names)
        for name in names:
            value = module.get(name, _Type if name == "type" else None)
            if name == "type" and value is _Type:
                if may_call_type(function.__code__):
                    self._add(module, name, _Type, None)
            elif (value is builtins or value is _BUILTINS) and "type" in names:
                self._add(module, name, _BUILTINS, builtins)
            else:
                self.add_member(module, name, value)
        for name, value in (function.__kwdefaults__ or {}).items():
            self.add_member(function.__kwdefaults__, name, value)
        for cell in function.__closure__ or ():
            with suppress(ValueError):  # not bound
                self.add_member(cell, "cell_contents", cell.cell_contents)
        if any(map(_is_type, defaults := function.__defaults__ or ())):
            value, original = (
                tuple(new if _is_type(one) else one for one in defaults) for new in (_Type, type)
            )
            self._add(function, "__defaults__", value, original)

    def add_member(self, holder: Any, name: str, value: Any) -> None:
        if _is_type(value):
            self._add(holder, name, _Type, type)

    def _add(self, holder: Any, name: str, value: Any, original: Any) -> None:
        self.found[id(holder), name] = _Substitute(holder, name, value, original)

    def list_assumptions(self) -> Iterator[str]:
        """Yield the uses of `type` that may show a class of dscheck."""
        for label in sorted(self.kept_in):
            yield f"the `type` in {label} is not applied to a container of the state"
        if self.found and self._takes_iterators:
            yield "no result depends on the class of an iterator"

    def bind(self) -> Callable[[], None]:
        """Bind the names to the substitutes. Return the function that restores them."""
        with _lock:
            for key, substitute in self.found.items():
                _users[key] += 1
                substitute.assign(substitute.value)
        return self._restore

    def _restore(self) -> None:
        with _lock:
            for key, substitute in self.found.items():
                _users[key] -= 1
                if not _users[key]:
                    substitute.assign(substitute.original)


def restore_builtin(value: Any) -> Any:
    """Return `type` or the module `builtins` for its substitute, and any other object as it is."""
    if value is _Type:
        return type
    return builtins if value is _BUILTINS else value


def _is_type(value: Any) -> bool:
    return value is type or value is _Type
