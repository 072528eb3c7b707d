"""Rendering of a trace as a Graphviz space-time diagram.

Each step is a box, in a cluster for its node or its process. Grey lines join the steps of one cluster, and
arrows lead from the step that sends a message to the one that receives it.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from dscheck.checker.traces.pictures.arrows import Delivery, find_arrows
from dscheck.checker.traces.pictures.lanes import Lanes
from dscheck.checker.traces.terminal import format_start
from dscheck.checker.traces.trace import format_call

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Step, Trace


def render_dot(trace: Trace, finding: Finding | None = None) -> str:
    """Return input for `dot -Tsvg`. Lamport's happened-before order runs from top to bottom."""
    body = (f"  {line}" for line in _render_lines(trace, finding))
    return "\n".join(["digraph trace {", *body, "}"]) + "\n"


def _render_lines(trace: Trace, finding: Finding | None) -> Iterator[str]:
    yield 'node [shape=box, style="rounded,filled", fillcolor=white, fontname="monospace", fontsize=10];'
    yield 'edge [fontname="monospace", fontsize=9];'
    if finding is not None:
        suffix = f" for {finding.arguments_text}" if finding.arguments_text else ""
        yield f"label={quote(f'{finding.name}{suffix}')}; labelloc=t;"
    if trace.free:
        label = "\n".join(["set-up", *(line.text.strip() for line in format_start(trace))])
        yield f"0 [label={quote(label)}];"
    lanes = Lanes(trace.steps)
    clusters = [step.process if lanes.of_step(step) == [step.process] else step.actor for step in trace.steps]
    for name in dict.fromkeys(clusters):
        numbers = [number for number, cluster in enumerate(clusters, 1) if cluster == name]
        yield f"subgraph {quote(f'cluster {name}')} {{ label={quote(name)}; color=gray;"
        yield from (
            f"  {number} [{_format_attributes(number, trace.steps[number - 1])}];" for number in numbers
        )
        chain = " -> ".join(map(str, numbers))
        yield f"  {chain} [color=gray, arrowhead=none, weight=9];" if len(numbers) > 1 else ""
        yield "}"
    for arrow in find_arrows(trace):
        # A message that no step has sent, or that is still in flight, gets no arrow.
        if arrow.sent and arrow.arrived:
            lost = ", color=red, arrowhead=tee" if arrow.delivery is Delivery.LOST else ""
            yield f"{arrow.sent} -> {arrow.arrived} [label={quote(arrow.message.body)}{lost}];"
    if trace.loop is not None and trace.steps[trace.loop :]:
        attributes = 'label="forever", style=dashed, constraint=false'
        yield f"{len(trace.steps)} -> {trace.loop + 1} [{attributes}];"


def _format_attributes(number: int, step: Step) -> str:
    calls = (f"calls {call}" for call in step.calls)
    parts = [f"{number}. {format_call(step)}", *step.source, *calls, *step.operations]
    parts += [*step.notes, *step.shown_changes]
    label = "\n".join(map(str, parts))
    colour = ', fillcolor="#fbe3e0"' if step.kind == "fault" else ""
    return f"label={quote(label)}{colour}{'' if step.is_needed else ', fontcolor=gray'}"


def quote(text: str) -> str:
    """Return a Graphviz string with left-justified lines. Graphviz would decode HTML entities."""
    escapes = str.maketrans({"\\": "\\\\", '"': '\\"', "&": "&amp;", "\n": "\\l"})
    return f'"{text.translate(escapes)}"'
