"""Two short, correct handlers on PostgreSQL. The test prints the schedules per second of real time."""

from itertools import count
from time import perf_counter

import psycopg
import pytest

from dscheck.testing import concurrently, database, interleavings

db = database("postgres")


def like(connection, post):
    [likes] = connection.execute("SELECT likes FROM post WHERE id = %s FOR UPDATE", [post]).fetchone()
    connection.execute("UPDATE post SET likes = %s WHERE id = %s", [likes + 1, post])
    connection.execute("INSERT INTO events VALUES (%s)", [post])
    connection.commit()


@pytest.fixture
def runs():
    with psycopg.connect(db.url) as setup:
        setup.execute("CREATE TABLE post AS SELECT generate_series(1, 2) AS id, 0 AS likes")
        setup.execute("CREATE TABLE events (post integer)")
    runs, start = count(), perf_counter()
    yield runs
    print(f"\nschedules per second: {next(runs) / (perf_counter() - start):.1f}")


@pytest.fixture
def connections():
    with psycopg.connect(db.url) as first, psycopg.connect(db.url) as second:
        yield first, second


@interleavings(db)
def test_speed(connections, runs):
    first, second = connections
    next(runs)
    concurrently(lambda: like(first, 1), lambda: like(second, 2))
