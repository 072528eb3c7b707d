"""Checks whether a saved violation occurs again at the end of a replayed path.

A search would report the first violation that it meets, which may be of another property. A replay must look
for the saved one only, so each kind of finding has its own check here.
"""

from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck._engine import Search
from dscheck.checker.notation.properties import LIVENESS
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.runs.footprint import DISABLED
from dscheck.checker.rules.slot import state_at
from dscheck.checker.traces.evidence import build_finding, explain_step
from dscheck.checker.traces.finding import Finding
from dscheck.checker.traces.from_engine import format_variables
from dscheck.checker.traces.liveness import explain_liveness, is_violation

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding
    from dscheck.checker.rules.system import System

    Violation = tuple[Finding, EngineFinding | None] | None


def reproduce_finding(
    system: System, path: Sequence[EngineStep], finding: Finding, loop: int | None = None
) -> Violation:
    match finding.kind:
        case "refines":
            return _reproduce_refinement(system, path, finding)
        case "initial":
            return _reproduce_initial(system, path)
        case "deadlock":
            return _reproduce_deadlock(system, path)
        case "stuck":
            from dscheck.checker.traces.stuck import reproduce_stuck  # it imports the translation

            stuck = reproduce_stuck(system, state_at(path, -1), finding.name)
            return None if stuck is None else (stuck, None)
        case "fault":
            return _reproduce_exception(system, path, finding)
        case kind if kind in LIVENESS:
            return _reproduce_liveness(system, path, finding, loop)
        case _:
            return _reproduce_safety(system, path, finding)


def _reproduce_refinement(system: System, path: Sequence[EngineStep], finding: Finding) -> Violation:
    """Check whether the last step maps to neither stuttering nor a step of the abstract model."""
    (_, _, before), (_, _, after) = path[max(0, len(path) - 2)], path[-1]
    spec = system.spec
    if spec is None:  # the model no longer has a @refines
        return None
    # A search of depth 1 stores the abstract state itself, which stands for stuttering, and its successors.
    search = Search(spec.rules, spec, [system.abstract_state(before)])
    report = search.breadth_first(depth=1)
    if report.stop == "interrupted":
        raise KeyboardInterrupt
    count = sum(report.stored)
    reached = [format_variables(spec, search.state(index)) for index in range(count)]
    if format_variables(spec, system.abstract_state(after)) in reached:
        return None
    engine_finding: EngineFinding = ("refines", -1, [])
    return replace(build_finding(system, path, engine_finding), name=finding.name), engine_finding


def _reproduce_initial(system: System, path: Sequence[EngineStep]) -> Violation:
    spec = system.spec
    if spec is None:
        return None
    abstract = format_variables(spec, system.abstract_state(state_at(path, -1)))
    if abstract in [format_variables(spec, start) for start in spec.initial]:
        return None
    engine_finding: EngineFinding = ("initial", -1, [])
    return build_finding(system, path, engine_finding), engine_finding


def _reproduce_deadlock(system: System, path: Sequence[EngineStep]) -> Violation:
    _, _, state = path[-1]
    if any(run.leaf != DISABLED for tree in system.trees(*STEPS) for run in system.runs(tree, state)):
        return None
    ends = system.trees("ends")
    if ends and all(system.run_in(tree, state).result for tree in ends):
        return None
    engine_finding: EngineFinding = ("deadlock", -1, [])
    return build_finding(system, path, engine_finding), engine_finding


def _reproduce_exception(system: System, path: Sequence[EngineStep], finding: Finding) -> Violation:
    """Check whether the saved method raises again: a property of the last step, or any method at the end."""
    _, _, state = path[-1]
    if len(path) > 1:
        for tree in system.trees("every_step"):
            # This has the kind "fault" only if the property raises.
            current = explain_step(system, tree, state_at(path, -2), state)
            if (current.kind, current.name) == (finding.kind, finding.name):
                return current, ("every_step", tree, [])
    for tree, instance in enumerate(list(system.instances)):
        if instance.label() != finding.name:
            continue
        for run in system.runs(tree, state):
            if run.error is not None:
                engine_finding: EngineFinding = ("fault", tree, list(run.run.picks))
                return build_finding(system, path, engine_finding), engine_finding
    return None


def _reproduce_liveness(
    system: System, path: Sequence[EngineStep], finding: Finding, loop: int | None
) -> Violation:
    violations = (
        (explain_liveness(system, tree, path, loop), (finding.kind, tree, list[int]()))
        for tree in _list_instances(system, finding)
        if is_violation(system, tree, path, loop)
    )
    return _prefer_same_arguments(violations, finding)


def _is_violated(system: System, tree: int, path: Sequence[EngineStep]) -> bool:
    """Return whether a property is false for the last state or step. An exception does not count."""
    _, _, state = path[-1]
    if system.instances[tree].step_observations is None:  # it is no @every_step, so it reads one state
        run = system.run_in(tree, state)
        return run.error is None and not run.result
    if len(path) == 1:
        return False
    holds, raised = system.check_step(tree, state_at(path, -2), state)
    return not holds and raised is None


def _reproduce_safety(system: System, path: Sequence[EngineStep], finding: Finding) -> Violation:
    # The engine reports every property of a single state, such as a @lemma, as "always".
    kind = "every_step" if finding.kind == "every_step" else "always"
    violated = (tree for tree in _list_instances(system, finding) if _is_violated(system, tree, path))
    engine_findings = ((kind, tree, list[int]()) for tree in violated)
    violations = ((build_finding(system, path, encoded), encoded) for encoded in engine_findings)
    return _prefer_same_arguments(violations, finding)


def _list_instances(system: System, finding: Finding) -> list[int]:
    return [tree for tree in system.trees(finding.kind) if system.instances[tree].name == finding.name]


def _prefer_same_arguments(violations: Iterable[tuple[Finding, EngineFinding]], saved: Finding) -> Violation:
    first: Violation = None
    for current, engine_finding in violations:
        if current.arguments == saved.arguments:
            return current, engine_finding
        first = first or (current, engine_finding)
    return first
