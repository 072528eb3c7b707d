"""Guess the times of the operations, their units, and the process."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from itertools import permutations, product
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.cells import UNITS
from dscheck.histories.formats.columns.tables import read_exact_table
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import Field

Numbers = npt.NDArray[np.float64]
"""One number for each operation; NaN where it is missing."""

_START_WORDS: Final = {
    "start",
    "started",
    "begin",
    "began",
    "invoke",
    "invoked",
    "call",
    "sent",
    "request",
    "req",
}
_END_WORDS: Final = {"end", "ended", "finish", "finished", "return", "returned", "done", "stop", "completed"}
_DURATION_WORDS: Final = {"duration", "dur", "latency", "elapsed", "took", "rt", "rtt", "time", "lat"}
_PROCESS_WORDS: Final = {"client", "thread", "worker", "session", "conn", "connection", "vu", "goroutine"}
_ADDRESS_WORDS: Final = {"addr", "address", "ip", "remote", "peer", "pid", "user", "process"}
_UNIT_WORDS: Final = {
    "s": {"s", "sec", "secs", "seconds"},
    "ms": {"ms", "msec", "millis", "milliseconds"},
    "us": {"us", "usec", "micro", "micros", "microseconds"},
    "ns": {"ns", "nano", "nanos", "nanoseconds"},
}
_UNIX_UNITS: Final = {10: "s", 13: "ms", 16: "us", 19: "ns"}
"""By the number of digits of a Unix time."""
_MAX_CONCURRENCY: Final = 64
"""Durations in a unit that would make more operations run at once, on average, are in a smaller one."""


class _Series(NamedTuple):
    """The times or durations in a field."""

    field: Field
    numbers: Numbers
    units: tuple[str, ...]
    """The units that the numbers may have. Those of dates, and of texts such as 5ms, are in ns."""
    is_numeric: bool


class _Intervals(NamedTuple):
    """One reading of a time and a duration, with the start and the end of each operation in ns."""

    role: str
    time_unit: str
    duration_unit: str
    starts: Numbers
    ends: Numbers


def guess_times(guesses: Guesses) -> None:
    """Find two of the invocation time, the completion time and the duration; or the time of each event."""
    clocks = [clock for field in guesses.list_free() if (clock := _parse_clock(field, guesses.calls))]
    clocks = [one for one in clocks if not any(_is_part(one.field, other.field) for other in clocks)]
    if "event" in guesses.roles:
        if clocks:
            guesses.roles["time"] = max(clocks, key=_rank_clock).field
        return
    pairs = [pair for pair in permutations(clocks, 2) if _may_be_interval(*pair)]
    named = [pair for pair in pairs if pair[0].field.words & _START_WORDS or pair[1].field.words & _END_WORDS]
    duration = _find_duration(guesses, clocks)
    if clocks and duration and not (named and _rank_pair(max(named, key=_rank_pair))[0] == 2):
        _choose_intervals(guesses, max(clocks, key=_rank_clock), duration)
    elif pairs:
        start, end = max(pairs, key=_rank_pair)
        guesses.roles |= {"invoked": start.field, "returned": end.field}
        if len(start.units) == 1 and start.is_numeric and end.is_numeric:
            guesses.units["time_unit"] = start.units[0]
        if not named:
            guesses.questions.append(f"Are {start.field.name} and {end.field.name} the start and the end?")
    else:
        found = f"Only {clocks[0].field.name} seems to be a time" if clocks else "No field seems to be a time"
        guesses.questions.append(f"When did each operation begin and end? {found}.")


def _is_part(field: Field, whole: Field) -> bool:
    return field is not whole and field.path[: len(whole.path)] == whole.path


def _parse_numbers(texts: Sequence[str]) -> Numbers | None:
    with suppress(ValueError):
        numbers = np.array([float(text or "nan") for text in texts])
        return numbers if not np.isinf(numbers).any() else None
    return None


def _parse_with_units(texts: Sequence[str], role: str) -> Numbers | None:
    """Parse dates (`invoked`) or texts such as 1.5ms (`duration`) as a table would, into ns."""
    filled = [text for text in texts if text]
    if not all(any(map(str.isdigit, text)) for text in filled) or _parse_numbers(filled[:1]) is not None:
        return None
    other = {"returned": filled} if role == "invoked" else {"invoked": [0] * len(filled)}
    columns: dict[str, Sequence[Any]] = {"function": ["op"] * len(filled), role: filled, **other}
    try:
        history = read_exact_table("", "", columns, range(len(filled)), {"invoked": "ns"})
    except HistoryError:
        return None
    parsed = history.invoke_time if role == "invoked" else history.return_time
    numbers = np.full(len(texts), np.nan)
    if parsed is not None:
        numbers[np.flatnonzero(list(map(bool, texts)))[history.line]] = parsed
    return numbers


def _list_named_units(field: Field) -> tuple[str, ...]:
    return tuple(unit for unit, words in _UNIT_WORDS.items() if words & field.words)[:1]


def _parse_clock(field: Field, rows: Sequence[int]) -> _Series | None:
    """Return the times in a field, if they are dates, Unix times, or numbers under the name of a time."""
    if field.share_filled(rows) < 0.5:
        return None
    texts = field.at(rows)
    if (numbers := _parse_numbers(texts)) is None:
        dates = _parse_with_units(texts, "invoked") if all(":" in text for text in texts if text) else None
        return None if dates is None else _Series(field, dates, ("ns",), False)
    low, high = np.nanmin(numbers), np.nanmax(numbers)
    unit = _UNIX_UNITS.get(len(f"{low:.0f}"))
    if unit and f"{low:.0f}"[0] == "1" and high < 1.1 * low and (high > low or field.role):
        return _Series(field, numbers, (unit,), True)
    is_named = field.role in ("time", "invoked", "returned") or field.words & (_START_WORDS | _END_WORDS)
    is_rising = _share_rising(numbers) > 0.7 and field.words & {"t", "at", "time", "ts"}
    if (is_named and not field.words & {"id", "bytes", "size", "length"}) or is_rising:
        has_own_order = field.role in ("invoked", "returned") or _share_rising(numbers) > 0.7
        return _Series(field, numbers, _list_named_units(field) or (*UNITS,), True) if has_own_order else None
    return None


def _share_rising(numbers: Numbers, tolerance: float = 0) -> float:
    """Return the share of the numbers that are not below the one before them."""
    steps = np.diff(numbers[~np.isnan(numbers)])
    return float((steps >= -tolerance).mean()) if len(steps) else 1


def _rank_clock(clock: _Series) -> tuple[Any, ...]:
    """Prefer the finest clock, and then one that is named as the start or the end."""
    distinct = len(np.unique(clock.numbers)) / len(clock.numbers)
    is_named = bool(clock.field.words & (_START_WORDS | _END_WORDS))
    has_wrapper = len(clock.field.path)  # a collector's time stamp wraps the program's own
    return round(distinct, 1), is_named, has_wrapper, clock.field.role is not None


def _to_ns(series: _Series, unit: str | None = None) -> Numbers:
    return series.numbers * UNITS[unit or series.units[0]]


def _may_be_interval(start: _Series, end: _Series) -> bool:
    spans = _to_ns(end) - _to_ns(start)
    return (not np.isnan(start.numbers).any() and not (spans < 0).any() and len(np.unique(spans)) > 1) or (
        bool(start.field.words & _START_WORDS and end.field.words & _END_WORDS)
    )


def _rank_pair(pair: tuple[_Series, _Series]) -> tuple[int, float]:
    """Prefer fitting names, and then the widest intervals, which cannot cause a false alarm."""
    start, end = pair
    names = bool(start.field.words & _START_WORDS) + bool(end.field.words & _END_WORDS)
    return names, float(np.nansum(_to_ns(end) - _to_ns(start)))


def _find_duration(guesses: Guesses, clocks: Sequence[_Series]) -> _Series | None:
    """Return the field that is named or written most like a duration. The longest of several is the whole."""
    candidates = []
    for field in guesses.list_free():
        if field.share_filled(guesses.calls) < 0.5 or any(field.overlaps(clock.field) for clock in clocks):
            continue
        texts, units = field.at(guesses.calls), _list_named_units(field)
        is_named = field.role == "duration" or bool(field.words & _DURATION_WORDS or units)
        if (numbers := _parse_numbers(texts)) is not None and not (numbers < 0).any():
            is_fraction = not field.words and any(text.count(".") == 1 for text in texts)
            if (is_named or is_fraction) and field.role in (None, "duration", "time"):
                series = _Series(field, numbers, units or (*UNITS,), True)
                candidates.append(((field.role == "duration", is_named, np.nansum(numbers)), series))
        elif (numbers := _parse_with_units(texts, "duration")) is not None and field.role != "ttl":
            candidates.append(((True, is_named, np.nansum(numbers)), _Series(field, numbers, ("ns",), False)))
    return max(candidates, key=lambda entry: entry[0])[1] if candidates else None


def _choose_intervals(guesses: Guesses, clock: _Series, duration: _Series) -> None:
    """Choose the units, and whether the time is the start or the end.

    The calls of one client do not overlap, and most logs are in the order of completion.
    """
    readings = []
    for role, time_unit, unit in product(("returned", "invoked"), clock.units, duration.units):
        times, spans = _to_ns(clock, time_unit), _to_ns(duration, unit)
        starts = times - spans if role == "returned" else times
        readings.append(_Intervals(role, time_unit, unit, starts, starts + spans))
    clients = [field.at(guesses.calls) for field in guesses.list_free() if _is_client(field, guesses.calls)]

    def rank(reading: _Intervals) -> tuple[Any, ...]:
        tolerance = _measure_step(clock, reading.time_unit) + _measure_step(duration, reading.duration_unit)
        overlap = min((_share_overlapping(reading, one, tolerance) for one in clients), default=0)
        length = np.nanmedian(reading.ends - reading.starts) * len(reading.starts)
        extent = np.ptp(_to_ns(clock, reading.time_unit)[~np.isnan(clock.numbers)]) + tolerance
        is_named = clock.field.words & (_START_WORDS if reading.role == "invoked" else _END_WORDS)
        ratio = UNITS[reading.duration_unit] / UNITS[reading.time_unit]
        is_plausible = length <= extent * min(_MAX_CONCURRENCY, len(reading.starts))
        is_sorted = _share_rising(reading.ends, tolerance) == 1
        return is_plausible, overlap < 0.05, ratio, bool(is_named), -overlap, is_sorted

    best = max(readings, key=rank)
    guesses.roles |= {best.role: clock.field, "duration": duration.field}
    if not clock.field.words & (_START_WORDS | _END_WORDS):
        moment, other = ("end", "invoked") if best.role == "returned" else ("start", "returned")
        guesses.questions.append(
            f"Is {clock.field.name} the {moment} of an operation? If not, it is {other}=."
        )
    for option, series, unit in (
        ("time_unit", clock, best.time_unit),
        ("duration_unit", duration, best.duration_unit),
    ):
        if series.is_numeric:
            guesses.units[option] = unit
        if len(series.units) > 1:
            guesses.questions.append(f"Is {series.field.name} in {unit}? If not, change {option}.")


def _measure_step(series: _Series, unit: str) -> float:
    """Return the resolution of the numbers in ns, as far as floats show it."""
    numbers = _to_ns(series, unit)
    numbers = numbers[~np.isnan(numbers)]
    noise = float(np.abs(numbers).max()) * 2**-50
    steps = (10.0**exponent for exponent in range(9, -1, -1))
    fits = (step for step in steps if (np.abs(numbers - np.round(numbers / step) * step) <= noise).all())
    return max(next(fits, 1), noise)


def _is_client(field: Field, rows: Sequence[int]) -> bool:
    is_named = field.role == "process" or bool(field.words & _PROCESS_WORDS)
    return is_named and field.share_filled(rows) == 1 and 1 < len(set(field.at(rows))) < len(rows)


def _share_overlapping(intervals: _Intervals, groups: Sequence[str], tolerance: float) -> float:
    """Return the share of the operations that overlap the next one of their group."""
    numbers = np.unique(groups, return_inverse=True)[1]
    order = np.lexsort((intervals.starts, numbers))
    overlaps = intervals.ends[order[:-1]] > intervals.starts[order[1:]] + tolerance
    return float((overlaps & (np.diff(numbers[order]) == 0)).sum()) / len(groups)


def guess_process(guesses: Guesses) -> None:
    """Find the field that names the client. It matters for locks, and for the levels without real time."""
    rows = guesses.calls

    def score(field: Field) -> tuple[Any, ...]:
        texts = field.at(rows)
        is_named = field.role == "process" or bool(field.words & _PROCESS_WORDS)
        is_address = bool(field.words & _ADDRESS_WORDS) or all(text.count(".") == 3 for text in texts)
        if not all(texts) or not (is_named or is_address) or (len(set(texts)) == 1 and not is_named):
            return ()
        return 1 < len(set(texts)) < len(rows), is_named, len(set(texts))

    if "process" not in guesses.roles and guesses.assign("process", score) is None:
        guesses.questions.append("Which field is the client? Without process=, each call has its own.")
