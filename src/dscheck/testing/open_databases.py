"""The databases that are open, for the pytest plugin, which must not import their code."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

open_databases: list[Any] = []
"""Each is a `Database`."""
_waiting: list[Callable[[], None]] = []


def add_open_database(database: Any) -> None:
    open_databases.append(database)
    while _waiting:
        _waiting.pop()()


@contextmanager
def call_once_open(callback: Callable[[], None]) -> Iterator[None]:
    """Call a function now if a database is open, and otherwise if one is opened during the block."""
    if open_databases:
        callback()
    else:
        _waiting.append(callback)
    yield
    if callback in _waiting:
        _waiting.remove(callback)
