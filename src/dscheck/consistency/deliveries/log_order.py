"""Find disagreements about the offsets of a log's records, and consumers that do not read them in order.

For example, `send(a) -> offset 1` and `poll() -> [[1, b]]` disagree.
"""

from collections import Counter
from collections.abc import Iterator

import numpy as np

from dscheck.common.formatting import plural
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence, OffsetIndex, format_offset
from dscheck.consistency.log_records import LogRecord, get_offset


def find_inconsistent_offsets(log: IndexedLog) -> Iterator[Occurrence]:
    """Find offsets that hold two different values, or that two sends returned."""
    claimed = {(send.key, send.offset) for send in log.acknowledged}
    if len(claimed) == len(log.acknowledged) and not log.messages_with_unclaimed_copies:
        return  # each poll agrees with the only send of its offset
    by_offset = dict[tuple[str, int], LogRecord]()
    for number, record in enumerate((*log.acknowledged, *log.polled)):
        if record.offset is None:
            continue
        other = by_offset.setdefault((record.key, record.offset), record)
        # The sends come first in this loop. Two sends must not share an offset, even with equal values.
        is_second_send = number < len(log.acknowledged) and other is not record
        if is_second_send and other.value == record.value:
            clients = f"{log.format_client(other)} and {log.format_client(record)}"
            sentence = f"{clients} both sent {log.format_value(record)} to {format_offset(record)}"
            yield Occurrence("inconsistent-offsets", sentence, (other, record))
        elif other.value != record.value:
            sentence = (
                f"{format_offset(record)} holds {log.format_value(other)} according to "
                f"{log.format_client(other)}, but {log.format_value(record)} according to "
                f"{log.format_client(record)}"
            )
            yield Occurrence("inconsistent-offsets", sentence, (other, record))


def find_nonconsecutive_polls(log: IndexedLog) -> Iterator[Occurrence]:
    """Find consumers that went back, or that skipped a record which some other poll returned."""
    keys = {before.key for before, _ in log.jumps}
    index = OffsetIndex(poll for poll in log.polled if poll.key in keys)
    for before, after in log.jumps:
        if get_offset(after) <= get_offset(before):
            yield Occurrence("nonmonotonic-poll", _format_move(log, before, after), (before, after))
        elif skipped := index.find_between(before, after):
            sentence = f"{_format_move(log, before, after)}, but {log.format_poll(skipped[0])}"
            yield Occurrence("poll-skip", sentence, (skipped[0], before, after))


def explain_late_moves(log: IndexedLog) -> str | None:
    """Describe a consumer that went back or skipped more often than its calls that timed out can explain.

    Each of those may move it once, at any later time. So one of its moves is wrong, but it is open which.
    """
    history, jumps = log.history, log.consumers.list_late_jumps()
    index, moves = OffsetIndex(log.polled if jumps else ()), Counter[tuple[int, str]]()
    late_rows = np.flatnonzero(log.consumers.is_late)
    for before, after in jumps:
        if get_offset(after) <= get_offset(before) or index.find_between(before, after):
            process = int(history.process[after.row])
            moves[process, after.key] += 1
            count = int(((history.process[late_rows] == process) & (late_rows < after.row)).sum())
            if moves[process, after.key] > count:
                return (
                    f"{_format_move(log, before, after)}, and has moved more often than its "
                    f"{plural(count, 'call')} that timed out can explain: after a timeout, record an assign, "
                    "or continue as a new process"
                )
    return None


def _format_move(log: IndexedLog, before: LogRecord, after: LogRecord) -> str:
    return f"{log.format_client(after)} polled {format_offset(after)} after offset {before.offset}"
