"""Find the messages of a queue that were delivered again after a confirmed ack.

    put(1), take() -> 1, ack(1), take() -> 1            the broker forgot the ack
    put(1), take() -> 1, ack(1) times out, take() -> 1  correct: the ack may not have arrived
    put(1), put(1), take() -> 1, ack(1), take() -> 1    correct: that is the other message

The calls are replayed in the order of time. All deliveries of an element count as deliveries of one message,
until an ack of that message has completed. The next delivery then needs a further put. No other assignment of
deliveries to messages needs fewer puts.

Where a settlement has a choice, an ack gets the open delivery whose element is the first to stop coming back,
and a nack gets the last. If that choice fails for values that were sent once, every choice does. For repeated
values it is only a guess, so a violation counts only if it remains without their ambiguous acks.
"""

from __future__ import annotations

from bisect import insort
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.formatting import format_times
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.settlements import Windows
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite
from dscheck.histories.history import NEVER, OK
from dscheck.histories.values import NIL

_HARMLESS: Final = -1
"""The time of the last redelivery of an element that has none."""


class _Redelivery(NamedTuple):
    settled: int
    """The row of the delivery that `ack` settled."""
    ack: int
    delivery: int


@dataclass(slots=True)
class _Message:
    number: int
    """It needs this many puts of its element."""
    acknowledged_at: int = NEVER
    """When its first confirmed ack completed."""
    first_ack: tuple[int, int] | None = None
    """The rows of the settled delivery and of that ack."""
    acks: dict[int, tuple[int, int]] = field(default_factory=dict)
    """The same for each process that has acknowledged it."""


def find_forgotten_acks(calls: QueueCalls, windows: Windows) -> Finding:
    history = calls.history
    is_redelivered = windows.is_delivery & (calls.count(calls.surplus) > 0)[calls.element[windows.row]]
    is_relevant = windows.spread(is_redelivered)
    windows, is_redelivered = windows.select(is_relevant), is_redelivered[is_relevant]
    is_ambiguous = _mark_ambiguous(calls, windows)
    is_repeated = calls.count(calls.puts)[calls.element[windows.row]] > 1
    if history.ordered_in_time:
        is_exact = is_redelivered & ~(is_ambiguous & is_repeated)
    else:
        is_exact = is_redelivered & ~is_ambiguous & ~is_repeated
    if found := _replay(calls, windows, is_exact):
        return _report(calls, found, is_ambiguous=found[0].ack in windows.row[is_ambiguous])
    if not history.ordered_in_time:
        if not (windows.is_ack & (history.outcome[windows.row] == OK)).any():
            return Finding()
        element = calls.format_element(windows.row[is_redelivered][0])
        return Finding(
            inconclusive=f"{element} was delivered again, and no real time shows when it was acked"
        )
    if (is_exact != is_redelivered).any() and (found := _replay(calls, windows, is_redelivered)):
        return Finding(
            inconclusive=f"{cite(history, found[0].delivery)} may repeat a message that was acked, but its "
            "value was sent several times, and the acks name no element: record it as their argument"
        )
    return Finding()


def _mark_ambiguous(calls: QueueCalls, windows: Windows) -> Rows:
    """Return the calls of the windows that have deliveries of several elements."""
    elements = calls.element[windows.row]
    first = elements[np.searchsorted(windows.window, windows.window)]
    return windows.spread(windows.is_delivery & (elements != first))


def _replay(calls: QueueCalls, windows: Windows, is_followed: Rows) -> list[_Redelivery]:
    """Return the redeliveries after a confirmed ack of one of the deliveries in `is_followed`."""
    history, rows = calls.history, windows.row
    last_redelivery = np.full(len(history), _HARMLESS)
    np.maximum.at(last_redelivery, calls.element[calls.surplus], history.invoked[calls.surplus])
    deadlines = np.where(is_followed, last_redelivery[calls.element[rows]], _HARMLESS)
    settled_by: dict[int, int] = {}
    open_deliveries = defaultdict[int, list[tuple[int, int]]](list)
    is_confirmed = windows.is_ack & (history.outcome[rows] == OK)
    columns = (rows, windows.window, windows.change, is_confirmed, deadlines)
    for row, window, change, confirms, deadline in zip(*(column.tolist() for column in columns), strict=True):
        if change > 0:
            insort(open_deliveries[window], (deadline, row))
        elif change < 0:
            deadline, delivery = open_deliveries[window].pop(0 if confirms else -1)
            if confirms and deadline != _HARMLESS:
                settled_by[delivery] = row
    deliveries = calls.deliveries[last_redelivery[calls.element[calls.deliveries]] != _HARMLESS]
    messages: dict[int, _Message] = {}
    found = []
    columns = (
        deliveries,
        calls.element[deliveries],
        history.process[deliveries],
        history.invoked[deliveries] if history.ordered_in_time else np.zeros_like(deliveries),
        calls.count_earlier(calls.puts, deliveries),
    )
    for row, element, process, invoked, put_count in zip(*(one.tolist() for one in columns), strict=True):
        message = messages.get(element) or messages.setdefault(element, _Message(1))
        earlier = message.first_ack if message.acknowledged_at < invoked else message.acks.get(process)
        if earlier and (earlier[1] < row or message.acknowledged_at < invoked):
            if message.number >= put_count:
                found.append(_Redelivery(*earlier, row))
                continue
            message = messages[element] = _Message(message.number + 1)
        if (ack := settled_by.get(row)) is not None:
            if (acker := int(history.process[ack])) != NIL:
                message.acks.setdefault(acker, (row, ack))
            if (returned := int(history.returned[ack])) < message.acknowledged_at:
                message.acknowledged_at, message.first_ack = returned, (row, ack)
    return found


def _report(calls: QueueCalls, found: list[_Redelivery], *, is_ambiguous: bool) -> Finding:
    history, (settled, ack, delivery) = calls.history, found[0]
    element = calls.format_element(delivery)
    sentence = (
        f"{cite(history, ack)} confirmed {cite(history, settled)}, but {cite(history, delivery)} later "
        f"received {element} again"
    )
    details = []
    if is_ambiguous:
        details.append(
            "The ack names no element, and its consumer had other open deliveries. But however they are "
            "matched with the acks, some message came back after its ack."
        )
    count = int(calls.count_earlier(calls.puts, np.array([delivery]))[0])
    if count > 1:
        details.append(f"By then, {element} was added {format_times(count)}, and acked as often.")
    return calls.build_finding(
        "forgotten-ack", "redelivery after a confirmed ack", sentence, found[0], len(found), details
    )
