"""SVG timeline: operations as bars, one lane per process. Events are in order, but not to scale.

    ann   [ line 1  write 1 ]
    bob                         [ line 2  read returned nil ]

It has a band for each injected fault, and a gap where operations are omitted. A valid order is a line through
a dot on each of its operations.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from html import escape
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.formatting import plural, shorten
from dscheck.common.html.svg import element, text, text_width
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import abridge, format_location, format_process
from dscheck.consistency.orders import Order
from dscheck.consistency.reports.witness_formatting import WitnessFormatter
from dscheck.histories.history import FAIL, NEVER, History, Operation

_ROW_HEIGHT_PX: Final = 32
_BAR_HEIGHT_PX: Final = 22
_GAP_PX: Final = 8
_TOP_MARGIN_PX: Final = 26
_LABEL_CHARS: Final = 44
"""A label may be longer if the explanation mentions many of its values."""
_NAME_CHARS: Final = 24
_STATE_CHARS: Final = 200
_WITNESS_END_OPERATIONS: Final = 30
"""The number of operations shown at each end of a long witness."""
_MAX_OVERLAPPING: Final = 500
_MAX_BETWEEN: Final = 12


def select_rows(history: History, witness: Witness) -> tuple[list[int], int]:
    """Return the witness with the operations on its keys that overlap it, and how many of these do not fit.

    The others between its first and its last operation are added if they are few.
    """
    ends = (*witness.operations[:_WITNESS_END_OPERATIONS], *witness.operations[-_WITNESS_END_OPERATIONS:])
    rows = sorted({*ends, *witness.stuck[:_WITNESS_END_OPERATIONS]})
    if not rows:
        return [], 0
    overlaps, is_related = np.zeros(len(history), np.bool_), _mark_same_keys(history, rows)
    for row in rows:
        if history.ordered_in_time and history.returned[row] != NEVER:
            overlaps |= (history.invoked < history.returned[row]) & (history.returned > history.invoked[row])
    overlapping = np.flatnonzero(overlaps & is_related).tolist()
    between = rows[0] + np.flatnonzero((is_related & ~overlaps)[rows[0] : rows[-1]])
    shown = {
        *rows,
        *overlapping[-_MAX_OVERLAPPING:],
        *(between.tolist() if len(between) <= _MAX_BETWEEN else ()),
    }
    return sorted(shown), len({*witness.operations, *witness.stuck, *overlapping} - shown)


def _mark_same_keys(history: History, rows: Sequence[int]) -> npt.NDArray[np.bool_]:
    if history.micro is None:
        return np.isin(history.key, history.key[rows])
    owners, keys = np.repeat(np.arange(len(history)), np.diff(history.micro.offsets)), history.micro.key
    return np.isin(np.arange(len(history)), owners[np.isin(keys, keys[np.isin(owners, rows)])])


@dataclass(slots=True)
class _Bar:
    operation: Operation
    location: str
    label: str
    left: float = 0.0
    right: float = 0.0
    top: float = 0.0
    dot: float | None = None
    """The x coordinate at which it takes effect."""

    @property
    def label_end(self) -> float:
        return self.left + text_width(f"{self.location} {self.label}") + 14


def render(history: History, witness: Witness, rows: Sequence[int], order: Order | None = None) -> str:
    # A key that all bars share would only make them longer.
    is_one_key = len(np.unique(history.key[list(rows)])) == 1
    formatter = WitnessFormatter(history, witness)
    bars = [
        _Bar(
            history.operation(row),
            format_location(history, row),
            formatter.format_call(row, _LABEL_CHARS, with_key=not is_one_key),
        )
        for row in rows
    ]
    positions = order.positions if order else {}
    ordered = [bar for bar in bars if bar.operation.row in positions]
    ordered.sort(key=lambda bar: positions[bar.operation.row])
    tracks = _assign_tracks(bars, witness)
    margin = max(map(text_width, tracks)) + 24
    right, gaps = _lay_out_bars(
        bars, ordered, margin, _count_omitted(history, rows) if witness.operations else {}
    )
    height = _TOP_MARGIN_PX + _ROW_HEIGHT_PX * len(tracks) + 12
    parts = []
    for x, label in gaps:
        background = element("rect", x=x, y=0, width=text_width(label) + 12, height=height)
        parts.append(element("g", background, text(label, x=x + 6, y=height - 5), class_="gap"))
    parts.append(_render_fault_bands(history, bars, right, height))
    middles = [_TOP_MARGIN_PX + _ROW_HEIGHT_PX * track + _BAR_HEIGHT_PX / 2 for track in range(len(tracks))]
    parts += [element("line", x1=margin, x2=right, y1=y, y2=y, class_="lane") for y in middles]
    points = " ".join(f"{bar.dot:.0f},{bar.top + _BAR_HEIGHT_PX}" for bar in ordered)
    parts.append(element("polyline", points=points, class_="order"))
    # The keyboard visits the bars in this sequence.
    parts += [
        _render_bar(formatter, bar, order) for bar in ordered + [bar for bar in bars if bar.dot is None]
    ]
    labels = [text(name, x=8, y=y + 4, class_="who") for name, y in zip(tracks, middles, strict=True)]
    # Drawn over the bars. page.js pins the labels to the left edge during scrolling.
    parts.append(
        element("g", element("rect", x=-12, y=0, width=margin + 6, height=height), *labels, class_="names")
    )
    return element(
        "svg",
        *parts,
        class_="lanes",
        width=right + 20,
        height=height,
        viewBox=f"0 0 {right + 20:.0f} {height}",
        role="img",
        aria_label="operations over time",
    )


def _count_omitted(history: History, rows: Sequence[int]) -> dict[int, int]:
    """Count the omitted operations on the same keys that began between each row and the previous one."""
    is_omitted = _mark_same_keys(history, list(rows)) & (history.outcome != FAIL)
    is_omitted[list(rows)] = False
    others = np.sort(history.invoked[is_omitted])
    ordered = sorted(rows, key=lambda row: int(history.invoked[row]))
    # For each shown row, the number of omitted operations that began before it.
    indices = np.searchsorted(others, history.invoked[ordered])
    return {row: int(count) for row, count in zip(ordered[1:], np.diff(indices), strict=True) if count}


def _lay_out_bars(
    bars: list[_Bar], ordered: list[_Bar], margin: float, omitted: Mapping[int, int]
) -> tuple[float, list[tuple[float, str]]]:
    """Set the x coordinates of the bars, in event order and wide enough for their labels.

    Returns the right edge, and the x coordinate and the label of each gap for omitted operations.
    """
    events = [(bar.operation.invoked, bar, "left") for bar in bars]
    moment = 0
    for bar in ordered:
        moment = max(moment, bar.operation.invoked)
        # An order that ignores real time may have an operation after its completion.
        events.append((min(moment, bar.operation.returned or NEVER), bar, "dot"))
    events += [(bar.operation.returned, bar, "right") for bar in bars if bar.operation.returned is not None]
    gaps: list[tuple[float, str]] = []
    x = margin
    for _, bar, part in sorted(events, key=lambda event: event[0]):
        x += _GAP_PX
        if part == "dot":
            bar.dot = x
        elif part == "left":
            if count := omitted.get(bar.operation.row):
                label = f"… {plural(count, 'operation')} …"
                gaps.append((x, label))
                x += text_width(label) + 12 + _GAP_PX
            bar.left = x
        else:
            x = max(x, bar.label_end)
            bar.right = x
    pending = [bar for bar in bars if bar.operation.returned is None]
    right = max([x, *(bar.label_end for bar in pending)]) + _GAP_PX
    for bar in pending:
        bar.right = right
    return right, gaps


def _assign_tracks(bars: list[_Bar], witness: Witness) -> list[str]:
    """Give each process a track, or several if its bars overlap; return the label of each track.

    Processes that have only timeouts outside the witness come last, since there can be hundreds.
    """
    lanes: dict[str, list[_Bar]] = {}
    active = set()
    for bar in sorted(bars, key=lambda bar: bar.operation.invoked):
        name = format_process(bar.operation.process)
        lanes.setdefault(name, []).append(bar)
        if bar.operation.returned is not None or bar.operation.row in witness.operations:
            active.add(name)
    tracks: list[str] = []
    for name in sorted(lanes, key=lambda name: (name not in active, len(name), name)):
        ends: dict[int, int] = {}
        for bar in lanes[name]:
            free = next((index for index, end in ends.items() if end < bar.operation.invoked), len(ends))
            ends[free] = bar.operation.returned or NEVER
            bar.top = _TOP_MARGIN_PX + _ROW_HEIGHT_PX * (len(tracks) + free)
        tracks += [shorten(name, _NAME_CHARS)] * len(ends)
    return tracks


def _render_bar(formatter: WitnessFormatter, bar: _Bar, order: Order | None) -> str:
    history, witness, row, top = formatter.history, formatter.witness, bar.operation.row, bar.top
    # These are CSS classes. The class `stuck` marks the impossible operation, and not all of `witness.stuck`.
    role = "other"
    if row in witness.impossible:
        role = "stuck"
    elif row in witness.operations:
        role = "proof"
    classes = f"bar {role} {bar.operation.outcome}"
    tooltip = [formatter.format_line(row).strip(), _format_timing(history, row)]
    parts = [
        element("rect", x=bar.left, y=top, width=bar.right - bar.left, height=_BAR_HEIGHT_PX, rx=5),
        element(
            "text",
            element("tspan", escape(bar.location)),
            escape(f" {bar.label}"),
            x=bar.left + 7,
            y=top + 15,
        ),
    ]
    if order and bar.dot is not None:
        before, after = (abridge(state, _STATE_CHARS) for state in order.describe_states(row))
        tooltip += [f"state before: {before}", f"state after:  {after}"]
        parts.append(element("circle", cx=bar.dot, cy=top + _BAR_HEIGHT_PX, r=3.5))
    elif row in witness.stuck and witness.states:
        partial = "" if witness.states_complete else " (there may be others)"
        tooltip.append(f"possible states before it: {'; '.join(witness.states)}{partial}")
    elif order:
        tooltip.append("it takes no effect in the order shown")
    if bar.operation.returned is None:
        parts.append(text("?", x=bar.right + 4, y=top + 16, class_="open"))
    return element(
        "g",
        *parts,
        class_=classes,
        data_tip="\n".join(filter(None, tooltip)),
        tabindex=0,
        data_row=row,
        data_line=history.places[row],
    )


def _format_timing(history: History, row: int) -> str:
    if history.invoke_time is None or history.return_time is None:
        return ""
    begin = int(history.invoke_time[row])
    end = int(history.return_time[row])
    duration = "never completed" if end == NEVER else f"took {(end - begin) / 1e6:.3f} ms"
    return f"at {begin / 1e9:.6f} s, {duration}"


def _render_fault_bands(history: History, bars: list[_Bar], right: float, height: float) -> str:
    moments = sorted(
        [(bar.operation.invoked, bar.left) for bar in bars]
        + [(bar.operation.returned, bar.right) for bar in bars if bar.operation.returned is not None]
    )
    if not moments:
        return ""
    first_position, first_x = moments[0]
    last_position, _ = moments[-1]
    bands = []
    for event in history.events:
        if event.end < first_position or event.begin > last_position:
            continue
        # The axis is not to scale, so a band extends from the first to the last drawn event within the fault.
        left = next((x for position, x in moments if position >= event.begin), first_x)
        last = next((x for position, x in reversed(moments) if position <= event.end), right)
        bands.append((left, max(last - left, 4.0), event))
    parts, labels_end = [], 0.0
    for left, width, event in sorted(bands, key=lambda band: band[0]):
        # A label may be wider than its band. One that would cover another is left to the tooltip.
        name = shorten(event.name, _NAME_CHARS)
        x, label = min(left + 4, right + 16 - text_width(name)), ""
        if x >= labels_end:
            label, labels_end = text(name, x=x, y=14), x + text_width(name) + 6
        band = element("rect", x=left, y=0, width=width, height=height)
        parts.append(
            element("g", band, label, class_="band", data_tip=f"{event.name}\n{event.detail}".strip())
        )
    return "".join(parts)
