"""The style and shapes that all sequence diagrams share."""

from dscheck.common.html.document import asset
from dscheck.common.html.svg import element, text, text_width


def read_style() -> str:
    return asset(__package__, "sequence.css")


def render_lane_name(name: str, x: float) -> str:
    """Render the box with a node's name, at the top of the node's vertical line at `x`."""
    width = text_width(name) + 22  # with padding
    box = element("rect", x=x - width / 2, y=10.0, width=width, height=24, rx=6)
    return box + text(name, x=x, y=26.0, class_="middle name")


def render_arrow_end(state: str, x: float, y: float, direction: float) -> str:
    """Render an arrow's end: a head if `state` is "received", a cross if "lost", else a circle.

    `direction` is 1 for an arrow that points right, and -1 for one that points left.
    """
    if state == "received":
        return element("path", d=f"M{x:.1f} {y:.1f}l{-8 * direction:.0f} -4v8z", class_="head")
    if state == "lost":
        return element("path", d=f"M{x - 6:.1f} {y - 6:.1f}l12 12m0 -12l-12 12", class_="cross")
    return element("circle", cx=x, cy=y, r=2.5)
