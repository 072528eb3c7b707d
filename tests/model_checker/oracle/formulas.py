"""Reference semantics of temporal formulas, without an automaton or a normal form.

Each position of a run is annotated with the temporal subformulas that are true there. The annotation of a
position follows from its state, its step and the next annotation, as in `until(a, b) = b or (a and next)`. A
sequence of annotations is the true one exactly if no `until` or `eventually` stays true forever without its
goal, and no `always` stays false forever although its operand is true. All annotations are tried.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator
from functools import cache
from itertools import combinations
from typing import Any, NamedTuple

import networkx as nx

from dscheck.checker.notation.formula_building import build_formula
from dscheck.checker.notation.formulas import Compound, Condition, Formula, StepTest
from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.run import running
from model_checker.oracle.execution import Inspection
from model_checker.oracle.identity import identity
from model_checker.oracle.state import State
from model_checker.oracle.steps import Step

Formulas = frozenset[Formula]
Node = tuple[int, Formulas]
"""The number of a state, and an annotation."""


class Edge(NamedTuple):
    source: Node
    target: Node
    step: Step | None
    """None for the stuttering at the end of a run."""
    true: Formulas
    """All subformulas that are true at this position."""


def subformulas(formula: Formula) -> Iterator[Formula]:
    """Yield the subformulas, each after its operands."""
    for operand in formula.operands:
        yield from subformulas(operand)
    yield formula


def is_temporal(formula: Formula) -> bool:
    return isinstance(formula, Compound) and formula.operator in ("always", "eventually", "until")


def is_true(formula: Compound, true: set[Formula], following: Formulas) -> bool:
    """Evaluate an operator, given its true operands and the next annotation."""
    values = [operand in true for operand in formula.operands]
    match formula.operator:
        case "not":
            return not values[0]
        case "and":
            return all(values)
        case "or":
            return any(values)
        case "implies":
            return not values[0] or values[1]
        case "always":
            return values[0] and formula in following
        case "eventually":
            return values[0] or formula in following
        case "until":
            return values[1] or (values[0] and formula in following)


def is_settled(formula: Formula, true: Formulas) -> bool:
    """Return whether the value of a temporal subformula needs no proof at a later position."""
    assert isinstance(formula, Compound)
    if formula.operator == "always":
        return formula in true or formula.operands[0] not in true
    return formula not in true or formula.operands[-1] in true


def matches(atom: StepTest, step: Step) -> bool:
    wanted = atom.pattern.args
    return step.name == atom.pattern.name and identity(step.args[: len(wanted)]) == identity(wanted)


def is_atom_true(atom: Formula, state: State, enabled: list[Step], step: Step | None) -> bool:
    if isinstance(atom, Condition):
        run = Inspection(state)
        run.property = "a condition"
        with running(run):
            return bool(atom.function())
    assert isinstance(atom, StepTest)
    candidates = enabled if atom.test == "enabled" else [step]
    return any(matches(atom, candidate) for candidate in candidates if candidate is not None)


def annotate(
    formula: Formula, states: dict[Hashable, State], steps: dict[Hashable, list[Step]]
) -> list[Edge]:
    """Return every step between expanded states, and stuttering in each, with every next annotation."""
    parts = list(dict.fromkeys(subformulas(formula)))
    temporal = frozenset(filter(is_temporal, parts))
    annotations = [
        frozenset(some) for size in range(len(temporal) + 1) for some in combinations(temporal, size)
    ]
    numbers = {name: number for number, name in enumerate(steps)}

    @cache
    def evaluate(atoms: Formulas, following: Formulas) -> Formulas:
        true = set(atoms)
        for part in parts:
            if isinstance(part, Compound) and is_true(part, true, following):
                true.add(part)
        return frozenset(true)

    edges = []
    for name, enabled in steps.items():
        for step in (*enabled, None):
            # A state that is numbered below 0 is one in which the run has ended.
            source = numbers[name]
            target = ~source if step is None else numbers.get(step.after and step.after.identity())
            atoms = frozenset(a for a in formula.atoms() if is_atom_true(a, states[name], enabled, step))
            for following in annotations if target is not None else ():
                true = evaluate(atoms, following)
                for start in (source, ~source) if step is None else (source,):
                    edges.append(Edge((start, true & temporal), (target, following), step, true))
    return edges


def has_fair_cycle(edges: list[Edge], enabled: list[list[Step]], temporal: list[Formula]) -> bool:
    """Return whether some of the edges form a fair cycle whose annotations are true."""
    network = nx.from_edgelist(((edge.source, edge.target) for edge in edges), nx.DiGraph)
    component_of = {
        node: n for n, nodes in enumerate(nx.strongly_connected_components(network)) for node in nodes
    }
    components: dict[int, list[Edge]] = {}
    for edge in edges:
        if component_of[edge.source] == component_of[edge.target]:
            components.setdefault(component_of[edge.source], []).append(edge)
    for inner in components.values():
        if not all(any(is_settled(part, edge.true) for edge in inner) for part in temporal):
            continue
        taken = {duty for edge in inner if edge.step for duty in edge.step.fair_events}
        unmet = {
            state: {duty: step for step in enabled[max(state, ~state)] for duty in step.fair_events - taken}
            for state, _ in (edge.source for edge in inner)
        }
        if set.intersection(*map(set, unmet.values())):
            continue
        avoided = {
            state for state, duties in unmet.items() if any(step.is_strong for step in duties.values())
        }
        remaining = [edge for edge in inner if edge.source[0] not in avoided]
        if not avoided or has_fair_cycle(remaining, enabled, temporal):
            return True
    return False


def formula_holds(graph: Any, declared: Declared, args: tuple[Any, ...]) -> bool:
    """Return whether every fair run among the expanded states of an `oracle.liveness.Graph` satisfies it."""
    formula = build_formula(declared, next(iter(graph.states.values())).model, args)
    edges = annotate(formula, graph.states, graph.steps)
    initial = {number for number, name in enumerate(graph.steps) if name in graph.initial}
    successors = defaultdict(list)
    for edge in edges:
        successors[edge.source].append(edge.target)
    reached = frontier = {e.target for e in edges if e.source[0] in initial and formula not in e.true}
    while frontier := {target for node in frontier for target in successors[node]} - reached:
        reached = reached | frontier
    temporal = list(filter(is_temporal, subformulas(formula)))
    return not has_fair_cycle([e for e in edges if e.source in reached], list(graph.steps.values()), temporal)
