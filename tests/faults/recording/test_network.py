"""Faulty networks deliver all traffic, except as the active faults dictate."""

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
from dscheck.recording.network.namespaces import NamespaceNetwork
from dscheck.recording.network.proxies import ProxyNetwork
from dscheck.recording.processes import Server
from faults.recording.available import NEEDS_NETWORK, require_network
from faults.recording.conftest import TIMEOUT_SECONDS

THREAD_NAMESPACE = "/proc/thread-self/ns/net"
Connection = tuple[socket.socket, socket.socket]


@pytest.fixture
def network(has_network: None) -> Iterator[NamespaceNetwork]:
    with closing(NamespaceNetwork(3)) as network:
        yield network


@pytest.fixture(params=[pytest.param(NamespaceNetwork, marks=pytest.mark.server), ProxyNetwork])
def any_network(request: pytest.FixtureRequest) -> Iterator[FaultyNetwork]:
    if request.param is NamespaceNetwork:
        require_network()
    with closing(request.param(3)) as network:
        yield network


def create_udp_socket() -> socket.socket:
    return socket.socket(socket.AF_INET, socket.SOCK_DGRAM)


def count_arrivals(
    network: NamespaceNetwork, source: int, target: int, packets: int = 1, minimum: int = 0
) -> int:
    """Count the packets that get from one host to another, waiting patiently for the first `minimum`."""
    with (
        network.hosts[source].run(create_udp_socket) as sender,
        network.hosts[target].run(create_udp_socket) as listener,
    ):
        listener.bind((network.hosts[target].address, 0))
        for _ in range(packets):
            sender.sendto(b"hello", listener.getsockname())
        for arrived in range(packets):
            listener.settimeout(TIMEOUT_SECONDS if arrived < minimum else 0.1)
            try:
                listener.recv(9)
            except TimeoutError:
                return arrived
        return packets


@contextmanager
def listen(network: FaultyNetwork, number: int) -> Iterator[tuple[socket.socket, int]]:
    """Yield a listening socket on a host, and the port at which others reach it."""
    host = network.hosts[number]
    with host.run(lambda: socket.create_server((host.address, 0))) as listener:
        listener.settimeout(TIMEOUT_SECONDS)
        yield listener, host.reached_at(listener.getsockname()[1])


@contextmanager
def connect_pair(network: FaultyNetwork, source: int, target: int) -> Iterator[Connection]:
    """Yield both ends of a working connection."""
    with listen(network, target) as (listener, port):
        near = network.hosts[source].connect(network.hosts[target].address, port, TIMEOUT_SECONDS)
        with near, listener.accept()[0] as far:
            far.settimeout(TIMEOUT_SECONDS)
            for sender, receiver in ((near, far), (far, near)):
                sender.sendall(b"hello")
                assert receiver.recv(9) == b"hello"
            yield near, far


def receives_data(listener: socket.socket, *, expected: bool = True) -> bool:
    """Return whether data arrives. Unless data is expected, wait only briefly."""
    listener.settimeout(TIMEOUT_SECONDS if expected else 0.15)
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
def test_partition_drops_packets_on_cut_links(
    network: NamespaceNetwork, faults: dict[str, Any], pairs: set[tuple[int, int]]
) -> None:
    network.shape(**faults)
    links = [(source, target) for source in range(3) for target in range(3) if source != target]
    assert {pair for pair in links if count_arrivals(network, *pair, minimum=pair in pairs)} == pairs
    network.shape()
    assert count_arrivals(network, 0, 1, minimum=1), "the partition has healed"


@pytest.mark.server
@NEEDS_NETWORK
def test_packets_are_dropped_and_duplicated(network: NamespaceNetwork) -> None:
    network.shape(loss=0.5)
    assert 0 < count_arrivals(network, 0, 1, packets=50, minimum=1) < 50
    network.shape(duplication=1)
    with (
        network.hosts[0].run(create_udp_socket) as sender,
        network.hosts[1].run(create_udp_socket) as listener,
    ):
        listener.bind((network.hosts[1].address, 0))
        sender.sendto(b"hello", listener.getsockname())
        assert [receives_data(listener, expected=n < 2) for n in range(3)] == [True, True, False]


@pytest.mark.server
@NEEDS_NETWORK
def test_calling_thread_keeps_its_namespace(network: NamespaceNetwork) -> None:
    before = os.readlink(THREAD_NAMESPACE)
    assert network.hosts[0].run(lambda: os.readlink(THREAD_NAMESPACE)) != before
    assert os.readlink(THREAD_NAMESPACE) == before
    assert "host" not in [name for _, name in socket.if_nameindex()]


@pytest.mark.slow
def test_data_arrives_after_a_partition_heals(any_network: FaultyNetwork) -> None:
    with (
        connect_pair(any_network, 0, 1) as (near, far),
        connect_pair(any_network, 2, 1) as (other_near, other_far),
    ):
        any_network.shape(cut=[(0, 1)])
        near.sendall(b"hello")
        other_near.sendall(b"hello")
        assert (receives_data(other_far), receives_data(far, expected=False)) == (True, False)
        any_network.shape()
        far.settimeout(TIMEOUT_SECONDS)
        assert far.recv(9) == b"hello"


@pytest.mark.slow
def test_data_arrives_despite_delay_and_loss(any_network: FaultyNetwork) -> None:
    with connect_pair(any_network, 0, 1) as (near, far):
        any_network.shape(delay=0.1)
        start_time = monotonic()
        near.sendall(b"hello")
        assert far.recv(9) == b"hello"
        assert monotonic() - start_time >= 0.1
        any_network.shape(loss=0.1)  # TCP doubles its wait after each loss, so a high rate could take forever
        far.settimeout(TIMEOUT_SECONDS)
        for _ in range(20):
            near.sendall(b"again")
            assert far.recv(9) == b"again", "TCP retransmits it"


@pytest.mark.slow
def test_connections_are_reset(any_network: FaultyNetwork) -> None:
    with (
        connect_pair(any_network, 0, 1) as (near, far),
        connect_pair(any_network, 0, 0) as (local_near, local_far),
    ):
        any_network.shape(reset=1)
        near.sendall(b"hello")
        for end in (near, far):
            with pytest.raises(ConnectionResetError):
                end.recv(9)
        local_near.sendall(b"hello")
        assert receives_data(local_far), "faults do not apply within a host"
        any_network.shape()
        assert any_network.affected > 0


@pytest.mark.slow
def test_proxy_identifies_the_connecting_node(tmp_path: Path) -> None:
    with closing(ProxyNetwork(3)) as network, listen(network, 0) as (listener, port), ExitStack() as stack:
        program = f"import socket; socket.create_connection(('127.0.0.1', {port})).recv(9)"
        network.shape(cut=[(1, 0)])
        listener.settimeout(0.5)
        for node in (1, 2):
            server = Server([sys.executable, "-c", program], tmp_path / "log", host=network.hosts[node])
            stack.callback(server.kill)
            server.start()
            if node == 1:
                with pytest.raises(TimeoutError):
                    listener.accept()
                listener.settimeout(TIMEOUT_SECONDS)
        listener.accept()[0].close()


def test_a_node_may_die_while_it_connects(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(relay, "find_connection_owner", lambda *_: 2**30)  # no such process exists
    assert relay.Relay()._find_host(1, 2) is None


def test_the_owner_that_lsof_finds_must_be_in_a_session(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(relay, "Path", lambda _: tmp_path)  # an empty /proc
    monkeypatch.setattr(relay, "find_connection_owner_with_lsof", lambda *_: os.getpid())
    assert relay.find_connection_owner(1, 2, {os.getsid(0)}) == os.getpid()
    assert relay.find_connection_owner(1, 2, {os.getsid(0) + 1}) is None


def test_finds_the_process_that_owns_a_connection() -> None:
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname()) as near,
    ):
        ports = near.getsockname()[1], listener.getsockname()[1]
        assert relay.find_connection_owner(*ports, {os.getsid(0)}) == os.getpid()
        assert relay.find_connection_owner(*ports, {os.getsid(0) + 1}) is None
        if which("lsof"):
            assert relay.find_connection_owner_with_lsof(*ports) == os.getpid()
