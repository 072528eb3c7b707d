"""Recognises the thread switches that CPython does not make while it has the GIL.

The scheduler may preempt a thread before any access to shared state. CPython hands over the GIL
only where it checks its "eval breaker": on entering a function, at a backward jump, and after a call into C
(`CHECK_EVAL_BREAKER` or `_CHECK_PERIODIC` in its source). C code may also release the GIL itself.

    self.count += 1             no switch between the read and the write
    self.count += self.step()   a switch is possible in `step`

A preemption stands for a switch anywhere from the thread's previous scheduling point to the end of its next
instruction. It is *impossible* only if all these instructions are known to keep the GIL, none has entered
Python code (such as a property, `__hash__` or `__del__`), and the frame reaches no object of an extension
module, whose operators might release the GIL. What is not known to be impossible counts as possible.
"""

import sys
from collections import deque
from types import FrameType, ModuleType, WrapperDescriptorType
from typing import Any, Final

from dscheck.testing.scheduling.executed_lines import ExecutedLine
from dscheck.testing.scheduling.introspection import get_attributes
from dscheck.testing.scheduling.outlines import Outline

_PLAIN_MODULES: Final = frozenset(
    {"builtins", "collections", "itertools", "functools", "datetime", "types", "weakref", "re", "_thread"}
)
"""The operators of these modules' C classes keep the GIL."""
_MAX_OBJECTS: Final = 5_000


def has_gil() -> bool:
    return sys._is_gil_enabled()


class SwitchLog:
    """Follows one thread of a logged run, and marks where it resumes after an impossible switch."""

    def __init__(self) -> None:
        self.was_preempted = False
        """Whether the scheduler has preempted the thread before its next instruction."""
        self._may_switch = True
        """Whether the interpreter could have switched since the last scheduling point."""
        self._marked: int | None = None
        """The position of the line that was marked for the instruction in progress."""

    def note_call(self, lines: list[ExecutedLine]) -> None:
        """Note that the thread enters Python code, whether traced or not."""
        if self._marked is not None:
            lines[self._marked] = lines[self._marked]._replace(follows_impossible_switch=False)
        self.note_exit()

    def note_exit(self) -> None:
        self.was_preempted, self._may_switch, self._marked = False, True, None

    def note_instruction(
        self, frame: FrameType, outline: Outline, lines: list[ExecutedLine], *, is_point: bool
    ) -> None:
        """Note the frame's next instruction, after any preemption before it."""
        is_unbroken, self._marked = frame.f_lasti in outline.keeping_gil, None
        is_suspect = self.was_preempted and is_unbroken and not self._may_switch
        if is_suspect and has_gil() and not _may_reach_extension(frame):
            self._marked = len(lines) - 1
            lines[-1] = lines[-1]._replace(follows_impossible_switch=True)
        self.was_preempted = False
        self._may_switch = not is_unbroken or (self._may_switch and not is_point)


def _may_reach_extension(frame: FrameType) -> bool:
    """Return whether an operand in a frame may be an object of an extension module.

    Operands come from its variables, by the attribute names that it mentions and through containers.
    """
    names = frame.f_code.co_names
    pending: list[Any] = [*frame.f_locals.values(), *map(frame.f_globals.get, names)]
    seen: dict[int, object] = {}
    while pending:
        if id(value := pending.pop()) in seen:
            continue
        seen[id(value)], cls = value, type(value)
        if len(seen) > _MAX_OBJECTS or any(map(_is_extension_class, cls.__mro__)):
            return True
        owners = [*cls.__mro__, *(value.__mro__ if issubclass(cls, type) else ())]
        attributes = vars(value) if issubclass(cls, type | ModuleType) else get_attributes(value)
        pending += [space.get(name) for space in (attributes, *map(vars, owners)) for name in names]
        if issubclass(cls, dict):
            pending += [*dict.keys(value), *dict.values(value)]
        for container in (list, tuple, set, frozenset, deque):
            if issubclass(cls, container):
                pending += container.__iter__(value)
    return False


def _is_extension_class(cls: type) -> bool:
    has_slots_in_c = any(type(member) is WrapperDescriptorType for member in vars(cls).values())
    return has_slots_in_c and cls.__module__ not in _PLAIN_MODULES
