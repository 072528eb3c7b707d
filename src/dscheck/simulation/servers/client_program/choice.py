"""Decides whether a system's class runs in the client program.

A class that connects with `open_connection` runs in dscheck's own process. That saves the start of an
interpreter in each run, and is how all classes and plans of release 0.4.0 work.
"""

from __future__ import annotations

import inspect
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from types import FunctionType, ModuleType
from typing import Final, NamedTuple

from dscheck.common.user_frames import is_user_code
from dscheck.recording.systems.system import System

MOVE_CLASS: Final = "define the class at the top level of a file"
"""The remedy if a class needs the client program, but cannot be imported there."""
_CONNECTS: Final = re.compile(r"(?<!asyncio\.)\bopen_connection\b|\bhosts?(\[.*\])?\.connect\(")


class ClassPlace(NamedTuple):
    module: str
    file: str | None
    """None for a module of dscheck."""
    name: str


def locate_class(system: type[System]) -> ClassPlace | None:
    """Return where another process finds a class; None if it is not at the top level of a file."""
    module, name = system.__module__, system.__qualname__
    file = getattr(sys.modules.get(module), "__file__", None)
    if not (file and name.isidentifier() and hasattr(sys.modules[module], name)):
        return None
    if module.startswith("dscheck."):
        return ClassPlace(module, None, name)
    return ClassPlace("dscheck_main" if module == "__main__" else module, file, name)


@cache
def uses_libraries(system: type[System]) -> bool:
    """Return whether the class, judged by its source, does not connect through dscheck."""
    if system.driver != system._simulated_driver:
        return True
    bases = [base for base in system.__mro__ if issubclass(base, System) and base is not System]
    if any(base.__module__.startswith("dscheck.") for base in bases):
        return False
    return not any(map(_CONNECTS.search, _read_sources(filter(None, map(inspect.getmodule, bases)))))


def _read_sources(modules: Iterable[ModuleType]) -> Iterator[str]:
    """Yield the source of these modules, and of the user's modules from which they import."""
    pending = list(modules)
    for module in pending:
        with suppress(OSError, TypeError):
            yield inspect.getsource(module)
        for value in list(vars(module).values()):
            if isinstance(value, ModuleType | FunctionType | type):
                other = inspect.getmodule(value)
                file = getattr(other, "__file__", None)
                if other and file and other not in pending and is_user_code(file):
                    pending.append(other)
