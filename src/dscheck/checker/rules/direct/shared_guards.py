"""Guards that several instances of an action share.

If ``come(p, urgent)`` fails a guard before it has used `urgent`, it fails for every value of `urgent`, and
one run is enough. The traceback shows where the action stopped, and its bytecode which arguments it has used.
"""

from __future__ import annotations

import dis
from collections import defaultdict
from collections.abc import Callable
from types import CodeType, FunctionType
from typing import Any


def group_by_guard(
    action: Callable[..., Any], offset: int, arguments: dict[int, tuple[Any, ...]]
) -> dict[int, list[int]]:
    """Return, for each tree, the trees that agree in the `arguments` used up to a bytecode offset."""
    unused = _find_unused(action.__code__, offset) if isinstance(action, FunctionType) else set()
    groups: defaultdict[tuple[int, ...], list[int]] = defaultdict(list)
    for tree, values in arguments.items():
        used = tuple(id(value) for position, value in enumerate(values) if position not in unused)
        groups[used].append(tree)
    return {tree: group for group in groups.values() for tree in group}


def _find_unused(code: CodeType, offset: int) -> set[int]:
    """Return the positions, after `self`, of the arguments that a method has not used if it raises there."""
    instructions = list(dis.get_instructions(code))
    if any(instruction.opname == "PUSH_EXC_INFO" for instruction in instructions):
        return set()  # the handlers of `try` and `with` are not reached by jumps
    last = offset
    for instruction in instructions:  # within a loop, the later instructions may have run too
        if instruction.opcode in dis.hasjrel and instruction.argval <= last < instruction.offset:
            last = instruction.offset
    used: set[str] = set()
    for instruction in instructions:
        is_access = instruction.opcode in (*dis.haslocal, *dis.hasfree) and instruction.opname != "MAKE_CELL"
        if is_access and instruction.offset <= last:
            names = instruction.argval  # since Python 3.13, one instruction can load two variables
            used.update(names if isinstance(names, tuple) else [names])
    parameters = code.co_varnames[1 : code.co_argcount]
    return {position for position, name in enumerate(parameters) if name not in used}
