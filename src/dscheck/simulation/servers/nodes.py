"""A node whose programs are real servers.

Its input and output are not JSON lines, but *segments*: the opening of a connection, one write to it, or its
end. It gets no setup requests, such as Maelstrom's `init`. It also does what the kernel would do for a dead
server: a kill resets its open connections, and while it is down, new ones are refused.

Like any `Node`, it runs in *turns*. `receive` puts a packet into the inbox of `_process`, which is None while
the node is down, and requests a turn. In the turn, the base class passes the bytes from `_drain_inbox` to the
programs, runs them, and calls `_handle_output` with what they send.

A turn may run ahead of the run's clock, `_events.now`. So output is scheduled for the time at which it was
written, and `last_output` keeps the latest such time. A reset waits for that time, so that it does not
overtake the data.
"""

from __future__ import annotations

from collections.abc import Callable

from dscheck.simulation.envelopes import is_client
from dscheck.simulation.machines.server import ServerMachine
from dscheck.simulation.network import Packet
from dscheck.simulation.nodes import Node, Process, Surroundings
from dscheck.simulation.servers.segments import Address, Kind, Segment, decode_segments
from dscheck.simulation.servers.transport import get_segment


class ServerNode(Node):
    """`send` puts a segment on the network. `find_name` returns the node or client that has an address."""

    machine: ServerMachine
    _can_report_risk = False  # a server nearly always has unsynced files, such as its log

    def __init__(
        self,
        name: str,
        machine: ServerMachine,
        surroundings: Surroundings,
        send: Callable[[Segment], None],
        find_name: Callable[[Address], str],
    ) -> None:
        super().__init__(name, machine, (), surroundings)
        self._send_segment, self._find_name = send, find_name
        self._connections: dict[tuple[Address, Address], None] = {}
        """The own and the other address of each connection that it has not closed."""

    def request_turn(self) -> None:
        if self._process:
            self._request_turn(self._process, self._events.now)

    def _boot(self) -> None:
        super()._boot()
        self.request_turn()

    def kill(self, *, loses_power: bool) -> bool:
        """End its programs. Its peers get what it has sent, and then a reset of each connection."""
        time = max(self._events.now, self.last_output)  # it may have run ahead of the run's clock
        for own, other in self._connections:
            self._events.schedule(time, self._send_segment, Segment(Kind.RESET, own, other))
        self._connections.clear()
        return super().kill(loses_power=loses_power)

    def receive(self, packet: Packet) -> None:
        segment = get_segment(packet)
        if self._process is None:
            packet.message.fate = "down"
            if reply := segment.refuse():
                self._events.schedule(max(self._events.now, self.last_output), self._send_segment, reply)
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

    def _handle_output(self, process: Process, time: int, data: bytes) -> None:
        self.last_output = time
        for segment in decode_segments(data):
            # Once it has closed a connection, a kill need not reset that.
            kind = Kind.RESET if segment.kind is Kind.CLOSE else segment.kind
            self._track(kind, segment.source, segment.destination)
            self._events.schedule(time, self._send_segment, segment)
            if segment.data:
                # A fault of the plan may be waiting for this node's next reply to a client, or other message.
                is_reply = is_client(self._find_name(segment.destination))
                self._fire_watches(time, "reply" if is_reply else "message")
