"""The TCP of all hosts: the order of segments, their retransmission, and the timers of connections.

The segments of each direction are numbered, so that each is delivered once and in order:

    0 is sent, and dropped
    1 is sent and arrives, but is kept back
    200 ms later, 0 is sent again and arrives; 0 and 1 are delivered, and acknowledged

Acknowledgements and keep-alive probes are no messages. The transport sees both ends of a connection, and
lets them take effect at once unless their link is cut. A RESET is a message, but is sent only once. So is a
datagram, which is delivered as often as it arrives.

The host of an end that is gone answers segments for it with RESET.

The buffers are in each node's supervisor, which exchanges notices with the transport; see `Kind`.

Sending no acknowledgements halves the traffic, and keeps them out of diagrams. A supervisor learns of them
with its next input, and gets a turn for them only if its send buffer is full.
"""

import errno
from collections import Counter, deque
from collections.abc import Callable, Collection, Iterator
from dataclasses import dataclass, field
from struct import Struct
from typing import Final, NamedTuple, Protocol

from dscheck.harness.plan import MILLISECOND, SECOND
from dscheck.simulation.events import EventQueue
from dscheck.simulation.execution.envelopes import Envelope, is_client
from dscheck.simulation.execution.network import Network, Packet
from dscheck.simulation.servers.segments import Address, Kind, Segment, build_envelope, get_segment
from dscheck.simulation.trace import Message

RETRANSMISSION_TIME: Final = 200 * MILLISECOND
"""The least time that Linux waits before it sends a segment again. Here it does not grow."""
_RETRANSMISSION_LIMIT: Final = 925 * SECOND
"""How long Linux retransmits with the default of `tcp_retries2`."""
_ORPHAN_LIMIT: Final = 102 * SECOND
"""The same for a socket that the program has closed."""
_MAX_SYN_INTERVAL_SECONDS: Final = 120
_UNREPORTED_BYTES: Final = 2048
"""A supervisor whose send buffer has space is notified only of more acknowledged bytes than this."""
_TIMERS: Final = Struct(">5I")
_LOSSES: Final = ("partition", "drop")


class _Timers(NamedTuple):
    """A socket's options, with the units and the defaults of Linux."""

    keep_alive_idle: int = 0
    """In seconds; 0 without `SO_KEEPALIVE`."""
    keep_alive_interval: int = 75
    keep_alive_count: int = 9
    user_timeout: int = 0
    """In milliseconds; 0 for none."""
    syn_retries: int = 6


class Route(NamedTuple):
    """What a node's connection has in common with one that replaces it."""

    node: str
    peer: str
    listener: Address


@dataclass(slots=True)
class _Unacknowledged:
    number: int
    size: int
    envelope: Envelope
    first_sent: int
    message: Message
    """The last transmission. Its `fate` is "pending" while it is on its way."""


@dataclass(slots=True, eq=False)
class _End:
    """One host's end of a connection."""

    name: str
    """The node or the client."""
    peer_name: str
    address: Address
    peer_address: Address
    peer: _End | None = None
    """None until the CONNECT has arrived."""
    timers: _Timers = field(default_factory=_Timers)

    is_passive: bool = False
    """Whether the peer has opened the connection."""
    is_connecting: bool = False
    has_sent_close: bool = False
    has_received_close: bool = False
    is_orphan: bool = False
    """Whether the program has closed its socket."""
    is_gone: bool = False
    last_reset: Message | None = None

    sent: int = 0
    """The number of its segments so far, which is also the number of the next."""
    unacknowledged: deque[_Unacknowledged] = field(default_factory=deque)
    acknowledged_bytes: int = 0
    reported_bytes: int = 0
    """The `acknowledged_bytes` in the last ACK to the supervisor."""
    is_full: bool = False
    last_progress: int = 0
    """When the peer last acknowledged a segment, or answered a probe of its zero window."""
    has_timer: bool = False
    """Whether a call of `_retransmit` is scheduled."""

    delivered: int = 0
    """The number of the next segment to deliver."""
    early: dict[int, Packet] = field(default_factory=dict)
    """The segments that wait for an earlier one."""
    has_zero_window: bool = False

    last_heard: int = 0
    unanswered_probes: int = 0
    next_probe: int | None = None
    """The time of its next keep-alive check. One that was scheduled for another time is obsolete."""

    @property
    def live_peer(self) -> _End | None:
        return self.peer if self.peer and not self.peer.is_gone else None

    @property
    def route(self) -> Route:
        return Route(self.name, self.peer_name, self.address if self.is_passive else self.peer_address)

    @property
    def is_half_open(self) -> bool:
        """Whether its program may still wait for a peer that is gone, and no RESET is on its way."""
        if self.peer is None or self.is_connecting or self.is_orphan or self.has_received_close:
            return False
        return self.peer.is_gone and not (self.peer.last_reset and self.peer.last_reset.fate == "pending")

    def has(self, number: int) -> bool:
        return number < self.delivered or number in self.early


class Notify(Protocol):
    def __call__(self, segment: Segment, *, is_urgent: bool) -> None: ...


class Transport:
    """Sits between the sockets and the `network`. `deliver` gets segments, and `notify` gets notices."""

    def __init__(
        self, network: Network, events: EventQueue, deliver: Callable[[Packet], None], notify: Notify
    ) -> None:
        self._network, self._events, self._deliver, self._notify = network, events, deliver, notify
        self._ends: dict[tuple[Address, Address], _End] = {}
        """By the own and the peer's address. An end leaves when it is gone, or both directions are closed."""
        self._without_power: set[str] = set()
        self._most_open = Counter[Route]()
        """The most connections that each route between nodes has had at once."""

    def send(self, sender: str, receiver: str, segment: Segment) -> None:
        """Take a segment or a notice from a node or a client."""
        kind, addresses = segment.kind, (segment.source, segment.destination)
        end = self._ends.get(addresses)
        if end and kind is Kind.DATA:
            self._enqueue(end, segment)
        elif kind is Kind.DATAGRAM:
            self._network.send(sender, build_envelope(sender, receiver, segment, 0, 0))
        elif kind is Kind.CONNECT:
            if end:
                self._remove(end)
            end = self._ends[addresses] = _End(sender, receiver, *addresses, is_connecting=True)
            self._enqueue(end, segment)
        elif end is None:
            pass  # the sender has yet to learn that the connection is over
        elif kind is Kind.OVERFLOW or (end.is_connecting and kind in (Kind.CLOSE, Kind.RESET)):
            self._remove(end)
        elif kind is Kind.RESET:
            self._remove(end)
            self._send_reset(end)
        elif kind in (Kind.ACCEPT, Kind.CLOSE):
            end.has_sent_close |= kind is Kind.CLOSE
            self._enqueue(end, segment)
        else:
            self._handle_notice(end, segment)

    def _handle_notice(self, end: _End, notice: Segment) -> None:
        match notice.kind:
            case Kind.RELEASE:
                end.is_orphan = True
            case Kind.TIMERS:
                end.timers = _Timers(*_TIMERS.unpack(notice.data))
                self._schedule_probe(end, self._events.now)
            case Kind.FULL:
                end.is_full, end.reported_bytes = True, int.from_bytes(notice.data)
                self._report_acknowledged(end)
            case Kind.ZERO_WINDOW | Kind.WINDOW_UPDATE:
                end.has_zero_window = notice.kind is Kind.ZERO_WINDOW
                if peer := end.live_peer:
                    self._acknowledge(peer)

    def _enqueue(self, end: _End, segment: Segment) -> None:
        envelope = build_envelope(end.name, end.peer_name, segment, end.sent, end.delivered, origin=end)
        message = self._network.send(end.name, envelope)
        end.unacknowledged.append(
            _Unacknowledged(end.sent, len(segment.data), envelope, self._events.now, message)
        )
        end.sent += 1
        self._start_timer(end)

    def _send_reset(self, end: _End) -> None:
        segment = Segment(Kind.RESET, end.address, end.peer_address)
        envelope = build_envelope(end.name, end.peer_name, segment, end.sent, end.delivered, origin=end)
        end.last_reset = self._network.send(end.name, envelope)

    def _remove(self, end: _End) -> None:
        end.is_gone = True
        del self._ends[end.address, end.peer_address]
        end.unacknowledged.clear()
        self._discard_early(end)

    def _discard_early(self, end: _End) -> None:
        while end.early:
            end.early.popitem()[1].message.fate = "down"

    def _abort(self, end: _End, error: int) -> None:
        self._remove(end)
        self._notify(Segment(Kind.ABORT, end.peer_address, end.address, bytes([error])), is_urgent=True)

    def _is_listed(self, end: _End) -> bool:
        return self._ends.get((end.address, end.peer_address)) is end

    def receive(self, packet: Packet) -> None:
        """Take a packet from the network."""
        kind = get_segment(packet).kind
        if packet.message.receiver in self._without_power:
            packet.message.fate = "down"
        elif kind is Kind.DATAGRAM:
            self._deliver(packet)
        else:
            receive = self._receive_reset if kind is Kind.RESET else self._receive_numbered
            if not receive(packet, packet.envelope.body["origin"]):
                packet.mark_received(self._events.now)  # only the trace shows it

    def _receive_reset(self, packet: Packet, origin: _End) -> bool:
        """Return whether the packet is passed on."""
        end = origin.peer
        if end is None or not self._is_listed(end):
            return False
        # A RESET that overtakes the ACCEPT is no refusal. The CONNECT is then sent again.
        is_valid = origin.sent == 0 if end.is_connecting else end.peer is origin
        if is_valid:
            self._remove(end)
            self._deliver(packet)
        return is_valid

    def _receive_numbered(self, packet: Packet, origin: _End) -> bool:
        """Return whether the packet is passed on, now or when those before it have arrived."""
        if origin.is_connecting and not origin.live_peer and not self._open_peer(origin):
            return False
        end, number = origin.peer, packet.envelope.body["number"]
        assert end is not None
        if end.is_gone and not origin.is_gone:
            self._send_reset(end)
        if end.is_gone or end.peer is not origin or end.has(number):
            return False
        end.last_heard, end.unanswered_probes = self._events.now, 0
        end.early[number] = packet
        while end.delivered in end.early:
            packet = end.early.pop(end.delivered)
            end.delivered += 1
            end.is_connecting = False
            end.has_received_close |= get_segment(packet).kind is Kind.CLOSE
            self._deliver(packet)
        self._acknowledge(origin)
        if end.unacknowledged or end.has_sent_close:
            self._acknowledge(end)
        return True

    def _open_peer(self, origin: _End) -> bool:
        """Create the end that gets a CONNECT. Return False if the CONNECT is dropped."""
        addresses = origin.peer_address, origin.address
        if origin.is_gone or self._is_cut(origin.peer_name, origin.name):
            return False  # the handshake would fail before the listener sees it
        if stale := self._ends.get(addresses):  # the sender has lost an earlier connection from this port
            self._abort(stale, errno.ECONNRESET)
            return False
        self._discard_early(origin)
        end = _End(origin.peer_name, origin.name, *addresses, origin, is_passive=True)
        origin.peer = self._ends[addresses] = end
        if not (is_client(origin.name) or is_client(end.name)):
            count = len(self._list_open_ends(end.route))
            for route in (origin.route, end.route):
                self._most_open[route] = max(self._most_open[route], count)
        return True

    def _is_cut(self, sender: str, receiver: str) -> bool:
        """Whether no acknowledgement or probe gets through."""
        if is_client(sender) or is_client(receiver):
            return False
        faults = self._network.get_link(sender, receiver).faults
        return bool(faults) and any(
            fault.probability == 1
            and not fault.only
            and (fault.held is not None or fault.fault.kind in _LOSSES)
            for fault in faults
        )

    def _acknowledge(self, end: _End) -> None:
        """Release the segments of `end` that its peer has delivered, if the peer can report that."""
        peer, queue = end.peer, end.unacknowledged
        delivered = (
            peer.delivered if peer and not (peer.is_gone or peer.has_zero_window or end.is_connecting) else 0
        )
        if queue and queue[0].number < delivered and not self._is_cut(end.peer_name, end.name):
            while queue and queue[0].number < delivered:
                end.acknowledged_bytes += queue.popleft().size
            end.last_progress = end.last_heard = self._events.now
            end.unanswered_probes = 0
            self._report_acknowledged(end)
        if end.has_sent_close and end.has_received_close and not queue and self._is_listed(end):
            # The end is not gone: like a socket in TIME_WAIT, it still acknowledges.
            del self._ends[end.address, end.peer_address]
            end.has_zero_window = False

    def _report_acknowledged(self, end: _End) -> None:
        if end.acknowledged_bytes - end.reported_bytes > (0 if end.is_full else _UNREPORTED_BYTES):
            notice = Segment(Kind.ACK, end.peer_address, end.address, end.acknowledged_bytes.to_bytes(8))
            self._notify(notice, is_urgent=end.is_full)
            end.reported_bytes, end.is_full = end.acknowledged_bytes, False

    def _start_timer(self, end: _End) -> None:
        if not end.has_timer:
            end.has_timer = True
            self._events.schedule(self._events.now + RETRANSMISSION_TIME, self._retransmit, end)

    def _retransmit(self, end: _End) -> None:
        """Send the lost segments again, but only the first of them while the peer cannot be reached."""
        end.has_timer = False
        self._acknowledge(end)
        if not end.unacknowledged:
            return
        now, peer = self._events.now, end.live_peer
        if peer and peer.has_zero_window and not end.timers.user_timeout and self._can_answer(end):
            end.last_progress = now
        if now - max(end.last_progress, end.unacknowledged[0].first_sent) > self._compute_limit(end):
            self._abort(end, errno.ETIMEDOUT)
            return
        for segment in end.unacknowledged:
            if segment.message.fate != "pending" and not (peer and peer.has(segment.number)):
                segment.message = self._network.send(end.name, segment.envelope)
                if segment.message.fate == "partitioned" or not peer:
                    break
        self._start_timer(end)

    def _compute_limit(self, end: _End) -> int:
        """Return how long a segment may stay unacknowledged."""
        timers = end.timers
        user_limit = RETRANSMISSION_TIME + timers.user_timeout * MILLISECOND
        if end.is_connecting:
            intervals = (
                min(1 << retry, _MAX_SYN_INTERVAL_SECONDS) for retry in range(timers.syn_retries + 1)
            )
            limit = sum(intervals) * SECOND
            return min(limit, user_limit) if timers.user_timeout else limit
        if timers.user_timeout:
            return user_limit
        return _ORPHAN_LIMIT if end.is_orphan else _RETRANSMISSION_LIMIT

    def _can_answer(self, end: _End) -> bool:
        """Whether a probe reaches the peer's host, and the answer comes back."""
        is_cut = self._is_cut(end.name, end.peer_name) or self._is_cut(end.peer_name, end.name)
        return not is_cut and end.peer_name not in self._without_power

    def _schedule_probe(self, end: _End, time: int) -> None:
        if end.next_probe != time:
            end.next_probe = time
            self._events.schedule(time, self._keep_alive, end, time)

    def _keep_alive(self, end: _End, time: int) -> None:
        """Probe a connection that has been idle for long enough, or give it up."""
        timers, idle = end.timers, end.timers.keep_alive_idle * SECOND
        if end.next_probe != time:
            return
        end.next_probe = None
        if not idle or end.is_orphan or not self._is_listed(end):
            return
        if end.unacknowledged or time < end.last_heard + idle:
            self._schedule_probe(end, (time if end.unacknowledged else end.last_heard) + idle)
            return
        if timers.user_timeout:
            is_over = end.unanswered_probes > 0 and time - end.last_heard >= timers.user_timeout * MILLISECOND
        else:
            is_over = end.unanswered_probes >= timers.keep_alive_count
        if is_over:
            self._abort(end, errno.ETIMEDOUT)
            self._send_reset(end)
        elif end.live_peer and self._can_answer(end):
            end.last_heard, end.unanswered_probes = time, 0
            self._schedule_probe(end, time + idle)
        else:
            if end.peer and self._can_answer(end):
                self._send_reset(end.peer)
            end.unanswered_probes += 1
            self._schedule_probe(end, time + timers.keep_alive_interval * SECOND)

    def lose_power(self, node: str) -> None:
        self._without_power.add(node)
        for end in [end for end in self._ends.values() if end.name == node]:
            self._remove(end)

    def restore_power(self, node: str) -> None:
        """The clients probe their connections all the time, so the node resets them at once."""
        self._without_power.discard(node)
        for end in self._ends.values():
            if end.is_half_open and end.peer and end.peer_name == node and is_client(end.name):
                self._send_reset(end.peer)

    def hasten_keep_alive(self) -> bool:
        """Send now the probes that would find half-open connections later. Return whether there are any."""
        ends = [end for end in self._ends.values() if end.is_half_open and end.timers.keep_alive_idle]
        for end in ends:
            assert end.peer is not None
            self._send_reset(end.peer)
        return bool(ends)

    def find_half_open(self, nodes: Collection[str]) -> Iterator[Route]:
        """Yield the half-open connections among these nodes that no timer of TCP will end."""
        for end in self._ends.values():
            has_timer = end.unacknowledged or end.timers.keep_alive_idle
            if end.is_half_open and not has_timer and end.name in nodes and end.peer_name in nodes:
                yield end.route

    def is_replaced(self, route: Route) -> bool:
        """Whether a node has only leaked a connection, since it uses as many others to that port as ever.

        One other is not enough, as it may be for heartbeats. Nor does one count on which the listener has
        sent nothing: it may be in the accept queue, while the program waits for the old one.
        """
        ends = self._list_open_ends(route)
        return sum(not end.is_passive or end.sent > 1 for end in ends) >= self._most_open[route]

    def _list_open_ends(self, route: Route) -> list[_End]:
        between = [
            end for end in self._ends.values() if end.name == route.node and end.peer_name == route.peer
        ]
        ends = (end for end in between if end.route == route and end.live_peer)
        return [end for end in ends if not (end.is_connecting or end.is_orphan or end.has_received_close)]
