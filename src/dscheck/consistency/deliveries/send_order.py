"""Find sends whose records are in the log in another order than they were sent in.

    send(b) -> offset 1,  then send(a) -> offset 0

If a send returned no offset, a poll of its value shows where it is. That is ambiguous if the value was sent
more than once, so the check has two parts:

* `SendOrder.find_violations` reports only what is out of order whichever send wrote which copy.
* `SendOrder.explain_doubt` tries one assignment of copies to sends. If that is in order, the level holds.

Between the two, the verdict is undecided. Both assume that the log has no more duplicates than the counts
prove.
"""

from collections import defaultdict, deque
from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import NamedTuple

from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence
from dscheck.consistency.deliveries.messages import Message, identify
from dscheck.consistency.deliveries.send_matching import explain_equal_values, match_copies
from dscheck.consistency.log_records import LogRecord, get_offset
from dscheck.histories.history import NEVER


class _Placement(NamedTuple):
    """A send, and the record that gives its offset: a poll, or the send itself."""

    send: LogRecord
    record: LogRecord

    @property
    def offset(self) -> int:
        return get_offset(self.record)


class _Inversion(NamedTuple):
    """Two sends of which the later is not at a higher offset."""

    before: _Placement
    after: _Placement


class SendOrder:
    """Compares the order of a log's sends with that of their offsets.

    A send precedes the later sends of its operation, and those that began after it had completed. With
    `per_process`, the latter must be of the same process.
    """

    def __init__(self, log: IndexedLog, *, per_process: bool) -> None:
        history = log.history
        self._log, self._invoked, self._returned = log, history.invoked.tolist(), history.returned.tolist()
        self._clients = history.process.tolist() if per_process else [0] * len(history)
        """By row. Only sends of one client are compared, so without `per_process` all have the same."""
        self._ambiguous: list[Message] = []
        """The messages of which it is open which send wrote which copy."""
        self._certain_copies: dict[LogRecord, LogRecord] = {}
        """For the other messages, a poll of the record of each send that returned no offset."""
        self._first_copies: list[_Placement] = []
        """Upper bounds for the duplicated messages; see `_bound_first_copy`."""
        for message in log.messages_with_unclaimed_copies:
            sends, copies = message.list_sends_without_offset(), message.list_unclaimed_copies()
            is_only_attempt = len(message.sends) + len(message.failed) == 1
            if len(sends) == 1 and (len(copies) == 1 or is_only_attempt):  # of duplicates, the first counts
                self._certain_copies[sends[0]] = copies[0]
                continue
            if sends:
                self._ambiguous.append(message)
            if message.sends and len(copies) > len(sends):
                self._first_copies += self._bound_first_copy(message, copies[0])

    def find_violations(self) -> Iterator[Occurrence]:
        """Find the sends that are certainly out of order."""
        log = self._log
        bounds = [pair for message in self._ambiguous for pair in self._list_bounds(message)]
        lower = [lower for lower, _ in bounds]
        upper = [upper for _, upper in bounds] + self._first_copies
        for before, after in self._find_inversions(self._certain_copies, lower, upper):
            sentence = self._format(before, after)
            polled = (one.send for one in (before, after) if one.record != one.send)
            if repeated := [send for send in polled if len(log.messages[identify(send)].sends) > 1]:
                values = " or ".join(map(log.format_value, repeated))
                sentence += (
                    f"; no other send of {values} explains this, unless the log has duplicated a record"
                )
            records = (before.send, before.record, after.send, after.record)
            yield Occurrence("nonmonotonic-send", sentence, records)

    def explain_doubt(self) -> str | None:
        """Return why the order is unknown; None if an assignment of copies to sends is in order."""
        if not self._ambiguous:
            return None
        due = [placement for message in self._ambiguous for placement in self._list_due_copies(message)]
        copies = match_copies(self._log) | self._certain_copies
        inversions = self._find_inversions(copies, due, self._first_copies)
        problem = self._format(*inversions[0]) if inversions else self._describe_early_poll(copies)
        return problem and explain_equal_values(problem)

    def _describe_early_poll(self, copies: Mapping[LogRecord, LogRecord]) -> str | None:
        log = self._log
        for send, copy in copies.items():
            if send not in self._certain_copies and (
                log.first_seen.get((copy.key, copy.offset), NEVER) < self._invoked[send.row]
            ):
                return f"{log.format_poll(copy)} before {log.format_client(send)} sent it"
        return None

    # -- what is known of a message whose sends are indistinguishable

    def _list_bounds(self, message: Message) -> Iterator[tuple[_Placement, _Placement]]:
        """Yield lower and upper bounds on the offsets of the sends that returned none.

        Suppose that three sends have the copies at 2, 5 and 7. Those at 2 and 5 have different sends, of
        which one is not the first. So the second send, or one that began later, is at or below 5: an upper
        bound. Likewise the second last to complete, or one that completed earlier, is at or above 5. Each
        copy that may be a duplicate, or of another client, loosens the bounds by one copy.
        """
        sends, copies = message.list_sends_without_offset(), message.list_unclaimed_copies()
        for own in self._group_by_client(sends):
            foreign = max(len(sends), len(copies)) - len(own)
            latest_first = sorted(own, key=lambda send: -self._returned[send.row])
            for index in range(len(copies) - foreign):
                yield (
                    _Placement(latest_first[index], copies[-1 - foreign - index]),
                    _Placement(own[index], copies[foreign + index]),
                )

    def _bound_first_copy(self, message: Message, copy: LogRecord) -> list[_Placement]:
        """Return an upper bound for a duplicated message: no copy is older than the first attempt."""
        attempts = sorted(message.sends + message.failed, key=lambda send: send.row)
        has_one_client = len(self._group_by_client(attempts)) == 1
        return [_Placement(attempts[0], copy)] if has_one_client else []

    def _list_due_copies(self, message: Message) -> Iterator[_Placement]:
        """Pair the nth successful send with the nth copy, which exists by its completion unless one is lost.

        After `send(a) -> OK, send(b) -> OK, send(a) timed out`, the log [b, a] is in order if the first a is
        lost. But at-least-once sees a copy for each successful send, so both levels must not hold together.
        """
        sends, copies = message.list_sends_without_offset(), message.list_unclaimed_copies()
        successful = [send for send in sends if self._returned[send.row] != NEVER]
        if len(copies) >= len(successful):
            for own in self._group_by_client(sorted(successful, key=lambda send: self._returned[send.row])):
                yield from map(_Placement, own, copies)

    def _group_by_client(self, sends: Sequence[LogRecord]) -> list[list[LogRecord]]:
        groups = defaultdict[int, list[LogRecord]](list)
        for send in sends:
            groups[self._clients[send.row]].append(send)
        return list(groups.values())

    # -- comparisons

    def _find_inversions(
        self, copies: Mapping[LogRecord, LogRecord], lower: Sequence[_Placement], upper: Sequence[_Placement]
    ) -> list[_Inversion]:
        """Compare the sends that returned an offset or have one of `copies`, and the bounds on others."""
        sends = self._log.sent
        records = [copies.get(send, send) for send in sends] if copies else sends
        if not lower and not upper and self._are_in_order(records):
            return []
        placed = [
            _Placement(*pair) for pair in zip(sends, records, strict=True) if pair[1].offset is not None
        ]
        inversions = list(self._compare_operations([*placed, *lower], [*placed, *upper]))
        if attempts := self._find_storing_attempts([after.record for _, after in inversions], copies):
            later = (one._replace(send=attempts.get(one.record, one.send)) for one in placed)
            inversions = list(self._compare_operations([*placed, *lower], [*later, *upper]))
        by_operation = sorted(placed, key=lambda one: (one.send.row, one.send.key))
        inversions += (
            _Inversion(before, after)
            for before, after in pairwise(by_operation)
            if (before.send.row, before.send.key) == (after.send.row, after.send.key)
            and after.offset <= before.offset
        )
        return sorted(inversions, key=lambda inversion: inversion.after.send.row)

    def _are_in_order(self, records: Sequence[LogRecord]) -> bool:
        """Whether the offsets are distinct, and no send precedes one with a lower offset.

        `records` has the record of each send. This fast test spares a correct log the search for witnesses.
        """
        partitions = defaultdict[tuple[int, str], list[tuple[int, int, int]]](list)
        for send, record in zip(self._log.sent, records, strict=True):
            if record.offset is not None:
                partitions[self._clients[send.row], send.key].append((record.offset, send.row, send.position))
        for entries in partitions.values():
            entries.sort()
            latest_start, previous_offset, positions = -1, None, dict[int, int]()
            for offset, row, position in entries:
                if offset == previous_offset or self._returned[row] < latest_start:
                    return False
                if position < positions.get(row, 0):
                    return False
                latest_start = max(latest_start, self._invoked[row])
                previous_offset, positions[row] = offset, position
        return True

    def _compare_operations(
        self, earlier: Sequence[_Placement], later: Sequence[_Placement]
    ) -> Iterator[_Inversion]:
        """Yield each of `later` that is not above all of `earlier` that had completed when it began."""
        invoked, returned, clients = self._invoked, self._returned, self._clients
        by_completion = deque(sorted(earlier, key=lambda placement: returned[placement.send.row]))
        highest: dict[tuple[int, str], _Placement] = {}  # by client and partition, among the completed sends
        for after in sorted(later, key=lambda placement: placement.send.row):
            while by_completion and returned[by_completion[0].send.row] < invoked[after.send.row]:
                completed = by_completion.popleft()
                group = clients[completed.send.row], completed.send.key
                if completed.offset > highest.setdefault(group, completed).offset:
                    highest[group] = completed
            before = highest.get((clients[after.send.row], after.send.key))
            if before is not None and after.offset <= before.offset:
                yield _Inversion(before, after)

    def _find_storing_attempts(
        self, too_low: Sequence[LogRecord], copies: Mapping[LogRecord, LogRecord]
    ) -> dict[LogRecord, LogRecord]:
        """Map sends that returned too low an offset to earlier attempts that may have stored their records.

        In `send(a) timed out, send(b) -> 1, send(a) -> 0`, the broker may have recognised the retry, and have
        returned the offset of the first attempt. An attempt explains one record, unless it has one of
        `copies`, or is needed for an unclaimed copy.
        """
        by_message = defaultdict[tuple[str, int], set[LogRecord]](set)
        for record in too_low:
            by_message[identify(record)].add(record)
        attempts = {}
        for identity, records in by_message.items():
            message = self._log.messages[identity]
            others = message.list_sends_without_offset()
            unused = (send for send in others if send not in copies)
            timed_out = deque(send for send in unused if self._returned[send.row] == NEVER)
            spare = len(others) - len(message.list_unclaimed_copies())
            for retry in sorted(records.intersection(message.sends), key=get_offset):
                if spare > 0 and timed_out and timed_out[0].row < retry.row:
                    attempts[retry], spare = timed_out.popleft(), spare - 1
        return attempts

    def _format(self, before: _Placement, after: _Placement) -> str:
        log, first = self._log, before.send._replace(offset=before.offset)
        return (
            f"{log.format_send(first)}, but {log.format_client(after.send)} later sent "
            f"{log.format_value(after.send)} to offset {after.offset}"
        )
