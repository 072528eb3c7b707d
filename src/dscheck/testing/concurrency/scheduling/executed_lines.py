"""The log of the source lines that a run has executed, from which a report shows the interleaving.

If client 1 runs `self.items[key] = value` in line 13 of cache.py, the log gets:

    ExecutedLine("client 1", "cache.py", 13, accesses=(Access("items", False), Access("items", True)))

The line first reads the attribute `items`, and then changes the dict in it, which counts as a write.
"""

from __future__ import annotations

import dis
from functools import lru_cache
from types import CodeType, FrameType
from typing import Final, NamedTuple

from dscheck.testing.concurrency.scheduling.scheduling_points import SchedulingPoints

_LOADS: Final = ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL", "LOAD_DEREF")
MUTATORS: Final = frozenset(
    name
    for mutable, immutable in ((list, tuple), (set, frozenset))
    for name in set(vars(mutable)) - set(vars(immutable)) - {"copy"}
    if not name.startswith("__")
) | {"setdefault", "popitem", "appendleft", "popleft", "move_to_end"}


class Access(NamedTuple):
    name: str
    is_write: bool

    def __str__(self) -> str:
        return f"{'writes' if self.is_write else 'reads'} {self.name}"


class ExecutedLine(NamedTuple):
    """A source line of a run. It is logged again when a thread or task resumes in it."""

    actor: str
    """Such as "client 1" or "thread 2"."""
    file: str
    number: int
    is_cancellation: bool = False
    """Whether the actor was cancelled while it waited in this line."""
    accesses: tuple[Access, ...] = ()
    mark: str = ""
    """If set, this is no source line, but the beginning or end of a call."""
    follows_impossible_switch: bool = False
    """Whether the actor resumes here after a preemption that the interpreter would not make."""

    def add_access(self, frame: FrameType, points: SchedulingPoints) -> ExecutedLine:
        offset, code = frame.f_lasti, frame.f_code
        written = points.writes.get(offset) or find_mutations(code).get(offset)
        name = written or points.reads.get(offset)
        if not name or code.co_name == "__init__":  # a new object is not shared yet
            return self
        return self._replace(accesses=(*self.accesses, Access(name, bool(written))))


@lru_cache(maxsize=256)
def find_mutations(code: CodeType) -> dict[int, str]:
    """Return the name that holds the changed container, by the offset of each item store or mutating call.

    >>> def put(self, key):
    ...     self.items[key] = 1
    ...     self.log.append(key)
    >>> list(find_mutations(put.__code__).values())
    ['items', 'log']
    """
    mutations: dict[int, str] = {}
    # The instructions for `self.log`, `self.log.append` and `self.log.append(key)` all begin at one line and
    # column. So `chains` collects the names loaded at each position, here ["log", "append"]. The container is
    # the last name for an item store, and the name before the method for a call.
    chains: dict[object, list[str]] = {}
    for instruction in dis.get_instructions(code):
        position = instruction.positions
        names = chains.setdefault(position and (position.lineno, position.col_offset), [])
        if instruction.opname in _LOADS:
            names.append(str(instruction.argval))
        elif instruction.opname in ("STORE_SUBSCR", "DELETE_SUBSCR") and names:
            mutations[instruction.offset] = names[-1]
        elif instruction.opname == "CALL" and len(names) > 1 and names[-1] in MUTATORS:
            mutations[instruction.offset] = names[-2]
    return mutations
