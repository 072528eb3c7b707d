"""Keeps Django out of the original databases, once an alias leads to a database of dscheck.

Changing the entry of "default" leaves two ways to them: connections and pools that are already open, and the
other aliases. Wrappers belong to their threads, so each is checked when it is used. Only `django_fixture`
gives the other aliases test databases, so any other `django_db_setup` is refused at the first use.
"""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from typing import Any
from unittest.mock import patch
from weakref import WeakKeyDictionary

from django.conf import settings
from django.db import connections
from django.db.backends.base.base import NO_DB_ALIAS, BaseDatabaseWrapper

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.django.addresses import Address, Entry, find_database, read_address


@contextmanager
def guard_databases(originals: Mapping[str, Entry], has_fixture: Callable[[], bool]) -> Iterator[None]:
    """Check every wrapper during the block.

    Args:
        originals: Copies of the entries from before `django_db_setup`.
        has_fixture: Returns whether `django_fixture` has begun its set-up.
    """
    guard = _Guard(originals, has_fixture)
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


class _Guard:
    def __init__(self, originals: Mapping[str, Entry], has_fixture: Callable[[], bool]) -> None:
        self._has_fixture = has_fixture
        self._original_addresses = {read_address(entry) for entry in originals.values()}
        self._connected: WeakKeyDictionary[Any, Address] = WeakKeyDictionary()
        """Where each wrapper has last connected to. Connections from before the guard are missing."""
        self._pools: dict[str, Address] = {}
        """Where the pool of each alias connects to, if it has one."""

    def close_if_stale(self, wrapper: Any) -> None:
        if wrapper.connection is None or not _is_guarded(wrapper):
            return
        self._require_test_database(wrapper)
        if self._connected.get(wrapper) != read_address(wrapper.settings_dict):
            _close_connection(wrapper)

    def connect(self, wrapper: Any, real_connect: Callable[[Any], None]) -> None:
        address = read_address(wrapper.settings_dict)
        if _is_guarded(wrapper):
            self._require_test_database(wrapper)
            if self._pools.get(wrapper.alias) != address:
                _close_pool(wrapper)
        self._connected[wrapper] = self._pools[wrapper.alias] = address
        real_connect(wrapper)

    def _require_test_database(self, wrapper: Any) -> None:
        if not self._has_fixture():
            raise DscheckError(
                "settings.DATABASES names a database() of dscheck, but your own django_db_setup lets Django "
                "reach the project's databases too, which tests would empty: in the top conftest.py, write "
                "django_db_setup = django_fixture(database(...))"
            )
        if self._is_original(wrapper):
            raise DscheckError(
                f"the alias {wrapper.alias!r} has no test database, and tests must not use the project's "
                "own: list it in the `databases` of a test, or write "
                f"django_fixture(..., {wrapper.alias}=database(...))"
            )

    def _is_original(self, wrapper: Any) -> bool:
        if wrapper.vendor == "sqlite" and wrapper.is_in_memory_db():
            return False
        entry = wrapper.settings_dict
        return read_address(entry) in self._original_addresses and not find_database(entry)


def _is_guarded(wrapper: Any) -> bool:
    """Return whether any alias leads to a database of dscheck. A fixture may have replaced its entry."""
    if wrapper.alias == NO_DB_ALIAS:  # Django creates and drops test databases with it
        return False
    known = [wrapper, *_list_wrappers()]
    entries = [*settings.DATABASES.values(), *connections.settings.values()]
    return any(map(find_database, entries + [one.settings_dict for one in known]))


def _list_wrappers() -> list[Any]:
    """Return the connections that this thread has created. `initialized_only=` needs Django 4.1."""
    return [connections[alias] for alias in connections if hasattr(connections._connections, alias)]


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
