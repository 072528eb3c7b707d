"""Runs the programs of `sql_programs.py` on real servers, in all schedules.

`Server` sends one statement at a time, and waits until each is answered or blocked. `@interleavings` finds
the same outcomes, but takes over ten times as long.
"""

import re
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing, contextmanager
from functools import partial
from graphlib import CycleError, TopologicalSorter
from urllib.parse import urlsplit

import psycopg
import pymysql

from dscheck.recording.systems.databases.mariadb import MariaDB
from dscheck.recording.systems.databases.postgres import Postgres
from dscheck.testing import concurrently, database, interleavings
from dscheck.testing.summaries import collect_summaries
from services.sql_programs import ONE_TABLE

_ERRORS = {
    "23505": "UniqueViolation",
    "23503": "ForeignKeyViolation",
    "40001": "SerializationFailure",
    "40P01": "Deadlock",
    "55P03": "LockNotAvailable",
    "25P02": "TransactionAborted",
    1020: "SerializationFailure",
    1062: "UniqueViolation",
    1205: "LockNotAvailable",
    1213: "Deadlock",
    1451: "ForeignKeyViolation",
    1452: "ForeignKeyViolation",
}
_SETTINGS = {
    Postgres: {"deadlock_timeout": "10ms", "fsync": "off", "autovacuum": "off"},
    MariaDB: {"innodb-flush-log-at-trx-commit": "0", "innodb-file-per-table": "OFF", "debug-no-sync": "ON"},
}
_POLL_SECONDS = 0.001
_SETTLED_MICROSECONDS = 200_000


def connect(product, url):
    if product == "postgres":
        return psycopg.connect(url, autocommit=True, prepare_threshold=None)
    parts = urlsplit(url)
    login = {"user": parts.username, "password": parts.password or "", "database": parts.path[1:] or None}
    options = {"autocommit": True, "ssl_disabled": True, "client_flag": pymysql.constants.CLIENT.FOUND_ROWS}
    return pymysql.connect(host=parts.hostname, port=parts.port, **login, **options)


def execute(connection, text):
    """Return the rows, the count of changed rows, or the name of the error."""
    with connection.cursor() as cursor:
        try:
            cursor.execute(text)
        except psycopg.Error as error:
            return "ConnectionLost" if connection.broken else _ERRORS[error.sqlstate]
        except pymysql.Error as error:
            return _ERRORS[error.args[0]]
        if text.startswith("BEGIN;"):
            cursor.nextset()
        if re.search("advisory|_LOCK", text):
            value = cursor.fetchone()[0] if cursor.description else ""
            return () if value == "" else bool(value)
        if cursor.description:
            return tuple(sorted(map(tuple, cursor.fetchall()), key=repr))
        return cursor.rowcount if re.search(r"UPDATE \w+ SET|DELETE", text) else ()


def _create_tables(product, connection, schema=ONE_TABLE):
    key = "serial" if product == "postgres" else "int AUTO_INCREMENT"
    columns = f"id {key} PRIMARY KEY, name int UNIQUE, v int"
    execute(connection, "DROP TABLE IF EXISTS c, t")
    execute(connection, f"CREATE TABLE t ({columns})")
    if schema.has_index:
        execute(connection, "CREATE INDEX v ON t (v)")
    if schema.on_delete:
        rule = schema.on_delete.replace("restrict", "NO ACTION")
        reference = f"FOREIGN KEY (v) REFERENCES t (id) ON DELETE {rule}"
        if schema.is_deferred:
            reference += " INITIALLY DEFERRED"
        execute(connection, f"CREATE TABLE c ({columns}, {reference})")


def _fill_tables(product, connection, schema=ONE_TABLE):
    for name, rows in reversed(schema.seeds.items()):
        if product == "postgres":
            execute(connection, f"DELETE FROM {name}; SELECT setval('{name}_id_seq', {len(rows)})")
        else:
            execute(connection, f"SET STATEMENT foreign_key_checks = 0 FOR TRUNCATE {name}")
    for name, rows in schema.seeds.items():
        execute(connection, f"INSERT INTO {name} VALUES {', '.join(map(str, rows))}")


def _prepare(product, connection, client):
    """Return the requests of a client. A BEGIN is none of its own, which would add useless schedules."""
    texts = [operation.to_sql(product) for operation in client.operations]
    if product == "postgres":
        execute(connection, f"SET default_transaction_isolation = '{client.isolation}'")
        if not client.is_autocommit:
            texts[client.begin] = f"BEGIN; {texts[client.begin]}"
        return texts
    execute(connection, f"SET SESSION TRANSACTION ISOLATION LEVEL {client.isolation}")
    execute(connection, f"SET SESSION innodb_snapshot_isolation = {product == 'mariadb-snapshot'}")
    connection.autocommit(client.is_autocommit)
    return texts


def start_system(product, **settings):
    system = Postgres if product == "postgres" else MariaDB
    return system.started(settings=_SETTINGS[system] | settings)


@contextmanager
def start_server(product):
    with start_system(product) as started, ExitStack() as stack:
        pool = stack.enter_context(ThreadPoolExecutor(3))
        yield Server(
            product, pool, [stack.enter_context(closing(connect(product, started.url))) for _ in range(4)]
        )


class Server:
    def __init__(self, product, pool, connections):
        self.product, self._pool = product, pool
        self.admin, *self.connections = connections
        self.schedules = 0
        if product != "postgres":
            for connection in connections:
                execute(connection, "CREATE DATABASE IF NOT EXISTS programs")
                connection.select_db("programs")
        self._schema = None

    def list_outcomes(self, program, order=None, schema=ONE_TABLE):
        """As `sql_programs.list_outcomes`."""
        if schema != self._schema:
            _create_tables(self.product, self.admin, schema)
            self._schema = schema
        elif self.product == "postgres":
            execute(self.admin, "TRUNCATE t CASCADE")
        requests = [_prepare(self.product, *pair) for pair in zip(self.connections, program, strict=False)]
        if order is not None:
            order = list(order)
            return {self._run(requests, lambda ready: order.pop(min(map(order.index, ready))))}
        return self._run_all(requests)

    def _run_all(self, requests):
        outcomes, pending = set(), [[]]
        while pending:
            outcomes.add(self._run(requests, partial(_pick, pending.pop(), [], pending)))
        return outcomes

    def _reset(self):
        _fill_tables(self.product, self.admin, self._schema)

    def _send(self, number, text):
        return execute(self.connections[number], text)

    def _observe(self, results):
        return results, sum((execute(self.admin, f"SELECT * FROM {name}") for name in self._schema.seeds), ())

    def _run(self, requests, pick):
        self.schedules += 1
        self._reset()
        futures = [[] for _ in requests]
        while True:
            waiting = self._settle({number: sent[-1] for number, sent in enumerate(futures) if sent})
            ready = [
                n for n, texts in enumerate(requests) if n not in waiting and len(futures[n]) < len(texts)
            ]
            if not ready:
                return self._observe(tuple(tuple(future.result() for future in sent) for sent in futures))
            n = pick(ready)
            futures[n].append(self._pool.submit(self._send, n, requests[n][len(futures[n])]))

    def _settle(self, futures):
        """Wait until each request is answered or blocked, and return the clients that are blocked."""
        while True:
            unanswered = wait(futures.values(), _POLL_SECONDS).not_done
            waiting = [number for number, future in futures.items() if future in unanswered]
            if not waiting or self.are_blocked([self.connections[number] for number in waiting]):
                return waiting

    def are_blocked(self, connections):
        """Return False during a deadlock, which the server is about to break."""
        if self.product == "postgres":
            pids = [connection.info.backend_pid for connection in connections]
            blockers = dict(
                execute(self.admin, f"SELECT pid, pg_blocking_pids(pid) FROM unnest(ARRAY{pids}) pid")
            )
            return all(blockers.values()) and not _has_cycle(blockers)
        # The holder of a lock changes before its waiter wakes up.
        holder = "IS_USED_LOCK(SUBSTRING_INDEX(SUBSTRING_INDEX(info, '''', 2), '''', -1))"
        with self.admin.cursor() as cursor:
            cursor.execute(
                f"SELECT id, {holder} FROM information_schema.processlist WHERE state = 'User lock'"
            )
            holders = dict(cursor.fetchall())
        if not all(holders.values()) or _has_cycle({waiter: [one] for waiter, one in holders.items()}):
            return False
        connections = [one for one in connections if one.thread_id() not in holders]
        # A waiter is listed before the search for a deadlock, and is counted until its thread has woken up.
        # A wait in a cascade is never counted, so there only its duration shows that the search is over.
        for _ in connections:
            [(_, count)] = execute(self.admin, "SHOW GLOBAL STATUS LIKE 'Innodb_row_lock_current_waits'")
            [(_, _, status)] = execute(self.admin, "SHOW ENGINE INNODB STATUS")
            transactions = status.partition("\nTRANSACTIONS\n")[2]
            waits = map(int, re.findall(r"HAS BEEN WAITING (\d+) us", transactions))
            if int(count) != len(connections) and min(waits, default=0) < _SETTLED_MICROSECONDS:
                return False
            listed = re.findall(r"(?m)^LOCK WAIT .*\n\w+ thread id (\d+)", transactions)
            if set(map(int, listed)) != {connection.thread_id() for connection in connections}:
                return False
        return True


def _has_cycle(blockers):
    try:
        TopologicalSorter(blockers).prepare()
    except CycleError:
        return True
    return False


def _pick(prefix, taken, pending, ready):
    """Follow the prefix of a schedule. Beyond it, take the first client, and keep the others for later."""
    if len(taken) < len(prefix) and prefix[len(taken)] in ready:
        taken.append(prefix[len(taken)])
    else:
        pending.extend([*taken, other] for other in ready[1:])
        taken.append(ready[0])
    return taken[-1]


def list_interleaved_outcomes(product, program):
    """Return the outcomes that `@interleavings` finds, on a server of its own."""
    outcomes = set()
    with database(product) as db, ExitStack() as stack:
        admin, *connections = (stack.enter_context(closing(connect(product, db.url))) for _ in range(4))
        _create_tables(product, admin)
        _fill_tables(product, admin)
        handlers = [
            partial(_execute_all, connection, _prepare(product, connection, client))
            for connection, client in zip(connections, program, strict=False)
        ]

        @interleavings(db, compare=False, preemptions=99)
        def run_schedule():
            outcomes.add((tuple(concurrently(*handlers)), execute(admin, "SELECT id, name, v FROM t")))

        with collect_summaries():
            run_schedule()
    return outcomes


def _execute_all(connection, texts):
    return tuple(execute(connection, text) for text in texts)
