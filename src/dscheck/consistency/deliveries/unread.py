"""Find the committed records of a log that no poll returned, and say why they may be lost or only late.

After `send(a) -> OK, send(a) -> OK, poll() -> [[0, a]]`, one record is unread. A send without an offset may
have any unclaimed copy. That includes the copy of an attempt that timed out, because a broker may store a
retried message only once.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Doubt
from dscheck.common.formatting import plural
from dscheck.common.option_names import format_option
from dscheck.consistency.deliveries.indexed_log import IndexedLog
from dscheck.consistency.deliveries.messages import Message, identify
from dscheck.consistency.deliveries.skipped import Skip
from dscheck.consistency.log_records import LogRecord, get_offset, get_place
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.histories.history import OK

_NAME: Final = "unread-records"
_FINAL_READ_REMEDY: Final = (
    "let one consumer read the whole log from its start, mark its polls as final, and add the hint "
    "whole_final_polls"
)


def list_unread(log: IndexedLog, is_committed: npt.NDArray[np.bool_]) -> list[LogRecord]:
    """Return the sends of the operations in this mask for which the polls returned no record.

    If the offsets do not show which sends of a message those are, the latest are taken.
    """
    mask, unread = is_committed.tolist(), list[LogRecord]()
    for message in log.messages.values():
        if message.polls and len(message.sends) == 1:
            continue
        sends, polled = (
            [send for send in message.sends if mask[send.row]],
            {poll.offset for poll in message.polls},
        )
        sends.sort(key=lambda send: 1 if send.offset is None else 0 if send.offset in polled else 2)
        unread += sends[_count_received(log, message, sends) :]
    return sorted(unread, key=get_place)


def explain_unread(log: IndexedLog, unread: Sequence[LogRecord], skips: Mapping[LogRecord, Skip]) -> Doubt:
    """Name the unread record that is most likely lost, and say what would decide that."""
    history = log.history
    are_acknowledged = all(history.outcome[send.row] == OK for send in unread)
    count = plural(len(unread), "acknowledged record" if are_acknowledged else "committed record")
    doubt = _explain_excused(log, skips) or _explain_overtaken(log, unread) or _explain_last(log, unread)
    return Doubt(f"polling ended with {count} unread: {doubt.reason}", doubt.remedy, name=_NAME)


def _explain_excused(log: IndexedLog, skips: Mapping[LogRecord, Skip]) -> Doubt | None:
    for send, poll, _, _, excuse in skips.values():
        if excuse is not None:
            history = log.history
            call = (
                f"the {history.functions[history.function[excuse]]} of {format_transaction(history, excuse)}"
            )
            return Doubt(
                f"{log.format_send(send)}, and {log.format_poll(poll)}, but {call} may have moved the group "
                f"past {log.format_value(send)}",
                _FINAL_READ_REMEDY,
                name=_NAME,
            )
    return None


def _explain_overtaken(log: IndexedLog, unread: Sequence[LogRecord]) -> Doubt | None:
    """Describe a record that is unread, although one at a higher offset or of a later send was polled."""
    history = log.history
    # By partition, and without real time also by producer: the last of the sends that were polled.
    producers = [0] * len(history) if history.ordered_in_time else history.process.tolist()
    polls = {send: poll for poll, send in log.senders.items()}
    latest = {(producers[send.row], send.key): send for send in sorted(polls, key=get_place)}
    for send in unread:
        furthest, later = log.furthest.get(send.key), latest.get((producers[send.row], send.key))
        if send.offset is not None and furthest is not None:
            if send.offset < get_offset(furthest):
                lossless = format_option("consistency", "lossless")
                return Doubt(
                    f"{log.format_send(send)}, and {log.format_poll(furthest)}, but that consumer may have "
                    f"started or resumed beyond {log.format_value(send)}",
                    f"if the consumers together read the partition from its start, use {lossless}; "
                    f"otherwise {_FINAL_READ_REMEDY}",
                    name=_NAME,
                )
        elif later is not None and history.returned[send.row] < history.invoked[later.row]:
            return Doubt(
                f"{log.format_send(send)}, and {log.format_poll(polls[later])}, which was sent later, but "
                f"no offset shows that a consumer passed {log.format_value(send)}",
                f"record the offsets of sends and polls, or {_FINAL_READ_REMEDY}",
                name=_NAME,
            )
    return None


def _explain_last(log: IndexedLog, unread: Sequence[LogRecord]) -> Doubt:
    """Describe a record that is beyond all those that were polled."""
    history, last_polls = log.history, {poll.key: poll.row for poll in log.polled}
    for send in unread:
        empty = log.consumers.find_last_empty_poll(send.key)
        if empty is None or empty < last_polls.get(send.key, -1):
            continue
        if not history.ordered_in_time or history.returned[send.row] < history.invoked[empty]:
            return Doubt(
                f"{log.format_send(send)}, and {format_transaction(history, empty)} polled nothing, but a "
                "poll may be empty before the end",
                _FINAL_READ_REMEDY,
                name=_NAME,
            )
    return Doubt(log.format_send(unread[0]), "poll every partition to its end", name=_NAME)


def _count_received(log: IndexedLog, message: Message, sends: Sequence[LogRecord]) -> int:
    """Return how many different records, which may be those of these sends, the polls have shown."""
    offsets = {poll.offset for poll in message.polls}
    if None in offsets:  # two consumers may have received the same record
        by_consumer = Counter(log.run_numbers[poll] for poll in message.polls)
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
