"""Networks that can fail: what is sent goes where it should, unless a fault keeps it."""

from __future__ import annotations

import os
import socket
import sys
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from shutil import which
from time import monotonic
from typing import Any

import pytest

from dscheck.recording.network import relay
from dscheck.recording.network.faulty import FaultyNetwork
from dscheck.recording.network.namespaces import Namespaces
from dscheck.recording.network.proxies import Proxies
from dscheck.recording.processes import Server
from recording.available import NEEDS_NETWORK, require_network
from recording.conftest import FOREVER

HERE = "/proc/thread-self/ns/net"
Connection = tuple[socket.socket, socket.socket]


@pytest.fixture
def network(has_network: None) -> Iterator[Namespaces]:
    with closing(Namespaces(3)) as made:
        yield made


@pytest.fixture(params=[pytest.param(Namespaces, marks=pytest.mark.server), Proxies])
def either(request: pytest.FixtureRequest) -> Iterator[FaultyNetwork]:
    if request.param is Namespaces:
        require_network()
    with closing(request.param(3)) as made:
        yield made


def new_socket() -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)


def arrive(network: Namespaces, source: int, target: int, packets: int = 1, least: int = 0) -> int:
    """Count the packets that get from one host to another, waiting without a limit for the first `least`."""
    with network.hosts[source].run(new_socket) as sender, network.hosts[target].run(new_socket) as listener:
        listener.bind((network.hosts[target].address, 0))
        for _ in range(packets):
            sender.sendto(b"hello", listener.getsockname())
        for arrived in range(packets):
            listener.settimeout(FOREVER if arrived < least else 0.1)
            try:
                listener.recv(9)
            except TimeoutError:
                return arrived
        return packets


@contextmanager
def listening(network: FaultyNetwork, number: int) -> Iterator[tuple[socket.socket, int]]:
    """Who waits for connections at a host, and the port at which others reach it."""
    host = network.hosts[number]
    with host.run(lambda: socket.create_server((host.address, 0))) as listener:
        listener.settimeout(FOREVER)
        yield listener, host.reached_at(listener.getsockname()[1])


@contextmanager
def connected(network: FaultyNetwork, source: int, target: int) -> Iterator[Connection]:
    """Both ends of a connection that works."""
    with listening(network, target) as (listener, port):
        near = network.hosts[source].connect(network.hosts[target].address, port, FOREVER)
        with near, listener.accept()[0] as far:
            far.settimeout(FOREVER)
            for one, other in ((near, far), (far, near)):
                one.sendall(b"hello")
                assert other.recv(9) == b"hello"
            yield near, far


def hears(listener: socket.socket, *, expected: bool = True) -> bool:
    """Return whether data arrives; only data that is not expected is given little time."""
    listener.settimeout(FOREVER if expected else 0.15)
    try:
        return bool(listener.recv(9))
    except TimeoutError:
        return False


@pytest.mark.server
@NEEDS_NETWORK
@pytest.mark.parametrize(
    ("faults", "pairs"),
    [
        ({}, {(0, 1), (1, 0), (0, 2), (2, 0), (1, 2), (2, 1)}),
        ({"cut": [(0, 1), (1, 0), (0, 2), (2, 0)]}, {(1, 2), (2, 1)}),
        ({"cut": [(0, 1)]}, {(1, 0), (0, 2), (2, 0), (1, 2), (2, 1)}),
    ],
)
def test_who_is_heard(network: Namespaces, faults: dict[str, Any], pairs: set[tuple[int, int]]) -> None:
    network.shape(**faults)
    asked = [(source, target) for source in range(3) for target in range(3) if source != target]
    assert {pair for pair in asked if arrive(network, *pair, least=pair in pairs)} == pairs
    network.shape()
    assert arrive(network, 0, 1, least=1), "it is over"


@pytest.mark.server
@NEEDS_NETWORK
def test_some_packets_are_lost_and_some_come_twice(network: Namespaces) -> None:
    network.shape(lost=0.5)
    assert 0 < arrive(network, 0, 1, packets=50, least=1) < 50
    network.shape(twice=1)
    with network.hosts[0].run(new_socket) as sender, network.hosts[1].run(new_socket) as listener:
        listener.bind((network.hosts[1].address, 0))
        sender.sendto(b"hello", listener.getsockname())
        assert [hears(listener, expected=n < 2) for n in range(3)] == [True, True, False]


@pytest.mark.server
@NEEDS_NETWORK
def test_this_thread_stays_where_it_was(network: Namespaces) -> None:
    before = os.readlink(HERE)
    assert network.hosts[0].run(lambda: os.readlink(HERE)) != before
    assert os.readlink(HERE) == before
    assert "host" not in [name for _, name in socket.if_nameindex()]


def test_what_is_sent_arrives_when_the_network_is_whole_again(either: FaultyNetwork) -> None:
    with connected(either, 0, 1) as (near, far), connected(either, 2, 1) as (other, hears_other):
        either.shape(cut=[(0, 1)])
        near.sendall(b"hello")
        other.sendall(b"hello")
        assert (hears(hears_other), hears(far, expected=False)) == (True, False)
        either.shape()
        far.settimeout(FOREVER)
        assert far.recv(9) == b"hello"


def test_who_is_slow_arrives(either: FaultyNetwork) -> None:
    with connected(either, 0, 1) as (near, far):
        either.shape(late=0.1)
        begun = monotonic()
        near.sendall(b"hello")
        assert far.recv(9) == b"hello"
        assert monotonic() - begun >= 0.1
        either.shape(lost=0.1)  # TCP waits twice as long after each loss: with half lost no time is enough
        far.settimeout(FOREVER)
        for _ in range(20):
            near.sendall(b"again")
            assert far.recv(9) == b"again", "it is sent until it comes"


def test_connections_are_torn(either: FaultyNetwork) -> None:
    with connected(either, 0, 1) as (near, far), connected(either, 0, 0) as (own, hears_own):
        either.shape(torn=1)
        near.sendall(b"hello")
        for end in (near, far):
            with pytest.raises(ConnectionResetError):
                end.recv(9)
        own.sendall(b"hello")
        assert hears(hears_own), "nothing happens within a host"
        either.shape()
        assert either.affected > 0


def test_a_proxy_knows_which_node_comes(tmp_path: Path) -> None:
    with closing(Proxies(3)) as network, listening(network, 0) as (listener, port), ExitStack() as ended:
        program = f"import socket; socket.create_connection(('127.0.0.1', {port})).recv(9)"
        network.shape(cut=[(1, 0)])
        listener.settimeout(0.5)
        for node in (1, 2):
            server = Server([sys.executable, "-c", program], tmp_path / "log", host=network.hosts[node])
            ended.callback(server.kill)
            server.start()
            if node == 1:
                with pytest.raises(TimeoutError):
                    listener.accept()
                listener.settimeout(FOREVER)
        listener.accept()[0].close()


def test_a_node_may_die_while_it_connects(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(relay, "process_with", lambda *_: 2**30)  # there is none of this number
    assert relay.Relay()._host_of(1, 2) is None


def test_whose_a_connection_is() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as near,
    ):
        ports = near.getsockname()[1], listener.getsockname()[1]
        assert relay.process_with(*ports, {os.getsid(0)}) == os.getpid()
        assert relay.process_with(*ports, {os.getsid(0) + 1}) is None
        if which("lsof"):
            assert relay.process_by_lsof(*ports) == os.getpid()
