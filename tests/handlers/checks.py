"""Run a body under `@interleavings`, and return what it reports."""

import sqlite3
from contextlib import closing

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


def is_refused(body, *databases, **options):
    with pytest.raises(DscheckError) as caught:
        interleavings(*databases, **options)(body)()
    return str(caught.value)


def sql(db, statement, *parameters):
    """Run one statement on an SQLite database, and return the first column."""
    with closing(sqlite3.connect(db.path, isolation_level=None)) as connection:
        return [row[0] for row in connection.execute(statement, parameters)]
