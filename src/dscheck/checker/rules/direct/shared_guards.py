"""Guards that several instances of an action share.

If ``come(p, urgent)`` fails a guard before it has used `urgent`, it fails for every value of `urgent`, and
one run is enough. The traceback shows where the action stopped, and its bytecode which arguments it has used.
"""

from __future__ import annotations

import dis
from collections import defaultdict
from types import CodeType
from typing import Any


class SharedGuards:
    """Groups the instances of one action by the arguments that each guard may depend on."""

    def __init__(self, arguments: dict[int, tuple[Any, ...]]) -> None:
        """`arguments` has those of each instance, by its tree."""
        self._arguments = arguments
        self._groups: dict[int, dict[int, set[int]]] = {}
        """By the offset of a guard in the bytecode: the group of each tree."""

    def find_disabled(self, tree: int, failure: Any) -> set[int]:
        """Return the trees that fail as `tree` did. The action's caller must have caught `failure`."""
        in_action = failure.__traceback__.tb_next
        offset = in_action.tb_lasti
        if offset not in self._groups:
            self._groups[offset] = self._group_trees(find_unused(in_action.tb_frame.f_code, offset))
        return self._groups[offset][tree]

    def _group_trees(self, unused: set[int]) -> dict[int, set[int]]:
        groups: defaultdict[tuple[int, ...], set[int]] = defaultdict(set)
        for tree, arguments in self._arguments.items():
            used = tuple(id(value) for position, value in enumerate(arguments) if position not in unused)
            groups[used].add(tree)
        return {tree: group for group in groups.values() for tree in group}


def find_unused(code: CodeType, offset: int) -> set[int]:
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
