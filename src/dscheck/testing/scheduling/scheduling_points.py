"""Scheduling points: the instructions of the code under test before which threads may switch.

A switch matters only before an instruction that may access shared state. For `self.count += self.step`:

    load `self`      no: it accesses only its own frame
    read `count`     yes, once some client has been seen to write an attribute `count`
    read `step`      no, as long as no client writes `step`
    `+=`             yes: it may run any code, or change a shared list
    write `count`    yes

An unknown instruction is always a scheduling point. It may write any name, so every read then is one too.

When the first write to a name is seen, its reads become scheduling points, and the program is run again.
"""

import sys
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from types import CodeType, FrameType, ModuleType
from typing import Any, Final

from dscheck.common.errors import DscheckError
from dscheck.common.user_frames import library_folders
from dscheck.testing.scheduling.bytecode import Kind
from dscheck.testing.scheduling.introspection import TEST_TOOLS
from dscheck.testing.scheduling.module_state import ModuleState
from dscheck.testing.scheduling.outlines import build_outline
from dscheck.testing.scheduling.stack_frames import get_package

_LIBRARY_PREFIXES: Final = (*library_folders(), "<frozen")

_LOCAL_KINDS: Final = (Kind.LOCAL, Kind.COPY, Kind.RAISE, Kind.RETURN, Kind.RETURN_NONE)
_REFLECTIVE_NAMES: Final = {"setattr", "delattr", "vars", "globals", "__dict__", "__setattr__"}
"""Code that uses these can write attributes and globals without a visible store instruction."""
_SUBCLASS_CHECKS: Final = {"__subclasshook__", "_check_methods"}
"""`isinstance` runs these once in a process, so tracing them would make a test depend on earlier ones."""
ATOMIC_FUNCTIONS: Final = frozenset(
    {"_find_and_load", *(f"_PySimpleQueue.{name}" for name in ("put", "get", "empty", "qsize"))}
)
"""A call of these is one step with all that it calls. An import holds a real lock, and happens only once.
The Python version of `SimpleQueue` stands in for the one in C."""


def is_library_file(file: str) -> bool:
    return file.startswith(_LIBRARY_PREFIXES)


def import_traced(module: str | ModuleType) -> str:
    """Import an entry of the option `trace`, and return its name."""
    with suppress(ImportError, ValueError, TypeError, AttributeError):
        return (module if isinstance(module, ModuleType) else import_module(module)).__name__
    raise DscheckError(f"trace= names {module!r}, which cannot be imported: give the name of a module")


class SchedulingPoints:
    """The instructions of a function, by offset, before which a thread may be preempted."""

    def __init__(self, code: CodeType) -> None:
        self.code = code
        self.location = f"{code.co_filename}:{code.co_firstlineno}"
        self.outline = build_outline(code)
        self.unconditional: set[int] = set()
        """Instructions that call something, or that may read or change a shared object."""
        self.reads: dict[int, str] = {}
        """Instructions that only read an attribute or a non-local variable, with its name."""
        # In a function that uses reflection, the written names are not known, so reads are unconditional.
        is_reflective = not _REFLECTIVE_NAMES.isdisjoint(code.co_names)
        follows_read = False
        for instruction in self.outline.instructions:
            kind, offset = instruction.kind, instruction.offset
            if kind is Kind.TRUTH_TEST:
                # `if self.items:` also reads the content of the container. Another client can change that
                # without assigning `items`, so the test is a scheduling point even if the read is none.
                if follows_read:
                    self.unconditional.add(offset)
            elif kind is Kind.READ and not is_reflective:
                self.reads[offset] = instruction.name
            elif kind not in _LOCAL_KINDS:
                self.unconditional.add(offset)
            if kind is not Kind.COPY:  # `self.items or default` tests a copy
                follows_read = kind is Kind.READ
        # A function that only reads might have no scheduling point, and its calls could then never overlap
        # another call. So its first read is always one.
        if self.reads and not self.unconditional:
            self.unconditional.add(min(self.reads))


class TraceScope:
    """The code that has scheduling points: everything but the standard library and the test tools.

    Where a package is installed makes no difference.

    Args:
        prepare: Called with the name of each package before its code is first traced, to patch its locks.
    """

    def __init__(self, prepare: Callable[[str], None]) -> None:
        self.packages: set[str] = set()
        """The packages, and the modules of the standard library, that have been prepared."""
        self.written_names: set[str] = set()
        """The names that traced code has been seen to write; reading one is a scheduling point.

        A schedule is a list of choices, one for each scheduling point. A new name adds points, so earlier
        schedules lose their meaning, and the search restarts whenever this set grows.

        The tracer may get no events for the instructions of a function's first call. Later calls then have
        more points, which also needs a restart. So the tracer adds the `location` of each called function to
        this set too.
        """
        self.module_state = ModuleState()
        self.used_names: dict[str, None] = {}
        """The names of the traced functions, and of the attributes and globals that they mention."""
        self.function_names: set[str] = set()
        self.namespaces: dict[int, dict[str, Any]] = {}
        """The globals of the traced functions, by id."""
        self.untraced_packages: set[str] = set()
        """The packages of the untraced Python functions that traced code has called beside other threads."""
        self.hides_state = False
        self.has_unknown_bytecode = False
        self.has_unknown_accesses = False
        """Whether a traced function has neither known bytecode nor a source."""
        self._prepare = prepare
        self._included: set[str] = set()
        self._cache: dict[int, tuple[SchedulingPoints | None, CodeType]] = {}
        """Keyed by id, because hashing a code object is slow. Holding the code keeps its id from reuse."""

    @property
    def name_count(self) -> int:
        return len(self.written_names) + len(self.used_names)

    def include(self, module: str) -> None:
        self._included.add(module)
        self._cache.clear()
        self._add_package(module)

    def get_points(self, frame: FrameType) -> SchedulingPoints | None:
        """Return the scheduling points of a frame's function, or None if a call of it is one step."""
        code = frame.f_code
        if (entry := self._cache.get(id(code))) is not None:
            return entry[0]
        module = str(frame.f_globals.get("__name__"))
        is_atomic = code.co_name in _SUBCLASS_CHECKS or code.co_qualname in ATOMIC_FUNCTIONS
        is_traced = not is_atomic and self._admit(module, code.co_filename)
        points = SchedulingPoints(code) if is_traced else None
        self._cache[id(code)] = points, code
        if points:
            self._add_function(frame, points)
        return points

    def _add_function(self, frame: FrameType, points: SchedulingPoints) -> None:
        code, outline = points.code, points.outline
        if get_package(frame) not in sys.stdlib_module_names:
            written = outline.writes.values() if outline.has_known_bytecode else code.co_names
            self.module_state.watch(frame, set(written))
        self.used_names |= dict.fromkeys((code.co_name, *code.co_names))
        self.function_names.add(code.co_name)
        self.namespaces[id(frame.f_globals)] = frame.f_globals
        self.hides_state |= outline.hides_state
        self.has_unknown_accesses |= not outline.has_accesses
        if self.has_unknown_bytecode:
            points.unconditional.update(points.reads)
        elif not outline.has_known_bytecode:
            self.has_unknown_bytecode = True
            self.written_names.add(points.location)  # this restarts the search
            for earlier, _ in self._cache.values():
                if earlier:
                    earlier.unconditional.update(earlier.reads)

    def discover(self, frame: FrameType, *_: object) -> None:
        """A function for `sys.settrace` that prepares the package of each new frame, and traces nothing."""
        self.get_points(frame)

    def _admit(self, module: str, file: str) -> bool:
        package = module.partition(".")[0]
        # The methods that `namedtuple` generates have a module name such as `namedtuple_Point`.
        if package in TEST_TOOLS or module.startswith("namedtuple_"):
            return False
        # A user's module may have the name of a standard one, so the file is tested too. Code without a file
        # has a name such as `<frozen os>`.
        if package in sys.stdlib_module_names and (is_library_file(file) or file.startswith("<")):
            return any(f"{module}.".startswith(f"{name}.") for name in self._included)
        self._add_package(package)
        return True

    def _add_package(self, name: str) -> None:
        if name not in self.packages:
            self.packages.add(name)
            self._prepare(name)
