"""The report of a symbolic search, in the same form as the engine's report of an explicit one."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.search.symbolic.state_space import StateSpace


@dataclass(frozen=True)
class ReachedSets:
    """The final sets of a search."""

    space: StateSpace
    states: StateSet
    expanded: StateSet


@dataclass(frozen=True, kw_only=True)
class SymbolicReport:
    """The counterpart of `dscheck._engine.Report`. None means unknown; saturation gives no depths."""

    stop: str
    finding: EngineFinding | None
    trace: Sequence[EngineStep]
    states: int
    transitions: int | None
    depth: int | None
    """The deepest level that was checked completely."""
    levels: Sequence[int]
    """The number of states at each depth."""
    frontier: int
    pruned: int
    ended: int | None
    """Expanded states without a successor."""
    taken: Sequence[int | None]
    """By tree, the number of its transitions. None means at least one."""
    enabled: Sequence[int | None]
    """By tree, the number of expanded states in which it is enabled. None means at least one."""
    counted: Sequence[int | None]
    """The number of states that satisfy each @counted method; None if not counted."""
    reached: Sequence[tuple[int, int]]
    """For each reached goal: its tree, and an index for `path` (-1 after saturation)."""
    bytes: int
    """The memory of all diagrams."""
    nodes: int
    """The size of the diagram of all states."""
    sets: ReachedSets
    path: Callable[[int], list[EngineStep]]
    """Returns a shortest path to a goal in `reached`."""
    values: Callable[[], list[list[int]]]
    """Returns, for each slot, the sorted values that it has in any state."""
    has_untraced_violation: bool = False
    """Whether there is a violation, but a limit prevented the construction of a trace."""
