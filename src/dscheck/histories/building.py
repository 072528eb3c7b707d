"""Build a history one operation at a time. Readers that are written in Python use this.

>>> builder = Builder()
>>> write = builder.invoke("ann", "write", 5)
>>> read = builder.invoke("bob", "read")
>>> builder.respond(read, 5)
>>> history = builder.build()
>>> [history.operation(row).outcome for row in (write, read)]  # the write got no response
['info', 'ok']
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from decimal import Decimal
from typing import Any, Final

import numpy as np

from dscheck.histories.accounting import count_omission, with_account
from dscheck.histories.errors import HistoryError
from dscheck.histories.history import INFO, MICRO_KINDS, NEVER, OK, Event, History, MicroOperations
from dscheck.histories.simultaneous_calls import sort_calls
from dscheck.histories.values import Values

Micro = tuple[str, Any, Any]
"""A micro-operation as (kind, key, value), such as `("w", "x", 1)`."""
CHANGED_STEP: Final = "the transaction is ok, but differs from its invocation at step"
CHANGED_STEP_FIX: Final = (
    "if the system replied so, that is its bug; if the steps are not known in advance, list them only in the "
    "completion"
)


@dataclass(slots=True)
class _Row:
    process: int
    function: str
    key: int
    argument: int
    line: int
    start: float
    """The time of the invocation, or its sequence number if there are no times."""
    micro: tuple[Micro, ...]
    result: int
    final: bool
    outcome: int = INFO
    lacks_step: bool = False
    end: float = NEVER
    stamps: tuple[int, int] = (NEVER, NEVER)
    """The database's start and commit timestamps. NEVER means that they were not recorded."""


@dataclass(slots=True)
class Builder:
    """Collects invocations and completions, and builds a `History` from them.

    Pass a time (`at`, in nanoseconds) either to every call or to none. Without times, events are ordered
    as the calls are. Floats that cannot be nanoseconds, such as those of `time.time()`, are seconds.

    Attributes:
        name: the name of the history in messages.
        format: the name of the format that the operations came from.
        hints: what the input declares about itself, such as `{"datatype": "queue"}`.
        ordered_in_time: False if only the order within each process is known.
        events: faults and other events to show in diagrams.
    """

    name: str = "history"
    format: str = "built"
    hints: dict[str, Any] = field(default_factory=dict)
    ordered_in_time: bool = True
    values: Values = field(default_factory=Values)
    events: list[Event] = field(default_factory=list)
    _rows: list[_Row] = field(default_factory=list)
    _ticks: int = 0
    """The number of events so far, which serves as the time if none is given."""
    _timed: bool = False

    def invoke(
        self,
        process: Any,
        function: str,
        argument: Any = None,
        *,
        key: Any = None,
        at: float | None = None,
        line: int | None = None,
        micro: Iterable[Micro] = (),
        final: bool = False,
    ) -> int:
        """Record an invocation.

        Args:
            process: the client that invokes the operation.
            function: the name of the operation, such as "write".
            argument: its argument.
            key: the object that it applies to, if there are several.
            at: the time.
            line: the line to show in messages (default: the operation's number, from 1).
            micro: the micro-operations of a transaction.
            final: whether it is a final read, taken at the end of a test, after all faults have ended.

        Returns:
            The handle to pass to `respond`. An operation that gets no response is indeterminate.

        Raises:
            DscheckError: a value has an unsupported type.
        """
        code = self.values.code
        self._rows.append(
            _Row(
                process=code(process),
                function=function,
                key=code(key),
                argument=code(argument),
                line=len(self._rows) + 1 if line is None else line,
                start=self._next_time(at),
                micro=tuple(micro),
                result=code(None),
                final=final,
            )
        )
        return len(self._rows) - 1

    def respond(
        self,
        operation: int,
        result: Any = None,
        *,
        outcome: int = OK,
        at: float | None = None,
        micro: Iterable[Micro] | None = None,
        stamps: tuple[int, int] | None = None,
    ) -> None:
        """Record the completion of an operation.

        Args:
            operation: the handle that `invoke` returned.
            result: the return value.
            outcome: OK, FAIL or INFO.
            at: the time.
            micro: the invocation's micro-operations again, with the values that were read. If an OK
                completion lacks one, no level holds.
            stamps: the database's start and commit timestamps of a transaction.

        Raises:
            HistoryError: the completion is earlier than the invocation.
        """
        row = self._rows[operation]
        time = self._next_time(at)
        if time < row.start:
            raise HistoryError(
                f"{row.function} returned at {time}, before it was invoked at {row.start}",
                file=self.name,
                line=row.line,
                fix="check the times, and pass `at` either to every call or to none",
            )
        steps = row.micro if micro is None else tuple(micro)
        row.lacks_step = outcome == OK and micro is not None and bool(find_changed_step(row.micro, steps))
        row.outcome = outcome
        row.end = NEVER if outcome == INFO else time
        row.result = self.values.code(result)
        row.micro = steps
        row.stamps = stamps or row.stamps

    def build(self) -> History:
        """Return the history so far, with rows in invocation order.

        An invocation counts as earlier than a completion at the same time, so the two operations overlap.
        """
        times = _to_nanoseconds([time for row in self._rows for time in (row.start, row.end)])
        starts, ends = times[::2], times[1::2]
        # Equal starts keep their order, unless two calls of a process would then overlap. In that case, a
        # call from time 5 to 5 is put before one from 5 to 9.
        order = sort_calls(np.array([row.process for row in self._rows], np.int64), starts, ends)
        rows, starts, ends = [self._rows[index] for index in order.tolist()], starts[order], ends[order]
        count = len(rows)
        invoked, returned = positions(starts, ends)
        names = dict.fromkeys(row.function for row in rows)
        numbers = {name: number for number, name in enumerate(names)}
        has_stamps = any(row.stamps != (NEVER, NEVER) for row in rows)
        final = np.array([row.final for row in rows], np.bool_)
        history = History(
            process=np.array([row.process for row in rows], np.int64),
            function=np.array([numbers[row.function] for row in rows], np.uint16),
            outcome=np.array([row.outcome for row in rows], np.uint8),
            key=np.array([row.key for row in rows], np.int64),
            argument=np.array([row.argument for row in rows], np.int64),
            result=np.array([row.result for row in rows], np.int64),
            invoked=invoked,
            returned=returned,
            functions=tuple(names),
            values=self.values,
            line=np.array([row.line for row in rows], np.int64).reshape(count),
            invoke_time=starts if self._timed else None,
            return_time=ends if self._timed else None,
            ordered_in_time=self.ordered_in_time,
            micro=self._build_micro(rows) if any(row.micro for row in rows) else None,
            begin_stamp=np.array([row.stamps[0] for row in rows], np.int64) if has_stamps else None,
            commit_stamp=np.array([row.stamps[1] for row in rows], np.int64) if has_stamps else None,
            events=tuple(self.events),
            name=self.name,
            format=self.format,
            hints=self.hints,
            final=final if final.any() else None,
        )
        if not (lines := [row.line for row in rows if row.lacks_step]):
            return history
        reason = f"the completion lacks one of its steps, as in line {lines[0]}"
        lost = count_omission(
            len(lines), "invocation", reason, remedy=CHANGED_STEP_FIX, may_hide=True, name="changed-steps"
        )
        return with_account(history, left_out=[lost])

    def _next_time(self, at: float | None) -> float:
        self._ticks += 1
        if at is not None:
            self._timed = True
            return at
        return self._ticks

    def _build_micro(self, rows: list[_Row]) -> MicroOperations:
        code = self.values.code
        steps = [micro for row in rows for micro in row.micro]
        return MicroOperations(
            offsets=np.cumsum([0, *(len(row.micro) for row in rows)], dtype=np.int64),
            kind=np.array([MICRO_KINDS.index(kind) for kind, _, _ in steps], np.uint8),
            key=np.array([code(key) for _, key, _ in steps], np.int64),
            value=np.array([code(value) for _, _, value in steps], np.int64),
        )


def find_changed_step(invoked: Sequence[Micro], completed: Sequence[Micro]) -> int | None:
    """Return the number of the first invoked step that a completion lacks, or has in another order.

    A completion may add steps, and fill in what was read, and any None.

    >>> find_changed_step([("r", "x", None), ("w", "x", 2)], [("r", "x", 1)])
    2
    """
    code, rest = Values().code, iter(completed)
    for number, (kind, key, value) in enumerate(invoked, 1):
        given = (kind, key, None if kind in ("r", "scan") else value)
        pairs = (zip(given, step, strict=True) for step in rest)
        if not any(all(old is None or code(old) == code(new) for old, new in pair) for pair in pairs):
            return number
    return None


def _to_nanoseconds(times: Sequence[float]) -> np.ndarray:
    """Times with fractions are seconds if they look like Unix times, or some differ only by a fraction."""
    known = set(times) - {NEVER}
    may_be_seconds = any(time % 1 for time in known) and max(map(abs, known)) < NEVER / 10**9
    if may_be_seconds and (min(known) > 10**9 or len(set(map(int, known))) < len(known)):
        times = [time if time == NEVER else int(Decimal(str(time)) * 10**9) for time in times]
    return np.array(times, np.int64)


def positions(began: np.ndarray, ended: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the event positions of the invocations and of the completions, given their times.

    At equal times invocations come first, and then lower rows. A completion at NEVER has the position NEVER.

    >>> positions(np.array([10, 30]), np.array([30, 40]))  # they touch, and so count as concurrent
    (array([0, 1]), array([2, 3]))
    """
    count = len(began)
    completed = np.flatnonzero(ended != NEVER)
    times = np.concatenate([began, ended[completed]])
    is_return = np.concatenate([np.zeros(count, np.int8), np.ones(len(completed), np.int8)])
    rank = np.empty(len(times), np.int64)
    rank[np.lexsort((is_return, times))] = np.arange(len(times))
    returned = np.full(count, NEVER, np.int64)
    returned[completed] = rank[count:]
    return rank[:count], returned
