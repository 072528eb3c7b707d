"""Keeps Django out of the original databases, once an alias leads to a database of dscheck.

A `django_db_setup` that only changes the entry of "default" leaves three ways to them: connections and pools
that are already open, wrappers that have an older entry, and the other aliases. The fixture may migrate at
once, and wrappers belong to their threads. So each wrapper is checked when it is used.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import wraps
from pathlib import Path
from secrets import token_hex
from tempfile import TemporaryDirectory
from threading import RLock
from typing import Any
from unittest.mock import patch
from weakref import WeakKeyDictionary

from django.conf import settings
from django.db import connections
from django.db.backends.base.base import NO_DB_ALIAS, BaseDatabaseWrapper

from dscheck.common.errors import DscheckError
from dscheck.testing.concurrency.scheduling.threads import leave_scheduler
from dscheck.testing.handlers.databases.base import Database
from dscheck.testing.handlers.django.addresses import (
    Address,
    Entry,
    copy_address,
    find_database,
    get_vendor,
    list_related,
    point_at,
    read_address,
)
from dscheck.testing.summaries import report_summary


@contextmanager
def guard_databases(
    originals: Mapping[str, Entry], unblock: Callable[[], AbstractContextManager[object]]
) -> Iterator[None]:
    """Check every wrapper during the block, and then remove the test databases that this has created.

    Args:
        originals: Copies of the entries from before `django_db_setup`.
        unblock: Lifts pytest-django's ban on connections.
    """
    guard = _Guard(originals)
    real_connect = BaseDatabaseWrapper.connect

    @wraps(real_connect)
    def connect(wrapper: Any) -> None:
        guard.connect(wrapper, real_connect)

    def check_first(method: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(method)
        def checked(wrapper: Any, *arguments: Any, **keywords: Any) -> Any:
            guard.close_if_stale(wrapper)
            return method(wrapper, *arguments, **keywords)

        return checked

    # Each statement needs `_cursor`, and each transaction begins with `get_autocommit`. Both then call
    # `ensure_connection`, but pytest-django keeps replacing that.
    with patch.multiple(
        BaseDatabaseWrapper,
        connect=connect,
        _cursor=check_first(BaseDatabaseWrapper._cursor),
        get_autocommit=check_first(BaseDatabaseWrapper.get_autocommit),
    ):
        yield
        with unblock():
            guard.cleanup.close()


class _Guard:
    def __init__(self, originals: Mapping[str, Entry]) -> None:
        self.cleanup = ExitStack()
        self._originals = originals
        self._original_addresses = {read_address(entry) for entry in originals.values()}
        self._connected: WeakKeyDictionary[Any, Address] = WeakKeyDictionary()
        """Where each wrapper has last connected to. Connections from before the guard are missing."""
        self._pools: dict[str, Address] = {}
        """Where the pool of each alias connects to, if it has one."""
        self._in_creation: set[str] = set()
        self._creation_lock = RLock()

    def close_if_stale(self, wrapper: Any) -> None:
        if wrapper.connection is None or not self._applies_to(wrapper):
            return
        self._follow_dscheck(wrapper)
        if self._is_original(wrapper) or self._connected.get(wrapper) != read_address(wrapper.settings_dict):
            _close_connection(wrapper)

    def connect(self, wrapper: Any, real_connect: Callable[[Any], None]) -> None:
        if self._applies_to(wrapper):
            self._follow_dscheck(wrapper)
            if self._is_original(wrapper):
                with leave_scheduler(), self._creation_lock:
                    self._replace_original(wrapper)
                wrapper.close()  # a migration may have connected it
        address = read_address(wrapper.settings_dict)
        if self._applies_to(wrapper) and self._pools.get(wrapper.alias) != address:
            _close_pool(wrapper)
        self._connected[wrapper] = self._pools[wrapper.alias] = address
        real_connect(wrapper)

    def _applies_to(self, wrapper: Any) -> bool:
        if wrapper.alias == NO_DB_ALIAS:  # Django creates and drops test databases with it
            return False
        known = [wrapper, *_list_wrappers()]
        entries = [*settings.DATABASES.values(), *connections.settings.values()]
        return any(map(find_database, entries + [one.settings_dict for one in known]))

    def _follow_dscheck(self, wrapper: Any) -> None:
        """Point a wrapper at the database of dscheck that its alias has or shares, if there is one."""
        entry = wrapper.settings_dict
        database = _find_declared(wrapper.alias) or find_database(entry)
        if database is None and self._is_original(wrapper):
            shared = filter(None, map(_find_declared, list_related(wrapper.alias, self._originals)))
            database = next((one for one in shared if get_vendor(one) == wrapper.vendor), None)
        if database is None:
            return
        if get_vendor(database) == wrapper.vendor:
            point_at(entry, database)
        elif not find_database(entry):
            raise DscheckError(
                f"settings.DATABASES[{wrapper.alias!r}] now names {database!r}, but Django still uses the "
                f"project's own {wrapper.display_name} database: set the ENGINE in the tests' settings module"
            )

    def _is_original(self, wrapper: Any) -> bool:
        if wrapper.vendor == "sqlite" and wrapper.is_in_memory_db():
            return False
        entry = wrapper.settings_dict
        return read_address(entry) in self._original_addresses and not find_database(entry)

    def _replace_original(self, wrapper: Any) -> None:
        """Give a wrapper the test database of a related alias, or a new one."""
        related = [name for name in list_related(wrapper.alias, self._originals) if name in connections]
        others = [connections[name] for name in related if connections[name].vendor == wrapper.vendor]
        replaced = [other for other in others if not self._is_original(other)]
        primaries = [other for other in others if not other.settings_dict["TEST"]["MIRROR"]]
        if not others:
            raise DscheckError(
                f"the connection {wrapper.alias!r} leads to a database of the project, which tests must not "
                "use: add that alias to settings.DATABASES, so that it gets a test database"
            )
        source = (replaced or primaries or others)[0]
        if not replaced:
            if source.alias in self._in_creation:
                return  # Django connects to the original database if it may not use the one named "postgres"
            self._create_test_database(source)
        if source.settings_dict is not wrapper.settings_dict:
            copy_address(source.settings_dict, wrapper.settings_dict)

    def _create_test_database(self, wrapper: Any) -> None:
        # The name is new: Django would drop a database that has it, and each worker of xdist needs its own.
        name = f"test_dscheck_{token_hex(6)}"
        if wrapper.vendor == "sqlite":
            name = str(Path(self.cleanup.enter_context(TemporaryDirectory(prefix="dscheck-")), name))
        entry = wrapper.settings_dict
        entry["TEST"] = {**entry["TEST"], "NAME": name}
        self._in_creation.add(wrapper.alias)
        try:
            wrapper.creation.create_test_db(verbosity=0, autoclobber=True, serialize=False)
        except SystemExit:
            raise DscheckError(
                f"Django could not create a test database for the alias {wrapper.alias!r}, and tests must "
                "not use the project's own: write "
                f"django_db_setup = django_fixture(..., {wrapper.alias}=database(...))"
            ) from None
        finally:
            self._in_creation.remove(wrapper.alias)
            if entry["NAME"] == name:
                self.cleanup.callback(self._destroy_test_database, wrapper.alias, dict(entry))

    def _destroy_test_database(self, alias: str, entry: Entry) -> None:
        for wrapper, address in list(self._connected.items()):
            if address == read_address(entry):
                wrapper.inc_thread_sharing()
                wrapper.close()
                _close_pool(wrapper)
        # The project's fixture may have restored the original entry by now.
        creation = type(connections[alias])(entry, alias).creation
        try:
            creation._destroy_test_db(entry["NAME"], verbosity=0)
        except Exception as error:
            # The tests have ended, and their verdicts do not depend on this.
            report_summary(f"the test database {entry['NAME']} is left behind; drop it by hand ({error})")


def _list_wrappers() -> list[Any]:
    """Return the connections that this thread has created. `initialized_only=` needs Django 4.1."""
    return [connections[alias] for alias in connections if hasattr(connections._connections, alias)]


def _find_declared(alias: str) -> Database | None:
    """Return the database of dscheck for an alias. A fixture may have replaced its entry, or all of them."""
    entries = [settings.DATABASES.get(alias, {}), connections.settings.get(alias, {})]
    entries += [one.settings_dict for one in _list_wrappers() if one.alias == alias]
    return next(filter(None, map(find_database, entries)), None)


def _close_connection(wrapper: Any) -> None:
    """SQLite's `close` does nothing if the entry names a database in memory, even if a file is still open."""
    if wrapper.vendor == "sqlite" and wrapper.connection.execute("PRAGMA database_list").fetchall()[0][2]:
        BaseDatabaseWrapper.close(wrapper)
    else:
        wrapper.close()


def _close_pool(wrapper: Any) -> None:
    """Unlike `wrapper.close_pool`, this creates no pool first."""
    if pool := getattr(wrapper, "_connection_pools", {}).pop(wrapper.alias, None):
        pool.close()
