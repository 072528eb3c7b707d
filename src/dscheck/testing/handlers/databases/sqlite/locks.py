"""Waits for a lock where SQLite would, but under the scheduler.

Python cannot install a busy handler. So a statement runs with a busy timeout of 0, and is repeated when the
lock is free. A second connection, the probe, finds out which lock that is. SQLite's rules are:

    the statement needs             in the way    SQLite
    its first lock                  a writer      waits, and holds nothing
    to write after it has read      a writer      fails at once, since waiting could deadlock
    to commit (not in WAL mode)     readers       waits, and holds a PENDING lock, which stops new readers
"""

import sqlite3
from collections.abc import Callable
from contextlib import closing
from functools import partial

from dscheck.testing.handlers.databases.sqlite.interception import connect_directly
from dscheck.testing.handlers.databases.sqlite.statements import Kind

Wait = Callable[[Callable[[], bool]], bool]
"""Waits for a condition, and returns False after the busy timeout."""


def is_busy(error: Exception) -> bool:
    """Return whether another connection's lock is the cause. A stale snapshot has a different code."""
    # "cannot commit transaction - SQL statements in progress" has the same code.
    return getattr(error, "sqlite_errorcode", 0) == sqlite3.SQLITE_BUSY and "is locked" in str(error)


def is_readable(path: str) -> bool:
    with closing(connect_directly(path)) as probe:
        return _succeeds(probe, "PRAGMA schema_version")


def wait_for_lock(
    path: str,
    kind: Kind,
    wait: Wait,
    *,
    has_lock: bool,
    is_alone: Callable[[], bool],
) -> bool:
    """Wait after a statement has found the file busy, and return whether to repeat it.

    Args:
        has_lock: Whether the statement's connection holds a lock.
        is_alone: Returns whether no other client holds one.
    """
    if not is_readable(path):
        return not has_lock and wait(partial(is_readable, path))
    with closing(connect_directly(path)) as probe:
        if not _succeeds(probe, "BEGIN IMMEDIATE"):
            has_read = has_lock or kind is Kind.JOURNAL_MODE  # which reads the header before it writes it
            return not has_read and wait(partial(_can_write, probe))
        # Only readers are in the way. The statement has lost its locks when it failed, so the probe holds
        # the PENDING lock in its place.
        return not _succeeds(probe, "COMMIT") and not is_alone() and wait(is_alone)


def wait_for_checkpoint(path: str, sql: str, wait: Wait) -> None:
    """Wait before `PRAGMA wal_checkpoint`, which reports a busy file in its row and not by an error."""

    def is_possible() -> bool:
        try:
            [(is_blocked, _, _)] = probe.execute(sql)
        except sqlite3.Error:  # the client will get it too
            return True
        return not is_blocked

    with closing(connect_directly(path)) as probe:
        if not is_possible():
            wait(is_possible)


def _can_write(probe: sqlite3.Connection) -> bool:
    return _succeeds(probe, "BEGIN IMMEDIATE") and _succeeds(probe, "ROLLBACK")


def _succeeds(probe: sqlite3.Connection, sql: str) -> bool:
    try:
        probe.execute(sql).fetchall()
    except sqlite3.OperationalError as error:
        if not is_busy(error):
            raise
        return False
    return True
