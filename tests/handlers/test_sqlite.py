"""Races at SQLite, each with its fix, through `sqlite3` and the libraries that build on it."""

import sqlite3
import time
from contextlib import closing, suppress

import pytest

from dscheck.testing import concurrently, database

from .checks import fails, is_refused, passes, sql

pytestmark = pytest.mark.slow


@pytest.fixture(params=["delete", "wal"])
def db(request):
    with database("sqlite") as db:
        sql(db, f"PRAGMA journal_mode = {request.param}")
        sql(db, "CREATE TABLE stock AS SELECT 5 AS items UNION ALL SELECT 5")
        yield db


def sell(connection, begin):
    connection.execute(begin)
    [(items,), _] = connection.execute("SELECT items FROM stock").fetchall()
    connection.execute(f"UPDATE stock SET items = {items - 1}")
    connection.execute("COMMIT")


def twice(db, handle):
    def handler():
        with closing(sqlite3.connect(db.path)) as connection:
            handle(connection)

    return lambda: concurrently(handler, handler)


def test_deferred_transaction_fails_to_upgrade(db):
    assert "database is locked" in fails(twice(db, lambda connection: sell(connection, "BEGIN")), db)
    assert passes(twice(db, lambda connection: sell(connection, "BEGIN IMMEDIATE")), db)


def test_retry_loop_ends(db):
    def retry(connection):
        while True:
            with suppress(sqlite3.OperationalError), connection:
                return sell(connection, "BEGIN")
            time.sleep(0.1)

    assert passes(twice(db, retry), db, schedules=60)


def test_unfinished_query_holds_its_lock_until_its_cursor_is_dropped(db):
    def keep(connection):
        for _ in connection.execute("SELECT items FROM stock"):
            connection.executescript("UPDATE stock SET items = items - 1")

    def drop(connection):
        connection.execute("SELECT items FROM stock").fetchone()
        connection.executescript("UPDATE stock SET items = items - 1")

    assert "database is locked" in fails(twice(db, keep), db)
    assert passes(twice(db, drop), db)


@pytest.mark.parametrize("fault", ["crash", "lose_replies"])
def test_retry_after_a_fault_must_be_idempotent(db, fault):
    def update(value):
        def handle(connection):
            with connection:
                connection.execute(f"UPDATE stock SET items = {value}")

        return twice(db, handle)

    assert "COMMIT" in fails(update("items - 1"), db, **{fault: True})
    assert passes(update("0"), db, schedules=40, **{fault: True})


def test_database_must_be_given(db):
    assert "pass that to @interleavings" in is_refused(twice(db, lambda connection: sell(connection, "")))


def test_pool_of_sqlalchemy(db):
    engine = pytest.importorskip("sqlalchemy").create_engine(db.url, pool_pre_ping=True)
    engine.connect().close()

    def body(begin):
        def handler():
            with engine.begin() as connection:
                connection.exec_driver_sql(begin)
                items = connection.exec_driver_sql("SELECT items FROM stock").scalar()
                connection.exec_driver_sql("UPDATE stock SET items = ?", (items - 1,))

        return lambda: concurrently(handler, handler)

    assert fails(body(""), db).count("SET items = 4") == 2
    assert passes(body("BEGIN IMMEDIATE"), db)
    engine.dispose()


def test_aiosqlite(db):
    aiosqlite = pytest.importorskip("aiosqlite")

    def body(begin):
        async def handler():
            async with aiosqlite.connect(db.path) as connection:
                await connection.execute(begin)
                [(items,), _] = await connection.execute_fetchall("SELECT items FROM stock")
                await connection.execute("UPDATE stock SET items = ?", [items - 1])
                await connection.commit()

        async def test():
            await concurrently(handler, handler)

        return test

    assert fails(body(""), db).count("SET items = 4") == 2
    assert passes(body("BEGIN IMMEDIATE"), db)
