"""Installs the replacements for locks, threads and clocks under every name that refers to the originals.

Assigning to `time.sleep` and `threading.Lock` is not enough, because modules were imported before the test:

    from time import sleep       # a second name for the real function
    _lock = threading.Lock()     # a real lock, which would block outside the scheduler

So the globals of all modules are searched for the original functions. In the modules under test, the search
also goes into classes, closures, default arguments, containers and objects, and wraps the locks that it
finds (see `bindings`). Everything is restored at the end of the test.
"""

import _thread
import asyncio
import logging
import queue
import sys
import threading
from collections.abc import Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from datetime import date, datetime
from functools import partial
from types import BuiltinFunctionType, ModuleType
from typing import Any

from dscheck.testing.scheduling.bindings import MAX_CONTAINER_SIZE, Setter, iter_bindings
from dscheck.testing.scheduling.introspection import is_among
from dscheck.testing.scheduling.own_threads import METHOD_PATCHES, start_function
from dscheck.testing.scheduling.patched_clocks import build_function_patches, patch_datetime
from dscheck.testing.scheduling.patched_locks import PatchedLock, PatchedRLock, wrap_existing_lock
from dscheck.testing.scheduling.scheduling_points import is_library_file
from dscheck.testing.scheduling.tasks import create_event_loop


@contextmanager
def patch_primitives(namespace: dict[str, Any]) -> Iterator[Patcher]:
    """Replace locks, threads, `sleep` and clocks during the block.

    Args:
        namespace: The globals of the test, which may not belong to any module.
    """
    with ExitStack() as undo:
        undo.enter_context(patch_datetime())
        patcher = Patcher(undo)
        patcher.mute_logging()
        patcher.patch_globals()
        patcher.patch_namespace(namespace)
        yield patcher


class Patcher:
    """Replaces primitives in modules. Closing the stack `undo` restores the originals."""

    def __init__(self, undo: ExitStack) -> None:
        patches: list[tuple[Any, Any]] = [
            (threading.Lock, PatchedLock),
            (_thread.allocate_lock, PatchedLock),  # a different object since Python 3.13
            (_thread.RLock, PatchedRLock),
            (_thread.start_new_thread, start_function),
            # The C class has a lock of its own, while the Python class uses the patched ones.
            (queue.SimpleQueue, queue._PySimpleQueue),  # type: ignore[attr-defined]
            (asyncio.new_event_loop, partial(create_event_loop, asyncio.new_event_loop)),
            *build_function_patches(),
        ]
        self._replacements = {id(real): patch for real, patch in patches}
        self._originals = {id(patch): real for real, patch in reversed(patches)}
        """The reverse of `_replacements`. If two primitives share a patch, it has the first of them."""
        self._undo = undo
        self._visited: dict[int, object] = {}
        """The objects that were searched, by id. Keeping them alive prevents the reuse of their ids."""

    def patch_globals(self) -> None:
        self._undo.callback(self._restore_new_modules, set(sys.modules))
        namespaces = list(_iter_namespaces(sys.modules))
        for names in namespaces:
            if self._replacements.keys().isdisjoint(map(id, list(names.values()))):  # true of most, and fast
                continue
            for name in [name for name, value in list(names.items()) if id(value) in self._replacements]:
                self._assign(names.__setitem__, name, names[name], self._replacements[id(names[name])])
        for names in namespaces:
            # A module without a file is built in. It gets the name "<frozen", which counts as a library.
            if not is_library_file(str(names.get("__file__") or "<frozen")):
                self.patch_namespace(names)
        for owner, name, method in METHOD_PATCHES:
            self._assign(partial(setattr, owner), name, getattr(owner, name), method)

    def patch_package(self, package: str) -> None:
        for names in _iter_namespaces(
            name for name in list(sys.modules) if f"{name}.".startswith(f"{package}.")
        ):
            self.patch_namespace(names)

    def patch_namespace(self, names: dict[str, Any]) -> None:
        for setter, items in iter_bindings(names, self._visited):
            for name, value in list(items):
                if (patch := self._find_replacement(value)) is not value:
                    with suppress(AttributeError, TypeError):  # read-only
                        self._assign(setter, name, value, patch)

    def mute_logging(self) -> None:
        """Patch the locks of the existing log handlers, and silence the handlers of `logging` and pytest.

        The test runs the same code many times, and those handlers would get the records of every run.
        """
        for reference in list(logging._handlerList):  # type: ignore[attr-defined]
            if (handler := reference()) is None:
                continue
            if lock := wrap_existing_lock(handler.lock):
                self._assign(partial(setattr, handler), "lock", handler.lock, lock)
            if type(handler).__module__.partition(".")[0] in ("logging", "_pytest"):
                self._assign(partial(setattr, handler), "level", handler.level, sys.maxsize)

    def _find_replacement(self, value: Any) -> Any:
        """Return the patched form of a value, or the value itself if it needs no patch.

        A primitive becomes its replacement, and a real lock that is not held gets a wrapper. A tuple or
        frozenset cannot be changed in place, so `(1, lock)` becomes a new tuple `(1, wrapper)`.
        """
        cls = type(value)
        is_named_tuple = issubclass(cls, tuple) and hasattr(cls, "_make")
        if (is_among(cls, (tuple, frozenset)) or is_named_tuple) and len(value) <= MAX_CONTAINER_SIZE:
            items = list(map(self._find_replacement, value))
            if all(new is old for new, old in zip(items, value, strict=True)):
                return value
            return tuple.__new__(cls, items) if is_named_tuple else cls(items)
        if cls is staticmethod and id(value.__func__) in self._replacements:
            return staticmethod(self._replacements[id(value.__func__)])
        # `patch_datetime` has replaced methods in the classes themselves. After `now = datetime.now`, the
        # name `now` still has the real method, so it is looked up in the class again.
        if cls is BuiltinFunctionType and (value.__self__ is datetime or value.__self__ is date):
            return getattr(value.__self__, value.__name__)
        return self._replacements.get(id(value)) or wrap_existing_lock(value) or value

    def _assign(self, setter: Setter, name: str, original: Any, patch: Any) -> None:
        setter(name, patch)
        self._undo.callback(setter, name, original)

    def _restore_new_modules(self, loaded: set[str]) -> None:
        """Restore the originals in the modules that were imported while the patches were active.

        There, `from time import sleep` has copied a patch without `_assign`, so `_undo` has no entry for it.
        `loaded` has the names of the modules from before.
        """
        originals = self._originals
        for names in _iter_namespaces(sys.modules.keys() - loaded):
            names |= {name: originals[id(value)] for name, value in names.items() if id(value) in originals}


def _iter_namespaces(modules: Iterable[str]) -> Iterator[dict[str, Any]]:
    """Yield the globals of these modules, except dscheck's own, which need the real primitives."""
    for name in list(modules):
        module = sys.modules.get(name)
        if issubclass(type(module), ModuleType) and name.partition(".")[0] != "dscheck":
            yield object.__getattribute__(module, "__dict__")  # does not load a lazy module
