"""Undoes a run's writes to the variables of modules and classes, so that every run is a first use."""

from __future__ import annotations

import atexit
import logging
import sys
from collections import deque
from collections.abc import Callable, Container, Iterator
from contextlib import contextmanager, suppress
from types import FrameType, ModuleType
from typing import Any, Final, TypeVar

_T = TypeVar("_T")

_MISSING: Final = object()
_CONTAINERS: Final = (dict, list, set, deque)
_MAX_ITEMS: Final = 1_000
"""Of a larger container, only the length is watched."""


class _Variable:
    """A variable of a module or class, and its value before the run."""

    def __init__(self, owner: dict[str, Any] | type, name: str) -> None:
        self._owner, self._name = owner, name
        self._names = vars(owner) if isinstance(owner, type) else owner
        self.label = f"{owner.__name__}.{name}" if isinstance(owner, type) else name
        self.save()

    def save(self) -> None:
        self._value = self._names.get(self._name, _MISSING)
        self._contents = _list_contents(self._value)

    @property
    def is_rebound(self) -> bool:
        return self._names.get(self._name, _MISSING) is not self._value

    @property
    def is_mutated(self) -> bool:
        return self._contents is not None and self._contents != _list_contents(self._value)

    @property
    def is_first_use(self) -> bool:
        """Whether the only change is that a placeholder such as None or False has got a value."""
        is_placeholder = any(self._value is one for one in (None, False, _MISSING))
        return is_placeholder or (type(self._value) in _CONTAINERS and not self._contents)

    def undo(self) -> Callable[[], None]:
        """Take back a first use, and return the way to restore it."""
        value, used = self._value, self._names.get(self._name, _MISSING)
        contents = value.copy() if type(value) in _CONTAINERS else None
        if contents is not None:
            value.clear()
        self._assign(value)

        def redo() -> None:
            if contents is not None:
                value.clear()
                (value.update if type(value) in (dict, set) else value.extend)(contents)
            self._assign(used)

        return redo

    def _assign(self, value: Any) -> None:
        if self._names.get(self._name, _MISSING) is value:
            return
        if isinstance(self._owner, type) and value is _MISSING:
            type.__delattr__(self._owner, self._name)
        elif isinstance(self._owner, type):
            type.__setattr__(self._owner, self._name, value)
        elif value is _MISSING:
            del self._owner[self._name]
        else:
            self._owner[self._name] = value


def _list_contents(value: Any) -> list[int] | None:
    """Return the identities of a container's items, or None for another value."""
    if type(value) not in _CONTAINERS:
        return None
    if len(value) > _MAX_ITEMS:
        return [len(value)]
    return [*map(id, value), *map(id, value.values() if type(value) is dict else ())]


def _measure_process() -> tuple[int, ...]:
    """Return figures that show whether a run has imported or registered something, which stays."""
    handlers = logging._handlerList  # type: ignore[attr-defined]
    return len(sys.modules), len(sys.path), len(sys.meta_path), len(handlers), atexit._ncallbacks()


class ModuleState:
    """The variables of modules and classes that the code under test names.

    A run's changes are undone all together or not at all, because they may depend on each other.
    """

    def __init__(self) -> None:
        self.undone: set[str] = set()
        """The variables whose first use has been undone."""
        self.kept: set[str] = set()
        """The variables whose changes could not be undone."""
        self._has_finalizers = False
        """A `__del__` may run long after its run, and rely on what that wrote."""
        self._last_undo: list[tuple[str, Callable[[], None]]] = []
        self._variables: dict[tuple[int, str], _Variable] = {}

    def watch(self, frame: FrameType, written: Container[str]) -> None:
        """Watch the variables that a function names, before it runs for the first time."""
        code, names = frame.f_code, frame.f_globals
        values: list[Any] = [names.get(name) for name in code.co_names]
        if code.co_argcount:
            first = frame.f_locals.get(code.co_varnames[0])
            values += [first, type(first)]
        classes = {base for value in values if issubclass(type(value), type) for base in value.__mro__}
        owned = [cls for cls in classes if vars(cls).get("__module__") == names.get("__name__")]
        self._has_finalizers |= any("__del__" in vars(cls) for cls in owned)
        for owner in (names, *owned):
            for name in code.co_names:
                value = (owner if isinstance(owner, dict) else vars(owner)).get(name, _MISSING)
                is_constant = value is _MISSING or callable(value) or type(value) is ModuleType
                is_variable = (name in written or not is_constant) and not name.startswith("__")
                if is_variable and (id(owner), name) not in self._variables:
                    self._variables[id(owner), name] = _Variable(owner, name)

    def save(self) -> None:
        """Take the current values as those to return to."""
        for variable in self._variables.values():
            variable.save()

    @contextmanager
    def isolate(self) -> Iterator[None]:
        """Undo the first uses in the block, if they are its only changes."""
        self.save()
        process, self._last_undo = _measure_process(), []
        try:
            yield
        finally:
            changed = [one for one in self._variables.values() if one.is_rebound or one.is_mutated]
            labels = {one.label for one in changed}
            is_safe = process == _measure_process() and not labels & self.kept
            if is_safe and not self._has_finalizers and all(one.is_first_use for one in changed):
                self.undone |= labels
                self._last_undo = [(one.label, one.undo()) for one in changed]
            else:
                self.kept |= labels

    def run_checked(self, run: Callable[[], _T], are_alike: Callable[[_T, _T], bool]) -> _T:
        """Return the result of an isolated run. Keep its first uses if they cannot be repeated."""
        count = len(self.undone)
        result = run()
        if len(self.undone) > count:
            undo, is_repeatable = self._last_undo, False
            with suppress(Exception):
                is_repeatable = are_alike(result, run())
            for label, redo in () if is_repeatable else undo:
                redo()
                self.kept.add(label)
        return result
