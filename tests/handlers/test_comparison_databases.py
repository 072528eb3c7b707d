"""On real databases, generated values cause no alarm and hide no race. No body has an assertion."""

from __future__ import annotations

import json
import pickle
import secrets
import sqlite3
import time
import uuid
from collections.abc import Callable, Iterator
from contextlib import closing
from datetime import UTC, datetime, timedelta
from functools import partial
from typing import Any

import pytest

from dscheck.testing import concurrently, database
from handlers.checks import fails, passes

pytestmark = pytest.mark.slow


class Sql:
    """A database with a connection for each of two handlers, on which each statement commits."""

    def __init__(self, db: Any, first: Any, second: Any, key: str) -> None:
        self.db, self._key = db, key
        self._queries = [partial(self._query, connection) for connection in (first, second)]

    def _query(self, connection: Any, text: str) -> Any:
        cursor = connection.execute(text.replace("ID", self._key))
        rows = cursor.fetchall() if cursor.description else []
        return rows[0][0] if rows else None

    def check(self, setup: list[str], handler: Callable, **options: Any) -> str:
        def run() -> None:
            for statement in setup:
                self._queries[0](statement)
            concurrently(partial(handler, self._queries[0], "ann"), partial(handler, self._queries[1], "bob"))

        return passes(run, self.db, schedules=40, **options)


@pytest.fixture(scope="module", params=["sqlite", pytest.param("postgres", marks=pytest.mark.server)])
def sql(request: pytest.FixtureRequest) -> Iterator[Sql]:
    with database(request.param) as db:
        if request.param == "sqlite":
            connect = partial(sqlite3.connect, db.path, isolation_level=None, check_same_thread=False)
        else:
            connect = partial(pytest.importorskip("psycopg").connect, db.url, autocommit=True)
        key = "integer" if request.param == "sqlite" else "serial"
        with closing(connect()) as first, closing(connect()) as second:
            yield Sql(db, first, second, f"id {key} PRIMARY KEY")


SHOP = [
    "CREATE TABLE orders (ID, name text, token text, created timestamp DEFAULT current_timestamp)",
    "CREATE TABLE items (ID, order_id int REFERENCES orders, name text)",
    "CREATE TABLE outbox (ID, message text)",
    "CREATE TABLE totals (sold int)",
    "INSERT INTO totals VALUES (0)",
]


def test_ids_may_be_taken_in_any_order(sql: Sql) -> None:
    def buy(query: Callable, name: str) -> tuple:
        token = uuid.uuid4()
        order = query(f"INSERT INTO orders (name, token) VALUES ('{name}', '{token}') RETURNING id")
        item = query(f"INSERT INTO items (order_id, name) VALUES ({order}, '{name}') RETURNING id")
        message = json.dumps({"order": order, "url": f"/orders/{order}/items/{item}", "at": time.time()})
        query(f"INSERT INTO outbox (message) VALUES ('{message}')")
        return order, item, token, query("UPDATE totals SET sold = sold + 1 RETURNING sold")

    # SQLite cannot skip these ids, so only a name shows that a number is one.
    guesses = ["guessed-id:buy_0", "guessed-id:buy_1", "guessed-id:outbox.message.url"]
    assert "items.order_id" in sql.check(SHOP, buy, accept=guesses)


def test_a_reference_to_the_row_of_another_handler_is_found(sql: Sql) -> None:
    def buy(query: Callable, name: str) -> None:
        query(f"INSERT INTO orders (name) VALUES ('{name}')")
        query(f"INSERT INTO items (order_id, name) SELECT max(id), '{name}' FROM orders")

    with pytest.raises(AssertionError, match=r"generated values in items\.order_id"):
        sql.check(SHOP, buy)


def test_a_count_is_not_taken_for_an_id(sql: Sql) -> None:
    def buy(query: Callable, name: str) -> int:
        query(f"INSERT INTO orders (name) VALUES ('{name}')")
        return query("SELECT count(*) FROM orders")

    with pytest.raises(AssertionError, match="buy returns 2 instead of 1"):
        sql.check(SHOP, buy)
    sql.check(SHOP, buy, accept=["buy returns 2 instead of 1"])


def test_an_overwritten_token_is_found(sql: Sql) -> None:
    def log_in(query: Callable, _name: str, new: str) -> str:
        update = f"UPDATE users SET token = {new.format(secrets.token_hex())} RETURNING token"
        return query("SELECT token FROM users") or query(update)

    setup = ["CREATE TABLE users (token text)", "INSERT INTO users VALUES (NULL)"]
    sql.check(setup, partial(log_in, new="coalesce(token, '{}')"))
    with pytest.raises(AssertionError, match="generated values in"):
        sql.check(setup, partial(log_in, new="'{}'"))


def test_a_lost_extension_is_found(sql: Sql) -> None:
    def extend(query: Callable, _name: str, condition: str) -> None:
        while True:
            old = query("SELECT expires FROM plans")
            new = datetime.fromisoformat(old) + timedelta(days=30)
            if query(f"UPDATE plans SET expires = '{new}' WHERE {condition.format(old)} RETURNING 1"):
                return

    setup = ["CREATE TABLE plans (expires text)", "INSERT INTO plans VALUES (current_timestamp)"]
    sql.check(setup, partial(extend, condition="expires = '{}'"))
    with pytest.raises(AssertionError, match=r"plans\.expires is an earlier time"):
        sql.check(setup, partial(extend, condition="true"))


def test_the_id_of_a_deleted_row_may_be_reused(sql: Sql) -> None:
    def replace_order(query: Callable, name: str) -> int:
        query(f"DELETE FROM orders WHERE name = '{name}'")
        return query(f"INSERT INTO orders (name) VALUES ('{name}') RETURNING id")

    setup = [*SHOP, "INSERT INTO orders (name) VALUES ('ann'), ('bob')"]
    assert "orders.id" in sql.check(setup, replace_order, accept="guessed-id:replace_order")


@pytest.mark.server
def test_sessions_in_redis() -> None:
    redis = pytest.importorskip("redis")
    with database("redis") as db, redis.Redis.from_url(db.url) as client:

        def log_in(is_atomic: bool) -> str:
            token = secrets.token_urlsafe()
            client.set(f"session:{token}", pickle.dumps({"at": datetime.now(UTC)}), ex=60)
            client.zadd("logins", {token: time.time()})
            old = client.get("current")
            replaced = client.set("current", token, get=True)
            if stale := replaced if is_atomic else old:
                client.delete(b"session:" + stale)
            return token

        def run(is_atomic: bool) -> None:
            concurrently(partial(log_in, is_atomic), partial(log_in, is_atomic))

        assert "session:*" in passes(lambda: run(True), db, schedules=60)
        assert "extra key session:*" in fails(lambda: run(False), db, schedules=60)
