"""Run a body under `@interleavings`, and return what it reports."""

import sqlite3
from contextlib import closing, contextmanager

import pytest

from dscheck import DscheckError
from dscheck.testing import interleavings
from dscheck.testing.summaries import collect_summaries


def passes(body, *databases, fixtures=(), **options):
    with collect_summaries() as summaries:
        interleavings(*databases, **options)(body)(**dict(fixtures))
    [summary] = summaries
    return summary


def fails(body, *databases, fixtures=(), **options):
    with pytest.raises(AssertionError) as caught:
        interleavings(*databases, **options)(body)(**dict(fixtures))
    assert type(caught.value).__name__ == "InterleavingFailed", caught.value
    return str(caught.value)


def is_refused(body, *databases, fixtures=(), **options):
    with pytest.raises(DscheckError) as caught:
        interleavings(*databases, **options)(body)(**dict(fixtures))
    return str(caught.value)


def list_simplifications(summary):
    """Return the assumptions of a pass, except those that do not depend on the kind of database."""
    general = ("between two requests or waits is atomic", "a timeout to expire while other code can run")
    return [line for line in summary.splitlines() if "assumed" in line and not line.endswith(general)]


def sql(db, statement, *parameters):
    """Run one statement on an SQLite database, and return the first column."""
    with closing(sqlite3.connect(db.path, isolation_level=None)) as connection:
        return [row[0] for row in connection.execute(statement, parameters)]


@contextmanager
def connect(db):
    """Yield a function that runs a statement, and returns its rows or the class of its error."""
    if db.url.startswith("sqlite"):
        connection = sqlite3.connect(db.path, isolation_level=None)
        connection.execute("PRAGMA foreign_keys = ON")
    elif db.url.startswith("postgres"):
        connection = pytest.importorskip("psycopg").connect(db.url, autocommit=True)
    else:
        pymysql = pytest.importorskip("pymysql")
        login = {"host": db.host, "port": db.port, "user": db.user, "database": db.name}
        connection = pymysql.connect(**login, autocommit=True, ssl_disabled=True)

    def run(statement):
        with closing(connection.cursor()) as cursor:
            try:
                cursor.execute(statement)
            except connection.DatabaseError as error:
                return type(error).__name__
            return sorted(map(str, cursor.fetchall())) if cursor.description else cursor.rowcount

    with closing(connection):
        yield run
