"""The base class for workloads, and the `Client` through which they run and record operations.

A history is easier to check if no key has many operations, but races need contention. So the clients share a
small window of keys, which moves on as steps complete. With `keys=4`, `self.key(client, uses=12)` returns one
of the keys 0 to 3 during the first 12 steps, one of 1 to 4 during the next 12, and so on. In an SQL database
each key needs a row, which `fill` inserts ahead of the window.
"""

from __future__ import annotations

import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from ctypes import Structure, c_int64, c_wchar, sizeof
from dataclasses import dataclass, field
from functools import cache
from mmap import mmap
from random import Random
from types import FrameType
from typing import TYPE_CHECKING, Any, ClassVar, Final, cast

from dscheck.common.errors import DscheckError
from dscheck.common.renamed_members import refuse_renamed_members
from dscheck.recording.attempts import Attempts
from dscheck.recording.runtime import monotonic_ns
from dscheck.recording.systems.effects import Request
from dscheck.recording.systems.findings import FindingError
from dscheck.recording.systems.invalid import raise_if_invalid
from dscheck.recording.systems.system import NoEffect, Session, System

if TYPE_CHECKING:
    from dscheck.histories.capture.recorder import Call, Recorder, Transaction

WRITING_TRANSACTION: Final = "writing transaction"
_FILL_BATCH_ROWS: Final = 4_000
_MAX_ERROR_CHARS: Final = 500
_OTHER_FINAL_FUNCTIONS: Final = ("dequeue", "range")
"""These can be marked as final reads, like the functions that only read."""
_ACCESS_NAMES: Final = {"r": "read", "w": "write"}
"""The words for a transaction's accesses, where the history abbreviates them."""


class WorkloadError(DscheckError):
    """A mistake in a user's workload, which ends the run."""


def allocate_shared[CType: c_int64 | Structure](ctype: type[CType]) -> CType:
    """Return a zeroed ctypes value in memory that is shared with forked processes."""
    return cast("CType", ctype.from_buffer(mmap(-1, sizeof(ctype))))


class Progress(Structure):
    """The combined progress of all clients.

    Create it with `allocate_shared` to share it between processes.
    """

    _fields_ = (
        ("done", c_int64),
        ("_last_error", c_wchar * _MAX_ERROR_CHARS),
        ("attempts", Attempts),
        ("successes", c_int64),
    )
    done: int
    """The approximate number of completed steps. It is updated without a lock."""
    attempts: Attempts
    """For each kind of operation, such as "read", whether it has succeeded or failed, and its last error."""
    successes: int
    """The approximate number of successful operations."""

    def count_successes(self) -> int:
        """Return the number of successful operations, or of steps if the workload bypasses `Client`."""
        return self.successes or self.done

    @property
    def last_error(self) -> str:
        """The last error of any client; empty if there was none."""
        error: str = self._last_error
        return error

    @last_error.setter
    def last_error(self, message: str) -> None:
        self._last_error = message[:_MAX_ERROR_CHARS]


@dataclass(frozen=True, slots=True)
class Client:
    """One client of a run. `Workload.act` gets it, and runs and records operations through it.

    `call` and `transaction` record their block as one operation. If the block ends normally, the operation is
    recorded as completed. If it raises `NoEffect`, it has failed, unless an earlier request may have
    written. Then, and after any other error, its outcome is unknown.
    """

    session: Session
    """The client's connection to its node."""
    recorder: Recorder
    """The recorder that writes the history, for all clients."""
    random: Random
    """The client's own random generator, derived from the run's seed."""
    progress: Progress
    """The number of steps that all clients have completed, as `progress.done`, and their errors."""
    numbers: Iterator[int]
    """The source of `next`."""
    memory: dict[Any, Any] = field(default_factory=dict)
    """State that the workload keeps for this client between steps. `finish` has a client of its own."""
    is_final: bool = False
    """Whether the history marks its reads as final: all faults are over, and replicas have caught up."""
    _replies: Attempts | None = field(default=None, repr=False)
    """Counts the calls to its node that time out in the recovery phase, to detect a node that is stuck.

    It is None in a copy of the client that is connected to another node.
    """

    def next(self) -> int:
        """Return a number that is unique across all clients of the run."""
        return next(self.numbers)

    @contextmanager
    def transaction(self, *, only_reads: bool = False) -> Iterator[Transaction]:
        """Run the block in a database transaction, and record it.

        Args:
            only_reads: Declare the transaction read-only, so that it may be routed to a replica.

        Yields:
            The recorded transaction. Add each read, write and append to it.
        """
        context = self.session.reading if only_reads else self.session.transaction
        transaction = self.recorder.transaction()
        transaction.annotate("final", self.is_final and only_reads)
        start = monotonic_ns()
        try:
            with self._record_block(transaction, "txn", sys._getframe(2)), context():
                yield transaction
        except Exception as error:
            self._record_outcome(_classify(transaction, only_reads), start, error)
            raise
        self._record_outcome(_classify(transaction, only_reads), start, transaction)

    @contextmanager
    def call(self, function: str, argument: Any = None, *, key: Any = None) -> Iterator[Call]:
        """Run the block as one operation, in a database transaction if possible, and record it.

        Args:
            function: The name of the operation in the history.
            argument: The operation's argument.
            key: The key that it applies to, if the history has several objects.

        Yields:
            The recorded call. Set its `result`.
        """
        context = self.session.reading if _only_reads(function) else self.session.transaction
        start = monotonic_ns()
        try:
            call = self.recorder.call(function, argument, key=key)
            call.annotate(
                "final", self.is_final and (_only_reads(function) or function in _OTHER_FINAL_FUNCTIONS)
            )
            with self._record_block(call, function, sys._getframe(2)), context():
                yield call
        except Exception as error:
            self._record_outcome([str(function)], start, error)
            raise
        self._record_outcome([str(function)], start, call)

    @contextmanager
    def _record_block(self, call: Call, name: str, block: FrameType) -> Iterator[None]:
        """Record a workload's block. A partial NoEffect becomes one of the session's errors, if possible."""
        rolls_back = getattr(self.session.__class__, "_rolls_back", False)
        with call:
            try:
                with Request(name, (), "dscheck" if rolls_back else block.f_globals.get("__name__", "")):
                    yield
                return
            except NoEffect as error:
                if not error._is_partial:
                    raise
                call.outcome, refusal = "info", error
        if not issubclass(ConnectionError, self.session.errors):
            raise refusal
        unknown = ConnectionError(f"{summarize_error(refusal)}, after an earlier request of the call")
        raise unknown.with_traceback(refusal.__traceback__) from refusal

    def run(self, function: str, *arguments: Any, key: Any = None) -> Any:
        """Call `session.run`, record that as one operation, and return its result.

        In a `LibrarySystem` or an `Application`, `client.run("pay", 7)` calls the method `pay(client, 7)`.

        Args:
            function: The name of the method, and of the operation in the history.
            *arguments: Its arguments. The history has several as one list.
            key: The key that it applies to, which the method gets before the other arguments.

        Raises:
            Exception: That of the method, if the request has failed. The next call gets a new connection.
        """
        argument = arguments[0] if len(arguments) == 1 else arguments or None
        try:
            with self.call(function, argument, key=key) as call:
                call.result = result = self.session.run(function, *([] if key is None else [key]), *arguments)
        except Exception as error:
            # Lazily: what the client program imports is a part of every saved run.
            from dscheck.recording.systems.library_session import UnknownOutcomeError

            if not isinstance(error, NoEffect | DscheckError):
                self.session.close()  # the workload may catch the error, and then get this call's late reply
            if isinstance(error, UnknownOutcomeError) and isinstance(error.__cause__, self.session.errors):
                original = error.__cause__
                raise original from original.__cause__  # `raise_if_invalid` needs its cause
            raise
        return result

    def handle_error(self, error: BaseException) -> None:
        """Prepare for the next call after an error. Raises DscheckError if no retry can succeed."""
        if isinstance(error, FindingError | WorkloadError):  # the session's `errors` may include these
            raise error
        raise_if_invalid(error)
        self.progress.last_error = summarize_error(error)
        if not isinstance(error, NoEffect):
            # The state of the connection is unknown, so the next call gets a new one.
            self.session.close()

    def _record_outcome(self, kinds: list[str], start: int, end: Call | Exception) -> None:
        """Count a call that began at `start` as a success or failure of each of these kinds of operation.

        A kind is the name of a function, or a label that `_classify` gives to a transaction. `end` is the
        call's error, or else the call, whose outcome the workload may have set explicitly.
        """
        error = end if isinstance(end, Exception) else None
        if isinstance(end, Exception):
            self.progress.attempts.record_failure(kinds, summarize_error(end))
            if kinds and not isinstance(end, NoEffect):
                self.progress.attempts.record_timeout(kinds[-1], start, monotonic_ns(), end)
        elif end.outcome == "ok":
            self.progress.attempts.record_success(kinds)
            self.progress.successes += 1
        else:
            self.progress.attempts.record_failure(kinds, "")
        if self._replies is not None and self._replies.is_recovering and kinds:
            self._replies.record_reply(kinds[-1], start, error)


@cache
def _only_reads(name: str) -> bool:
    """Return whether `Client.call` runs a function, such as `read` or `get`, in a read-only transaction.

    Those return a value or nil, and remove nothing. A `poll` of a log is one of them: the client keeps its
    own position in the log, so a poll changes nothing on the server.
    """
    from dscheck.specifications.meanings import list_names  # the client program would import it in each run

    return name in list_names(
        lambda function: function.may_find_nothing and not function.takes_element, synonyms=False
    )


def _classify(transaction: Transaction, only_reads: bool) -> list[str]:
    """Return the kinds of operation that a transaction counts as. Each kind must succeed during a run.

    For example, a transaction that reads and commits counts as "read in a transaction". One that fails may
    not have reached its first write, so it also counts as "writing transaction", unless `only_reads`.
    """
    accesses = transaction.kinds
    kinds = [f"{_ACCESS_NAMES.get(access, access)} in a transaction" for access in accesses]
    if only_reads:
        kinds.append("read-only transaction")
    elif transaction.outcome != "ok" or accesses - {"r"}:
        kinds.append(WRITING_TRANSACTION)
    return kinds


def summarize_error(error: BaseException) -> str:
    """Return the first line of an error's message, or else the name of its type."""
    return str(error).strip().partition("\n")[0] or type(error).__name__


class Workload(ABC):
    """A generator of client operations. Subclasses implement `act`, which each client calls repeatedly.

    They should also implement `finish`, which reads all data at the end. This workload tests one counter:

        class Increments(Workload):
            needs = "registers"
            header = {"datatype": "counter"}

            def act(self, client):
                with client.call("inc", 1):
                    client.session.increment(0)

            def finish(self, client):
                with client.call("read") as call:
                    call.result = client.session.read(0)
    """

    needs: ClassVar[str] = "SQL"
    """The interface that the system must list in `offers`: SQL, registers, set, queue, log or leases.

    Without this and `tables`, a workload runs on any system, with operations of its own.
    """
    tables: ClassVar[tuple[str, ...]] = ()
    """SQL statements that create the workload's tables. Write `@.name` for the name of a table."""
    key_table: ClassVar[tuple[str, str]] = ("registers", "NULL")
    """The table that has a row for every key, and the initial values of its other columns."""
    header: ClassVar[Mapping[str, Any]] = {}
    """The header of the history, such as its data type."""
    verify_level: ClassVar[str] = ""
    """The consistency level that is checked. The default is the level that the system claims."""
    accepted_doubts: ClassVar[tuple[str, ...]] = ()
    """The names of the doubts despite which its runs pass, as for `--accept`."""
    _final_read_fits_any_act = False
    """Whether `finish` reads a whole set, queue or log, and so also sees what a subclass's `act` wrote."""
    _assumptions: tuple[str, ...] = ()
    """The time limits on which its verdict depends, for the account."""

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        refuse_renamed_members(cls)

    def __init__(self, keys: int, *, skew: float = 0.0, longest: int = 4) -> None:
        """Configure the workload.

        Args:
            keys: The number of keys in use at any time. Fewer keys cause more contention.
            skew: The Zipf exponent for choosing a key. 0 is uniform; with 1, the second key is chosen half as
                often as the first, and so on.
            longest: The maximum number of reads and writes in one transaction.
        """
        self.keys, self.skew, self.longest = keys, skew, longest
        self._weights = [(rank + 1) ** -skew for rank in range(keys)]

    def _build_header(self, system: System, *, has_faults: bool) -> Mapping[str, Any]:
        """Return `header`, with any hints that depend on the run."""
        return self.header

    def prepare(self, session: Session) -> None:
        """Create the tables and their initial rows. Called once, before the clients start."""
        session.prepare()
        # Both counters are shared by all client processes.
        # Keys below `_key_limit` have been in use. Keys below `__row_count` have a row in `key_table`.
        self._key_limit, self.__row_count = allocate_shared(c_int64), allocate_shared(c_int64)
        for statement in self.tables:
            session.run_qualified(statement)
        self.fill(session)

    def fill(self, session: Session) -> None:
        """Insert rows for future keys, so that at least half of all rows are still unused."""
        table, values = self.key_table
        while self.__row_count.value <= 2 * self._key_limit.value:
            keys = range(self.__row_count.value, self.__row_count.value + _FILL_BATCH_ROWS)
            session.fill(table, values, keys)
            self.__row_count.value = keys.stop

    @abstractmethod
    def act(self, client: Client) -> None:
        """Perform one step. Errors from the system may propagate; `client` records them."""

    def finish(self, client: Client) -> None:  # noqa: B027 - optional
        """Read everything, so that lost data is noticed.

        It runs once for each node after all other clients have stopped, and again after an error. Here and
        in `act`, a failed `assert` is a violation; in a repeated call, it leaves the run undecided.
        """

    def _resume_keys(self, client: Client, batch: int = 1) -> Iterator[range]:
        """Yield all keys that were in use, in batches, for `finish`.

        After an error, `finish` runs again. The client's memory then makes this resume at the failed batch.
        """
        # Round up to an even number, because some workloads use pairs of keys.
        end = self._key_limit.value + self._key_limit.value % 2
        for first in range(client.memory.get("next key", 0), end, batch):
            yield range(first, min(first + batch, end))
            client.memory["next key"] = first + batch

    def steps(self, client: Client) -> list[bool]:
        """Generate the shape of a transaction: True for each read and False for each write.

        These are the steps within one transaction, and not calls of `act`.
        """
        return [client.random.random() < 0.5 for _ in range(client.random.randint(1, self.longest))]

    def key(self, client: Client, uses: int) -> int:
        """Choose one of the `keys` active keys.

        Whenever all clients together have completed `uses` more steps, a new key replaces the oldest.
        """
        if not hasattr(self, "_key_limit"):
            raise WorkloadError(
                "`key` needs the base class's `prepare`: call `super().prepare(session)` in yours"
            )
        # the window of active keys must not move past the rows that exist
        oldest = min(client.progress.done // uses, self.__row_count.value - self.keys)
        self._key_limit.value = max(self._key_limit.value, oldest + self.keys)
        [rank] = client.random.choices(range(self.keys), self._weights)
        return oldest + rank


def has_final_read(workload: Workload) -> bool:
    """Return whether the workload's `finish` reads what its `act` writes.

    A user's own `finish` is assumed to do so. A built-in `finish` fits the built-in `act`. It fits a user's
    `act` only if it reads a whole collection: one that reads by key may miss data that is stored elsewhere.
    """
    if not is_built_in(workload.finish):
        return True
    if workload.finish.__qualname__ == "Workload.finish":  # it reads nothing
        return False
    return workload._final_read_fits_any_act or is_built_in(workload.act)


def has_own_operations(workload: Workload, system: type[System]) -> bool:
    """Return whether a user's workload asks for no interface, and the default one cannot be meant."""
    owner = next(base for base in type(workload).__mro__ if "needs" in vars(base))
    is_unspecific = owner is Workload and not workload.tables and not is_built_in(workload.act)
    return is_unspecific and workload.needs == "SQL" and "SQL" not in system.offers


def is_built_in(method: Callable[[Client], None]) -> bool:
    """Return whether dscheck defines this method, and not a user's subclass."""
    return str(getattr(method, "__module__", "")).startswith("dscheck.")
