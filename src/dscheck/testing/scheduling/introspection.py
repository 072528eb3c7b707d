"""Inspects the objects of the code under test without running any of that code.

Even `cls in (list, dict)` or `vars(value)` can run it, through a metaclass's `__eq__` or a
`__getattribute__`. That code might raise, or change the state that is being examined.
"""

import sys
from abc import ABCMeta
from collections.abc import Callable, Container
from contextlib import suppress
from functools import lru_cache
from types import MemberDescriptorType
from typing import Any, Final

TEST_TOOLS: Final = frozenset({"dscheck", "hypothesis", "pytest", "_pytest", "pluggy", "coverage"})
"""The packages that run a test, and so never count as code under test."""


def is_among(cls: type, classes: Container[type]) -> bool:
    """Like `cls in classes`, but false for a class with a custom metaclass, whose `==` or hash would run."""
    return type(cls) is type and cls in classes


def is_subclass(cls: type, bases: type | tuple[type, ...]) -> bool:
    """Like `issubclass`, but it also works for a class that its metaclass makes unhashable.

    An abstract base class hashes `cls` for its cache, so `issubclass` raises. The parents are then tested.
    """
    with suppress(Exception):
        return issubclass(cls, bases)
    return any(is_subclass(base, bases) for base in cls.__bases__ if base is not object)


def cache_by_class(function: Callable[[type], bool]) -> Callable[[type], bool]:
    """Cache a function's results, except for classes with a custom metaclass, which may be unhashable."""
    cached = lru_cache(maxsize=256)(function)
    return lambda cls: (cached if is_among(type(cls), (type, ABCMeta)) else function)(cls)


def is_under_test(definition: Any) -> bool:
    package = str(definition.__module__).partition(".")[0]
    return package not in sys.stdlib_module_names and package not in TEST_TOOLS


def get_attributes(value: object) -> dict[str, Any]:
    attributes: dict[str, Any] = {}
    with suppress(AttributeError, TypeError, ValueError):
        if not isinstance(vars(type(value)).get("__dict__"), property):  # a property would run code
            attributes |= object.__getattribute__(value, "__dict__")
    for base in type(value).__mro__:
        if "__slots__" not in vars(base):
            continue
        for name, slot in vars(base).items():
            if type(slot) is MemberDescriptorType:
                with suppress(AttributeError):
                    attributes[name] = slot.__get__(value)
    return attributes
