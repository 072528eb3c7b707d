"""Guess when each operation of a log began and ended, the units of those times, and the process.

    conn  op   data  ts_ms  took_ms
    c1    put  1     1010   10
    c1    get  1     1015   4
    c2    put  2     1040   24

`ts_ms` may be the start or the end. As the start, it would make the first call of `c1` last until 1020, and
overlap the second. As the end, it makes the calls follow each other. So it is the end.

`guess_times` takes the best of the `interval_candidates`, and stores it in `guesses`, from which a mapping is
written. `time_questions` adds a question wherever that choice lacks evidence.
"""

from collections.abc import Sequence
from operator import itemgetter
from typing import Any, Final

import numpy as np

from dscheck.histories.mappings.draft.guesses import Guesses
from dscheck.histories.mappings.draft.interval_candidates import (
    Candidate,
    ClientsByField,
    ClientSign,
    classify_client_name,
    iter_candidates,
    rank_candidate,
    share_overlapping,
    shows_overlaps,
)
from dscheck.histories.mappings.draft.sample import Field
from dscheck.histories.mappings.draft.series import (
    Series,
    are_bounds,
    is_rising,
    parse_clock,
    parse_duration,
)
from dscheck.histories.mappings.draft.time_questions import (
    check_duration,
    check_event_times,
    check_overlaps,
    is_side_evident,
    iter_name_questions,
)
from dscheck.histories.tables.cells import UNITS

_MIN_CONCURRENT: Final = 0.3
"""A log is concurrent if a greater share of its calls overlap the next call of any client."""


def guess_times(guesses: Guesses) -> None:
    rows, fields = guesses.call_rows, guesses.list_unassigned()
    guesses.intervals = list(zip(rows, guesses.return_rows, strict=True))
    clocks = [clock for field in fields if (clock := parse_clock(field, rows))]
    clocks = [clock for clock in clocks if not any(clock.field.is_part_of(other.field) for other in clocks)]
    if "event" in guesses.roles:  # in a log of events, each record needs only one time: take the most precise
        if clocks:
            guesses.roles["time"] = min(clocks, key=lambda clock: clock.step * UNITS[clock.units[0]]).field
        _guess_process(guesses, {}, None)
        check_event_times(guesses)
        return
    clocks, durations, others = _classify_numbers(fields, clocks, rows)
    # A field may name the client if every call has it, and its texts are neither all equal nor all distinct.
    groups = {
        field: np.unique(texts, return_inverse=True)[1]
        for field in others
        if all(texts := field.texts_at(rows)) and 1 < len(set(texts)) < len(rows)
    }
    candidates = iter_candidates(clocks, durations)
    ranked = [(rank, candidate) for candidate in candidates if (rank := rank_candidate(candidate, groups))]
    best = max(ranked, key=itemgetter(0))[1] if ranked else None
    if best is None:
        # A log without any time is checked in the order of its records, so that question need not block.
        reason = "No field seems to be a time"
        if clocks:
            reason = (
                f"Only {clocks[0].field.name} seems to be a time. If each call took effect at that time, "
                "give it to Op as both invoked= and returned="
            )
        guesses.add_question(f"When did each operation begin and end? {reason}.", is_evident=not clocks)
    else:
        guesses.roles |= {role: series.field for role, series in best.series.items()}
        guesses.units |= best.units
        guesses.intervals = list(zip(best.starts.tolist(), best.ends.tolist(), strict=True))
        is_evident = is_side_evident(best, groups, guesses)
        for question in iter_name_questions(best):
            guesses.add_question(question, is_evident=is_evident)
    _guess_process(guesses, groups, best)
    if best is not None:
        clients = groups.get(guesses.roles["process"]) if "process" in guesses.roles else None
        check_duration(guesses, best, clients)
        check_overlaps(guesses, best, clients)


def _classify_numbers(
    fields: Sequence[Field], clocks: Sequence[Series], rows: Sequence[int]
) -> tuple[list[Series], list[Series], list[Field]]:
    """Return the times, the durations, and all fields that are no times.

    `clocks` are the fields that are times by their name or form. A number that seems to be a duration counts
    as a time too if `are_bounds` pairs it with a time. That means that it is always on the same side of that
    time and stays close to it, as 12, 23, 31, ... does beside 10, 20, 30, ...
    """
    others = [field for field in fields if not any(field.overlaps(clock.field) for clock in clocks)]
    numbers = [series for field in others if (series := parse_duration(field, rows))]
    # two durations may grow together too, but unlike times they do not rise in the course of the log
    times = clocks or [series for series in numbers if is_rising(series.numbers)]
    bounds = [
        series for series in numbers if any(are_bounds(series, time) for time in times if time is not series)
    ]
    durations = [series for series in numbers if series not in bounds]
    others = [field for field in others if all(field is not bound.field for bound in bounds)]
    return [*clocks, *bounds], durations, others


def _guess_process(guesses: Guesses, groups: ClientsByField, intervals: Candidate | None) -> None:
    """Find the field that names the client. It matters for locks, and for the levels without real time."""
    rows = guesses.call_rows
    # If hardly any calls overlap, every field looks like a sequential client. So that counts as evidence only
    # in a log with many overlaps.
    is_concurrent = (
        intervals is not None and share_overlapping(intervals, np.zeros(len(rows), np.intp)) > _MIN_CONCURRENT
    )

    def score(field: Field) -> tuple[Any, ...]:
        texts = field.texts_at(rows)
        count, name = len(set(texts)), classify_client_name(field)
        is_sequential = (
            intervals is not None
            and is_concurrent
            and field in groups
            and shows_overlaps(field, groups)
            and not share_overlapping(intervals, groups[field])
        )
        if not all(texts) or not (
            is_sequential or name is ClientSign.CLIENT or (name is ClientSign.ADDRESS and count > 1)
        ):
            return ()
        # The last criterion prefers the most texts among fields with a fitting name, since clients may share
        # a host. Among the others (`OTHER` is 0) it prefers the fewest, since any finer division of
        # sequential clients is sequential too.
        return 1 < count < len(rows), name, is_sequential, count if name else -count

    if "process" not in guesses.roles and guesses.assign("process", score) is None:
        guesses.questions.append("Which field is the client? Without process=, each call has its own.")
