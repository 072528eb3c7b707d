"""Count the committed records of a log that no poll returned. They may be lost, or only late.

After `send(a) -> OK, send(a) -> OK, poll() -> [[0, a]]`, one record is unread. A *message* is a partition and
a value, and its *unclaimed copies* are at the offsets that no send returned. A send without an offset may
have any of those. That includes the copy of an attempt that timed out, because a broker may store a retried
message only once.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import cache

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

    If a transaction that sends a and b timed out twice and then succeeded, two copies of a show that one of
    the first two attempts committed. So there must be two copies of b.
    """

    @cache
    def count_unstored(identity: tuple[str, int]) -> int:
        message = log.messages[identity]
        return max(0, len(message.list_sends_without_offset()) - len(message.list_unclaimed_copies()))

    is_committed: npt.NDArray[np.bool_] = log.history.outcome == OK
    is_committed[list(log.observed_batches)] = True
    attempts = defaultdict[tuple[tuple[str, int], ...], list[int]](list)  # the rows, by what they send
    for row, sends in log.indeterminate_batches.items():
        attempts[tuple(map(identify, sends))].append(row)
    for content, rows in attempts.items():
        # An attempt that did not commit leaves all its sends without a record.
        uncommitted = min(count_unstored(identity) // count for identity, count in Counter(content).items())
        is_committed[rows[uncommitted:]] = True
    return is_committed
