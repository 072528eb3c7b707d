"""Rendering of a trace as an SVG sequence diagram: one lane per node, with each step's changes beside it.

Time runs down, with one row for each step:

    gutter   lanes                        notes
               c1             s1
      1      [put] -----.      |          + Put(value='A') c1->s1
      2        |         '-> [on_put]     s1.value: None => 'A'

Several processes of one node have a lane each, within one frame; see lanes.py.

A call is an arrow to a second box, on the callee's lane. A local step has an empty row of little height.

Lengths are in pixels. A `role` is the CSS class that gives a line of text its colour.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from dscheck.checker.traces.pictures.arrows import Arrow, Delivery, find_arrows
from dscheck.checker.traces.pictures.lanes import MODEL_LANE, Lanes
from dscheck.checker.traces.terminal import format_start, format_step
from dscheck.checker.traces.trace import Step, TraceCall, format_call
from dscheck.common.html.document import colours
from dscheck.common.html.sequence import read_style, render_arrow_end, render_lane_name
from dscheck.common.html.svg import CHARACTER_WIDTH, element, text, text_width, title
from dscheck.common.text import wrap_words

if TYPE_CHECKING:
    from dscheck.checker.traces.finding import Finding
    from dscheck.checker.traces.trace import Trace

MAX_STEPS: Final = 400
"""Of a longer trace, only the last steps are drawn."""
REJECTED: Final = "rejected"
"""The kind of a last step that a log of `dscheck follow` has, but that the model cannot take."""

_GUTTER_WIDTH: Final = 40.0
_HEADER_HEIGHT: Final = 44.0
_LINE_HEIGHT: Final = 15.0
_BOX_HALF_HEIGHT: Final = 11.0
"""For a box with one line."""
_LOCAL_STEP_HEIGHT: Final = 4.0
_FRAME_MARGIN: Final = 14.0
_CALL_GAP: Final = 44.0
"""What a lane needs beyond the width of a callee's box, for the arrows."""
_ANONYMOUS_ARROW_LENGTH: Final = 26.0
"""For a message that has no sender."""
_BOX_COLUMNS: Final = 28
"""Characters per line in a box. Notes may have twice as many."""
_MIN_SCALE: Final = 0.85
"""The smallest factor by which a page may scale the diagram."""
_CONTINUATION_INDENT: Final = "  "
_VERBS: Final = {
    "fault": "raises",
    "deadlock": "is reached",
    "recoverable": "is unreachable",
    "eventually_always": "fails infinitely often",
    **dict.fromkeys(("eventually", "leads_to", "always_eventually"), "never holds"),
}
"""The wording of the verdict by kind of finding. The default is "fails"."""
_NETWORK_FAULTS: Final = ("lose", "partition", "heal")
"""These belong to no lane."""


@dataclass
class _Box:
    lines: list[tuple[str, str]]
    """The role and the text of each."""

    @property
    def half_height(self) -> float:
        return _BOX_HALF_HEIGHT + _LINE_HEIGHT / 2 * (len(self.lines) - 1)

    @property
    def width(self) -> float:
        return max((text_width(line) for _, line in self.lines), default=0.0) + 18


@dataclass
class _Row:
    number: int
    step: Step
    lanes: list[str]
    """The lanes that have the box: usually one, but none for the set-up, or for a fault of the network."""
    box: _Box
    """The box has the action, and the message that it receives."""
    notes: list[tuple[str, str]]
    """(role, text) of each line to the right of the lanes."""
    callees: dict[str, _Box] = field(default_factory=dict)
    """For each node that the step calls: the requests and their replies."""
    top: float = 0.0

    @property
    def height(self) -> float:
        if self.step.is_local:
            return _LOCAL_STEP_HEIGHT
        return max(36.0, 2 * self.half_height + 10, _LINE_HEIGHT * len(self.notes) + 12)

    @property
    def middle(self) -> float:
        """The y coordinate at which its arrows start and end."""
        return self.top + 6 + self.half_height

    @property
    def half_height(self) -> float:
        return max(box.half_height for box in (self.box, *self.callees.values()))

    @property
    def width(self) -> float:
        return self.box.width


@dataclass
class _Layout:
    rows: list[_Row]
    assignment: Lanes
    nodes: list[str]
    """The nodes that are drawn."""
    lanes: dict[str, float] = field(default_factory=dict)
    """The x coordinate of the middle of each lane."""
    notes_x: float = 0.0
    width: float = 0.0
    bottom: float = _HEADER_HEIGHT

    def __post_init__(self) -> None:
        for row in self.rows:
            row.top, self.bottom = self.bottom, self.bottom + row.height

    def find_row(self, number: int | None) -> _Row | None:
        """Return the row of a step; None if it is not drawn."""
        first = self.rows[0].number if self.rows else 1
        if number is None or not first <= number < first + len(self.rows):
            return None
        return self.rows[number - first]


def draw(trace: Trace, finding: Finding | None = None, *, alone: bool = False) -> str:
    """Return the diagram as SVG; empty if the trace has no steps. Long texts are wrapped, never truncated.

    With `alone`, it includes the colour definitions, for use outside a dscheck page.
    """
    if not trace.steps:
        return ""
    style = read_style()
    layout = _compute_layout(trace, finding)
    visible = [arrow for arrow in find_arrows(trace) if layout.find_row(arrow.arrived or arrow.sent)]
    parts = [
        element("style", f"{colours()}\n{style}" if alone else style),
        *(_render_stripe(layout, row) for row in layout.rows),
        *_render_partitions(layout),
        *_render_loop(layout, trace),
        *(part for node in layout.nodes for part in _render_node(layout, node)),
        *(_render_arrow(layout, arrow, index) for index, arrow in enumerate(visible)),
        *(part for row in layout.rows for part in _render_step(layout, row)),
    ]
    height = layout.bottom + 12
    if finding is not None:
        verdict = _format_verdict(layout, finding)
        parts += _render_verdict(layout, finding, verdict)
        height += 7 + _LINE_HEIGHT * len(verdict)
    return element(
        "svg",
        *parts,
        xmlns="http://www.w3.org/2000/svg",
        class_="sequence",
        viewBox=f"0 0 {layout.width:.0f} {height:.0f}",
        width=round(layout.width),
        height=round(height),
        style=None if alone else f"min-width: {_MIN_SCALE * layout.width:.0f}px",
        role="img",
        aria_label=f"{len(trace.steps)} steps of {len(layout.nodes)} nodes",
    )


# -- layout


def _compute_layout(trace: Trace, finding: Finding | None) -> _Layout:
    first = max(0, len(trace.steps) - MAX_STEPS)
    rows = [_build_setup_row(trace)] if trace.free and not first else []
    lanes = Lanes(trace.steps[first:])
    rows += [_build_row(number, step, lanes) for number, step in enumerate(trace.steps[first:], first + 1)]
    layout = _Layout(rows, lanes, _select_nodes(trace, rows, finding))
    names = [name for node in layout.nodes for name in lanes.of_node(node)]
    widths = {name: text_width(name) + 30 for name in names}
    for row in rows:
        for name in row.lanes:
            widths[name] = max(widths[name], row.width + 22)
        for name, box in row.callees.items():
            widths[name] = max(widths[name], box.width + _CALL_GAP)
    right = _GUTTER_WIDTH
    for name in names:
        width = max(widths[name], 84.0)
        layout.lanes[name], right = right + width / 2, right + width
    layout.notes_x = right + 14
    longest = max((text_width(line) for row in rows for _, line in row.notes), default=0.0)
    layout.width = layout.notes_x + longest + 16
    return layout


def _build_setup_row(trace: Trace) -> _Row:
    lines = [("note", "set-up"), *((line.role, line.text.strip()) for line in format_start(trace))]
    return _Row(0, Step("set-up"), [], _Box([]), _wrap_notes(lines))


def _wrap_notes(lines: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    return [
        (role, part)
        for role, text in lines
        for part in wrap_words(text, 2 * _BOX_COLUMNS, _CONTINUATION_INDENT)
    ]


def _build_row(number: int, step: Step, lanes: Lanes) -> _Row:
    if step.is_local:
        return _Row(number, step, [], _Box([]), [])
    is_network_fault = step.kind == "fault" and step.name in _NETWORK_FAULTS
    lines = [("bad", step.label)] if is_network_fault else []
    if step.kind == REJECTED:
        lines.append(("bad", f"✕ {step.place} does not fit the model"))
    elif step.place:
        lines.append(("note", step.place))
    lines += [(line.role, line.text.strip()) for line in format_step(step, shows_calls=False)]
    if is_network_fault:
        return _Row(number, step, [], _Box([]), _wrap_notes(lines))
    callees: dict[str, _Box] = {}
    for call in step.calls:
        if call.has_run and call.node != step.actor:
            callees.setdefault(call.node, _Box([])).lines.extend(_format_callee(call))
            lines += [("bad", call.fault)] if call.fault else []
        else:
            lines.append(("bad" if call.fault else "sent", f"calls {call}"))
    box = _Box(list(_format_box(step)))
    return _Row(number, step, lanes.of_step(step), box, _wrap_notes(lines), callees)


def _format_callee(call: TraceCall) -> Iterator[tuple[str, str]]:
    yield from (("call", part) for part in wrap_words(call.request, _BOX_COLUMNS))
    if call.reply:
        yield from (("message", part) for part in wrap_words(call.reply, _BOX_COLUMNS))


def _format_box(step: Step) -> Iterator[tuple[str, str]]:
    """Yield the lines of a step's box, without the actor, which the lane shows."""
    call = format_call(step)
    cross = "✕ " if step.kind == "fault" and step.name == "crash" else ""
    yield from (
        ("call", part) for part in wrap_words(cross + call.removesuffix(f"({step.actor})"), _BOX_COLUMNS)
    )
    if step.message is not None:
        yield from (("message", part) for part in wrap_words(step.message.body, _BOX_COLUMNS))


def _select_nodes(trace: Trace, rows: Iterable[_Row], finding: Finding | None) -> list[str]:
    involved = {value for _, value in finding.arguments} if finding is not None else set()
    for row in rows:
        involved |= {row.step.actor or MODEL_LANE} if row.lanes else set()
        involved |= {*row.step.others, *row.step.accessed}
        involved |= {call.node for call in row.step.calls}
        for message in (*row.step.sent, row.step.message):
            involved |= {message.src, message.dst} if message is not None else set()
    nodes = [name for name in trace.nodes if name in involved]
    return [*nodes, MODEL_LANE] if MODEL_LANE in involved and MODEL_LANE not in nodes else nodes


# -- rendering


def _render_stripe(layout: _Layout, row: _Row) -> str:
    stripe = element("rect", x=0.0, y=row.top, width=layout.width, height=row.height, rx=4)
    number = text(
        "" if row.step.is_local else str(row.number), x=_GUTTER_WIDTH - 12, y=row.middle + 4, class_="number"
    )
    classes = "stripe rejected" if row.step.kind == REJECTED else "stripe"
    return element("g", stripe, number, class_=classes, data_step=row.number)


def _render_node(layout: _Layout, node: str) -> Iterator[str]:
    """Render the lanes of a node. If it has several, a frame surrounds their names."""
    names = layout.assignment.of_node(node)
    if len(names) > 1:
        first, last = names[0], names[-1]
        left = layout.lanes[first] - text_width(first) / 2 - _FRAME_MARGIN
        right = layout.lanes[last] + text_width(last) / 2 + _FRAME_MARGIN
        frame = element("rect", x=left, y=6.0, width=right - left, height=32, rx=9, style="fill: none")
        yield element("g", title(f"the processes of {node}"), frame, class_="lane")
    yield from (_render_lane(layout, name, node) for name in names)


def _render_lane(layout: _Layout, name: str, node: str) -> str:
    """Render a lane's name and its line, which has another style while the node is down."""
    x, segment_top, parts = layout.lanes[name], _HEADER_HEIGHT - 6, []
    is_up = True
    for row in [row for row in layout.rows if name in row.lanes]:
        after = {change.variable: change.after for change in row.step.changes}.get(f"{node}.up")
        if after is not None and after != str(is_up):
            parts.append(_render_lifeline(x, segment_top, row.middle, is_up))
            segment_top, is_up = row.middle, not is_up
    parts.append(_render_lifeline(x, segment_top, layout.bottom + 4, is_up))
    parts.append(render_lane_name(name, x))
    return element("g", *parts, class_="lane", data_node=node)


def _render_lifeline(x: float, top: float, bottom: float, is_up: bool) -> str:
    return element("line", x1=x, x2=x, y1=top, y2=bottom, class_=None if is_up else "down")


def _render_partitions(layout: _Layout) -> Iterator[str]:
    """Render a band from each partition to its heal."""
    start: _Row | None = None
    for row in layout.rows:
        if row.step.kind == "fault" and row.step.name == "partition":
            start = row
        elif row.step.kind == "fault" and row.step.name == "heal" and start is not None:
            yield _render_band(layout, start, row.middle)
            start = None
    if start is not None:
        yield _render_band(layout, start, layout.bottom)


def _render_loop(layout: _Layout, trace: Trace) -> Iterator[str]:
    """If the trace ends in a cycle, render an arrow in the margin from its last step back to its first."""
    first = None if trace.loop is None else layout.find_row(trace.loop + 1)
    if first is not None and first.number <= len(trace.steps):
        tooltip = title(f"steps {first.number} to {len(trace.steps)} repeat forever")
        path = f"M14 {layout.bottom - 8:.1f}H6V{first.middle:.1f}H14"
        head = f"M16 {first.middle:.1f}l-7 -4v8z"
        yield element("g", tooltip, element("path", d=path), element("path", d=head), class_="loop")


def _render_band(layout: _Layout, start: _Row, bottom: float) -> str:
    side = ", ".join(start.step.chosen)  # a partition chooses the nodes on one side
    return element(
        "rect",
        title(f"{side} cannot reach the others"),
        class_="partitioned",
        x=_GUTTER_WIDTH,
        y=start.middle,
        width=layout.notes_x - _GUTTER_WIDTH - 14,
        height=bottom - start.middle,
    )


def _render_arrow(layout: _Layout, arrow: Arrow, index: int) -> str:
    """The arrow of a received message ends at the receiver's box, and that of a lost one just short of its
    lane.

    If the sending step is not drawn, the arrow starts at the top of the diagram.
    """
    source, target = layout.find_row(arrow.sent), layout.find_row(arrow.arrived)
    start_x, end_x = (
        layout.lanes.get(layout.assignment.of_message(node, row.step if row else None))
        for node, row in ((arrow.message.src, source), (arrow.message.dst, target))
    )
    if end_x is not None and target is not None and not arrow.message.src:  # no sender: a short arrow
        start_x, source = end_x - target.width / 2 - _ANONYMOUS_ARROW_LENGTH, target
    if start_x is None or end_x is None:
        return ""
    direction = 1.0 if end_x >= start_x else -1.0
    start_y = source.middle if source is not None else layout.rows[0].top
    if target is None:  # still in flight at the end: a stub
        start_y += source.half_height if source is not None else 0.0
        end_y, end_x, head = start_y + 9, start_x + direction * 20, "waiting"
    elif arrow.delivery is Delivery.LOST:
        end_y, end_x, head = target.middle, end_x - direction * 14, "lost"
    else:
        end_y, end_x, head = target.middle, end_x - direction * (target.width / 2 + 3), "received"
    parts = [title(_describe_arrow(arrow)), _render_path(start_x, start_y, end_x, end_y, direction)]
    parts.append(render_arrow_end(head, end_x, end_y, direction))
    classes = f"arrow {head}" + (" irrelevant" if arrow.is_irrelevant else "")
    return element("g", *parts, class_=classes, data_arrow=index)


def _render_path(start_x: float, start_y: float, end_x: float, end_y: float, direction: float) -> str:
    """Render a straight line, or a curve if both ends are on the same lane."""
    if abs(end_x - start_x) < 40 and end_y - start_y > 12:
        out = max(start_x, end_x) + 46
        controls = f"{out:.1f} {start_y:.1f} {out:.1f} {end_y:.1f}"
        return element("path", d=f"M{start_x:.1f} {start_y:.1f}C{controls} {end_x:.1f} {end_y:.1f}")
    return element("path", d=f"M{start_x:.1f} {start_y:.1f}L{end_x - 6 * direction:.1f} {end_y:.1f}")


def _describe_arrow(arrow: Arrow) -> str:
    sent = {None: "", 0: ", initially in flight"}.get(arrow.sent, f", sent in step {arrow.sent}")
    endings = {
        Delivery.RECEIVED: f"received in step {arrow.arrived}",
        Delivery.LOST: f"lost in step {arrow.arrived}",
        Delivery.IN_FLIGHT: "still in flight at the end",
    }
    return f"{arrow.message}{sent}, {endings[arrow.delivery]}"


def _render_step(layout: _Layout, row: _Row) -> Iterator[str]:
    faded = "" if row.step.is_needed else " irrelevant"
    if row.lanes:
        others = dict.fromkeys((*row.step.others, *row.step.accessed))
        called = {call.node for call in row.step.calls}
        links = [part for name in others if name not in called for part in _render_link(layout, row, name)]
        boxes = [part for name in row.lanes for part in _render_box(row.box, layout.lanes[name], row.middle)]
        yield from _render_calls(layout, row, layout.lanes[row.lanes[0]], faded)
        yield element("g", title(row.step.label), *links, *boxes, class_=f"step {row.step.kind}{faded}")
    for index, (role, note) in enumerate(row.notes):
        y = row.top + 20 + _LINE_HEIGHT * index
        yield text(note, x=layout.notes_x, y=y, class_=f"effect {role}{faded}")


def _render_box(box: _Box, x: float, y: float) -> Iterator[str]:
    """Render a box around a point."""
    top = y - box.half_height
    yield element("rect", x=x - box.width / 2, y=top, width=box.width, height=2 * box.half_height, rx=6)
    for index, (role, words) in enumerate(box.lines):
        yield text(words, x=x, y=top + 15 + _LINE_HEIGHT * index, class_=f"middle {role}")


def _render_calls(layout: _Layout, row: _Row, caller_x: float, faded: str) -> Iterator[str]:
    """Render an arrow for each request, and a dashed one back for its reply.

    A delayed request has the arrow of the message that it becomes.
    """
    for name, call in {call.node: call for call in row.step.calls if call.node != row.step.actor}.items():
        if not call.has_run and row.step.sent:
            continue
        callee_x, box = layout.lanes[name], row.callees.get(name, _Box([]))
        direction = 1.0 if callee_x > caller_x else -1.0
        near, far = caller_x + direction * (row.width / 2 + 2), callee_x - direction * (box.width / 2 + 2)
        tooltip = title(str(call))
        request = _render_level_arrow(near, far, row.middle - 4, is_lost=not call.has_run)
        yield element("g", tooltip, *request, class_=f"arrow {'received' if call.has_run else 'lost'}{faded}")
        if call.has_run:
            reply = _render_level_arrow(far, near, row.middle + 5, is_lost=bool(call.fault))
            yield element(
                "g", tooltip, *reply, class_=f"arrow reply {'lost' if call.fault else 'received'}{faded}"
            )
            yield element(
                "g", tooltip, *_render_box(box, callee_x, row.middle), class_=f"step receive{faded}"
            )


def _render_level_arrow(start_x: float, end_x: float, y: float, *, is_lost: bool) -> list[str]:
    direction = 1.0 if end_x > start_x else -1.0
    head = render_arrow_end("lost" if is_lost else "received", end_x, y, direction)
    return [_render_path(start_x, y, end_x, y, direction), head]


def _render_link(layout: _Layout, row: _Row, name: str) -> Iterator[str]:
    """Render a line to another node among the step's arguments, unless a message arrow leads there."""
    if any(message.dst == name for message in row.step.sent):
        return
    x = layout.lanes[name]
    yield element("line", x1=layout.lanes[row.lanes[0]], x2=x, y1=row.middle, y2=row.middle)
    yield element("circle", cx=x, cy=row.middle, r=3.5)


def _format_verdict(layout: _Layout, finding: Finding) -> list[str]:
    sentence = f"{finding.name} {_VERBS.get(finding.kind, 'fails')}"
    if finding.arguments:
        sentence += f" for {finding.arguments_text}"
    return wrap_words(sentence, int(layout.width / CHARACTER_WIDTH) - 2, _CONTINUATION_INDENT)


def _render_verdict(layout: _Layout, finding: Finding, verdict: list[str]) -> Iterator[str]:
    """Render a rule below the last step, a mark on the lane of each offending node, and the verdict."""
    nodes = [value for _, value in finding.arguments]
    y = layout.bottom + 12
    yield element("line", x1=0.0, x2=layout.width, y1=y - 6, y2=y - 6, class_="end")
    for node in layout.nodes:
        if node in nodes:
            for name in layout.assignment.of_node(node):
                yield element("circle", cx=layout.lanes[name], cy=y - 6, r=6, class_="failed")
    yield from (
        text(line, x=8.0, y=y + 14 + _LINE_HEIGHT * index, class_="effect bad")
        for index, line in enumerate(verdict)
    )
