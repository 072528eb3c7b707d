"""Rendering of a trace as a Mermaid sequence diagram, for Markdown documents.

    sequenceDiagram
        participant n0 as c1
        participant n1 as s1
        Note over n0: 1. put(c1)
        n0->>n1: Put(value='A')
        Note over n1: 2. on_put(s1)<br/>s1.value: None => 'A'

A step without a node is a note across all lanes, and so is the finding.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.pictures.arrows import Arrow, Delivery, find_arrows
from dscheck.checker.traces.terminal import format_start
from dscheck.checker.traces.trace import format_call
from dscheck.common.text import escape_unprintable

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Step, Trace, TraceCall

_ARROWS: Final = {Delivery.RECEIVED: "->>", Delivery.LOST: "-x", Delivery.IN_FLIGHT: "--)"}

_MODEL_LANE: Final = "model"
"""The caller for a process without a node."""
_ANONYMOUS_LANE: Final = "anonymous"
"""The sender of messages that have no source."""


def render_mermaid(trace: Trace, finding: Finding | None = None) -> str:
    """A message is drawn at the step in which it arrives."""
    return "\n".join(["sequenceDiagram", *(f"    {line}" for line in _render_lines(trace, finding))]) + "\n"


def _render_lines(trace: Trace, finding: Finding | None) -> Iterator[str]:
    transmissions, nodes = find_arrows(trace), trace.nodes or (_MODEL_LANE,)
    if any(not arrow.message.src for arrow in transmissions):  # every Mermaid arrow needs a source
        nodes = (_ANONYMOUS_LANE, *nodes)
    if any(step.calls and not step.actor for step in trace.steps) and _MODEL_LANE not in nodes:
        nodes = (*nodes, _MODEL_LANE)
    lanes = {name: f"n{index}" for index, name in enumerate(nodes)}  # a node name may be a Mermaid keyword
    yield from (f"participant {lane} as {_escape(name)}" for name, lane in lanes.items())
    if trace.free:
        chosen = (_escape(line.text.strip()) for line in format_start(trace))
        yield f"Note over {_span_all(lanes)}: {'<br/>'.join(['set-up', *chosen])}"
    for number, step in enumerate(trace.steps, 1):
        if trace.loop == number - 1:
            yield "loop forever"
        yield from (_format_arrow(arrow, lanes) for arrow in transmissions if arrow.arrived == number)
        if not step.is_local:
            yield from (line for call in step.calls for line in _format_call(call, step, lanes))
            yield f"Note over {lanes.get(step.actor) or _span_all(lanes)}: {number}. {_format_step(step)}"
    if trace.loop is not None and trace.steps[trace.loop :]:
        yield "end"
    yield from (
        _format_arrow(arrow, lanes) for arrow in transmissions if arrow.delivery is Delivery.IN_FLIGHT
    )
    if finding is not None:
        suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
        yield f"Note over {_span_all(lanes)}: ✕ {_escape(finding.name + suffix)}"


def _format_step(step: Step) -> str:
    parts = [format_call(step), *step.source, *step.operations, *step.shown_changes]
    return "<br/>".join(_escape(str(part)) for part in parts)


def _format_call(call: TraceCall, step: Step, lanes: dict[str, str]) -> Iterator[str]:
    """A delayed request is drawn as the message that it becomes."""
    caller, callee = lanes[step.actor or _MODEL_LANE], lanes[call.node]
    if call.has_run:
        yield f"{caller}->>{callee}: {_escape(call.request)}"
        arrow, reply = "--x" if call.fault else "-->>", call.reply.removeprefix("-> ") or "None"
        yield f"{callee}{arrow}{caller}: {_escape(reply)}"
    elif not step.sent:
        yield f"{caller}-x{callee}: {_escape(call.request)}"


def _format_arrow(arrow: Arrow, lanes: dict[str, str]) -> str:
    src, dst = arrow.message.src or _ANONYMOUS_LANE, arrow.message.dst
    route = lanes.get(src, src) + _ARROWS[arrow.delivery] + lanes.get(dst, dst)
    return f"{route}: {_escape(arrow.message.body)}"


def _span_all(lanes: dict[str, str]) -> str:
    names = list(lanes.values())
    first, last = names[0], names[-1]
    return first if first == last else f"{first},{last}"


def _escape(text: str) -> str:
    """Escape the characters that end a statement or start an entity or markup in Mermaid."""
    entities = {"#": "#35;", ";": "#59;", "<": "#lt;"}
    return "".join(entities.get(character, character) for character in escape_unprintable(text))
