"""SVG Hasse diagram of the checked levels, stronger above weaker, coloured by verdict.

             serializable
           |              |
    repeatable-read  snapshot-isolation
           |              |
            read-committed

The layout is layered (Sugiyama, Tagawa and Toda 1981). An edge gets a slot of its own in each row of the
diagram that it crosses, so it never passes behind a box.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import pairwise
from math import inf
from statistics import fmean
from typing import Final

from dscheck.common.html.svg import element, text, text_width
from dscheck.consistency.definitions.implications import Implications, collect_implied

_BOX_HEIGHT_PX: Final = 26
_ROW_GAP_PX: Final = 34
_COLUMN_GAP_PX: Final = 22
_MARGIN_PX: Final = 4
_SWEEPS: Final = 4
"""How often the rows are sorted again to reduce crossings."""


@dataclass(eq=False)
class _Slot:
    """The place of a level's box in a row, or of an edge that crosses the row."""

    rank: int
    width: float = 0.0
    x: float = 0.0
    """The centre, relative to the middle of the diagram."""
    neighbours: list[_Slot] = field(default_factory=list)

    @property
    def top(self) -> int:
        return self.rank * (_BOX_HEIGHT_PX + _ROW_GAP_PX) + _MARGIN_PX

    @property
    def bottom(self) -> int:
        return self.top + _BOX_HEIGHT_PX


def render(statuses: Mapping[str, str], implications: Implications) -> str:
    """Render levels with their statuses. `implications` may include levels that were not checked."""
    direct = {name: _find_direct_successors(name, statuses, implications) for name in statuses}
    ranks = _compute_ranks(direct)
    boxes = {name: _Slot(ranks[name], width=text_width(name) + 24) for name in statuses}
    slots = list(boxes.values())
    edges = []
    for name, all_weaker in direct.items():
        for weaker in all_weaker:
            crossings = [_Slot(rank) for rank in range(ranks[name] + 1, ranks[weaker])]
            slots += crossings
            edges.append([boxes[name], *crossings, boxes[weaker]])
    _arrange(slots, edges)
    width = 2 * (max(slot.x + slot.width / 2 for slot in slots) + _MARGIN_PX)
    height = max(slot.bottom for slot in slots) + _MARGIN_PX
    return element(
        "svg",
        *map(_render_edge, edges),
        *(_render_box(name, status, boxes[name]) for name, status in statuses.items()),
        class_="lattice",
        width=width,
        height=height,
        viewBox=f"{-width / 2:.0f} 0 {width:.0f} {height}",
        role="img",
        aria_label="consistency levels",
    )


def get_css_class(status: str) -> str:
    return f"level {status.replace(' ', '-')}"


def _arrange(slots: list[_Slot], edges: list[list[_Slot]]) -> None:
    """Set the x of each slot. Sorting each row by the mean x of the neighbours reduces crossings."""
    for edge in edges:
        for upper, lower in pairwise(edge):
            upper.neighbours.append(lower)
            lower.neighbours.append(upper)
    rows: dict[int, list[_Slot]] = {}
    for slot in sorted(slots, key=lambda slot: slot.rank):
        rows.setdefault(slot.rank, []).append(slot)
    for _ in range(_SWEEPS):
        for row in rows.values():
            row.sort(key=lambda slot: fmean(other.x for other in slot.neighbours) if slot.neighbours else inf)
            row_width = sum(slot.width for slot in row) + _COLUMN_GAP_PX * (len(row) - 1)
            left = -row_width / 2
            for slot in row:
                slot.x = left + slot.width / 2
                left += slot.width + _COLUMN_GAP_PX


def _render_edge(slots: list[_Slot]) -> str:
    points = (f"{upper.x:.0f},{upper.bottom} {lower.x:.0f},{lower.top}" for upper, lower in pairwise(slots))
    return element("polyline", points=" ".join(points), class_="implies")


def _render_box(name: str, status: str, slot: _Slot) -> str:
    left = slot.x - slot.width / 2
    return element(
        "g",
        element("rect", x=left, y=slot.top, width=slot.width, height=_BOX_HEIGHT_PX, rx=13),
        text(name, x=slot.x, y=slot.top + 17, text_anchor="middle"),
        class_=get_css_class(status),
        data_tip=f"{name}: {status}",
    )


def _find_direct_successors(
    name: str, checked: Mapping[str, str], implications: Implications
) -> tuple[str, ...]:
    """Return the checked levels that a level implies with no other checked level between them."""
    nearest: dict[str, None] = {}
    todo = list(implications.get(name, ()))
    seen = set(todo)
    while todo:
        weaker = todo.pop()
        if weaker in checked:
            nearest[weaker] = None
            continue
        fresh = [further for further in implications.get(weaker, ()) if further not in seen]
        seen.update(fresh)
        todo += fresh
    # Equivalent levels imply each other, and themselves. They get no edge, which would close a cycle.
    implied = {weaker: collect_implied(weaker, implications) for weaker in nearest}
    below = [weaker for weaker in nearest if name not in implied[weaker]]
    # If A implies B and C, and B implies C, then the edge from A to C is redundant.
    indirect = {further for weaker in below for further in implied[weaker] if further != weaker}
    return tuple(weaker for weaker in below if weaker not in indirect)


def _compute_ranks(direct: Mapping[str, tuple[str, ...]]) -> dict[str, int]:
    """Return each level's depth: the length of the longest path to it from a strongest level."""
    above: dict[str, list[str]] = {name: [] for name in direct}
    for name, all_weaker in direct.items():
        for weaker in all_weaker:
            above[weaker].append(name)
    ranks: dict[str, int] = {}

    def rank(name: str) -> int:
        if name not in ranks:
            ranks[name] = 1 + max((rank(stronger) for stronger in above[name]), default=-1)
        return ranks[name]

    for name in direct:
        rank(name)
    return ranks
