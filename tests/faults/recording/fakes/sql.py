"""An SQL database whose concurrency control can be replaced. SQLite only evaluates the statements.

A transaction runs on a copy of the data. At COMMIT its statements run again on the newest data, and it aborts
if any result differs. That is strictly serializable.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, ClassVar, NamedTuple

from dscheck.recording.runtime import monotonic
from dscheck.recording.systems.databases.sql import Database, SqlSession
from dscheck.recording.systems.system import NotLeader
from faults.recording.fakes.running import FakeSystem

IDLE_SECONDS = 0.5
"""A pause of this length comes only before the final reads."""


class Statement(NamedTuple):
    text: str
    values: Sequence[Any]
    rows: list[Any]
    """Its result; for an UPDATE or a DELETE, the table and the id of each changed row."""

    @property
    def is_write(self) -> bool:
        return not self.text.startswith("SELECT")


class Commit(NamedTuple):
    time: float
    node: int
    writes: list[Statement]
    image: bytes
    """All data after it."""


def evaluate(data: sqlite3.Connection, text: str, values: Sequence[Any]) -> Statement:
    if text.startswith(("UPDATE", "DELETE")):
        table = text.replace("DELETE FROM", "DELETE").split()[1]
        return Statement(text, values, data.execute(f"{text} RETURNING '{table}', rowid", values).fetchall())
    return Statement(text, values, data.execute(text, values).fetchall())


class Connection:
    """A connection of PEP 249, which is its own cursor."""

    def __init__(self, system: Sql, node: int) -> None:
        self.system, self.node = system, node
        self.statements: list[Statement] | None = None
        """Those of the open transaction."""
        self.only_reads = self.has_written = False

    def cursor(self) -> Connection:
        return self

    def execute(self, text: str, values: Sequence[Any] = ()) -> None:
        system, self.description = self.system, None
        if text == "BEGIN":
            self.statements, self.image = [], None
        elif text == "ROLLBACK":
            self.close()
        elif text == "COMMIT":
            try:
                system.travel()
                if self.writes:
                    system.commit(self)
                    self.has_written = True
            finally:
                self.statements = None
        elif self.statements is None:
            self.execute("BEGIN")
            try:
                self._run(text, values)
                if self.writes:
                    system.apply(0, self.writes)
            finally:
                self.statements = None
        else:
            system.travel()
            system.admit(self, text)
            self._run(text, values)

    def _run(self, text: str, values: Sequence[Any]) -> None:
        system = self.system
        if self.image is None or system.takes_new_snapshot(self):
            self.image, self.start = system.choose_snapshot(self), len(system.commits)
        system.scratch.deserialize(self.image)
        statement = evaluate(system.scratch, text, values)
        if statement.is_write:
            self.image = system.scratch.serialize()
        self.statements.append(statement)
        self.description, self.rowcount, self._rows = (
            not statement.is_write,
            len(statement.rows),
            statement.rows,
        )

    @property
    def writes(self) -> list[Statement]:
        return [statement for statement in self.statements or () if statement.is_write]

    def fetchall(self) -> list[Any]:
        return self._rows

    def close(self) -> None:
        if self.writes:
            self.system.abandon(self)
        self.statements = None


class Session(SqlSession):
    database: Sql

    def __init__(self, database: Sql, node: int) -> None:
        super().__init__(database)
        self.node = node

    def _connect(self) -> Connection:
        return Connection(self.database, self.node)

    @contextmanager
    def reading(self) -> Iterator[None]:
        with self.transaction():
            self._connection.only_reads = True
            yield

    def begin(self) -> None:
        super().begin()
        self._connection.only_reads = False

    def lend(self, key: int, name: int, seconds: float) -> bool:
        self.database.travel()
        return self.database.lend(key, name, seconds)

    def give_back(self, key: int, name: int) -> None:
        self.database.travel()
        if self.database.leases.get(key, (None,))[0] == name:
            del self.database.leases[key]


class Sql(FakeSystem, Database):
    driver, mark, skip_locked = "sqlite3", "?", ""
    levels: ClassVar = {"strict-serializable": "BEGIN"}
    offers = (*Database.offers, "leases")
    session_class = Session

    def start(self) -> None:
        self.scratch = sqlite3.connect(
            ":memory:", isolation_level=None, check_same_thread=False, cached_statements=0
        )
        self.scratch.execute("CREATE TABLE unused (id)")  # an empty database has no image
        self.commits = [Commit(0, 0, [], self.scratch.serialize())]
        self.leases: dict[int, tuple[int, float]] = {}

    def stop(self) -> None:
        self.scratch.close()

    def session(self, client: int = 0) -> Session:
        return self.session_class(self, client % len(self.network.hosts))

    def connect(self) -> Connection:
        return Connection(self, 0)

    def is_refused(self, error: BaseException) -> bool:
        return True

    def admit(self, connection: Connection, text: str) -> None:
        """Called before each statement of a transaction."""

    def abandon(self, connection: Connection) -> None:
        """Called for a transaction that has written, and ends without a COMMIT."""

    def takes_new_snapshot(self, connection: Connection) -> bool:
        return False

    def choose_snapshot(self, connection: Connection) -> bytes:
        return self.commits[-1].image

    def commit(self, connection: Connection) -> None:
        if self.has_conflict(connection):
            raise sqlite3.OperationalError("could not serialize")
        self.apply(connection.node, connection.writes)

    def has_conflict(self, connection: Connection) -> bool:
        return self.has_other_results(connection.statements)

    def has_other_results(self, statements: list[Statement]) -> bool:
        self.scratch.deserialize(self.commits[-1].image)
        return any(evaluate(self.scratch, one.text, one.values).rows != one.rows for one in statements)

    def replay(self, image: bytes, writes: list[Statement]) -> bytes:
        self.scratch.deserialize(image)
        for write in writes:
            evaluate(self.scratch, write.text, write.values)
        return self.scratch.serialize()

    def apply(self, node: int, writes: list[Statement]) -> None:
        self.commits.append(Commit(monotonic(), node, writes, self.replay(self.commits[-1].image, writes)))

    def count_older(self, seconds: float) -> int:
        """Return the number of commits that are this old, or belong to the setup."""
        return sum(commit.time <= max(0, monotonic() - seconds) for commit in self.commits)

    def lend(self, key: int, name: int, seconds: float) -> bool:
        is_free = self.leases.get(key, (None, 0))[1] <= monotonic()
        if is_free:
            self.leases[key] = name, monotonic() + seconds
        return is_free


class Cluster(Sql):
    sizes = range(3, 4)


class RedirectsWrites(Cluster):
    """Correct: followers serve fresh reads."""

    def admit(self, connection: Connection, text: str) -> None:
        if connection.node and not connection.only_reads:
            raise NotLeader(leader=0)


class RedirectsAll(Cluster):
    """Correct: followers serve nothing."""

    def admit(self, connection: Connection, text: str) -> None:
        if connection.node:
            raise NotLeader(leader=0)


class StaleFollowers(RedirectsWrites):
    latency, seconds = 0.01, 0.5  # a client returns to its own node after 0.1 s

    def choose_snapshot(self, connection: Connection) -> bytes:
        return self.commits[self.count_older(0.2) - 1 if connection.node else -1].image


class StaleForOtherConnections(Sql):
    """A connection reads from a replica until it has written."""

    def choose_snapshot(self, connection: Connection) -> bytes:
        is_stale = connection.only_reads and not connection.has_written
        return self.commits[self.count_older(0.03) - 1 if is_stale else -1].image


class StaleReads(Sql):
    def choose_snapshot(self, connection: Connection) -> bytes:
        return self.commits[self.count_older(0.03) - 1 if connection.only_reads else -1].image


class Serializable(Sql):
    """It promises no real-time order, so that only the anomaly of a subclass is a violation."""

    levels: ClassVar = {"serializable": "BEGIN"}


class LostUpdates(Serializable):
    def has_conflict(self, connection: Connection) -> bool:
        return False


class WriteSkew(Serializable):
    """Snapshot isolation: of two transactions that change one row, the first to commit wins."""

    def has_conflict(self, connection: Connection) -> bool:
        concurrent = self.commits[connection.start :]
        changed = {row for commit in concurrent for write in commit.writes for row in write.rows}
        return any(row in changed for write in connection.writes for row in write.rows)


class Phantoms(WriteSkew):
    """Reads by key are protected, but not those by a predicate."""

    def has_conflict(self, connection: Connection) -> bool:
        by_key = [one for one in connection.statements if one.is_write or one.text.endswith("WHERE id = ?")]
        return super().has_conflict(connection) or self.has_other_results(by_key)


class ReadSkew(Serializable):
    """Until a transaction has written, each of its statements sees the newest data."""

    def takes_new_snapshot(self, connection: Connection) -> bool:
        return not connection.writes


class PartialCommits(Serializable):
    """For a moment, transactions that only read see the first write of a commit without the others."""

    def commit(self, connection: Connection) -> None:
        super().commit(connection)
        self.travel()

    def choose_snapshot(self, connection: Connection) -> bytes:
        last = self.commits[-1]
        if last.time and monotonic() - last.time < self.latency:
            return self.replay(self.commits[-2].image, last.writes[:1])
        return last.image


class AbortedReads(Serializable):
    """The next transaction sees the writes of one that has aborted."""

    dirty = None

    def has_conflict(self, connection: Connection) -> bool:
        if has_conflict := super().has_conflict(connection):
            self.dirty = connection.image
        return has_conflict

    def choose_snapshot(self, connection: Connection) -> bytes:
        image, self.dirty = self.dirty, None
        return image or super().choose_snapshot(connection)


class LongForks(Serializable):
    """A node shows its own commits at once, and those of the other node later. Each row keeps its order."""

    sizes = range(2, 3)

    def choose_snapshot(self, connection: Connection) -> bytes:
        older, shown, hidden_rows = self.count_older(0.03), [], set()
        for commit in self.commits[older:]:
            rows = {row for write in commit.writes for row in write.rows}
            if commit.node == connection.node and rows.isdisjoint(hidden_rows):
                shown += commit.writes
            else:
                hidden_rows |= rows
        return self.replay(self.commits[older - 1].image, shown)


class CommitsDespiteError(Sql):
    def commit(self, connection: Connection) -> None:
        super().commit(connection)
        if len(self.commits) % 10 == 0:
            raise sqlite3.OperationalError("could not serialize")


class DropsCommits(Sql):
    def commit(self, connection: Connection) -> None:
        if self.has_conflict(connection) or self.random.random() > 0.1:
            super().commit(connection)


class LosesLastCommit(Sql):
    """It restarts before the final reads, without its last commit."""

    has_restarted = False

    def choose_snapshot(self, connection: Connection) -> bytes:
        if not self.has_restarted and 0 < self.commits[-1].time < monotonic() - IDLE_SECONDS:
            self.has_restarted = True
            self.lose()
        return super().choose_snapshot(connection)

    def lose(self) -> None:
        self.commits.pop()


class LosesAllCommits(LosesLastCommit):
    def lose(self) -> None:
        self.leases.clear()
        self.commits = [commit for commit in self.commits if commit.time == 0]


class LosesAbandonedJobs(Sql):
    """A job is gone once it has been handed out."""

    def abandon(self, connection: Connection) -> None:
        self.apply(connection.node, connection.writes)


class LeasesExpireEarly(Sql):
    def lend(self, key: int, name: int, seconds: float) -> bool:
        return super().lend(key, name, self.latency)


class LeasesRace(Sql):
    def lend(self, key: int, name: int, seconds: float) -> bool:
        is_free = key not in self.leases
        self.travel()
        if is_free:
            self.leases[key] = name, monotonic() + seconds
        return is_free


def change_session(name: str, **methods: Any) -> type[Sql]:
    """Return a database whose sessions have other methods."""
    return type(name, (Sql,), {"session_class": type("Session", (Session,), methods)})


def _cas_without_comparing(session: Session, key: int, old: int | None, new: int) -> bool:
    session.write(key, new)
    return True


def _poll_without_newest(session: Session, after: int) -> list[tuple[int, int]]:
    return [record for record in Session.poll(session, after) if record[0] != session.read(0)]


def _poll_unless_at_newest(session: Session, after: int) -> list[tuple[int, int]]:
    return [] if after + 1 == session.read(0) else Session.poll(session, after)


def _poll_with_gap(session: Session, after: int) -> list[tuple[int, int]]:
    return [record for record in Session.poll(session, after) if record[0] != 3]


def _send_twice(session: Session, value: int) -> int:
    Session.send(session, value)
    return Session.send(session, value)


CasAlwaysWrites = change_session("CasAlwaysWrites", cas=_cas_without_comparing)
CasNeverWrites = change_session("CasNeverWrites", cas=lambda *_: False)
HidesNewestRecord = change_session("HidesNewestRecord", poll=_poll_without_newest)
StallsAtNewestRecord = change_session("StallsAtNewestRecord", poll=_poll_unless_at_newest)
HidesOneRecord = change_session("HidesOneRecord", poll=_poll_with_gap)
PollsSkipOne = change_session(
    "PollsSkipOne", poll=lambda self, after: Session.poll(self, after and after + 1)
)
PollsLoop = change_session("PollsLoop", poll=lambda self, after: Session.poll(self, 0))
SendsTwice = change_session("SendsTwice", send=_send_twice)
