"""Finds and instruments the assertions of a workload's class, and of the user's functions that it names."""

import inspect
import linecache
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from types import FunctionType, ModuleType
from typing import Final

from dscheck.common.user_frames import is_user_code, nested_codes
from dscheck.recording.assertions.statements import Statement, instrument
from dscheck.recording.systems.system import Session, System
from dscheck.recording.workloads.workload import Workload

_REFLECTION: Final = frozenset({"getattr", "getmembers", "methodcaller", "vars", "locals", "__dict__"})
"""With these, code can call a method without naming it."""


class WorkloadCode:
    """`checks` names the methods that a run calls, other than those that prepare it."""

    def __init__(self, cls: type[Workload], checks: Iterable[str]) -> None:
        self._class, self._modules = cls, {base.__module__ for base in list_own_bases(cls)}
        members = [value for base in list_own_bases(cls) for value in vars(base).values()]
        self.statements = list(self._instrument(members))
        others = self._list_reachable(dir(cls)) - self._list_reachable(["__init__", "prepare", "fill"])
        reachable = self._list_reachable(checks)
        self.expected = others | reachable
        """The assertions that a run should reach."""
        self.uncalled = {
            name: statements
            for name, member in vars(cls).items()
            if (statements := self._list_reachable([name]) & (others - reachable)) and _is_unused(member)
        }
        """The assertions of each method that nothing calls, such as one that lacks its `@eventually`."""

    def is_own(self, module: str | None, file: str) -> bool:
        return module in self._modules or is_user_code(file)

    def _list_reachable(self, names: Iterable[str]) -> set[Statement]:
        return set(self._instrument(inspect.getattr_static(self._class, name, None) for name in names))

    def _instrument(self, roots: Iterable[object]) -> Iterator[Statement]:
        """Yield the assertions of these functions, and of the user's functions that they name."""
        queue, seen = list(roots), set[int]()
        for value in queue:
            if id(value) in seen:
                continue
            seen.add(id(value))
            if isinstance(value, staticmethod | classmethod):
                queue.append(value.__func__)
            elif isinstance(value, type) and not issubclass(value, System | Session | Workload):
                queue += (member for base in list_own_bases(value) for member in vars(base).values())
            elif isinstance(value, FunctionType):
                queue.append(getattr(value, "__wrapped__", None))
                if self.is_own(value.__globals__.get("__name__"), value.__code__.co_filename):
                    queue += self._list_named(value)
                    yield from instrument(value)

    def _list_named(self, function: FunctionType) -> list[object]:
        """Return what a function's names may refer to: variables, and members of modules or of `self`."""
        names = [name for code in nested_codes(function.__code__) for name in code.co_names]
        values = [function.__globals__.get(name) for name in names]
        values += list_captured(function)
        modules = [value for value in values if isinstance(value, ModuleType)]
        owners = [*list_own_bases(self._class), *modules]
        return values + [vars(owner).get(name) for owner in owners for name in names]


def _is_unused(method: object) -> bool:
    """Whether it has no decorator, and its file neither names it again nor uses reflection."""
    if not isinstance(method, FunctionType) or method.__name__.startswith("_"):
        return False
    file, first_line = method.__code__.co_filename, method.__code__.co_firstlineno
    words = re.findall(r"\w+", "".join(linecache.getlines(file)))
    is_decorated = linecache.getline(file, first_line).lstrip().startswith("@")
    return words.count(method.__name__) == 1 and _REFLECTION.isdisjoint(words) and not is_decorated


def list_captured(function: FunctionType) -> Iterator[object]:
    for cell in function.__closure__ or ():
        with suppress(ValueError):  # it is empty
            yield cell.cell_contents


def list_own_bases(cls: type) -> list[type]:
    """Return a class and its bases, except those of dscheck and of Python."""
    packages = ((base, str(base.__module__).partition(".")[0]) for base in cls.__mro__)
    return [base for base, package in packages if package not in ("dscheck", "builtins", "abc", "typing")]
