"""What unknown code may do with the objects that have escaped to it.

    json.dumps(self.config)       may observe the order of `config`, but not that of another variable
    unknown(len(self.jobs))       observes no order, unless it is in a loop over a dict

An object *escapes* if unknown code gets it, or an object that leads to it. That code may observe all its
orders, change it, call it, and return it as an `Unknown`, at any time. So each operation that may run such
code observes the loops around it (`Heap.escape`). The other effects then need no position in the method.
"""

from collections.abc import Iterable
from types import BuiltinFunctionType, FunctionType, MethodType
from typing import Any, Final

from dscheck.checker.notation.code_index.contents import LEAVES, is_code, list_contents
from dscheck.checker.notation.code_index.libraries import find_module
from dscheck.checker.notation.code_index.references import Kind
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import HolderName
from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions
from dscheck.checker.rules.audits.key_uses.loops import Attempt
from dscheck.checker.rules.audits.key_uses.stored import Stored
from dscheck.checker.rules.audits.key_uses.summaries import (
    DICTS,
    Code,
    Part,
    Summary,
    UnboundedUseError,
    Unknown,
    only,
)

_READ_FRAMES: Final = (locals, eval, exec, globals, super, breakpoint)
_MODULES_FOR_FRAMES: Final = ("sys", "inspect", "gc", "traceback")


def apply_unknown_code(code: Expressions) -> None:
    heap = code.heap
    heap.attempts.append(attempt := Attempt(depth=0))  # it may catch the exceptions of what it calls
    _use_escaped(code)
    heap.attempts.pop()
    heap.observed |= attempt.list_interrupted((BaseException,))
    heap.include(heap.escaped, attempt.list_held())
    heap.observe(only(heap.unknown))


def _use_escaped(code: Expressions) -> None:
    heap, unknown = code.heap, only(code.heap.unknown)
    for summary in heap.list_reachable(heap.escaped):
        if issubclass(summary.cls, VariableOwner):
            raise UnboundedUseError
        heap.add_orders(heap.unknown, heap.find_orders(only(summary)))
        if summary.cls in (Code, Unknown):
            heap.add_orders(heap.unknown, _find_labels(heap.stored, summary))
        elif summary.cls in (FunctionType, MethodType):
            heap.escape(code.call(only(summary), Call(summary, further=unknown, further_keywords=unknown)))
        elif summary.is_iterator:
            heap.iterate(only(summary))
        elif summary.is_mutable:
            heap.add(summary, Part.ANY, unknown)
            heap.add_orders(summary, heap.find_orders(unknown))
            if summary.cls in DICTS:
                heap.add(summary, Part.KEYS, unknown)
                heap.note_removal(summary)


def _find_labels(stored: Stored, summary: Summary) -> set[HolderName]:
    """Return the classes of the messages that some existing objects lead to."""
    if summary not in stored.reached_labels:
        objects = [summary.constant] if summary.cls is Code else summary.samples
        reached = _list_reached(stored, objects)
        stored.reached_labels[summary] = {
            HolderName(type(one).__name__) for one in reached if issubclass(type(one), Message)
        }
    return stored.reached_labels[summary]


def _list_reached(stored: Stored, objects: Iterable[Any]) -> Iterable[Any]:
    references, pending = stored.layout.code.references, list(objects)
    seen: dict[int, Any] = {}
    while pending:
        if type(value := pending.pop()) in LEAVES or id(value) in seen:
            continue
        seen[id(value)] = value
        if issubclass(type(value), VariableOwner) or _may_read_frames(value):
            raise UnboundedUseError
        if not is_code(value):
            pending += [type(value), *list_contents(value)]
        elif not (issubclass(type(value), type) and issubclass(value, VariableOwner)):
            pending += [one.value for one in references.list_from(value) if one.kind is not Kind.MODULE]
            if id(value) in references.gaps:
                raise UnboundedUseError
    return seen.values()


def _may_read_frames(value: Any) -> bool:
    is_function = type(value) in (FunctionType, BuiltinFunctionType)
    is_of_module = is_function and find_module(value) in _MODULES_FOR_FRAMES
    return is_of_module or any(value is function for function in _READ_FRAMES)
