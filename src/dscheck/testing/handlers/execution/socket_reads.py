"""Lets other handlers run while one blocks on a socket: for a published message, or for a program's response.

The relay cannot see such a wait, nor the source line from which a request was sent.
"""

import socket
from _thread import get_ident
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from math import inf
from select import select
from typing import Any
from unittest.mock import patch

from dscheck.testing.handlers.databases.relay import get_relay
from dscheck.testing.handlers.execution.programs import ProgramScheduler
from dscheck.testing.handlers.programs.program import Program, find_program_at, running_programs
from dscheck.testing.scheduling.threads import ScheduledThread


@contextmanager
def schedule_socket_reads(scheduler: ProgramScheduler) -> Iterator[None]:
    def wrap(read: Callable[..., Any]) -> Callable[..., Any]:
        def scheduled_read(client: socket.socket, *arguments: Any, **options: Any) -> Any:
            if thread := ScheduledThread.running.get(get_ident()):
                if _is_subscriber(client):
                    _wait_for_data(scheduler, thread, client, None)
                elif scheduler.is_in_group and (program := _find_program(client)):
                    _wait_for_data(scheduler, thread, client, program)
            return read(client, *arguments, **options)

        return scheduled_read

    def send_all(client: socket.socket, data: bytes, flags: int = 0) -> None:
        if (thread := ScheduledThread.running.get(get_ident())) and _is_at_relay(client):
            scheduler.note_sender(thread, client.getsockname()[1])
        original_send_all(client, data, flags)

    original_send_all = socket.socket.sendall
    with patch.multiple(
        socket.socket,
        recv=wrap(socket.socket.recv),
        recv_into=wrap(socket.socket.recv_into),
        sendall=send_all,
    ):
        yield


def _is_at_relay(client: socket.socket) -> bool:
    with suppress(OSError):
        return client.family == socket.AF_INET and client.getpeername()[1] in get_relay().ports
    return False


def _is_subscriber(client: socket.socket) -> bool:
    ports = [link.ports[0] for link in get_relay().links if link.session.is_subscribed and not link.is_async]
    return bool(ports) and client.family == socket.AF_INET and client.getsockname()[1] in ports


def _find_program(client: socket.socket) -> Program | None:
    if running_programs and client.family in (socket.AF_INET, socket.AF_INET6):
        with suppress(OSError):
            return find_program_at(client.getpeername()[1])
    return None


def _wait_for_data(
    scheduler: ProgramScheduler, thread: ScheduledThread, client: socket.socket, program: Program | None
) -> None:
    def is_readable() -> bool:
        if client.fileno() < 0:
            return True
        if program:  # its next packet may wait for the acknowledgement of the last (Nagle's algorithm)
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 1)
        return bool(select([client], [], [], 0)[0])

    scheduler.finish_requests()
    if (timeout := client.gettimeout()) == 0:
        return
    if program:
        scheduler.wait_for_program(thread, program, is_readable, timeout)
    elif not is_readable():
        scheduler.wait(thread, is_readable, scheduler.clock.now + (timeout or inf), is_sleep=False)
    if not is_readable():
        raise TimeoutError("timed out")
