"""Notices the requests that a driver in C sends past the relay, or to an SQLite file that is not scheduled.

Such a driver uses none of Python's sockets, and its classes cannot be patched. So a profile hook observes its
calls. That is slow, and is done only in a few serial runs.
"""

import os
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import lru_cache, partial
from types import FrameType
from typing import Any

from dscheck.common.profile_hooks import observe_calls
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.databases.sqlite.interception import is_intercepted
from dscheck.testing.handlers.execution.relayed import RelayScheduler


@contextmanager
def observe_drivers(scheduler: RelayScheduler) -> Iterator[None]:
    scheduler.observe_thread = partial(observe_calls, _DriverObserver(scheduler))
    with scheduler.observe_thread():
        yield


class _DriverObserver:
    """A profile hook, which adds to `RunRecord.other_servers`."""

    def __init__(self, scheduler: RelayScheduler) -> None:
        self._scheduler = scheduler
        self._sqlite_changes: dict[int, int] = {}
        """By the id of each connection. A reference would keep it from being closed."""

    def __call__(self, frame: FrameType, event: str, function: Any) -> None:
        if not self._scheduler.is_in_group:
            return
        with suppress(Exception):  # each driver has its own error for a closed connection
            if event in ("c_call", "c_return"):
                self._note_method(function.__self__)

    def _note_method(self, owner: Any) -> None:
        cls: Any = type(owner)
        if issubclass(cls, sqlite3.Connection):
            self._note_sqlite(owner)
        elif issubclass(cls, sqlite3.Cursor):
            self._note_sqlite(owner.connection)
        elif "psycopg2.extensions.cursor" in (bases := _name_bases(cls)):
            self._note_server(owner.connection.info.host, owner.connection.info.port)
        elif "MySQLdb.connections.Connection" in bases:
            self._note_server(owner.get_host_info().partition(" via ")[0], owner.port)

    def _note_server(self, host: str, port: int) -> None:
        if port not in get_relay().ports:
            self._scheduler.record.other_servers.add(f"{host}:{port}")

    def _note_sqlite(self, connection: sqlite3.Connection) -> None:
        """Only a change to a file counts. A database in memory is like any other object."""
        changes = connection.total_changes
        has_changed = changes > self._sqlite_changes.get(id(connection), changes)
        self._sqlite_changes[id(connection)] = changes
        if has_changed:
            files = [
                file for _, _, file in sqlite3.Cursor(connection).execute("PRAGMA database_list").fetchall()
            ]
            others = {os.fsdecode(file) for file in files if file and not is_intercepted(file)}
            # SQLite does not say which database has changed, and a temporary one has no file.
            record = self._scheduler.record
            (record.other_servers if all(files) else record.unsure_files).update(others)


@lru_cache(maxsize=1024)
def _name_bases(cls: type) -> frozenset[str]:
    return frozenset(f"{base.__module__}.{base.__name__}" for base in cls.__mro__)
