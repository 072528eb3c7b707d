"""Statements wait, fail and return rows under the scheduler as they do in real threads on another file."""

import random
import sqlite3
import threading
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from dscheck.testing.handlers.databases.lookup import database
from dscheck.testing.handlers.databases.steps import Step, StepScheduler
from dscheck.testing.scheduling.threads import ScheduledThread

pytestmark = pytest.mark.slow

STATEMENTS = {
    "begin": "BEGIN",
    "immediate": "BEGIN IMMEDIATE",
    "exclusive": "BEGIN EXCLUSIVE",
    "savepoint": "SAVEPOINT s",
    "release": "RELEASE s",
    "undo": "ROLLBACK TO s",
    "end": "COMMIT",
    "read": "SELECT x FROM t",
    "write": "UPDATE t SET x = x + 1",
    "miss": "DELETE FROM t WHERE x < 0",
    "returning": "UPDATE t SET x = x + 1 RETURNING x",
    "create": "CREATE TABLE IF NOT EXISTS u (x)",
    "setting": "PRAGMA cache_size = 100",
    "vacuum": "VACUUM",
    "wal": "PRAGMA journal_mode = WAL",
    "checkpoint": "PRAGMA wal_checkpoint(TRUNCATE)",
}
CALLS = {
    "peek": lambda cursor: cursor.execute("SELECT x FROM t").fetchone(),
    "finish": lambda cursor: cursor.fetchall(),
    "commit": lambda cursor: cursor.connection.commit(),
    "rollback": lambda cursor: cursor.connection.rollback(),
    "many": lambda cursor: cursor.executemany("UPDATE t SET x = x + ?", iter([[1], [2]])).rowcount,
    "script": lambda cursor: cursor.executescript("SELECT x FROM t; UPDATE t SET x = x * 2").rowcount,
}


class RealClient:
    """A connection with a thread of its own."""

    def __init__(self, path, options):
        self.thread = ThreadPoolExecutor(1)
        self.call = self.thread.submit(self.connect, path, options)
        self.call.result()

    def connect(self, path, options):
        self.cursor = sqlite3.connect(path, timeout=600, **options).cursor()
        self.task = Path(f"/proc/self/task/{threading.get_native_id()}")

    def run(self, name):
        connection = self.cursor.connection
        try:
            result = CALLS[name](self.cursor) if name in CALLS else list(connection.execute(STATEMENTS[name]))
        except sqlite3.OperationalError as error:
            return error.sqlite_errorname, connection.in_transaction
        return result, connection.in_transaction

    def is_blocked(self):
        """Wait until the call ends, or has tried the lock again between two sleeps of the busy handler."""
        sleeps = set()
        while len(sleeps) < 3 and not wait([self.call], 0.001).done:
            switches = self.count_switches()
            if "nanosleep" in (self.task / "wchan").read_text() and switches == self.count_switches():
                sleeps.add(switches)
        return not self.call.done()

    def count_switches(self):
        return (self.task / "status").read_text().partition("\nvoluntary_ctxt_switches:")[2].split()[0]

    def close(self):
        self.cursor.close()
        self.cursor.connection.close()


class ScheduledClient(RealClient, StepScheduler, Step):
    is_ready = None

    def connect(self, path, options):
        self.turn = threading.Semaphore(0)
        ScheduledThread.running[threading.get_ident()] = SimpleNamespace(scheduler=self)
        super().connect(path, options)

    def begin_step(self, thread, connection, text):
        return self

    def wait(self, is_ready, timeout):
        self.is_ready = is_ready
        return self.turn.acquire()

    def end(self, result, footprint=None):
        pass

    amend = end

    def is_blocked(self):
        while not wait([self.call], 0.001).done:
            if self.is_ready:
                if not self.is_ready():
                    return True
                self.is_ready = None
                self.turn.release()
        return False

    def close(self):
        del ScheduledThread.running[threading.get_ident()]
        super().close()


def observe(cls, path, mode, options, calls):
    """Return what happens at each call. It skips those after which either of two clients could go first."""
    with closing(sqlite3.connect(path)) as connection:
        connection.executescript(
            f"PRAGMA journal_mode = {mode}; CREATE TABLE t (x); INSERT INTO t VALUES (1), (2), (3)"
        )
    clients = {name: cls(path, options) for name in "abc"}
    events, waiting = [], []
    for call in calls:
        name, action = call.split()
        if name in waiting or len(waiting) > 1 or (waiting and action in ("script", "many")):
            continue
        clients[name].call = clients[name].thread.submit(clients[name].run, action)
        running, waiting = [name, *waiting], []
        for name in running:
            if clients[name].is_blocked():
                waiting.append(name)
            events.append((call, name, "waits" if name in waiting else clients[name].call.result()))
    while clients:
        for name in [name for name, client in clients.items() if not client.is_blocked()]:
            with clients[name].thread as thread:
                thread.submit(clients.pop(name).close).result()
    return events


def compare(folder, mode, options, calls):
    real = observe(RealClient, folder / "real.db", mode, options, calls)
    with database("sqlite") as db:
        assert observe(ScheduledClient, db.path, mode, options, calls) == real
    return real


@pytest.fixture(scope="module", autouse=True)
def kernel_shows_waits():
    main = Path(f"/proc/self/task/{threading.get_native_id()}/wchan")
    with ThreadPoolExecutor(1) as thread:
        if not main.exists() or all(thread.submit(main.read_text).result() == "0" for _ in range(100)):
            pytest.skip("/proc does not show where a thread waits")


@pytest.mark.parametrize(
    ("calls", "with_journal", "with_wal"),
    [
        ("a immediate, b write, a commit", "waits", "waits"),
        ("a immediate, b begin, b many, a rollback", "waits", "waits"),
        ("a exclusive, b read, a end", "waits", ""),
        ("a exclusive, b setting, a end", "waits", ""),
        ("a begin, a read, b immediate, a write", "SQLITE_BUSY", "SQLITE_BUSY"),
        ("a peek, b immediate, a write", "SQLITE_BUSY", "SQLITE_BUSY"),
        ("a begin, a read, b write, a write, a rollback", "SQLITE_BUSY waits", "SQLITE_BUSY_SNAPSHOT"),
        ("a peek, b begin, b write, b commit, a finish", "waits", ""),
        ("a peek, b savepoint, b write, b release, a finish", "waits", ""),
        ("a peek, b peek, b write, a finish, b finish", "waits", ""),
        ("a peek, b write, c read", "waits", ""),
        ("a peek, b returning, a finish, a read", "waits", ""),
        ("a peek, b script, a finish, a read", "waits", ""),
        ("a peek, b exclusive, a finish", "waits", ""),
        ("a peek, b peek, b exclusive, a finish", "waits", ""),
        ("a wal, a begin, a savepoint, a release, b immediate, a write, b commit", "waits", "waits"),
        ("a peek, b wal, a finish", "waits", ""),
        ("a immediate, b wal", "SQLITE_BUSY", ""),
        ("a write, a peek, b checkpoint, a finish", "", "waits"),
        ("b read, a immediate, b checkpoint, a commit", "", "waits"),
    ],
)
@pytest.mark.parametrize("mode", ["delete", "wal"])
def test_conflicts(tmp_path, calls, mode, with_journal, with_wal):
    events = compare(tmp_path, mode, {"isolation_level": None}, calls.split(", "))
    results = [result if result == "waits" else result[0] for _, _, result in events]
    expected = with_wal if mode == "wal" else with_journal
    assert {result for result in results if isinstance(result, str)} == set(expected.split())


@pytest.mark.sampled(40, ci=4)
@pytest.mark.parametrize("seed", range(40))
def test_random_calls(tmp_path, seed):
    choose = random.Random(seed).choice
    options = [{"isolation_level": level} for level in (None, None, "", "IMMEDIATE", "EXCLUSIVE")]
    if hasattr(sqlite3.Connection, "autocommit"):
        options += [{"autocommit": True}, {"autocommit": False}]
    actions = [*STATEMENTS, *CALLS, "begin", "read", "commit", "commit", "finish"]
    # dscheck's own queries load the schema, which a setting would wait for, and change a checkpoint's counts.
    actions = [action for action in actions if action not in ("setting", "checkpoint")]
    calls = [f"{choose('aaabbbc')} {choose(actions)}" for _ in range(25)]
    assert compare(tmp_path, choose(["delete", "delete", "wal"]), choose(options), calls)
