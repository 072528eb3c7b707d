"""Makes `type(x)` in a model's code return what it returns for Python's own containers.

A method gets proxies, read-only constants and sets with a canonical order. Their `__class__` is the built-in
class, which satisfies `isinstance`, but `type` ignores that attribute. So while a method runs, the name
`type` in its module is bound to a substitute:

>>> module = {"KINDS": (set, list), "seen": SortedSet()}
>>> substitutes = TypeSubstitutes()
>>> substitutes.add_uses(eval("lambda: type(seen) in KINDS", module))
>>> restore = substitutes.bind()
>>> eval("type(seen) in KINDS", module), restore(), eval("type(seen) in KINDS", module)
(True, None, False)
"""

from __future__ import annotations

import builtins
from collections import Counter
from collections.abc import Callable
from threading import Lock
from types import FunctionType, SimpleNamespace
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.code_names import calls_type, used_names
from dscheck.checker.notation.codec import SortedSet, is_constant
from dscheck.checker.notation.values import NotAValue


class _LikeType(type):
    """The class of the substitute, which also serves where `type` is used as a class."""

    def __call__(cls, value: Any, /, *rest: Any, **options: Any) -> Any:
        if cls is not _Type:
            return super().__call__(value, *rest, **options)
        if rest or options:
            return type(value, *rest, **options)
        if issubclass(found := type(value), NotAValue | SortedSet) or is_constant(value):
            return value.__class__
        return cls if found is type else found

    def __instancecheck__(cls, value: Any) -> bool:
        return isinstance(value, type) if cls is _Type else super().__instancecheck__(value)

    def __subclasscheck__(cls, other: type) -> bool:
        return issubclass(other, type) if cls is _Type else super().__subclasscheck__(other)


_Type: Final = _LikeType("type", (type,), {"__module__": "builtins"})
_BUILTINS: Final = SimpleNamespace(**vars(builtins) | {"type": _Type})

_lock = Lock()
_users: Counter[tuple[int, str]] = Counter()
"""How many runs need each substitute, by the id of the module's dict and the name. Threads share modules."""


class _Substitute(NamedTuple):
    module: dict[str, Any]
    name: str
    value: Any
    original: Any
    """None if the name is that of the built-in."""


class TypeSubstitutes:
    """The globals through which one model's code reaches `type`."""

    def __init__(self) -> None:
        self.found: dict[tuple[int, str], _Substitute] = {}

    def add_uses(self, function: FunctionType) -> None:
        module, names = function.__globals__, used_names(function.__code__)
        for name in names:
            value = module.get(name, _Type if name == "type" else None)
            if name == "type" and value is _Type:
                found = _Substitute(module, name, _Type, None) if calls_type(function.__code__) else None
            elif value is type or value is _Type:
                found = _Substitute(module, name, _Type, type)
            elif (value is builtins or value is _BUILTINS) and "type" in names:
                found = _Substitute(module, name, _BUILTINS, builtins)
            else:
                continue
            if found:
                self.found[id(module), name] = found

    def bind(self) -> Callable[[], None]:
        """Bind the names to the substitutes. Return the function that restores them."""
        with _lock:
            for key, (module, name, value, _) in self.found.items():
                _users[key] += 1
                module[name] = value
        return self._restore

    def _restore(self) -> None:
        with _lock:
            for key, (module, name, _, original) in self.found.items():
                _users[key] -= 1
                if not _users[key] and original is None:
                    module.pop(name, None)
                elif not _users[key]:
                    module[name] = original
