"""Notices work of a handler that is not scheduled: at another server, or in an older event loop."""

import asyncio
import asyncio.selector_events
import socket
import sys
from _thread import get_ident
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from typing import Any, Final
from unittest.mock import patch

from dscheck.common.errors import DscheckError
from dscheck.testing.handlers.databases.relay import HOST, get_relay
from dscheck.testing.handlers.execution.records import RunRecord
from dscheck.testing.handlers.programs.program import find_program_at
from dscheck.testing.scheduling.tasks import ScheduledLoop
from dscheck.testing.scheduling.threads import Abandoned, ScheduledThread, ThreadScheduler

_TRANSPORT: Final[Any] = vars(asyncio.selector_events)["_SelectorSocketTransport"]


@contextmanager
def note_other_servers(
    record: RunRecord, is_in_group: Callable[[], bool], *, schedules_programs: bool
) -> Iterator[None]:
    """Record the requests that go past the relay."""
    find_server = partial(_find_other_server, schedules_programs=schedules_programs)

    def observe(cls: type, method: str, find_address: Callable[[Any], str]) -> None:
        real_method = getattr(cls, method)

        def noting_method(client: Any, *arguments: Any, **keywords: Any) -> Any:
            is_handler = is_in_group() and get_ident() in ScheduledThread.running
            if is_handler and (address := find_address(client)):
                record.other_servers.add(address)
            return real_method(client, *arguments, **keywords)

        stack.enter_context(patch.object(cls, method, noting_method))

    with ExitStack() as stack:
        for method in "send", "sendall", "sendmsg":
            if hasattr(socket.socket, method):  # Windows has no `sendmsg`
                observe(socket.socket, method, find_server)
        if ssl := sys.modules.get("ssl"):
            observe(ssl.SSLSocket, "send", find_server)
        if psycopg := sys.modules.get("psycopg"):  # each of its blocking requests passes through `wait`
            observe(psycopg.Connection, "wait", _find_other_postgres)
        yield


@contextmanager
def refuse_older_loops(scheduler: ThreadScheduler, is_in_group: Callable[[], bool]) -> Iterator[None]:
    real_call = asyncio.BaseEventLoop.call_soon_threadsafe

    def call(loop: asyncio.BaseEventLoop, *arguments: Any, **options: Any) -> asyncio.Handle:
        if is_in_group() and get_ident() in ScheduledThread.running and not isinstance(loop, ScheduledLoop):
            scheduler.fail(
                DscheckError(
                    "a handler has passed work to an event loop that is older than the test, and so cannot "
                    "be scheduled. Start that loop in the test's body, and not in a fixture. For FastAPI, "
                    "that is `with TestClient(app) as client`"
                )
            )
            raise Abandoned
        return real_call(loop, *arguments, **options)

    with patch.object(asyncio.BaseEventLoop, "call_soon_threadsafe", call):
        yield


@contextmanager
def note_older_loops(record: RunRecord) -> Iterator[None]:
    """Note a task that writes to a connection of another event loop, which will never read the reply."""

    def wrap(write: Callable[..., None]) -> Callable[..., None]:
        def noting_write(transport: Any, *arguments: Any) -> None:
            is_in_task = isinstance(asyncio._get_running_loop(), ScheduledLoop)
            record.uses_older_loop |= is_in_task and not isinstance(transport._loop, ScheduledLoop)
            write(transport, *arguments)

        return noting_write

    with patch.multiple(_TRANSPORT, write=wrap(_TRANSPORT.write), writelines=wrap(_TRANSPORT.writelines)):
        yield


def _find_other_server(client: socket.socket, *, schedules_programs: bool) -> str:
    """Return the address of the peer, or nothing for a scheduled one, a pair of sockets, or datagrams."""
    with suppress(OSError):
        match client.getpeername() if client.type == socket.SOCK_STREAM else None:
            case (_, port, *_) if schedules_programs and find_program_at(port):
                return ""
            case (host, port, *_) if not (host == HOST and port in get_relay().ports):
                return f"{host}:{port}"
            case str(path):
                return path
    return ""


def _find_other_postgres(connection: Any) -> str:
    if connection.closed or connection.info.port in get_relay().ports:
        return ""
    return f"{connection.info.host}:{connection.info.port}"
