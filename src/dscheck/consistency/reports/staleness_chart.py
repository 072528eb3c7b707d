"""SVG chart of the measured staleness: the share of reads against their lag.

The point (100 ms, 1 %) says that 1 % of the reads were stale by at least 100 ms. A history only bounds the
lag of each read, so the chart is a band between two such curves. A lag is a number of missed writes
(`versions`), or a `time` in nanoseconds.
"""

import math
from collections.abc import Mapping, Sequence
from html import escape
from typing import Any, Final

from dscheck.consistency.definitions.bounds import format_span

_MIN_READS: Final = 10
"""With fewer reads, shares are meaningless."""
_WIDTH: Final = 640
_HEIGHT: Final = 240
_LEFT: Final = 56
_RIGHT: Final = 16
_TOP: Final = 24
_BASELINE: Final = _HEIGHT - 32
_SHARES: Final = (1.0, 0.1, 0.01, 0.001, 0.0001)
"""The horizontal grid lines."""


def draw(measures: Mapping[str, Any], measure: str) -> str:
    """Render a log-log chart of `versions` or `time`; nothing if no read can have been stale, or too few
    exist.

    `measures` are those of a bounded-staleness result, whose lags are positive.
    """
    distribution = measures.get("staleness", {}).get(measure, {})
    # Each point is a lag, and the lower and the upper bound on the share of reads with at least that lag.
    curve: Sequence[tuple[int, float, float]] = distribution.get("curve", ())
    if not curve or distribution["reads"] < _MIN_READS:
        return ""
    # The share at the bottom of the chart. A logarithmic axis has no 0, so smaller shares are drawn there
    # too.
    floor = _choose_axis_minimum([share for _, *shares in curve for share in shares if share > 0])
    lags = [lag for lag, _, _ in curve]
    first_lag = min(lags)
    last_lag = max(*lags, 10 * first_lag)  # the axis spans at least a factor of ten

    def x(lag: int) -> float:
        fraction = math.log10(lag / first_lag) / math.log10(last_lag / first_lag)
        return _LEFT + (_WIDTH - _LEFT - _RIGHT) * fraction

    def y(share: float) -> float:
        return _TOP + (_BASELINE - _TOP) * math.log10(max(share, floor)) / math.log10(floor)

    above = [(x(lag), y(upper)) for lag, _, upper in curve]
    below = [(x(lag), y(lower)) for lag, lower, _ in curve]
    if len(curve) == 1:  # a single point would be invisible
        [(lag, lower, upper)] = curve
        above.append((x(lag) + 40, y(upper)))
        below.append((x(lag) + 40, y(lower)))
    band = "M" + "L".join(f"{a:.1f} {b:.1f}" for a, b in above + below[::-1]) + "Z"
    label = f"reads that lagged by at least this {'many versions' if measure == 'versions' else 'much time'}"
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" class="staleness" viewBox="0 0 {_WIDTH} {_HEIGHT}" '
        f'role="img" aria-label="{label}" font-family="sans-serif" font-size="11" fill="currentColor">'
        f'<text x="{_LEFT}" y="14">share of {distribution["reads"]:,} {label}</text>'
        + "".join(_render_grid_line(y(share), f"{100 * share:g} %") for share in _SHARES if share >= floor)
        + "".join(_render_tick(x(lag), lag, measure) for lag in _choose_ticks(first_lag, last_lag))
        + f'<path d="{band}" fill="#3b7dd8" fill-opacity="0.35" stroke="#3b7dd8"/></svg>'
    )


def _choose_axis_minimum(shares: Sequence[float]) -> float:
    """Return the greatest power of ten at or below all shares, but at least 0.01 % and at most 10 %."""
    return min(max(10.0 ** math.floor(math.log10(min(shares))), _SHARES[-1]), _SHARES[1])


def _choose_ticks(low: int, high: int) -> list[int]:
    """Return the powers of ten in a range, with their multiples by 2 and 5 if the range is narrow."""
    tens = [10**power for power in range(19) if low <= 10**power <= high]
    if len(tens) > 2:
        return tens
    return [step * 10**power for power in range(18) for step in (1, 2, 5) if low <= step * 10**power <= high]


def _render_grid_line(y: float, label: str) -> str:
    return (
        f'<line x1="{_LEFT}" x2="{_WIDTH - _RIGHT}" y1="{y:.1f}" y2="{y:.1f}" stroke="currentColor" '
        f'stroke-opacity="0.2"/><text x="{_LEFT - 6}" y="{y + 4:.1f}" text-anchor="end">{label}</text>'
    )


def _render_tick(x: float, lag: int, measure: str) -> str:
    label = escape(format_span(lag) if measure == "time" else f"{lag:,}")
    return (
        f'<line x1="{x:.1f}" x2="{x:.1f}" y1="{_BASELINE}" y2="{_BASELINE + 4}" stroke="currentColor"/>'
        f'<text x="{x:.1f}" y="{_BASELINE + 18}" text-anchor="middle">{label}</text>'
    )
