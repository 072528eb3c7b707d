"""The steps of SQLite's connections, and the store, under a scheduler that only records."""

import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from sqlite3 import connect
from threading import get_ident
from types import SimpleNamespace

import pytest

from dscheck import DscheckError
from dscheck.testing.handlers.databases.base import open_store
from dscheck.testing.handlers.databases.lookup import database
from dscheck.testing.handlers.databases.steps import Crashed, ReplyLost, Step, StepScheduler
from dscheck.testing.scheduling.threads import ScheduledThread


class Recorder(StepScheduler, Step):
    def __init__(self, fault):
        self.steps, self.fault = [], fault

    def begin_step(self, thread, connection, text):
        self.steps.append((text, None))
        return self

    def wait(self, is_ready, timeout):
        self.steps.insert(-1, ("wait", timeout))
        return is_ready()

    def end(self, result, footprint=None):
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


class OwnCursor(sqlite3.Cursor):
    def execute(self, sql):
        return super().execute(sql.upper())


class OwnConnection(sqlite3.Connection):
    def __init__(self, *args, **keywords):
        sqlite3.Connection.__init__(self, *args, **keywords)
        self.row_factory = sqlite3.Row
        self.execute("PRAGMA foreign_keys = ON")

    def execute(self, sql):
        return self.cursor(OwnCursor).execute(sql)


def test_every_way_to_connect_gives_steps(db, tmp_path):
    (tmp_path / "a link").symlink_to(db.path)
    for connection in (
        connect(db.path),
        sqlite3.dbapi2.connect(database=Path(db.path)),
        sqlite3.connect(f"{(tmp_path / 'a link').as_uri()}?mode=ro", uri=True),
        sqlite3.connect(db.url.removeprefix("sqlite:///").encode(), factory=OwnConnection),
    ):
        with closing(connection), record() as steps:
            connection.execute("SELECT X FROM T").fetchmany(2)
        assert steps == [("SELECT X FROM T", "1, 2")]


def test_connection_that_failed_to_open_is_ignored(db):
    open_store(db).save()
    with pytest.raises(TypeError):
        sqlite3.connect(db.path, timeout="long")
    open_store(db).restore()
    assert read_values(db) == {"t": [1, 2, 3]}


def test_other_files_are_untouched(db, tmp_path):
    with closing(sqlite3.connect(tmp_path / "other.db")) as connection:
        assert type(connection) is sqlite3.Connection


def test_setting_up_a_connection_takes_no_step(open_connection):
    with record() as steps:
        open_connection().executescript(
            "PRAGMA journal_mode=WAL; pragma main.synchronous=1; BEGIN; SELECT 1; END"
        )
    assert steps == []


def test_each_implicit_commit_is_a_step(open_connection):
    connection = open_connection()
    trigger = "CREATE TRIGGER g AFTER UPDATE ON t BEGIN SELECT ';'; END"
    connection.execute("DELETE FROM t")
    with record() as steps:
        connection.executescript(f"{trigger}; BEGIN IMMEDIATE; -- done;")
        connection.isolation_level = None
        assert connection.executemany("INSERT INTO t VALUES (?)", [[1], [2]]).rowcount == 2
    inserts = [f"INSERT INTO t VALUES ({number})" for number in (1, 2)]
    assert [text for text, _ in steps] == ["COMMIT", trigger, "BEGIN IMMEDIATE", "COMMIT", *inserts]


@pytest.mark.parametrize(
    ("pragma", "waits"), [("", [("wait", 600)]), ("= 250", [("wait", 0.25)]), ("= 0", [])]
)
def test_wait_has_the_busy_timeout(open_connection, pragma, waits):
    open_connection().execute("DELETE FROM t")
    with record() as steps, pytest.raises(sqlite3.OperationalError, match="is locked"):
        open_connection(timeout=600).execute(f"PRAGMA busy_timeout {pragma}").execute("DELETE FROM t")
    assert steps == [*waits, ("DELETE FROM t", "error: database is locked")]


@pytest.mark.parametrize(("fault", "error"), [(Crashed, Crashed), (ReplyLost, sqlite3.OperationalError)])
def test_fault_follows_the_effect(db, open_connection, fault, error):
    with record(fault), pytest.raises(error):
        open_connection(isolation_level=None).execute("DELETE FROM t")
    assert read_values(db) == {"t": []}


def test_closing_rolls_back_and_cursors_keep_their_attributes(open_connection):
    connection = open_connection()
    with record() as steps:
        write, query = (
            connection.execute("INSERT INTO t VALUES (x'00')"),
            connection.execute("SELECT x FROM t"),
        )
        assert connection.blobopen("t", "x", 4).read() == b"\0"
        connection.close()
    assert steps[2:] == [("blobopen('t', 'x', 4)", ""), ("ROLLBACK (on close)", "")]
    assert (write.rowcount, write.lastrowid, query.description[0][0]) == (1, 4, "x")


def test_callbacks_see_only_the_users_statements(open_connection):
    connection, traced = open_connection(), []
    connection.set_trace_callback(traced.append)
    connection.set_authorizer(
        lambda action, *_: sqlite3.SQLITE_DENY if action == sqlite3.SQLITE_PRAGMA else 0
    )
    with record(), connection:
        connection.execute("DELETE FROM t")
    assert traced == ["BEGIN ", "DELETE FROM t", "COMMIT"]


def test_connection_belongs_to_its_thread(open_connection):
    with ThreadPoolExecutor(1) as thread, pytest.raises(sqlite3.ProgrammingError, match="same thread"):
        thread.submit(open_connection().execute, "SELECT 1").result()


def test_bypasses_are_errors(db, open_connection):
    with pytest.raises(DscheckError, match="not the class itself"):
        sqlite3.Connection(db.path)
    with pytest.raises(DscheckError, match="a subclass"):
        open_connection(factory=lambda *args, **keywords: None)
    connection = open_connection(check_same_thread=False, factory=OwnConnection)
    open_store(db).save()
    with record():
        sqlite3.Cursor(connection).execute("DELETE FROM t")
    with pytest.raises(DscheckError, match="`DELETE FROM t`: get cursors"):
        open_store(db).restore()
    with record(), ThreadPoolExecutor(1) as thread:
        thread.submit(connection.execute, "UPDATE T SET X = 1").result()
    with pytest.raises(DscheckError, match="`UPDATE T SET X = 1`: its thread"):
        open_store(db).restore()


def test_store_waits_for_no_lock(db, open_connection):
    connection = open_connection()
    connection.execute("DELETE FROM t")
    with pytest.raises(DscheckError, match=r"cannot save.*commit or close"):
        open_store(db).save()
    connection.executescript("BEGIN EXCLUSIVE")
    with pytest.raises(DscheckError, match="cannot read"):
        read_values(db)


def test_url_names_a_file_to_copy(tmp_path):
    original = tmp_path / "shop.db"
    with pytest.raises(DscheckError, match="existing file"):
        open_store(database(f"sqlite:///{original}"))
    with closing(sqlite3.connect(original)) as connection:
        connection.executescript("PRAGMA page_size = 512; CREATE TABLE t (x); INSERT INTO t VALUES (1)")
    content = original.read_bytes()
    with database(f"sqlite:///{original}") as db, closing(sqlite3.connect(copy := db.path)) as connection:
        open_store(db).save()
        connection.executescript("DELETE FROM t")
        open_store(db).restore()
        assert read_values(db) == {"t": [1]}
        connection.executescript("DROP TABLE t")
    assert original.read_bytes() == content
    assert not Path(copy).parent.exists()


def test_ids_are_rowids_and_their_references(db, open_connection):
    open_connection().executescript(
        """BEGIN;
        CREATE TABLE Users (id integer PRIMARY KEY AUTOINCREMENT, name text UNIQUE, boss REFERENCES users);
        CREATE TABLE admins (user integer PRIMARY KEY REFERENCES USERS (ID));
        CREATE TABLE posts (id int PRIMARY KEY, admin REFERENCES admins, name REFERENCES users (name));
        CREATE TABLE tags (id integer PRIMARY KEY, other REFERENCES missing) WITHOUT ROWID;
        COMMIT"""
    )
    assert {table.name: table.ids for table in open_store(db).read() if table.ids} == {
        "Users": {"id": "Users", "boss": "Users"},
        "admins": {"user": "Users"},
        "posts": {"admin": "Users"},
    }
