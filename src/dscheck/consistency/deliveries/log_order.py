"""Find disagreements about the order of a log's records.

For example, `send(a) -> offset 1` completes, and a later `send(b)` returns offset 0. Each `send` or `poll`
below is one record, whose `key` is its partition and whose `row` is its operation.
"""

from __future__ import annotations

from collections.abc import Iterator

from dscheck.consistency.deliveries.indexed_log import (
    IndexedLog,
    Occurrence,
    OffsetIndex,
    format_offset,
    identify,
)
from dscheck.consistency.deliveries.records import LogRecord, get_offset
from dscheck.histories.history import FAIL, OK


def find_inconsistent_offsets(log: IndexedLog) -> Iterator[Occurrence]:
    """Find offsets that hold two different values, or that two sends returned."""
    by_offset = dict[tuple[str, int | None], LogRecord]()
    for number, record in enumerate((*log.acknowledged, *log.polled)):
        other = by_offset.setdefault((record.key, record.offset), record)
        # The sends come first in this loop. Two sends must not share an offset, even with equal values.
        is_second_send = number < len(log.acknowledged) and other is not record
        if is_second_send or other.value != record.value:
            sentence = (
                f"{format_offset(record)} holds {log.format_value(other)} according to "
                f"{log.format_client(other)}, but {log.format_value(record)} according to "
                f"{log.format_client(record)}"
            )
            yield Occurrence("inconsistent-offsets", sentence, (other, record))


def find_nonmonotonic_sends(log: IndexedLog, *, per_process: bool) -> Iterator[Occurrence]:
    """Find sends whose offset is not above that of a send that preceded them.

    The sends are visited in order of invocation. A second pass over them, in order of completion,
    advances alongside, so that `greatest` covers exactly the sends that completed before the current one
    began.
    """
    history = log.history
    if not history.ordered_in_time:
        return
    sends, polls = _locate_sends(log)
    greatest: dict[str, LogRecord] = {}  # by partition, the completed send with the greatest offset
    latest: dict[tuple[int, str], LogRecord] = {}  # by sender and partition
    by_completion = iter(sorted(sends, key=lambda send: history.returned[send.row]))
    completed = next(by_completion, None)
    for send in sends:
        while completed is not None and history.returned[completed.row] < history.invoked[send.row]:
            greatest[completed.key] = max(greatest.get(completed.key, completed), completed, key=get_offset)
            completed = next(by_completion, None)
        # The sends of one operation must be in order too, and with `per_process` those of one process.
        sender = int(history.process[send.row]) if per_process else send.row
        by_real_time = None if per_process else greatest.get(send.key)
        for before in (by_real_time, latest.get((sender, send.key))):
            if before is not None and get_offset(send) <= get_offset(before):
                sentence = (
                    f"{log.format_send(before)}, but {log.format_client(send)} later sent "
                    f"{log.format_value(send)} to offset {send.offset}"
                )
                evidence = [polls[record] for record in (before, send) if record in polls]
                yield Occurrence("nonmonotonic-send", sentence, (before, send, *evidence))
        if history.outcome[send.row] == OK:  # any other may take effect after later sends
            latest[sender, send.key] = send


def _locate_sends(log: IndexedLog) -> tuple[list[LogRecord], dict[LogRecord, LogRecord]]:
    """Return the sends whose offsets are known, and the poll of each that returned no offset.

    After `send(a) -> OK`, or such a send with an unknown outcome, `poll() -> [[3, a]]` shows that the send
    has the offset 3, unless a was sent again. If the log has several copies of a, the first counts.
    """
    if len(log.acknowledged) == len(log.sent):
        return log.acknowledged, {}
    first_polls: dict[tuple[str, int], LogRecord] = {}  # for each message, a poll of its lowest offset
    for poll in log.polled:
        if poll.offset is not None:
            message = identify(poll)
            first_polls[message] = min(first_polls.get(message, poll), poll, key=get_offset)
    sends, polls = [], {}
    for send in log.sent:
        message, outcome = identify(send), log.history.outcome[send.row]
        if outcome == OK and send.offset is not None:
            sends.append(send)
        elif outcome != FAIL and log.send_counts[message] == 1 and message in first_polls:
            located = send._replace(offset=first_polls[message].offset)
            sends.append(located)
            polls[located] = first_polls[message]
    return sends, polls


def find_nonconsecutive_polls(log: IndexedLog) -> Iterator[Occurrence]:
    """Find consumers that went back, or that skipped a record which some other poll returned."""
    index = OffsetIndex(log.polled)
    for before, after in log.successive_polls:
        sentence = f"{log.format_client(after)} polled {format_offset(after)} after offset {before.offset}"
        if get_offset(after) <= get_offset(before):
            yield Occurrence("nonmonotonic-poll", sentence, (before, after))
        elif skipped := index.find_between(before, after):
            yield Occurrence(
                "poll-skip",
                f"{sentence}, but {log.format_poll(skipped[0])}",
                (skipped[0], before, after),
            )
