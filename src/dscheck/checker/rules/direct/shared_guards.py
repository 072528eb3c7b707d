"""Finds the calls of an action that fail the same guard, so that only one of them has to run.

    def come(self, p: Patient, urgent: bool) -> None:
        require(not p.is_waiting)
        p.is_urgent = urgent

If ``come(p1, False)`` fails the guard in some state, it has not used `urgent` yet. So ``come(p1, True)``
fails there too. The bytecode shows which arguments the action can have used before the offset at which it
stopped.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from types import CodeType, FunctionType
from typing import Any

from dscheck.checker.notation.bytecode import list_unused_locals


def group_by_guard(
    action: Callable[..., Any], offset: int, arguments: dict[int, tuple[Any, ...]]
) -> dict[int, list[int]]:
    """Group the calls of an action that agree in all arguments that it uses up to a bytecode offset.

    `arguments` has the arguments of each call, by its number (`tree`). The result has the group of each call.
    """
    unused = _find_unused(action.__code__, offset) if isinstance(action, FunctionType) else set()
    groups: defaultdict[tuple[int, ...], list[int]] = defaultdict(list)
    for tree, values in arguments.items():
        used = tuple(id(value) for position, value in enumerate(values) if position not in unused)
        groups[used].append(tree)
    return {tree: group for group in groups.values() for tree in group}


def _find_unused(code: CodeType, offset: int) -> set[int]:
    """Return the positions, after `self`, of the arguments that a method has not used if it raises there."""
    unused = list_unused_locals(code, offset)
    return {
        position for position, name in enumerate(code.co_varnames[1 : code.co_argcount]) if name in unused
    }
