"""Connections as in the plans before the rule `has_tcp_states`, which must still replay.

Each segment arrives once and in order, since a lost one is retransmitted without limit. There are no
buffers or timeouts. A kill or a power loss resets all of a node's connections, and a paused node answers
nothing.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property

from dscheck.simulation.envelopes import Envelope
from dscheck.simulation.events import EventQueue
from dscheck.simulation.network import Network, Packet
from dscheck.simulation.nodes import Process
from dscheck.simulation.servers.nodes import ServerNode
from dscheck.simulation.servers.segments import Address, Kind, Segment, build_envelope, get_segment
from dscheck.simulation.servers.transport import RETRANSMISSION_TIME
from dscheck.simulation.trace import Message


@dataclass(slots=True)
class _Flow:
    """One direction of a connection."""

    sent: int = 0
    """The number of segments so far, which is also the number of the next."""
    delivered: int = 0
    """The number of segments that were passed to `deliver`, which is also the number of the next."""
    missing: dict[int, tuple[Envelope, Message]] = field(default_factory=dict)
    """The segments that have not arrived, by their numbers, each with its last transmission."""
    early: dict[int, Packet] = field(default_factory=dict)
    """The segments that wait for an earlier one."""
    has_timer: bool = False
    """Whether a call of `_retransmit` is scheduled."""


class EarlyTransport:
    """Sits between the sockets and the `network`. `deliver` gets the segments of each flow in order."""

    def __init__(self, network: Network, events: EventQueue, deliver: Callable[[Packet], None]) -> None:
        self._network, self._events, self._deliver = network, events, deliver
        self._flows = defaultdict[tuple[Address, Address], _Flow](_Flow)

    def send(self, sender: str, receiver: str, segment: Segment) -> None:
        flow = self._flows[segment.source, segment.destination]
        received = self._flows[segment.destination, segment.source].delivered
        envelope = build_envelope(sender, receiver, segment, flow.sent, received)
        if segment.kind is Kind.DATAGRAM:
            self._network.send(sender, envelope)
            return
        flow.sent += 1
        self._transmit(flow, envelope)
        if not flow.has_timer:
            self._start_timer(flow)

    def receive(self, packet: Packet) -> None:
        segment, number = get_segment(packet), packet.envelope.body["number"]
        if segment.kind is Kind.DATAGRAM:
            self._deliver(packet)
            return
        flow = self._flows[segment.source, segment.destination]
        if flow.missing.pop(number, None) is None:  # a duplicate, which only the trace shows
            packet.mark_received(self._events.now)
            return
        flow.early[number] = packet
        while flow.delivered in flow.early:
            flow.delivered += 1
            self._deliver(flow.early.pop(flow.delivered - 1))

    def _transmit(self, flow: _Flow, envelope: Envelope) -> Message:
        """Send a segment once, and return its entry in the trace, whose `fate` shows whether it was lost."""
        message = self._network.send(envelope.src, envelope)
        flow.missing[envelope.body["number"]] = envelope, message
        return message

    def _start_timer(self, flow: _Flow) -> None:
        flow.has_timer = True
        self._events.schedule(self._events.now + RETRANSMISSION_TIME, self._retransmit, flow)

    def _retransmit(self, flow: _Flow) -> None:
        """Send the lost segments again, but only the first of them while a partition lasts."""
        flow.has_timer = False
        for envelope, message in list(flow.missing.values()):
            # A segment that has not arrived, and is no longer on its way, was lost.
            if message.fate != "pending" and self._transmit(flow, envelope).fate == "partitioned":
                break
        if flow.missing:
            self._start_timer(flow)


class EarlyNode(ServerNode):
    @cached_property
    def _connections(self) -> dict[tuple[Address, Address], None]:
        """The own and the other address of each connection that it has not closed."""
        return {}

    def kill(self, *, loses_power: bool) -> bool:
        for own, other in self._connections:
            self._after_output(self._send_segment, Segment(Kind.RESET, own, other))
        self._connections.clear()
        return super().kill(loses_power=loses_power)

    def receive(self, packet: Packet) -> None:
        segment = get_segment(packet)
        if self._process is None:
            self._refuse(packet)
            return
        self._track(segment.kind, segment.destination, segment.source)
        self._process.inbox.append(packet)
        self.request_turn()

    def _track(self, kind: Kind, own: Address, other: Address) -> None:
        """Note that a connection has begun, or needs no reset any more."""
        if kind is Kind.CONNECT:
            self._connections[own, other] = None
        elif kind is Kind.RESET:
            self._connections.pop((own, other), None)

    def _drain_inbox(self, process: Process) -> bytes:
        packets, process.inbox = process.inbox, []
        for packet in packets:
            packet.mark_received(self._events.now)
        return b"".join(get_segment(packet).encode() for packet in packets)

    def _emit(self, time: int, segment: Segment) -> None:
        kind = Kind.RESET if segment.kind is Kind.CLOSE else segment.kind
        self._track(kind, segment.source, segment.destination)
        super()._emit(time, segment)
