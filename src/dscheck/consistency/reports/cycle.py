"""SVG diagram of a dependency cycle of transactions.

Each transaction is a box with its micro-operations, and each edge of the witness is an arrow labelled with
its kind, such as `rw`. The boxes lie on an ellipse, and the middle of a long cycle is folded into one box.
"""

from math import cos, hypot, pi, sin
from typing import Final, NamedTuple

from dscheck.common.html.svg import element, text, text_width
from dscheck.consistency.level_result import Witness
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.consistency.reports.witness_formatting import WitnessFormatter, elide_middle
from dscheck.histories.history import History

_LINE_HEIGHT_PX: Final = 16
_MARGIN_X_PX: Final = 60
_MARGIN_Y_PX: Final = 40
_BEND_PX: Final = 46.0
"""How far the control point of an arrow lies from the straight line."""
_MAX_LINES: Final = 8
_MAX_LINE_CHARS: Final = 38
_ELIDED_ROW: Final = -1
"""The pseudo-row of the box that stands for the omitted transactions."""
_EDGE_LABELS: Final = {
    "ww": "write-write dependency",
    "wr": "write-read dependency",
    "rw": "read-write anti-dependency",
    "session": "session order",
    "real-time": "real-time order",
}


class _Box(NamedTuple):
    """`x` and `y` are the centre of the box."""

    row: int
    lines: tuple[str, ...]
    x: float
    y: float
    width: float
    height: float


def render(history: History, witness: Witness) -> str:
    """Render the cycle of the witness's edges as SVG; return an empty string if there is none."""
    rows = list(dict.fromkeys(edge.source for edge in witness.edges))
    if len(rows) < 2:
        return ""
    formatter = WitnessFormatter(history, witness)
    shown = elide_middle(list(enumerate(rows)))
    omitted = set(rows) - {row for _, row in shown if row is not None}
    boxes = {box.row: box for box in _lay_out_boxes(formatter, shown)}
    for row in omitted:
        boxes[row] = boxes[_ELIDED_ROW]
    left = min(box.x - box.width / 2 for box in boxes.values()) - _MARGIN_X_PX
    top = min(box.y - box.height / 2 for box in boxes.values()) - _MARGIN_Y_PX
    width = max(box.x + box.width / 2 for box in boxes.values()) + _MARGIN_X_PX - left
    height = max(box.y + box.height / 2 for box in boxes.values()) + _MARGIN_Y_PX - top
    parts = [_ARROWHEAD]
    for number, edge in enumerate(witness.edges):
        # An edge between two omitted transactions would begin and end at the same box, so it is not drawn.
        if boxes.get(edge.source) is not boxes.get(edge.target) and edge.target in boxes:
            parts.append(
                _render_arrow(boxes[edge.source], boxes[edge.target], edge.kind, edge.sentence, number)
            )
    parts += [_render_box(formatter, box) for box in dict.fromkeys(boxes.values())]
    return element(
        "svg",
        *parts,
        class_="cycle",
        width=width,
        height=height,
        viewBox=f"{left:.0f} {top:.0f} {width:.0f} {height:.0f}",
        role="img",
        aria_label="a cycle of transactions",
    )


_ARROWHEAD: Final = element(
    "defs",
    element(
        "marker",
        element("path", d="M0,0 L10,5 L0,10 z", class_="head"),
        id="head",
        viewBox="0 0 10 10",
        refX=9,
        refY=5,
        markerWidth=8,
        markerHeight=8,
        orient="auto-start-reverse",
    ),
)


def _lay_out_boxes(formatter: WitnessFormatter, rows: list[tuple[int, int | None]]) -> list[_Box]:
    """Place the boxes clockwise on an ellipse, or side by side if there are two.

    `rows` comes from `elide_middle`: (index, row) for a transaction, and (their number, None) for the omitted
    ones.
    """
    contents = [
        (f"… {number:,} more …",) if row is None else _format_transaction_lines(formatter, row)
        for number, row in rows
    ]
    widths = [max(text_width(line) for line in lines) + 20 for lines in contents]
    heights = [_LINE_HEIGHT_PX * len(lines) + 12.0 for lines in contents]
    max_width, max_height = max(widths), max(heights)
    if len(rows) == 2:
        radius_x, radius_y = (max_width + 130) / 2, 0.0
    else:  # the circumference grows with the number of boxes, and leaves room for the arrows between them
        radius_x = max(max_width + 60, len(rows) * (max_width + 40) / pi / 1.2)
        radius_y = max(max_height + 40, len(rows) * (max_height + 30) / pi / 1.2)
    boxes = []
    for number, (_, row) in enumerate(rows):
        angle = pi + 2 * pi * number / len(rows)
        x, y = radius_x * cos(angle), radius_y * sin(angle)
        boxes.append(
            _Box(_ELIDED_ROW if row is None else row, contents[number], x, y, widths[number], heights[number])
        )
    return boxes


def _format_transaction_lines(formatter: WitnessFormatter, row: int) -> tuple[str, ...]:
    parts = formatter.format_micro_operations(row, _MAX_LINE_CHARS, _MAX_LINES) or [
        formatter.format_call(row, _MAX_LINE_CHARS)
    ]
    return (format_transaction(formatter.history, row), *parts)


def _render_box(formatter: WitnessFormatter, box: _Box) -> str:
    left, top = box.x - box.width / 2, box.y - box.height / 2
    parts = [element("rect", x=left, y=top, width=box.width, height=box.height, rx=6)]
    for number, line in enumerate(box.lines):
        css_class = "title" if number == 0 else "op"
        parts.append(text(line, x=left + 10, y=top + 17 + _LINE_HEIGHT_PX * number, class_=css_class))
    if box.row == _ELIDED_ROW:
        return element("g", *parts, class_="txn fold")
    return element("g", *parts, class_="txn", data_tip=formatter.format_line(box.row), tabindex=0)


def _render_arrow(source: _Box, target: _Box, kind: str, sentence: str, number: int) -> str:
    dx, dy = target.x - source.x, target.y - source.y
    length = hypot(dx, dy) or 1.0
    # Bend to the left, so that opposite arrows between two boxes do not overlap.
    middle_x = (source.x + target.x) / 2 + _BEND_PX * dy / length
    middle_y = (source.y + target.y) / 2 - _BEND_PX * dx / length
    start_x, start_y = _intersect_border(source, middle_x, middle_y)
    end_x, end_y = _intersect_border(target, middle_x, middle_y)
    # The label is at the midpoint of the quadratic curve.
    label_x = (start_x + 2 * middle_x + end_x) / 4
    label_y = (start_y + 2 * middle_y + end_y) / 4
    name = _EDGE_LABELS.get(kind, kind)
    path = f"M{start_x:.1f},{start_y:.1f} Q{middle_x:.1f},{middle_y:.1f} {end_x:.1f},{end_y:.1f}"
    label_width = text_width(kind) + 12
    return element(
        "g",
        element("path", d=path, class_="line", marker_end="url(#head)"),
        element("rect", x=label_x - label_width / 2, y=label_y - 9, width=label_width, height=18, rx=9),
        text(kind, x=label_x, y=label_y + 4, text_anchor="middle"),
        class_=f"edge {kind}",
        data_tip=f"{name}\n{sentence}",
        data_edge=number,
        tabindex=0,
    )


def _intersect_border(box: _Box, x: float, y: float) -> tuple[float, float]:
    dx, dy = x - box.x, y - box.y
    # The fraction of the way to the point at which the line first leaves the box, enlarged by 3 pixels.
    scale = min(
        (box.width / 2 + 3) / abs(dx) if dx else float("inf"),
        (box.height / 2 + 3) / abs(dy) if dy else float("inf"),
        1.0,
    )
    return box.x + dx * scale, box.y + dy * scale
