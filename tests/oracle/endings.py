"""What happens in the end: the graph of all states, and whether a run can stay where a property is not kept.

A run is for ever in some set of states that can all reach each other.  Of such a set it may as well visit
everything, for then the most happens.  If something strongly fair is possible there and never happens, it
must stay away from where that is possible, and the question is the same for what is left.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, field
from typing import Any

import networkx as nx

from dscheck import Verdict
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.model import Model
from oracle.judge import holds
from oracle.state import State, initial_states
from oracle.steps import Step, steps

GOAL, DUE = 1, 2


@dataclass
class Graph:
    """States with what can happen in them; steps that change nothing are none."""

    states: dict[Hashable, State] = field(default_factory=dict)
    steps: dict[Hashable, list[Step]] = field(default_factory=dict)
    """Of the states of which all that follows is known."""
    initial: set[Hashable] = field(default_factory=set)

    def successors(self, state: Hashable) -> set[Hashable]:
        return {step.after.identity() for step in self.steps.get(state, ()) if step.after}


def explored(model: Model, depth: int | None, known: Mapping[Hashable, list[Step]] = {}) -> Graph:
    """All states at most so many steps away; what follows those at a bound, and the last ones, is unknown."""
    graph, level, at = Graph(), initial_states(model), 0
    graph.initial = {state.identity() for state in level}
    graph.states |= {state.identity(): state for state in level}
    while level and at != depth:
        following: dict[Hashable, State] = {}
        for state in level:
            if not all(holds(state, bound, args) for bound, args in instances(model, "bound")):
                continue
            enabled = known.get(state.identity()) or steps(state)
            real = [step for step in enabled if step.after and step.after.identity() != state.identity()]
            graph.steps[state.identity()] = real
            following |= {step.after.identity(): step.after for step in real if step.after}
        level = [state for name, state in following.items() if name not in graph.states]
        graph.states |= following
        at += 1
    return graph


def instances(model: Model, kind: str) -> list[tuple[Declared, tuple[Any, ...]]]:
    return [(found, args) for found in model.declared(kind) for args in model.instances_of(found)]


def is_kept(graph: Graph, declared: Declared, args: tuple[Any, ...]) -> bool:
    """Whether a property about the end holds, for these arguments."""
    says = {name: int(holds(state, declared, args)) for name, state in graph.states.items()}
    good = {name for name, answer in says.items() if answer & GOAL}
    known = set(graph.steps)
    if declared.kind == "recoverable":
        fine = good | set(graph.states) - known
        while more := {state for state in known - fine if graph.successors(state) & fine}:
            fine |= more
        return known <= fine
    if declared.kind == "eventually_always":
        return not can_stay(graph, known, known - good)
    bad = known - good
    starts = {"eventually": graph.initial, "always_eventually": bad}.get(declared.kind)
    starts = {name for name, answer in says.items() if answer & DUE} if starts is None else starts
    return not can_stay(graph, reachable(graph, starts & bad, bad), bad)


def verdict(graph: Graph, model: Model, declared: Declared) -> Verdict:
    """Return the verdict on one liveness property, for all its arguments."""
    every = list(model.instances_of(declared))
    if not all(is_kept(graph, declared, args) for args in every):
        return Verdict.VIOLATED
    unexpanded = [graph.states[name] for name in graph.states.keys() - graph.steps.keys()]
    if not unexpanded or not every:
        return Verdict.HOLDS
    if any(all(holds(state, *bound) for bound in instances(model, "bound")) for state in unexpanded):
        return Verdict.UNDECIDED  # the depth cut the search
    tested = {is_tested(graph, declared, args) for args in every} - {None}
    return Verdict.HOLDS if tested == {True} else Verdict.UNDECIDED


def is_tested(graph: Graph, declared: Declared, args: tuple[Any, ...]) -> bool | None:
    """Whether the states within a bound test a property; None if its first condition never holds."""
    known = set(graph.steps)
    says = {name: int(holds(graph.states[name], declared, args)) for name in known}
    good = {name for name in known if says[name] & GOAL}
    if declared.kind == "recoverable":
        return all(reachable(graph, {state}, known) & good for state in known)
    starts = {name for name in known if says[name] & DUE} if declared.kind == "leads_to" else known
    return bool(good) and can_stay(graph, reachable(graph, starts, known), known) if starts else None


def reachable(graph: Graph, found: set[Hashable], within: set[Hashable]) -> set[Hashable]:
    while new := {after for state in found for after in graph.successors(state)} & within - found:
        found = found | new
    return found


def can_stay(graph: Graph, region: set[Hashable], visits: set[Hashable]) -> bool:
    """Whether a fair run can be in a region for ever, and in some state of `visits` again and again."""
    network = nx.DiGraph()
    network.add_nodes_from(region)
    network.add_edges_from((state, after) for state in region for after in graph.successors(state) & region)
    for part in nx.strongly_connected_components(network):
        inner = {
            duty
            for state in part
            for step in graph.steps[state]
            if is_within(step, part)
            for duty in step.duties
        }
        can = {state: {duty: step for step in graph.steps[state] for duty in step.duties} for state in part}
        if not part & visits or set.intersection(*(set(here) for here in can.values())) - inner:
            continue
        avoided = {
            state
            for state, here in can.items()
            for what, step in here.items()
            if step.is_strong and what not in inner
        }
        if not avoided or can_stay(graph, part - avoided, visits):
            return True
    return False


def is_within(step: Step, part: set[Hashable]) -> bool:
    return step.after is not None and step.after.identity() in part
