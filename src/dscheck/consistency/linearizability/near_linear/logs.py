"""Check the linearizability of a log, such as a Kafka partition, by the offsets of its records.

The offsets give the order of the sends, so no search is needed. Here that order contradicts real time:

    time  process  operation
    1-2   ann      send(a) -> offset 1
    3-4   bob      send(b) -> offset 0

A linearization exists if and only if each offset has one record, the order of the offsets respects real time,
each record can have been sent before it was polled, and each consumer continues where its last poll ended. A
record that was neither acknowledged nor polled is ignored: a linearization with it remains one without it.

A `send` appends its argument and returns the offset, and a `poll` returns [offset, value] pairs. An `assign`
lets a consumer start at another position. A `commit` is accepted, but constrains nothing here.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

from dscheck.consistency.operation_formatting import cite, format_value
from dscheck.consistency.type_interface.algorithm import NotApplicableError, Violation
from dscheck.histories.history import INFO, OK, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, NIL
from dscheck.specifications.log import NO_OFFSET

_FUNCTIONS: Final = frozenset({"send", "poll", "assign", "commit"})


class _PolledRecord(NamedTuple):
    value: int
    """The code of its value."""
    poll: int
    """The row of the first poll that returned it."""


def find_violation(history: History, rows: Sequence[int]) -> Violation | None:
    return _PartitionChecker(history, rows).find_violation()


class _PartitionChecker:
    """Checks one partition of a log. The checks run in order, since each fills a table for the next."""

    def __init__(self, history: History, rows: Sequence[int]) -> None:
        self._history, self._rows = history, rows
        self._function = [history.functions[number] for number in history.function[rows].tolist()]
        self._polls = {
            row: records
            for row, function in zip(rows, self._function, strict=True)
            if function == "poll" and history.outcome[row] == OK and (records := self._parse_poll(row))
        }
        """By row: the offset and value of each record, for the successful polls that returned any."""
        self._senders: dict[int, int] = {}
        """By offset: the row that sent the record."""
        self._rank: dict[int, int] = {}
        """By offset: the number of records before it. Offsets may have gaps."""

    def find_violation(self) -> Violation | None:
        if unsupported := set(self._function) - _FUNCTIONS:
            raise NotApplicableError(f"{min(unsupported)} is not one of {', '.join(sorted(_FUNCTIONS))}")
        return (
            self._find_offset_conflict()
            or self._find_real_time_conflict()
            or next(self._find_position_jumps(), None)
        )

    def _parse_poll(self, row: int) -> list[tuple[int, int]]:
        value, result = self._history.values.value, int(self._history.result[row])
        pairs = () if result == NIL else self._get_items(result)
        records = [self._get_items(pair) for pair in pairs or ()]
        if pairs is None or any(
            not pair or len(pair) != 2 or type(value(pair[0])) is not int for pair in records
        ):
            raise NotApplicableError(f"{cite(self._history, row)} did not return a list of [offset, value]")
        return [(value(pair[0]), pair[1]) for pair in records if pair]

    def _get_items(self, code: int) -> Sequence[int] | None:
        values = self._history.values
        is_list = COMPOUND <= code < ATOM and values.kinds[code - COMPOUND] == LIST
        return values.item_codes(code) if is_list else None

    def _find_offset_conflict(self) -> Violation | None:
        """Find two records at one offset, or a polled record that was never sent there."""
        history, sends_without_offset = self._history, defaultdict[int, list[int]](list)
        for row, function in zip(self._rows, self._function, strict=True):
            offset = history.values.value(int(history.result[row])) if history.outcome[row] == OK else None
            if function != "send":
                continue
            if offset is None or offset == NO_OFFSET:
                sends_without_offset[int(history.argument[row])].append(row)
            elif type(offset) is not int:
                raise NotApplicableError(f"{cite(history, row)} did not return an offset")
            elif (other := self._senders.setdefault(offset, row)) != row:
                sends = f"{cite(history, other)} and {cite(history, row)}"
                return (other, row), f"{sends} were both assigned offset {offset}"
        unmatched_polls: dict[int, _PolledRecord] = {}
        for row, records in self._polls.items():
            for offset, value in records:
                if offset in self._senders:
                    other = self._senders[offset]
                    expected = int(history.argument[other])
                else:
                    expected, other = unmatched_polls.setdefault(offset, _PolledRecord(value, row))
                if value != expected:
                    seen, wanted = (format_value(history.values.value(code)) for code in (value, expected))
                    return (other, row), (
                        f"{cite(history, row)} has {seen} at offset {offset}, "
                        f"but {cite(history, other)} has {wanted} there"
                    )
        return self._match_senders(unmatched_polls, sends_without_offset)

    def _match_senders(
        self, polled: dict[int, _PolledRecord], sends_without_offset: dict[int, list[int]]
    ) -> Violation | None:
        """Match polled records to the sends that returned no offset; report a record that has no sender.

        `polled` has, by offset, the records whose offsets no send returned. `sends_without_offset` has the
        rows that sent each value. If send(a) timed out and a poll returned [5, a], that send gets offset 5.
        If a poll also returned [6, a], one of the two records has no sender.
        """
        history, offsets = self._history, defaultdict[int, list[int]](list)
        for offset, (value, _) in polled.items():
            offsets[value].append(offset)
        for value, value_offsets in offsets.items():
            senders = sends_without_offset.pop(value, [])
            if len(value_offsets) > len(senders):
                row = polled[value_offsets[-1]].poll
                text = format_value(history.values.value(value))
                record = f"{text} at offset {value_offsets[-1]}"
                return (row,), f"{cite(history, row)} observed {record}, but no send put it there"
            # Which send made which record is unknown, and the check of real time depends on that.
            if len(senders) > 1:
                raise NotApplicableError(
                    "a value was sent more than once, and not every send returned its offset"
                )
            self._senders[value_offsets[0]] = senders[0]
        # The remaining sends were never polled. An indeterminate one may have had no effect, but an
        # acknowledged one has a record at an unknown offset.
        if any(history.outcome[row] == OK for senders in sends_without_offset.values() for row in senders):
            raise NotApplicableError("a record was acknowledged without its offset, and never polled")
        return None

    def _find_real_time_conflict(self) -> Violation | None:
        """Find a record that was acknowledged or polled too early.

        Records are appended in the order of their offsets. So a record can exist only after its own send and
        the sends of all lower offsets have begun. It suffices to compare with the last of these sends to
        begin, and for a poll, to consider its highest offset.
        """
        history = self._history
        offsets = sorted(self._senders)
        self._rank = {offset: rank for rank, offset in enumerate(offsets)}
        latest: list[int] = []  # by rank, the last send to begin among those up to that rank
        for offset in offsets:
            row = self._senders[offset]
            if latest and history.returned[row] < history.invoked[latest[-1]]:
                before = latest[-1]
                return (row, before), (
                    f"{cite(history, before)} was invoked after {cite(history, row)} completed, "
                    "but has a lower offset"
                )
            is_later = not latest or history.invoked[row] > history.invoked[latest[-1]]
            latest.append(row if is_later else latest[-1])
        for row, records in self._polls.items():
            before = latest[max(self._rank[offset] for offset, _ in records)]
            if history.returned[row] < history.invoked[before]:
                return (before, row), (
                    f"{cite(history, before)} was invoked after {cite(history, row)} "
                    "had returned that record or a later one"
                )
        return None

    def _find_position_jumps(self) -> Iterator[Violation]:
        """Find polls that do not continue with the consumer's next record.

        A consumer may start anywhere, and again after an `assign`. An indeterminate poll or assign may have
        moved it too, at any later time, so each allows it one jump between two polls. With the offsets 0 to
        3:

            poll -> 0, 1    poll -> 3                  a violation
            poll -> 0, 1    poll timed out, poll -> 3  allowed: the lost reply may have had offset 2
            poll timed out  poll -> 0, 1, 3            a violation: one poll is atomic, so it cannot jump
        """
        history = self._history
        positions: dict[int, tuple[int, int]] = {}  # by process, the rank of its last record, and that poll
        allowed_jumps: defaultdict[int, int] = defaultdict(int)
        ends: dict[int, int] = {}  # by process, its last completion
        for row, function in zip(self._rows, self._function, strict=True):
            process = int(history.process[row])
            if ends.get(process, -1) > history.invoked[row]:
                raise NotApplicableError("a process has overlapping operations")
            if history.outcome[row] == INFO:
                if function in ("poll", "assign"):
                    allowed_jumps[process] += 1
                continue
            ends[process] = int(history.returned[row])
            if function == "assign":
                positions.pop(process, None)
            for offset, _ in self._polls.get(row, ()):
                rank = self._rank[offset]
                # Without a position, the default makes this record count as the next one.
                last_rank, last_poll = positions.get(process, (rank - 1, row))
                positions[process] = rank, row
                if rank == last_rank + 1:
                    continue
                if last_poll == row:
                    yield (last_poll, row), f"{cite(history, row)} skips a record"
                elif allowed_jumps[process]:
                    allowed_jumps[process] -= 1
                else:
                    problem = f"does not continue where {cite(history, last_poll)} ended"
                    yield (last_poll, row), f"{cite(history, row)} {problem}"
