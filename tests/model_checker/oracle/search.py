"""Breadth-first search over states, level by level, in plain Python."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from functools import partial

from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import LIVENESS, MONITORED
from dscheck.common.errors import ModelError
from model_checker.oracle.properties import Refinement, holds, holds_of_step
from model_checker.oracle.state import State, initial_states
from model_checker.oracle.steps import Step, steps


@dataclass(frozen=True)
class Finding:
    """A violation, with the length of the shortest trace to it."""

    kind: str
    name: str
    depth: int


@dataclass
class OracleResult:
    """The figures that the engine's result is compared with."""

    levels: list[int] = field(default_factory=list)
    """States by depth, without those beyond a bound."""
    transitions: int = 0
    taken: Counter[str] = field(default_factory=Counter)
    terminal_states: int = 0
    pruned: int = 0
    frontier: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    reached: set[str] = field(default_factory=set)
    findings: list[Finding] = field(default_factory=list)
    steps: dict[Hashable, list[Step]] = field(default_factory=dict, repr=False, compare=False)
    """The steps of each state; kept only if the model has a liveness property."""

    @property
    def states(self) -> int:
        return sum(self.levels)

    @property
    def depth_of_finding(self) -> int | None:
        return min((finding.depth for finding in self.findings), default=None)

    @property
    def shortest(self) -> set[tuple[str, str]]:
        """The kinds and names of the shallowest findings; the engine may report any of them."""
        return {(f.kind, f.name) for f in self.findings if f.depth == self.depth_of_finding}


class TooManyTransitionsError(Exception):
    """The search has exceeded its `max_transitions`."""


def search(
    model: Model,
    *,
    depth: int | None = None,
    states: int | None = None,
    deadlock: bool = False,
    max_transitions: float = math.inf,
) -> OracleResult:
    """Visit every reachable state, up to `depth` or, level by level, until `states` have been found.

    A finding ends the search, too.
    """
    return Search(model, deadlock, max_transitions).run(depth, states)


class Search:
    """One search, with its visited states and its result so far."""

    def __init__(self, model: Model, deadlock: bool, max_transitions: float = math.inf):
        self.model, self.deadlock, self.max_transitions = model, deadlock, max_transitions
        self.refinements = [Refinement(model, declared) for declared in model.declared("refines")]
        step_properties = model.declared("every_step")
        self.step_properties = [
            (method, args) for method in step_properties for args in model.instances_of(method)
        ]
        self.seen: set[Hashable] = set()
        self.result = OracleResult()

    def run(self, depth: int | None, states: int | None) -> OracleResult:
        level, level_number = initial_states(self.model), 0
        self.seen |= {state.identity() for state in level}
        while level:
            self.result.levels.append(len(level))
            open_states = [state for state in level if self.check_state(state, level_number)]
            if level_number == depth or (states is not None and self.result.states >= states):
                self.result.frontier = len(open_states)
                break
            level, level_number = (
                [new for state in open_states for new in self.expand(state, level_number)],
                level_number + 1,
            )
            if self.result.findings and self.result.depth_of_finding != level_number:
                break  # no shallower finding is possible
        if not self.result.levels[-1]:  # the whole level is outside a bound
            self.result.levels.pop()
        return self.result

    def check_state(self, state: State, depth: int) -> bool:
        """Check the properties of a state, and return whether to expand it."""
        for kind in ("always", *MONITORED):
            for name, value in self.evaluate_all(kind, state, depth):
                if value is False:
                    self.add_finding(kind, name, depth)
        self.result.reached |= {name for name, value in self.evaluate_all("sometimes", state, depth) if value}
        if depth == 0:
            for refinement in self.refinements:
                self.check("initial", refinement.declared.name, 0, partial(refinement.may_start, state))
        self.evaluate_all("ends", state, depth)
        pruned = any(value is False for _, value in self.evaluate_all("bound", state, depth))
        if pruned:
            self.result.pruned += 1
            self.result.levels[-1] -= 1
            return False
        self.result.counts.update(
            {name for name, value in self.evaluate_all("counted", state, depth) if value}
        )
        return True

    def evaluate_all(self, kind: str, state: State, depth: int) -> list[tuple[str, bool | None]]:
        """Evaluate every instance of every property of one kind; None stands for an exception."""
        return [
            (declared.name, self.attempt(declared.name, depth, partial(holds, state, declared, args)))
            for declared in self.model.declared(kind)
            for args in self.model.instances_of(declared)
        ]

    def expand(self, state: State, depth: int) -> list[State]:
        """Check the steps of a state, and return its unvisited successors."""
        new: list[State] = []
        enabled = list(steps(state))
        if any(map(self.model.declared, LIVENESS)):
            self.result.steps[state.identity()] = enabled
        for step in enabled:
            if step.after is None:
                self.add_finding("fault", step.name, depth)
                continue
            self.result.transitions += 1
            if self.result.transitions > self.max_transitions:
                raise TooManyTransitionsError
            self.result.taken[step.name] += 1
            for refinement in self.refinements:
                mapped = partial(refinement.allows, state, step.after)
                self.check("refines", refinement.declared.name, depth + 1, mapped)
            for declared, args in self.step_properties:
                step_holds = partial(holds_of_step, state, step.after, declared, args)
                self.check("every_step", declared.name, depth + 1, step_holds)
            if step.after.identity() not in self.seen:
                self.seen.add(step.after.identity())
                new.append(step.after)
        if not enabled:
            self.result.terminal_states += 1
            values = [value for _, value in self.evaluate_all("ends", state, depth)]
            if self.deadlock and not (values and all(values)):
                self.add_finding("deadlock", "deadlock", depth)
        return new

    def check(self, kind: str, name: str, depth: int, holds: Callable[[], bool]) -> None:
        """Record a finding if the predicate is false."""
        if self.attempt(name, depth, holds) is False:
            self.add_finding(kind, name, depth)

    def attempt(self, name: str, depth: int, predicate: Callable[[], bool]) -> bool | None:
        """Evaluate a predicate; if the model raises, record a finding and return None."""
        try:
            return predicate()
        except ModelError, KeyboardInterrupt:
            raise
        except BaseException:
            self.add_finding("fault", name, depth)
            return None

    def add_finding(self, kind: str, name: str, depth: int) -> None:
        self.result.findings.append(Finding(kind, name, depth))
