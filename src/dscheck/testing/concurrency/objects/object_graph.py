"""Walks the objects that the object under test refers to, to decide what to trace and which clients to use.

For example, if the object holds a `collections.UserDict`, then `collections` is traced too, so that threads
can switch inside that dict's methods. If it holds a `threading.Lock`, it is meant for threads, even if it
also has `async` methods.
"""

import gc
import logging
import sys
from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice
from types import FunctionType, ModuleType
from typing import Any, Final

from dscheck.testing.scheduling.introspection import TEST_TOOLS
from dscheck.testing.scheduling.patched_locks import PatchedLock

_MAX_OBJECTS: Final = 5_000
_ASYNC_PACKAGES: Final = frozenset({"asyncio", "_asyncio", "anyio"})
_ATOMIC_PACKAGES: Final = frozenset(
    {"threading", "queue", "concurrent", "logging", "asyncio", "unittest", "pathlib", "enum", "re"}
)
"""The standard packages that are trusted, and so are traced only if the object inherits from them."""
_NEVER_TRACED: Final = frozenset({"builtins", "abc", "typing"})


@dataclass(frozen=True)
class Composition:
    standard_modules: frozenset[str]
    """The modules of the standard library to trace: those that define its base classes and its parts."""
    has_thread_lock: bool
    has_asyncio_parts: bool


def is_trusted(package: str) -> bool:
    """Return whether a race is unlikely to be within this package of the standard library."""
    return package in _ATOMIC_PACKAGES or package in _NEVER_TRACED


def analyze(instance: object) -> Composition:
    classes = {id(type(part)): type(part) for part in iter_parts(instance)}.values()
    bases = {str(base.__module__) for base in type(instance).__mro__}
    modules = {str(base.__module__) for cls in classes for base in cls.__mro__}
    traced = bases | {name for name in modules if name.partition(".")[0] not in _ATOMIC_PACKAGES}
    return Composition(
        standard_modules=frozenset(
            name for name in traced - _NEVER_TRACED if name.partition(".")[0] in sys.stdlib_module_names
        ),
        has_thread_lock=any(issubclass(cls, PatchedLock) for cls in classes),
        has_asyncio_parts=any(name.partition(".")[0] in _ASYNC_PACKAGES for name in modules)
        or any(cls.__name__ == "ScheduledLoop" for cls in classes),
    )


def iter_parts(instance: object) -> Iterator[object]:
    """Yield the object and those that it refers to, nearest first, up to `_MAX_OBJECTS`.

    The walk skips classes, modules, loggers and frames. It yields the objects of asyncio and of test tools,
    such as pytest, but does not enter them. Through any of these it would reach most of the process.
    """
    pending, seen = deque([instance]), {id(instance)}
    while pending:
        part: Any = pending.popleft()
        cls = type(part)
        if issubclass(cls, type | ModuleType | logging.Logger):
            continue
        yield part
        package = str(cls.__module__).partition(".")[0]
        if package in TEST_TOOLS or (package in _ASYNC_PACKAGES and part is not instance):
            continue
        # The referents of a function include its module's globals, so only its own data are followed.
        inner = (
            [part.__closure__, part.__defaults__, vars(part)]
            if cls is FunctionType
            else gc.get_referents(part)
        )
        for item in islice(inner, max(_MAX_OBJECTS - len(seen), 0)):
            if id(item) not in seen and type(item).__name__ != "frame":
                seen.add(id(item))
                pending.append(item)
