"""Lets other handlers run while a blocking driver waits for a published message.

Such a wait sends no request, so the relay cannot see it.
"""

from __future__ import annotations

import socket
from _thread import get_ident
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from math import inf
from select import select
from typing import Any
from unittest.mock import patch

from dscheck.testing.concurrency.scheduling.threads import ScheduledThread
from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.execution.relayed import RelayScheduler


@contextmanager
def schedule_subscribers(scheduler: RelayScheduler) -> Iterator[None]:
    def wrap(read: Callable[..., Any]) -> Callable[..., Any]:
        def scheduled_read(client: socket.socket, *arguments: Any, **options: Any) -> Any:
            if (thread := ScheduledThread.running.get(get_ident())) and _is_subscriber(client):
                _wait_for_message(scheduler, thread, client)
            return read(client, *arguments, **options)

        return scheduled_read

    with patch.multiple(
        socket.socket, recv=wrap(socket.socket.recv), recv_into=wrap(socket.socket.recv_into)
    ):
        yield


def _is_subscriber(client: socket.socket) -> bool:
    ports = [link.ports[0] for link in get_relay().links if link.session.is_subscribed and not link.is_async]
    return bool(ports) and client.family == socket.AF_INET and client.getsockname()[1] in ports


def _wait_for_message(scheduler: RelayScheduler, thread: ScheduledThread, client: socket.socket) -> None:
    def is_readable() -> bool:
        return client.fileno() < 0 or bool(select([client], [], [], 0)[0])

    scheduler.finish_requests()
    if not is_readable() and (timeout := client.gettimeout()) != 0:
        scheduler.wait(thread, is_readable, scheduler.clock.now + (timeout or inf), is_sleep=False)
        if not is_readable():
            raise TimeoutError("timed out")
