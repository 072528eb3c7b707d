"""Measure how stale the reads of a history were: the share of stale reads, and quantiles of their lag.

A history does not record when an operation took effect, so the lag of each read is known only within bounds.
Here the read was between 1 and 3 ms stale:

    time (ms)  process  operation
    1-2        ann      write(1)
    3-4        bob      read() -> nil

Each share and quantile therefore has two intervals:

* `between`: the range that the history allows for these reads.
* `confidence`: the 95 % interval for all reads made under the same conditions. Shares use Wilson's interval
  (1927), and quantiles use order statistics (David and Nagaraja 2003, section 7.1). Both are widened for the
  autocorrelation of consecutive reads (batch means, Law 2015, section 9.5.3).

By `versions`, a read's lag is the number of newer writes that it missed. By `time`, it is how long before the
read its value was overwritten. A read is stale if its lag is above 0.
"""

import math
from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from dscheck import _engine
from dscheck.common.formatting import plural
from dscheck.consistency.definitions.bounds import format_span
from dscheck.histories.history import NEVER

if TYPE_CHECKING:
    from dscheck.consistency.sessions.accesses import IntArray, SessionAccesses

QUANTILES: Final = (0.5, 0.9, 0.99, 0.999)
_Z: Final = 1.959964
"""The normal quantile for 95 % confidence."""
_BATCHES: Final = 30
"""The number of batches of consecutive reads from which their autocorrelation is estimated."""
_CURVE_POINTS: Final = 48


def measure_staleness(engine_accesses: _engine.Accesses, accesses: SessionAccesses) -> dict[str, Any]:
    """Return the distribution by `versions`, and by `time` in nanoseconds if there are timestamps.

    The result is empty without reads or a real-time order. A distribution has these entries, or only `reads`
    if that is 0:

    * `reads`: the number of completed reads.
    * `effective_reads`: the number of independent reads that would be as informative.
    * `stale`: the share of stale reads, as the intervals `between` and `confidence`.
    * `quantiles`: the same two intervals for each quantile of the lag.
    * `most`: the bounds on the greatest lag.
    * `curve`: points (lag, lower bound, upper bound) for the share of reads with at least that lag.
    """
    if not accesses.history.ordered_in_time or not dict(engine_accesses.counts())["reads"]:
        return {}
    has_clock = accesses.history.invoke_time is not None and accesses.history.return_time is not None
    measures = ("versions", "time") if has_clock else ("versions",)
    return {measure: _compute_distribution(engine_accesses, accesses, measure) for measure in measures}


def _compute_distribution(
    engine_accesses: _engine.Accesses, accesses: SessionAccesses, measure: str
) -> dict[str, Any]:
    access, lower, upper = (np.frombuffer(part, np.int64) for part in engine_accesses.lags(measure))
    is_completed = accesses.columns["end"][access] != NEVER
    access, lower, upper = access[is_completed], lower[is_completed], upper[is_completed]
    order = np.argsort(accesses.columns["begin"][access], kind="stable")
    reads = len(access)
    if not reads:
        return {"reads": 0}
    design_effect = _estimate_design_effect((lower > 0)[order])
    sorted_lower, sorted_upper = np.sort(lower), np.sort(upper)
    certainly_stale, possibly_stale = float((lower > 0).mean()), float((upper > 0).mean())
    effective_reads = reads / design_effect
    return {
        "reads": reads,
        "effective_reads": round(effective_reads),
        "stale": {
            "between": (certainly_stale, possibly_stale),
            "confidence": (
                _compute_wilson_interval(certainly_stale, effective_reads)[0],
                _compute_wilson_interval(possibly_stale, effective_reads)[1],
            ),
        },
        "quantiles": {
            f"{share:g}": _estimate_quantile(sorted_lower, sorted_upper, share, design_effect)
            for share in QUANTILES
        },
        "most": (int(sorted_lower[-1]), int(sorted_upper[-1])),
        "curve": _compute_curve(sorted_lower, sorted_upper),
    }


def _estimate_design_effect(stale: np.ndarray) -> float:
    """Return the factor by which autocorrelation reduces the effective sample size.

    `stale` says for each read, in order of time, whether it was stale. The factor is the variance of the
    share of stale reads between batches, divided by the variance that independent reads would give.

    The factor is at least 1, so that it never narrows an interval. It is at most the size of a batch, which
    is the case in which all reads of a batch agree, and so count as one.
    """
    size, share = len(stale) // _BATCHES, float(stale.mean())
    if size < 2 or share in (0.0, 1.0):
        return 1.0
    means = stale[: size * _BATCHES].reshape(_BATCHES, size).mean(axis=1)
    return min(max(1.0, float(means.var(ddof=1)) * size / (share * (1 - share))), float(size))


def _compute_wilson_interval(share: float, count: float) -> tuple[float, float]:
    square = _Z * _Z / count
    middle = (share + square / 2) / (1 + square)
    half = _Z * math.sqrt(share * (1 - share) / count + square / (4 * count)) / (1 + square)
    return max(middle - half, 0.0), min(middle + half, 1.0)


def _estimate_quantile(
    lower: IntArray, upper: IntArray, share: float, design_effect: float
) -> dict[str, Any]:
    """Return the bounds on a quantile, given the sorted lower and upper bounds on the reads' lags.

    The upper confidence limit is None if too few reads lie beyond the quantile.

    The number of reads below the true quantile is binomial, with the mean `count * share`. So the confidence
    limits are the lags at the ranks that lie `margin` below and above that mean. For the median of 100
    independent reads, the margin is 9.8, which gives the indices 39 and 60.
    """
    count = len(lower)
    index = max(math.ceil(share * count) - 1, 0)
    margin = _Z * math.sqrt(count * share * (1 - share) * design_effect)
    low, high = max(math.floor(share * count - margin) - 1, 0), math.ceil(share * count + margin)
    return {
        "between": (int(lower[index]), int(upper[index])),
        "confidence": (int(lower[low]), int(upper[high]) if high < count else None),
    }


def _compute_curve(lower: IntArray, upper: IntArray) -> list[tuple[int, float, float]]:
    """Return bounds on the share of reads with at least each lag, in increasing order of lag.

    `lower` and `upper` are the sorted bounds on the reads' lags. The points are spaced for a logarithmic
    axis.
    """
    greatest_lag, count = int(upper[-1]), len(upper)
    if greatest_lag <= 0:
        return []
    least_positive_lag = max(int(upper[np.searchsorted(upper, 1)]), 1)
    curve_lags = np.unique(
        np.geomspace(least_positive_lag, greatest_lag, _CURVE_POINTS).round().astype(np.int64)
    )
    shares = [1 - np.searchsorted(lags, curve_lags) / count for lags in (lower, upper)]
    return [
        (int(lag), float(least), float(most)) for lag, least, most in zip(curve_lags, *shares, strict=True)
    ]


def format_measures(measures: Mapping[str, Any]) -> Iterator[str]:
    """Format the measures of bounded staleness. Those of a history of sets have no entry `staleness`."""
    if "staleness" not in measures and measures.get("enough_t") is not None:
        yield f"stale by time: at most {format_span(measures['enough_t'])}"
    for measure, distribution in measures.get("staleness", {}).items():
        if not distribution["reads"]:
            continue
        stale = distribution["stale"]
        share = _format_range(stale["between"], format_percent)
        confidence = _format_range(stale["confidence"], format_percent)
        reads = plural(distribution["reads"], "read")
        yield f"stale by {measure}: {share} of {reads} (95 % confidence: {confidence})"
        format_lag = format_span if measure == "time" else str
        maximum = _format_range(distribution["most"], format_lag)
        parts = []
        for name, quantile in distribution["quantiles"].items():
            lag = _format_range(quantile["between"], format_lag)
            if lag != maximum:
                parts.append(f"p{100 * float(name):g} {lag}")
        parts.append(f"maximum {maximum}")
        yield f"  lag: {', '.join(parts)}"


def format_percent(share: float) -> str:
    """Format a share with three significant digits and no exponent.

    >>> format_percent(0.25), format_percent(2.52e-7)
    ('25 %', '0.0000252 %')
    """
    text = f"{100 * share:.3g}"
    if "e" in text:
        text = f"{100 * share:.{2 - math.floor(math.log10(100 * share))}f}".rstrip("0")
    return f"{text} %"


def _format_range(bounds: tuple[Any, Any], format_bound: Callable[[Any], str]) -> str:
    low, high = bounds
    return (
        format_bound(low)
        if format_bound(low) == format_bound(high)
        else f"{format_bound(low)} to {format_bound(high)}"
    )
