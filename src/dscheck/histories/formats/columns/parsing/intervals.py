"""Compute the interval of each row of a table: from its two times, or from one time and a duration.

    client  op   key  value  start_ms  took_ms
    ann     put  x    1      100       5
    bob     get  x           106       1

It seems that the write ended at 105, and so the read is stale. But the numbers were rounded: the write may
have begun at 100.9, and have taken 5.9. An interval that is too short could produce a false violation, so
each is widened as far as rounding allows, here to just under 107. It is not widened into the next call of the
same process, unless the two certainly overlap.

A time is taken to be rounded down, so the true one is less than one resolution later. A duration may be off
by one resolution in either direction.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.formatting import format_duration
from dscheck.histories.errors import HistoryError
from dscheck.histories.formats.columns.parsing.times import UNIT_NAMES, Times, Units, parse_times
from dscheck.histories.history import NEVER
from dscheck.histories.tables.cells import UNITS
from dscheck.histories.tables.fields import Field, Rows

_START_AND_END: Final = ("invoked", "returned")
_SECOND_FRACTIONS: Final = (10**9, 10**8, 10**7)
"""The resolutions, in ns, that durations in seconds may have. If none fits, 1 ms is assumed."""


class Durations(NamedTuple):
    """Bounds of rounded durations."""

    shortest: Times
    longest: Times
    resolution: int


class _Neighbours(NamedTuple):
    """The pairs of consecutive calls of each process: row `before[i]` is followed by row `after[i]`."""

    before: Rows
    after: Rows
    gaps: Times
    overlap: bool
    """Whether some pair certainly overlaps."""


@dataclass(frozen=True)
class Clock:
    """The columns that place the rows in time, keyed by role, and the column of processes."""

    fields: Mapping[str, Field]
    units: Units
    is_from_mapping: bool = False

    def times(self, role: str) -> Times | None:
        """Return a role's times; None if no column has it."""
        return parse_times(self.fields[role], self.units.get(role)) if role in self.fields else None

    @cached_property
    def durations(self) -> Durations:
        """The bounds of each row's duration. Raises HistoryError if the column has no unit."""
        field, unit = self.fields["duration"], self.units.named.get("duration")
        if unit is None:
            raise self._build_unit_question("duration")
        durations = parse_times(field, unit)
        is_given = durations != NEVER
        durations = np.where(is_given, durations, 0)
        resolution = UNITS[unit]
        if unit == "s":
            resolution = next((ns for ns in _SECOND_FRACTIONS if not (durations % ns).any()), UNITS["ms"])
        shortest = np.where(is_given, np.maximum(durations - resolution, 0), NEVER)
        return Durations(shortest, np.where(is_given, durations + resolution, NEVER), resolution)

    def iter_unit_questions(self) -> Iterator[HistoryError]:
        """Yield an error for each column whose unit is unknown, but is needed to compare it with another.

        A default unit is not trusted if another column is known to have a different unit, as with `start`
        beside `end_ms`. A duration has no default. If it lacks a unit, the unit of the times is requested
        too.
        """
        # The unit of each role for which it is known, with "" for dates. A `ttl` is no part of an interval.
        known = {**dict.fromkeys(self.units.dates, ""), **self.units.by_size, **self.units.named}
        known = {role: unit for role, unit in known.items() if role in self.fields and role != "ttl"}
        for role, default in self.units.defaulted.items():
            header = self.fields[role].header
            if other := next((other for other, unit in known.items() if unit != default), None):
                kind = UNIT_NAMES.get(known[other], "dates")
                problem = f"{header} has no unit, but {self.fields[other].header} has {kind}"
                yield HistoryError(
                    problem, fix=f"give it, as in {self._advise_unit(role, known[other] or 's')}"
                )
            elif "duration" in self.fields and "duration" not in known:
                yield self._build_unit_question(role)
        if "duration" in self.fields and "duration" not in known:
            yield self._build_unit_question("duration")

    def infer_side(self) -> str | None:
        """Return the role of the column `time`: invoked or returned, or None if both or neither fit.

        A role fits if no two calls of one process would overlap under it.
        """
        times = parse_times(self.fields["time"], self.units.get("time"))
        resolution = self.units.resolution("time")
        possible = [
            role for role in _START_AND_END if not self._find_neighbours(role, times, resolution).overlap
        ]
        return possible[0] if len(possible) == 1 else None

    def read_intervals(self) -> tuple[Times, Times] | None:
        starts, ends = map(self.times, _START_AND_END)
        if starts is None or ends is None:
            if starts is not None:
                return starts, self._derive_ends(starts)
            return None if ends is None else self._derive_starts(ends)
        # ends that are rounded more coarsely than the starts may be later than they seem
        slack = self.units.resolution("returned") - self.units.resolution("invoked")
        latest = _shift(ends, max(slack, 0))
        # with all three columns, the duration replaces whichever time a row lacks
        if "duration" not in self.fields:
            return starts, latest
        derived_starts, derived_latest = self._derive_starts(ends)
        latest = np.where(starts == NEVER, derived_latest, latest)
        latest = np.where(ends == NEVER, self._derive_ends(starts), latest)
        return np.where(starts == NEVER, derived_starts, starts), latest

    def iter_assumptions(self) -> Iterator[str]:
        """Yield a row if the times' resolution is 1 ms or coarser, and that of the durations is finer."""
        roles = [role for role in _START_AND_END if role in self.fields]
        if "duration" in self.fields and len(roles) == 1:
            resolution = self.units.resolution(roles[0])
            if resolution >= UNITS["ms"] and resolution > self.durations.resolution:
                yield (
                    f"{self.fields[roles[0]].header} has a resolution of "
                    f"{format_duration(resolution / 1e9)}, so operations that close together "
                    "may have overlapped"
                )

    def _derive_ends(self, starts: Times) -> Times:
        """Return the latest ends that rounding allows, but none after the process's next sequential call.

        In the module's example, the write starts before 101 and lasts at most 6. If ann's next call started
        at 106, the write would end there instead.
        """
        before, after = self._find_sequential("invoked", starts)
        ends = _shift(_shift(starts, self.units.resolution("invoked") - 1), self.durations.longest)
        ends[before] = np.minimum(ends[before], starts[after])
        return ends

    def _derive_starts(self, ends: Times) -> tuple[Times, Times]:
        """Return the earliest starts and the latest ends that rounding allows, given the logged ends.

        With milliseconds, the end 105 and the duration 5 give the interval from 99 to just under 106. The
        start is then raised to the latest end of the process's previous call, if the two are sequential.
        """
        before, after = self._find_sequential("returned", ends)
        latest, longest = _shift(ends, self.units.resolution("returned") - 1), self.durations.longest
        starts = _shift(ends, np.where(longest == NEVER, NEVER, -longest))
        starts[after] = np.maximum(starts[after], latest[before])
        return starts, latest

    def _find_neighbours(self, role: str, times: Times, resolution: int) -> _Neighbours:
        """Pair the consecutive calls of each process, given their starts (role invoked) or ends (returned).

        Without a column of processes, each row counts as a process of its own, so there are no pairs.

        Calls with equal times are ordered by line. If they then overlap, but would not in another order, that
        order is taken. For example, starts are in whole seconds, and two calls both start at 7. The one on
        line 1 lasts 2.5 s, and the one on line 2 lasts 0.1 s. In the order of the lines they overlap, but the
        short call may have run first.
        """
        process = self.fields["process"].cells.codes if "process" in self.fields else np.arange(len(times))
        shortest = np.where(self.durations.shortest == NEVER, 0, self.durations.shortest)

        def pair(order: Rows) -> _Neighbours:
            follows = (np.diff(process[order]) == 0) & (times[order][1:] != NEVER)
            before, after = order[:-1][follows], order[1:][follows]
            gaps = times[after] - times[before]
            # The true distance between two times is less than `gaps + resolution`. The earlier call must fit
            # between two starts, and the later call between two ends. If it cannot, the calls overlap.
            overlaps = shortest[before if role == "invoked" else after] >= gaps + resolution
            return _Neighbours(before, after, gaps, bool(overlaps.any()))

        by_line = pair(np.lexsort((times, process)))
        if not by_line.overlap:
            return by_line
        # of the calls with one start, only the last can be long; of those with one end, only the first
        is_long = shortest >= resolution
        by_length = pair(np.lexsort((is_long if role == "invoked" else ~is_long, times, process)))
        return by_line if by_length.overlap else by_length

    def _find_sequential(self, role: str, times: Times) -> tuple[Rows, Rows]:
        """Return the earlier and the later rows of the consecutive calls of a process that need not overlap.

        Such calls count as sequential: the process is assumed to have waited for the first before the second.

        This also tests a unit that was inferred by size. A time of 13 digits is taken for Unix milliseconds,
        but may also be nanoseconds since boot. Suppose that two starts differ by 8, and that the first call
        lasts 5 ms. With nanoseconds the calls would overlap, so those are ruled out. If no pair rules them
        out, this raises HistoryError.
        """
        before, after, gaps, _ = self._find_neighbours(role, times, self.units.resolution(role))
        durations = self.durations.shortest[before if role == "invoked" else after]
        unit = self.units.by_size.get(role, "ns")
        is_long = (durations > 0) & (durations != NEVER)
        # Dividing by the unit gives the difference of the numbers as logged, which is the gap if they are ns.
        # Without a positive duration the test shows nothing. The guess then stands, unless durations are in
        # ns.
        fits_nanoseconds = unit != "ns" and (gaps[is_long] // UNITS[unit] >= durations[is_long]).all()
        if fits_nanoseconds and (is_long.any() or self.units.named["duration"] == "ns"):
            problem = f"{self.fields[role].header} may be in {unit} since 1970, or in ns of another clock"
            fix = f"use {self._advise_unit(role, unit)} or {self._advise_unit(role, 'ns')}"
            raise HistoryError(problem, fix=fix)
        is_sequential = (durations != NEVER) & (durations < gaps + self.units.resolution(role))
        return before[is_sequential], after[is_sequential]

    def _build_unit_question(self, role: str) -> HistoryError:
        fix = f"give it (s, ms, us or ns), as in {self._advise_unit(role, 'ms')}"
        return HistoryError(f"{self.fields[role].header} has no unit", fix=fix)

    def _advise_unit(self, role: str, unit: str) -> str:
        if self.is_from_mapping:
            return f'@mapping({"duration" if role == "duration" else "time"}_unit="{unit}")'
        return f"{{columns={role}={self.fields[role].header}:{unit}}}"


def _shift(times: Times, by: Times | int) -> Times:
    """Add to times; the sum is NEVER if either term is."""
    return np.where((times == NEVER) | (by == NEVER), NEVER, times + by)
