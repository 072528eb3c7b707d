"""Find the records that a log has certainly lost.

    ann   send(a) -> offset 0, send(b) -> offset 1, send(c) -> offset 2, send(d) -> offset 3
    bob   poll() -> [[0, a], [2, c]]

Here b is lost, because bob passed its offset without receiving it. But d may only be unread, unless the final
reads lack it.
"""

from collections import defaultdict
from collections.abc import Container, Iterable, Iterator, Mapping
from typing import NamedTuple

import numpy as np

from dscheck.consistency.deliveries import transactions
from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence, format_offset
from dscheck.consistency.deliveries.jepsen_clients import find_final_polls
from dscheck.consistency.deliveries.messages import collect_unreceived, group_by_message, identify
from dscheck.consistency.deliveries.skipped import Skip
from dscheck.consistency.deliveries.unread import list_unread
from dscheck.consistency.log_records import LogRecord, get_offset
from dscheck.consistency.operation_formatting import format_transaction
from dscheck.histories.history import OK


def find_missing(log: IndexedLog, skips: Iterable[Skip], final: MissingRecords) -> list[Occurrence]:
    """Find the acknowledged records that consumers passed or all final reads lack, and torn writes."""
    lost = {skip.send: report_skip(log, skip) for skip in skips if skip.excuse is None}
    return [*_add_missing_at_end(log, lost, final), *_find_torn_writes(log), *_find_unseen(log, lost)]


def _find_unseen(log: IndexedLog, lost: Container[LogRecord]) -> Iterator[Occurrence]:
    """Find the other acknowledged records that even Jepsen's final polls did not return."""
    history, final_polls = log.history, find_final_polls(log.history, log.consumers.is_poll)
    if not final_polls:
        return
    for send in list_unread(log, history.outcome == OK):
        if send.key not in final_polls or send in lost:
            continue
        assign, poll = final_polls[send.key]
        if history.returned[send.row] < history.invoked[assign]:
            sentence = (
                f"{log.format_send(send)}, but no poll returned it, not even the final ones of "
                f"{format_transaction(history, poll)}, which began at the first offset"
            )
            yield Occurrence("unseen", sentence, (send, send._replace(row=assign), send._replace(row=poll)))


def find_unpolled_below_furthest(log: IndexedLog, final: MissingRecords) -> list[Occurrence]:
    """Find acknowledged records that no poll returned, although a poll or a final read reached them."""
    lost = {
        send: report_skip(log, Skip(send, log.furthest[send.key]))
        for send in log.unreceived
        if send.key in log.furthest and get_offset(send) <= get_offset(log.furthest[send.key])
    }
    return _add_missing_at_end(log, lost, final)


def _add_missing_at_end(
    log: IndexedLog, lost: Mapping[LogRecord, Occurrence], final: MissingRecords
) -> list[Occurrence]:
    gone = (report_missing_at_end(log, send, row) for send, row in final.lost.items() if send not in lost)
    return [*lost.values(), *gone]


def report_skip(log: IndexedLog, skip: Skip) -> Occurrence:
    send, poll = skip.send, skip.poll
    missing, polled, records = log.format_value(send), log.format_poll(poll), [send, poll]
    if log.messages[identify(send)].polls:
        missing += f" from offset {send.offset}"
    if skip.before is not None:
        polled += f" after offset {skip.before.offset}"
        if log.history.process[skip.before.row] != log.history.process[poll.row]:
            polled += f" had gone to {log.format_client(skip.before)} of the same group"
        records.append(skip.before)
    if skip.end is not None:
        later = log.senders[poll]
        polled += f", which {log.format_client(later)} sent later, and then reached the end"
        records += [later, poll._replace(row=skip.end)]
    sentence = f"{log.format_send(send)}, and {polled}, but no poll returned {missing}"
    return Occurrence("lost-write", sentence, tuple(records))


def report_missing_at_end(log: IndexedLog, send: LogRecord, row: int) -> Occurrence:
    reader = format_transaction(log.history, row)
    sentence = f"{log.format_send(send)}, but the final read of {reader} reached the end without it"
    return Occurrence("lost-write", sentence, (send, send._replace(row=row)))


def _find_torn_writes(log: IndexedLog) -> Iterator[Occurrence]:
    """Find indeterminate transactions of which some sends were polled and others are missing.

        ann   txn send(a), send(b), send(c)    timed out, so no offsets are known
        bob   poll() -> [[0, a], [1, c]]

    Since a was polled, the transaction committed, and b must be in the log too. The offset of b lies
    above those of the records that preceded its send, here a. It lies below that of a `bound`: a record
    that was sent later, here c. Consumers have passed that whole range without receiving b, so b is
    missing.

    Each poll is also paired with itself, so that its own offset counts as passed.
    """
    history, is_transaction = log.history, log.history.calls("txn")
    batches = [sends for row, sends in log.observed_batches.items() if is_transaction[row]]
    polled = {identify(send) for sends in batches for send in sends if log.messages[identify(send)].polls}
    keys = {record.key for sends in batches for record in sends if identify(record) not in polled}
    if not keys:
        return
    acknowledged, polls = _group_by_key(log.acknowledged), _group_by_key(log.polled)
    located = _group_by_key(log.sends_with_offsets)
    partitions = {
        key: transactions.PartitionCoverage(
            history,
            acknowledged[key] + polls[key],
            [(before, after) for before, after in log.jumps if before.key == key]
            + [(record, record) for record in polls[key]],
        )
        for key in keys
    }
    for sends in batches:
        for send, poll, bound in transactions.find_torn_writes(
            history, sends, log.first_polls, located, partitions
        ):
            if identify(send) not in polled:
                sentence = (
                    f"{log.format_poll(poll)}, sent by the transaction of "
                    f"{log.format_client(send)}, whose {log.format_value(send)} must precede "
                    f"{format_offset(bound)} but is missing: "
                    "it committed partially, or was polled before it committed"
                )
                yield Occurrence("torn-write", sentence, (send, poll, bound))


def _group_by_key(records: Iterable[LogRecord]) -> defaultdict[str, list[LogRecord]]:
    by_key = defaultdict[str, list[LogRecord]](list)
    for record in records:
        by_key[record.key].append(record)
    return by_key


class MissingRecords(NamedTuple):
    """Acknowledged sends, each with the row of the last poll of a final read that lacks it."""

    lost: dict[LogRecord, int]
    """The records that no final read has."""
    lagging: dict[LogRecord, int]
    """The records that some final reads have, and others lack."""
    vanished: list[LogRecord]
    """Earlier polls of records that no final read has, and that may be those of acknowledged sends."""


def compare_final_polls(log: IndexedLog) -> MissingRecords:
    """Find the acknowledged records that final reads lack.

    Final reads are used only if the input declares, by `whole_final_polls`, that each process with such polls
    reads all partitions from the beginning. All marked polls of one process form one final read. That read
    counts only if its last successful poll finds nothing, which shows that it reached the end. It must have
    each record that was acknowledged before its first poll began.
    """
    history, missing = log.history, MissingRecords({}, {}, [])
    if history.final is None or not history.metadata.has_whole_final_polls:
        return missing
    reads = _collect_final_reads(log)
    for send in (send for send in log.sent if history.outcome[send.row] == OK):
        later = [
            (first, last) for first, last in reads if history.returned[send.row] < history.invoked[first]
        ]
        lacking = [last for first, last in later if send in reads[first, last]]
        if lacking and len(lacking) == len(later):
            missing.lost[send] = lacking[0]
        elif lacking:
            missing.lagging[send] = lacking[0]
    if reads:
        missing.vanished.extend(_find_vanished(log, min(history.invoked[first] for first, _ in reads)))
    return missing


def _find_vanished(log: IndexedLog, start: int) -> Iterator[LogRecord]:
    """Yield the unclaimed copies of repeated values that were polled before `start`, and by no final read."""
    history = log.history
    assert history.final is not None
    final = {(poll.key, poll.offset) for poll in log.polled if history.final[poll.row]}
    for message in log.messages_with_unclaimed_copies:
        sends = message.list_sends_without_offset()
        if len(message.sends) > 1 and any(history.outcome[send.row] == OK for send in sends):
            for copy in message.list_unclaimed_copies():
                is_missing = final.isdisjoint([(copy.key, copy.offset), (copy.key, None)])
                if is_missing and history.returned[copy.row] < start:
                    yield copy


def _collect_final_reads(log: IndexedLog) -> dict[tuple[int, int], set[LogRecord]]:
    """Map the first and last row of each final read to the acknowledged sends whose records it lacks."""
    history = log.history
    assert history.final is not None
    rows = defaultdict[int, list[int]](list)
    for row in np.flatnonzero(history.final & history.calls("poll") & (history.outcome == OK)).tolist():
        rows[int(history.process[row])].append(row)
    records = defaultdict[int, list[LogRecord]](list)
    for record in log.polled:
        if history.final[record.row]:
            records[int(history.process[record.row])].append(record)
    nonempty = {record.row for record in log.polled}
    return {
        (polls[0], polls[-1]): _collect_lacking(log, records[process])
        for process, polls in rows.items()
        if polls[-1] not in nonempty
    }


def _collect_lacking(log: IndexedLog, polls: list[LogRecord]) -> set[LogRecord]:
    """Return the sends whose records are certainly not among these polls."""
    history, messages = log.history, group_by_message(log.history, log.sent, polls)
    lacking = collect_unreceived(messages)
    for message in messages.values():
        if all(poll.offset is not None for poll in message.polls):
            # Which send has no copy is unknown. The last to complete is the least likely to be reported.
            sends = sorted(message.list_sends_without_offset(), key=lambda send: history.returned[send.row])
            lacking.update(sends[len(message.list_unclaimed_copies()) :])
        else:  # each poll may have shown another record
            sends = sorted(message.sends, key=lambda send: history.returned[send.row])
            lacking.update(sends[len(message.polls) :])
    return lacking
