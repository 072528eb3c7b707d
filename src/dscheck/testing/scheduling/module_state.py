"""Undoes the lazy initialization of module and class variables after each run.

    _pool = None

    def get_pool():
        global _pool
        if _pool is None:    # two threads may both pass this test
            _pool = Pool()
        return _pool

Each run has a new object, but not new modules, so only the first run could show this race. Resetting `_pool`
to None after each run lets every schedule test it.

Only a *first use* is undone: a change that gives a value to a variable that was missing, None or False, or
that fills an empty container. Any other change is *kept*, like that of a counter.

Variables are read and written through the built-in types, as in `dict.values(value)`, so that no code under
test runs meanwhile.
"""

import atexit
import logging
import sys
import threading
from collections import Counter, OrderedDict, UserDict, UserList, defaultdict, deque
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import contextmanager, suppress
from enum import Enum
from functools import cache, cached_property, partial
from queue import Queue
from types import (
    CellType,
    FrameType,
    FunctionType,
    GetSetDescriptorType,
    MemberDescriptorType,
    ModuleType,
    SimpleNamespace,
)
from typing import Any, Final
from weakref import WeakKeyDictionary, WeakSet, WeakValueDictionary

from dscheck.testing.scheduling.introspection import (
    get_attributes,
    is_among,
    is_subclass,
    is_under_test,
)

_Program = Sequence[Sequence[Any]]
"""The calls of each client."""

_MISSING: Final = object()
_BASE_CONTAINERS: Final = (dict, list, set, deque)
_CONTAINERS: Final = (*_BASE_CONTAINERS, OrderedDict, defaultdict, Counter)
_WRAPPERS: Final = (
    threading.Event,
    Queue,
    WeakSet,
    WeakKeyDictionary,
    WeakValueDictionary,
    UserDict,
    UserList,
)
"""The standard classes whose changes are noticed in their attributes, but not undone."""
_LRU_CACHE: Final = type(cache(bool))
"""The type of a function with `@cache`. Its contents cannot be restored, so it is never cleared."""
_MAX_DEPTH: Final = 2
"""Attributes are watched up to this many objects away from a variable."""
_MAX_PROGRAMS: Final = 100
"""This many programs are stored for `stop_undoing`. A further one is stored only if it has a new call."""
_MAX_ITEMS: Final = 1_000
"""Of a larger container, only the length is watched."""
_MAX_NESTED_ITEMS: Final = 30
"""In a larger container, other containers are not watched."""


class _Variable:
    """A variable or attribute that outlives a run, and its value before the run.

    Args:
        label: Its name in the summary of a passed test.
        read: Returns its value, or _MISSING.
        write: Assigns a value, or deletes it for _MISSING.
    """

    def __init__(self, label: str, read: Callable[[], Any], write: Callable[[Any], None]) -> None:
        self.label, self._read, self._write = label, read, write
        self._value: Any = _MISSING
        self._contents: list[object] | None = None
        self.save()

    def save(self) -> None:
        value = self._read()
        if value is not self._value or self._contents is not None:
            self._value, self._contents = value, _list_contents(value)

    @property
    def is_rebound(self) -> bool:
        return self._read() is not self._value

    @property
    def is_mutated(self) -> bool:
        return self._contents is not None and self._contents != _list_contents(self._value)

    @property
    def is_first_use(self) -> bool:
        """Whether the saved value is a placeholder or an empty container, so a change is a first use."""
        is_placeholder = any(self._value is placeholder for placeholder in (None, False, _MISSING))
        return is_placeholder or (is_among(type(self._value), _CONTAINERS) and not self._contents)

    def undo(self) -> Callable[[], None]:
        """Undo a first use, and return a function that redoes it."""
        value, used = self._value, self._read()
        contents = value.copy() if is_among(type(value), _CONTAINERS) else None
        if contents is not None:
            value.clear()
        self._assign(value)

        def redo() -> None:
            if contents is not None:
                value.clear()
                (value.update if isinstance(value, dict | set) else value.extend)(contents)
            self._assign(used)

        return redo

    def _assign(self, value: Any) -> None:
        if self._read() is not value:
            self._write(value)


def _bind(owner: Any, name: str, label: str) -> _Variable:
    if type(owner) is dict:
        return _Variable(label, partial(owner.get, name, _MISSING), partial(_write_item, owner, name))
    write = partial(_write_attribute, owner, name)
    if issubclass(type(owner), type):
        return _Variable(label, partial(vars(owner).get, name, _MISSING), write)
    if type(owner) is CellType:
        return _Variable(label, partial(_read_cell, owner), write)
    return _Variable(label, lambda: get_attributes(owner).get(name, _MISSING), write)


def _write_item(names: dict[str, Any], name: str, value: Any) -> None:
    if value is _MISSING:
        del names[name]
    else:
        names[name] = value


def _write_attribute(owner: Any, name: str, value: Any) -> None:
    base: Any = type if issubclass(type(owner), type) else object
    if value is _MISSING:
        base.__delattr__(owner, name)
    else:
        base.__setattr__(owner, name, value)


def _read_cell(cell: CellType) -> Any:
    with suppress(ValueError):
        return cell.cell_contents
    return _MISSING


def _iter_attributes(value: Any) -> Iterator[tuple[Any, str, Any]]:
    """Yield the owner, name and value of an object's attributes, and of those that a first use may add.

    A first use may add a `cached_property`, a slot that is still unset, or an attribute for which the class
    has the default None or False. Until the object has such an attribute, its value is _MISSING.

    The owner is the object itself for a slot, and its `__dict__` otherwise.
    """
    definitions = {
        name: definition for base in type(value).__mro__[::-1] for name, definition in vars(base).items()
    }
    lazy = {
        name: _MISSING
        for name, definition in definitions.items()
        if definition is None
        or definition is False
        or is_among(type(definition), (cached_property, MemberDescriptorType))
    }
    for name, item in (lazy | get_attributes(value)).items():
        if type(definitions.get(name)) is MemberDescriptorType:
            yield value, name, item
        elif is_among(type(definitions.get("__dict__")), (GetSetDescriptorType, MemberDescriptorType)):
            yield object.__getattribute__(value, "__dict__"), name, item


def _list_contents(value: Any, depth: int = _MAX_DEPTH) -> list[object] | None:
    """Return ids and sizes that change if a container or a nested one does; None for any other value."""
    cls = type(value)
    if cls is _LRU_CACHE:
        return [value.cache_info().currsize]
    if is_subclass(cls, _WRAPPERS):
        return _list_contents(vars(value), depth)
    if not issubclass(cls, _BASE_CONTAINERS):
        return None
    base: Any = next(base for base in _BASE_CONTAINERS if issubclass(cls, base))
    size = base.__len__(value)
    if size > _MAX_ITEMS or not depth:
        return [size]
    items = list(base.__iter__(value))
    if base is dict:
        items.extend(dict.values(value))
    nested = (_list_contents(item, depth - 1) for item in items if size <= _MAX_NESTED_ITEMS)
    return [*map(id, items), *filter(None, nested)]


def _measure_process() -> tuple[int, ...]:
    """Return counts that change if a run imports or registers something, which cannot be undone."""
    handlers = logging._handlerList  # type: ignore[attr-defined]
    return len(sys.modules), len(sys.path), len(sys.meta_path), len(handlers), atexit._ncallbacks()


class ModuleState:
    """The variables of modules and classes that the code under test names.

    A run's changes are undone all together or not at all, because they may depend on each other. If a run
    sets `_pool` and also increments `_open_pools`, resetting only `_pool` would make the two disagree.
    """

    def __init__(self) -> None:
        self.undone: set[str] = set()
        self.kept: set[str] = set()
        self._has_finalizers = False
        """Whether a watched class has a `__del__`.

        If so, nothing is undone: that method may run much later, and rely on what its run wrote.
        """
        self._last_undo: list[tuple[str, Callable[[], None]]] = []
        """For each variable undone after the latest run: its label, and a function that redoes it."""
        self._variables: dict[tuple[int, str], _Variable] = {}
        """The watched variables, by the id of their owner and their name."""
        self._programs: dict[bool, dict[str, _Program]] = {False: {}, True: {}}
        """Some of the programs whose first uses were undone, by their text.

        The outer key is True if the clients are asyncio tasks, and False if they are threads.
        """
        self._calls: set[str] = set()
        self._is_undoing = True

    def watch(self, frame: FrameType, written: Container[str]) -> None:
        """Watch the variables that a frame's function names, before it runs for the first time.

        They are looked up in its module, and in that module's classes which it names or is a method of.
        `written` has the names that it assigns, which may not exist yet.
        """
        code, namespace = frame.f_code, frame.f_globals
        values: list[Any] = [namespace.get(name) for name in code.co_names]
        if code.co_argcount:
            self_or_cls = frame.f_locals.get(code.co_varnames[0])
            values += [self_or_cls, type(self_or_cls)]
        classes = {
            id(base): base for value in values if issubclass(type(value), type) for base in value.__mro__
        }
        module_classes = [
            cls for cls in classes.values() if vars(cls).get("__module__") == namespace.get("__name__")
        ]
        self._has_finalizers |= any("__del__" in vars(cls) for cls in module_classes)
        for owner in (namespace, *module_classes):
            for name in code.co_names:
                value = (owner if isinstance(owner, dict) else vars(owner)).get(name, _MISSING)
                if name in written or value is not _MISSING:
                    label = name if isinstance(owner, dict) else f"{owner.__name__}.{name}"
                    self._watch_variable(owner, name, label, value, is_written=name in written)

    def _watch_variable(
        self, owner: Any, name: str, label: str, value: Any, depth: int = 0, *, is_written: bool = False
    ) -> None:
        """Watch a variable, and the attributes or closure cells of its value, which share its label.

        A variable that holds a function, a class or a module is not watched itself, unless the code assigns
        it (`is_written`) or the function has a `@cache`, which holds data. `depth` is the number of objects
        between a variable of a module or class and this one.
        """
        if (id(owner), name) in self._variables or name.startswith("__"):
            return
        cls = type(value)
        is_cache = cls is _LRU_CACHE and type(owner) is dict and is_under_test(value)
        if is_written or is_cache or not (callable(value) or cls is ModuleType):
            self._variables[id(owner), name] = _bind(owner, name, label)
        if depth == _MAX_DEPTH or issubclass(cls, type | ModuleType | Enum):
            return
        if cls is FunctionType and is_under_test(value):
            for cell in value.__closure__ or ():
                self._watch_variable(cell, "cell_contents", label, _read_cell(cell), depth + 1)
        elif cls is SimpleNamespace or (is_under_test(cls) and not issubclass(cls, threading.local)):
            self._has_finalizers |= hasattr(cls, "__del__")
            for holder, inner, item in _iter_attributes(value):
                self._watch_variable(holder, inner, label, item, depth + 1)

    def note_program(self, program: _Program, are_tasks: bool) -> None:
        if self._last_undo:
            programs = self._programs[are_tasks]
            calls = {repr(call) for client in program for call in client}
            if len(programs) < _MAX_PROGRAMS or not calls <= self._calls:
                programs[repr(program)] = program
                self._calls |= calls

    def stop_undoing(self) -> dict[bool, list[_Program]]:
        """Keep all later changes, and return programs whose runs will make the undone first uses again."""
        self._is_undoing = False
        return {are_tasks: list(programs.values()) for are_tasks, programs in self._programs.items()}

    def list_assumptions(self) -> Iterator[str]:
        if names := ", ".join(sorted(self.kept)):
            yield f"the first use of {names} has no race (it cannot be undone between runs)"

    def save(self) -> None:
        for variable in self._variables.values():
            variable.save()

    @contextmanager
    def isolate(self) -> Iterator[None]:
        """Surround a run, and undo its first uses if they are its only changes.

        Nothing is undone either if the block has imported or registered something, or has changed a variable
        whose earlier change was kept, or if there are finalizers. All changed variables are then added to
        `kept`.
        """
        self.save()
        process, self._last_undo = _measure_process(), []
        try:
            yield
        finally:
            watched = self._variables.values() if self._is_undoing else ()
            changed = [variable for variable in watched if variable.is_rebound or variable.is_mutated]
            labels = {variable.label for variable in changed}
            is_safe = process == _measure_process() and not labels & self.kept
            if is_safe and not self._has_finalizers and all(variable.is_first_use for variable in changed):
                self.undone |= labels
                self._last_undo = [(variable.label, variable.undo()) for variable in changed]
            else:
                self.kept |= labels

    def run_checked[T](self, run: Callable[[], T], are_alike: Callable[[T, T], bool]) -> T:
        """Return the result of `run`, and check that undoing its first uses did no harm.

        If a variable was undone for the first time, `run` is repeated. If it then raises or gives a different
        result, the first uses are redone, and never undone again.
        """
        count = len(self.undone)
        result = run()
        if len(self.undone) > count:
            undo, is_repeatable = self._last_undo, False
            with suppress(Exception):
                is_repeatable = are_alike(result, run())
            if not is_repeatable:
                for label, redo in undo:
                    redo()
                    self.kept.add(label)
        return result
