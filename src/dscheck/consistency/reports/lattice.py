"""SVG Hasse diagram of the checked levels, stronger above weaker, coloured by verdict."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from dscheck.common.html.svg import element, text, text_width
from dscheck.common.verdict import Verdict
from dscheck.consistency.definitions.implications import Implications, collect_implied

_BOX_HEIGHT_PX: Final = 26
_ROW_GAP_PX: Final = 34
_COLUMN_GAP_PX: Final = 22
_CSS_CLASSES: Final = {Verdict.HOLDS: "kept", Verdict.VIOLATED: "broken"}


def render(verdicts: Mapping[str, Verdict], implications: Implications) -> str:
    """Render the checked levels as SVG, with a line from each to those that it implies."""
    direct = {name: _find_direct_successors(name, verdicts, implications) for name in verdicts}
    ranks = _compute_ranks(direct)
    rows: dict[int, list[str]] = {}
    for name in verdicts:
        rows.setdefault(ranks[name], []).append(name)
    middle = max(sum(_measure_width(name) + _COLUMN_GAP_PX for name in row) for row in rows.values()) / 2
    positions: dict[str, tuple[float, float]] = {}
    for rank in sorted(rows):
        names = sorted(rows[rank], key=lambda name: _compute_barycentre(name, direct, positions, middle))
        x = middle - sum(_measure_width(name) + _COLUMN_GAP_PX for name in names) / 2
        for name in names:
            positions[name] = (
                x + _measure_width(name) / 2 + _COLUMN_GAP_PX / 2,
                rank * (_BOX_HEIGHT_PX + _ROW_GAP_PX) + 4.0,
            )
            x += _measure_width(name) + _COLUMN_GAP_PX
    height = (max(rows) + 1) * (_BOX_HEIGHT_PX + _ROW_GAP_PX) - _ROW_GAP_PX + 8
    lines = [
        element(
            "line",
            x1=positions[name][0],
            y1=positions[name][1] + _BOX_HEIGHT_PX,
            x2=positions[weaker][0],
            y2=positions[weaker][1],
            class_="implies",
        )
        for name, all_weaker in direct.items()
        for weaker in all_weaker
    ]
    return element(
        "svg",
        *lines,
        *(_render_box(name, verdicts[name], *positions[name]) for name in verdicts),
        class_="lattice",
        width=2 * middle,
        height=height,
        viewBox=f"0 0 {2 * middle:.0f} {height}",
        role="img",
        aria_label="consistency levels",
    )


def _render_box(name: str, verdict: Verdict, x: float, y: float) -> str:
    width = _measure_width(name)
    return element(
        "g",
        element("rect", x=x - width / 2, y=y, width=width, height=_BOX_HEIGHT_PX, rx=13),
        text(name, x=x, y=y + 17, text_anchor="middle"),
        class_=f"level {_CSS_CLASSES.get(verdict, 'unknown')}",
        data_tip=f"{name}: {verdict}",
    )


def _measure_width(name: str) -> float:
    return text_width(name) + 24


def _find_direct_successors(
    name: str, checked: Mapping[str, Verdict], implications: Implications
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
    implied = {further for weaker in nearest for further in collect_implied(weaker, implications)}
    return tuple(weaker for weaker in nearest if weaker not in implied)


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


def _compute_barycentre(
    name: str,
    direct: Mapping[str, tuple[str, ...]],
    positions: Mapping[str, tuple[float, float]],
    default: float,
) -> float:
    """Return the mean x of the levels that imply this one. Sorting by it reduces edge crossings."""
    above = [
        positions[stronger][0]
        for stronger, weaker in direct.items()
        if name in weaker and stronger in positions
    ]
    return sum(above) / len(above) if above else default
