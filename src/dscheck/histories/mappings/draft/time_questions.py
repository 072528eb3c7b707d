"""Question the guesses about the times of a log's operations, where neither names nor data confirm them.

    ts    took
    1010  10
    1015  4

Suppose that the chosen `Candidate` has `ts` as the end, and `took` as the duration in ms. The names do not
show that, so the user gets questions such as "Is took in ms?".
"""

from collections.abc import Iterator
from typing import Final

import numpy as np

from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.interval_candidates import (
    MAX_OVERLAP,
    ROLE_WORDS,
    Candidate,
    Clients,
    ClientsByField,
    has_plausible_concurrency,
    is_sorted,
    is_sorted_by_end,
    share_overlapping,
    shows_overlaps,
)
from dscheck.histories.mappings.draft.series import (
    Numbers,
    may_be_time,
)
from dscheck.histories.tables.cells import UNITS

_MOST_OVERLAP: Final = 0.5
"""If a greater share of a client's calls overlap, the times are probably misread."""
_MANY_CALLS: Final = 8
"""Fewer calls of several clients may well follow each other."""


def iter_name_questions(candidate: Candidate) -> Iterator[str]:
    for role, series in candidate.series.items():
        name = series.field.name
        if role == "duration" and not series.is_named:
            yield f"Is {name} the duration of an operation?"
        elif role != "duration" and not series.field.name_words & ROLE_WORDS[role]:
            moment, other = ("end", "invoked") if role == "returned" else ("start", "returned")
            yield f"Is {name} the {moment} of an operation? If not, it is {other}=."
        option = "duration_unit" if role == "duration" else "time_unit"
        if len(series.units) > 1 and option in candidate.units:
            yield f"Is {name} in {candidate.units[option]}? If not, change {option}."


def is_side_evident(candidate: Candidate, groups: ClientsByField, guesses: Guesses) -> bool:
    """Return whether anything shows which of the candidate's times is the start, and which the end.

    Of two clocks, the earlier is the start. For a clock with a duration, the evidence is the clock's name; or
    that clients overlap less than under the opposite candidate; or else that the log is in the order of
    completion.
    """
    if "duration" not in candidate.series:
        return True
    role = "returned" if "returned" in candidate.series else "invoked"
    if candidate.series[role].field.name_words & ROLE_WORDS[role]:
        return True
    # compare with the opposite candidate, in which the time is the other end of the interval
    shift = candidate.spans if role == "returned" else -candidate.spans
    other = candidate._replace(starts=candidate.starts + shift)
    for field in filter(lambda field: shows_overlaps(field, groups), groups):
        own = share_overlapping(candidate, groups[field])
        if own < MAX_OVERLAP and own < share_overlapping(other, groups[field]):
            return True
    if not is_sorted_by_end(candidate):
        return False
    is_other_unsorted = not is_sorted_by_end(other)
    # The clock is taken for the start. It is evidence if the logged times are out of order, and only adding
    # the durations sorts them.
    if "invoked" in candidate.series:
        return is_other_unsorted
    time, sample = candidate.series["returned"].field, guesses.sample
    begins_a_line = len(time.path) > 1 and time.path[-1] == 0  # the field is the first word of a text
    # The clock is taken for the end, and is sorted. That alone proves nothing, since an export may be sorted
    # by the start. But a logger stamps a line when it writes it, after the call. So look for signs of a
    # logger: the format of the file, a time at the start of a line, or log levels such as INFO.
    return sample.is_from_logger or begins_a_line or (sample.has_levels and is_other_unsorted)


def check_duration(guesses: Guesses, candidate: Candidate, clients: Clients | None) -> None:
    if (duration := candidate.series.get("duration")) is None:
        return
    [(role, clock)] = [(role, series) for role, series in candidate.series.items() if role != "duration"]
    name, unit = duration.field.name, candidate.units.get("duration_unit")
    if duration.is_numeric and may_be_time(duration, clock):
        other = "returned" if role == "invoked" else "invoked"
        guesses.unanswered.append(
            f"Is {name} a duration, or a time like {clock.field.name}? If it is a time, give it as {other}=."
        )
    elif _is_confirmed(candidate, clients):
        return
    elif duration.has_only_unit:  # only a unit in its name suggests a duration, so it may be a timeout
        guesses.unanswered.append(f"Is {name} the duration of the whole operation?")
    # The unit of the duration is unknown. Only the guess ns needs no question, and only if the next coarser
    # unit, us, would already make implausibly many operations run at once.
    elif len(duration.units) > 1 and (
        unit != "ns" or has_plausible_concurrency(candidate, scale=UNITS["us"])
    ):
        guesses.unanswered.append(f"Is {name} in {unit}? If not, change duration_unit.")
    elif len(clock.units) > 1:
        guesses.unanswered.append(
            f"Is {clock.field.name} in {candidate.units['time_unit']}? If not, change time_unit."
        )


def _is_confirmed(candidate: Candidate, clients: Clients | None) -> bool:
    """Return whether the data confirm a candidate that consists of a clock and a duration.

    The clock gives the *logged* end of each interval, and the duration gives the other, *derived* end. Either
    of two observations would be unlikely with a wrong field or unit:

    * The derived times are sorted, although the logged ones are not. The starts 10, 5, 20 with the durations
      2, 9, 1 give the ends 12, 14, 21.
    * The durations fill the time between a client's calls. The starts 0, 11, 15 with the durations 10, 3, 8
      leave gaps of 1 and 1: there is no overlap, and some gap is shorter than a typical call.
    """
    logged_times, derived_times = candidate.starts, candidate.ends
    if "returned" in candidate.series:
        logged_times, derived_times = derived_times, logged_times
    if is_sorted(derived_times, candidate.tolerance) and not is_sorted(logged_times, candidate.tolerance):
        return True
    if clients is None or share_overlapping(candidate, clients) >= MAX_OVERLAP:
        return False
    order = np.lexsort((candidate.starts, clients))
    is_next = np.diff(clients[order]) == 0
    gaps = (candidate.starts[order[1:]] - candidate.ends[order[:-1]])[is_next]
    # If a client calls on a fixed schedule, any durations fit that are short enough, so a fit proves nothing.
    # With starts at 0, 20, 40, the distances are constant, while the gaps vary as the durations do. So the
    # gaps must not vary much more than the distances between the logged times.
    is_explained = len(gaps) > 1 and _spread(gaps) < 2 * _spread(np.diff(logged_times[order])[is_next])
    return is_explained and bool((gaps < candidate.median_duration).any())


def _spread(numbers: Numbers) -> float:
    return float(np.nanmean(np.abs(numbers - np.nanmedian(numbers))))


def check_overlaps(guesses: Guesses, candidate: Candidate, clients: Clients | None) -> None:
    # If each record is a micro-operation, all those of a transaction may have its times, and so overlap.
    has_steps = "transaction" in guesses.roles
    if clients is not None and not has_steps and share_overlapping(candidate, clients) > _MOST_OVERLAP:
        guesses.unanswered.append(
            "Are the times and their units right? Most calls overlap the next one of their client."
        )


def check_event_times(guesses: Guesses) -> None:
    """Add a question if both records of each call may have been written at its end.

    The calls would then seem to take no time, and a correct history could look violated. The sign is that the
    two records always have the same time or, without times, are adjacent. With a single client that does no
    harm, because its calls follow each other anyway.
    """
    pairs = [(call, end) for _, call, end in guesses.iter_operations() if call != end]
    time, process = guesses.roles.get("time"), guesses.roles.get("process")
    if time:
        are_instant = all(time.texts[call] == time.texts[end] for call, end in pairs)
    else:
        are_instant = all(end == call + 1 for call, end in pairs)
    is_alone = process is not None and len(set(process.texts_at(guesses.call_rows))) == 1
    if are_instant and len(pairs) >= _MANY_CALLS and not is_alone:
        guesses.unanswered.append(
            "Is one record written at the invocation, and the other at the return? No two calls overlap."
        )
