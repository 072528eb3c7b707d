"""Replies that a NATS server sends only under load or during an election, from a scripted server."""

from __future__ import annotations

import json
import socket
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, suppress
from threading import Thread

import pytest

from dscheck.recording.network.hosts import Host
from dscheck.recording.systems.brokers.nats import NatsSession
from dscheck.recording.systems.system import NoEffect

UNAVAILABLE = {"error": {"code": 503, "err_code": 10008, "description": "temporarily unavailable"}}
NO_MESSAGE = {"error": {"code": 404, "err_code": 10037, "description": "no message found"}}
IDLE_CONSUMER = {"num_ack_pending": 0, "delivered": {"stream_seq": 0}}
STATUSES = ["408 Requests Pending", "409 Leadership Change", "429 Too Many Requests", "500 Store Closed"]
OPERATIONS: dict[str, Callable[[NatsSession], object]] = {
    "read": lambda session: session.read(1),
    "write": lambda session: session.write(1, 2),
    "cas": lambda session: session.cas(1, None, 2),
    "elements": NatsSession.elements,
    "prepare": NatsSession.prepare,
    "poll": lambda session: session.poll(0),
    "acknowledge": lambda session: session.acknowledge("$JS.ACK.1"),
}


@pytest.fixture(autouse=True)
def long_timeout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("dscheck.recording.systems.system.REQUEST_TIMEOUT_SECONDS", 60)


@contextmanager
def scripted(*replies: object, is_direct: bool = False) -> Iterator[NatsSession]:
    """Yield a session whose requests get these replies in turn. A string is a status, all else is JSON."""

    def serve() -> None:
        with suppress(OSError), listener.accept()[0] as connection, connection.makefile("rb") as lines:
            listener.close()  # after an error, the session connects again to look for its stream
            connection.sendall(b"INFO {}\r\n")
            subscriptions = (line.decode().split()[1:] for line in lines if line.startswith(b"SUB "))
            for (inbox, number), reply in zip(subscriptions, replies, strict=False):
                is_status = isinstance(reply, str)
                data = f"NATS/1.0 {reply}\r\n\r\n" if is_status else json.dumps(reply)
                head = f"HMSG {inbox} {number} {len(data)}" if is_status else f"MSG {inbox} {number}"
                connection.sendall(f"{head} {len(data)}\r\n{data}\r\n".encode())

    with socket.create_server(("127.0.0.1", 0)) as listener:
        Thread(target=serve, daemon=True).start()
        with closing(NatsSession(Host(), listener.getsockname()[1], is_direct)) as session:
            yield session


@pytest.mark.sampled(4)
@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.parametrize("status", STATUSES)
def test_error_status_is_indeterminate(status: str, operation: str) -> None:
    with scripted(status, is_direct=True) as session, pytest.raises(session.errors, match=status):
        OPERATIONS[operation](session)


@pytest.mark.sampled(7)
@pytest.mark.parametrize("operation", ["read", "write", "cas", "elements", "prepare", "poll"])
@pytest.mark.parametrize("reply", [UNAVAILABLE, {}, "404 No Results"], ids=["error", "empty", "404"])
def test_api_error_is_indeterminate(reply: object, operation: str) -> None:
    with scripted(reply) as session, pytest.raises(session.errors, match="NATS returned"):
        OPERATIONS[operation](session)


@pytest.mark.parametrize(
    "replies",
    [
        *([status, IDLE_CONSUMER, NO_MESSAGE] for status in STATUSES),
        ["404 No Messages", UNAVAILABLE, NO_MESSAGE],
        ["404 No Messages", IDLE_CONSUMER, UNAVAILABLE],
    ],
)
def test_error_is_not_an_empty_queue(replies: list[object]) -> None:
    with scripted(*replies) as session, pytest.raises(NoEffect, match="NATS returned"):
        session.dequeue()


def test_not_found_is_empty() -> None:
    with scripted("404 No Messages", IDLE_CONSUMER, NO_MESSAGE) as session:
        assert session.dequeue() is None
    with scripted("404 Message Not Found", "404 Message Not Found", is_direct=True) as session:
        assert (session.read(1), session.poll(0)) == (None, [])


@pytest.mark.parametrize("code", [10071, 10164])
def test_wrong_last_sequence_is_a_definite_failure(code: int) -> None:
    rejection = {"error": {"code": 400, "err_code": code}, "seq": 0}
    with scripted(NO_MESSAGE, rejection) as session, pytest.raises(NoEffect, match="updated the key first"):
        session.cas(1, None, 2)


def test_error_on_a_later_page_is_not_a_smaller_set() -> None:
    first_page = {"total": 2, "state": {"subjects": {"element.1": 1}}}
    with scripted(first_page, UNAVAILABLE) as session, pytest.raises(session.errors, match="unavailable"):
        session.elements()
