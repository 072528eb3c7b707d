"""A database whose data a test can save, read and restore."""

import atexit
import json
import os
import signal
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from decimal import Decimal
from enum import Enum, auto
from typing import Any, ClassVar, Final, Self
from urllib.parse import unquote, urlsplit

from dscheck.common.simplifications import simplification
from dscheck.testing.handlers.databases.footprints import Footprint, FootprintLog
from dscheck.testing.open_databases import add_open_database, open_databases
from dscheck.testing.scheduling.threads import leave_scheduler

SERVER_TIME: Final = (
    r"\b(now|sysdate|unixepoch|\w+_timestamp|localtimestamp|current_(time|date)|cur(time|date)|timeofday)\b"
)
"""The words with which SQL reads the clock."""
_MAX_INTEGER_DIGITS: Final = 640
"""Python may refuse to convert longer text to an int."""


class TimeToLive(float):
    """The seconds after which a key expires."""

    def __str__(self) -> str:
        return f"{self:,.0f} s from now"


@dataclass(frozen=True)
class Table:
    """Rows in no particular order. Values are plain data: None, numbers, text, bytes, lists, sets, dicts."""

    name: str
    rows: Sequence[Mapping[str, object]]
    ids: Mapping[str, str] = field(default_factory=dict)
    """The columns with generated ids that `Store.skip_ids` cannot change, each with the table that generates
    them. That includes the columns that refer to such ids."""
    name_column: str = ""
    """If set, reports name a row by its value in this column, as they name a key of Redis."""
    owner_column: str = ""
    """A row that has this column is a part of the row that it names, and is ignored with that."""


def parse_json(text: str) -> Any:
    """Parse JSON without rounding its numbers.

    >>> parse_json("[1, 0.100000000000000001]")
    [1, Decimal('0.100000000000000001')]
    """
    return json.loads(text, parse_float=Decimal, parse_int=_parse_integer)


def _parse_integer(text: str) -> int | Decimal:
    return int(text) if len(text) <= _MAX_INTEGER_DIGITS else Decimal(text)


class Trait(Enum):
    """Something that a step has done, and that makes a simplification of its store matter."""

    HELD_REPLY = auto()
    """The step was blocked, and its client did not get the replies to earlier requests meanwhile."""
    SEVERAL_STATEMENTS = auto()
    """The step ran several statements, with no steps between them."""
    OWN_COMMIT = auto()
    """The step wrote and committed."""
    SEVERAL_LOCKS = auto()
    """The step locked several rows or tables."""
    DEADLOCK = auto()
    """The relay chose the step as the victim of a deadlock."""
    DEADLINE = auto()
    """The step set a time to live, or waited with a short timeout."""
    UNSEEN_TIMEOUT = auto()
    """The step was blocked, and may have had a timeout that the relay does not know."""
    IDLE_CONNECTION = auto()
    """The step's connection was later idle for longer than the server allows."""
    STOPPED_CLOCK = auto()
    """The step read the server's clock in a run that skipped time, and could not be repeated with real
    sleeps."""
    CLOCK_IN_ROUTINE = auto()
    """The step called a routine that reads the server's clock."""
    NO_BUSY_TIMEOUT = auto()
    """The step would have failed at once on a locked file of SQLite."""
    EXPIRY_EVENTS = auto()
    """The step subscribed to the events of keys, and time was skipped."""
    UNKNOWN_TIMER = auto()
    """Time was skipped, and a timer that dscheck does not know may have run. The note is its name."""


class Store(ABC):
    """The data of one database, which belongs to dscheck. Its methods are called by one thread at a time.

    Args:
        server_url: The user's running server, or "" for a private one.
    """

    name: ClassVar[str]
    follows_virtual_time: ClassVar[bool] = False
    """Whether `pass_time` has an effect."""

    def __init__(self, server_url: str = "") -> None:
        self.server_url = server_url
        self.path = ""
        """The file, if the database is one."""
        self.traits: defaultdict[Trait, set[str]] = defaultdict(set)
        """What the steps of the running test have done, with the texts of those steps."""
        self.footprints = FootprintLog()

    def note(self, trait: Trait, text: str = "") -> None:
        self.traits[trait].add(text)

    @abstractmethod
    def open(self, cleanup: ExitStack) -> str:
        """Create the empty database, and return the URL for clients. Closing `cleanup` removes it."""

    @abstractmethod
    def save(self) -> None:
        """Remember the schema, the data and the next generated ids."""

    @abstractmethod
    def restore(self) -> None:
        """Roll back the clients' transactions, and return to what was saved. Connections stay usable."""

    @property
    def has_moved_rows(self) -> bool:
        """Whether `restore` has changed the order of the rows, to save time."""
        return False

    def restore_row_order(self) -> None:  # noqa: B027 - optional
        """After `restore`, return the rows to their saved order."""

    @abstractmethod
    def read(self) -> list[Table]:
        """Return all committed data. It never waits for a client's lock, but raises DscheckError."""

    def enable_footprints(self) -> None:
        """Give the following steps their footprints, until `footprints.is_enabled` is cleared."""
        self.footprints.is_enabled = self.footprints.has_begun = True

    def take_footprint(self) -> Footprint:
        """Return what the clients have touched outside of steps since the last call."""
        return self.footprints.take()

    def skip_ids(self) -> None:  # noqa: B027 - optional
        """Advance each generator of ids by a different amount, to show which values are generated ids."""

    def pass_time(self, seconds: float) -> None:  # noqa: B027 - optional
        """Let data expire as if this time had passed."""

    @simplification(
        "the database's clock did not follow the sleeps, so no lease could expire",
        remedy="shorten the sleeps and leases to fractions of a second, which are then really waited for",
        is_doubt=True,
    )
    def _has_stopped_clock(self) -> bool:
        """The database's clock advances during sleeps that are too long to wait for."""
        return Trait.STOPPED_CLOCK in self.traits

    @simplification()  # noqa: B027 - only for the manual
    def _never_fails(self) -> None:
        """The database can crash, fail over or evict keys, and lose acknowledged writes."""


class RelayedStore(Store):
    """A server behind the relay."""

    @simplification("no handler acts on a pipeline's first replies while a later request in it waits")
    def _holds_replies(self) -> bool:
        """A blocking driver can read the first replies of a pipeline while a later request waits."""
        return Trait.HELD_REPLY in self.traits

    @simplification("no handler stalls until a key expires or a wait times out", remedy="add a sleep there")
    def _takes_no_time(self) -> bool:
        """Code and statements take time without sleeping, so a deadline can pass anywhere."""
        return Trait.DEADLINE in self.traits


class SqlServerStore(RelayedStore):
    @simplification(
        "no race is between the statements of a routine or script that was a single step",
        remedy="send them one by one",
    )
    def _runs_statements_together(self) -> bool:
        """Others can also run between the statements of a routine that gets no pauses, and of a script that
        cannot be split."""
        return Trait.SEVERAL_STATEMENTS in self.traits

    @simplification(
        "no race is between a statement and a commit that it makes itself", remedy="use a transaction"
    )
    def _commits_at_once(self) -> bool:
        """Others can also run before the commits that are part of a statement, such as those of MySQL's
        procedures outside of a transaction."""
        return Trait.OWN_COMMIT in self.traits

    @simplification("no two statements deadlock while each locks several rows or tables")
    def _locks_at_once(self) -> bool:
        """Two statements run at the same time, and can deadlock if they lock rows in different orders."""
        return len(self.traits.get(Trait.SEVERAL_LOCKS, ())) > 1

    @simplification("no wait ends by a timeout that a routine has set, or within one that commits")
    def _misses_timeouts(self) -> bool:
        """A wait also times out within a routine that commits, or sets its own timeout."""
        return Trait.UNSEEN_TIMEOUT in self.traits

    @simplification("the server would have closed a connection that was idle during a sleep", is_doubt=True)
    def _keeps_idle_connections(self) -> bool:
        """The server can close an idle connection that has no transaction."""
        return Trait.IDLE_CONNECTION in self.traits


class Database:
    """A database for `@interleavings`. It is created on first use, and removed when the process ends."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._url = ""
        self._cleanup = ExitStack()

    @property
    def url(self) -> str:
        """The URL that the code under test must connect to."""
        open_store(self)
        return self._url

    @property
    def path(self) -> str:
        """The file of an SQLite database."""
        if not (path := open_store(self).path):
            raise AttributeError(f"{self!r} has no path: connect to its url")
        return path

    @property
    def host(self) -> str:
        """The host in `url`."""
        return urlsplit(self.url).hostname or ""

    @property
    def port(self) -> int:
        """The port in `url`."""
        return urlsplit(self.url).port or 0

    @property
    def user(self) -> str:
        """The user in `url`."""
        return unquote(urlsplit(self.url).username or "")

    @property
    def password(self) -> str:
        """The password in `url`. It is random, and never that of your own server."""
        return unquote(urlsplit(self.url).password or "")

    @property
    def name(self) -> str:
        """The name of the database in `url`."""
        return open_store(self).path or unquote(urlsplit(self.url).path[1:])

    def close(self) -> None:
        """Remove the database now, and stop its server if that is private. So does the end of `with`."""
        atexit.unregister(self.close)
        if self in open_databases:
            open_databases.remove(self)
        self._url = ""
        with leave_scheduler():
            self._cleanup.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f'database("{self._store.name}")'


def open_store(database: Database) -> Store:
    """Return the store of a database, which is opened if this is its first use."""
    if not database._url:
        with leave_scheduler(), ExitStack() as cleanup:
            if database._store.server_url:
                _interrupt_on_termination()
            database._url = database._store.open(cleanup)
            database._cleanup = cleanup.pop_all()
        atexit.register(database.close)
        add_open_database(database)
    return database._store


def _interrupt_on_termination() -> None:
    """Let SIGTERM act like Ctrl-C while a database is open, so that it is removed from a user's server."""
    process = os.getpid()

    def interrupt(number: int, _: object) -> None:
        if open_databases and os.getpid() == process:
            raise KeyboardInterrupt
        signal.signal(number, signal.SIG_DFL)
        signal.raise_signal(number)

    with suppress(ValueError):  # only the main thread can handle signals
        if signal.getsignal(signal.SIGTERM) is signal.SIG_DFL:
            signal.signal(signal.SIGTERM, interrupt)
