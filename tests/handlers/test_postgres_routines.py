"""Others run between the statements of PL/pgSQL, before its commits, and while a statement sleeps."""

import threading
import time
from decimal import Decimal
from functools import partial

import asyncpg
import psycopg
import pytest

from dscheck.testing import concurrently
from dscheck.testing.handlers.databases.base import open_store
from handlers.checks import fails, is_refused, list_simplifications, passes
from handlers.test_postgres import ADD, READ, db, explore, explore_async, pytestmark, run

__all__ = ["db", "pytestmark"]

BUMP = "DECLARE x int; BEGIN SELECT n INTO x FROM t WHERE id = 1 {}; {}; END"
WRITE = "UPDATE t SET n = x + 1 WHERE id = 1"


@pytest.fixture
def define(db):
    def define(header, body, language="plpgsql"):
        run(db, f"CREATE {header} LANGUAGE {language} AS '{body}'")

    yield define
    run(db, "DROP ROUTINE IF EXISTS p CASCADE; DROP ROUTINE IF EXISTS q")


def list_totals(db, *handlers):
    totals = set()

    def body():
        concurrently(*handlers)
        totals.add(run(db, READ))

    passes(body, db, compare=False, preemptions=1)
    return totals


@pytest.mark.parametrize("rest", [WRITE, f"{WRITE}; COMMIT", f"COMMIT; {WRITE}", "CALL q(x)"])
@pytest.mark.parametrize("call", ["CALL p(0)", "CALL p(%s)", "DO"])
def test_lost_update(db, define, rest, call):
    define("PROCEDURE q(x int)", f"BEGIN {WRITE}; COMMIT; END")
    define("PROCEDURE p(a int)", body := BUMP.format("", rest))
    handler = partial(run, db, call.replace("DO", f"DO $do${body}$do$"), *[0] * call.count("%s"))
    assert list_totals(db, handler, handler) == {1, 2}


def test_a_lock_prevents_it(db, define):
    define("PROCEDURE p()", BUMP.format("FOR UPDATE", f"{WRITE}; COMMIT"))
    summary = passes(lambda: concurrently(*[partial(run, db, "CALL p()")] * 2), db, preemptions=1)
    assert list_simplifications(summary) == []


def test_a_routine_that_reads_the_stopped_clock_is_a_doubt(db, define):
    def add():
        time.sleep(9)
        run(db, "SELECT p()")

    define("FUNCTION p() RETURNS void", f"{ADD % 1} AND now() IS NOT NULL", "sql")
    assert "the database's clock" in is_refused(lambda: concurrently(add, add), db, preemptions=1)


def test_an_idle_connection_that_the_server_would_close_is_a_doubt(db):
    def add():
        with psycopg.connect(db.url, options="-c idle_session_timeout=1h") as connection:
            time.sleep(3601)
            connection.execute(ADD, [1])

    assert "was idle during a sleep" in is_refused(lambda: concurrently(add, add), db, preemptions=1)


@pytest.mark.parametrize("start", ["", "COMMIT;"])
def test_others_run_before_the_last_commit(db, define, start):
    insert = "INSERT INTO t SELECT a, 9 WHERE NOT EXISTS (SELECT FROM t WHERE n = 9)"
    define("PROCEDURE p(a int)", f"BEGIN {start} IF a > 0 THEN {insert}; END IF; END")

    def body():
        concurrently(partial(run, db, "CALL p(3)"), partial(run, db, "CALL p(4)"))
        assert run(db, "SELECT count(*) FROM t") == 3

    assert "(routine, step" in fails(body, db)


def test_deadlock_in_a_function(db, define):
    define("FUNCTION p(a int, b int) RETURNS bool", f"BEGIN {ADD % 'a'}; {ADD % 'b'}; RETURN FOUND; END")
    outcomes = explore(db, partial(run, db, "SELECT p(1, 2)"), partial(run, db, "SELECT p(2, 1)"))
    assert outcomes == {(True, True), ("40P01", True), (True, "40P01")}


def test_a_block_catches_its_deadlock(db):
    def add(first, second):
        run(db, f"DO $$ BEGIN {ADD % first}; {ADD % second}; EXCEPTION WHEN deadlock_detected THEN END $$")

    assert list_totals(db, partial(add, 1, 2), partial(add, 2, 1)) == {1, 2}


def test_deadlock_in_a_trigger(db, define):
    define("FUNCTION p() RETURNS trigger", f"BEGIN {ADD % '3 - NEW.id'}; RETURN NEW; END")
    run(
        db,
        "CREATE TRIGGER p AFTER UPDATE ON t FOR EACH ROW WHEN (pg_trigger_depth() = 0) EXECUTE FUNCTION p()",
    )
    assert ("40P01", 1) in explore(db, partial(run, db, ADD, 1), partial(run, db, ADD, 2))


def test_a_crash_of_the_client_does_not_stop_a_procedure(db, define):
    define("PROCEDURE p()", f"BEGIN {ADD % 1}; COMMIT; {ADD % 2}; COMMIT; END")

    def body():
        concurrently(partial(run, db, "CALL p()"))
        assert run(db, "SELECT count(DISTINCT n) FROM t") == 1

    assert "a crash" in passes(body, db, crash=True, compare=False)


@pytest.mark.parametrize("sql", ["CALL p()", f"{ADD % 1}; COMMIT; {ADD % 2}", ADD % 1])
def test_statements_without_pauses_are_named(db, define, sql):
    define("PROCEDURE p()", f"{ADD % 1}; {ADD % 2}", "sql")
    summary = passes(lambda: concurrently(*[partial(run, db, sql)] * 2), db)
    assert ("was a single step" in summary) == (sql != ADD % 1)


def test_cancelling_a_sleeping_statement_in_a_test(db):
    async def add(timeout):
        connection = await asyncpg.connect(db.url)
        try:
            await connection.execute(f"{ADD % 1} AND pg_sleep({seconds}) IS NOT NULL", timeout=timeout)
        except TimeoutError:
            await connection.execute("SELECT 1")
        n = await connection.fetchval(READ)
        await connection.close()
        return n

    async def read():
        return run(db, READ) * 0

    seconds = 3600
    assert explore_async(db, partial(add, 0.3), read) == {(0, 0)}
    seconds = 0.1
    assert explore_async(db, partial(add, 0.3), read) == {(1, 0)}


def test_cancelling_a_running_statement_outside_of_a_test(db):
    def cancel():
        with psycopg.connect(open_store(db)._server._system.url, autocommit=True) as direct:
            while not direct.execute("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep'").rowcount:
                pass
        connection.cancel_safe()

    with psycopg.connect(db.url, autocommit=True) as connection:
        (thread := threading.Thread(target=cancel)).start()
        with pytest.raises(psycopg.errors.QueryCanceled):
            connection.execute("INSERT INTO t SELECT 3, 0 FROM pg_sleep(3600)")
        thread.join()
    assert run(db, "SELECT count(*) FROM t") == 2


@pytest.mark.parametrize(
    ("kind", "start", "step"),
    [
        ("numeric", "100", "1e-18"),
        ("numeric[]", "100", "1e-18"),
        ("jsonb", "100", "1e-18"),
        ("text", "100", "1e-18"),
        ("bigint[]", "2_000_000_000", "1"),
        ("numeric", "2e18", "1e15"),
    ],
)
def test_numbers_are_compared_exactly(db, kind, start, step):
    def store(amount):
        literal = f"{{{amount:f}}}" if kind.endswith("]") else f"[{amount:f}]"
        run(db, f"UPDATE wallet SET amount = '{literal.strip('[]') if kind == 'numeric' else literal}'")

    def deposit():
        store(Decimal(run(db, "SELECT amount::text FROM wallet").strip("[]{}")) + Decimal(step))

    def body():
        run(db, f"CREATE TABLE wallet AS SELECT NULL::{kind} AS amount")
        store(Decimal(start))
        concurrently(deposit, deposit)

    assert "No serial order" in fails(body, db)


def test_a_time_in_whole_seconds_is_no_difference(db):
    stamp = partial(run, db, "UPDATE t SET n = extract(epoch FROM clock_timestamp()) WHERE id = %s")
    assert "as times: t.n" in passes(lambda: concurrently(partial(stamp, 1), partial(stamp, 2)), db)
