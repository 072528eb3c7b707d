"""Find sends whose records are in the log in another order than they were sent in.

    send(b) -> offset 1,  then send(a) -> offset 0

If a send returned no offset, a poll of its value shows where it is. That is ambiguous if the value was sent
more than once, so the check has two parts:

* `find_nonmonotonic_sends` reports only what is out of order whichever send wrote which copy.
* `explain_unknown_order` tries one assignment of copies to sends. If that is in order, the level holds.

Between the two, the verdict is undecided. Both assume that the log has no more duplicates than the counts
prove. Each `send` or `poll` below is one record, whose `key` is its partition and whose `row` is its
operation.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from dscheck.consistency.deliveries.indexed_log import IndexedLog, Occurrence
from dscheck.consistency.deliveries.messages import Message
from dscheck.consistency.deliveries.records import LogRecord, get_offset
from dscheck.consistency.deliveries.send_matching import match_copies
from dscheck.histories.history import OK, History


class _Placement(NamedTuple):
    """A send, and the record that gives its offset: a poll, or the send itself."""

    send: LogRecord
    record: LogRecord
    is_bound: bool = False
    """Whether this only bounds the offsets of several sends of one value; see `_list_upper_bounds`."""

    @property
    def offset(self) -> int:
        return get_offset(self.record)


def find_nonmonotonic_sends(log: IndexedLog, *, per_process: bool) -> Iterator[Occurrence]:
    """Find sends whose offset is not above that of a send that preceded them.

    With `per_process`, a send precedes only the later sends of its own process.
    """
    history, known = log.history, _place_sends(log, _find_certain_copies(log))
    inversions = list(_compare_by_sender(history, known, per_process=per_process))
    if not per_process:
        messages = log.messages_with_unclaimed_copies
        lower = [bound for message in messages for bound in _list_lower_bounds(history, message)]
        upper = [bound for message in messages for bound in _list_upper_bounds(message)]
        inversions += _compare_by_real_time(history, [*known, *lower], [*known, *upper])
    for before, after in sorted(inversions, key=lambda pair: pair[1].send.row):
        sentence = _format_inversion(log, before, after)
        if bounds := [log.format_value(one.send) for one in (before, after) if one.is_bound]:
            sentence += f"; the other sends of {' and '.join(bounds)} cannot explain this order"
        yield Occurrence(
            "nonmonotonic-send", sentence, (before.send, before.record, after.send, after.record)
        )


def explain_unknown_order(log: IndexedLog, *, per_process: bool) -> str | None:
    """Return why the order of the sends is unknown; None if an assignment of copies to sends is in order."""
    history = log.history
    ambiguous = [message for message in log.messages_with_unclaimed_copies if _is_ambiguous(message)]
    if not ambiguous:
        return None
    placed = _place_sends(log, match_copies(history, log.messages))
    inversions = list(_compare_by_sender(history, placed, per_process=per_process))
    if not per_process:
        due = [placement for message in ambiguous for placement in _list_due_copies(history, message)]
        inversions += _compare_by_real_time(history, [*placed, *due], placed)
    if not inversions:
        return None
    return (
        f"perhaps {_format_inversion(log, *inversions[0])}. Equal values hide which send wrote which record: "
        "send unique values, or record the offset of each send"
    )


def _is_ambiguous(message: Message) -> bool:
    """Whether it is open which copy a send without an offset wrote. Of duplicates, the first counts."""
    count = len(message.list_sends_without_offset())
    has_other_attempts = len(message.sends) + len(message.failed) > 1
    return count > 1 or (count == 1 and has_other_attempts and len(message.list_unclaimed_copies()) > 1)


def _find_certain_copies(log: IndexedLog) -> dict[LogRecord, LogRecord]:
    """Map each send that has no offset and no ambiguity to a poll of its record."""
    return {
        send: message.list_unclaimed_copies()[0]
        for message in log.messages_with_unclaimed_copies
        if not _is_ambiguous(message)
        for send in message.list_sends_without_offset()
    }


def _place_sends(log: IndexedLog, copies: Mapping[LogRecord, LogRecord]) -> list[_Placement]:
    """Return the sends that returned an offset or have one of these copies, in order of invocation."""
    placements = (_Placement(send, copies.get(send, send)) for send in log.sent)
    return [placement for placement in placements if placement.record.offset is not None]


def _list_upper_bounds(message: Message) -> list[_Placement]:
    """Pair sends with copies, so that the send or one that began later is at or below the copy.

    If the copies are at 2, 5 and 7, then those at 2 and 5 have different sends, of which at least one is not
    the first. So the second send is paired with 5. Each duplicate moves the pairs up by one copy. The first
    attempt is always paired with the lowest copy.
    """
    sends, copies = message.list_sends_without_offset(), message.list_unclaimed_copies()
    duplicates = max(0, len(copies) - len(sends))
    pairs = list(zip(sends, copies[duplicates:], strict=False)) if _is_ambiguous(message) else []
    if duplicates and message.sends and (pairs or not sends):
        pairs.append((min(message.sends + message.failed, key=lambda send: send.row), copies[0]))
    return [_Placement(send, copy, is_bound=len(message.sends) > 1) for send, copy in pairs]


def _list_lower_bounds(history: History, message: Message) -> list[_Placement]:
    """Pair sends with copies, so that the send or one that completed earlier is at or above the copy."""
    if not _is_ambiguous(message):
        return []
    sends = sorted(message.list_sends_without_offset(), key=lambda send: history.returned[send.row])
    pairs = zip(reversed(sends), reversed(message.list_unclaimed_copies()[: len(sends)]), strict=False)
    return [_Placement(send, copy, is_bound=len(message.sends) > 1) for send, copy in pairs]


def _list_due_copies(history: History, message: Message) -> list[_Placement]:
    """Pair the nth successful send with the nth copy, which must exist by its completion unless one is lost.

    After `send(a) -> OK, send(b) -> OK, send(a) timed out`, the log [b, a] is in order if the first a is
    lost. But at-least-once sees a copy for each successful send, so both levels must not hold together.
    """
    successful = [send for send in message.list_sends_without_offset() if history.outcome[send.row] == OK]
    successful.sort(key=lambda send: history.returned[send.row])
    copies = message.list_unclaimed_copies()
    return list(map(_Placement, successful, copies)) if len(copies) >= len(successful) else []


def _compare_by_sender(
    history: History, placements: Sequence[_Placement], *, per_process: bool
) -> Iterator[tuple[_Placement, _Placement]]:
    """Yield the sends that are out of order within an operation, or with `per_process` within a process."""
    in_operation: dict[tuple[int, str], _Placement] = {}  # the latest send, by row and partition
    in_process: dict[tuple[int, str], _Placement] = {}
    for placement in placements:
        row, key = placement.send.row, placement.send.key
        before = in_operation.get((row, key))
        in_operation[row, key] = placement
        if per_process:
            sender = int(history.process[row]), key
            before = before or in_process.get(sender)
            if history.outcome[row] == OK:  # any other may take effect after later operations
                in_process[sender] = placement
        if before is not None and placement.offset <= before.offset:
            yield before, placement


def _compare_by_real_time(
    history: History, earlier: Sequence[_Placement], later: Sequence[_Placement]
) -> Iterator[tuple[_Placement, _Placement]]:
    """Yield each of `later` that is not above all of `earlier` that had completed when it began."""
    invoked, returned = history.invoked.tolist(), history.returned.tolist()
    by_completion = deque(sorted(earlier, key=lambda placement: returned[placement.send.row]))
    highest: dict[str, _Placement] = {}  # by partition, among the sends that have completed so far
    for placement in sorted(later, key=lambda placement: placement.send.row):
        while by_completion and returned[by_completion[0].send.row] < invoked[placement.send.row]:
            completed = by_completion.popleft()
            if completed.offset > highest.setdefault(completed.send.key, completed).offset:
                highest[completed.send.key] = completed
        before = highest.get(placement.send.key)
        if before is not None and placement.offset <= before.offset:
            yield before, placement


def _format_inversion(log: IndexedLog, before: _Placement, after: _Placement) -> str:
    return (
        f"{log.format_send(before.send._replace(offset=before.offset))}, but {log.format_client(after.send)} "
        f"later sent {log.format_value(after.send)} to offset {after.offset}"
    )
