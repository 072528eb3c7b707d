"""Group the records of a log by message: a partition and a value.

    send(a) -> offset 0,  send(a) timed out,  poll() -> [[0, a], [3, a]]

The message a has two sends and two copies. The first send claims the copy at 0. The copy at 3 is unclaimed,
and can only come from a send that returned no offset, or be a duplicate.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from itertools import takewhile

from dscheck.consistency.log_records import LogRecord, get_offset
from dscheck.histories.history import FAIL, OK, History


class Message:
    """All sends and polls of one value in one partition. Each list is in order of invocation."""

    __slots__ = ("failed", "polls", "sends")

    def __init__(self) -> None:
        self.sends: list[LogRecord] = []
        """The sends that succeeded, or may have."""
        self.failed: list[LogRecord] = []
        self.polls: list[LogRecord] = []

    def list_sends_without_offset(self) -> list[LogRecord]:
        return [send for send in self.sends if send.offset is None]

    def has_unclaimed_copy(self) -> bool:
        if len(self.sends) != 1:
            return bool(self.list_unclaimed_copies())
        claimed = self.sends[0].offset
        for poll in self.polls:  # noqa: SIM110 (twice as fast as `any`)
            if poll.offset != claimed and poll.offset is not None:
                return True
        return False

    def list_unclaimed_copies(self) -> list[LogRecord]:
        """Return the first poll of each offset that no send returned, from the lowest offset up."""
        claimed = {None, *(send.offset for send in self.sends)}
        copies = {poll.offset: poll for poll in reversed(self.polls) if poll.offset not in claimed}
        return sorted(copies.values(), key=get_offset)

    def find_certain_senders(self, history: History) -> dict[LogRecord, LogRecord]:
        """Map each poll to the send that wrote its record, where only one can have.

        A send's offset proves that only if no earlier attempt timed out. Otherwise the broker may have
        recognised a retry, and have returned the offset of that attempt.
        """
        if len(self.sends) == 1:
            return dict.fromkeys(self.polls, self.sends[0])
        by_offset = dict[int | None, LogRecord]()
        for send in takewhile(lambda send: history.outcome[send.row] == OK, self.sends):
            if send.offset is not None:
                by_offset.setdefault(send.offset, send)
        others, copies = self.list_sends_without_offset(), self.list_unclaimed_copies()
        if len(others) == len(copies) == 1:
            by_offset[copies[0].offset] = others[0]
        return {poll: by_offset[poll.offset] for poll in self.polls if poll.offset in by_offset}


def group_by_message(
    history: History, sent: Iterable[LogRecord], polled: Iterable[LogRecord]
) -> dict[tuple[str, int], Message]:
    messages, is_failed = defaultdict[tuple[str, int], Message](Message), (history.outcome == FAIL).tolist()
    for send in sent:
        message = messages[send.key, send.value]
        (message.failed if is_failed[send.row] else message.sends).append(send)
    for poll in polled:
        messages[poll.key, poll.value].polls.append(poll)
    return dict(messages)


def collect_unreceived(messages: Mapping[tuple[str, int], Message]) -> set[LogRecord]:
    """Return the sends that returned an offset, and whose records no poll can have returned.

    If a message was sent once, any copy counts. Otherwise a copy at another offset may be of another send.
    """
    unreceived = set[LogRecord]()
    for message in messages.values():
        if message.polls and len(message.sends) == 1:
            continue
        polled = {poll.offset for poll in message.polls}
        if None not in polled:
            unreceived.update(
                send for send in message.sends if send.offset is not None and send.offset not in polled
            )
    return unreceived


def identify(record: LogRecord) -> tuple[str, int]:
    return record.key, record.value
