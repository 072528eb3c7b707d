"""Render time-series and bar charts as SVG. The colours are in page.css.

To draw a series, create a `Chart` with a vertical `Scale`, add lines, areas or columns, and call `render`.
The parameter `style` is a CSS class. As usual in SVG, y grows downwards:

>>> scale = Scale(minimum=0, maximum=10, begin=200, end=0)
>>> scale(2.5), scale.ticks()
(150.0, [0.0, 2.0, 4.0, 6.0, 8.0, 10.0])
"""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from html import escape
from typing import Final

WIDTH: Final = 1080
HEIGHT: Final = 208
# The margins around the plot, in pixels.
_LEFT: Final = 70
_RIGHT: Final = 14
_TOP: Final = 20
_BOTTOM: Final = 26
_FLOOR: Final = HEIGHT - _BOTTOM
"""The y coordinate of the time axis."""

Points = Sequence[float | None]
"""One value per time slice, or None for a gap."""
TickFormatter = Callable[[float], str]


@dataclass(frozen=True, slots=True)
class Scale:
    """Maps the values from `minimum` to `maximum` to the coordinates from `begin` to `end`."""

    minimum: float
    maximum: float
    begin: float
    end: float
    logarithmic: bool = False
    max_intervals: int = 5
    """The maximum number of intervals between ticks."""

    def __call__(self, value: float) -> float:
        low, high, clamped = self.minimum, self.maximum, min(max(value, self.minimum), self.maximum)
        if self.logarithmic:
            low, high, clamped = math.log10(low), math.log10(high), math.log10(clamped)
        return self.begin + (clamped - low) / (high - low) * (self.end - self.begin)

    def ticks(self) -> list[float]:
        """Return round tick values: powers of ten on a logarithmic scale. A linear one must start at 0."""
        if self.logarithmic:
            first, last = round(math.log10(self.minimum)), round(math.log10(self.maximum))
            return [10.0**power for power in range(first, last + 1, max(1, math.ceil((last - first) / 5)))]
        step = _round_step((self.maximum - self.minimum) / self.max_intervals)
        intervals = math.floor(self.maximum / step * (1 + 1e-9))  # a rounding error must not lose the last
        return [step * index for index in range(intervals + 1)]


def fit_linear_scale(values: Iterable[float | None]) -> Scale:
    """Return a vertical scale that starts at 0."""
    maximum = max((value for value in values if value is not None), default=0.0)
    return Scale(0.0, (maximum or 1.0) * 1.06, _FLOOR, _TOP)  # with some room above the peak


def fit_log_scale(values: Iterable[float | None]) -> Scale:
    """Return a vertical scale between two powers of ten."""
    positive = [value for value in values if value is not None and value > 0] or [1.0]
    low, high = math.floor(math.log10(min(positive))), math.ceil(math.log10(max(positive)))
    return Scale(10.0**low, 10.0 ** max(high, low + 1), _FLOOR, _TOP, logarithmic=True)


def _round_step(step: float) -> float:
    power = 10.0 ** math.floor(math.log10(step))
    return next(factor * power for factor in (1, 2, 5, 10) if factor * power >= step * (1 - 1e-9))


@dataclass(frozen=True, slots=True)
class Chart:
    """A time-series chart. Later elements are painted over earlier ones."""

    label: str
    """The accessible name."""
    seconds: float
    """The length of the time axis."""
    slices: int
    y: Scale
    parts: list[str] = field(default_factory=list)

    @property
    def x(self) -> Scale:
        """The time axis, in seconds."""
        return Scale(0.0, self.seconds, _LEFT, WIDTH - _RIGHT, max_intervals=8)

    def add_band(self, name: str, begin: float, end: float) -> None:
        """Add a full-height band that marks a fault, from `begin` to `end` in seconds."""
        left = self.x(begin)
        width = max(self.x(end) - left, 2.0)
        self.parts.append(
            f'<g class="band"><rect x="{left:.1f}" y="{_TOP}" width="{width:.1f}" height="{_FLOOR - _TOP}"/>'
            f'<text x="{left:.1f}" y="{_TOP - 6}">{escape(name[:40])}</text></g>'
        )

    def add_area(self, upper: Points, lower: Points | None, style: str) -> None:
        """Fill the area between two series, or below one."""
        for run in _find_runs(upper):
            above = self._to_coordinates(run, upper)
            if lower:
                below = self._to_coordinates(run, lower)
            else:
                below = [(x, _FLOOR) for x, _ in (above[0], above[-1])]
            corners = above + below[::-1]
            self.parts.append(f'<path class="{style}" d="{_format_path(corners)}Z"/>')

    def add_line(self, values: Points, style: str) -> None:
        for run in _find_runs(values):
            self.parts.append(
                f'<path class="line {style}" d="{_format_path(self._to_coordinates(run, values))}"/>'
            )

    def add_columns(self, values: Sequence[float], below: Sequence[float] | None, style: str) -> None:
        edges = [self.x(index * self.seconds / self.slices) for index in range(self.slices + 1)]
        baseline = below or [0.0] * self.slices
        # All columns form one polygon: along their tops from left to right, and back along their bottoms.
        tops = [
            (x, self.y(values[index] + baseline[index]))
            for index in range(self.slices)
            for x in edges[index : index + 2]
        ]
        bottoms = [
            (x, self.y(baseline[index])) for index in range(self.slices) for x in edges[index : index + 2]
        ]
        self.parts.append(f'<path class="{style}" d="{_format_path(tops + bottoms[::-1])}Z"/>')

    def render(self, format_value: TickFormatter, format_time: TickFormatter) -> str:
        return (
            f'<svg class="chart" viewBox="0 0 {WIDTH} {HEIGHT}" role="img" aria-label="{escape(self.label)}" '
            f'data-left="{_LEFT}" data-right="{WIDTH - _RIGHT}">'
            f"{''.join(self._render_axes(format_value, format_time))}"
            f'{"".join(self.parts)}<line class="cursor" y1="{_TOP}" y2="{_FLOOR}" visibility="hidden"/></svg>'
        )

    def _to_coordinates(self, run: range, values: Points) -> list[tuple[float, float]]:
        """Place each value at the centre of its slice. An isolated value spans its whole slice."""
        width = self.seconds / self.slices
        points = [(self.x((index + 0.5) * width), self.y(values[index] or 0.0)) for index in run]
        if len(points) == 1:
            half = (self.x(width) - self.x(0)) / 2
            [(x, y)] = points
            points = [(x - half, y), (x + half, y)]
        return points

    def _render_axes(self, format_value: TickFormatter, format_time: TickFormatter) -> Iterator[str]:
        for tick in self.y.ticks():
            y = self.y(tick)
            yield f'<line class="grid" x1="{_LEFT}" x2="{WIDTH - _RIGHT}" y1="{y:.1f}" y2="{y:.1f}"/>'
            yield f'<text class="end" x="{_LEFT - 8}" y="{y + 4:.1f}">{escape(format_value(tick))}</text>'
        for tick in self.x.ticks():
            x = self.x(tick)
            anchor = "middle" if x < WIDTH - 40 else "end"
            yield f'<line class="grid" x1="{x:.1f}" x2="{x:.1f}" y1="{_FLOOR}" y2="{_FLOOR + 4}"/>'
            yield f'<text class="{anchor}" x="{x:.1f}" y="{HEIGHT - 8}">{escape(format_time(tick))}</text>'


def _find_runs(values: Points) -> Iterator[range]:
    begin = None
    for index, value in enumerate([*values, None]):
        if value is not None and begin is None:
            begin = index
        elif value is None and begin is not None:
            yield range(begin, index)
            begin = None


def _format_path(points: list[tuple[float, float]]) -> str:
    return "M" + "L".join(f"{x:.1f} {y:.1f}" for x, y in points)


def render_bars(rows: Sequence[tuple[str, float, float, str]], label: str) -> str:
    """Render a stacked bar for each row of (name, first part, second part, caption).

    The two parts are the reads and the other operations. `label` is the accessible name.
    """
    maximum = max(first + second for _, first, second, _ in rows) or 1.0
    left, right, height = 160, 130, 22
    x = Scale(0.0, maximum, 0.0, WIDTH - left - right)
    elements = []
    for index, (name, first, second, text) in enumerate(rows):
        y = index * height
        elements.append(
            f'<text class="end" x="{left - 10}" y="{y + 15}">{escape(name)}</text>'
            f'<rect class="reads" x="{left}" y="{y + 3}" width="{x(first):.1f}" height="{height - 7}"/>'
            f'<rect class="others" x="{left + x(first):.1f}" y="{y + 3}" width="{x(second):.1f}" '
            f'height="{height - 7}"/>'
            f'<text x="{left + x(first + second) + 8:.1f}" y="{y + 15}">{escape(text)}</text>'
        )
    return (
        f'<svg class="bars" viewBox="0 0 {WIDTH} {len(rows) * height}" role="img" '
        f'aria-label="{escape(label)}">{"".join(elements)}</svg>'
    )


def render_range(low: float, middle: float, high: float, ends: tuple[float, float]) -> str:
    """Render a range from `low` to `high` with a dot at `middle`, for a table cell.

    The axis is logarithmic, and spans the values `ends`.
    """
    if min(low, middle, high, *ends) <= 0 or ends[0] == ends[1]:
        return ""
    x = Scale(*ends, 4, 176, logarithmic=True)
    return (
        '<svg class="strip" viewBox="0 0 180 16" width="180" height="16" aria-hidden="true">'
        f'<line class="grid" x1="4" x2="176" y1="8" y2="8"/><line class="wide" x1="{x(low):.1f}" '
        f'x2="{x(high):.1f}" y1="8" y2="8"/><circle cx="{x(middle):.1f}" cy="8" r="4"/></svg>'
    )
