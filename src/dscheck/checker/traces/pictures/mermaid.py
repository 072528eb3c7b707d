"""Rendering of a trace as a Mermaid sequence diagram, for Markdown documents.

    sequenceDiagram
        participant n0 as c1
        participant n1 as s1
        Note over n0: 1. put(c1)
        n0->>n1: Put(value='A')
        Note over n1: 2. on_put(s1)<br/>s1.value: None => 'A'

A step without a node is a note across all lanes, and so is the finding. The lanes of one node's processes are
in a `box`.
"""

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.pictures.arrows import Arrow, Delivery, find_arrows
from dscheck.checker.traces.pictures.lanes import MODEL_LANE, Lanes
from dscheck.checker.traces.terminal import format_start
from dscheck.checker.traces.trace import format_call
from dscheck.common.text import escape_unprintable

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Step, Trace, TraceCall

_ARROWS: Final = {Delivery.RECEIVED: "->>", Delivery.LOST: "-x", Delivery.IN_FLIGHT: "--)"}

_ANONYMOUS_LANE: Final = "anonymous"
"""The sender of messages that have no source."""


def render_mermaid(trace: Trace, finding: Finding | None = None) -> str:
    """A message is drawn at the step in which it arrives."""
    return "\n".join(["sequenceDiagram", *(f"    {line}" for line in _render_lines(trace, finding))]) + "\n"


def _render_lines(trace: Trace, finding: Finding | None) -> Iterator[str]:
    transmissions, nodes = find_arrows(trace), trace.nodes or (MODEL_LANE,)
    if any(not arrow.message.src for arrow in transmissions):  # every Mermaid arrow needs a source
        nodes = (_ANONYMOUS_LANE, *nodes)
    assignment = Lanes(trace.steps)
    is_model_split = len(assignment.of_node(MODEL_LANE)) > 1
    has_model_lane = is_model_split or any(step.calls and not step.actor for step in trace.steps)
    if has_model_lane and MODEL_LANE not in nodes:
        nodes = (*nodes, MODEL_LANE)
    names = (name for node in nodes for name in assignment.of_node(node))
    lanes = {name: f"n{index}" for index, name in enumerate(names)}  # a node name may be a Mermaid keyword
    for node in nodes:
        own = [f"participant {lanes[name]} as {_escape(name)}" for name in assignment.of_node(node)]
        yield from [f"box transparent {_escape(node)}", *own, "end"] if len(own) > 1 else own

    def format_arrows(arrows: Iterable[Arrow]) -> Iterator[str]:
        return (_format_arrow(arrow, _find_ends(arrow, trace, assignment), lanes) for arrow in arrows)

    if trace.free:
        chosen = (_escape(line.text.strip()) for line in format_start(trace))
        yield f"Note over {_span(lanes.values())}: {'<br/>'.join(['set-up', *chosen])}"
    for number, step in enumerate(trace.steps, 1):
        if trace.loop == number - 1:
            yield "loop forever"
        yield from format_arrows(arrow for arrow in transmissions if arrow.arrived == number)
        if not step.is_local:
            own = [lanes[name] for name in assignment.of_step(step) if name in lanes]
            for call in step.calls:
                callee = own[0] if call.node == step.actor else lanes[call.node]
                yield from _format_call(call, step, own[0], callee)
            has_own_lane = own and (step.actor or (step.process and is_model_split))
            span = _span(own if has_own_lane else lanes.values())
            yield f"Note over {span}: {number}. {_format_step(step)}"
    if trace.loop is not None and trace.steps[trace.loop :]:
        yield "end"
    yield from format_arrows(arrow for arrow in transmissions if arrow.delivery is Delivery.IN_FLIGHT)
    if finding is not None:
        suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
        yield f"Note over {_span(lanes.values())}: ✕ {_escape(finding.name + suffix)}"


def _format_step(step: Step) -> str:
    parts = [format_call(step), *step.source, *step.operations, *step.notes, *step.shown_changes]
    return "<br/>".join(_escape(str(part)) for part in parts)


def _format_call(call: TraceCall, step: Step, caller: str, callee: str) -> Iterator[str]:
    """A delayed request is drawn as the message that it becomes."""
    if call.has_run:
        yield f"{caller}->>{callee}: {_escape(call.request)}"
        arrow, reply = "--x" if call.fault else "-->>", call.reply.removeprefix("-> ") or "None"
        yield f"{callee}{arrow}{caller}: {_escape(reply)}"
    elif not step.sent:
        yield f"{caller}-x{callee}: {_escape(call.request)}"


def _find_ends(arrow: Arrow, trace: Trace, assignment: Lanes) -> tuple[str, str]:
    sender, receiver = (trace.steps[number - 1] if number else None for number in (arrow.sent, arrow.arrived))
    src = assignment.of_message(arrow.message.src, sender)
    return src or _ANONYMOUS_LANE, assignment.of_message(arrow.message.dst, receiver)


def _format_arrow(arrow: Arrow, ends: tuple[str, str], lanes: dict[str, str]) -> str:
    src, dst = ends
    route = lanes.get(src, src) + _ARROWS[arrow.delivery] + lanes.get(dst, dst)
    return f"{route}: {_escape(arrow.message.body)}"


def _span(lanes: Iterable[str]) -> str:
    names = list(lanes)
    first, last = names[0], names[-1]
    return first if first == last else f"{first},{last}"


def _escape(text: str) -> str:
    """Escape the characters that end a statement or start an entity or markup in Mermaid."""
    entities = {"#": "#35;", ";": "#59;", "<": "#lt;"}
    return "".join(entities.get(character, character) for character in escape_unprintable(text))
