"""Programs that follow the servers' manuals, on locks, isolation, persistence and timeouts.

`python -m handlers.manual_programs [NAME...]`, in `tests/`, runs them with plain threads and random delays on
the servers themselves, and adds their outcomes to `manual_outcomes.json`.
"""

import json
import random
import re
import sqlite3
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple
from urllib.parse import urlsplit

import psycopg
import pymysql
import redis

from dscheck.testing import database
from dscheck.testing.handlers.databases.base import open_store

OUTCOMES = Path(__file__).with_name("manual_outcomes.json")
TABLE = "CREATE TABLE t (id int PRIMARY KEY, n int)", "INSERT INTO t VALUES (1, 9), (2, 10)"
ONE, TWO = "UPDATE t SET n = n + 1 WHERE id = 1", "UPDATE t SET n = n + 1 WHERE id = 2"
SUM = "SELECT sum(n) FROM t"
MERGE = "MERGE INTO t USING (SELECT 3 AS k) s ON id = k WHEN NOT MATCHED THEN INSERT VALUES (3, 0)"
LOCK_ALL = "SELECT count(*) FROM (SELECT FROM t ORDER BY id {} FOR UPDATE) s"
NEXT_MESSAGE = "next message"


class Program(NamedTuple):
    server: str
    page: str
    scripts: list
    """The statements of each client, which stops at its first error. A number is a sleep."""
    setup: tuple = TABLE
    rounds: int = 40


PROGRAMS = {
    "delete_misses_a_moving_row": Program(
        "postgres",
        "Transaction Isolation",
        [["BEGIN", "UPDATE t SET n = n + 1", "COMMIT"], ["DELETE FROM t WHERE n = 10", SUM]],
    ),
    "merge_inserts_twice": Program("postgres", "Transaction Isolation", [[MERGE], [MERGE]]),
    "truncate_empties_a_snapshot": Program(
        "postgres",
        "Caveats",
        [["BEGIN ISOLATION LEVEL REPEATABLE READ", "SELECT count(*) FROM u", SUM], ["TRUNCATE t, u"]],
        (*TABLE, "CREATE TABLE u AS SELECT 1"),
    ),
    "either_transaction_is_the_victim": Program(
        "postgres",
        "Explicit Locking",
        [["BEGIN", ONE, 0.1, TWO, "COMMIT"], ["BEGIN", TWO, 0.2, ONE, "COMMIT"]],
        rounds=4,
    ),
    "single_statements_deadlock": Program(
        "postgres",
        "Explicit Locking",
        [[LOCK_ALL.format("")], [LOCK_ALL.format("DESC")]],
        (TABLE[0], "INSERT INTO t SELECT generate_series(1, 20000), 0"),
        rounds=8,
    ),
    "idle_transaction_is_ended": Program(
        "postgres",
        "Client Connection Defaults",
        [["SET idle_in_transaction_session_timeout = <200>", "BEGIN", ONE, 0.6, "COMMIT"], [TWO, 0.9, SUM]],
        rounds=3,
    ),
    "function_has_a_lock_timeout": Program(
        "postgres",
        "CREATE FUNCTION, Client Connection Defaults",
        [["BEGIN", ONE, 0.8, "COMMIT"], [0.2, "SELECT f()"]],
        (
            *TABLE,
            f"CREATE FUNCTION f() RETURNS int SET lock_timeout = <200> LANGUAGE sql AS '{ONE} RETURNING n'",
        ),
        rounds=3,
    ),
    "procedure_commits_in_a_loop": Program(
        "postgres",
        "PL/pgSQL: Transaction Management",
        [
            [
                "DO $$ BEGIN FOR i IN 1..3 LOOP UPDATE t SET n = n + i WHERE id = 1; "
                "PERFORM pg_sleep(0.003); IF i = 2 THEN ROLLBACK; ELSE COMMIT; END IF; END LOOP; END $$"
            ],
            [SUM, SUM],
        ],
    ),
    "idle_writer_is_disconnected": Program(
        "mariadb",
        "Transaction Timeouts",
        [["SET idle_write_transaction_timeout = <1>", "BEGIN", ONE, 1.6, "COMMIT"], [TWO, 2, SUM]],
        rounds=2,
    ),
    "statement_time_ends_a_wait": Program(
        "mariadb",
        "Aborting Statements",
        [["BEGIN", ONE, 0.8, "COMMIT"], [0.2, f"SET STATEMENT max_statement_time = <0.2> FOR {ONE}"]],
        rounds=3,
    ),
    "alter_waits_for_a_memory_table": Program(
        "mariadb",
        "Metadata Locking",
        [["BEGIN", "INSERT INTO t VALUES (3, 1)", SUM, "ROLLBACK"], ["ALTER TABLE t NOWAIT ADD b int", SUM]],
        (f"{TABLE[0]} ENGINE = MEMORY", TABLE[1]),
    ),
    "named_lock_is_recursive": Program(
        "mariadb",
        "GET_LOCK",
        [
            ["SELECT GET_LOCK('a', 9), GET_LOCK('a', 9)", "SELECT RELEASE_LOCK('a')", ONE],
            ["SELECT GET_LOCK('a', 9)", SUM],
        ],
    ),
    "gap_lock_stops_an_insert": Program(
        "mariadb",
        "InnoDB Lock Modes",
        [
            ["BEGIN", f"{SUM} WHERE id > 1 LOCK IN SHARE MODE", "INSERT INTO t VALUES (3, 1)", "COMMIT"],
            ["INSERT INTO t VALUES (3, 2)", SUM],
        ],
    ),
    "expiry_is_announced": Program(
        "redis",
        "Keyspace notifications",
        [["SUBSCRIBE __keyevent@0__:expired", NEXT_MESSAGE], ["SET a 1 PX <300>"]],
        ("CONFIG SET notify-keyspace-events Ex",),
        rounds=3,
    ),
    "deleted_list_serves_no_client": Program(
        "redis",
        "BLPOP",
        [
            ["BLPOP a b 0.2"],
            ["MULTI", "RPUSH a 1", "DEL a", "EXEC", "MULTI", "RPUSH b 2", "RPUSH a 3", "EXEC"],
        ],
        (),
    ),
    "write_removes_a_timeout": Program(
        "redis", "EXPIRE", [["SET a 1", "PEXPIRE a <100>", 0.3, "GET a"], ["SET a 2"]], (), rounds=12
    ),
    "key_expires_between_commands": Program(
        "redis", "EXPIRE", [["SET a 5 PX <3>", "INCR a", "PERSIST a"], ["EXISTS b"]], ()
    ),
    "snapshot_cannot_become_a_writer": Program(
        "sqlite",
        "Isolation In SQLite",
        [["BEGIN", SUM, ONE, "COMMIT"], [TWO]],
        ("PRAGMA journal_mode = WAL", *TABLE),
    ),
    "pending_writer_keeps_readers_out": Program(
        "sqlite",
        "File Locking And Concurrency",
        [["BEGIN", SUM, "COMMIT"], [ONE], ["PRAGMA busy_timeout = 0", SUM]],
    ),
    "writers_without_a_timeout_collide": Program(
        "sqlite",
        "Transaction, sqlite3_busy_handler",
        [["PRAGMA busy_timeout = 0", ONE], ["PRAGMA busy_timeout = 0", TWO]],
        rounds=200,
    ),
}


@contextmanager
def connect(server, url):
    """Yield a function that runs a statement, and returns its result."""
    parts = urlsplit(url)
    if server == "redis":
        connection = redis.Connection(host=parts.hostname, port=parts.port, protocol=2, decode_responses=True)
        with ExitStack() as stack:
            stack.callback(connection.disconnect)
            yield partial(call_redis, connection)
        return
    if server == "postgres":
        connection = psycopg.connect(url, autocommit=True)
    elif server == "sqlite":
        connection = sqlite3.connect(parts.path[1:], isolation_level=None)
    else:
        login = {"user": parts.username, "database": parts.path[1:], "ssl_disabled": True}
        connection = pymysql.connect(host=parts.hostname, port=parts.port, autocommit=True, **login)
    with closing(connection):
        yield partial(call_sql, connection.cursor())


def call_redis(connection, command):
    if command != NEXT_MESSAGE:
        connection.send_command(*command.split())
    elif not connection.can_read(timeout=600):
        return None
    return connection.read_response()


def call_sql(cursor, statement):
    cursor.execute(statement)
    return cursor.fetchall()[0][0] if cursor.description else max(cursor.rowcount, 0)


def stretch(statement, factor):
    """Multiply a sleep, or the durations in angle brackets."""
    if not isinstance(statement, str):
        return statement * factor
    return re.sub(r"<([\d.]+)>", lambda duration: f"{float(duration[1]) * factor:g}", statement)


def run_script(server, url, script, factor=1, max_delay=0.0):
    """Return the results as text."""
    results = []
    with connect(server, url) as call:
        for statement in (stretch(one, factor) for one in script):
            if max_delay:
                time.sleep(random.choice([0, max_delay * random.random()]))
            if not isinstance(statement, str):
                time.sleep(statement)
                continue
            try:
                results.append(call(statement))
            except (psycopg.Error, pymysql.Error, sqlite3.Error) as error:
                results.append(name_error(error))
                break
    return " ".join(map(str, results))


def name_error(error):
    if isinstance(error, pymysql.Error):
        return "disconnected" if error.args[0] in (2006, 2013) else f"error {error.args[0]}"
    return getattr(error, "sqlite_errorname", None) or f"error {error.sqlstate}"


def set_up(program, url, factor=1):
    resets = {
        "postgres": ["DROP SCHEMA public CASCADE", "CREATE SCHEMA public"],
        "redis": ["FLUSHALL", "CONFIG SET notify-keyspace-events K"],
        "sqlite": ["DROP TABLE IF EXISTS t", "PRAGMA journal_mode = DELETE"],
        "mariadb": ["DROP TABLE IF EXISTS t"],
    }
    with connect(program.server, url) as call:
        for statement in (*resets[program.server], *program.setup):
            call(stretch(statement, factor))


def find_direct_url(db):
    store = open_store(db)
    if store.name == "postgres":
        return urlsplit(store._server._system.url)._replace(path=f"/{db.name}").geturl()
    if store.name == "mariadb":
        owner = store._snapshot._run.__self__.driver
        return f"mysql://{db.user}:{owner.password.decode()}@{db.host}:{owner.port}/{db.name}"
    if store.name == "redis":
        return f"redis://:{store._endpoint.password}@{store._endpoint.host}:{store._endpoint.port}"
    return f"{db.url}.direct"


def record(names):
    outcomes = json.loads(OUTCOMES.read_text()) if OUTCOMES.exists() else {}
    with ExitStack() as stack, ThreadPoolExecutor(3) as pool:
        servers = {PROGRAMS[name].server for name in names}
        urls = {server: find_direct_url(stack.enter_context(database(server))) for server in servers}
        for name in names:
            program, seen = PROGRAMS[name], set(outcomes.get(name, ()))
            run = partial(run_script, program.server, urls[program.server], max_delay=0.01)
            for _ in range(program.rounds):
                set_up(program, urls[program.server])
                seen.add(" | ".join(pool.map(run, program.scripts)))
            outcomes[name] = sorted(seen)
    OUTCOMES.write_text(json.dumps(outcomes, indent=2) + "\n")


if __name__ == "__main__":
    record(sys.argv[1:] or list(PROGRAMS))
