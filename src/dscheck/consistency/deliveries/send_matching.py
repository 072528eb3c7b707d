"""Choose which send wrote which copy of a value that was sent several times.

    ann   send(a) timed out
    bob   send(a) -> OK,  send(b) -> OK
    cat   poll() -> [[0, a], [1, b], [2, a]]

Bob's a must precede b, so it gets the offset 0, and ann's gets 2. The choice is greedy: each record, from the
lowest offset up, goes to the send that completed first among those that can be next. If every send is an
operation of its own, and the log is correct and was polled from its start, the result is in real-time order.
Otherwise it is a guess, so the caller checks it.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import accumulate

from dscheck.consistency.deliveries.indexed_log import IndexedLog
from dscheck.consistency.deliveries.messages import Message
from dscheck.consistency.log_records import LogRecord, get_offset
from dscheck.histories.history import NEVER


def match_copies(log: IndexedLog) -> dict[LogRecord, LogRecord]:
    """Map sends that returned no offset to polls of their records."""
    partitions = defaultdict[str, list[Message]](list)
    for (key, _), message in log.messages.items():
        partitions[key].append(message)
    times = log.history.invoked.tolist(), log.history.returned.tolist()
    matchers = (_Matcher(messages, *times) for messages in partitions.values())
    return dict(pair for matcher in matchers for pair in matcher.match(log.first_seen))


def guess_senders(log: IndexedLog) -> dict[LogRecord, LogRecord]:
    """Extend `log.senders`, which maps polls to the sends of their records, by a guess for the others.

    Unlike `match_copies`, this ignores the order of the log, and tries to avoid dirty reads. Each copy, in
    the order in which they were seen, goes to a send that had begun by then: to one whose operation polled
    nothing if possible, and otherwise to the first to complete.
    """
    invoked, returned = log.history.invoked.tolist(), log.history.returned.tolist()
    polling_rows = {poll.row for poll in log.polled}
    senders: dict[LogRecord, LogRecord] = {}
    for message in (message for message in log.messages.values() if message.sends):
        by_offset: dict[int | None, LogRecord] = {}
        waiting, begun = deque(message.list_sends_without_offset()), list[tuple[bool, int, LogRecord]]()
        offsets = [copy.offset for copy in message.list_unclaimed_copies()]
        key = message.sends[0].key
        for seen, offset in sorted((log.first_seen.get((key, offset), NEVER), offset) for offset in offsets):
            while waiting and invoked[waiting[0].row] < seen:
                send = waiting.popleft()
                heappush(begun, (send.row in polling_rows, returned[send.row], send))
            if begun:
                by_offset[offset] = heappop(begun)[-1]
        by_offset |= {send.offset: send for send in message.sends if send.offset is not None}
        senders |= {poll: by_offset.get(poll.offset, message.sends[0]) for poll in message.polls}
    return senders | log.senders


def explain_equal_values(problem: str) -> str:
    """Return the reason for an undecided verdict, if a guess of this module has led to this problem."""
    return (
        f"perhaps {problem}. Equal values hide which send wrote which record: send unique values, or record "
        "the offset of each send"
    )


class _Matcher:
    """Visits the records of one partition in order of their offsets.

    A send is pending until it has a record, or is overtaken: a send that began after its completion has got a
    record, so its own must be lost or unread. A pending send is ready if it began before all other pending
    sends had completed, and before the next record was polled.
    """

    def __init__(self, messages: Sequence[Message], invoked: Sequence[int], returned: Sequence[int]) -> None:
        self._invoked, self._returned = invoked, returned
        self._claimed = {send for message in messages for send in message.sends if send.offset is not None}
        self._copies = [copy for message in messages for copy in message.list_unclaimed_copies()]
        self._copies_left = Counter(copy.value for copy in self._copies)
        # The next three hold the sends that have no offset yet, by value.
        self._waiting = defaultdict[int, deque[LogRecord]](deque)
        """In order of invocation."""
        self._ready = defaultdict[int, list[tuple[int, int, LogRecord]]](list)
        """A heap, by time of completion. Of those that timed out, the latest is first, since the earlier ones
        may be needed to explain a retry's offset."""
        self._overtaken = defaultdict[int, list[LogRecord]](list)
        sends = [send for message in messages for send in message.sends]
        for send in sends:
            if send.offset is None:
                self._waiting[send.value].append(send)
        self._pending = {send for send in sends if send in self._claimed or self._copies_left[send.value]}
        self._by_completion = deque(sorted(self._pending, key=lambda send: returned[send.row]))
        self._latest_start = -1
        """The latest invocation among the sends that have a record so far."""

    def match(
        self, first_seen: Mapping[tuple[str, int | None], int]
    ) -> Iterator[tuple[LogRecord, LogRecord]]:
        """Yield pairs of a send and a poll of its record. `first_seen` is that of the `IndexedLog`."""
        records = sorted([*self._claimed, *self._copies], key=lambda one: (get_offset(one), one))
        # A record exists by the time that it, or any record above it, was polled.
        seen = (first_seen.get((record.key, record.offset), NEVER) for record in reversed(records))
        for record, exists_by in zip(records, reversed(list(accumulate(seen, min))), strict=True):
            send = record if record in self._claimed else self._take_send(record.value, exists_by)
            if send is not None:
                self._pending.discard(send)
                self._latest_start = max(self._latest_start, self._invoked[send.row])
                if send is not record:
                    yield send, record

    def _take_send(self, value: int, exists_by: int) -> LogRecord | None:
        """Remove and return the best send for the next copy of a value; None if the copy is a duplicate."""
        waiting, ready, overtaken = self._waiting[value], self._ready[value], self._overtaken[value]
        deadline = min(self._find_deadline(), exists_by)
        while waiting and self._invoked[waiting[0].row] < deadline:
            send = waiting.popleft()
            heappush(ready, (self._returned[send.row], -send.row, send))
        while ready and ready[0][0] < self._latest_start:
            overtaken.append(heappop(ready)[-1])
        self._copies_left[value] -= 1
        if ready:
            return heappop(ready)[-1]
        if self._copies_left[value] >= len(waiting) + len(overtaken):  # enough copies remain for all sends
            return None
        return waiting.popleft() if waiting else overtaken.pop()

    def _find_deadline(self) -> int:
        while self._by_completion:
            send = self._by_completion[0]
            if send in self._pending and self._returned[send.row] >= self._latest_start:
                return self._returned[send.row]
            self._by_completion.popleft()
        return NEVER
