"""The records of a log, indexed for the searches for anomalies.

    row 0   ann   send(a) -> offset 0, send(b) -> offset 1
    row 1   bob   poll() -> [[0, a], [1, b]]

This history has two sent and two polled records.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cached_property
from typing import NamedTuple

from dscheck.consistency.deliveries.consumers import Consumers, find_jumps
from dscheck.consistency.deliveries.messages import Message, collect_unreceived, group_by_message
from dscheck.consistency.level_result import Edge
from dscheck.consistency.log_records import LogRecord, extract_records, get_offset, get_place
from dscheck.consistency.operation_formatting import format_transaction, format_value
from dscheck.histories.history import INFO, OK, History


class IndexedLog:
    """The sends and polls of all partitions, and the phrases by which reports name them."""

    def __init__(self, history: History) -> None:
        self.history = history
        self.sent, self.polled = extract_records(history)
        is_ok = (history.outcome == OK).tolist()
        self.acknowledged = [send for send in self.sent if is_ok[send.row] and send.offset is not None]
        """The successful sends that returned an offset."""
        self.polled_without_offset = [poll for poll in self.polled if poll.offset is None]
        self.consumers = Consumers(history, self.polled)
        self.messages = group_by_message(history, self.sent, self.polled)
        """By partition and value."""

    @cached_property
    def run_numbers(self) -> dict[LogRecord, int]:
        """For each poll, the index of its run."""
        return {poll: number for number, run in enumerate(self.consumers.runs) for poll in run.records}

    @cached_property
    def jumps(self) -> list[tuple[LogRecord, LogRecord]]:
        """The successive records of a run whose offsets are not consecutive."""
        jumps = (jump for run in self.consumers.runs for jump in find_jumps(run.records))
        return sorted(jumps, key=lambda jump: get_place(jump[1]))

    @cached_property
    def messages_with_unclaimed_copies(self) -> list[Message]:
        """The messages that were polled at an offset which none of their sends returned."""
        messages = (message for message in self.messages.values() if message.has_unclaimed_copy())
        return sorted(messages, key=lambda message: min(map(get_place, message.list_unclaimed_copies())))

    @cached_property
    def unreceived(self) -> list[LogRecord]:
        """The sends that returned an offset, and whose records no poll returned."""
        missing = collect_unreceived(self.messages)
        return [send for send in self.acknowledged if send in missing]

    @cached_property
    def furthest(self) -> dict[str, LogRecord]:
        """By partition, a poll of the highest offset."""
        return {poll.key: poll for poll in sorted(self.locate(self.polled), key=get_offset)}

    @cached_property
    def senders(self) -> dict[LogRecord, LogRecord]:
        """For each poll, the send that wrote its record, where that is certain."""
        senders: dict[LogRecord, LogRecord] = {}
        for message in self.messages.values():
            senders |= message.find_certain_senders(self.history)
        return senders

    @cached_property
    def first_seen(self) -> dict[tuple[str, int | None], int]:
        """By partition and offset, the earliest completion of a poll. It is empty without real time."""
        if not self.history.ordered_in_time:
            return {}
        returned = self.history.returned.tolist()
        polls = sorted(self.polled, key=lambda poll: -returned[poll.row])
        return {(poll.key, poll.offset): returned[poll.row] for poll in polls}

    @cached_property
    def first_polls(self) -> dict[LogRecord, LogRecord]:
        """For each send of a message that was sent once, the first poll of it by another operation.

        The poll of any other message may show a duplicate, and so does not prove that a send took effect.
        """
        returned, first_polls = self.history.returned.tolist(), {}
        for message in self.messages.values():
            if len(message.sends) == 1:
                (send,) = message.sends
                if polls := [poll for poll in reversed(message.polls) if poll.row != send.row]:
                    first_polls[send] = min(polls, key=lambda poll: returned[poll.row])
        return first_polls

    @cached_property
    def indeterminate_batches(self) -> dict[int, list[LogRecord]]:
        """By row, the sends of each indeterminate operation that has several."""
        is_indeterminate = (self.history.outcome == INFO).tolist()
        by_row = defaultdict[int, list[LogRecord]](list)
        for send in self.sent:
            if is_indeterminate[send.row]:
                by_row[send.row].append(send)
        return {row: sends for row, sends in by_row.items() if len(sends) > 1}

    @cached_property
    def observed_batches(self) -> dict[int, list[LogRecord]]:
        """The `indeterminate_batches` of which some send was polled.

        Such an operation must have committed, so its other records must be in the log too.
        """
        batches = self.indeterminate_batches.items()
        return {row: sends for row, sends in batches if any(send in self.first_polls for send in sends)}

    @cached_property
    def sends_with_offsets(self) -> list[LogRecord]:
        """The sends whose offsets are known from an acknowledgement or a poll."""
        polled = (
            send._replace(offset=poll.offset)
            for send, poll in self.first_polls.items()
            if send.offset is None and poll.offset is not None
        )
        return [*self.acknowledged, *polled]

    def locate(self, polls: Sequence[LogRecord]) -> Sequence[LogRecord]:
        """Give each poll without an offset the one that its send returned; drop it if there is none."""
        if not self.polled_without_offset:
            return polls
        located = (
            poll._replace(offset=self.senders.get(poll, poll).offset) if poll.offset is None else poll
            for poll in polls
        )
        return [poll for poll in located if poll.offset is not None]

    def format_send(self, send: LogRecord) -> str:
        return f"{self.format_client(send)} sent {self.format_value(send)} to {format_offset(send)}"

    def format_poll(self, poll: LogRecord) -> str:
        return f"{self.format_client(poll)} polled {self.format_value(poll)} from {format_offset(poll)}"

    def format_client(self, record: LogRecord) -> str:
        return format_transaction(self.history, record.row)

    def format_value(self, record: LogRecord) -> str:
        return format_value(self.history.values.value(record.value))


class Occurrence(NamedTuple):
    name: str
    sentence: str
    records: tuple[LogRecord, ...]
    """The records whose operations are the witness."""
    edges: tuple[Edge, ...] = ()


class OffsetIndex:
    def __init__(self, records: Iterable[LogRecord]) -> None:
        self._records = defaultdict[str, list[LogRecord]](list)
        self._offsets = defaultdict[str, list[int]](list)
        for record in sorted(records, key=get_offset):
            self._records[record.key].append(record)
            self._offsets[record.key].append(get_offset(record))

    def find_between(self, before: LogRecord, after: LogRecord) -> Sequence[LogRecord]:
        """Return the records strictly between two records of one partition."""
        offsets = self._offsets[before.key]
        start, end = bisect_right(offsets, get_offset(before)), bisect_left(offsets, get_offset(after))
        return self._records[before.key][start:end]


def format_offset(record: LogRecord) -> str:
    """Return `offset 3 of key orders`."""
    offset = "an unknown offset" if record.offset is None else f"offset {record.offset}"
    return offset + (f" of key {record.key}" if record.key else "")
