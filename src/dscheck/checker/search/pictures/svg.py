"""Rendering of a state graph as self-contained SVG: one row per depth, one colour per action.

Lengths are in pixels, and y grows downwards.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from math import hypot
from statistics import fmean
from typing import TYPE_CHECKING, Any, Final

from dscheck.checker.search.graph import format_caveat
from dscheck.common.html.document import asset, colours
from dscheck.common.html.svg import element, text, text_width, title
from dscheck.common.text import wrap_words

if TYPE_CHECKING:
    import networkx as nx


Point = tuple[float, float]

_MAX_DETAILED_STATES: Final = 60
"""A larger graph shows only state numbers; the details are in the tooltips."""
_MAX_BOX_LINES: Final = 7
_BOX_COLUMNS: Final = 26
_LINE_HEIGHT: Final = 14.0
_COLUMN_GAP: Final = 26.0
_ROW_GAP: Final = 68.0
_MARGIN: Final = 40.0
_SWEEPS: Final = 6
"""The passes over all rows that reduce the crossings of edges."""
_ARROWHEAD_LENGTH, _ARROWHEAD_HALF_WIDTH = 7, 3.2
_COLOURS: Final = 8
"""The number of colours in graph.css. Further actions reuse them."""


@dataclass
class _Box:
    """The box of a state; x and y are its centre."""

    lines: list[str]
    """The state's number, then its contents."""
    x: float = 0.0
    y: float = 0.0

    @property
    def width(self) -> float:
        return max(26.0, *(text_width(line) + 14 for line in self.lines))

    @property
    def height(self) -> float:
        return _LINE_HEIGHT * len(self.lines) + 10


def svg(graph: nx.MultiDiGraph[int]) -> str:
    boxes = _place_boxes(graph)
    actions: list[str] = sorted({data["action"] for *_, data in graph.edges(data=True)})
    right = max((box.x + box.width / 2 for box in boxes.values()), default=0.0) + _MARGIN
    bottom = max((box.y + box.height / 2 for box in boxes.values()), default=0.0) + _MARGIN
    caption = "States show their differences from state 0." if len(graph) <= _MAX_DETAILED_STATES else ""
    caption = f"{caption} Hover over a state or a step for details.".strip()
    caveat = format_caveat(graph)
    width = max(right, *(text_width(label) + 66 for label in (caveat, caption, *actions)))
    height = bottom + 42 + 18 * len(actions)
    return element(
        "svg",
        element("style", f"{colours()}\n{asset(__package__, 'graph.css')}"),
        text(caveat, x=16.0, y=20.0) if caveat else "",
        *_render_edges(graph, boxes, actions),
        *(_render_state(graph, node, box) for node, box in boxes.items()),
        *_render_legend(actions, bottom + 8),
        text(caption, x=16.0, y=height - 10, class_="note"),
        xmlns="http://www.w3.org/2000/svg",
        viewBox=f"0 0 {width:.0f} {height:.0f}",
        width=round(width),
        height=round(height),
    )


def _place_boxes(graph: nx.MultiDiGraph[int]) -> dict[int, _Box]:
    boxes = {node: _Box([str(node)]) for node in graph}
    if len(graph) <= _MAX_DETAILED_STATES:
        for node, box in boxes.items():
            box.lines += _summarize_state(graph, node)
    layers = [[boxes[node] for node in row] for row in arrange_rows(graph)]
    widths = [sum(box.width + _COLUMN_GAP for box in row) - _COLUMN_GAP for row in layers]
    top = _MARGIN
    for row, width in zip(layers, widths, strict=True):
        left, height = _MARGIN + (max(widths) - width) / 2, max(box.height for box in row)
        for box in row:
            box.x, box.y = left + box.width / 2, top + height / 2
            left += box.width + _COLUMN_GAP
        top += height + _ROW_GAP
    return boxes


def _summarize_state(graph: nx.MultiDiGraph[int], node: int) -> Iterator[str]:
    """Yield a few lines with a state's differences from state 0; for an initial state, all variables."""
    data, first = graph.nodes[node], graph.nodes[0]["variables"]
    entries = [f"✕ {name}" for name in data["broken"]]
    entries += [
        f"{name} = {value}"
        for name, value in data["variables"].items()
        if data["initial"] or value != first[name]
    ]
    lines = [
        line for entry in (*entries, *data["messages"]) for line in wrap_words(entry, _BOX_COLUMNS, "  ")
    ]
    is_long = len(lines) > _MAX_BOX_LINES and not data["initial"]
    yield from [*lines[: _MAX_BOX_LINES - 1], "..."] if is_long else lines


def _render_state(graph: nx.MultiDiGraph[int], node: int, box: _Box) -> str:
    data: dict[str, Any] = graph.nodes[node]
    # The CSS class "last" marks a state without successors in the graph.
    classes = ["state", "initial" if data["initial"] else "", "" if graph.out_degree(node) else "last"]
    tooltip = [f"state {node}", *(f"{name} = {value}" for name, value in data["variables"].items())]
    tooltip += [f"in flight: {message}" for message in data["messages"]]
    tooltip += [f"violates {name}" for name in data["broken"]]
    left, top = box.x - box.width / 2, box.y - box.height / 2
    number, *lines = box.lines
    return element(
        "g",
        title("\n".join(tooltip)),
        element("rect", x=left, y=top, width=box.width, height=box.height, rx=8),
        text(number, x=box.x, y=top + 16, class_="number"),
        *(text(line, x=left + 7, y=top + 16 + _LINE_HEIGHT * index) for index, line in enumerate(lines, 1)),
        class_=" ".join(filter(None, [*classes, "broken" if data["broken"] else ""])),
        data_state=node,
    )


def _render_edges(graph: nx.MultiDiGraph[int], boxes: dict[int, _Box], actions: list[str]) -> Iterator[str]:
    """Render one edge for all transitions with the same source, target and action."""
    lines: dict[tuple[int, int], dict[str, list[str]]] = {}
    for source, target, data in graph.edges(data=True):
        lines.setdefault((source, target), {}).setdefault(data["action"], []).append(data["label"])
    for (source, target), by_action in lines.items():
        for index, (action, labels) in enumerate(by_action.items()):
            bend = (index - (len(by_action) - 1) / 2) * 22  # parallel edges fan out around 0
            path, head = _compute_curve(boxes[source], boxes[target], bend)
            yield element(
                "g",
                title("\n".join(labels)),
                element("path", d=path),
                element("path", d=head, class_="head") if head else "",
                class_=f"step a{actions.index(action) % _COLOURS}",
            )


def _compute_curve(source: _Box, target: _Box, bend: float) -> tuple[str, str]:
    """Return the SVG paths of an edge and its arrowhead. A self-loop has no arrowhead.

    `bend` moves the middle of the curve sideways, so that edges between the same states do not coincide.
    """
    if source is target:
        side, out, y = source.x + source.width / 2, source.x + source.width / 2 + 30 + bend / 2, source.y
        return (
            f"M{side:.1f} {y - 8:.1f}C{out:.1f} {y - 26:.1f} {out:.1f} {y + 26:.1f} {side:.1f} {y + 8:.1f}",
            "",
        )
    start, end = _find_endpoints(source, target)
    (x1, y1), (x2, y2) = start, end
    length = hypot(x2 - x1, y2 - y1)
    if target.y <= source.y:  # curve backward and horizontal edges around the states in between
        bend += 34 if target.y < source.y else length / 7
    # The control point of the curve lies `bend` pixels beside the middle of the straight line.
    control_x = (x1 + x2) / 2 - (y2 - y1) / length * bend
    control_y = (y1 + y2) / 2 + (x2 - x1) / length * bend
    curve = f"M{x1:.1f} {y1:.1f}Q{control_x:.1f} {control_y:.1f} {x2:.1f} {y2:.1f}"
    return curve, _compute_arrowhead((control_x, control_y), end)


def _compute_arrowhead(origin: Point, tip: Point) -> str:
    """Return the SVG path of a triangle at `tip` that points away from `origin`."""
    (origin_x, origin_y), (x, y) = origin, tip
    distance = hypot(x - origin_x, y - origin_y)
    dx, dy = (x - origin_x) / distance, (y - origin_y) / distance
    base_x, base_y = x - dx * _ARROWHEAD_LENGTH, y - dy * _ARROWHEAD_LENGTH
    offsets = (_ARROWHEAD_HALF_WIDTH, -_ARROWHEAD_HALF_WIDTH)
    sides = "".join(f"L{base_x - dy * offset:.1f} {base_y + dx * offset:.1f}" for offset in offsets)
    return f"M{x:.1f} {y:.1f}{sides}z"


def _find_endpoints(source: _Box, target: _Box) -> tuple[Point, Point]:
    """Return the start and end of an edge.

    the target is                   leaves the source at   enters the target at
    in a lower row                  the bottom             the top
    in a higher row                 the top                the bottom
    to the right in the same row    the bottom             the bottom
    to the left in the same row     the top                the top
    """
    exit_side = 1 if (target.y, target.x) > (source.y, source.x) else -1  # 1 is the bottom, -1 the top
    entry_side = exit_side if target.y == source.y else -exit_side
    start = source.x, source.y + exit_side * source.height / 2
    return start, (target.x, target.y + entry_side * target.height / 2)


def _render_legend(actions: list[str], top: float) -> Iterator[str]:
    for index, action in enumerate(actions):
        y = top + 18 * index
        line = element("path", d=f"M16 {y:.0f}h26")
        yield element("g", line, text(action, x=50.0, y=y + 4), class_=f"step key a{index % _COLOURS}")


def arrange_rows(graph: nx.MultiDiGraph[int]) -> list[list[int]]:
    """Return the states by distance from an initial state, each row from left to right.

    Rows are sorted by the barycentre of their neighbours, in alternating downward and upward sweeps
    (Sugiyama, Tagawa and Toda 1981). Positions are scaled to the range 0 to 1, so that rows of different
    lengths are comparable.
    """
    from networkx import bfs_layers  # slow to import

    initial = [node for node in graph if graph.nodes[node].get("initial")]
    layers = [sorted(layer) for layer in bfs_layers(graph, initial)]
    for sweep in range(_SWEEPS):
        downwards = sweep % 2 == 0
        order = layers[1:] if downwards else layers[-2::-1]
        fixed_rows = layers if downwards else layers[::-1]
        for fixed, row in zip(fixed_rows, order, strict=False):
            positions = {node: index / max(len(fixed) - 1, 1) for index, node in enumerate(fixed)}
            current = {node: index / max(len(row) - 1, 1) for index, node in enumerate(row)}
            row.sort(key=lambda node: (_compute_barycentre(graph, node, positions, current[node]), node))
    return layers


def _compute_barycentre(
    graph: nx.MultiDiGraph[int], node: int, positions: dict[int, float], default: float
) -> float:
    """Return the mean position of a state's neighbours in the fixed row; `default` if it has none there."""
    neighbours = {*graph.predecessors(node), *graph.successors(node)}
    neighbour_positions = [positions[other] for other in neighbours if other in positions]
    return fmean(neighbour_positions) if neighbour_positions else default
