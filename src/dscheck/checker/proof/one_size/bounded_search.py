"""The base case of a proof: a breadth-first search of the first states.

It finds the violations that are near, and serves the inductive step in two more ways. The values that it sees
are the first guess at each variable's range. And if it has visited the first state of a counterexample to
induction, that is a real counterexample.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from dscheck._engine import Search
from dscheck.checker.proof.solving import ProofAborted
from dscheck.checker.rules.slot import is_same_state

if TYPE_CHECKING:
    from dscheck._engine import Report
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System
    from dscheck.common.limits import Budget


@dataclass(frozen=True, slots=True)
class BaseCaseStats:
    """The extent of the base-case search."""

    states: int
    depth: int
    """The deepest BFS level that was checked completely."""
    is_complete: bool
    """Whether these are all reachable states."""


class BoundedSearch:
    """Creating it runs the search."""

    def __init__(self, system: System, states: int, steps: int, budget: Budget) -> None:
        """Search up to `states` states, but in any case to the depth `steps`."""
        self._system, self._budget = system, budget
        self._search, self.report = self._run(states=states)
        if self.report.stop == "states" and self.report.depth < steps:
            self._search, self.report = self._run(depth=steps)
        self.stats = BaseCaseStats(self.report.states, self.report.depth, self._is_complete)

    def _run(self, *, states: int | None = None, depth: int | None = None) -> tuple[Search, Report]:
        system = self._system
        search = Search(system.rules, system, system.initial)
        report = search.breadth_first(
            states=states, depth=depth, seconds=self._budget.seconds_left, memory=self._budget.memory
        )
        if report.stop == "interrupted":
            raise KeyboardInterrupt
        if report.stop in ("time", "memory"):
            raise ProofAborted(report.stop)
        return search, report

    @property
    def _is_complete(self) -> bool:
        return self.report.stop == "exhausted" and not self.report.pruned

    def values(self) -> list[list[int]]:
        """Return, for each state slot, the value codes that it has had."""
        return self._search.values()

    def find_path(self, state: State) -> list[EngineStep] | None:
        """Return a shortest path to a state; None if it was not visited."""
        for index in range(sum(self.report.stored)):
            if is_same_state(self._search.state(index), state):
                return self._search.path(index)
        return None
