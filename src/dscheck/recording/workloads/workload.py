"""A workload: its tables, and what one client does once."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from ctypes import Structure, c_double, c_int64, c_wchar, sizeof
from dataclasses import dataclass, field
from mmap import mmap
from random import Random
from time import monotonic
from typing import Any, ClassVar, Final, TypeVar, cast

from dscheck.histories.recorder import Call, Recorder, Transaction
from dscheck.recording.attempts import Attempts
from dscheck.recording.systems.system import Session

_ROWS: Final = 4_000
"""Rows that are added to a table at once."""
_LETTERS: Final = 500
"""So much is kept of a refusal."""
_READS: Final = ("read", "poll", "zrange")
"""Operations that change nothing."""
_STEPS: Final = {"r": "read", "w": "write"}
_Plain = TypeVar("_Plain", bound=c_int64 | Structure)


def shared(kind: type[_Plain]) -> _Plain:
    """One that is all zeros, in memory that copies of this process share with it."""
    return cast("_Plain", kind.from_buffer(mmap(-1, sizeof(kind))))


class Progress(Structure):
    """What all clients have done together; it can be `shared`."""

    _fields_ = (
        ("done", c_int64),
        ("_refusal", c_wchar * _LETTERS),
        ("attempts", Attempts),
        ("overtime_ends", c_double),
    )
    done: int
    """About how often something was done; nobody waits to count exactly."""
    attempts: Attempts
    overtime_ends: float
    """The `monotonic` time until which clients go on after the run while something has never succeeded."""

    @property
    def is_overtime(self) -> bool:
        """Whether clients go on although the time is over: in a short run, a few conflicts prove nothing."""
        return monotonic() < self.overtime_ends and bool(self.attempts.never_succeeded())

    @property
    def last_error(self) -> str:
        """The last error of any client; empty if there was none."""
        error: str = self._refusal
        return error

    @property
    def refusal(self) -> str:
        """Why something was not done, the last time."""
        return self._refusal or "no answer came"

    @refusal.setter
    def refusal(self, why: str) -> None:
        """Its beginning is kept."""
        self._refusal = why[:_LETTERS]


@dataclass(frozen=True, slots=True)
class Client:
    """Somebody who does the same again and again."""

    session: Session
    recorder: Recorder
    dice: Random
    progress: Progress
    numbers: Iterator[int]
    memory: dict[Any, Any] = field(default_factory=dict)
    """What it remembers from one time to the next."""

    def next(self) -> int:
        """A number that nobody has had yet."""
        return next(self.numbers)

    @contextmanager
    def transaction(self, *, only_reads: bool = False) -> Iterator[Transaction]:
        """A transaction of the database, which is recorded; one that `only_reads` may go to a replica."""
        within = self.session.reading if only_reads else self.session.transaction
        told = self.recorder.transaction()
        try:
            with told, within():
                yield told
        except Exception as error:
            self.progress.attempts.failed(_kinds(told, only_reads), error_text(error))
            raise
        self._note(_kinds(told, only_reads), told)

    @contextmanager
    def call(self, function: str, argument: Any = None, *, key: Any = None) -> Iterator[Call]:
        """One operation, which is a transaction to the database; what it gave is to be its `result`."""
        within = self.session.reading if function in _READS else self.session.transaction
        try:
            with self.recorder.call(function, argument, key=key) as call, within():
                yield call
        except Exception as error:
            self.progress.attempts.failed([str(function)], error_text(error))
            raise
        self._note([str(function)], call)

    def _note(self, kinds: list[str], call: Call) -> None:
        """Note the outcome of a call that raised nothing: the workload may have set it."""
        if call.outcome == "ok":
            self.progress.attempts.succeeded(kinds)
        else:
            self.progress.attempts.failed(kinds, "")


def _kinds(transaction: Transaction, only_reads: bool) -> list[str]:
    """Return the kinds that a transaction counts as; one that failed may not have got as far as its write."""
    steps = transaction.kinds
    kinds = [f"{_STEPS.get(step, step)} in a transaction" for step in steps]
    if only_reads:
        kinds.append("read-only transaction")
    elif transaction.outcome != "ok" or steps - {"r"}:
        kinds.append("writing transaction")
    return kinds


def error_text(error: BaseException) -> str:
    """Return the first line of an error's message, or else the name of its type."""
    return str(error).strip().partition("\n")[0] or type(error).__name__


class Workload(ABC):
    """What clients do."""

    needs: ClassVar[str] = "SQL"
    """Of what systems offer: a database, or something that a `Session` has methods for."""
    tables: ClassVar[tuple[str, ...]] = ()
    """Statements that make them."""
    filled: ClassVar[tuple[str, str]] = ("registers", "NULL")
    """The table that has a row for every key, and what is in its other columns at first."""
    header: ClassVar[Mapping[str, Any]] = {}
    """What the history says of itself."""
    asks: ClassVar[str] = ""
    """The consistency level that `--verify` asks of the history, if not what the system offers."""

    def __init__(self, keys: int, *, skew: float = 0.0, longest: int = 4) -> None:
        """`keys`: so many are in use at the same time; the fewer, the more clients meet.

        `skew`: 0 takes all of them equally often, 1 the second one half as often as the first, and so on
        (Zipf's law).  `longest`: so many reads and writes are at most in one transaction.
        """
        self.keys, self.skew, self.longest = keys, skew, longest
        self._weights = [(place + 1) ** -skew for place in range(keys)]

    def prepare(self, session: Session) -> None:
        """Make what the clients need."""
        session.prepare()
        self._newest, self._rows = shared(c_int64), shared(c_int64)
        for statement in self.tables:
            session.run_qualified(statement)
        self.fill(session)

    def fill(self, session: Session) -> None:
        """Add rows for keys to come, so that half of them are still unused."""
        table, values = self.filled
        while self._rows.value <= 2 * self._newest.value:
            keys = range(self._rows.value, self._rows.value + _ROWS)
            session.fill(table, values, keys)
            self._rows.value = keys.stop

    @abstractmethod
    def act(self, client: Client) -> None:
        """Do it once.  Whatever the database raises may go through: it is recorded on its way."""

    def finish(self, client: Client) -> None:  # noqa: B027 - most have nothing to do
        """What one client does when the others have ended, so that nothing stays unseen."""

    def steps(self, client: Client) -> list[bool]:
        """For each step of a new transaction, whether it reads."""
        return [client.dice.random() < 0.5 for _ in range(client.dice.randint(1, self.longest))]

    def key(self, client: Client, uses: int) -> int:
        """One of those in use: after so many transactions the oldest gives way to another one."""
        oldest = min(client.progress.done // uses, self._rows.value - self.keys)
        self._newest.value = oldest + self.keys
        [place] = client.dice.choices(range(self.keys), self._weights)
        return oldest + place
