"""Symbolic liveness checking: fair-cycle detection and goal reachability (AG EF) on the reachable set.

A liveness property is violated by a fair behaviour without its goal; see `_check_fair_cycles`. A @recoverable
needs no fairness: it is violated by a state from which no path reaches the goal.

Only expanded states are used. A behaviour that leaves them, at a depth limit or a @bound, is no
counterexample.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from typing import TYPE_CHECKING

from dscheck._engine import Aborted
from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS
from dscheck.checker.rules.instances import GOAL, TRIGGER
from dscheck.checker.rules.slot import state_at
from dscheck.checker.search.symbolic.fair_cycles import FairCycles
from dscheck.checker.search.symbolic.paths import find_path, reexecute
from dscheck.checker.search.temporal.liveness import BoundEvidence, LivenessResult, find_untested
from dscheck.checker.traces.from_engine import build_trace
from dscheck.checker.traces.liveness import explain_liveness, is_violation

if TYPE_CHECKING:
    from dscheck._engine import StateSet
    from dscheck._engine import Step as EngineStep
    from dscheck.checker.search.symbolic.report import ReachedSets


_WITH_GOAL = (GOAL, GOAL | TRIGGER)
_WITH_TRIGGER = (TRIGGER, GOAL | TRIGGER)
_WITH_TRIGGER_ONLY = (TRIGGER,)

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
    """Check the liveness properties up to the first violation.

    `bounded` says that a @bound has cut off some behaviours, so that `BoundEvidence` is needed. If a limit
    aborts the check, the result names the properties that are left.
    """
    space, system = reached.space, reached.space.system
    space.set_limits(seconds, memory, progress and (lambda nodes: progress({"nodes": nodes})))
    unchecked = dict.fromkeys(system.trees(*LIVENESS))
    stop, is_violated = "exhausted", False
    bound_evidence: dict[int, BoundEvidence] = {}
    fair = cache(partial(_find_fair_states, reached))
    try:
        # The search did not have the fair steps of batch handlers, so their rules must be learned now.
        if system.trees(*NEED_FAIRNESS) and (added := system.add_batch_fairness()):
            space.prepare(stops=False)
            space.cover_trees(reached.expanded, added)
        space.prepare(stops=False)
        for tree in list(unchecked):
            check = _check_recoverable if system.instances[tree].kind == "recoverable" else _check_fair_cycles
            build = check(reached, tree)
            # `missing` lists the updates of variables that the check needed, but that the search never ran.
            assert not space.diagrams.missing(), "every step between these states was taken"
            if build is not None:
                is_violated = True  # in case a limit aborts the construction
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
    """`fair` returns the cached result of `_find_fair_states`."""
    diagrams, expanded = reached.space.diagrams, reached.expanded
    kind, goal = reached.space.system.instances[tree].kind, _select_states(reached, tree, _WITH_GOAL)
    if kind == "recoverable":
        stranded = diagrams.difference(expanded, diagrams.states_reaching(expanded, goal))
        return BoundEvidence(has_goal=bool(goal), has_cause=True, has_witness=not stranded)
    if kind != "leads_to":
        return BoundEvidence(has_goal=bool(goal), has_cause=True, has_witness=bool(fair()))
    cause = _select_states(reached, tree, _WITH_TRIGGER)
    witnesses = diagrams.intersection(cause, fair())
    return BoundEvidence(has_goal=bool(goal), has_cause=bool(cause), has_witness=bool(witnesses))


def _find_fair_states(reached: ReachedSets) -> StateSet:
    """Return the states from which some fair run stays among the expanded states."""
    expanded = reached.expanded
    if not expanded:
        return expanded
    return reached.space.diagrams.states_reaching(expanded, FairCycles(reached, expanded, expanded).states)


def _check_recoverable(reached: ReachedSets, tree: int) -> CounterexampleBuilder | None:
    """Look for states that can reach neither the goal nor an unexpanded state.

    The goal may lie beyond an unexpanded state, so a state that can reach one is no counterexample.
    """
    space, diagrams, expanded = reached.space, reached.space.diagrams, reached.expanded
    unexpanded = diagrams.difference(reached.states, expanded)
    targets = diagrams.union(
        _select_states(reached, tree, _WITH_GOAL), diagrams.preimage(expanded, unexpanded)
    )
    stuck = diagrams.difference(expanded, diagrams.states_reaching(expanded, targets))

    def build() -> LivenessResult:
        path = find_path(space, space.initial_states(), stuck, expanded)
        return replace(_build_violation(reached, tree, path, None), stuck=space.count(stuck))

    return build if stuck else None


def _check_fair_cycles(reached: ReachedSets, tree: int) -> CounterexampleBuilder | None:
    """Look for fair runs that violate a property and stay among the expanded states.

    Such a run reaches one of `starts`, stays in `region` from there on, and lacks the goal infinitely often:

        kind                starts                                  region
        eventually          the initial states without the goal     the states without the goal
        leads_to            the states with a request and no goal   the states without the goal
        always_eventually   the states without the goal             the states without the goal
        eventually_always   all expanded states                     all expanded states
    """
    space, diagrams, expanded = reached.space, reached.space.diagrams, reached.expanded
    kind = space.system.instances[tree].kind
    without_goal = diagrams.difference(expanded, _select_states(reached, tree, _WITH_GOAL))
    region = expanded if kind == "eventually_always" else without_goal
    if kind == "eventually":
        starts = diagrams.intersection(without_goal, space.initial_states())
    elif kind == "leads_to":
        starts = diagrams.intersection(without_goal, _select_states(reached, tree, _WITH_TRIGGER_ONLY))
    else:
        starts = region
    if not starts or not without_goal:
        return None
    cycles = FairCycles(reached, region, without_goal)
    starts = diagrams.intersection(starts, diagrams.states_reaching(region, cycles.states))

    def build() -> LivenessResult:
        path = find_path(space, space.initial_states(), starts, expanded)
        start = diagrams.states([state_at(path, -1)])
        # The nearest cycle has the shortest path to it, but one among the quiet states tends to be shorter
        # itself. So both lassos are built.
        paths = [find_path(space, start, target, region) for target in (cycles.states, cycles.quiet_states)]
        lassos = [cycles.build_lasso([*path, *steps[1:]]) for steps in paths]
        shortest = min(lassos, key=lambda lasso: len(lasso.path))
        return _build_violation(reached, tree, shortest.path, shortest.loop)

    return build if starts else None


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
    system = reached.space.system
    path = reexecute(system, path)
    assert loop is None or is_violation(system, tree, path, loop), "the lasso must be valid in Python"
    system.dict_order_audit.note_path(path)
    trace = replace(build_trace(system, path), loop=loop)
    return LivenessResult("violation", (), explain_liveness(system, tree, path, loop), trace)
