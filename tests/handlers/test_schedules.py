"""The search over the orders of requests, its faults and its reports."""

import asyncio
import re
import socket
import sqlite3
import threading
import time
import uuid
from contextlib import closing
from functools import partial
from itertools import permutations

import pytest
import redis
import redis.asyncio

from dscheck.testing import concurrently, database
from handlers.checks import fails, is_refused, passes, sql


@pytest.fixture
def db():
    with database("sqlite") as db:
        sql(db, "CREATE TABLE items (value)")
        yield db


@pytest.fixture(scope="module")
def store():
    with database("redis") as store:
        yield store


def count_preemptions(order):
    return sum(order[at] != order[at + 1] and order[at] in order[at + 1 :] for at in range(len(order) - 1))


def list_orders(steps, preemptions):
    return {"".join(order) for order in permutations(steps) if count_preemptions(order) <= preemptions}


@pytest.mark.parametrize(
    ("steps", "preemptions"), [("aabb", 1), pytest.param("aabbc", 2, marks=pytest.mark.exhaustive)]
)
@pytest.mark.slow
def test_search_has_exactly_the_orders_within_its_bound(db, steps, preemptions):
    orders = set()

    def append(name):
        for _ in range(steps.count(name)):
            sql(db, "INSERT INTO items VALUES (?)", name)

    def body():
        concurrently(*(partial(append, name) for name in sorted(set(steps))))
        orders.add("".join(sql(db, "SELECT value FROM items")))

    assert f"complete to {preemptions} preemption" in passes(body, db, preemptions=preemptions)
    assert orders == list_orders(steps, preemptions)
    assert sql(db, "SELECT value FROM items") == []


@pytest.mark.server
@pytest.mark.smoke
@pytest.mark.parametrize("style", ["thread", "task", "executor", "own loop"])
def test_each_style_of_handler_has_the_same_orders(store, style):
    orders = set()

    def push(name):
        for _ in range(3):
            client.rpush("log", name)

    async def push_async(name):
        async with redis.asyncio.from_url(store.url) as client:
            for _ in range(3):
                await client.rpush("log", name)

    handler = {
        "thread": push,
        "task": push_async,
        "executor": partial(asyncio.to_thread, push),
        "own loop": lambda name: asyncio.run(push_async(name)),
    }[style]

    def body():
        concurrently(partial(handler, "a"), partial(handler, "b"))
        orders.add(b"".join(client.lrange("log", 0, -1)).decode())

    with redis.from_url(store.url) as client:
        passes(body, store, preemptions=2, compare=False, strict=True)
    assert orders == list_orders("aaabbb", 2)


def add_once(db):
    if not sql(db, "SELECT value FROM items"):
        sql(db, "INSERT INTO items VALUES (?)", "a")


def test_report_has_a_column_for_each_handler(db):
    report = fails(lambda: concurrently(partial(add_once, db), partial(add_once, db)), db)
    [header] = [line for line in report.splitlines() if re.fullmatch(r" +add_once 1 +add_once 2", line)]
    reads = [line for line in report.splitlines() if line.endswith("SELECT value FROM items -> no rows")]
    assert [line.index("SELECT") for line in reads] == [header.index("add_once"), header.rindex("add_once")]
    assert re.search(r"handlers/checks.py:\d+ +INSERT INTO items VALUES \('a'\)", report)


@pytest.mark.slow
def test_long_report_keeps_the_requests_at_a_switch(db):
    def handle():
        add_once(db)
        with closing(sqlite3.connect(db.path)) as connection:
            for number in range(20):
                value = "FOR UPDATE" if number == 10 else number
                connection.execute("SELECT 1 FROM items WHERE value = ?", [value]).fetchall()

    report = fails(lambda: concurrently(handle, handle), db)
    assert len(report.splitlines()) < 45
    assert "more; see pytest -v" in report
    assert report.count("FOR UPDATE") == 2
    assert report.count("FROM items -> no rows") == report.count("INSERT") == 2


@pytest.mark.slow
def test_late_reply_can_make_a_cache_in_memory_stale(db):
    def body():
        cache = {}

        def write():
            sql(db, "INSERT INTO items VALUES (1)")
            cache.clear()

        concurrently(lambda: cache.update(items=sql(db, "SELECT value FROM items")), write)
        assert cache.get("items", [1]) == [1]

    assert "An assertion fails" in fails(body, db)


@pytest.mark.slow
def test_lock_from_before_the_test_is_scheduled(db):
    lock = threading.Lock()

    def add():
        with lock:
            add_once(db)

    assert "complete to 1" in passes(lambda: concurrently(add, add), db, preemptions=1)


@pytest.mark.parametrize("fault", ["crash", "lose_replies"])
@pytest.mark.slow
def test_retry_needs_the_same_key(db, fault):
    sql(db, "CREATE UNIQUE INDEX once ON items (value)")

    def charge(key=None):
        sql(db, "INSERT OR IGNORE INTO items VALUES (?)", key or uuid.uuid4().hex)

    assert "is called again" in fails(lambda: concurrently(charge), db, **{fault: True})
    assert "faults" in passes(lambda: concurrently(partial(charge, uuid.uuid4().hex)), db, **{fault: True})


@pytest.mark.server
@pytest.mark.smoke
def test_crash_between_two_databases_loses_a_job(db, store):
    def order():
        if not sql(db, "SELECT value FROM items"):
            sql(db, "INSERT INTO items VALUES (1)")
            with redis.from_url(store.url) as client:
                client.rpush("jobs", 1)

    assert re.search(
        r"jobs.*INSERT.*crashes", fails(lambda: concurrently(order), db, store, crash=True), re.S
    )


@pytest.mark.server
def test_crash_ends_a_handler_that_retries_forever(store):
    def write():
        while True:
            try:
                with redis.from_url(store.url) as client:
                    return client.set("a", 1)
            except redis.RedisError:
                pass

    assert "with a crash" in passes(lambda: concurrently(write), store, crash=True)


@pytest.mark.server
def test_task_that_bypasses_the_relay_is_an_error(store):
    with socket.create_server(("127.0.0.1", 0)) as server:
        connect = partial(asyncio.open_connection, *server.getsockname())
        assert "connect to db.url" in is_refused(lambda: concurrently(connect, connect), store)


@pytest.mark.slow
@pytest.mark.parametrize("seconds", [0, 0.001], ids=["spins", "sleeps"])
def test_handler_may_poll_for_another(db, seconds, monkeypatch):
    monkeypatch.setattr("dscheck.testing.handlers.execution.run.SERIAL_PATIENCE", 20)
    monkeypatch.setattr("dscheck.testing.handlers.execution.clock.HIGH_TIMER_LIMIT", 10)
    monkeypatch.setattr("dscheck.testing.handlers.execution.clock.MAX_REAL_SECONDS", 0)

    def poll():
        while not sql(db, "SELECT value FROM items"):
            if seconds:
                time.sleep(seconds)

    summary = passes(lambda: concurrently(poll, partial(add_once, db)), db, preemptions=1)
    assert "1 serial order" in summary
    assert ("waits for another handler" in summary) == (not seconds)
    assert "The test hangs" in fails(lambda: concurrently(poll, poll), db)


@pytest.mark.slow
def test_sleep_for_the_clock_of_the_database_is_no_failure(db):
    def wait(seconds):
        [start] = sql(db, "SELECT julianday('now'), count(*) FROM items")
        time.sleep(seconds)
        assert sql(db, "SELECT (julianday('now') - ?) * 86400, count(*) FROM items", start)[0] > seconds / 2

    assert "passed" in passes(
        lambda: concurrently(partial(wait, 0.05)), db, allow_vacuous=True, compare=False
    )
    assert "the database's clock" in is_refused(lambda: concurrently(partial(wait, 3600)), db)


@pytest.mark.slow
def test_requests_that_bypass_the_database_are_an_error(db):
    add = partial(add_once, db)
    assert "connect to db.url" in is_refused(lambda: concurrently(int, int), db)
    assert "no request of int" in is_refused(lambda: concurrently(add, int), db)
    with database("sqlite") as other:
        assert "pass that to @interleavings" in is_refused(lambda: concurrently(add, add), other)
    assert "pass that to @interleavings" in is_refused(lambda: concurrently(add, add))


@pytest.mark.slow
def test_tasks_with_a_blocking_driver_never_overlap(db):
    async def add():
        add_once(db)

    assert "use plain functions" in is_refused(lambda: concurrently(add, add), db)


@pytest.mark.slow
def test_steps_that_do_not_repeat_are_a_doubt(db):
    runs = []

    def read():
        sql(db, "SELECT 1 FROM items") if len(runs) % 2 else time.sleep(1)
        sql(db, "SELECT value FROM items")

    def body():
        runs.append(None)
        concurrently(read, read)

    doubts = ["first-run-request", "unrepeatable-schedules"]
    assert doubts[1] in is_refused(body, db, schedules=30)
    assert "only a sample" in passes(body, db, schedules=30, accept=doubts)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("reads", "is_distinct"), [(5, False), (40, False), pytest.param(201, True, marks=pytest.mark.exhaustive)]
)
def test_loop_that_ends_by_itself_uses_up_no_preemption(db, reads, is_distinct):
    sql(db, "CREATE TABLE stock AS SELECT 10 AS amount")

    def sell():
        for number in range(reads):
            sql(db, "SELECT value FROM items WHERE value = ?", number if is_distinct else 0)
        [amount] = sql(db, "SELECT amount FROM stock")
        sql(db, "UPDATE stock SET amount = ?", amount - 1)

    restock = partial(sql, db, "UPDATE stock SET amount = amount + 5")
    assert "No serial order" in fails(lambda: concurrently(sell, restock), db, preemptions=1)


@pytest.mark.slow
def test_retries_run_out_with_one_preemption(db):
    def work():
        for _ in range(10):
            if sql(db, "INSERT INTO items SELECT 1 WHERE NOT EXISTS (SELECT * FROM items) RETURNING 1"):
                sql(db, "DELETE FROM items")
                return
        raise TimeoutError

    assert "raises TimeoutError" in fails(lambda: concurrently(work, work), db, preemptions=1)
