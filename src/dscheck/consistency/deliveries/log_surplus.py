"""Find records that a log should not have, or should not have shown yet.

If `send(a)` was called once, `poll() -> [[0, a], [1, a]]` shows a duplicate.
"""

from collections.abc import Iterator, Mapping, Sequence

from dscheck.common.formatting import format_times, join_with_and
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence, format_offset
from dscheck.consistency.deliveries.messages import Message
from dscheck.consistency.log_records import LogRecord


def find_surplus_records(log: IndexedLog) -> list[Occurrence]:
    """Find values that are at more offsets than they had sends, or that were polled before their send."""
    occurrences = []
    for message in log.messages.values():
        if message.polls and not message.sends:
            occurrences.append(_report_unsent(log, message))
        elif message.polls and (duplicate := _find_duplicate(log, message)):
            occurrences.append(duplicate)
    return [*occurrences, *_find_early_polls(log)] if log.history.ordered_in_time else occurrences


def _find_early_polls(log: IndexedLog) -> Iterator[Occurrence]:
    """Find polls that completed before the earliest send that can have written their record began."""
    invoked, returned = log.history.invoked.tolist(), log.history.returned.tolist()
    for poll in log.polled:
        message = log.messages[poll.key, poll.value]
        attempts = message.sends or message.failed
        if not attempts:
            continue
        send = log.senders.get(poll, attempts[0]) if len(message.sends) > 1 else attempts[0]
        if invoked[send.row] <= returned[poll.row]:
            continue
        if message.failed and invoked[message.failed[0].row] <= returned[poll.row]:
            yield _report_aborted(log, poll, message.failed[0])
        else:
            sentence = f"{log.format_poll(poll)}, which {log.format_client(send)} had not begun to send"
            yield Occurrence("unexpected", sentence, (poll, send))


def _report_unsent(log: IndexedLog, message: Message) -> Occurrence:
    """Describe a message that was polled, although it has no send, or only failed ones."""
    poll = message.polls[0]
    if not message.failed:
        return Occurrence("unexpected", f"{log.format_poll(poll)}, which was never sent", (poll,))
    return _report_aborted(log, poll, message.failed[-1])


def _report_aborted(log: IndexedLog, poll: LogRecord, failed: LogRecord) -> Occurrence:
    sentence = f"{log.format_poll(poll)}, which {log.format_client(failed)} failed to send"
    return Occurrence("G1a", sentence, (failed, poll))


def _find_duplicate(log: IndexedLog, message: Message) -> Occurrence | None:
    """Report a message that has more copies than sends."""
    if len(message.sends) == 1 and not message.has_unclaimed_copy():
        return None
    copies = dict[int, LogRecord]()
    for record in (*message.sends, *message.polls):
        if record.offset is not None:
            copies.setdefault(record.offset, record)
    if len(copies) > len(message.sends):
        return _report_duplicate(log, list(copies.values()), format_times(len(message.sends)))
    return _find_early_duplicate(log, message) if len(copies) > 1 and log.history.ordered_in_time else None


def _find_early_duplicate(log: IndexedLog, message: Message) -> Occurrence | None:
    """Report a message that at some time had more copies than sends that had begun.

    In `send(a), poll() -> [[0, a], [1, a]], send(a)`, the second send is too late to explain a copy.
    """
    history, copies = log.history, dict[int | None, LogRecord]()
    # A send accounts for the copy at its offset from its start. A poll proves a copy by its end.
    sightings = [(history.invoked[send.row], send) for send in message.sends if send.offset is not None]
    sightings += [(history.returned[poll.row], poll) for poll in message.polls if poll.offset is not None]
    for time, record in sorted(sightings):
        copies.setdefault(record.offset, record)
        needed = message.sends[len(copies) - 1]
        if len(copies) > 1 and time < history.invoked[needed.row]:
            times = f"{format_times(len(copies) - 1)} before the send of {log.format_client(needed)}"
            return _report_duplicate(log, list(copies.values()), times)
    return None


def _report_duplicate(log: IndexedLog, copies: Sequence[LogRecord], times: str) -> Occurrence:
    sightings = join_with_and(
        f"{format_offset(record)} according to {log.format_client(record)}" for record in copies
    )
    sentence = f"{log.format_value(copies[0])} was sent {times}, but is at {sightings}"
    return Occurrence("duplicate", sentence, tuple(copies))


def find_precommitted_reads(log: IndexedLog, senders: Mapping[LogRecord, LogRecord]) -> Iterator[Occurrence]:
    """Find transactions that polled their own records, which should be visible only after the commit.

    `senders` maps polls to the sends of their records.
    """
    is_transaction = log.history.calls("txn").tolist()
    for poll in log.polled:
        if is_transaction[poll.row] and poll in senders and senders[poll].row == poll.row:
            sentence = f"{log.format_poll(poll)}, which it had sent itself and not committed yet"
            yield Occurrence("precommitted-read", sentence, (poll,))
