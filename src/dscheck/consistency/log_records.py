"""Extract the sent and the polled records from the history of a log, in either of two encodings.

Both of these send "a" to offset 0 of the partition k, and then poll it:

    dscheck   send("a") on the key k -> 0
              poll() on the key k -> [[0, "a"]], or without a key -> {k: [[0, "a"]]}
    Jepsen    [[:send k "a"]] -> [[:send k [0 "a"]]]
              [[:poll]] -> [[:poll {k [[0 "a"]]}]]

In Jepsen's encoding, the argument and the result are lists of micro-operations, called steps in the code. The
function of such an operation may be `txn`, `send` or `poll`.
"""

from collections.abc import Sequence
from functools import cache, partial
from itertools import zip_longest
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.histories.building import CHANGED_STEP, CHANGED_STEP_FIX
from dscheck.histories.history import OK, History
from dscheck.histories.values import ATOM, COMPOUND, LIST, MAP, NIL, Codes, Values
from dscheck.specifications.log import NO_OFFSET
from dscheck.specifications.numbers import is_number
from dscheck.specifications.specification import format_literal

STEPS: Final = ("send", "poll")
_RESHAPE_FIX: Final = "if the log has another shape, convert it in a mapping: see {draft_mapping=FILE}"
_SINGLE_RECORD_FIX: Final = (
    'if each row is one record, write a function for {mapping=FILE} that returns Op("send", value, offset, '
    'key=partition, ...) or Op("poll", result=[(offset, value)], key=partition, ...), with integer offsets'
)


class LogRecord(NamedTuple):
    """A record that was sent or polled."""

    row: int
    key: str
    """The name of the partition; empty if it has none."""
    offset: int | None
    """None if the operation did not return one."""
    value: int
    """The code of its value."""
    position: int
    """Its position among the records of its operation, which distinguishes equal sends."""


class _MalformedStepError(ValueError):
    def __init__(self, problem: str, fix: str = _RESHAPE_FIX) -> None:
        super().__init__(problem)
        self.fix = fix


def has_transactions(history: History) -> bool:
    """Whether the `txn` operations consist of sends and polls, going by the first that has an argument."""
    arguments = history.argument[history.calls("txn") & (history.argument != NIL)]
    return any(are_steps(history.values.value(int(code))) for code in arguments[:1])


def mark_polls(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that poll. A transaction counts too if its steps are unknown."""
    is_poll, parser = history.calls("poll"), _Parser(history.values)
    is_transaction = history.calls("txn")
    is_compound = (history.argument >= COMPOUND) & (history.argument < ATOM)
    rows = np.flatnonzero(~is_poll & (is_transaction | is_compound))
    for row, argument in zip(rows.tolist(), history.argument[rows].tolist(), strict=True):
        steps = parser.list_steps(argument)
        is_poll[row] = is_transaction[row] if steps is None else any(map(parser.is_poll, steps))
    return is_poll


def mark_log_operations(history: History) -> npt.NDArray[np.bool_]:
    """Return a mask of the operations that `extract_records` understands.

    These are the calls of `send`, `poll` and `txn`, and any other whose argument or result is a list of
    steps.
    """
    used = history.calls(*STEPS, "txn")
    for codes in (history.argument, history.result):
        used |= mark_step_lists(history, codes, ~used)
    return used


def mark_step_lists(history: History, codes: Codes, among: npt.NDArray[np.bool_]) -> npt.NDArray[np.bool_]:
    """Return a mask of the rows `among` these whose entry in the column `codes` is a list of steps."""
    marked: npt.NDArray[np.bool_] = among & (codes >= COMPOUND) & (codes < ATOM)
    parser = _Parser(history.values)
    marked[marked] = [bool(parser.list_steps(code)) for code in codes[marked].tolist()]
    return marked


def extract_records(history: History) -> tuple[list[LogRecord], list[LogRecord]]:
    """Return the sent and the polled records, each in invocation order.

    Raises HistoryError for a malformed step, and for a transaction with any other kind of step.
    """
    parser = _Parser(history.values)
    columns = history.function, history.outcome == OK, history.key, history.argument, history.result
    operations = zip(*(column.tolist() for column in columns), strict=True)
    for row, (function, is_ok, key, argument, result) in enumerate(operations):
        try:
            parser.add_operation(row, history.functions[function], is_ok, key, argument, result)
        except _MalformedStepError as error:
            raise history.error_at(row, str(error), fix=error.fix) from None
    return parser.sent, parser.polled


class _Parser:
    """Collects the records of operations. It works on codes, since decoding all values would be slow."""

    def __init__(self, values: Values) -> None:
        self.sent: list[LogRecord] = []
        self.polled: list[LogRecord] = []
        self._values = values
        self._decode = cache(values.value)
        self._name_partition = cache(partial(name_partition, values))
        self._parse_record = cache(partial(_parse_record, values))  # most records are polled many times
        self._row = self._position = 0
        """The row of the next record, and its position among the records of that row."""

    def add_operation(
        self, row: int, function: str, is_ok: bool, key: int, argument: int, result: int
    ) -> None:
        self._row, self._position = row, 0
        steps = self.list_steps(argument) if COMPOUND <= argument < ATOM else None
        if function == "txn" and steps is None and argument != NIL:
            raise _MalformedStepError(
                "a transaction on a log has a step other than send and poll",
                fix='the valid steps are ["send", key, value] and ["poll"]',
            )
        completed = self.list_steps(result) if is_ok and COMPOUND <= result < ATOM else None
        if steps and completed:
            for number, (invoked, step) in enumerate(zip_longest(steps, completed), 1):
                if not self._repeats(invoked, step):
                    raise _MalformedStepError(f"{CHANGED_STEP} {number}", CHANGED_STEP_FIX)
        if steps := completed or steps:
            for step in steps:
                self._add_step(step, is_ok, key)
        elif function == "send":
            if is_ok and type(offset := self._values.value(result)) is int:
                self._add_send(key, offset, argument)
            else:  # as in a step, [nil, value] is a value whose offset is unknown
                record = self._parse_record(argument) if is_ok else None
                self._add_send(key, None, record[1] if record and record[0] is None else argument)
        elif function == "poll" and is_ok:
            self._add_poll(key, result)

    def _repeats(self, invoked: Sequence[int] | None, step: Sequence[int] | None) -> bool:
        """Whether a completion's step only adds records, an offset or what was nil; or is a further one."""
        if invoked is None or step is None:
            return step is not None
        if invoked[0] != step[0] or len(invoked) != 3 or len(step) != 3:  # not two well-formed sends
            return invoked[0] == step[0]
        _, old = self._parse_record(invoked[2]) or (None, invoked[2])
        _, new = self._parse_record(step[2]) or (None, step[2])
        has_key = self._name_partition(invoked[1]) in ("", self._name_partition(step[1]))
        return has_key and (old == NIL or new in (old, invoked[2]))

    def _add_step(self, step: Sequence[int], is_ok: bool, key: int) -> None:
        operands = step[1:]
        if self.is_poll(step):
            if is_ok and operands:
                self._add_poll(key, operands[0])
            return
        if len(operands) != 2:
            found = format_literal(tuple(map(self._values.value, step)))
            raise _MalformedStepError(f'a send must be ["send", key, value], not {found}')
        key, value = operands
        # Only a send that succeeded has [offset, value] in place of the plain value.
        self._add_send(key, *((is_ok and self._parse_record(value)) or (None, value)))

    def _add_send(self, key: int, offset: int | None, value: int) -> None:
        offset = None if offset == NO_OFFSET else offset
        self.sent.append(LogRecord(self._row, self._name_partition(key), offset, value, self._position))
        self._position += 1

    def _add_poll(self, key: int, result: int) -> None:
        if (pairs := self._list_items(result)) is not None:
            self._add_polled(key, pairs, result)
        elif (entries := self._list_items(result, MAP)) is not None:
            for partition, records in zip(entries[::2], entries[1::2], strict=True):
                if records != NIL:
                    self._add_polled(partition, self._list_items(records), result)
        elif self._values.value(result):
            raise self._refuse_poll(result)

    def _add_polled(self, key: int, pairs: Sequence[int] | None, result: int) -> None:
        if pairs is None:
            raise self._refuse_poll(result)
        row, name = self._row, self._name_partition(key)
        for position, record in enumerate(map(self._parse_record, pairs), self._position):
            if record is None:
                raise self._refuse_poll(result)
            offset, value = record
            self.polled.append(LogRecord(row, name, offset, value, position))
        self._position += len(pairs)

    def _refuse_poll(self, result: int) -> _MalformedStepError:
        expected = "poll must return a list of [offset, value], or a map of such lists by partition"
        fix = _RESHAPE_FIX if COMPOUND <= result < ATOM else _SINGLE_RECORD_FIX
        return _MalformedStepError(f"{expected}, not {format_literal(self._values.value(result))}", fix)

    def is_poll(self, step: Sequence[int]) -> bool:
        return bool(self._decode(step[0]) == "poll")

    def list_steps(self, code: int) -> list[Sequence[int]] | None:
        """Return the items of each step; None unless the value is a list of steps, as for `are_steps`."""
        if (items := self._list_items(code)) is None:
            return None
        steps = []
        for item in items:
            step = self._list_items(item)
            if not step or step[0] < ATOM or self._decode(step[0]) not in STEPS:
                return None
            steps.append(step)
        return steps

    def _list_items(self, code: int, kind: int = LIST) -> Sequence[int] | None:
        """Return the codes of the items of a compound value; None unless it is one of this kind."""
        return self._values.item_codes(code) if self._values.get_kind(code) == kind else None


def _parse_record(values: Values, code: int) -> tuple[int | None, int] | None:
    """Return the offset, which may be None, and the value's code; None unless it is [offset, value]."""
    pair = values.list_items(code)
    if len(pair) != 2:
        return None
    if NIL < pair[0] < COMPOUND:
        return pair[0], pair[1]
    offset = values.value(pair[0])
    return (offset, pair[1]) if offset is None or is_number(offset) else None


def name_partition(values: Values, key: int) -> str:
    return "" if key == NIL else str(values.value(key))


def parse_offsets(values: Values, key: str, code: int) -> dict[str, int] | None:
    """Return the offsets in a value, by partition; None if it has another shape.

    The value is an offset in the partition `key`, or a map of offsets. A nil stands for NO_OFFSET.
    """
    if NIL < code < COMPOUND:  # the code of a small integer is that integer
        return {key: code}
    value = values.value(code)
    entries = value.items() if isinstance(value, dict) else [(key, value)]
    offsets = {str(name): NO_OFFSET if offset is None else offset for name, offset in entries}
    return offsets if all(type(offset) is int for offset in offsets.values()) else None


def get_place(record: LogRecord) -> tuple[int, int]:
    """Return a key that sorts records in order of invocation."""
    return record.row, record.position


def get_offset(record: LogRecord) -> int:
    """Return the offset of a record; -1 if it is unknown."""
    return -1 if record.offset is None else record.offset


def are_steps(value: Any) -> bool:
    """Whether a value is a list of steps in Jepsen's encoding."""
    return isinstance(value, tuple) and all(
        isinstance(step, tuple) and step and step[0] in STEPS for step in value
    )
