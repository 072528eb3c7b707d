"""Find the acknowledged records that a consumer went past, and that no poll returned.

    ann   send(a), send(b), send(c)
    bob   poll() -> [[0, a], [1, c]],  poll() -> []

If the send of b returned an offset, a jump over that offset shows the skip. Here it returned none, but b
belongs between a and c, by the order of ann's sends. A producer that retries may store b after c. So bob must
also have reached the end, and the history must show no other sends of one producer out of order. The sends of
different producers are not compared: one that returns no offset may only have put its record into a buffer.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from dscheck.consistency.deliveries.consumers import Run, find_jumps
from dscheck.consistency.deliveries.indexed_log import IndexedLog, OffsetIndex
from dscheck.consistency.deliveries.messages import identify
from dscheck.consistency.deliveries.send_order import SendOrder
from dscheck.consistency.log_records import LogRecord, get_place
from dscheck.histories.history import OK


class Skip(NamedTuple):
    """A send whose record is missing, and a poll of another record at its offset or beyond it."""

    send: LogRecord
    poll: LogRecord
    before: LogRecord | None = None
    """If a rebalance may have preceded `poll`: an earlier poll of the same member or group."""
    end: int | None = None
    """If only the order of the sends shows the skip: the row of the empty poll that followed."""
    excuse: int | None = None
    """The row of a call that may explain the skip. Without one, the record is lost."""


def find_skips(log: IndexedLog) -> dict[LogRecord, Skip]:
    """Return a skip for each send that has any: one without an excuse if possible."""
    skips: dict[LogRecord, Skip] = {}
    for skip in (*_find_by_offset(log), *_find_by_order(log)):
        if skip.send not in skips or (skip.excuse is None and skips[skip.send].excuse is not None):
            skips[skip.send] = skip
    return skips


def _find_by_offset(log: IndexedLog) -> Iterator[Skip]:
    if not log.unreceived:
        return
    by_offset = {(poll.key, poll.offset): poll for poll in log.polled}
    for send in log.unreceived:
        if (send.key, send.offset) in by_offset:
            yield Skip(send, by_offset[send.key, send.offset])
    index = OffsetIndex(log.unreceived)
    for run in (*log.consumers.runs, *log.consumers.shared_runs):
        for before, after in find_jumps(log.locate(run.records)):
            for send in index.find_between(before, after):
                if run.is_shared:
                    yield Skip(send, after, before, excuse=log.consumers.find_excuse(send, after))
                else:
                    yield Skip(send, after)


def _find_by_order(log: IndexedLog) -> list[Skip]:
    history = log.history
    missing = defaultdict[tuple[int, str], list[LogRecord]](list)  # by producer and partition
    for send in (send for message in log.messages.values() if not message.polls for send in message.sends):
        if history.outcome[send.row] == OK:
            missing[int(history.process[send.row]), send.key].append(send)
    if not missing or (len(log.acknowledged) == len(log.sent) and not log.polled_without_offset):
        return []
    for sends in missing.values():
        sends.sort(key=get_place)
    runs = (*log.consumers.runs, *log.consumers.shared_runs)
    skips = [skip for run in runs for skip in _find_in_run(log, run, missing)]
    return [] if skips and any(SendOrder(log, per_process=True).find_violations()) else skips


def _find_in_run(
    log: IndexedLog, run: Run, missing: Mapping[tuple[int, str], Sequence[LogRecord]]
) -> Iterator[Skip]:
    """Find the missing sends that belong after the start of a run, and before one of its records."""
    history, first, end = log.history, run.records[0], log.consumers.find_end(run)
    if end is None:
        return
    for producer, polls in _group_by_producer(log, run).items():
        sends, received = missing.get((producer, first.key), ()), sorted(polls, key=get_place)
        start = 0 if first.offset == 0 else bisect_left(sends, get_place(received[0]), key=get_place)
        if history.ordered_in_time:  # a send that began after the first poll is beyond its records too
            polled_at = history.returned[first.row]
            start = min(start, bisect_left(sends, polled_at, key=lambda send: history.invoked[send.row]))
        for send in sends[start : bisect_left(sends, get_place(received[-1]), key=get_place)]:
            later = received[bisect_right(received, get_place(send), key=get_place)]
            if send.offset is None or (later.offset is None and polls[later].offset is None):
                excuse = log.consumers.find_excuse(send, polls[later]) if run.is_shared else None
                yield Skip(send, polls[later], end=end, excuse=excuse)


def _group_by_producer(log: IndexedLog, run: Run) -> dict[int, dict[LogRecord, LogRecord]]:
    """For each producer, map its successful sends of unique values to their first polls in a run."""
    polls = defaultdict[int, dict[LogRecord, LogRecord]](dict)
    for poll in run.records:
        sends = log.messages[identify(poll)].sends
        if len(sends) == 1 and log.history.outcome[sends[0].row] == OK:
            polls[int(log.history.process[sends[0].row])].setdefault(sends[0], poll)
    return polls
