"""Selects the events that a sequence diagram shows, and replaces the others by gaps.

A run can have millions of messages, and a diagram shows 250 events. `select_rows` leaves out, in this order:

    reason      what is left out                                   example
    start-up    the setup of the nodes                             init, init_ok
    repeated    an exact repeat of an event                        the second heartbeat on a link
    similar     events that differ only in their values            append index=3 to 8, of 1 to 9
    distant     the events farthest from the witness, or the end

The last two apply only while too many events remain. Events are compared only between two landmarks, which
are the clients' messages, faults and phases.
"""

import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Hashable, Sequence
from heapq import nsmallest
from itertools import groupby, takewhile
from typing import Final, Literal, NamedTuple

from dscheck.simulation.execution.envelopes import SETUP_CLIENT
from dscheck.simulation.verdict.diagram.events import Event, FaultEvent, LogEvent, MessageEvent, PhaseEvent

MAX_EVENTS: Final = 250
_MAX_SHOWN_START_UP: Final = 50
"""A longer start-up, such as that of servers, is left out even if it has messages between nodes."""
_MAX_COMPARED: Final = 30_000
"""Only so many events near the witness are compared, because that parses each message."""
_ECHO: Final = re.compile(r"[^{]{0,60}\b(Received|Sent|Sending):? \{.*\btype\b")
"""Matches a log line such as `Received {"src": ..., "type": ...}`."""
_VALUE: Final = re.compile(r'\d+|"[^"]*"')
"""A number or a quoted string."""


class Gap(NamedTuple):
    """Consecutive events that are left out."""

    time: int
    events: Sequence[Event]
    reason: Literal["repeated", "similar", "distant", "start-up"]


Row = Event | Gap


def is_echo(event: Event) -> bool:
    """Return whether it is a log line in which a library for Maelstrom repeats a message."""
    return isinstance(event, LogEvent) and bool(_ECHO.match(event.text))


def select_rows(events: Sequence[Event], start_time: int) -> list[Row]:
    """Return the events to show, and gaps that hold all others. `start_time` is the end of the start-up."""
    start_up = list(takewhile(lambda event: event.time < start_time, events))
    if len(start_up) <= _MAX_SHOWN_START_UP:
        # Of a short start-up, leave out only the leading log lines and `init` and `topology` exchanges.
        start_up = list(takewhile(_is_setup, start_up))
    rows: list[Row] = [Gap(start_up[0].time, start_up, "start-up")] if start_up else []
    events = events[len(start_up) :]
    candidates = _select_nearest(events, _MAX_COMPARED)
    repeats = _find_repeats(candidates)
    candidates = [event for event in candidates if event not in repeats]
    # `similar` includes the repeats, so that a stretch with events of both kinds is labelled "similar".
    similar = (repeats | _find_similar(candidates)) if len(candidates) > MAX_EVENTS else repeats
    shown = set(_select_nearest([event for event in candidates if event not in similar], MAX_EVENTS))
    for is_shown, group in groupby(events, key=lambda event: event in shown):
        stretch = list(group)
        if is_shown or len(stretch) == 1:  # a gap would take as much room as its only event
            rows += stretch
        elif repeats.issuperset(stretch):
            rows.append(Gap(stretch[0].time, stretch, "repeated"))
        elif similar.issuperset(stretch):
            rows.append(Gap(stretch[0].time, stretch, "similar"))
        else:
            rows.append(Gap(stretch[0].time, stretch, "distant"))
    return rows


def _is_setup(event: Event) -> bool:
    return isinstance(event, LogEvent) or (isinstance(event, MessageEvent) and event.client == SETUP_CLIENT)


def _find_repeats(events: Sequence[Event]) -> set[Event]:
    """Return the events that, apart from message ids, equal an earlier one since the last landmark."""
    seen: set[Hashable] = set()
    repeats: set[Event] = set()
    requests: dict[tuple[str, str, str], str] = {}  # the payload, by the sender, the receiver and `msg_id`
    for event in events:
        content: Hashable
        if isinstance(event, LogEvent):
            content = (event.node, event.text)
        elif isinstance(event, MessageEvent) and event.client is None:
            sender, receiver, payload = event.message.sender, event.message.receiver, event.payload
            if "msg_id" in event.body:
                requests[sender, receiver, str(event.body["msg_id"])] = payload
            # Equal acknowledgements of different requests are not repeats.
            request = requests.get((receiver, sender, str(event.body.get("in_reply_to"))))
            content = (sender, receiver, event.message.fate, event.type, payload, request)
        else:  # a landmark
            seen.clear()
            continue
        if content in seen:
            repeats.add(event)
        seen.add(content)
    return repeats


def _find_similar(events: Sequence[Event]) -> set[Event]:
    """Return all but the first two and the last event of each shape between two landmarks."""
    groups: dict[Hashable, list[Event]] = defaultdict(list)
    landmark: Event | None = None
    for event in events:
        if isinstance(event, LogEvent) or (isinstance(event, MessageEvent) and event.client is None):
            groups[landmark, _get_shape(event)].append(event)
        else:
            landmark = event
    return {event for group in groups.values() for event in group[2:-1]}


def _get_shape(event: LogEvent | MessageEvent) -> Hashable:
    """Return what remains of an event without its numbers and quoted strings."""
    if isinstance(event, LogEvent):
        return event.node, _VALUE.sub("", event.text)
    message = event.message
    return message.sender, message.receiver, message.fate, event.type, _VALUE.sub("", event.payload)


def _select_nearest(events: Sequence[Event], count: int) -> list[Event]:
    """Keep the `count` events closest to an aimed fault, and to the witness or else the end, in order.

    The distance of a fault or a phase is divided by 100, so that these are shown from much farther away.
    """
    anchors = [i for i, event in enumerate(events) if isinstance(event, MessageEvent) and event.is_witness]
    hits = [i for i, event in enumerate(events) if isinstance(event, FaultEvent) and event.fault.point]
    anchors = sorted([*hits, *(anchors or [len(events) - 1])])

    def measure_distance(index: int) -> float:
        after = bisect_left(anchors, index)
        distance = min(abs(index - anchor) for anchor in anchors[max(after - 1, 0) : after + 1])
        return distance / 100 if isinstance(events[index], FaultEvent | PhaseEvent) else distance

    return [events[index] for index in sorted(nsmallest(count, range(len(events)), key=measure_distance))]
