"""Estimates which attributes and globals each instruction of a function may access.

    self.items.append(key)    the call writes `items`, since `append` changes a built-in container
    self.table[key] = 1       the store writes `table`
    heappush(self.heap, x)    the call writes nothing visibly, but is passed `heap`

An instruction may use all names that its line has mentioned so far. A local variable stands for those of the
line that assigned it, as after `items = self._items`.

An unknown instruction may use all names of its function, and write all that the function may write.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from dscheck.testing.concurrency.execution.fingerprints import UNNAMED
from dscheck.testing.scheduling.bytecode import Kind
from dscheck.testing.scheduling.outlines import MUTATORS
from dscheck.testing.scheduling.scheduling_points import SchedulingPoints

_MUTATING: Final = (Kind.CALL, Kind.ITEM_WRITE, Kind.OPERATOR)
"""The kinds of instruction that may change their operands."""


@dataclass
class Operands:
    used: set[str] = field(default_factory=set)
    written: set[str] = field(default_factory=set)
    passed: set[str] = field(default_factory=set)
    """The names whose objects were operands of an instruction that may change them, such as a call."""


@lru_cache(maxsize=1024)
def find_operands(points: SchedulingPoints) -> dict[int, Operands]:
    """Return the names that each instruction may access, by its offset.

    A chain has the names of each part of an expression such as `self.items.append`, from left to right. The
    instructions of one chain begin at the same column, whereas an argument or a subscript begins at its own.
    """
    if not points.outline.has_known_bytecode:
        return _assume_all_operands(points)
    by_line: defaultdict[object, set[str]] = defaultdict(set)
    by_variable: defaultdict[str, set[str]] = defaultdict(set)
    chains: defaultdict[object, list[set[str]]] = defaultdict(list)
    operands, counters, previous = {}, set[str](), Kind.LOCAL
    for instruction in points.outline.instructions:
        kind, offset, name = instruction.kind, instruction.offset, instruction.name
        names, chain = by_line[instruction.start[0]], chains[instruction.start]
        is_counter = previous is Kind.COPY if kind is Kind.READ else name in counters
        for variable in instruction.stores:
            by_variable[variable] |= names
        if instruction.loads:
            chain.append(set().union(*(by_variable[variable] for variable in instruction.loads)))
            names |= chain[-1] | {"self"}.intersection(instruction.loads)
        elif instruction.is_attribute and is_counter:
            # The load or the store of `self.hits += 1`, which changes the counter but does not depend on it.
            # The load adds the name to `counters`, and the store removes it again.
            counters ^= {name}
            operands[offset] = Operands(written={name})
        elif name:
            names.add(name)
            chain.append({name})
            # A new object or closure is not shared yet.
            is_new = points.code.co_name == "__init__" or (
                not instruction.is_attribute and name in points.code.co_cellvars
            )
            operands[offset] = Operands({name}, {name} if kind is Kind.WRITE and not is_new else set())
        elif offset in points.unconditional or kind is Kind.TRUTH_TEST:
            used = {UNNAMED, *names}
            found = operands[offset] = Operands(used, passed=used if kind in _MUTATING else set())
            if kind is Kind.ITEM_WRITE and chain:
                found.written = chain[-1]
            elif kind is Kind.CALL and len(chain) > 1 and not MUTATORS.isdisjoint(chain[-1]):
                found.written = chain[-2]
        previous = kind
    return operands


def _assume_all_operands(points: SchedulingPoints) -> dict[int, Operands]:
    code, outline = points.code, points.outline
    names = {*code.co_names, *code.co_cellvars, *code.co_freevars}
    used = {UNNAMED, "self", *names}
    written = {*outline.writes.values(), *outline.mutations.values()} if outline.has_accesses else names
    return {instruction.offset: Operands(used, written, used) for instruction in outline.instructions}
