"""Arranges the events of the logs in streams. The search decides how these interleave.

* Usually each file is one stream, in the order of its lines. It is read on demand.
* With the option `order_by`, each file is loaded and sorted by its time stamps.
* With vector clocks, the events of all files are partitioned into *chains*, in which each event happens
  before the next. The clocks {a: 1}, {b: 1} and {a: 2, b: 1} give two chains, since the first two are
  concurrent.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import chain, groupby, takewhile
from operator import itemgetter
from typing import TYPE_CHECKING

from dscheck.trace_validation.inputs.events import Event, EventReader, locate_error
from dscheck.trace_validation.inputs.time_fields import get_first
from dscheck.trace_validation.inputs.time_stamps import (
    find_ambiguous_day,
    find_period,
    find_zone_names,
    may_wrap_around,
)
from dscheck.trace_validation.inputs.time_zones import advise_zone
from dscheck.trace_validation.readings import LogError
from dscheck.trace_validation.result import PRINTED_STEPS
from dscheck.trace_validation.semantics.matching import describe

if TYPE_CHECKING:
    from dscheck.trace_validation.inputs.logs import Log
    from dscheck.trace_validation.inputs.time_stamps import Time
    from dscheck.trace_validation.request import Request


class Stream:
    """Events in order. They are read on demand, and kept until `trim` drops them."""

    def __init__(self, events: Iterable[Event]) -> None:
        self.unread = iter(events)
        self._events: list[Event] = []
        self._offset = 0
        """The number of dropped events, and so the index of the first one in `_events`."""

    def get(self, index: int) -> Event | None:
        """Return an event, at most one beyond those read so far; None at the end."""
        if index - self._offset == len(self._events):
            if (event := next(self.unread, None)) is None:
                return None
            self._events.append(event)
        return self._events[index - self._offset]

    def trim(self, index: int) -> None:
        """Drop the events before this one, except the last few, whose records a report may show."""
        first = max(self._offset, index - PRINTED_STEPS)
        del self._events[: first - self._offset]
        self._offset = first

    def list_kept(self) -> Sequence[Event]:
        return self._events


def open_streams(reader: EventReader, logs: Sequence[Log], request: Request) -> tuple[list[Stream], bool]:
    """Return the streams of the logs, and whether vector clocks order them.

    The option `until` is a line of the first log. The stream with that line then comes first and ends there,
    because with this option the search stops at the end of the first stream.
    """
    until = request.until
    sources = [reader.read(log, name_file=len(logs) > 1) for log in logs]
    firsts = [next(source, None) for source in sources]
    files: list[Iterable[Event]] = [
        chain([first], source) if first else () for first, source in zip(firsts, sources, strict=True)
    ]
    has_clocks = any(first and first.clock is not None for first in firsts)
    checked = [_check_clocks(events, log, has_clocks) for events, log in zip(files, logs, strict=True)]
    if not has_clocks and not request.order_by:
        if until is not None:
            checked[0] = takewhile(lambda event: event.where.line <= until, checked[0])
        return [Stream(events) for events in checked], False
    loaded = [list(events) for events in checked]
    if has_clocks:
        chains = _split_into_chains(chain.from_iterable(loaded))
    else:
        _check_dates(loaded, request.time_field)
        # Time stamps with and without a time zone conflict if their order depends on the missing zone.
        if conflict := reader.zones.find_conflict():
            raise LogError(f"in {request.time_field}, {conflict}; {advise_zone()}")
        chains = [sorted_events for events in loaded for sorted_events in _sort_by_time(events)]
    if until is not None:  # put the chain with that line first, and end it there
        last = next((event for event in reversed(loaded[0]) if event.where.line <= until), None)
        its_chain = next((events for events in chains if last in events), [])
        up_to_last = its_chain[: its_chain.index(last) + 1] if last else []
        chains = [up_to_last, *(events for events in chains if events is not its_chain)]
    return [Stream(events) for events in chains], has_clocks


def _check_clocks(events: Iterable[Event], log: Log, has_clocks: bool) -> Iterator[Event]:
    for event in events:
        clock = event.clock
        if (clock is not None) != has_clocks:
            problem = "only some events have a vector clock; give one to all or to none"
            raise locate_error(LogError(problem), log.name, event.where)
        if has_clocks and not (isinstance(clock, Mapping) and all(type(n) is int for n in clock.values())):
            problem = f'{describe(clock)} is not a vector clock; write counts by node, such as {{"s1": 2}}'
            raise locate_error(LogError(problem), log.name, event.where)
        yield event


def _check_dates(logs: Sequence[Sequence[Event]], field: str) -> None:
    """Refuse time stamps whose order depends on a date, a year or an offset that they lack.

    A zone's name, such as CST, gives no offset, so times with different names cannot be compared. A time
    without a full date repeats after a *period*: a day for `23:59:58`, and a year for `Dec 31 23:59:58`. Such
    times can be sorted only if all logs have the same period, and all times lie within one period.
    """
    # The name of the zone is "" for a time without one, and the period is None for a time with a full date.
    values_by_log = ((get_first(event.record, field) for event in events) for events in logs)
    zones = {name for values in values_by_log for name in find_zone_names(values, field)}
    if len(zones) > 1:
        problem = f"of the times in {field}, only some are in {min(filter(None, zones))}"
        raise LogError(f"{problem}; write them with offsets, such as 2026-11-24T01:35:00+01:00")
    examples = [get_first(events[0].record, field) for events in logs if events]
    periods = {find_period(example): example for example in examples}
    if not (period := min(filter(None, periods), default=None)):
        return
    if len(periods) > 1:
        reason = "other logs have more of it"
    elif len({find_ambiguous_day(get_first(event.record, field)) for event in chain(*logs)}) > 1:
        reason = "the days differ, in a form that is ambiguous"  # such as 01/02/25
    elif may_wrap_around([list(map(get_time, events)) for events in logs], period):
        reason = "the times seem to pass midnight"
    else:
        return
    problem = f"{field} has no full date in {describe(periods[period])}, and {reason}"
    raise LogError(f"{problem}; write dates such as 2026-11-24T01:35:00Z")


def get_time(event: Event) -> Time:
    """Return an event's time stamp, or minus infinity if the event precedes every time stamp of its log."""
    return float("-inf") if event.time is None else event.time


def _sort_by_time(events: Sequence[Event]) -> list[list[Event]]:
    """Sort the events of one log by time, into one or more chains that each have a known order.

    A log may be several files concatenated, so a new section starts wherever time goes back. Events with
    equal times keep their order within a section. Between sections their order is unknown, so they go into
    different chains. For example:

        event      a  b  c  d  e
        time       1  2  4  2  3
        section    0  0  0  1  1

    The chains are [a, b, e, c] and [d], since either b or d may have come first.
    """
    numbered, section = [], 0
    for index, event in enumerate(events):
        if index and get_time(event) < get_time(events[index - 1]):
            section += 1
        numbered.append((get_time(event), section, event))
    by_time, by_section = itemgetter(0), itemgetter(1)
    numbered.sort(key=by_time)  # stable, so the sections stay in order
    chains: list[list[Event]] = [[]]
    for _, simultaneous in groupby(numbered, by_time):
        for index, (_, items) in enumerate(groupby(simultaneous, by_section)):
            if index == len(chains):
                chains.append([])
            chains[index] += (event for _, _, event in items)
    return chains


def get_clock_sum(event: Event) -> int:
    return sum((event.clock or {}).values())


def is_before(first: Event, second: Event) -> bool:
    later = second.clock or {}
    return all(count <= later.get(node, 0) for node, count in (first.clock or {}).items())


def _split_into_chains(events: Iterable[Event]) -> list[list[Event]]:
    """Partition the events into chains of the causal order, greedily.

    If one event happens before another, its clock has the smaller sum. So in the order of the sums, an event
    can always go at the end of a chain or start a new one. Of the chains whose last event happens before it,
    it joins the one whose last event has the greatest sum.
    """
    chains: list[list[Event]] = []
    for event in sorted(events, key=get_clock_sum):
        fitting = [candidate for candidate in chains if is_before(candidate[-1], event)]
        if fitting:
            max(fitting, key=lambda candidate: get_clock_sum(candidate[-1])).append(event)
        else:
            chains.append([event])
    return chains
