"""Terminal output of traces and findings. Each line has a role, which determines its colour."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.common.text import Line

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Step, Trace


def format_trace(trace: Trace) -> Iterator[Line]:
    """Yield each step with its changes. The initial state is shown only if set-up chose or sent something."""
    if trace.free or trace.in_flight:
        yield Line("step", "  0  set-up")
        yield from format_start(trace)
    for number, step in enumerate(trace.steps, 1):
        if trace.loop == number - 1:
            yield Line("heading", "     the following steps repeat forever:")
        yield Line("step" if step.is_needed else "note", f"{number:3}  {step.label}")
        yield from format_step(step)


def format_start(trace: Trace) -> Iterator[Line]:
    """Yield the choices and messages of set-up."""
    yield from (Line("change", f"       {name} = {trace.start[name]}") for name in trace.free)
    yield from (Line("sent", f"     + {message}") for message in trace.in_flight)


def format_step(step: Step) -> Iterator[Line]:
    """Yield a step's choices, operations, changes and messages, except the message in its label.

    Effects that are irrelevant to the violation get the role `note`.
    """

    def role(effect: object, default: str) -> str:
        return "note" if step.is_irrelevant(str(effect)) else default

    if step.chosen:
        yield Line("note", f"       chose {', '.join(step.chosen)}")
    for event in step.operations:
        yield Line("note", f"       {event}")
    for change in step.changes:
        yield Line(role(change.variable, "change"), f"       {change}")
    for message in step.removed:
        if message != step.message:
            yield Line(role(message, "gone"), f"     - {message}")
    for message in step.sent:
        yield Line(role(message, "sent"), f"     + {message}")


def format_counterexample(trace: Trace, finding: Finding | None) -> list[Line]:
    """Return the trace, followed by the violation at its end if there is one."""
    lines = list(format_trace(trace))
    if finding is not None:
        lines += format_finding(finding)
    return lines


def format_caption(finding: Finding) -> str:
    """Return the label for reasons that are false conditions. Other reasons are sentences, and need none."""
    if not finding.reasons or finding.kind not in ("always", "lemma", "every_step"):
        return ""
    subject = "this condition is" if len(finding.reasons) == 1 else "these conditions are"
    return f"{subject} false:"


def format_finding(finding: Finding) -> Iterator[Line]:
    """Yield the failed part of the property with its values, or the model's exception."""
    if finding.reasons or finding.failure:
        yield Line("plain", "")
    if caption := format_caption(finding):
        yield Line("bad", f"     {caption}")
    for reason in finding.reasons:
        yield Line("plain", f"     {reason.condition}")
        yield from (Line("change", f"       {name} = {value}") for name, value in reason.values)
    if failure := finding.failure:
        yield Line("bad", f"     {failure.error}")
        if failure.where:
            yield Line("note", f"       {failure.where}")
        if failure.line:
            yield Line("note", f"         {failure.line}")
