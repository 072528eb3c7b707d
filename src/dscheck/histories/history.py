"""The `History` type: operations with their results and times, stored as columns.

Suppose that ann writes 5 while bob reads it, and that cat then starts a write which never returns:

    row  process  function  outcome  argument  result  invoked  returned
    0    ann      write     OK       5         NIL     0        2
    1    bob      read      OK       NIL       5       1        3
    2    cat      write     INFO     7         NIL     4        NEVER

Each column is a numpy array, so that millions of operations need no Python objects. The table shows decoded
values; the arrays hold their value codes.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, fields, replace
from functools import partial
from typing import Any, Final, NamedTuple

import numpy as np
import numpy.typing as npt

from dscheck.common.account import Account, Omission
from dscheck.histories.errors import HistoryError
from dscheck.histories.values import NIL, Codes, Values

OK: Final = 0
"""The operation took effect, and its result is known."""
FAIL: Final = 1
"""The operation definitely did not take effect."""
INFO: Final = 2
"""Indeterminate: it may take effect at any time after its invocation, or never.

This includes operations that never returned.
"""
OUTCOMES: Final = ("ok", "fail", "info")

NEVER: Final = 2**63 - 1
"""The completion position of an indeterminate operation."""

# The kinds of micro-operations.
READ: Final = 0
"""The value is the one that was read, or NIL. It is unknown unless the transaction is OK."""
WRITE: Final = 1
APPEND: Final = 2
"""Appends the value to the key's list. A READ of that key returns the whole list."""
INCREMENT: Final = 3
"""Adds the value to the key's number."""
ADD: Final = 4
"""Adds the value to the key's set. A READ of that key returns the whole set."""
DELETE: Final = 5
"""Removes the key. Later reads return NIL."""
SCAN: Final = 6
"""A predicate read. The key describes the predicate, and the value maps the matching keys to their values."""
ALL: Final = "*"
"""The SCAN predicate that matches every existing key."""
MICRO_KINDS: Final = ("r", "w", "append", "inc", "add", "delete", "scan")
"""The names of the kinds in the native format."""


class Operation(NamedTuple):
    """One row of a history, decoded into Python values. Too slow for hot loops."""

    row: int
    process: Any
    function: str
    outcome: str
    key: Any
    argument: Any
    result: Any
    invoked: int
    returned: int | None
    micro: tuple[tuple[str, Any, Any], ...]
    """The micro-operations as (kind, key, value), in execution order."""


@dataclass(frozen=True, slots=True)
class MicroOperations:
    """The micro-operations of all transactions. Those of history row i are at `offsets[i]:offsets[i + 1]`."""

    offsets: npt.NDArray[np.int64]
    kind: npt.NDArray[np.uint8]
    """READ, WRITE, ... This column, `key` and `value` have one entry per micro-operation."""
    key: Codes
    value: Codes

    @property
    def kinds(self) -> frozenset[int]:
        return frozenset(kind for kind in range(len(MICRO_KINDS)) if (self.kind == kind).any())

    def owners(self) -> npt.NDArray[np.intp]:
        """Return, for each micro-operation, the history row of its transaction."""
        return np.repeat(np.arange(len(self.offsets) - 1), np.diff(self.offsets))

    def select(self, kept: npt.NDArray[np.bool_]) -> MicroOperations:
        """Return only the micro-operations in this mask. Each transaction keeps its row."""
        offsets = np.concatenate([[0], np.cumsum(kept)])[self.offsets]
        return MicroOperations(offsets, self.kind[kept], self.key[kept], self.value[kept])


@dataclass(frozen=True, slots=True)
class Event:
    """A fault or another system event, such as a partition. Diagrams show it as a band."""

    name: str
    begin: int
    """An event position."""
    end: int
    """An event position, or NEVER if the event did not end."""
    detail: str = ""


AMBIGUOUS_INPUT: Final = "ambiguous-input"
"""The name of an alternative that was stored without one."""


@dataclass(frozen=True, slots=True)
class Alternative:
    """Another reading of the input: an interpretation that the reader could have chosen where it guessed.

    The checker tries it too, so that the guess does not decide the verdict. There are two kinds:

    - One without `doubts` may explain a violation. The violation stands only if this reading has one too. For
      example, a column that was not used may say that some writes failed.
    - One with `doubts` may reveal a violation. "Holds" stands only if this reading passes too. For example, a
      read with the error "not found" is not checked, but may have returned nil.
    """

    cause: str
    """What is ambiguous, as a noun phrase such as "the unused column delta"."""
    remedy: str = ""
    """The option that settles the question."""
    keys: frozenset[int] | None = None
    """The codes of the keys that are affected; None for all keys.

    Without a `change`, the reading is that anything may have happened on these keys. With a `change`, the
    keys matter only if the history is saved to a file and the change cannot be: they are then saved instead.
    """
    change: Callable[[History], History] | None = None
    """Turns the history into this reading, with the same rows."""
    doubts: tuple[Omission, ...] = ()
    """Entries of the account that make "holds" undecided until all readings that list them pass."""
    is_open_order: bool = False
    """Whether `change` gives another real-time order that the input allows. A pass in any one is enough."""
    name: str = field(default=AMBIGUOUS_INPUT, kw_only=True)
    """For one without `doubts`: what `--accept` takes to rule it out, so that a violation stands."""


@dataclass(frozen=True, slots=True)
class History:
    """A history, stored as columns with one row per operation, in invocation order.

    Get one from `read`, `Recorder.history` or `Builder.build`, and pass it to `verify`. The columns
    `process`, `key`, `argument` and `result` hold codes that `values` decodes; `operation` decodes a row.

    Every invocation and completion has a distinct position in one total order. At equal times invocations
    come first, so operations are closed intervals, and two that touch are concurrent. An operation precedes
    another in real time if and only if its `returned` is less than the other's `invoked`.
    """

    process: Codes
    """The client that invoked the operation."""
    function: npt.NDArray[np.uint16]
    """An index into `functions`."""
    outcome: npt.NDArray[np.uint8]
    """OK, FAIL or INFO."""
    key: Codes
    """The object that the operation applies to, or NIL if there is only one."""
    argument: Codes
    result: Codes
    invoked: npt.NDArray[np.int64]
    """Position of the invocation."""
    returned: npt.NDArray[np.int64]
    """Position of the completion, or NEVER if the outcome is INFO."""
    functions: tuple[str, ...]
    """The names of the functions."""
    values: Values
    line: npt.NDArray[np.int64]
    """The line or record number of the invocation in the input, counted from 1."""
    invoke_time: npt.NDArray[np.int64] | None = None
    """Nanoseconds on the recorder's clock. None if the input has only an order and no times."""
    return_time: npt.NDArray[np.int64] | None = None
    """Nanoseconds, or NEVER if no completion was recorded."""
    ordered_in_time: bool = True
    """Whether positions reflect real time. If False, `invoked` orders only the operations of each process."""
    micro: MicroOperations | None = None
    """The micro-operations of the transactions, or None if there are no transactions."""
    begin_stamp: npt.NDArray[np.int64] | None = None
    """The database's own start timestamps of the transactions, if recorded. Only their order matters."""
    commit_stamp: npt.NDArray[np.int64] | None = None
    events: tuple[Event, ...] = ()
    """Faults and other system events, for diagrams."""
    name: str = "history"
    """A file name, for messages."""
    format: str = "built"
    """The name of the format that it was read from."""
    hints: dict[str, Any] = field(default_factory=dict)
    """Metadata from the input: `datatype` ("queue", "cas-register", "list-append", ...), `initial` (the value
    of every key before its first write), and others.
    """
    account: Account = field(default_factory=Account)
    """What the reader guessed or left out, and what a recording did not cover. The report prints it."""
    files: tuple[str, ...] = ()
    """The names of the files, if there are several."""
    file: npt.NDArray[np.int32] | None = None
    """An index into `files`: the file that `line` refers to. None for a single file."""
    watched: npt.NDArray[np.object_] | None = None
    """For calls that `Recorder.watch` captured from a Python object, the details that the other columns lack,
    such as keyword arguments: a `WatchedCall`, or None for other rows."""
    final: npt.NDArray[np.bool_] | None = None
    """A mask of the final reads: those taken after the system has healed. None if no read is marked."""
    versioned: Callable[[], History] | None = None
    """Reads the same input again as a `versioned-kv`, if it is the log of a store such as etcd.

    `versioned-kv` is the data type of stores with versions and conditional writes. The present history has
    only the plain reads and writes, whereas the one that this function returns has versions and conditions
    too. Code that changes the present history must pass the change to `change_versioned`, or drop this field.
    """
    echoed: npt.NDArray[np.bool_] | None = None
    """A mask of the results that the reader has cleared because they only repeat the argument.

    Jepsen, for example, logs the completion of `write(5)` with the value 5. None if there is no such result.
    """
    alternatives: tuple[Alternative, ...] = ()
    """Other interpretations of ambiguous input. A verdict stands only if they agree with it."""
    parse_initial: Callable[[Any, History], History] | None = None
    """For a table: gives a history an initial value, which it reads as it read the results."""
    extra: Codes | None = None
    """For Jepsen's formats: a map of further fields, such as Kafka's rebalances, or NIL. None without any."""
    index: npt.NDArray[np.int64] | None = None
    """If a line has several records, as a JSON list may: the index of the invocation among the records of its
    file, counted from 0. Reports show it in place of the line."""

    def __len__(self) -> int:
        return len(self.process)

    def __repr__(self) -> str:
        return f"<{len(self):,} operations of {self.name} ({self.format})>"

    def _repr_pretty_(self, printer: Any, cycle: bool) -> None:
        """Keep Hypothesis and IPython from printing every column."""
        printer.text(repr(self))

    def operation(self, row: int) -> Operation:
        """Return the operation in `row` (counted from 0), decoded into Python values."""
        value = self.values.value
        micro: tuple[tuple[str, Any, Any], ...] = ()
        if self.micro is not None:
            steps = range(self.micro.offsets[row], self.micro.offsets[row + 1])
            micro = tuple(
                (
                    MICRO_KINDS[self.micro.kind[step]],
                    value(self.micro.key[step]),
                    value(self.micro.value[step]),
                )
                for step in steps
            )
        return Operation(
            row=row,
            process=value(self.process[row]),
            function=self.functions[self.function[row]],
            outcome=OUTCOMES[self.outcome[row]],
            key=value(self.key[row]),
            argument=value(self.argument[row]),
            result=value(self.result[row]),
            invoked=int(self.invoked[row]),
            returned=None if self.returned[row] == NEVER else int(self.returned[row]),
            micro=micro,
        )

    def locate(self, row: int) -> tuple[str, int]:
        """Return the name of the file that has the operation in `row`, and its line there."""
        return self.name if self.file is None else self.files[self.file[row]], int(self.line[row])

    @property
    def places(self) -> npt.NDArray[np.int64]:
        """Numbers that identify the record of each operation in its file, and rise with its place there."""
        return self.line if self.index is None else self.index

    def error_at(self, row: int, problem: str, fix: str | None = None) -> HistoryError:
        """Return an error at the file and line of the operation in `row`."""
        file, line = self.locate(row)
        error = HistoryError(problem, file=file, line=line, fix=fix)
        error.index = None if self.index is None else int(self.index[row])
        return error

    @property
    def is_foreign(self) -> bool:
        """Whether it comes from a table or a user's mapping, where the meaning of the log may be misread."""
        return self.format in ("csv", "json", "xlsx", "parquet", "sqlite", "duckdb", "mapping")

    @property
    def is_from_jepsen(self) -> bool:
        """Whether it is in one of Jepsen's formats, or was converted from one."""
        return self.format.startswith("jepsen") or bool(self.hints.get(FROM_JEPSEN))

    @property
    def is_from_lincheck(self) -> bool:
        """Whether it is a report of Lincheck, or was converted from one. Then all results are exact."""
        return self.format == "lincheck" or bool(self.hints.get(FROM_LINCHECK))

    def calls(self, *functions: str) -> npt.NDArray[np.bool_]:
        """Return a mask of the rows that call one of these functions."""
        return np.array([name in functions for name in self.functions], np.bool_)[self.function]

    @property
    def metadata(self) -> Metadata:
        """The `hints` that affect a verdict."""
        return Metadata.from_hints(self.hints)

    def with_initial(self, initial: Any) -> History:
        """Return the history in which every key starts with this value."""
        changed = replace(self, hints={**self.hints, "initial": initial})
        return change_versioned(changed, partial(History.with_initial, initial=initial))

    @property
    def has_keys(self) -> bool:
        """Whether any operation has a key."""
        return bool((self.key != NIL).any())


NODE_FAILURES: Final = "node_failures"
"""The hint that lists each `NodeFailure` of a test run."""

FINDINGS: Final = "findings"
"""The hint that lists each `Finding` of a test run."""

WHOLE_FINAL_READS: Final = "whole_final_reads"
"""The hint behind `Metadata.has_whole_final_reads`."""

FROM_JEPSEN: Final = "from_jepsen"
"""The hint that a native file was converted from a Jepsen history, whose conventions still apply."""

FROM_LINCHECK: Final = "from_lincheck"
"""The same for a report of Lincheck."""

PARTIAL: Final = "partial"
"""The hint behind `Metadata.is_partial`."""

TRUNCATED: Final = "incomplete"
"""The hint behind `Metadata.is_truncated`."""

MISSING_PARTS: Final = (PARTIAL, TRUNCATED)
"""The hints that a history lacks parts of its run."""

EXCERPT: Final = "excerpt"
"""The hint behind `Metadata.is_excerpt`."""

EXCERPT_SIGN: Final = "excerpt_sign"
"""The hint behind `Metadata.excerpt_sign`."""

MAX_SETUP_EVENTS: Final = 20
"""If no more events than this are missing at the beginning, that is no sign of an excerpt. They may be those
of the setup or the nemesis."""

NO_PROCESSES: Final = "no_processes"
"""The hint behind `Metadata.lacks_processes`."""

UNREAD_VERSIONS: Final = "unread-versions"
"""Not a hint, but the name of the omission that says why a table has no `History.versioned`."""

INFERRED_INITIAL: Final = "inferred_initial"
"""The hint that the checker, and not the user, has chosen the initial values."""


class NodeFailure(NamedTuple):
    """A node that exited by itself, or did not come back after a fault."""

    sentence: str
    """What happened, as the report prints it."""
    log: str
    """The end of its log."""


class Finding(NamedTuple):
    """A fault that a client of a recorded run observed, but that no result of an operation can express."""

    level: str
    """The consistency level that it violates."""
    sentence: str
    """Further lines have details, such as values."""


class Metadata(NamedTuple):
    """The hints that affect a verdict: what an input declares, or what its reader has found out."""

    datatype: str | None
    initial: Any
    """The value of every key before its first write."""
    is_partial: bool
    """Whether some writers are missing, so that a value that was never written is no violation."""
    is_truncated: bool
    """Whether the recording ended early."""
    is_maelstrom_run: bool
    least_first: bool
    """Whether a priority queue returns its least element first."""
    total: Any
    """The sum of a bank's balances; None if it is not declared."""
    allows_negative_balances: bool
    suspected_time_unit: str | None
    """"s", "ms" or "us" if the times look like Unix timestamps in that unit, and not like nanoseconds."""
    has_whole_final_polls: bool = False
    """For a message log such as Kafka's: whether each process whose polls are marked as final reads that log
    from its beginning."""
    node_failures: tuple[NodeFailure, ...] = ()
    findings: tuple[Finding, ...] = ()
    has_whole_final_reads: bool = False
    """Whether the reads that are marked as final cover every key, so that they must show every write."""
    promised_level: str = ""
    """The consistency level that a recorded run requested from its system, as "LEVEL" or "SYSTEM:LEVEL"."""
    has_one_group: bool = False
    """For a message log: whether all its consumers belong to one consumer group."""
    has_one_node: bool = False
    """Whether the system is known to have no replicas."""
    is_excerpt: bool = False
    """Whether the input begins in mid-run, so that its initial state is unknown."""
    excerpt_sign: str = ""
    """What suggests that the input begins in mid-run, if that is not certain."""
    lacks_processes: bool = False
    """Whether the input does not say which client made a call, so that each has a process of its own."""

    @classmethod
    def from_hints(cls, hints: Mapping[str, Any]) -> Metadata:
        return cls(
            datatype=hints.get("datatype"),
            initial=hints.get("initial"),
            is_partial=bool(hints.get(PARTIAL)),
            is_truncated=bool(hints.get(TRUNCATED)),
            is_maelstrom_run="maelstrom" in hints,
            least_first=hints.get("order") == "min",
            total=hints.get("total"),
            allows_negative_balances=bool(hints.get("negative_balances")),
            suspected_time_unit=hints.get("looks_like"),
            has_whole_final_polls=bool(hints.get("whole_final_polls")),
            has_whole_final_reads=bool(hints.get(WHOLE_FINAL_READS)),
            promised_level=str(hints.get("promised_level") or ""),
            has_one_group=bool(hints.get("one_group")),
            has_one_node=bool(hints.get("one_node")),
            is_excerpt=bool(hints.get(EXCERPT)),
            excerpt_sign=str(hints.get(EXCERPT_SIGN) or ""),
            lacks_processes=bool(hints.get(NO_PROCESSES)),
            node_failures=tuple(map(NodeFailure._make, hints.get(NODE_FAILURES, ()))),
            findings=tuple(map(Finding._make, hints.get(FINDINGS, ()))),
        )


def change_versioned(history: History, change: Callable[[History], History]) -> History:
    """Arrange that `change` is applied to `history.versioned` when that is read. The rest is unchanged."""
    if history.versioned is None:
        return history
    return replace(history, versioned=partial(_read_and_change, history.versioned, change))


def _read_and_change(read: Callable[[], History], change: Callable[[History], History]) -> History:
    return change(read())


def list_columns(history: History) -> dict[str, Any]:
    members = ((member.name, getattr(history, member.name)) for member in fields(history))
    return {name: column for name, column in members if isinstance(column, np.ndarray)}


def select_rows(history: History, rows: npt.NDArray[Any]) -> History:
    """Return the history with only these rows, given as a mask or as numbers. Positions are not changed."""
    columns = {name: column[rows] for name, column in list_columns(history).items()}
    micro = history.micro
    if micro is not None:
        sizes = np.diff(micro.offsets)[rows]
        offsets = np.concatenate([[0], np.cumsum(sizes)])
        # The old index of each kept step is its new index, plus how far its transaction has moved. If only
        # row 1 of the offsets [0, 2, 5] is kept, its steps 0, 1 and 2 were the steps 2, 3 and 4.
        steps = np.repeat(micro.offsets[:-1][rows] - offsets[:-1], sizes) + np.arange(offsets[-1])
        micro = MicroOperations(offsets, micro.kind[steps], micro.key[steps], micro.value[steps])
    return replace(history, **columns, micro=micro, versioned=None)


def renumber_positions(history: History) -> History:
    """Close the gaps that removed operations or completions have left in the positions."""
    invoked, returned = history.invoked, history.returned
    positions = np.sort(np.concatenate([invoked, returned[returned != NEVER]]))

    def renumber(old: Any) -> Any:
        return np.where(old == NEVER, NEVER, np.searchsorted(positions, old))

    events = tuple(
        replace(event, begin=int(renumber(event.begin)), end=int(renumber(event.end)))
        for event in history.events
    )
    return replace(history, invoked=renumber(invoked), returned=renumber(returned), events=events)
