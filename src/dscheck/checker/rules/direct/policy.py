"""The choice between tracked and direct runs.

A tracked run costs as much as some dozens of direct runs, and pays only if its footprint is used that often.
That is not known in advance. So each method has an allowance for tracked runs, which grows with the work that
the search does anyway. While the allowance is used up, the gaps in the method's trees get direct runs.

All inputs are counts, so the choice is the same in every process.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, Literal

from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.rules.instances import CONTINUATION, STEPS, SYMMETRY_CHECK

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.runs.footprint import Footprint

Direct = Literal["on", "off", "auto"]

_RUN_COST: Final = 8
"""The cost of a tracked run besides its observations, which cost 1 each."""
_VIEW_COST: Final = 150
"""The cost of a new view of a list."""
_FIRST_ALLOWANCE: Final = 6_000
_HEAD_START_PER_STATE: Final = 4
_MAX_HEAD_START: Final = 24_000
"""Until its first direct run, a method may spend this much more. One whose footprints are rarely reused needs
over twice as much for each state, and so loses little; one that needs less is usually complete soon."""
_STATES_PER_UNIT: Final = 32
"""The allowance grows by 1 with this many states, for each of the first `_MAX_INSTANCES` instances."""
_MAX_INSTANCES: Final = 8
_DIRECT_RUNS_PER_UNIT: Final = 32
"""It also grows by 1 with this many direct runs. Tracked runs then mostly learn the common footprints."""
_SLOWDOWN: Final = 8
"""It grows this much slower while the method's footprints cover less than half of its evaluations."""
_COSTLY_SHARE: Final = 4
"""A method is costly if it needs more than one direct run per this many states."""


@dataclass(eq=False)
class Method:
    """The counts of all instances of one method."""

    name: str
    is_eligible: bool
    """Whether it may run directly."""
    needs_observation: bool
    """Whether it is a predicate or mapping that has read nothing so far.

    A property whose footprints read nothing is reported as vacuous, so it stays tracked until one does.
    """
    has_trigger: bool = False
    """For @leads_to: whether its first condition has held in a direct run."""
    trees: list[int] = field(default_factory=list)
    tracked_runs: int = 0
    tracked_cost: int = 0
    direct_runs: int = 0


class Policy:
    """Keeps the counts of a system's methods, and plans each round of queries."""

    def __init__(self, instances: Sequence[Instance], mode: Direct) -> None:
        self.mode = mode
        self.methods: dict[Hashable, Method] = {}
        self._instances = instances
        self._method_of: list[Method] = []
        self._trees: list[int] | None = None

    @property
    def cost(self) -> int:
        """An estimate of the cost of all runs so far, in observations."""
        return sum(method.tracked_cost + _RUN_COST * method.direct_runs for method in self.methods.values())

    def method_of(self, tree: int) -> Method:
        """Return the method of a tree."""
        if tree >= len(self._method_of):
            self._add_new_trees()
        return self._method_of[tree]

    def _add_new_trees(self) -> None:
        for tree in range(len(self._method_of), len(self._instances)):
            instance = self._instances[tree]
            name = instance.kind == "fault", instance.name
            if name not in self.methods:
                self.methods[name] = Method(instance.name, _is_eligible(instance), instance.kind not in STEPS)
            method = self.methods[name]
            self._method_of.append(method)
            if instance.kind != CONTINUATION:
                method.trees.append(tree)

    def count_tracked_run(self, tree: int, footprint: Footprint) -> None:
        method = self.method_of(tree)
        method.tracked_runs += 1
        method.tracked_cost += _RUN_COST + len(footprint.path) + _VIEW_COST * footprint.run.new_list_views
        method.needs_observation &= not footprint.path

    def plan(
        self, states: int, missed: Iterable[int], is_possible: bool
    ) -> tuple[list[bool], list[int]] | None:
        """Plan one round of queries. `missed` has the tree of each query that no footprint covers.

        Return whether each of these gets a tracked run, and the trees that run directly from now on. Return
        None if all get tracked runs and the direct trees are the same as before.
        """
        self._add_new_trees()
        is_possible &= self.mode != "off"
        credits = {
            method: self._allowance(method, states) - method.tracked_cost
            for method in self.methods.values()
            if is_possible and method.is_eligible and not method.needs_observation
        }
        is_tracked = []
        for method in map(self._method_of.__getitem__, missed):
            is_tracked.append(credits.get(method, 1) > 0)
            if method in credits:
                credits[method] -= (method.tracked_cost + _RUN_COST) // (method.tracked_runs + 1)
        trees = [tree for method, credit in credits.items() if credit <= 0 for tree in method.trees]
        if trees == self._trees and all(is_tracked):
            return None
        self._trees = trees
        return is_tracked, trees

    def list_costly(self, states: int) -> list[str]:
        """Return the methods that have needed a direct run in many of these states."""
        return [m.name for m in self.methods.values() if m.direct_runs * _COSTLY_SHARE > states]

    def _allowance(self, method: Method, states: int) -> int:
        """Return the allowance. It grows in steps, because each return to tracked runs takes extra rounds."""
        if self.mode == "on":
            return 0
        evaluations = _round_down(states) * min(len(method.trees), _MAX_INSTANCES)
        earned = evaluations // _STATES_PER_UNIT + _round_down(method.direct_runs) // _DIRECT_RUNS_PER_UNIT
        if 2 * method.direct_runs > states * len(method.trees):
            earned //= _SLOWDOWN
        if not method.direct_runs:
            earned += min(_HEAD_START_PER_STATE * states, _MAX_HEAD_START)
        return _FIRST_ALLOWANCE + earned


def _is_eligible(instance: Instance) -> bool:
    """Exclude built-in steps, and batch handlers: one gap would repeat the runs of all their batches."""
    if instance.kind in ("fault", "receive"):
        return instance.delivery is not None and instance.name != "lose"
    return instance.kind not in (SYMMETRY_CHECK, *MONITORED)


def _round_down(count: int) -> int:
    """Keep the two highest bits of a number."""
    dropped = max(count.bit_length() - 2, 0)
    return count >> dropped << dropped
