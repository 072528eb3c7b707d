"""Liveness checking on the explicit state graph: fair-cycle detection and goal reachability (AG EF).

A @bound can hide every counterexample. If each round of a protocol raises a bounded counter, no cycle lies
within the bound, and so none is found. A property is therefore undecided unless the states within the bound
could have shown a violation; see `BoundEvidence`.
"""

from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from dscheck.checker.notation.properties import LIVENESS, NEED_FAIRNESS, TEMPORAL
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.slot import is_same_state, state_at
from dscheck.checker.search.temporal.formulas import (
    FormulaEvidence,
    build_question,
    find_untested_formulas,
    find_vacuous_formulas,
)

if TYPE_CHECKING:
    from dscheck._engine import LivenessReport, Search
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace


@dataclass(frozen=True, slots=True)
class LivenessResult:
    stop: str
    """exhausted, violation, or the reason for stopping early: time, memory, states, interrupted."""
    unchecked: tuple[str, ...]
    """The properties that were not checked."""
    finding: Finding | None = None
    trace: Trace | None = None
    stuck: int = 0
    """The number of states from which the goal of the violated property is unreachable."""
    has_untraced_violation: bool = False
    """Whether a property is violated, but a limit prevented the construction of a trace."""
    untested: Mapping[str, str] = field(default_factory=dict)
    """The properties that a depth or a @bound leaves undecided, each with the reason."""
    unconfirmed: str = ""
    """The property whose counterexample exists only under the @view."""
    rests_on_view: bool = False
    """Whether the violation is real only if states with the same @view behave alike."""
    vacuous: Mapping[str, str] = field(default_factory=dict)
    """The formulas that apply to no fair run, each with the reason."""


class BoundEvidence(NamedTuple):
    """Facts about one instance of a property within the bound. Its check counts only if all are true."""

    has_goal: bool
    """Its goal holds in some state."""
    has_cause: bool
    """The trigger of a @leads_to holds in some state; True for other properties."""
    has_witness: bool
    """Some fair run stays within the bound, and passes the first condition if there is one.

    For @recoverable: every state has a path to the goal within the bound. A path that leaves the bound may
    lead anywhere, so it neither shows nor refutes the property.
    """


def list_liveness_properties(system: System) -> tuple[str, ...]:
    return tuple(dict.fromkeys(system.instances[tree].name for tree in system.trees(*LIVENESS)))


def check_liveness(
    system: System,
    search: Search,
    *,
    bounded: bool,
    seconds: float | None,
    memory: int | None,
    progress: Callable[[dict[str, int]], None] | None,
) -> LivenessResult:
    """Check the liveness properties up to the first violation. The search must have finished.

    If `bounded`, a @bound cut off some runs, and `LivenessResult.untested` is filled in.
    """
    trees = system.trees(*LIVENESS)
    if system.trees(*NEED_FAIRNESS):
        system.add_batch_fairness()
    # The engine gets a @temporal formula as automata, and any other property as its tree and kind.
    formulas = {tree: build_question(system, tree, bounded=bounded) for tree in system.trees(TEMPORAL)}
    report = search.check_liveness(
        [formulas.get(tree) or (tree, system.instances[tree].kind) for tree in trees],
        [instance.fairness for instance in system.instances],
        bounded=bounded,
        seconds=seconds,
        memory=memory,
        progress=progress,
    )
    # The engine checks the properties in order, and stops at the first that does not hold. So `holding_count`
    # is the index of the property that is violated, or at which a limit was reached.
    unchecked = tuple(dict.fromkeys(system.instances[tree].name for tree in trees[report.holding_count :]))
    if report.trace:
        result = _explain_counterexample(system, trees[report.holding_count], report)
        return result or LivenessResult("exhausted", unchecked, unconfirmed=unchecked[0])
    if unchecked:
        return LivenessResult(report.stop, unchecked)
    return _summarize(system, report, bounded=bounded)


def check_prefixes(
    system: System, search: Search, trees: list[int], *, seconds: float | None, memory: int | None
) -> LivenessResult | None:
    """Look for a bad prefix of these formulas, in a search that has paused at a limit on its states.

    Return None unless the search must end, because there is one or because of Ctrl-C.
    """
    formulas = [build_question(system, tree, bounded=False) for tree in trees]
    report = search.find_bad_prefix(formulas, seconds=seconds, memory=memory)
    if report.trace:
        return _explain_counterexample(system, trees[report.holding_count], report)
    if report.stop == "interrupted":
        return LivenessResult(report.stop, list_liveness_properties(system))
    return None


def _explain_counterexample(system: System, tree: int, report: LivenessReport) -> LivenessResult | None:
    """Return the result for the engine's counterexample; None if that exists only under the @view."""
    from dscheck.checker.traces.from_engine import build_trace
    from dscheck.checker.traces.liveness import complete_prefix, explain_liveness

    path, loop, rests_on_view = report.trace, None, False
    if report.cycle is not None:
        path, loop = [*path, *report.cycle], len(path) - 1
    path = system.replace_member_picks(path)
    if system.model.declared(VIEW):
        from dscheck.checker.search.reduction.view import confirm_path

        if (confirmed := confirm_path(system, tree, path, loop)) is None:
            return None
        path, loop = confirmed
        # The replay has shown that the steps are real. Whether that proves the violation depends on its form:
        #   a bad prefix of a formula               yes
        #   a path to a state that cannot recover   no: the goal is unreachable only in the view's graph
        #   a cycle back to the same real state     yes
        #   a cycle back to only the same view      no: it may not be repeatable in the real model
        if loop is None:
            rests_on_view = system.instances[tree].kind != TEMPORAL
        else:
            rests_on_view = not is_same_state(state_at(path, loop), state_at(path, -1))
    elif loop is None:
        path, loop = complete_prefix(system, tree, path)
    system.dict_order_audit.note_path(path)
    trace = replace(build_trace(system, path), loop=loop)
    finding = explain_liveness(system, tree, path, loop)
    return LivenessResult("violation", (), finding, trace, report.stuck, rests_on_view=rests_on_view)


def _summarize(system: System, report: LivenessReport, *, bounded: bool) -> LivenessResult:
    """Return the result of a finished check that has found no violation.

    The engine reports its evidence in two lists: one for the @temporal formulas, and one for the other
    properties. Without a bound, the evidence only shows which formulas are vacuous.
    """
    of_formulas = {
        tree: FormulaEvidence(*flags)
        for tree, flags in zip(system.trees(TEMPORAL), report.formula_evidence, strict=True)
    }
    if not bounded:
        return LivenessResult(report.stop, (), vacuous=find_vacuous_formulas(system, of_formulas))
    others = [tree for tree in system.trees(*LIVENESS) if tree not in of_formulas]
    evidence = {tree: BoundEvidence(*flags) for tree, flags in zip(others, report.evidence, strict=True)}
    untested = find_untested(system, evidence) | find_untested_formulas(system, of_formulas)
    return LivenessResult(report.stop, (), untested=untested)


def find_untested(system: System, evidence: Mapping[int, BoundEvidence]) -> dict[str, str]:
    """Return the properties that the bound leaves undecided, each with the reason; `evidence` is by tree."""
    by_name: dict[str, list[tuple[Instance, BoundEvidence]]] = defaultdict(list)
    for tree, entry in evidence.items():
        by_name[system.instances[tree].name].append((system.instances[tree], entry))
    return {
        name: reason for name, instances in by_name.items() if (reason := _explain_untested(name, instances))
    }


def _explain_untested(property_name: str, instances: list[tuple[Instance, BoundEvidence]]) -> str:
    """Return the reason why the bound leaves a property undecided; empty if it does not.

    An instance whose first condition never holds requires nothing, and is skipped. Some instance must remain,
    and each remaining one needs both its goal and a witness within the bound.
    """
    applicable = [(instance, evidence) for instance, evidence in instances if evidence.has_cause]
    if not applicable:
        return f"the first condition of {property_name} holds in no state within the bound"
    for instance, evidence in applicable:
        name = instance.label() if instance.args else instance.name
        if not evidence.has_goal:
            return f"the goal of {name} holds in no state within the bound"
        if evidence.has_witness:
            continue
        if instance.kind == "recoverable":
            return f"from some states, no path within the bound reaches the goal of {name}"
        if instance.kind == "leads_to":
            return f"no fair run that meets the first condition of {name} stays within the bound"
        return f"no fair run stays within the bound, so {name} could not fail"
    return ""
