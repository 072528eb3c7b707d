"""The timeout of a transaction follows the sleeps, and one that dscheck does not know is a doubt."""

import time
from functools import partial

import psycopg
import pytest

from dscheck.testing import concurrently, database
from handlers.checks import connect, is_refused, passes

pytestmark = pytest.mark.server
ADD = "UPDATE t SET n = n + 1"
ENDED = "25P04"
HOUR = 3600


@pytest.fixture(scope="module")
def postgres():
    with database("postgres") as db:
        with connect(db) as run:
            run("CREATE TABLE t AS SELECT 0 AS n")
        yield db


@pytest.fixture
def recent_postgres(postgres):
    with psycopg.connect(postgres.url) as connection:
        if connection.info.server_version < 170_000:
            pytest.skip("needs PostgreSQL 17")
    return postgres


def run_script(db, options, *script):
    """A number is a sleep. Return the code of an error, or None."""
    with psycopg.connect(db.url, autocommit=True, options=options) as connection:
        try:
            for line in script:
                connection.execute(line) if isinstance(line, str) else time.sleep(line)
        except psycopg.Error as error:
            return error.sqlstate


def list_outcomes(db, *handlers):
    outcomes = set()
    passes(lambda: outcomes.add(tuple(concurrently(*handlers))), db, compare=False, preemptions=1)
    return outcomes


@pytest.mark.parametrize(
    ("script", "code"),
    [
        (["BEGIN", ADD, 2 * HOUR, "COMMIT"], ENDED),
        (["BEGIN", 0.6 * HOUR, ADD, 0.6 * HOUR, "COMMIT"], ENDED),
        (["BEGIN", ADD, 0.6 * HOUR, "COMMIT", 2 * HOUR, "BEGIN", ADD, 0.6 * HOUR, "COMMIT"], None),
        (["BEGIN", ADD, "SET LOCAL transaction_timeout = 0", 2 * HOUR, "COMMIT"], None),
        (["BEGIN", ADD, 0.9 * HOUR, "SELECT pg_sleep(1000)", "COMMIT"], ENDED),
    ],
)
def test_transaction_timeout_counts_all_sleeps(recent_postgres, script, code):
    slow = partial(run_script, recent_postgres, "-c transaction_timeout=1h", *script)
    look = partial(run_script, recent_postgres, "", "SELECT n FROM t")
    assert list_outcomes(recent_postgres, slow, look) == {(code, None)}


@pytest.mark.parametrize(("hours", "codes"), [(0.5, {None}), (2, {None, ENDED})])
def test_transaction_timeout_ends_a_wait_for_a_lock(recent_postgres, hours, codes):
    hold = partial(run_script, recent_postgres, "", "BEGIN", ADD, hours * HOUR, "COMMIT")
    wait = partial(run_script, recent_postgres, "", "SET transaction_timeout = '1h'", ADD)
    assert list_outcomes(recent_postgres, hold, wait) == {(None, code) for code in codes}


def test_a_sleep_in_a_failed_subtransaction_is_a_doubt(recent_postgres):
    def retry():
        url, options = recent_postgres.url, "-c transaction_timeout=1h"
        with psycopg.connect(url, options=options) as connection:
            connection.execute(ADD)
            connection.execute("SAVEPOINT attempt")
            with pytest.raises(psycopg.errors.DivisionByZero):
                connection.execute("SELECT 1 / (n - n) FROM t")
            time.sleep(2 * HOUR)
            connection.execute("ROLLBACK TO attempt")

    look = partial(run_script, recent_postgres, "", "SELECT n FROM t")
    message = is_refused(partial(concurrently, retry, look), recent_postgres, preemptions=1)
    assert "unknown-timer:transaction_timeout" in message


def test_unknown_timeout_of_postgres_is_a_doubt(postgres, monkeypatch):
    def race(options, seconds):
        return partial(concurrently, *[partial(run_script, postgres, options, ADD, *seconds, ADD)] * 2)

    monkeypatch.setattr(
        "dscheck.testing.handlers.databases.postgres.server._KNOWN_TIMEOUTS",
        {"deadlock_timeout", "wal_receiver_timeout", "wal_sender_timeout"},
    )
    option = "-c idle_in_transaction_session_timeout=1h"
    assert passes(race("", [9]), postgres, preemptions=1)
    assert passes(race(option, []), postgres, preemptions=1)
    message = is_refused(race(option, [9]), postgres, preemptions=1)
    assert 'accept=["unknown-timer:idle_in_transaction_session_timeout"]' in message


def test_unknown_timeout_of_mariadb_is_a_doubt():
    def add(variable):
        with connect(db) as run:
            assert run(f"SET @my_timeout = 1, SESSION {variable} = 100") == 0
            time.sleep(9)
            run(ADD)

    def race(variable):
        return partial(concurrently, *[partial(add, variable)] * 2)

    with database("mariadb") as db:
        with connect(db) as run:
            run("CREATE TABLE t AS SELECT 0 AS n")
        assert passes(race("wait_timeout"), db, preemptions=1)
        message = is_refused(race("deadlock_timeout_long"), db, preemptions=1)
    assert "unknown-timer:deadlock_timeout_long" in message
