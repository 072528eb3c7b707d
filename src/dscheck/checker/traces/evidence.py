"""Construction of a `Finding` from the engine's report: the violated property, its arguments, the reasons.

The engine reports a violation as (kind, tree, picks), such as `("always", 4, [])`: instance number 4, an
invariant with its arguments, is false in the last state of the path. `build_finding` evaluates that invariant
again in Python, and returns its name, its arguments, and the part of its condition that is false.

The other kinds are deadlock; every_step; fault, for an exception of the model; and initial and refines, for
an initial state or a step that the abstract model of a @refines does not allow. `picks` are the indices that
the `choose` calls of a failing step took.

An *instance* is a method of the model with particular arguments, and a *tree* is its index in
`system.instances`. The `System` runs instances on states, which are lists of integers. Within
`system.reading(state)`, the model's variables show that state, so that `explain` can evaluate the parts of
a condition. A *path* has (tree, picks, state after it) for each step. `system.spec` is the abstract model.
"""

from __future__ import annotations

import inspect
import traceback
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.runs.tracked_run import observe_state
from dscheck.checker.rules.slot import state_at
from dscheck.checker.traces.explain import explain
from dscheck.checker.traces.finding import Bindings, Failure, Finding, Location, Reason, locate
from dscheck.checker.traces.from_engine import format_variables
from dscheck.checker.traces.operands import MAX_LISTED_VALUES
from dscheck.checker.traces.stopped_steps import explain_raised, explain_raising, list_disabled_steps
from dscheck.common.user_frames import frames_of, last_user_frame

if TYPE_CHECKING:
    from collections.abc import Sequence

    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System
    from dscheck.checker.traces.slicing import EngineFinding


def build_finding(system: System, path: Sequence[EngineStep], engine_finding: EngineFinding) -> Finding:
    """Describe the violation in the last state, or the last step, of a path."""
    kind, tree, picks = engine_finding
    _, _, state = path[-1]
    if kind == "deadlock":
        return _explain_deadlock(system, state)
    if kind in ("initial", "refines"):
        mapping = find_refinement(system)
        reasons = (explain_abstract_step(system, state_at(path, -2), state),) if kind == "refines" else ()
        return Finding(kind, mapping.name, reasons=reasons, location=locate(mapping.source))
    instance = system.instances[tree]
    if kind == "every_step":
        return explain_step(system, tree, state_at(path, -2), state)
    if kind == "fault":
        raised = system.rerun(tree, state, picks).exception
        if raised is None:
            return Finding(kind, instance.label())
        return _explain_exception(instance, raised, explain_raising(system, tree, state, picks, raised))
    return explain_state(system, instance, state)


def _explain_deadlock(system: System, state: State) -> Finding:
    """Describe a deadlock, with the reasons why each @ends is false in its state.

    An @ends method says in which states the model may stop without that being a deadlock.
    """
    reasons: list[Reason] = []
    location = None
    for tree in system.trees("ends"):
        if not system.run(tree, observe_state(state), ()).result:
            ends = explain_state(system, system.instances[tree], state)
            suffix = f" for {ends.arguments_text}" if ends.arguments else ""
            reasons += (Reason(f"{ends.name} is false{suffix}:"), *ends.reasons)
            location = location or ends.location
    disabled = list_disabled_steps(system, state)
    return Finding("deadlock", "deadlock", reasons=tuple(reasons), location=location, disabled=disabled)


def _explain_exception(instance: Instance, raised: BaseException, reasons: tuple[Reason, ...]) -> Finding:
    frame = last_user_frame(raised)
    location = Location(frame.filename, frame.lineno) if frame and frame.lineno else None
    return Finding("fault", instance.label(), (), reasons, describe_failure(raised), location=location)


def describe_violation(instance: Instance, reasons: tuple[Reason, ...] = ()) -> Finding:
    """Return the finding that an instance of a property is false."""
    arguments = format_arguments(instance)
    return Finding(instance.kind, instance.name, arguments, reasons, location=locate(instance.source))


def explain_state(system: System, instance: Instance, state: State) -> Finding:
    """Describe a property that is false in a state."""
    # A property such as @linearizable is about the clients' operations, and has no condition in its source.
    if instance.kind in MONITORED:
        return describe_violation(instance)
    with system.reading(state):
        reasons = explain(instance.source, system.model, *instance.args)
    return describe_violation(instance, reasons)


def explain_step(system: System, tree: int, before: State, after: State) -> Finding:
    """Describe an @every_step property that is false for a step, or that raises."""
    instance = system.instances[tree]
    _, raised = system.check_step(tree, before, after)
    with system.reading_step(before, after):
        if raised is not None:
            # The error may be in a function that `before` has evaluated, which reads the other state.
            is_in_before = any(frame.name == "before" for frame in frames_of(raised))
            return _explain_exception(instance, raised, () if is_in_before else explain_raised(raised))
        reasons = explain(instance.source, system.model, *instance.args)
    return describe_violation(instance, reasons)


def format_arguments(instance: Instance) -> Bindings:
    """Return the names and formatted values of an instance's arguments."""
    _, *parameters = inspect.signature(instance.source).parameters
    return tuple(zip(parameters, map(format_value, instance.args), strict=True))


def find_refinement(system: System) -> Instance:
    """Return an instance of the @refines mapping."""
    return next(instance for instance in system.instances if instance.kind == "refines")


def explain_abstract_step(system: System, before: State, after: State) -> Reason:
    """Describe the abstract step that a concrete step maps to, and that the abstract model does not allow."""
    assert system.spec is not None
    old, new = (format_variables(system.spec, system.abstract_state(state)) for state in (before, after))
    changed = {name: f"{old[name]} => {value}" for name, value in new.items() if old[name] != value}
    # A small abstract state is listed in full, and of a large one only the variables that changed.
    values = new | changed if len(new) <= MAX_LISTED_VALUES else changed
    return Reason(f"no step of {system.spec.model} makes this change:", tuple(values.items()))


def describe_failure(raised: BaseException) -> Failure:
    """Describe an exception of the model, with its location in user code."""
    kind, error = type(raised).__name__, "".join(traceback.format_exception_only(raised)).strip()
    frame = last_user_frame(raised)
    if frame is None:
        return Failure(kind, error)
    return Failure(kind, error, f"{frame.filename}, line {frame.lineno}, in {frame.name}", frame.line or "")
