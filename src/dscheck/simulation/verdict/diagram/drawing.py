"""Draws a run as an SVG sequence diagram.

Each node has a lane, and each event a row, with its time on the left and its text on the right:

    seconds  clients    n0        n1
    0.875       c1 ────>│         │     c1 → n0 broadcast message=180
    0.876       │       │───────x │     n0 → n1 gossip (partitioned)
    0.900       ─────────────────────   … 40 messages as above: heartbeat

The last row is a gap. Faults are shaded bands, and the witness is highlighted. Lengths are in pixels, and the
small constants in coordinates are margins.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from dscheck.common.formatting import join_first, join_with_and, plural, shorten
from dscheck.common.html.document import asset
from dscheck.common.html.sequence import read_style, render_arrow_end, render_lane_name
from dscheck.common.html.svg import element, text, text_width
from dscheck.common.text import escape_unprintable
from dscheck.consistency.verification import Verification
from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.execution.services import SERVICE_NAMES
from dscheck.simulation.settings import NETWORK_FAULTS, NODE_FAULTS
from dscheck.simulation.trace import Fate, Run
from dscheck.simulation.verdict.diagram.events import (
    Event,
    FaultEvent,
    LogEvent,
    MessageEvent,
    PhaseEvent,
    list_events,
)
from dscheck.simulation.verdict.diagram.selection import Gap, Row, is_echo, select_rows

_CLIENT_LANE: Final = "clients"
"""Clients share a lane, because a run can have dozens."""
_ROW_HEIGHT: Final = 22.0
_HEADER_HEIGHT: Final = 38
_GUTTER_WIDTH: Final = 62.0
"""The width of the column of times."""
_NOTE_CHARS: Final = 86
_TOOLTIP_CHARS: Final = 1200
_FATES: Final[dict[Fate, tuple[str, str]]] = {
    "delivered": ("received", ""),
    "delayed": ("received", "delayed"),
    "duplicated": ("received", "duplicate"),
    "dropped": ("lost", "dropped"),
    "partitioned": ("lost", "partitioned"),
    "down": ("lost", "receiver is down"),
    "pending": ("waiting", "in flight at the end"),
}
"""For each fate of a message, how its arrow ends, and the remark in its text."""
_GAP_REMARKS: Final = {
    "repeated": " as above",
    "similar": " as above, with other values",
    "start-up": " at start-up",
}
"""The remark for each reason why a gap's events are left out. The reason "distant" has a text of its own."""


class _Note(NamedTuple):
    css_class: str
    text: str
    tooltip: str | None = None


class _Layout:
    """The positions of the lanes and rows."""

    def __init__(self, rows: Sequence[Row], node_names: Sequence[str]) -> None:
        self.rows = rows
        messages = [row for row in rows if isinstance(row, MessageEvent)]
        self.first_witness = next((row for row in messages if row.is_witness), None)
        involved = {name for row in messages for name in (row.message.sender, row.message.receiver)}
        names = [_CLIENT_LANE, *node_names, *sorted(involved.intersection(SERVICE_NAMES))]
        self.lanes: dict[str, float] = {}
        """The x of each lane's centre."""
        self.right = _GUTTER_WIDTH
        """The x at which the lanes end, and the texts begin."""
        for name in names:
            width = max(text_width(name) + 26, min(110, 420 / len(names)))
            self.lanes[name] = self.right + width / 2
            self.right += width
        self.width = self.right + text_width("x" * _NOTE_CHARS) + 12
        self.height = (len(rows) + 0.5) * _ROW_HEIGHT

    def get_x(self, name: str) -> float:
        """Return the centre of a participant's lane. A name without a lane is that of a client."""
        return self.lanes.get(name, self.lanes[_CLIENT_LANE])

    def find_y(self, time: int) -> float:
        """Return the top of the first row at or after a time.

        This is where the arrow of a message that was received at that time ends. If that row is the end of a
        fault at the same time, the next row is used, since a paused node reads its input only afterwards.
        """
        index = bisect_left(self.rows, time, key=lambda row: row.time)
        row = self.rows[min(index, len(self.rows) - 1)]
        if isinstance(row, FaultEvent) and row.is_end and row.time == time:
            index += 1
        return _ROW_HEIGHT * index


def draw_sequence_diagram(run: Run, verification: Verification | None) -> str:
    """Return the diagram as HTML. The page must supply the style and script of `consistency.reports`."""
    events = list_events(run, verification)
    rows = select_rows([event for event in events if not is_echo(event)], run.start_time)
    layout = _Layout(rows, run.settings.node_names)
    names = (render_lane_name(name, x) for name, x in layout.lanes.items())
    header = element(
        "svg",
        text("seconds", x=_GUTTER_WIDTH - 6, y=26, class_="time"),
        element("g", *names, class_="lane"),
        class_="sequence pinned",
        width=layout.width,
        height=_HEADER_HEIGHT,
    )
    lifelines = (element("line", x1=x, x2=x, y1=0, y2=layout.height) for x in layout.lanes.values())
    diagram = element(
        "svg",
        *_render_faults(layout),
        element("g", *lifelines, class_="lane"),
        *(_render_row(layout, row, index * _ROW_HEIGHT) for index, row in enumerate(rows)),
        class_="sequence",
        width=layout.width,
        height=layout.height,
        aria_label="the messages, faults and log lines of the run",
    )
    return (
        element("style", read_style(), asset(__package__, "drawing.css"))
        + _render_legend(layout, events)
        + element("div", header, diagram, class_="run")
    )


def _render_legend(layout: _Layout, events: Sequence[Event]) -> str:
    legend = "Time runs down, not to scale, and bands are faults. Point at a row, or tap it, for its details."
    if layout.first_witness:
        legend += ' <a href="#witness">The calls that show the violation</a> are highlighted.'
    if omitted := set(events).difference(row for row in layout.rows if not isinstance(row, Gap)):
        legend += f" Left out: {_count_events(omitted)}. A saved run's folder has the messages and logs."
    return element("p", legend, class_="note")


# -- shapes


def _render_faults(layout: _Layout) -> Iterator[str]:
    """Yield a band for each fault: on the lanes of its nodes, or for the network across all of them."""
    tops: dict[FaultEvent, float] = {}
    ends: dict[int, float] = {}  # by the fault's `id`
    for index, row in enumerate(layout.rows):
        for event in row.events if isinstance(row, Gap) else [row]:
            if isinstance(event, FaultEvent) and event.is_end:
                ends[id(event.fault)] = (index + 0.5) * _ROW_HEIGHT
            elif isinstance(event, FaultEvent):
                tops[event] = (index + 0.5) * _ROW_HEIGHT
    for event, top in tops.items():
        fault = event.fault
        height = ends.get(id(fault), layout.height) - top
        if not height:  # within one gap
            continue
        if fault.kind not in NETWORK_FAULTS:
            kind = fault.kind if fault.kind in NODE_FAULTS else "own-step"
            for x in map(layout.get_x, fault.nodes):
                yield element("rect", x=x - 9, y=top, width=18, height=height, class_=f"outage {kind}")
        else:
            left = list(layout.lanes.values())[1] - 20  # the first lane is the clients'
            width = layout.right - left - 8
            yield element("rect", x=left, y=top, width=width, height=height, class_="partitioned")


def _render_row(layout: _Layout, row: Row, top: float) -> str:
    note, y = _describe_row(row), top + _ROW_HEIGHT / 2
    parts = [
        element("rect", y=top, width=layout.width, height=_ROW_HEIGHT),
        text(f"{row.time / SECOND:.3f}", x=_GUTTER_WIDTH - 6, y=y + 4, class_="time"),
        text(_fit(note.text, _NOTE_CHARS), x=layout.right, y=y + 4, class_="remark"),
    ]
    if isinstance(row, MessageEvent):
        parts += _render_message(layout, row, y + 4)
    elif isinstance(row, LogEvent):
        parts.append(element("circle", cx=layout.get_x(row.node), cy=y, r=3))
    else:
        parts.append(element("line", x1=_GUTTER_WIDTH, x2=layout.right - 8, y1=y, y2=y))
    tooltip = note.tooltip or _fit(note.text, _TOOLTIP_CHARS)
    anchor = "witness" if row is layout.first_witness else None
    return element("g", *parts, id=anchor, class_=f"stripe {note.css_class}", data_tip=tooltip, tabindex=0)


def _render_message(layout: _Layout, event: MessageEvent, y: float) -> Iterator[str]:
    """Yield a message's arrow, which slants down to the row of its arrival, and its labels."""
    message = event.message
    state, _ = _FATES[message.fate]
    start, end = layout.get_x(message.sender), layout.get_x(message.receiver)
    direction = 1 if end > start else -1
    # An arrow that does not arrive is level, and stops short of the lane. The arrow of a client's message is
    # level too, so that it ends beside the client's name, unless it took more than a millisecond.
    end_y = y
    if state != "received":
        end -= 7 * direction
    elif message.received is not None and (
        event.client is None or message.received > event.time + MILLISECOND
    ):
        end_y = max(y, layout.find_y(message.received) - 3)
    # A message to the sender itself is a loop on the right. Any other ends with a short level piece.
    if message.sender == message.receiver:
        path = f"M{start:.0f} {y - 6:.0f}h28V{end_y:.0f}H{end:.0f}"
    else:
        path = f"M{start:.0f} {y:.0f}L{end - 8 * direction:.0f} {end_y:.0f}H{end:.0f}"
    arrow_end = render_arrow_end(state, end, end_y, direction)
    yield element("g", element("path", d=path), arrow_end, class_=f"arrow {state}")
    anchor = None if direction == 1 else "end"
    yield text(_fit(event.type, 18), x=start + 5 * direction, y=y - 4, text_anchor=anchor, class_="type")
    if event.client is not None:
        yield text(_fit(event.client, 5), x=layout.get_x(_CLIENT_LANE) - 6, y=y, text_anchor="end")


# -- texts


def _describe_row(row: Row) -> _Note:
    match row:
        case MessageEvent():
            return _describe_message(row)
        case LogEvent():
            return _Note("log", f"{row.node} logs: {row.text}")
        case FaultEvent():
            return _Note("fault", row.text)
        case PhaseEvent():
            return _Note("failure" if row.is_failure else "phase", row.text)
        case Gap():
            return _describe_gap(row)


def _describe_message(event: MessageEvent) -> _Note:
    message = event.message
    state, remark = _FATES[message.fate]
    summary = f"{message.sender} → {message.receiver} {event.type} {event.payload}".rstrip()
    timing = f"message {event.number}, sent at {message.sent / SECOND:.6f} s"
    if message.received is not None:
        timing += f", received at {message.received / SECOND:.6f} s"
    suffix = f" ({remark})" if remark else ""
    # The data of a server's message is shown as a literal of Python, which escapes binary bytes.
    content = repr(message.data[:_TOOLTIP_CHARS]) if message.data else message.line.decode(errors="replace")
    line = _fit(content, _TOOLTIP_CHARS)
    css_class: str = "lost" if state == "lost" else message.fate
    if event.is_witness:
        css_class += " witness"
        summary = f"{event.witness_location}: {summary}"
    return _Note(css_class, summary + suffix, f"{timing}{suffix}\n{line}")


def _describe_gap(gap: Gap) -> _Note:
    summary = f"… {_count_events(gap.events)}"
    if gap.reason == "distant":
        return _Note("omitted", f"{summary} left out for space")
    summary += _GAP_REMARKS[gap.reason]
    types = dict.fromkeys(event.type for event in gap.events if isinstance(event, MessageEvent))
    return _Note("omitted", f"{summary}: {join_first(list(types))}" if types else summary)


def _count_events(events: Iterable[Event]) -> str:
    nouns = {MessageEvent: "message", LogEvent: "log line", FaultEvent: "fault event", PhaseEvent: "phase"}
    counts = Counter(map(type, events))
    return join_with_and(plural(counts[kind], noun) for kind, noun in nouns.items() if counts[kind])


def _fit(content: str, width: int) -> str:
    """Return printable text of at most `width` characters.

    The first cut saves escaping a huge text. The second is needed because escapes make the text longer.
    """
    return shorten(escape_unprintable(shorten(content, width)), width)
