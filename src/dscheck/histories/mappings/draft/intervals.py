"""Guess when each operation began and ended, the units of those times, and the process.

The evidence is that the calls of one client do not overlap, and that most logs are in the order of
completion.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from enum import IntEnum
from itertools import permutations, product
from math import log10
from operator import itemgetter
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.headers import ADDRESS_WORDS, CLIENT_WORDS
from dscheck.common.lexicon.times import END_WORDS, START_WORDS
from dscheck.histories.formats.columns.cells import UNITS
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import URL, Field
from dscheck.histories.mappings.draft.series import (
    Numbers,
    Series,
    are_bounds,
    is_rising,
    may_be_time,
    parse_clock,
    parse_duration,
    share_rising,
)

Clients = npt.NDArray[np.intp]
"""A number for the client of each operation."""
Groups = dict[Field, Clients]
"""The clients by each field that may name them."""

_ROLE_WORDS: Final = {"invoked": START_WORDS, "returned": END_WORDS}
_MAX_CONCURRENCY: Final = 64
"""A unit for durations is implausible if it makes more operations than this run at once, on average."""
_MAX_OVERLAP: Final = 0.05
"""Clients count as sequential if a smaller share of their calls overlap."""
_MOST_OVERLAP: Final = 0.5
"""If a greater share of a client's calls overlap, the times are probably misread."""
_MANY_CALLS: Final = 8
"""Fewer calls of several clients may well follow each other."""
_MIN_BUSY: Final = 0.3
"""An unnamed number is a duration only if clients would be busy for this share of the time."""


class _Name(IntEnum):
    """How strongly a field's name or form suggests that it identifies the client."""

    OTHER = 0
    ADDRESS = 1
    """Several clients may share one."""
    CLIENT = 2


class _Intervals(NamedTuple):
    """One reading of two fields as the start and the end of each operation, in ns."""

    series: dict[str, Series]
    """By role: two of invoked, returned and duration."""
    units: dict[str, str]
    """The values for the options `time_unit` and `duration_unit` of `@mapping`."""
    starts: Numbers
    spans: Numbers
    """The durations. They are kept, since a difference of two dates has a rounding error."""
    tolerance: float
    """The resolution of the times. A smaller overlap may be due to rounding."""
    extent: float
    """The time from the first operation to the last, by the field of the time alone."""

    @property
    def ends(self) -> Numbers:
        return self.starts + self.spans

    @property
    def median_duration(self) -> float:
        return float(np.nanmedian(self.spans))

    @property
    def concurrency(self) -> float:
        """The number of operations that run at once, on average."""
        return self.median_duration * len(self.starts) / (self.extent + self.tolerance)

    @property
    def fitting_names(self) -> int:
        """The number of its fields whose names fit their roles."""
        return sum(
            one.is_named if role == "duration" else bool(one.field.words & _ROLE_WORDS[role])
            for role, one in self.series.items()
        )


def guess_times(guesses: Guesses) -> None:
    """Find the times of the operations or events, and then the process."""
    rows, free = guesses.calls, guesses.list_free()
    guesses.intervals = list(zip(rows, guesses.returns, strict=True))
    clocks = [clock for field in free if (clock := parse_clock(field, rows))]
    clocks = [one for one in clocks if not any(one.field.is_part_of(other.field) for other in clocks)]
    if "event" in guesses.roles:
        if clocks:
            guesses.roles["time"] = min(clocks, key=lambda one: one.step * UNITS[one.units[0]]).field
        _guess_process(guesses, {}, None)
        _check_event_times(guesses)
        return
    others = [field for field in free if not any(field.overlaps(clock.field) for clock in clocks)]
    durations = [duration for field in others if (duration := parse_duration(field, rows))]
    # two durations may grow together too, but unlike times they do not rise in the course of the log
    times = clocks or [one for one in durations if is_rising(one.numbers)]
    bounds = [one for one in durations if any(are_bounds(one, time) for time in times if time is not one)]
    clocks, durations = [*clocks, *bounds], [one for one in durations if one not in bounds]
    others = [field for field in others if all(field is not one.field for one in bounds)]
    groups = {
        field: np.unique(texts, return_inverse=True)[1]
        for field in others
        if all(texts := field.at(rows)) and 1 < len(set(texts)) < len(rows)
    }
    ranked = [(rank, one) for one in _iter_readings(clocks, durations) if (rank := _rank(one, groups))]
    best = max(ranked, key=itemgetter(0))[1] if ranked else None
    if best is None:
        found = f"Only {clocks[0].field.name} seems to be a time" if clocks else "No field seems to be a time"
        guesses.add_question(f"When did each operation begin and end? {found}.", is_evident=not clocks)
    else:
        guesses.roles |= {role: one.field for role, one in best.series.items()}
        guesses.units |= best.units
        guesses.intervals = list(zip(best.starts.tolist(), best.ends.tolist(), strict=True))
        is_evident = _is_evident(best, groups, guesses)
        for question in _iter_questions(best):
            guesses.add_question(question, is_evident=is_evident)
    _guess_process(guesses, groups, best)
    if best is not None:
        clients = groups.get(guesses.roles["process"]) if "process" in guesses.roles else None
        _check_duration(guesses, best, clients)
        _check_overlaps(guesses, best, clients)


def _check_event_times(guesses: Guesses) -> None:
    """Ask if the two records of each call may have been written together, so that calls only seem instant."""
    pairs = [(call, end) for _, call, end in guesses.iter_operations() if call != end]
    time, process = guesses.roles.get("time"), guesses.roles.get("process")
    if time:
        are_instant = all(time.texts[call] == time.texts[end] for call, end in pairs)
    else:
        are_instant = all(end == call + 1 for call, end in pairs)
    is_alone = process is not None and len(set(process.at(guesses.calls))) == 1
    if are_instant and len(pairs) >= _MANY_CALLS and not is_alone:
        guesses.unanswered.append(
            "Is one record written at the invocation, and the other at the return? No two calls overlap."
        )


def _check_overlaps(guesses: Guesses, reading: _Intervals, clients: Clients | None) -> None:
    has_steps = "transaction" in guesses.roles  # which may all have the times of their transaction
    if clients is not None and not has_steps and _share_overlapping(reading, clients) > _MOST_OVERLAP:
        guesses.unanswered.append(
            "Are the times and their units right? Most calls overlap the next one of their client."
        )


def _check_duration(guesses: Guesses, reading: _Intervals, clients: Clients | None) -> None:
    """Ask about a number that may be a time, or whose name lacks what the data do not show either."""
    if (duration := reading.series.get("duration")) is None:
        return
    [(role, clock)] = [(role, one) for role, one in reading.series.items() if role != "duration"]
    name, unit = duration.field.name, reading.units.get("duration_unit")
    if duration.is_numeric and may_be_time(duration, clock):
        other = "returned" if role == "invoked" else "invoked"
        guesses.unanswered.append(
            f"Is {name} a duration, or a time like {clock.field.name}? If it is a time, give it as {other}=."
        )
    elif _is_confirmed(reading, clients):
        return
    elif duration.has_only_unit:  # as has a timeout, or a wait in a queue
        guesses.unanswered.append(f"Is {name} the duration of the whole operation?")
    elif len(duration.units) > 1 and (unit != "ns" or _is_plausible(reading, scale=UNITS["us"])):
        guesses.unanswered.append(f"Is {name} in {unit}? If not, change duration_unit.")
    elif len(clock.units) > 1:
        guesses.unanswered.append(
            f"Is {clock.field.name} in {reading.units['time_unit']}? If not, change time_unit."
        )


def _is_confirmed(reading: _Intervals, clients: Clients | None) -> bool:
    """Return whether the durations explain the order of the log, or fill the gap between a client's calls."""
    times, others = reading.starts, reading.ends
    if "returned" in reading.series:
        times, others = others, times
    if _is_sorted(others, reading.tolerance) and not _is_sorted(times, reading.tolerance):
        return True
    if clients is None or _share_overlapping(reading, clients) >= _MAX_OVERLAP:
        return False
    order = np.lexsort((reading.starts, clients))
    is_next = np.diff(clients[order]) == 0
    gaps = (reading.starts[order[1:]] - reading.ends[order[:-1]])[is_next]
    # On a fixed schedule, any durations that are short enough fit. The gaps then vary, and the pace does not.
    is_explained = len(gaps) > 1 and _spread(gaps) < 2 * _spread(np.diff(times[order])[is_next])
    return is_explained and bool((gaps < reading.median_duration).any())


def _spread(numbers: Numbers) -> float:
    """Return the mean distance from the median."""
    return float(np.nanmean(np.abs(numbers - np.nanmedian(numbers))))


def _is_plausible(reading: _Intervals, scale: float = 1) -> bool:
    """Return whether not too many operations run at once, if the durations are multiplied by `scale`."""
    return scale * reading.concurrency <= min(_MAX_CONCURRENCY, len(reading.starts))


def _iter_readings(clocks: Sequence[Series], durations: Sequence[Series]) -> Iterator[_Intervals]:
    """Yield each pair of times that may be an interval, and each time with each duration in every unit."""
    for start, end in permutations(clocks, 2):
        unit = start.units[0]
        starts, ends = start.numbers * UNITS[unit], end.numbers * UNITS[end.units[0]]
        if not np.isnan(starts).any() and not (ends < starts).any() and np.nanmax(ends - starts) > 0:
            tolerance = max(start.step * UNITS[unit], end.step * UNITS[end.units[0]])
            is_known = start.is_numeric and end.is_numeric and start.units == end.units == (unit,)
            units = {"time_unit": unit} if is_known else {}
            series = {"invoked": start, "returned": end}
            yield _Intervals(series, units, starts, ends - starts, tolerance, float(np.ptp(starts)))
    for role, clock, duration in product(("returned", "invoked"), clocks, durations):
        for time_unit, unit in product(clock.units, duration.units):
            times, spans = clock.numbers * UNITS[time_unit], duration.numbers * UNITS[unit]
            starts = times - spans if role == "returned" else times
            options = (("time_unit", time_unit, clock), ("duration_unit", unit, duration))
            units = {option: value for option, value, series in options if series.is_numeric}
            tolerance = clock.step * UNITS[time_unit] + duration.step * UNITS[unit]
            extent = float(np.nanmax(times) - np.nanmin(times))
            if not np.isnan(starts).all():
                yield _Intervals({role: clock, "duration": duration}, units, starts, spans, tolerance, extent)


def _rank(reading: _Intervals, groups: Groups) -> tuple[Any, ...]:
    """Return the criteria by which a reading is preferred, the most important first, or () to reject it.

    Intervals that are too narrow cause false alarms, so of the readings that fit the wider ones rank higher.
    """
    overlaps = {field: _share_overlapping(reading, numbers) for field, numbers in groups.items()}
    count, length, extent = len(reading.starts), reading.median_duration, reading.extent
    if "duration" in reading.series and not reading.series["duration"].is_named:
        clients = [field for field in groups if _classify_name(field) and overlaps[field] < _MAX_OVERLAP]
        if not any(reading.concurrency > _MIN_BUSY * (groups[field].max() + 1) for field in clients):
            return ()
    is_plausible = _is_plausible(reading)
    is_coarse_pair = "duration" not in reading.series and reading.tolerance > length
    if (is_coarse_pair or not is_plausible) and not reading.fitting_names:
        return ()
    overlap = min(
        (share for field, share in overlaps.items() if _classify_name(field) is _Name.CLIENT), default=0
    )
    least_overlap = min(
        (share for field, share in overlaps.items() if _is_evidence(field, groups)), default=0
    )
    # Both widths are rounded, so that the later criteria decide between nearly equal readings.
    rough_width = round(log10(max(length, 1) / max(extent, 1)) * 3)
    fine_width = float(np.nansum(reading.spans)) // (count * max(reading.tolerance, 1) / 10)
    return (
        is_plausible,
        overlap < _MAX_OVERLAP,
        reading.tolerance < length,
        reading.fitting_names,
        rough_width,
        -least_overlap,
        _is_sorted_by_end(reading),
        -reading.tolerance,
        fine_width,
        -float(np.nanmin(reading.starts)),  # a collector's time stamp is later than the program's own
    )


def _is_evident(reading: _Intervals, groups: Groups, guesses: Guesses) -> bool:
    """Return whether anything shows which of its times is the start, and which the end."""
    if "duration" not in reading.series:
        return True
    role = "returned" if "returned" in reading.series else "invoked"
    if reading.series[role].field.words & _ROLE_WORDS[role]:
        return True
    # compare with the opposite reading, in which the time is the other end of the interval
    shift = reading.spans if role == "returned" else -reading.spans
    other = reading._replace(starts=reading.starts + shift)
    for field in filter(lambda field: _is_evidence(field, groups), groups):
        own = _share_overlapping(reading, groups[field])
        if own < _MAX_OVERLAP and own < _share_overlapping(other, groups[field]):
            return True
    if not _is_sorted_by_end(reading):
        return False
    is_other_unsorted = not _is_sorted_by_end(other)
    if "invoked" in reading.series:  # the times are out of order, and adding the durations sorts them
        return is_other_unsorted
    time, sample = reading.series["returned"].field, guesses.sample
    begins_a_line = len(time.path) > 1 and time.path[-1] == 0
    # a logger stamps a line when it is written, but an export may be sorted by the start
    return sample.is_from_logger or begins_a_line or (sample.has_levels and is_other_unsorted)


def _is_sorted_by_end(reading: _Intervals) -> bool:
    """Return whether the operations are in the order of completion, or in the reverse of it."""
    return _is_sorted(reading.ends, reading.tolerance)


def _is_sorted(times: Numbers, tolerance: float) -> bool:
    return any(share_rising(ordered, tolerance) == 1 for ordered in (times, times[::-1]))


def _iter_questions(reading: _Intervals) -> Iterator[str]:
    for role, series in reading.series.items():
        name = series.field.name
        if role == "duration" and not series.is_named:
            yield f"Is {name} the duration of an operation?"
        elif role != "duration" and not series.field.words & _ROLE_WORDS[role]:
            moment, other = ("end", "invoked") if role == "returned" else ("start", "returned")
            yield f"Is {name} the {moment} of an operation? If not, it is {other}=."
        option = "duration_unit" if role == "duration" else "time_unit"
        if len(series.units) > 1 and option in reading.units:
            yield f"Is {name} in {reading.units[option]}? If not, change {option}."


def _share_overlapping(intervals: _Intervals, clients: Clients) -> float:
    """Return the share of the operations that overlap the next one of their client."""
    order = np.lexsort((intervals.starts, clients))
    earlier, later = order[:-1], order[1:]
    overlaps = intervals.ends[earlier] > intervals.starts[later] + intervals.tolerance
    return float((overlaps & (clients[earlier] == clients[later])).sum()) / len(clients)


def _classify_name(field: Field) -> _Name:
    if any(map(URL.match, field.texts)):  # as in ClientRequestURI
        return _Name.OTHER
    if field.role == "process" or field.words & CLIENT_WORDS:
        return _Name.CLIENT
    is_ipv4 = all(text.count(".") == 3 for text in field.texts)
    return _Name.ADDRESS if is_ipv4 or field.words & ADDRESS_WORDS else _Name.OTHER


def _is_evidence(field: Field, groups: Groups) -> bool:
    """Return whether it would be no coincidence if the calls of each value of the field never overlapped."""
    calls_per_value = len(groups[field]) / (int(groups[field].max()) + 1)
    return _classify_name(field) is not _Name.OTHER or calls_per_value >= 3


def _guess_process(guesses: Guesses, groups: Groups, intervals: _Intervals | None) -> None:
    """Find the field that names the client. It matters for locks, and for the levels without real time."""
    rows = guesses.calls
    # If hardly any calls overlap, every field looks like a sequential client. So that counts as evidence only
    # in a log with many overlaps.
    is_concurrent = (
        intervals is not None and _share_overlapping(intervals, np.zeros(len(rows), np.intp)) > 0.3
    )

    def score(field: Field) -> tuple[Any, ...]:
        texts = field.at(rows)
        count, name = len(set(texts)), _classify_name(field)
        is_sequential = (
            intervals is not None
            and is_concurrent
            and field in groups
            and _is_evidence(field, groups)
            and not _share_overlapping(intervals, groups[field])
        )
        if not all(texts) or not (
            is_sequential or name is _Name.CLIENT or (name is _Name.ADDRESS and count > 1)
        ):
            return ()
        return 1 < count < len(rows), name, is_sequential, count if name else -count

    if "process" not in guesses.roles and guesses.assign("process", score) is None:
        guesses.questions.append("Which field is the client? Without process=, each call has its own.")
