"""Prepares @temporal properties for the engine, and finds out whether their check has tested anything.

Take `always(implies(requested, eventually(granted)))`. It holds if no fair behaviour violates it, but that
says nothing if no fair behaviour has a request. So the engine gets two automata:

    violations   accepts the behaviours that violate the formula
    witnesses    accepts those that meet its premise, here `requested`

Without a fair witness, the formula is reported as vacuous. If a @bound has cut the search, the witness may
lie beyond the bound, so the formula is undecided instead. The engine therefore also reports whether there is
a trigger: a finite path that meets the premise. It becomes a witness if a fair behaviour extends it.

A bad prefix, such as a path to `~p` for `always(p)`, can be found before the search ends. It leads to a state
of `violations` that accepts every continuation.
"""

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final, NamedTuple

from dscheck._engine import accepts_only_by_prefixes
from dscheck.checker.notation.formulas import FALSE, SPLIT_ADVICE, Atom, Compound, Formula, StepTest
from dscheck.checker.notation.properties import TEMPORAL
from dscheck.checker.search.temporal.automata import (
    Automaton,
    TooLarge,
    has_universal_state,
    number_propositions,
    translate_negation,
)
from dscheck.common.errors import DscheckError, ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System
    from dscheck.checker.search.request import Request

NO_PREMISE: Final = "its premise holds in no fair run"


@dataclass(frozen=True, slots=True)
class FormulaQuestion:
    """One instance of a @temporal property, as the engine takes it."""

    violations: Automaton
    witnesses: Automaton | None
    """None if the formula has no premise, unless a @bound has cut the search, which may have left no fair
    behaviour."""
    is_trigger_enough: bool
    """Whether a finite path that meets the premise counts as a witness.

    It does for a safety formula, whose violations show on finite paths. It also does if no @bound has cut the
    search, because every path can then be continued to a fair run.
    """
    predicates: list[tuple[int, int]]
    """The proposition and the tree of each condition."""
    enabled: list[int]
    """For each tree, the propositions that are true if it is enabled; empty if there are none."""
    taken: list[int]
    """For each tree, the propositions that are true if it is taken; empty if there are none."""


class FormulaEvidence(NamedTuple):
    """Facts about one instance of a formula that no fair run violates."""

    has_witness: bool
    """Some fair run meets its premise, if it has one."""
    has_trigger: bool
    """Some finite path meets its premise, if it has one."""


class FormulaKinds(NamedTuple):
    """The formulas that have bad prefixes."""

    refutable: list[int]
    """The trees of the instances that may have a bad prefix."""
    safety: tuple[str, ...]
    """The properties whose every violation has a bad prefix."""


def fit_engine_to_formulas(model: Model, request: Request) -> Request:
    """Replace the engine "auto" by the explicit one, since the symbolic engine cannot check a formula."""
    selected = request.properties
    names = [
        method.name for method in model.declared(TEMPORAL) if selected is None or method.name in selected
    ]
    if not names or request.engine == "explicit":
        return request
    if request.engine == "symbolic":
        raise DscheckError(
            f"the symbolic engine cannot check @temporal {', '.join(names)}; use the explicit engine, or "
            "select the other properties with --property"
        )
    return replace(request, engine="explicit", layers=None)


def classify_formulas(system: System) -> FormulaKinds:
    """Translate all formulas. Call it before the search, since it raises ModelError if one is too large."""
    refutable: list[int] = []
    is_safety: dict[str, bool] = {}
    for tree in system.trees(TEMPORAL):
        instance = system.instances[tree]
        _, violations, _ = _translate(instance, bounded=False)
        if has_universal_state(violations):
            refutable.append(tree)
        is_safety[instance.name] = is_safety.get(instance.name, True) and accepts_only_by_prefixes(violations)
    return FormulaKinds(refutable, tuple(name for name in is_safety if is_safety[name]))


def _translate(instance: Instance, *, bounded: bool) -> tuple[dict[Atom, int], Automaton, Automaton | None]:
    """Return the propositions of an instance, and the automata of its violations and witnesses."""
    assert instance.formula is not None
    try:
        propositions = number_propositions(instance.formula)
        violations = translate_negation(instance.formula, propositions)
        premises = _drop_conclusions(instance.formula)
        witnesses = translate_negation(premises, propositions) if bounded or premises is not FALSE else None
    except TooLarge as limit:
        raise ModelError(
            f"{_name(instance)}: the formula is too large, since its automaton has more than {limit}; "
            f"{SPLIT_ADVICE}"
        ) from None
    return propositions, violations, witnesses


def _drop_conclusions(formula: Formula) -> Formula:
    """Return the formula with FALSE for its conclusions.

    `always(implies(p, q))` becomes `always(implies(p, FALSE))`, which a run violates exactly if p is ever
    true. In general, the violations of the result are the runs that meet a premise of the formula. For a
    formula without a premise, the result is FALSE, which every run violates.

        formula                            result                                     violated by a run with
        implies(p, implies(q, r))          implies(p, implies(q, FALSE))              both p and q
        implies(p, q) and implies(r, s)    implies(p, FALSE) and implies(r, FALSE)    p or r
        implies(p, q) and always(r)        FALSE                                      anything

    In the last case, `always(r)` constrains every run, so the conjunction has no premise. Implications under
    operators other than `always`, `and` and `implies` are not searched for.
    """
    if not isinstance(formula, Compound):
        return FALSE
    if formula.operator == "implies":
        premise, conclusion = formula.operands
        return Compound("implies", premise, _drop_conclusions(conclusion))
    if formula.operator in ("always", "and"):
        operands = [_drop_conclusions(operand) for operand in formula.operands]
        if operands and all(operand is not FALSE for operand in operands):
            return Compound(formula.operator, *operands)
    return FALSE


def build_question(system: System, tree: int, *, bounded: bool) -> FormulaQuestion:
    """Return the engine's input for an instance. It covers the steps that the search has found so far."""
    propositions, violations, witnesses = _translate(system.instances[tree], bounded=bounded)
    from dscheck.checker.traces.formulas import find_condition_trees, find_matching_trees

    condition_trees = find_condition_trees(system, tree)
    predicates = [(propositions[atom], condition) for atom, condition in condition_trees.items()]
    tests: dict[str, list[int]] = {}  # for "enabled" and "taken", the propositions of each tree
    for atom, proposition in propositions.items():
        # A `StepTest` may match several steps.
        if isinstance(atom, StepTest):
            by_tree = tests.setdefault(atom.test, [0] * len(system.instances))
            for step in find_matching_trees(system, atom):
                by_tree[step] |= proposition
    is_trigger_enough = not bounded or accepts_only_by_prefixes(violations)
    return FormulaQuestion(
        violations, witnesses, is_trigger_enough, predicates, tests.get("enabled", []), tests.get("taken", [])
    )


def _name(instance: Instance) -> str:
    return instance.label() if instance.args else instance.name


def _group_by_property(
    system: System, evidence: Mapping[int, FormulaEvidence]
) -> dict[str, list[tuple[Instance, FormulaEvidence]]]:
    """Group the instances by name, without those whose formula is a constant."""
    by_name: dict[str, list[tuple[Instance, FormulaEvidence]]] = defaultdict(list)
    for tree, entry in evidence.items():
        instance = system.instances[tree]
        if instance.formula is not None and list(instance.formula.atoms()):
            by_name[instance.name].append((instance, entry))
    return by_name


def find_vacuous_formulas(system: System, evidence: Mapping[int, FormulaEvidence]) -> dict[str, str]:
    """Return the formulas that apply to no fair run, each with the reason; `evidence` is by tree."""
    return {
        name: NO_PREMISE
        for name, instances in _group_by_property(system, evidence).items()
        if not any(entry.has_witness for _, entry in instances)
    }


def find_untested_formulas(system: System, evidence: Mapping[int, FormulaEvidence]) -> dict[str, str]:
    """Return the formulas that a @bound leaves undecided, each with the reason; `evidence` is by tree."""
    by_name = _group_by_property(system, evidence)
    return {
        name: reason for name, instances in by_name.items() if (reason := _explain_untested(name, instances))
    }


def _explain_untested(property_name: str, instances: list[tuple[Instance, FormulaEvidence]]) -> str:
    """Return why a property is undecided, or "" if it has been tested.

    If an instance has a trigger but no witness, its premise was met, but the bound cut off what follows. An
    instance without a trigger, such as that of a client that never requests, is harmless if another instance
    has a witness.
    """
    for instance, entry in instances:
        if entry.has_trigger and not entry.has_witness:
            return f"no fair run to which {_name(instance)} applies stays within the bound"
    if not any(entry.has_witness for _, entry in instances):
        return f"no fair run to which {property_name} applies stays within the bound"
    return ""
