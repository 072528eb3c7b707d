"""Builds a `Finding` from a violation that the engine reports, by evaluating the property again in Python."""

import traceback
from dataclasses import replace
from typing import TYPE_CHECKING

from dscheck.checker.notation.properties import MONITORED
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.slot import state_at
from dscheck.checker.traces.explain import explain
from dscheck.checker.traces.finding import Bindings, Failure, Finding, Location, Reason, locate
from dscheck.checker.traces.from_engine import format_variables
from dscheck.checker.traces.operands import MAX_LISTED_VALUES
from dscheck.checker.traces.stopped_steps import explain_raised, explain_raising, list_disabled_steps
from dscheck.checker.traces.trace import Step
from dscheck.common.annotations import read_signature
from dscheck.common.user_frames import SERVICES, frames_of, is_service_file, is_user_code, last_user_frame

if TYPE_CHECKING:
    from collections.abc import Sequence

    from dscheck._engine import Step as EngineStep
    from dscheck.checker.rules.instances import EngineFinding, Instance
    from dscheck.checker.rules.slot import State
    from dscheck.checker.rules.system import System


def build_finding(system: System, path: Sequence[EngineStep], engine_finding: EngineFinding) -> Finding:
    kind, tree, picks = engine_finding
    _, _, state = path[-1]
    if kind == "deadlock":
        return _explain_deadlock(system, state)
    if kind in ("initial", "refines"):
        mapping = find_refinement(system)
        finding = Finding(kind, mapping.name, location=locate(mapping.source))
        if kind == "initial":
            return finding
        from dscheck.checker.traces.refinement import describe_counterparts, list_abstract_guards

        before = state_at(path, -2)
        reasons = (explain_abstract_step(system, before, state), *describe_counterparts(system))
        return replace(finding, reasons=reasons, disabled=list_abstract_guards(system, before, state))
    instance = system.instances[tree]
    if kind == "every_step":
        return explain_step(system, tree, state_at(path, -2), state)
    if kind == "fault":
        occurrence = system.rerun(tree, state, picks)
        if (raised := occurrence.exception) is None:
            return Finding(kind, instance.label(), raising_method=instance.name)
        if (original := _find_original(system, path, instance, raised)) is not None:
            finding = _explain_exception(instance, original, ())
        elif _is_reply(raised):
            finding = _explain_exception(instance, raised, ())
        else:
            values = explain_raising(system, tree, state, picks, raised)
            finding = _explain_exception(instance, raised, values)
        step = Step(
            occurrence.label, chosen=tuple(map(format_value, occurrence.chosen)), printed=occurrence.printed
        )
        return replace(finding, raising_step=step) if instance.kind in STEPS else finding
    return explain_state(system, instance, state)


def _find_original(
    system: System, path: Sequence[EngineStep], instance: Instance, raised: BaseException
) -> BaseException | None:
    if not instance.processes:
        return None
    from dscheck.checker.traces.exception_origin import find_original  # it imports the translation

    return find_original(system, path, instance, raised)


def _explain_deadlock(system: System, state: State) -> Finding:
    reasons: list[Reason] = []
    location = None
    is_implicit = any(end.is_implicit for end in system.model.declared("ends"))
    if not is_implicit:
        for tree in system.trees("ends"):
            if not system.run_in(tree, state).result:
                ends = explain_state(system, system.instances[tree], state)
                suffix = f" for {ends.arguments_text}" if ends.arguments else ""
                reasons += (
                    Reason(f"{ends.name} is false{suffix}{':' if ends.reasons else ''}"),
                    *ends.reasons,
                )
                location = location or ends.location
    disabled = list_disabled_steps(system, state)
    return Finding("deadlock", "deadlock", reasons=tuple(reasons), location=location, disabled=disabled)


def _explain_exception(instance: Instance, raised: BaseException, reasons: tuple[Reason, ...]) -> Finding:
    frame = _find_cause(raised)
    location = Location(frame.filename, frame.lineno) if frame and frame.lineno else None
    return Finding(
        "fault",
        instance.label(),
        (),
        reasons,
        describe_failure(raised),
        location=location,
        raising_method=instance.name,
    )


def describe_violation(instance: Instance, reasons: tuple[Reason, ...] = ()) -> Finding:
    arguments = format_arguments(instance)
    return Finding(instance.kind, instance.name, arguments, reasons, location=locate(instance.source))


def explain_state(system: System, instance: Instance, state: State) -> Finding:
    # A property such as @linearizable is about the clients' operations, and has no condition in its source.
    if instance.kind in MONITORED:
        return describe_violation(instance)
    with system.reading(state):
        reasons = explain(instance.source, system.model, *instance.args)
    return describe_violation(instance, reasons)


def explain_step(system: System, tree: int, before: State, after: State) -> Finding:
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
    _, *parameters = read_signature(instance.source).parameters
    return tuple(zip(parameters, map(format_value, instance.args), strict=True))


def find_refinement(system: System) -> Instance:
    return next(instance for instance in system.instances if instance.kind == "refines")


def explain_abstract_step(system: System, before: State, after: State) -> Reason:
    assert system.spec is not None
    old, new = (format_variables(system.spec, system.abstract_state(state)) for state in (before, after))
    changed = {name: f"{old[name]} => {value}" for name, value in new.items() if old[name] != value}
    values = new | changed if len(new) <= MAX_LISTED_VALUES else changed
    return Reason(f"no step of {system.spec.model} makes this change:", tuple(values.items()))


def describe_failure(raised: BaseException) -> Failure:
    kind, error = type(raised).__name__, "".join(traceback.format_exception_only(raised)).strip()
    frame = _find_cause(raised)
    if frame is None:
        return Failure(kind, error)
    frames = frames_of(raised)
    # A line is listed once, although a recursion or a comprehension gives it several frames.
    lines = {
        (outer.filename, outer.lineno): _describe_frame(outer)
        for outer in frames[frames.index(frame) :]
        if outer.line and (outer.filename == frame.filename or is_user_code(outer.filename))
    }
    return Failure(kind, error, *_describe_frame(frame), callers=tuple(lines.values())[1:])


def _is_reply(raised: BaseException) -> bool:
    """Return whether it is an error that a service reports to its client, such as `UniqueViolation`."""
    return type(raised).__module__.startswith(SERVICES)


def _find_cause(raised: BaseException) -> traceback.FrameSummary | None:
    """For the reply of a service, that is the client's call."""
    if _is_reply(raised):
        for frame in frames_of(raised):
            if is_user_code(frame.filename) and not is_service_file(frame.filename):
                return frame
    return last_user_frame(raised)


def _describe_frame(frame: traceback.FrameSummary) -> tuple[str, str]:
    return f"{frame.filename}, line {frame.lineno}, in {frame.name}", frame.line or ""
