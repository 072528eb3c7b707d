"""The steps of SQLite's connections, and the store, under a scheduler that only records."""

import sqlite3
from contextlib import ExitStack, closing, contextmanager, suppress
from threading import get_ident
from types import SimpleNamespace

import pytest

from dscheck.testing.concurrency.scheduling.threads import ScheduledThread
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.lookup import database
from dscheck.testing.handlers.databases.steps import Step, StepScheduler


class Recorder(StepScheduler, Step):
    def __init__(self, fault):
        self.steps, self.fault = [], fault

    def begin_step(self, thread, connection, text):
        self.steps.append((text, None))
        return self

    def wait(self, is_ready, timeout):
        self.steps.insert(-1, ("wait", timeout))
        return is_ready()

    def end(self, result):
        self.amend(result)
        if self.fault:
            raise self.fault

    def amend(self, result):
        self.steps[-1] = (self.steps[-1][0], result)


@contextmanager
def record(fault=None):
    recorder = Recorder(fault)
    ScheduledThread.running[get_ident()] = SimpleNamespace(scheduler=recorder)
    try:
        yield recorder.steps
    finally:
        del ScheduledThread.running[get_ident()]


@pytest.fixture
def db():
    with database("sqlite") as db:
        with closing(sqlite3.connect(db.path)) as connection:
            connection.executescript("CREATE TABLE t (x); INSERT INTO t VALUES (1), (2), (3)")
        yield db


@pytest.fixture
def open_connection(db):
    with ExitStack() as stack:
        yield lambda **keywords: stack.enter_context(closing(sqlite3.connect(db.path, **keywords)))


def read_values(db):
    return {table.name: [row["x"] for row in table.rows] for table in open_store(db).read()}


def test_steps_have_their_parameters_and_results(open_connection):
    connection = open_connection()
    with record() as steps:
        with connection:
            assert list(connection.execute("SELECT x, :a FROM t WHERE x < 3", {"a": None})) == [
                (1, None),
                (2, None),
            ]
            connection.executemany("INSERT INTO t VALUES (?)", iter([["it's"], [5]]))
        with suppress(sqlite3.OperationalError), connection:
            connection.execute("DELETE FROM t WHERE x = ?", [1])
            connection.execute("SELECT y FROM t")
    assert steps == [
        ("SELECT x, NULL FROM t WHERE x < 3", "(1, NULL), (2, NULL)"),
        ("INSERT INTO t VALUES ('it''s') (and 1 more)", "2 rows"),
        ("COMMIT", ""),
        ("DELETE FROM t WHERE x = 1", "1 row"),
        ("SELECT y FROM t", "error: no such column: y"),
        ("ROLLBACK", ""),
    ]


@pytest.mark.parametrize("mode", ["delete", "wal"])
def test_restore_leaves_connections_usable(db, open_connection, mode):
    writer, reader = open_connection(), open_connection().cursor()
    writer.execute(f"PRAGMA journal_mode = {mode}")
    open_store(db).save()
    for _ in range(3):
        with record():
            writer.executescript("CREATE INDEX i ON t (x); CREATE TABLE u (x); INSERT INTO t VALUES (4)")
            reader.execute("SELECT x FROM t")
            writer.execute("DELETE FROM t")
        assert read_values(db) == {"t": [1, 2, 3, 4], "u": []}
        open_store(db).restore()
        assert read_values(db) == {"t": [1, 2, 3]}
    assert writer.execute("PRAGMA journal_mode").fetchall() == [(mode,)]
