"""List and rank the ways in which the fields of a log may give each operation its start and its end.

    conn  ts_ms  took_ms      ts_ms as the start    ts_ms as the end
    c1    1010   10           1010 to 1020          1000 to 1010
    c1    1015   4            1015 to 1019          1011 to 1015

Each pair of times, and each time with each duration in each possible unit, is a `Candidate`. Here the second
ranks higher, because the calls of the client `c1` do not overlap. Other evidence is the names of the fields,
and that most logs are in the order of completion. The order of the criteria is heuristic.
"""

from collections.abc import Iterator, Sequence
from enum import IntEnum
from itertools import permutations, product
from math import log10
from typing import Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.lexicon.headers import ADDRESS_WORDS, CLIENT_WORDS
from dscheck.common.lexicon.times import END_WORDS, START_WORDS
from dscheck.histories.mappings.draft.sample import URL, Field
from dscheck.histories.mappings.draft.series import (
    Numbers,
    Series,
    share_rising,
)
from dscheck.histories.tables.cells import UNITS

Clients = npt.NDArray[np.intp]
"""A number for the client of each operation."""
ClientsByField = dict[Field, Clients]
"""For each field that may name the client, the clients that it would give."""

ROLE_WORDS: Final = {"invoked": START_WORDS, "returned": END_WORDS}
_MAX_CONCURRENCY: Final = 64
"""A unit for durations is implausible if it makes more operations than this run at once, on average."""
MAX_OVERLAP: Final = 0.05
"""Clients count as sequential if a smaller share of their calls overlap."""
_MIN_CALLS_PER_CLIENT: Final = 3
"""If each text of a field has fewer calls, those may well not overlap by chance."""
_MIN_BUSY: Final = 0.3
"""A number without a name is a duration only if clients would then be busy for this share of the time."""


class ClientSign(IntEnum):
    """How strongly a field's name or form suggests that it identifies the client."""

    OTHER = 0
    ADDRESS = 1
    """Several clients may share one."""
    CLIENT = 2


class Candidate(NamedTuple):
    """The interval of each operation in ns, if two fields have certain roles and units."""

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
    """The time from the first operation to the last. It comes from a clock alone, without the durations."""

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
        return sum(
            series.is_named if role == "duration" else bool(series.field.name_words & ROLE_WORDS[role])
            for role, series in self.series.items()
        )


def iter_candidates(clocks: Sequence[Series], durations: Sequence[Series]) -> Iterator[Candidate]:
    """Yield each pair of times that may be an interval, and each time with each duration in every unit."""
    for start, end in permutations(clocks, 2):
        unit = start.units[0]
        starts, ends = start.numbers * UNITS[unit], end.numbers * UNITS[end.units[0]]
        if not np.isnan(starts).any() and not (ends < starts).any() and np.nanmax(ends - starts) > 0:
            tolerance = max(start.step * UNITS[unit], end.step * UNITS[end.units[0]])
            is_known = start.is_numeric and end.is_numeric and start.units == end.units == (unit,)
            units = {"time_unit": unit} if is_known else {}
            series = {"invoked": start, "returned": end}
            yield Candidate(series, units, starts, ends - starts, tolerance, float(np.ptp(starts)))
    for role, clock, duration in product(("returned", "invoked"), clocks, durations):
        for time_unit, unit in product(clock.units, duration.units):
            times, spans = clock.numbers * UNITS[time_unit], duration.numbers * UNITS[unit]
            starts = times - spans if role == "returned" else times
            options = (("time_unit", time_unit, clock), ("duration_unit", unit, duration))
            units = {option: value for option, value, series in options if series.is_numeric}
            tolerance = clock.step * UNITS[time_unit] + duration.step * UNITS[unit]
            extent = float(np.nanmax(times) - np.nanmin(times))
            if not np.isnan(starts).all():
                yield Candidate({role: clock, "duration": duration}, units, starts, spans, tolerance, extent)


class _Rank(NamedTuple):
    """The criteria by which a candidate is preferred, the most important first. Greater is better."""

    is_plausible: bool
    are_named_clients_sequential: bool
    shows_length_of_calls: bool
    """Whether the times are precise enough for that."""
    fitting_names: int
    rough_width: int
    """The median duration relative to the whole log, rounded to a third of a power of ten."""
    negated_overlap: float
    is_sorted_by_end: bool
    negated_tolerance: float
    fine_width: float
    """The mean duration, rounded to a tenth of the times' resolution."""
    negated_start: float
    """The earlier clock is preferred: a log collector's time stamp is later than the program's own."""


def rank_candidate(candidate: Candidate, groups: ClientsByField) -> _Rank | None:
    """Return the rank of a candidate, or None to reject it.

    A candidate is rejected in two cases:

    * Its duration is a number without a name, and no field that looks like a client supports it. Support
      means that the calls of each client hardly overlap, and yet fill a good share of its time.
    * No name fits its role, and either implausibly many calls run at once, or it is a pair of times whose
      resolution is coarser than a typical call.

    An interval that is too narrow may exclude the moment at which its call took effect, and so cause a false
    alarm. So of the candidates that fit, wider ones rank higher.
    """
    overlaps = {field: share_overlapping(candidate, numbers) for field, numbers in groups.items()}
    count, length, extent = len(candidate.starts), candidate.median_duration, candidate.extent
    if "duration" in candidate.series and not candidate.series["duration"].is_named:
        clients = [field for field in groups if classify_client_name(field) and overlaps[field] < MAX_OVERLAP]
        if not any(candidate.concurrency > _MIN_BUSY * (groups[field].max() + 1) for field in clients):
            return None
    is_plausible = has_plausible_concurrency(candidate)
    is_coarse_pair = "duration" not in candidate.series and candidate.tolerance > length
    if (is_coarse_pair or not is_plausible) and not candidate.fitting_names:
        return None
    # Right intervals make the true clients sequential. It is not known yet which field has them, so the least
    # overlap counts: first among the fields named like a client, and then among all that are evidence.
    named_client_overlap = min(
        (share for field, share in overlaps.items() if classify_client_name(field) is ClientSign.CLIENT),
        default=0,
    )
    any_client_overlap = min(
        (share for field, share in overlaps.items() if shows_overlaps(field, groups)), default=0
    )
    return _Rank(
        is_plausible=is_plausible,
        are_named_clients_sequential=named_client_overlap < MAX_OVERLAP,
        shows_length_of_calls=candidate.tolerance < length,
        fitting_names=candidate.fitting_names,
        rough_width=round(log10(max(length, 1) / max(extent, 1)) * 3),
        negated_overlap=-any_client_overlap,
        is_sorted_by_end=is_sorted_by_end(candidate),
        negated_tolerance=-candidate.tolerance,
        fine_width=float(np.nansum(candidate.spans)) // (count * max(candidate.tolerance, 1) / 10),
        negated_start=-float(np.nanmin(candidate.starts)),
    )


def has_plausible_concurrency(candidate: Candidate, scale: float = 1) -> bool:
    return scale * candidate.concurrency <= min(_MAX_CONCURRENCY, len(candidate.starts))


def is_sorted_by_end(candidate: Candidate) -> bool:
    """Return whether the operations are in the order of completion, or in the reverse of it."""
    return is_sorted(candidate.ends, candidate.tolerance)


def is_sorted(times: Numbers, tolerance: float) -> bool:
    return any(share_rising(ordered, tolerance) == 1 for ordered in (times, times[::-1]))


def share_overlapping(intervals: Candidate, clients: Clients) -> float:
    """Return the share of the operations that overlap the next one of their client."""
    order = np.lexsort((intervals.starts, clients))
    earlier, later = order[:-1], order[1:]
    overlaps = intervals.ends[earlier] > intervals.starts[later] + intervals.tolerance
    return float((overlaps & (clients[earlier] == clients[later])).sum()) / len(clients)


def classify_client_name(field: Field) -> ClientSign:
    if any(map(URL.match, field.texts)):  # as in ClientRequestURI
        return ClientSign.OTHER
    if field.role == "process" or field.name_words & CLIENT_WORDS:
        return ClientSign.CLIENT
    is_ipv4 = all(text.count(".") == 3 for text in field.texts)
    return ClientSign.ADDRESS if is_ipv4 or field.name_words & ADDRESS_WORDS else ClientSign.OTHER


def shows_overlaps(field: Field, groups: ClientsByField) -> bool:
    """Return whether overlaps among the calls that share a text of this field say anything about the times.

    They do if the field looks like a client or an address, or if each text has several calls on average. In
    a field such as a request id, most texts have one call, which cannot overlap another.
    """
    calls_per_value = len(groups[field]) / (int(groups[field].max()) + 1)
    return classify_client_name(field) is not ClientSign.OTHER or calls_per_value >= _MIN_CALLS_PER_CLIENT
