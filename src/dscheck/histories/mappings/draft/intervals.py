"""Guess when each operation began and ended, the units of those times, and the process.

The evidence is that the calls of one client do not overlap, and that most logs are in the order of
completion.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import permutations, product
from math import log10
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.formats.columns.cells import UNITS
from dscheck.histories.formats.columns.status.meanings import split_words
from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.sample import URL, Field
from dscheck.histories.mappings.draft.series import (
    END_WORDS,
    START_WORDS,
    Numbers,
    Series,
    parse_clock,
    parse_duration,
    share_rising,
)

Groups = dict[Field, npt.NDArray[np.intp]]
"""For each field that may name the clients, a number for the client of each operation."""

_CLIENT_WORDS: Final = split_words("client thread worker session conn connection vu goroutine owner tid")
_ADDRESS_WORDS: Final = split_words("addr address ip remote peer pid user process")
_ROLE_WORDS: Final = {"invoked": START_WORDS, "returned": END_WORDS}
_MAX_CONCURRENCY: Final = 64
"""Durations in a unit that would make more operations run at once, on average, are in a smaller one."""
_MAX_OVERLAP: Final = 0.05
_MIN_BUSY: Final = 0.3
"""An unnamed number is a duration only if clients would be busy for this share of the time."""


class _Intervals(NamedTuple):
    """One reading of two fields as the start and the end of each operation, in ns."""

    series: dict[str, Series]
    """By role: two of invoked, returned and duration."""
    units: dict[str, str]
    """By the option of `mapping`."""
    starts: Numbers
    spans: Numbers
    """The durations. They are kept, since a difference of two dates has a rounding error."""
    tolerance: float
    extent: float
    """The time from the first operation to the last, by the field of the time alone."""

    @property
    def ends(self) -> Numbers:
        return self.starts + self.spans

    @property
    def length(self) -> float:
        return float(np.nanmedian(self.spans))

    @property
    def names(self) -> int:
        """The number of its fields whose names fit their roles."""
        return sum(
            one.is_named if role == "duration" else bool(one.field.words & _ROLE_WORDS[role])
            for role, one in self.series.items()
        )


def guess_times(guesses: Guesses) -> None:
    """Find the times of the operations or events, and then the process."""
    rows, free = guesses.calls, guesses.list_free()
    clocks = [clock for field in free if (clock := parse_clock(field, rows))]
    clocks = [one for one in clocks if not any(one.field.is_part_of(other.field) for other in clocks)]
    if "event" in guesses.roles:
        if clocks:
            guesses.roles["time"] = min(clocks, key=lambda one: one.step * UNITS[one.units[0]]).field
        _guess_process(guesses, {}, None)
        return
    others = [field for field in free if not any(field.overlaps(clock.field) for clock in clocks)]
    durations = [duration for field in others if (duration := parse_duration(field, rows))]
    groups = {
        field: np.unique(texts, return_inverse=True)[1]
        for field in others
        if all(texts := field.at(rows)) and 1 < len(set(texts)) < len(rows)
    }
    ranked = [(rank, one) for one in _iter_readings(clocks, durations) if (rank := _rank(one, groups))]
    best = max(ranked, key=lambda entry: entry[0])[1] if ranked else None
    if best is None:
        found = f"Only {clocks[0].field.name} seems to be a time" if clocks else "No field seems to be a time"
        questions = guesses.unanswered if clocks else guesses.questions
        questions.append(f"When did each operation begin and end? {found}.")
    else:
        guesses.roles |= {role: one.field for role, one in best.series.items()}
        guesses.units |= best.units
        questions = guesses.questions if _is_evident(best, groups, guesses) else guesses.unanswered
        questions += _iter_questions(best)
    _guess_process(guesses, groups, best)


def _iter_readings(clocks: Sequence[Series], durations: Sequence[Series]) -> Iterator[_Intervals]:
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
    """Rank a reading, or return () to reject it. Of those that fit, the widest cannot cause a false alarm."""
    overlaps = {field: _share_overlapping(reading, numbers) for field, numbers in groups.items()}
    count, length, extent = len(reading.starts), reading.length, reading.extent
    concurrency = length * count / (extent + reading.tolerance)
    if "duration" in reading.series and not reading.series["duration"].is_named:
        clients = [field for field in groups if _names_clients(field) and overlaps[field] < _MAX_OVERLAP]
        if not any(concurrency > _MIN_BUSY * (groups[field].max() + 1) for field in clients):
            return ()
    is_plausible = concurrency <= min(_MAX_CONCURRENCY, count)
    is_coarse_pair = "duration" not in reading.series and reading.tolerance > length
    if (is_coarse_pair or not is_plausible) and not reading.names:
        return ()
    overlap = min((share for field, share in overlaps.items() if _names_clients(field) == 2), default=0)
    return (
        is_plausible,
        overlap < _MAX_OVERLAP,
        reading.tolerance < length,
        reading.names,
        round(log10(max(length, 1) / max(extent, 1)) * 3),
        -min((share for field, share in overlaps.items() if _is_evidence(field, groups)), default=0),
        _is_sorted_by_end(reading),
        -reading.tolerance,
        float(np.nansum(reading.spans)) // (count * max(reading.tolerance, 1) / 10),
        -float(np.nanmin(reading.starts)),  # a collector's time stamp is later than the program's own
    )


def _is_evident(reading: _Intervals, groups: Groups, guesses: Guesses) -> bool:
    """Return whether anything shows which of its times is the start, and which the end."""
    if "duration" not in reading.series or reading.names > reading.series["duration"].is_named:
        return True
    shift = reading.spans * (1 if "returned" in reading.series else -1)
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
    # a line is written at the end, but an export may be sorted by the start
    return sample.has_lines or begins_a_line or (sample.has_levels and is_other_unsorted)


def _is_sorted_by_end(reading: _Intervals) -> bool:
    """Return whether the operations are in the order of completion, or in the reverse of it."""
    return any(share_rising(ends, reading.tolerance) == 1 for ends in (reading.ends, reading.ends[::-1]))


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


def _share_overlapping(intervals: _Intervals, clients: npt.NDArray[np.intp]) -> float:
    """Return the share of the operations that overlap the next one of their client."""
    order = np.lexsort((intervals.starts, clients))
    overlaps = intervals.ends[order[:-1]] > intervals.starts[order[1:]] + intervals.tolerance
    return float((overlaps & (np.diff(clients[order]) == 0)).sum()) / len(clients)


def _names_clients(field: Field) -> int:
    """Return 2 for the name of a client, 1 for an address, which several may share, and otherwise 0."""
    if any(map(URL.match, field.texts)):  # as in ClientRequestURI
        return 0
    if field.role == "process" or field.words & _CLIENT_WORDS:
        return 2
    return int(bool(field.words & _ADDRESS_WORDS) or all(text.count(".") == 3 for text in field.texts))


def _is_evidence(field: Field, groups: Groups) -> bool:
    """Return whether it would be no coincidence if the calls of each value of the field never overlapped."""
    return bool(_names_clients(field)) or 3 * (groups[field].max() + 1) <= len(groups[field])


def _guess_process(guesses: Guesses, groups: Groups, intervals: _Intervals | None) -> None:
    """Find the field that names the client. It matters for locks, and for the levels without real time."""
    rows = guesses.calls
    is_concurrent = (
        intervals is not None and _share_overlapping(intervals, np.zeros(len(rows), np.intp)) > 0.3
    )

    def score(field: Field) -> tuple[Any, ...]:
        count, name = len(set(texts := field.at(rows))), _names_clients(field)
        is_sequential = (
            intervals is not None
            and is_concurrent
            and field in groups
            and _is_evidence(field, groups)
            and not _share_overlapping(intervals, groups[field])
        )
        if not all(texts) or not (is_sequential or name == 2 or (name and count > 1)):
            return ()
        return 1 < count < len(rows), name, is_sequential, count if name else -count

    if "process" not in guesses.roles and guesses.assign("process", score) is None:
        guesses.questions.append("Which field is the client? Without process=, each call has its own.")
