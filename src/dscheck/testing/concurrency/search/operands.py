"""Estimates from a function's bytecode which attributes and globals each instruction may access.

    self.items.append(key)    the call writes `items`, since `append` changes a built-in container
    self.table[key] = 1       the store writes `table`
    heappush(self.heap, x)    the call writes nothing visibly, but is passed `heap`

An instruction may use all names that its line has mentioned so far. A local variable stands for those of the
line that assigned it, as after `items = self._items`.
"""

from __future__ import annotations

import dis
from collections import defaultdict
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Final

from dscheck.testing.concurrency.scheduling.executed_lines import MUTATORS
from dscheck.testing.concurrency.scheduling.scheduling_points import SchedulingPoints
from dscheck.testing.concurrency.search.fingerprints import UNNAMED

_MUTATING: Final = ("CALL", "STORE", "DELETE", "BINARY", "FOR_ITER")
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
    by_line: defaultdict[object, set[str]] = defaultdict(set)
    by_variable: defaultdict[str, set[str]] = defaultdict(set)
    chains: defaultdict[object, list[set[str]]] = defaultdict(list)
    operands, counters, previous = {}, set[str](), ""
    for instruction in dis.get_instructions(points.code):
        opname, offset = instruction.opname, instruction.offset
        position = instruction.positions or dis.Positions()
        names, chain = by_line[position.lineno], chains[position.lineno, position.col_offset]
        variables = instruction.argval if type(instruction.argval) is tuple else [instruction.argval]
        if opname.startswith("STORE_FAST"):
            by_variable[variables[0]] |= names
        elif opname.startswith("LOAD_FAST"):
            chain.append(set().union(*(by_variable[variable] for variable in variables)))
            names |= chain[-1] | {"self"}.intersection(variables)
        elif (previous, opname) == ("COPY", "LOAD_ATTR") or (
            opname == "STORE_ATTR" and variables[0] in counters
        ):
            # The load or the store of `self.hits += 1`, which changes the counter but does not depend on it.
            # The load adds the name to `counters`, and the store removes it again.
            counters ^= {variables[0]}
            operands[offset] = Operands(written={variables[0]})
        elif name := points.names.get(offset):
            names.add(name)
            chain.append({name})
            # A new object or closure is not shared yet.
            is_new = points.code.co_name == "__init__" or (
                opname == "STORE_DEREF" and name in points.code.co_cellvars
            )
            operands[offset] = Operands({name}, {name} if offset in points.writes and not is_new else set())
        elif offset in points.unconditional or offset in points.truth_tests:
            used = {UNNAMED, *names}
            found = operands[offset] = Operands(used, passed=used if opname.startswith(_MUTATING) else set())
            if opname in ("STORE_SUBSCR", "DELETE_SUBSCR") and chain:
                found.written = chain[-1]
            elif opname == "CALL" and len(chain) > 1 and not MUTATORS.isdisjoint(chain[-1]):
                found.written = chain[-2]
        previous = opname
    return operands
