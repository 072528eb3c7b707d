"""Count the states and transitions of a finished symbolic search for its report, as far as time allows."""

from typing import TYPE_CHECKING, Final

from dscheck._engine import Aborted
from dscheck.checker.search.symbolic.report import ReachedSets, SymbolicReport
from dscheck.checker.search.symbolic.state_space import StateSpace
from dscheck.common.limits import Budget

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck.checker.rules.system import System

_MAX_COUNTING_COST: Final = 3_000_000
"""The cost of counting transitions is estimated as the number of nodes times that of recorded runs of steps.

Above this cost, they are counted only if the user has requested coverage.
"""
_REPORT_GRACE_SECONDS: Final = 1.0
"""Time past the limit for computing the statistics."""


class ReportBuilder:
    def __init__(self, system: System, budget: Budget, *, needs_coverage: bool) -> None:
        self._system, self._budget, self._needs_coverage = system, budget, needs_coverage

    def build(
        self, space: StateSpace, states: StateSet, expanded: StateSet, *, count: int, **fields: object
    ) -> SymbolicReport:
        """Return a report with the statistics of `states`, and with the other `fields` as they are given.

        `expanded` is the part of `states` whose successors were computed. `count` is a lower bound on the
        number of states, which is used if time runs out.
        """
        diagrams, seconds = space.diagrams, self._budget.seconds_left
        space.set_limits(None if seconds is None else seconds + _REPORT_GRACE_SECONDS)
        nodes, _, size = diagrams.size(states)
        # These values remain if there is no time to count. Python runs a step only on reachable states, so a
        # step with a recorded enabled run has at least one transition.
        enabled_trees = {tree for tree, _ in self._system.rules.dependencies()}
        taken = [None if tree in enabled_trees else 0 for tree, _ in enumerate(self._system.instances)]
        enabled, terminal_states = list(taken), None
        counted: list[int | None] = [None for _ in self._system.counted]
        try:
            within = space.select_within_bounds(states)
            count = space.count(within)
            if fields["stop"] not in ("time", "memory", "interrupted"):
                space.prepare(stops=False)
                taken, enabled = self._count_transitions(space, expanded, nodes)
                terminal_states = space.count(space.select_terminal(expanded))
                counted = space.count_by_predicate(within)
        except Aborted as halted:  # at a limit, the remaining statistics are omitted
            if str(halted) == "interrupted":
                raise KeyboardInterrupt from None
        space.set_limits(None)
        known = [number for number in taken if number is not None]
        report: dict[str, object] = {
            "states": count,
            "transitions": sum(known) if len(known) == len(taken) else None,
            "ended": terminal_states,
            "taken": taken,
            "enabled": enabled,
            "counted": counted,
            "bytes": size,
            "nodes": nodes,
            "sets": ReachedSets(space, states, expanded),
            "values": lambda: diagrams.values(states),
        }
        return SymbolicReport(**report, **fields)  # type: ignore[arg-type]

    def _count_transitions(
        self, space: StateSpace, expanded: StateSet, nodes: int
    ) -> tuple[list[int | None], list[int | None]]:
        """Return, by tree, how often it was taken and in how many states. None means at least once."""
        diagrams = space.diagrams
        dependencies = self._system.rules.dependencies()
        is_cheap = nodes * len(dependencies) <= _MAX_COUNTING_COST
        taken: list[int | None] = [0 for _ in self._system.instances]
        enabled = list(taken)
        for tree in {tree for tree, _ in dependencies}:
            if is_cheap or self._needs_coverage:
                taken[tree], enabled[tree] = diagrams.count_steps(expanded, tree)
            elif diagrams.is_possible(expanded, tree):
                taken[tree] = enabled[tree] = None
        return taken, enabled
