"""Symbolic liveness checking: fair-cycle detection and goal reachability (AG EF) on the reachable set."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from dscheck._engine import Aborted
from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS
from dscheck.checker.rules.instances import GOAL, TRIGGER, UNFAIR, WEAK
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.symbolic.paths import find_path, reexecute
from dscheck.checker.search.temporal.liveness import (
    BoundEvidence,
    LivenessResult,
    find_untested,
)
from dscheck.checker.traces.fairness import iter_successors
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.liveness import explain_liveness, is_violation

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.report import ReachedSets


_GOAL, _PENDING = (GOAL, GOAL | TRIGGER), (TRIGGER,)
"""The masks of `evaluate_liveness` in which the goal holds, and in which only the first condition does."""
_CAUSE = (TRIGGER, GOAL | TRIGGER)
"""The masks in which the first condition of a @leads_to holds."""

CounterexampleBuilder = Callable[[], LivenessResult]
"""Constructs the counterexample of a property that is known to be violated."""


def check_liveness(
    reached: ReachedSets,
    *,
    bounded: bool,
    seconds: float | None,
    memory: int | None,
    progress: Callable[[dict[str, int]], None] | None,
) -> LivenessResult:
    """Check the liveness properties up to the first violation, like `temporal.liveness.check_liveness`."""
    space, system = reached.space, reached.space.system
    space.set_limits(seconds, memory, progress and (lambda nodes: progress({"nodes": nodes})))
    unchecked, stop, is_violated = dict.fromkeys(system.trees(*LIVENESS)), "exhausted", False
    bound_evidence: dict[int, BoundEvidence] = {}
    fair = cache(partial(_find_fair_states, reached))
    try:
        if system.trees(*NEED_FAIRNESS) and (added := system.add_batch_fairness()):
            space.prepare(stops=False)
            space.cover_trees(reached.expanded, added)
        space.prepare(stops=False)
        for tree in list(unchecked):
            check = _check_recoverable if system.instances[tree].kind == "recoverable" else _check_fair_cycles
            build = check(reached, tree)
            assert not space.diagrams.missing(), "every step between these states was taken"
            if build is not None:
                is_violated = True
                return build()
            if bounded:
                bound_evidence[tree] = _collect_bound_evidence(reached, tree, fair)
            del unchecked[tree]
    except Aborted as halted:
        stop = str(halted)
    names = dict.fromkeys(system.instances[tree].name for tree in unchecked)
    reasons = {} if unchecked else find_untested(system, bound_evidence)
    return LivenessResult(stop, tuple(names), has_untraced_violation=is_violated, untested=reasons)


def _collect_bound_evidence(reached: ReachedSets, tree: int, fair: Callable[[], StateSet]) -> BoundEvidence:
    """Return the vacuity evidence of a property; `fair` caches `_find_fair_states`."""
    diagrams, expanded = reached.space.diagrams, reached.expanded
    kind, goal = reached.space.system.instances[tree].kind, _select_states(reached, tree, _GOAL)
    if kind == "recoverable":
        stranded = diagrams.difference(expanded, diagrams.states_reaching(expanded, goal))
        return BoundEvidence(bool(goal), True, not stranded)
    if kind != "leads_to":
        return BoundEvidence(bool(goal), True, bool(fair()))
    cause = _select_states(reached, tree, _CAUSE)
    return BoundEvidence(bool(goal), bool(cause), bool(diagrams.intersection(cause, fair())))


def _find_fair_states(reached: ReachedSets) -> StateSet:
    """Return the states from which some fair run stays among the expanded states."""
    expanded = reached.expanded
    if not expanded:
        return expanded
    return reached.space.diagrams.states_reaching(expanded, FairCycles(reached, expanded, expanded).states)


def _check_recoverable(reached: ReachedSets, tree: int) -> CounterexampleBuilder | None:
    """Look for states that can reach neither the goal nor an unexpanded state."""
    space, diagrams, expanded = reached.space, reached.space.diagrams, reached.expanded
    unexpanded = diagrams.difference(reached.states, expanded)
    targets = diagrams.union(_select_states(reached, tree, _GOAL), diagrams.preimage(expanded, unexpanded))
    stuck = diagrams.difference(expanded, diagrams.states_reaching(expanded, targets))

    def build() -> LivenessResult:
        path = find_path(space, space.initial_states(), stuck, expanded)
        return replace(_build_violation(reached, tree, path, None), stuck=space.count(stuck))

    return build if stuck else None


def _check_fair_cycles(reached: ReachedSets, tree: int) -> CounterexampleBuilder | None:
    """Look for fair runs that violate a property and stay among the expanded states."""
    space, diagrams, expanded = reached.space, reached.space.diagrams, reached.expanded
    kind = space.system.instances[tree].kind
    bad = diagrams.difference(expanded, _select_states(reached, tree, _GOAL))
    region = expanded if kind == "eventually_always" else bad
    pending = region
    if kind in ("eventually", "leads_to"):
        pending = diagrams.intersection(
            bad, space.initial_states() if kind == "eventually" else _select_states(reached, tree, _PENDING)
        )
    if not pending or not bad:
        return None
    cycles = FairCycles(reached, region, bad)
    pending = diagrams.intersection(pending, diagrams.states_reaching(region, cycles.states))

    def build() -> LivenessResult:
        path = find_path(space, space.initial_states(), pending, expanded)
        start = diagrams.states([state_at(path, -1)])
        paths = [find_path(space, start, target, region) for target in (cycles.states, cycles.quiet_states)]
        lassos = [cycles.build_lasso([*path, *steps[1:]]) for steps in paths]
        return _build_violation(reached, tree, *min(lassos, key=lambda lasso: len(lasso[0])))

    return build if pending else None


def _select_states(reached: ReachedSets, tree: int, masks: tuple[int, ...]) -> StateSet:
    """Return the expanded states in which a property evaluates to one of `masks`."""
    diagrams = reached.space.diagrams
    states = diagrams.states([])
    for mask in masks:
        states = diagrams.union(states, diagrams.select(reached.expanded, [tree], mask))
    return states


def _build_violation(
    reached: ReachedSets, tree: int, path: list[EngineStep], loop: int | None
) -> LivenessResult:
    """Execute a counterexample in Python, and explain it. The steps after the first `loop` repeat."""
    system = reached.space.system
    path = reexecute(system, path)
    assert loop is None or is_violation(system, tree, path, loop), "the lasso must be valid in Python"
    trace = replace(build_trace(system, path), loop=loop)
    return LivenessResult("violation", (), explain_liveness(system, tree, path, loop), trace)


class FairCycles:
    """The fair runs that stay in `region` forever and visit `visited` infinitely often."""

    def __init__(self, reached: ReachedSets, region: StateSet, visited: StateSet) -> None:
        self._reached, self._visited = reached, visited
        self._system, self._diagrams = reached.space.system, reached.space.diagrams
        fairness = [instance.fairness for instance in self._system.instances]
        self.states, self.quiet_states = self._diagrams.find_fair_states(
            reached.states, region, visited, fairness
        )
        """The states of these runs, and a subset that needs few steps and is reachable from all of them."""
        self._enabled: dict[int, StateSet] = {}
        """By tree, the states in which it is enabled."""

    def build_lasso(self, path: list[EngineStep]) -> tuple[list[EngineStep], int]:
        """Extend a path to a fair lasso. Return it with the number of steps before its cycle.

        The cycle visits the nearest state that meets each fairness obligation in turn, and then returns to
        its start. If it cannot return, it has moved towards a bottom SCC, and a new cycle starts there.
        """
        loop = len(path) - 1
        while True:
            obligation, state = self._find_obligation(path[loop:]), state_at(path, -1)
            start = self._diagrams.states([state_at(path, loop)])
            extension = (
                self._find_path(state, start)
                if obligation is None
                else self._meet_obligation(state, *obligation)
            )
            if len(extension) == 1:  # all obligations are met, and the cycle is closed
                return path, loop
            path = [*path, *extension[1:]]
            if not extension:  # there is no such path
                assert loop < len(path) - 1, "every obligation can be met from every state"
                loop = len(path) - 1

    def _find_obligation(self, cycle: list[EngineStep]) -> tuple[int, StateSet] | None:
        """Return an unmet obligation: a tree to take (-1 for none), and the states that also meet it."""
        diagrams = self._diagrams
        cycle_states = diagrams.states([state for _, _, state in cycle])
        taken = {tree for tree, _, _ in cycle[1:]}
        if not diagrams.intersection(cycle_states, self._visited):
            return -1, diagrams.intersection(self.states, self._visited)
        for tree, instance in enumerate(self._system.instances):
            if instance.fairness == UNFAIR or tree in taken:
                continue
            if tree not in self._enabled:
                self._enabled[tree] = diagrams.preimage(self.states, self._reached.states, tree)
            if instance.fairness == WEAK and not diagrams.difference(cycle_states, self._enabled[tree]):
                return tree, diagrams.difference(self.states, self._enabled[tree])
            if instance.fairness != WEAK and diagrams.intersection(cycle_states, self._enabled[tree]):
                return tree, diagrams.states([])
        return None

    def _meet_obligation(self, state: list[int], tree: int, exempt: StateSet) -> list[EngineStep]:
        """Return a path to the nearest state that is `exempt` or enables the tree; in the latter, take it."""
        diagrams = self._diagrams
        enabling = diagrams.preimage(self.states, self.states, tree) if tree >= 0 else exempt
        steps = self._find_path(state, diagrams.union(exempt, enabling))
        last = state_at(steps, -1) if steps else state
        if steps and not diagrams.intersection(diagrams.states([last]), exempt):
            options = (
                (picks, diagrams.states([after]))
                for picks, after in iter_successors(self._system, tree, last)
            )
            picks, successor = next(
                (picks, after) for picks, after in options if diagrams.intersection(after, self.states)
            )
            steps.append((tree, picks, diagrams.pick(successor) or []))
        return steps

    def _find_path(self, state: list[int], targets: StateSet) -> list[EngineStep]:
        return find_path(self._reached.space, self._diagrams.states([state]), targets, self.states)
