"""The segments of a connection arrive once and in order, whatever the network does."""

from __future__ import annotations

import json
from collections.abc import Iterable

import pytest

from dscheck.harness.environment import Fault
from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.events import EventQueue, RandomStream
from dscheck.simulation.execution.network import LinkFault, Network, Packet
from dscheck.simulation.servers.segments import Address, Kind, Segment, decode_segments, get_segment
from dscheck.simulation.servers.transport import Transport
from dscheck.simulation.settings import Settings

SOURCE, DESTINATION = Address(1, 40_000), Address(2, 80)


class Link:
    """It carries segments from n0 to n1, under one fault."""

    def __init__(self, fault: str, probability: float) -> None:
        self.events, self.arrived = EventQueue(is_virtual=True, deadline=None), list[int]()
        self.urgent: list[Segment] = []
        self.network = Network(Settings(), 0, self.events, lambda packet: self.transport.receive(packet))
        self.transport = Transport(self.network, self.events, self.deliver, self.notify)
        self.connect([SOURCE.port])
        self.faults = self.network.get_link("n0", "n1").faults
        self.faults.append(LinkFault(Fault(fault, 0, 0, ()), probability, RandomStream(0, fault)))

    def connect(self, ports: Iterable[int]) -> None:
        for port in ports:
            self.transport.send("n0", "n1", Segment(Kind.CONNECT, Address(1, port), DESTINATION))
        self.events.advance(SECOND)

    def deliver(self, packet: Packet) -> None:
        segment = get_segment(packet)
        self.arrived += segment.data[:1]
        if segment.kind is Kind.CONNECT:
            self.transport.send("n1", "n0", Segment(Kind.ACCEPT, DESTINATION, segment.source))

    def notify(self, segment: Segment, *, is_urgent: bool) -> None:
        if is_urgent:
            self.urgent.append(segment)

    def send(self, kind: Kind, count: int) -> None:
        for number in range(count):
            self.transport.send("n0", "n1", Segment(kind, SOURCE, DESTINATION, bytes([number])))
            self.events.advance(MILLISECOND)
        self.events.advance(10 * SECOND)


@pytest.mark.parametrize("fault", ["drop", "delay", "duplicate"])
def test_connection_hides_a_fault_that_datagrams_show(fault: str) -> None:
    connection, datagrams = Link(fault, 0.5), Link(fault, 0.5)
    connection.send(Kind.DATA, 30)
    datagrams.send(Kind.DATAGRAM, 30)
    assert connection.arrived == list(range(30)) != datagrams.arrived


def test_partition_stalls_a_connection_and_costs_few_messages() -> None:
    link = Link("partition", 1.0)
    link.send(Kind.DATA, 30)
    assert (link.arrived, len(link.network.messages) < 100) == ([], True)
    link.faults.clear()
    link.events.advance(SECOND)
    assert link.arrived == list(range(30))


def test_full_sender_is_woken_although_its_acknowledgement_was_queued_before() -> None:
    link = Link("drop", 0.0)
    link.transport.send("n0", "n1", Segment(Kind.DATA, SOURCE, DESTINATION, bytes(5000)))
    link.events.advance(SECOND)
    assert link.urgent == []
    link.transport.send("n0", "n1", Segment(Kind.FULL, SOURCE, DESTINATION, bytes(8)))
    assert link.urgent == [Segment(Kind.ACK, DESTINATION, SOURCE, (5000).to_bytes(8))]


def test_segments_survive_encoding_and_any_bytes_make_a_json_line() -> None:
    segments = [
        Segment(Kind.CONNECT, SOURCE, DESTINATION),
        Segment(Kind.DATA, SOURCE, DESTINATION, b'\xff"a\\\0b'),
    ]
    assert list(decode_segments(b"".join(one.encode() for one in segments))) == segments
    link = Link("drop", 0.0)
    link.transport.send("n0", "n1", segments[1])
    body = json.loads(link.network.messages[-1].line)["body"]
    assert body == {"type": "send <8", "port": 80, "bytes": 6, "text": '"a\\ b'}


@pytest.mark.parametrize(
    ("lost", "opened", "has_replied", "is_replaced"),
    [(1, 0, True, False), (1, 1, True, True), (1, 1, False, False), (2, 1, True, False), (2, 2, True, True)],
)
def test_half_open_connection_is_replaced_once_as_many_others_are_in_use(
    lost: int, opened: int, has_replied: bool, is_replaced: bool
) -> None:
    link = Link("drop", 0.0)
    link.connect(range(41_001, 41_000 + lost))
    link.transport.lose_power("n0")
    link.transport.restore_power("n0")
    ports = range(42_000, 42_000 + opened)
    link.connect(ports)
    for port in ports if has_replied else ():
        link.transport.send("n1", "n0", Segment(Kind.DATA, DESTINATION, Address(1, port), b"a"))
    routes = list(link.transport.find_half_open(["n0", "n1"]))
    assert routes == [("n1", "n0", DESTINATION)] * lost
    assert link.transport.is_replaced(routes[0]) == is_replaced
    assert not any(link.transport.find_half_open(["n1"]))
