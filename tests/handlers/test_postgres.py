"""Races of handlers at PostgreSQL, each with its fix."""

import asyncio
import time
from contextlib import closing, suppress
from functools import partial
from urllib.parse import urlsplit

import asyncpg
import psycopg
import pytest
import sqlalchemy
from psycopg import errors
from psycopg_pool import ConnectionPool
from sqlalchemy.ext.asyncio import create_async_engine

from dscheck.testing import concurrently, database, interleavings
from dscheck.testing.handlers.databases.base import open_store
from handlers.checks import connect, fails, is_refused, passes

pytestmark = pytest.mark.server
READ = "SELECT n FROM t WHERE id = 1"
ADD = "UPDATE t SET n = n + 1 WHERE id = %s"
INSERT_ONCE = "INSERT INTO t SELECT max(id) + {0}, 9 FROM t HAVING NOT EXISTS (SELECT FROM t WHERE n = 9)"


@pytest.fixture(scope="module")
def db():
    with database("postgres") as db:
        run(db, "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 0), (2, 0)")
        yield db


def run(db, sql, *values):
    with psycopg.connect(db.url, autocommit=True) as connection:
        cursor = connection.execute(sql, values or None)
        return cursor.fetchone()[0] if cursor.description else cursor.rowcount


def explore(db, *handlers):
    """Return the handlers' results in the schedules, with the code of each error."""
    outcomes = set()

    @interleavings(db, compare=False, preemptions=2)
    def test():
        results = concurrently(*handlers, return_exceptions=True)
        outcomes.add(tuple(getattr(result, "sqlstate", result) for result in results))

    test()
    return outcomes


SERIAL = {(0, 1), (1, 0)}
RACY = {*SERIAL, (0, 0)}


def increment(connect, first="SHOW work_mem"):
    with connect() as connection:
        connection.execute(first)
        [n] = connection.execute(READ).fetchone()
        connection.execute("UPDATE t SET n = %s WHERE id = 1", [n + 1])
    return n


@pytest.mark.smoke
def test_a_lost_update_is_reported_with_its_parameters(db):
    handler = partial(increment, partial(psycopg.connect, db.url))

    @interleavings(db)
    def test():
        concurrently(handler, handler)

    with pytest.raises(AssertionError, match="UPDATE t SET n = 1 WHERE"):
        test()


@pytest.mark.parametrize("lock", [f"{READ} FOR UPDATE", "LOCK t", "SELECT pg_advisory_xact_lock(1)"])
def test_a_lock_prevents_it(db, lock):
    handler = partial(increment, partial(psycopg.connect, db.url), lock)
    assert explore(db, handler, handler) == SERIAL


def test_a_further_connection_past_the_relay_is_an_error(db):
    def handle():
        run(db, READ)
        with psycopg.connect(server.url) as direct:
            direct.execute("SELECT 1")

    server = open_store(db)._server._system
    message = is_refused(lambda: concurrently(handle, handle), db)
    assert f":{urlsplit(server.url).port}, which were not scheduled" in message


def test_retrying_serialization_failures_with_a_pool(db):
    def handler(attempt=0):
        with suppress(errors.SerializationFailure):
            return increment(pool.connection, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"), attempt
        return handler(attempt + 1)

    with ConnectionPool(db.url, min_size=2, check=ConnectionPool.check_connection) as pool:
        pool.wait()
        assert set(map(max, explore(db, handler, handler))) == {(1, 0), (1, 1)}


@pytest.mark.parametrize("protocol", ["simple", "extended"])
def test_others_run_before_an_automatic_commit(db, protocol):
    def insert(id):
        if protocol == "simple":
            return run(db, INSERT_ONCE.format(id))
        return run(db, INSERT_ONCE.format("%s"), id)

    assert explore(db, partial(insert, 1), partial(insert, 2)) == {*SERIAL, (1, 1)}


def add_by_script(db, *ids):
    run(db, ";".join(ADD % id for id in ids))


def add_by_pipeline(db, *ids):
    with psycopg.connect(db.url) as connection:
        connection.cursor().executemany(ADD, [[id] for id in ids])


@pytest.mark.parametrize("add", [add_by_script, pytest.param(add_by_pipeline, marks=pytest.mark.smoke)])
def test_deadlock(db, add):
    forward, backward = partial(add, db, 1, 2), partial(add, db, 2, 1)
    assert explore(db, forward, backward) == {(None, None), ("40P01", None), (None, "40P01")}
    assert explore(db, forward, forward) == {(None, None)}


def hold_row(db, seconds):
    with psycopg.connect(db.url) as connection:
        connection.execute(ADD, [1])
        time.sleep(seconds)


@pytest.mark.parametrize(("setting", "code"), [("lock_timeout", "55P03"), ("statement_timeout", "57014")])
def test_timeouts_are_virtual(db, setting, code):
    add = partial(run, db, f"SET {setting} = '1h'; {ADD % 1}")
    assert explore(db, partial(hold_row, db, 3599), add) == {(None, -1)}
    assert explore(db, partial(hold_row, db, 3601), add) == {(None, -1), (None, code)}


def test_a_short_lock_timeout_does_not_expire_while_others_run(db):
    add = partial(run, db, f"SET lock_timeout = 1; {ADD % 1}")
    assert explore(db, add, add) == {(-1, -1)}


def test_a_function_can_catch_a_lock_timeout(db):
    def add():
        with psycopg.connect(db.url, options="-c lock_timeout=200") as connection:
            connection.execute(f"DO $$ BEGIN {ADD % 1}; EXCEPTION WHEN lock_not_available THEN NULL; END $$")
            return connection.execute(READ).fetchone()[0]

    with psycopg.connect(db.url) as holder:
        holder.execute(f"{READ} FOR UPDATE")
        assert add() == 0


def test_waiting_for_a_safe_snapshot(db):
    def read():
        with psycopg.connect(db.url) as connection:
            connection.execute("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE READ ONLY DEFERRABLE")
            return connection.execute(READ).fetchone()[0]

    connect = partial(psycopg.connect, db.url, options="-c default_transaction_isolation=serializable")
    assert explore(db, partial(increment, connect), read) == {(0, 0), (0, 1)}


def test_copy_waits_for_a_duplicate(db):
    def load():
        with psycopg.connect(db.url) as connection, connection.cursor().copy("COPY t FROM STDIN") as copy:
            copy.write_row([3, 0])

    assert explore(db, load, load) == {(None, "23505"), ("23505", None)}


@pytest.mark.parametrize("fault", ["crash", "lose_replies"])
def test_a_retry_needs_idempotency(db, fault):
    def check(sql):
        @interleavings(db, schedules=40, **{fault: True})
        def test():
            concurrently(partial(add, sql, 1), partial(add, sql, 2))

        test()

    def add(sql, id):
        run(db, sql, id)

    with pytest.raises(AssertionError, match=r"t\.n is 2"):
        check(ADD)
    check(f"{ADD} AND n = 0")


def explore_async(db, *handlers):
    outcomes = set()

    @interleavings(db, compare=False, preemptions=1)
    async def test():
        outcomes.add(tuple(await concurrently(*handlers)))

    test()
    return outcomes


async def increment_with_psycopg(db, lock):
    async with await psycopg.AsyncConnection.connect(db.url) as connection:
        [n] = await (await connection.execute(READ + lock)).fetchone()
        await connection.execute("UPDATE t SET n = %s WHERE id = 1", [n + 1])
    return n


async def increment_with_asyncpg(db, lock):
    async with asyncpg.create_pool(db.url, min_size=1) as pool, pool.acquire() as one, one.transaction():
        n = await one.fetchval(READ + lock)
        await one.executemany("UPDATE t SET n = $1 WHERE id = ANY($2)", [(n + 1, [1])])
    return n


async def increment_with_sqlalchemy(db, lock):
    engine = create_async_engine(db.url.replace("://", "+asyncpg://"), poolclass=sqlalchemy.NullPool)
    async with engine.begin() as connection:
        n = await connection.scalar(sqlalchemy.text(READ + lock))
        await connection.execute(sqlalchemy.text("UPDATE t SET n = :n WHERE id = 1"), {"n": n + 1})
    return n


@pytest.mark.parametrize("add", [increment_with_psycopg, increment_with_asyncpg, increment_with_sqlalchemy])
def test_async_drivers(db, add):
    racy, fixed = partial(add, db, ""), partial(add, db, " FOR UPDATE")
    assert explore_async(db, racy, racy) == RACY
    assert explore_async(db, fixed, fixed) == SERIAL


def test_a_client_cancels_its_blocked_statement(db):
    async def lock():
        async with asyncpg.create_pool(db.url, min_size=1) as pool, pool.acquire() as connection:
            try:
                await connection.execute("SELECT pg_advisory_lock(1)", timeout=10)
            except TimeoutError:
                return await connection.fetchval("SELECT pg_try_advisory_lock(1)")
            await asyncio.sleep(20)
            return True

    assert explore_async(db, lock, lock) == {(True, True), (True, False), (False, True)}


def test_preparing_a_statement_takes_no_snapshot(db):
    def read():
        with psycopg.connect(db.url, autocommit=True, prepare_threshold=0) as connection:
            [before] = connection.execute(READ).fetchone()
            connection.execute("BEGIN ISOLATION LEVEL REPEATABLE READ")
            return connection.execute("SELECT max(n) FROM t").fetchone()[0] - before

    assert explore(db, partial(run, db, ADD, 1), read) == {(1, 0), (1, 1)}


@pytest.mark.parametrize("listens_first", [False, True])
def test_a_lost_notification(db, listens_first):
    sent = []

    async def wait():
        sent.clear()
        async with await psycopg.AsyncConnection.connect(db.url, autocommit=True) as connection:
            if listens_first:
                await connection.execute("LISTEN jobs")
            if await (await connection.execute(READ)).fetchone() == (1,):
                return True
            await connection.execute("LISTEN jobs")
            is_woken = [one async for one in connection.notifies(timeout=0.3, stop_after=1)] != []
            return is_woken or not sent

    async def notify():
        async with await psycopg.AsyncConnection.connect(db.url, autocommit=True) as connection:
            await connection.execute(f"{ADD % 1}; NOTIFY jobs")
            sent.append(True)

    assert all(is_served for is_served, _ in explore_async(db, wait, notify)) == listens_first


@pytest.fixture
def large():
    with database("postgres") as large:
        with connect(large) as execute:
            execute("CREATE TABLE jobs (id int PRIMARY KEY, owner text, note text)")
            execute(
                "INSERT INTO jobs SELECT i, NULL, repeat(chr(92) || chr(34), i % 70) "
                "FROM generate_series(1, 1500) i"
            )
            execute("CREATE TABLE refs (job int REFERENCES jobs); INSERT INTO refs VALUES (1)")
        yield large


@pytest.mark.parametrize("last", ["SELECT 1", "CLUSTER jobs USING jobs_pkey"])
def test_each_run_begins_with_the_rows_of_a_large_table(large, last):
    contents, places = set(), set()

    def change(id):
        with connect(large) as execute:
            execute(f"UPDATE jobs SET owner = concat(owner, {id}) WHERE id IN (1, 900)")
            execute(f"DELETE FROM jobs WHERE id = {id}; INSERT INTO jobs VALUES (-{id})")

    def body():
        with connect(large) as execute:
            contents.add(tuple(execute("SELECT * FROM jobs")))
            places.add(tuple(execute("SELECT ctid FROM jobs WHERE id = 1")))
        concurrently(partial(change, 2), partial(change, 1400))
        with connect(large) as execute:
            execute(last)

    passes(body, large, compare=False, preemptions=1)
    assert list(map(len, contents)) == [1500]
    assert (len(places) > 1) == (last == "SELECT 1"), "only the changed rows should be restored"


@pytest.mark.parametrize("lock", ["", "FOR UPDATE"])
def test_order_of_a_large_table_causes_no_alarm(large, lock):
    def claim(name):
        with psycopg.connect(large.url) as connection:
            [(id,)] = connection.execute(f"SELECT id FROM jobs WHERE owner IS NULL LIMIT 1 {lock}")
            connection.execute("UPDATE jobs SET owner = %s WHERE id = %s", [name, id])
            return id

    def body():
        concurrently(partial(claim, "ann"), partial(claim, "bob"))

    if lock:
        assert "complete for any number" in passes(body, large, strict=True)
    else:
        assert "No serial order" in fails(body, large)


def test_connection_of_another_loop_gets_advice(db):
    async def read():
        return await connection.fetchval("SELECT 1 FROM pg_class")

    with closing(asyncio.new_event_loop()) as loop:
        connection = loop.run_until_complete(asyncpg.connect(db.url))
        try:
            assert "another event loop" in is_refused(lambda: concurrently(read), db)
        finally:
            connection.terminate()
            loop.run_until_complete(asyncio.sleep(0))
