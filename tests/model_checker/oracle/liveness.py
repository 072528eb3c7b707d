"""Reference liveness checking: searches the state graph for fair cycles, by SCCs.

An infinite run eventually stays in a strongly connected set of states. It may as well visit the whole
component, which takes the most steps. If a strongly fair step is enabled there but never taken, the run must
avoid the states that enable it, and the search recurses on the rest.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any

import networkx as nx

from dscheck import Verdict
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import LIVENESS, TEMPORAL
from model_checker.oracle.properties import holds
from model_checker.oracle.state import State, initial_states
from model_checker.oracle.steps import Step, steps

GOAL, PREMISE = 1, 2
FIXED_FORMS = tuple(kind for kind in LIVENESS if kind != TEMPORAL)
"""The kinds that are checked here; `oracle.formulas` has the other."""


@dataclass
class Graph:
    """The state graph, without stuttering steps."""

    states: dict[Hashable, State] = field(default_factory=dict)
    steps: dict[Hashable, list[Step]] = field(default_factory=dict)
    """The steps of the expanded states."""
    initial: set[Hashable] = field(default_factory=set)

    def successors(self, state: Hashable) -> set[Hashable]:
        return {step.after.identity() for step in self.steps.get(state, ()) if step.after}


def build_graph(model: Model, depth: int | None, cached_steps: Mapping[Hashable, list[Step]] = {}) -> Graph:
    """Build the graph up to `depth`. States outside a bound or at the last level are not expanded."""
    graph, level, level_number = Graph(), initial_states(model), 0
    graph.initial = {state.identity() for state in level}
    graph.states |= {state.identity(): state for state in level}
    while level and level_number != depth:
        following: dict[Hashable, State] = {}
        for state in level:
            if not all(holds(state, bound, args) for bound, args in instances(model, "bound")):
                continue
            enabled = cached_steps.get(state.identity()) or steps(state)
            changing = [
                step for step in enabled if step.after and step.after.exact_identity != state.exact_identity
            ]
            graph.steps[state.identity()] = changing
            following |= {step.after.identity(): step.after for step in changing if step.after}
        level = [state for name, state in following.items() if name not in graph.states]
        graph.states |= following
        level_number += 1
    return graph


def instances(model: Model, kind: str) -> list[tuple[Declared, tuple[Any, ...]]]:
    return [(declared, args) for declared in model.declared(kind) for args in model.instances_of(declared)]


def holds_in_graph(graph: Graph, declared: Declared, args: tuple[Any, ...]) -> bool:
    """Return whether a liveness property holds for these arguments."""
    results = {name: int(holds(state, declared, args)) for name, state in graph.states.items()}
    good = {name for name, result in results.items() if result & GOAL}
    expanded = set(graph.steps)
    if declared.kind == "recoverable":
        recovering = good | set(graph.states) - expanded
        while added := {state for state in expanded - recovering if graph.successors(state) & recovering}:
            recovering |= added
        return expanded <= recovering
    if declared.kind == "eventually_always":
        return not has_fair_cycle(graph, expanded, expanded - good)
    bad = expanded - good
    starts = {"eventually": graph.initial, "always_eventually": bad}.get(declared.kind)
    starts = {name for name, result in results.items() if result & PREMISE} if starts is None else starts
    return not has_fair_cycle(graph, reachable(graph, starts & bad, bad), bad)


def verdict(graph: Graph, model: Model, declared: Declared) -> Verdict:
    """Return the verdict on one liveness property, for all its arguments."""
    all_args = list(model.instances_of(declared))
    if not all(holds_in_graph(graph, declared, args) for args in all_args):
        return Verdict.VIOLATED
    unexpanded = [graph.states[name] for name in graph.states.keys() - graph.steps.keys()]
    if not unexpanded or not all_args:
        return Verdict.HOLDS
    if any(all(holds(state, *bound) for bound in instances(model, "bound")) for state in unexpanded):
        return Verdict.UNDECIDED  # the depth cut the search
    tested = {is_tested(graph, declared, args) for args in all_args} - {None}
    return Verdict.HOLDS if tested == {True} else Verdict.UNDECIDED


def is_tested(graph: Graph, declared: Declared, args: tuple[Any, ...]) -> bool | None:
    """Return whether the states within the bound exercise a property; None if its premise never holds."""
    expanded = set(graph.steps)
    results = {name: int(holds(graph.states[name], declared, args)) for name in expanded}
    good = {name for name in expanded if results[name] & GOAL}
    if declared.kind == "recoverable":
        return all(reachable(graph, {state}, expanded) & good for state in expanded)
    starts = (
        {name for name in expanded if results[name] & PREMISE} if declared.kind == "leads_to" else expanded
    )
    return (
        bool(good) and has_fair_cycle(graph, reachable(graph, starts, expanded), expanded) if starts else None
    )


def reachable(graph: Graph, reached: set[Hashable], within: set[Hashable]) -> set[Hashable]:
    while new := {after for state in reached for after in graph.successors(state)} & within - reached:
        reached = reached | new
    return reached


def has_fair_cycle(graph: Graph, region: set[Hashable], visits: set[Hashable]) -> bool:
    """Return whether a fair run can stay in `region` forever, and visit `visits` infinitely often."""
    network = nx.DiGraph()
    network.add_nodes_from(region)
    network.add_edges_from((state, after) for state in region for after in graph.successors(state) & region)
    for component in nx.strongly_connected_components(network):
        taken = {
            duty
            for state in component
            for step in graph.steps[state]
            if is_within(step, component)
            for duty in step.fair_events
        }
        enabled = {
            state: {duty: step for step in graph.steps[state] for duty in step.fair_events}
            for state in component
        }
        if not component & visits or set.intersection(*(set(duties) for duties in enabled.values())) - taken:
            continue
        avoided = {
            state
            for state, duties in enabled.items()
            for duty, step in duties.items()
            if step.is_strong and duty not in taken
        }
        if not avoided or has_fair_cycle(graph, component - avoided, visits):
            return True
    return False


def is_within(step: Step, component: set[Hashable]) -> bool:
    return step.after is not None and step.after.identity() in component
