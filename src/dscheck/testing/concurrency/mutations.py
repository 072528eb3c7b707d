"""The instructions that change a container, for naming conflicting accesses in reports."""

from __future__ import annotations

import dis
from functools import lru_cache
from types import CodeType
from typing import Final

_LOADS: Final = ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL", "LOAD_DEREF")
_MUTATORS: Final = frozenset(
    name
    for cls, constant in ((list, tuple), (set, frozenset))
    for name in set(vars(cls)) - set(vars(constant)) - {"copy"}
    if not name.startswith("__")
) | {"setdefault", "popitem", "appendleft", "popleft", "move_to_end"}


@lru_cache(maxsize=256)
def find_mutations(code: CodeType) -> dict[int, str]:
    """Return the name that holds the changed container, by the offset of each item store or mutating call."""
    mutations: dict[int, str] = {}
    chains: dict[object, list[str]] = {}  # the parts of `a.b.c[key]` all begin at one place in the source
    for instruction in dis.get_instructions(code):
        place = instruction.positions
        names = chains.setdefault(place and (place.lineno, place.col_offset), [])
        if instruction.opname in _LOADS:
            names.append(str(instruction.argval))
        elif instruction.opname in ("STORE_SUBSCR", "DELETE_SUBSCR") and names:
            mutations[instruction.offset] = names[-1]
        elif instruction.opname == "CALL" and len(names) > 1 and names[-1] in _MUTATORS:
            mutations[instruction.offset] = names[-2]
    return mutations
