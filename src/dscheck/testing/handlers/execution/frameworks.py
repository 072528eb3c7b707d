"""Adapts handlers to web frameworks, mostly by doing what their servers do for a request."""

import sys
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Any


def read_body(result: Any) -> Any:
    """Return a handler's result. If that is a response of Flask, its lazy body is read first."""
    werkzeug = sys.modules.get("werkzeug.wrappers.response")
    if werkzeug and issubclass(type(result), werkzeug.Response):
        result.make_sequence()
    return result


def close_connections() -> None:
    """Close Django's connections of this thread."""
    for connection in _list_django_connections():
        connection.close()


def is_in_django_transaction() -> bool:
    return any(connection.in_atomic_block for connection in _list_django_connections())


def _list_django_connections() -> list[Any]:
    if (django := sys.modules.get("django.db")) and sys.modules["django.conf"].settings.configured:
        return list(django.connections.all())
    return []


def isolate_sync_calls() -> AbstractAsyncContextManager[object]:
    """Give a task its own thread for Django's ORM. Otherwise, all tasks would take turns in a single one."""
    asgiref = sys.modules.get("asgiref.sync")
    return asgiref.ThreadSensitiveContext() if asgiref else nullcontext()
