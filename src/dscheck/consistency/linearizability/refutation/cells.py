"""A few cells, each with a value that may be unknown: the relaxed state of a type that has independent parts.

A call becomes a list of steps on the cells that are followed. For the members a and b of a sorted set:

    call                       steps
    zadd(a, 5) -> 0            a is not nil; set a to 5
    zadd(c, 5) -> 0            none
    zincrby(b, 0.1)            forget b
    zrange(0, -1) -> [b c a]   a is not nil; b is not nil; b is below a

This only adds linearizations. Each known cell has the value of its part, a condition is one that the real
call implies, and every condition on an unknown cell is met. So a translation is sound if it forgets each cell
whose change it does not express.
"""

from collections.abc import Hashable, Iterator, Sequence
from enum import IntEnum, auto
from typing import Any, Final, NamedTuple

from dscheck.common.formatting import join_with_and
from dscheck.consistency.linearizability.refutation.relaxation import Parts, Relaxation, Scope
from dscheck.consistency.operation_formatting import format_value
from dscheck.specifications.equality import same, typed_key
from dscheck.specifications.numbers import matches_number, to_number
from dscheck.specifications.specification import REFUSED, UNKNOWN, Call, Specification


class Action(IntEnum):
    SET = auto()
    ADD = auto()
    FORGET = auto()
    IS = auto()
    IS_NOT = auto()
    IS_CLOSE = auto()
    """The cell has this number, within rounding."""
    IS_BELOW = auto()
    """The cell has a lower number than another one, if both are read as floats."""
    IS_AT_MOST = auto()


_UPDATES: Final = (Action.SET, Action.ADD, Action.FORGET)
_COMPARISONS: Final = (Action.IS_BELOW, Action.IS_AT_MOST)


class Step(NamedTuple):
    action: Action
    cell: int
    operand: Any = None
    """A value, or for a comparison the other cell."""


class Cell:
    """A part with a name. The names 1 and True differ."""

    def __init__(self, name: Any) -> None:
        self.name, self._key = name, typed_key(name)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Cell) and self._key == other._key

    def __hash__(self) -> int:
        return hash(self._key)


class Cells(Specification):
    """The state has the value of each cell, or UNKNOWN. The argument of `run` has the steps."""

    name = "cells"
    functions = ("run",)

    def __init__(self, count: int) -> None:
        self._count = count

    def initial(self) -> Hashable:
        return (UNKNOWN,) * self._count

    def step(self, state: Any, call: Call) -> Any:
        cells = list(state)
        for action, cell, operand in call.argument:
            if action == Action.SET:
                cells[cell] = operand
            elif action == Action.FORGET or cells[cell] is UNKNOWN:
                cells[cell] = UNKNOWN
            elif action == Action.ADD:
                cells[cell] += operand
            elif not _is_met(action, cells[cell], cells[operand] if action in _COMPARISONS else operand):
                return REFUSED
        return tuple(cells)

    def is_pure(self, call: Call) -> bool:
        return not any(action in _UPDATES for action, _, _ in call.argument)

    def is_blind(self, call: Call) -> bool:
        only_overwrites = all(action in (Action.SET, Action.FORGET) for action, _, _ in call.argument)
        return only_overwrites and len({cell for _, cell, _ in call.argument}) == self._count


def _is_met(condition: Action, value: Any, operand: Any) -> bool:
    if condition == Action.IS:
        return same(value, operand)
    if condition == Action.IS_NOT:
        return not same(value, operand)
    if operand is UNKNOWN:
        return True
    if value is None or operand is None:
        return False
    if condition == Action.IS_CLOSE:
        return matches_number(operand, to_number(value))
    return float(value) < float(operand) if condition == Action.IS_BELOW else float(value) <= float(operand)


class CellRelaxation(Relaxation):
    """A subclass lists the parts that a call names, and its steps."""

    has_unknown_state = True
    noun = ""
    """What a part is called."""

    def list_names(self, call: Call) -> Sequence[Any]:
        raise NotImplementedError

    def list_steps(self, call: Call, names: Sequence[Any]) -> Iterator[Step]:
        """Yield the steps of a call. The cell with the number n follows the part `names[n]`."""
        raise NotImplementedError

    def list_parts(self, row: int) -> Iterator[Cell]:
        return map(Cell, self.list_names(self.get_call(row)))

    def is_anchor(self, row: int, parts: Parts) -> bool:
        return any(step.action in (Action.SET, Action.IS) for step in self._list_steps(row, parts))

    def open_window(self, scope: Scope) -> tuple[Specification, Sequence[Call]]:
        """After the anchor, each cell that it has read has that value, unless it then changed it."""
        specification = Cells(len(scope.parts))
        if scope.anchor is None:
            return specification, []
        steps = [
            step._replace(action=Action.SET) if step.action == Action.IS else step
            for step in self._list_steps(scope.anchor, scope.parts)
        ]
        return specification, [_build_call(steps, None)]

    def translate(self, row: int, scope: Scope) -> Call | None:
        steps = self._list_steps(row, scope.parts)
        return (
            _build_call(steps, UNKNOWN if self.get_call(row).result is UNKNOWN else None) if steps else None
        )

    def describe(self, parts: Parts) -> str:
        names = [format_value(name) for name in _list_names(parts)]
        return f"the {self.noun}{'s' if len(names) > 1 else ''} {join_with_and(names)}" if self.noun else ""

    def _list_steps(self, row: int, parts: Parts) -> list[Step]:
        return list(self.list_steps(self.get_call(row), _list_names(parts)))


def _list_names(parts: Parts) -> list[Any]:
    return [part.name for part in parts if isinstance(part, Cell)]


def _build_call(steps: Sequence[Step], result: Any) -> Call:
    return Call("run", tuple((int(action), cell, operand) for action, cell, operand in steps), result)


def find_cells(names: Sequence[Any], name: Any) -> list[int]:
    """Return the number of the cell with this name, if it is followed."""
    return [cell for cell, other in enumerate(names) if same(name, other)]
