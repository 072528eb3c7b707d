"""Count the committed records of a log that no poll returned. They may be lost, or only late.

After `send(a) -> OK, send(a) -> OK, poll() -> [[0, a]]`, one record is unread. A *message* is a partition and
a value, and its *unclaimed copies* are at the offsets that no send returned. A send without an offset may
have any of those. That includes the copy of an attempt that timed out, because a broker may store a retried
message only once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

import numpy as np
import numpy.typing as npt

from dscheck.consistency.deliveries.indexed_log import IndexedLog
from dscheck.consistency.deliveries.messages import Message, identify
from dscheck.consistency.deliveries.records import LogRecord
from dscheck.histories.history import OK


def count_unread(log: IndexedLog, is_committed: npt.NDArray[np.bool_]) -> int:
    """Count the sends of the operations in this mask for which the polls returned no record."""
    mask, count = is_committed.tolist(), 0
    for message in log.messages.values():
        sends = [send for send in message.sends if mask[send.row]]
        count += len(sends) - min(len(sends), _count_received(log, message, sends))
    return count


def _count_received(log: IndexedLog, message: Message, sends: Sequence[LogRecord]) -> int:
    """Return how many different records, which may be those of these sends, the polls have shown."""
    if len(message.sends) == 1:
        return len(message.polls)
    offsets = {poll.offset for poll in message.polls}
    if None in offsets:  # two consumers may have received the same record
        by_consumer = Counter(log.consumers[poll] for poll in message.polls)
        return max(len(offsets) - 1, *by_consumer.values())
    without_offset = sum(send.offset is None for send in sends)
    in_place = offsets.intersection(send.offset for send in sends)
    return len(in_place) + min(without_offset, len(message.list_unclaimed_copies()))


def mark_committed(log: IndexedLog) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that succeeded, or timed out but have a record in the log.

    If the transactions send(a), send(b) and send(a), send(c) both timed out, a copy of a shows that one of
    them committed. Which one is a guess. Operations whose records are all there are preferred, so that no
    record counts as unread without need.
    """
    history, batches = log.history, log.indeterminate_batches
    is_committed: npt.NDArray[np.bool_] = history.outcome == OK
    is_committed[list(log.observed_batches)] = True
    open_batches = {
        row: Counter(map(identify, sends)) for row, sends in batches.items() if not is_committed[row]
    }
    spare = Counter[tuple[str, int]]()  # by message, the copies that no committed send accounts for
    single = Counter[tuple[str, int]]()  # the operations that timed out, and sent only this message
    for identity in {identity for content in open_batches.values() for identity in content}:
        message = log.messages[identity]
        rows = [send.row for send in message.list_sends_without_offset()]
        spare[identity] = len(message.list_unclaimed_copies()) - int(is_committed[rows].sum())
        single[identity] = sum(not is_committed[row] and row not in batches for row in rows)

    def commit(row: int) -> None:
        is_committed[row] = True
        spare.subtract(open_batches.pop(row))

    for row, content in list(open_batches.items()):
        if all(spare[identity] >= count for identity, count in content.items()):
            commit(row)
    for row, content in list(open_batches.items()):
        if any(spare[identity] > single[identity] for identity in content):
            commit(row)
    return is_committed
