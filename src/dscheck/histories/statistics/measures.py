"""The statistics of a history. Times are in seconds, and the field names are those of the JSON output."""

from dataclasses import asdict, dataclass
from typing import Any

from dscheck.common.stored import STATISTICS


@dataclass(frozen=True, slots=True)
class Latency:
    """The latency distribution of completed operations. `least` and `most` are the minimum and maximum.

    `p50` to `p999` are percentiles; the last is the 99.9th.
    """

    count: int
    mean: float
    least: float
    p50: float
    p90: float
    p99: float
    p999: float
    most: float


@dataclass(frozen=True, slots=True)
class FunctionMeasures:
    name: str
    ok: int
    fail: int
    info: int
    """The number of calls whose outcome is unknown."""
    latency: Latency | None
    """The latency of the successful calls. None if there are none, or if there are no times."""


@dataclass(frozen=True, slots=True)
class Concurrency:
    """The number of pending operations. One that never returned is pending until the end of the history."""

    mean: float
    """The average over time, or over events if there are no times."""
    most: int
    unreturned: int
    """The number of operations that never returned."""


@dataclass(frozen=True, slots=True)
class LittlesLaw:
    """Both sides of Little's law, L = lambda W (Operations Research 9(3), 1961), measured independently.

    With 100 calls per second that take 0.02 s each, 2 are pending on average. The sides differ only because
    of operations that never returned, which count towards L but have no latency.
    """

    arrivals: float
    """lambda: invocations per second."""
    time: float
    """W: the mean latency of the operations that returned."""
    expected: float
    """lambda W."""
    measured: float
    """L: the time-averaged number of pending operations."""
    unreturned: float
    """The part of `measured - expected` that is due to operations that never returned."""

    @property
    def unexplained(self) -> float:
        """The rest of the difference, which is rounding error."""
        return self.measured - self.expected - self.unreturned


@dataclass(frozen=True, slots=True)
class KeyLoad:
    """The accesses to one key: operations, or micro-operations."""

    key: str
    reads: int
    others: int


@dataclass(frozen=True, slots=True)
class Load:
    """The distribution of accesses over keys."""

    keys: int
    """The number of distinct keys."""
    operations: int
    """The number of accesses to all of them."""
    top: tuple[KeyLoad, ...]
    """The most accessed keys."""
    top_share: float
    """Their fraction of all accesses."""
    gini: float
    """The Gini coefficient: 0 if all keys have equally many accesses, near 1 if one has almost all."""


@dataclass(frozen=True, slots=True)
class OverTime:
    """Time series over slices of equal length. Each tuple has one entry per slice."""

    width: float
    """Seconds per slice."""
    ok: tuple[int, ...]
    """The number of successful completions."""
    fail: tuple[int, ...]
    invoked: tuple[int, ...]
    open_mean: tuple[float, ...]
    """The mean number of pending operations; `open_most` is their peak."""
    open_most: tuple[int, ...]
    p50: tuple[float | None, ...]
    """The median latency of the successful operations invoked in the slice, or None if there are none."""
    p90: tuple[float | None, ...]
    p99: tuple[float | None, ...]
    most: tuple[float | None, ...]
    """The longest of those latencies."""


@dataclass(frozen=True, slots=True)
class Period:
    """The interval of a fault or another event, in seconds since the start of the history."""

    name: str
    begin: float
    end: float


@dataclass(frozen=True, slots=True, kw_only=True)
class Statistics:
    name: str
    format: str
    operations: int
    processes: int
    functions: tuple[FunctionMeasures, ...]
    micro_operations: tuple[tuple[str, int], ...] = ()
    """The count of each kind of micro-operation, such as "r"."""
    span: float | None = None
    """The time from the first invocation to the last event. None if there are no times."""
    throughput: float | None = None
    """Successful completions per second."""
    latency: Latency | None = None
    """The latency of all successful operations."""
    concurrency: Concurrency | None = None
    """None if only the session order is known."""
    little: LittlesLaw | None = None
    load: Load | None = None
    """None if no operation has a key."""
    over_time: OverTime | None = None
    bands: tuple[Period, ...] = ()
    """The faults, which the charts show as bands."""

    def to_json(self) -> dict[str, Any]:
        return {**STATISTICS.header(), **asdict(self)}


def describe_littles_law(law: LittlesLaw) -> str:
    """Compare both sides of Little's law, and explain any difference."""
    product = f"lambda {law.arrivals:,.4g}/s * W {format_seconds(law.time)} = {law.expected:.4g}"
    sides = f"{product}, measured {law.measured:.4g}"
    difference = law.measured - law.expected
    if abs(difference) <= 1e-6 * max(law.measured, 1e-9):
        return f"{sides}: they agree"
    return f"{sides}: the difference of {difference:.4g} is due to operations that never returned"


def format_seconds(seconds: float) -> str:
    """Format a duration in the largest unit, up to seconds, in which it is at least 1."""
    for unit, size in (("s", 1.0), ("ms", 1e-3), ("us", 1e-6)):
        if seconds >= size:
            value = seconds / size
            return f"{value:,.0f} {unit}" if value >= 100 else f"{value:.3g} {unit}"
    return f"{seconds * 1e9:.3g} ns"
