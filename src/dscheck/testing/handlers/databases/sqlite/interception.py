"""Replaces `sqlite3.connect` in all modules, and refuses any other way to open an intercepted file."""

import os
import sqlite3
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache, wraps
from types import ModuleType
from typing import Any, Final
from urllib.parse import parse_qs, unquote, urlsplit

from dscheck.common.errors import DscheckError

_Connect = Callable[..., sqlite3.Connection]
_real_connect: Final[_Connect] = sqlite3.connect
_intercepted: Final[dict[str, _Connect]] = {}
_is_expected: Final = ContextVar("is_expected", default=False)


@cache
def install() -> None:
    """Replace `connect` for the rest of the process. For other files, it calls the real function."""
    for name, module in list(sys.modules.items()):
        if issubclass(type(module), ModuleType) and name != __name__:
            names = object.__getattribute__(module, "__dict__")  # does not load a lazy module
            names |= {key: _replacement for key, value in list(names.items()) if value is _real_connect}
    sys.addaudithook(_refuse_bypass)


@contextmanager
def intercept(path: str, connect: _Connect) -> Iterator[None]:
    """During the block, let `connect` open the connections to the file with this real path."""
    _intercepted[path] = connect
    try:
        yield
    finally:
        del _intercepted[path]


def is_intercepted(file: str | bytes) -> bool:
    return _resolve(file) in _intercepted


def connect_directly(path_or_uri: str) -> sqlite3.Connection:
    """Open a connection for dscheck itself, which takes no steps and never waits."""
    with _expect_connection():
        return sqlite3.Connection(
            path_or_uri, timeout=0, isolation_level=None, check_same_thread=False, uri=True
        )


class _Replacement:
    """Like the built-in function, and unlike one in Python, it does not become a method in a class."""

    def __call__(self, *args: Any, **keywords: Any) -> sqlite3.Connection:
        connect = _intercepted.get(_resolve(args[0] if args else keywords.get("database")))
        if connect is None:
            return _real_connect(*args, **keywords)
        with _expect_connection():
            return connect(*args, **keywords)


_replacement: Final = wraps(_real_connect)(_Replacement())


@contextmanager
def _expect_connection() -> Iterator[None]:
    token = _is_expected.set(True)
    try:
        yield
    finally:
        _is_expected.reset(token)


def _refuse_bypass(event: str, args: tuple[Any, ...]) -> None:
    if event == "sqlite3.connect" and not _is_expected.get() and is_intercepted(args[0]):
        raise DscheckError(
            'dscheck cannot schedule this connection to database("sqlite"): call '
            "sqlite3.connect(path, factory=YourClass), not the class itself, and call database() before "
            "`connect` is stored in an object or a default argument"
        )


def _resolve(database: Any) -> str:
    """Return the real path of the file that the first argument of `connect` names, or ""."""
    try:
        name = os.fsdecode(database)
        if name.startswith("file:"):
            uri = urlsplit(name)
            if parse_qs(uri.query).get("mode") == ["memory"]:
                return ""
            name = unquote(uri.path)
        return os.path.realpath(name)
    except TypeError, ValueError, OSError:  # the real function will report it
        return ""
