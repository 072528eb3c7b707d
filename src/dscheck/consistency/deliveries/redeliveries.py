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

from bisect import insort
from typing import Final, NamedTuple

import numpy as np

from dscheck.common.formatting import format_times
from dscheck.consistency.deliveries.queue_calls import QueueCalls
from dscheck.consistency.deliveries.settlements import Windows
from dscheck.consistency.groups import Rows
from dscheck.consistency.level_result import Finding
from dscheck.consistency.operation_formatting import cite
from dscheck.histories.history import NEVER, OK
from dscheck.histories.values import Codes

_NONE: Final = -1


class _Redelivery(NamedTuple):
    delivery: int
    settled: int
    """The row of the earlier delivery, which `ack` settled."""
    ack: int


def find_forgotten_acks(calls: QueueCalls, windows: Windows) -> Finding:
    history = calls.history
    is_redelivered = windows.is_delivery & (calls.count(calls.surplus) > 0)[calls.element[windows.row]]
    guessed = _replay(calls, _choose_acks(calls, windows, is_redelivered))
    if not guessed and history.ordered_in_time:
        return Finding()
    is_ambiguous = windows.mark_mixed(calls.element[windows.row])
    is_repeated = calls.count(calls.puts)[calls.element[windows.row]] > 1
    is_guess = is_ambiguous & is_repeated if history.ordered_in_time else is_ambiguous | is_repeated
    if found := _replay(calls, _choose_acks(calls, windows, is_redelivered & ~is_guess)):
        return _report(calls, found, is_ambiguous=found[0].ack in windows.row[is_ambiguous])
    if history.ordered_in_time:
        return Finding(
            inconclusive=f"{cite(history, guessed[0].delivery)} may repeat a message that was acked, but its "
            "value was sent several times, and the acks name no element: record it as their argument"
        )
    if not (windows.spread(is_redelivered) & windows.is_ack & (history.outcome[windows.row] == OK)).any():
        return Finding()
    element = calls.format_element(windows.row[is_redelivered][0])
    return Finding(inconclusive=f"{element} was delivered again, and no real time shows when it was acked")


def _choose_acks(calls: QueueCalls, windows: Windows, is_followed: Rows) -> Codes:
    """Return, by the row of a delivery in `is_followed`, the row of its confirmed ack, if it has one."""
    history = calls.history
    last_redelivery = np.full(len(history), _NONE)
    np.maximum.at(last_redelivery, calls.element[calls.surplus], history.invoked[calls.surplus])
    is_used = windows.spread(is_followed)
    windows, is_followed = windows.select(is_used), is_followed[is_used]
    deadlines = np.where(is_followed, last_redelivery[calls.element[windows.row]], _NONE)
    is_confirmed = windows.is_ack & (history.outcome[windows.row] == OK)
    acks = [_NONE] * len(history)
    open_deliveries: list[tuple[int, int]] = []
    columns = (windows.row, windows.change, windows.is_last, is_confirmed, deadlines)
    for row, change, is_last, confirms, deadline in zip(*(one.tolist() for one in columns), strict=True):
        if change > 0:
            insort(open_deliveries, (deadline, row))
        elif change < 0:
            deadline, delivery = open_deliveries.pop(0 if confirms else -1)
            if confirms and deadline != _NONE:
                acks[delivery] = row
        if is_last:
            open_deliveries.clear()
    return np.array(acks, np.int64)


def _replay(calls: QueueCalls, acks: Codes) -> list[_Redelivery]:
    """Return the deliveries that need more messages than were sent. `acks` is from `_choose_acks`."""
    history = calls.history
    is_acked = calls.count(np.flatnonzero(acks != _NONE)) > 0
    deliveries = calls.sort(calls.deliveries[is_acked[calls.element[calls.deliveries]]], history.invoked)
    own_acks = acks[deliveries]
    columns = (
        deliveries,
        calls.rank(deliveries) == 0,
        history.process[deliveries],
        history.invoked[deliveries] if history.ordered_in_time else np.zeros_like(deliveries),
        calls.count_earlier(calls.puts, deliveries, calls.sent_at),
        own_acks,
        history.process[own_acks],
        history.returned[own_acks],
    )
    found = []
    message_count, acknowledged_at, settled = 0, NEVER, _NONE
    # A process orders its own ack and take, even where the times do not.
    settled_by_process: dict[int, int] = {}
    for row, is_first, process, invoked, put_count, ack, acker, ack_end in zip(
        *(column.tolist() for column in columns), strict=True
    ):
        if is_first:
            message_count, acknowledged_at, settled_by_process = min(put_count, 1), NEVER, {}
        earlier = settled if acknowledged_at < invoked else settled_by_process.get(process, _NONE)
        if earlier != _NONE and (acknowledged_at < invoked or acks[earlier] < row):
            if message_count >= put_count:
                found.append(_Redelivery(row, earlier, int(acks[earlier])))
                continue
            message_count, acknowledged_at, settled_by_process = message_count + 1, NEVER, {}
        if ack != _NONE:
            settled_by_process.setdefault(acker, row)
            if ack_end < acknowledged_at:
                acknowledged_at, settled = ack_end, row
    return sorted(found)


def _report(calls: QueueCalls, found: list[_Redelivery], *, is_ambiguous: bool) -> Finding:
    history, (delivery, settled, ack) = calls.history, found[0]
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
    count = int(calls.count_earlier(calls.puts, np.array([delivery]), calls.sent_at)[0])
    if count > 1:
        details.append(f"By then, {element} was added {format_times(count)}, and acked as often.")
    return calls.build_finding(
        "forgotten-ack", "redelivery after a confirmed ack", sentence, found[0], len(found), details
    )
