"""Carries messages between nodes, services and clients.

`Network.send` records a message, and schedules its delivery after the latency of its link. The faults that
are on the link at that moment decide its fate:

    fault               the message
    partition, drop     is lost, whatever other faults there are
    delay               arrives up to 2 s later; at 100%, it is held until the fault ends
    duplicate           arrives, and a copy arrives up to 2 s later

Faults affect only links between two nodes. The messages of clients have almost no latency. Slower calls would
overlap more often, and overlapping calls may be ordered either way, which hides anomalies.

The network also pairs replies with requests. A restarted node numbers its requests from the start again, so
it could take a reply to its earlier process for the answer to a new request. So packets carry the sender's
incarnation, the number of times that it has been killed:

    n0 sends msg_id 1 to n1      the packet has the incarnation 0
    n1 reads it                  its node calls `expect_reply`, which stores that 0
    n0 is killed and restarts    its incarnation is 1
    n1 sends in_reply_to 1       `send` sets `requester_incarnation` to 0, so n0 can discard the reply
"""

from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from math import log
from random import Random
from typing import Final, NamedTuple

from dscheck.harness.environment import Fault
from dscheck.harness.plan import MICROSECOND, MILLISECOND, SECOND
from dscheck.simulation.events import EventQueue, RandomStream
from dscheck.simulation.execution.envelopes import Envelope, build_envelope, is_client
from dscheck.simulation.execution.limits import explain_message_limit
from dscheck.simulation.settings import Settings
from dscheck.simulation.trace import Fate, Message, RunEnded

_MIN_LATENCY: Final = 10 * MICROSECOND
_LATENCIES: Final = (500 * MICROSECOND, 2 * MILLISECOND, 5 * MILLISECOND, 20 * MILLISECOND)
"""Each run draws its mean latency from these, unless the user sets one."""
MAX_DELAY: Final = 2 * SECOND
_RELEASE_TIME: Final = 15 * MILLISECOND
"""Held messages arrive between one and three times this long after the end of their fault."""
_FLAG_TEXTS: Final = ("false", "true")
_KEPT_MESSAGE_BYTES: Final = 1 << 20
"""Of a longer message of a server, the trace has only the start."""
_KEPT_RUN_BYTES: Final = 64 << 20
"""Beyond this total, the oldest messages lose their data."""


class Packet(NamedTuple):
    """A message on its way. The `envelope` is its JSON line, and the `message` is its entry in the run's
    trace."""

    number: int
    """Its index in `Network.messages`."""
    envelope: Envelope
    message: Message
    fate: Fate
    """What the trace says if it is received."""
    incarnation: int
    """How often its sender had been killed when it was sent."""
    requester_incarnation: int | None
    """For a reply, the `incarnation` of the request."""

    def mark_received(self, now: int) -> None:
        self.message.received, self.message.fate = now, self.fate


class _Request(NamedTuple):
    """A node's request that awaits a reply. `time` is when it was read."""

    time: int
    incarnation: int


class LinkFault(NamedTuple):
    """The effect of a fault on one link: it hits each message with this probability."""

    fault: Fault
    probability: float
    random: RandomStream
    max_delay: int = MAX_DELAY
    only: str = ""
    """The one kind of message that it affects (see `classify_message`); empty for all."""
    held: list[tuple[Packet, float]] | None = None
    """The messages that a delay holds until it ends, each with a random number in [0, 1) for its release.

    None for a fault that holds no messages.
    """


class _Hit(NamedTuple):
    link_fault: LinkFault
    fraction: float
    """A random number in [0, 1), which decides how late the message is."""


def classify_message(body: Mapping[str, object]) -> str:
    """Return the kind of a message: its type, its booleans and its empty lists.

    Those fields usually decide what the receiver does, so a fault may aim at one kind.

    >>> classify_message({"type": "append", "term": 3, "entries": [], "first": True})
    'append entries=[] first=true'
    """
    flags = [
        f"{name}={_FLAG_TEXTS[value] if isinstance(value, bool) else '[]'}"
        for name, value in body.items()
        if value is True or value is False or value == []
    ]
    kind = str(body.get("type"))
    return " ".join([kind, *sorted(flags)]) if flags else kind


@dataclass(slots=True)
class Link:
    """One direction between two nodes, or a node and a service."""

    random: RandomStream
    faults: list[LinkFault]
    last_arrival: int = 0
    """When its latest message arrives, unless a fault delays that. The next message arrives no earlier."""


class Network:
    """The network of one run. `deliver` is called with each packet at the time of its arrival."""

    def __init__(
        self, settings: Settings, seed: int, events: EventQueue, deliver: Callable[[Packet], None]
    ) -> None:
        self._settings, self._seed, self._events, self._deliver = settings, seed, events, deliver
        drawn_latency = Random(f"{seed} latency").choice(_LATENCIES)
        self.latency = drawn_latency if settings.latency is None else settings.latency
        self._distribution = settings.latency_distribution or (
            "exponential" if settings.latency is None else "constant"
        )
        self._limit = settings.message_limit
        self._links: dict[tuple[str, str], Link] = {}
        self._requests: dict[tuple[str, str, str], list[_Request]] = {}
        """For each requester, server and `msg_id`, the requests that await a reply, oldest first."""
        self.messages: list[Message] = []
        self._kept_bytes = self._first_with_data = 0
        """The size of the messages' `data`, and the index before which all have lost it."""
        self.on_send: Callable[[Message], None] | None = None
        """Called for each message that is not from or to a client, before a fault can affect it."""
        self.last_late_arrival = 0
        """When the last message that a fault has delayed or duplicated arrives."""

    def get_link(self, sender: str, receiver: str) -> Link:
        link = self._links.get((sender, receiver))
        if link is None:
            link = self._links[sender, receiver] = Link(RandomStream(self._seed, f"{sender} {receiver}"), [])
        return link

    def post(self, sender: str, receiver: str, body: dict[str, object]) -> None:
        """Send the message of a client or a service."""
        self.send(sender, build_envelope(sender, receiver, body))

    def send(self, sender: str, envelope: Envelope, incarnation: int = 0) -> Message:
        """Send a message, and return its entry in the trace. Raises RunEnded at the limit on messages."""
        now, receiver = self._events.now, envelope.dest
        number, message = len(self.messages), self._record(sender, envelope)
        if is_client(sender) or is_client(receiver):
            packet = Packet(number, envelope, message, "delivered", incarnation, None)
            self._events.schedule(now + _MIN_LATENCY, self._deliver, packet)
            return message
        if self.on_send:
            self.on_send(message)
        requests = self._requests and self._requests.get(
            (receiver, sender, str(envelope.body.get("in_reply_to")))
        )
        requester = requests.pop(0).incarnation if requests else None
        packet = Packet(number, envelope, message, "delivered", incarnation, requester)
        link = self.get_link(sender, receiver)
        arrival = now + max(_MIN_LATENCY, self._draw_latency(link))
        if self._settings.latency_distribution is None:  # by default, a link keeps the order of its messages
            arrival = link.last_arrival = max(arrival, link.last_arrival)
        if link.faults:
            self._send_with_faults(packet, link, arrival)
        else:
            self._events.schedule(arrival, self._deliver, packet)
        return message

    def expect_reply(self, packet: Packet) -> None:
        """Note that a node or a service has read a node's request, so that `send` can pair the reply."""
        sender, receiver = packet.message.sender, packet.message.receiver
        key = sender, receiver, str(packet.envelope.body.get("msg_id"))
        now, requests = self._events.now, self._requests.setdefault(key, [])
        # Many messages have an id, but never get a reply. If such an entry stayed, it would be paired with
        # the reply to a later request with the same id. So entries older than a second are dropped here.
        while requests and requests[0].time < now - SECOND:
            del requests[0]
        requests.append(_Request(now, packet.incarnation))

    def find_busiest(self, nodes: Sequence[str]) -> str:
        """Return the node that sent most messages to the others in the last second; the first if they tie.

        That node is taken for the leader. Messages lost to a partition do not count, because a former leader
        that is cut off goes on sending.
        """
        counts = Counter[str]()
        for message in reversed(self.messages):
            if message.sent < self._events.now - SECOND:
                break
            if message.receiver in nodes and message.fate != "partitioned":
                counts[message.sender] += 1
        return max(nodes, key=lambda node: counts[node])

    def _record(self, sender: str, envelope: Envelope) -> Message:
        if len(self.messages) >= self._limit:
            raise RunEnded(explain_message_limit(self.messages, self._settings, self.latency))
        kind = envelope.kind or classify_message(envelope.body)
        message = Message(sender, envelope.dest, envelope.line, self._events.now, kind=kind)
        self.messages.append(message)
        if envelope.data:
            self._keep_data(message, envelope.data)
        return message

    def _keep_data(self, message: Message, data: bytes) -> None:
        message.data = data[:_KEPT_MESSAGE_BYTES]
        self._kept_bytes += len(message.data)
        while self._kept_bytes > _KEPT_RUN_BYTES:
            oldest = self.messages[self._first_with_data]
            self._kept_bytes -= len(oldest.data)
            oldest.data = b""
            self._first_with_data += 1

    def _draw_latency(self, link: Link) -> int:
        if self._distribution == "constant":
            return self.latency
        fraction, _ = link.random.draw(self._events.now)
        factor = 2 * fraction if self._distribution == "uniform" else -log(1 - fraction)  # its mean is 1
        return int(self.latency * factor)

    def _send_with_faults(self, packet: Packet, link: Link, arrival: int) -> None:
        hits: dict[str, _Hit] = {}  # by the kind of the fault
        for link_fault in link.faults:
            if link_fault.only in ("", packet.message.kind):
                chance, fraction = link_fault.random.draw(self._events.now)
                if chance < link_fault.probability:
                    hits[link_fault.fault.kind] = _Hit(link_fault, fraction)
        if loss := hits.get("partition") or hits.get("drop"):
            fault = loss.link_fault.fault
            fault.has_struck = True
            packet.message.fate = "dropped" if fault.kind == "drop" else "partitioned"
            return
        if "delay" in hits:
            self._send_late(packet._replace(fate="delayed"), arrival, *hits["delay"])
        else:
            self._events.schedule(arrival, self._deliver, packet)
        if "duplicate" in hits:
            copy = self._record(packet.message.sender, packet.envelope)
            self._send_late(packet._replace(message=copy, fate="duplicated"), arrival, *hits["duplicate"])

    def _send_late(self, packet: Packet, arrival: int, cause: LinkFault, fraction: float) -> None:
        """Deliver a packet some time after its normal `arrival`, or hold it until the fault `cause` ends."""
        cause.fault.has_struck = True
        if cause.held is None:  # the cube makes most delays short
            self._deliver_late(packet, arrival + MILLISECOND + int(cause.max_delay * fraction**3))
        else:
            cause.held.append((packet, fraction))

    def remove_fault(self, link: Link, fault: LinkFault) -> None:
        """End a fault, and release the messages that it has held, in a random order.

        They arrive 15 to 45 ms later. So if a receiver's restart begins at this moment, it is usually running
        again by then, and the messages are not lost.
        """
        link.faults = [other for other in link.faults if other is not fault]
        for packet, fraction in fault.held or ():
            self._deliver_late(packet, self._events.now + int((1 + 2 * fraction) * _RELEASE_TIME))

    def _deliver_late(self, packet: Packet, arrival: int) -> None:
        self.last_late_arrival = max(self.last_late_arrival, arrival)
        self._events.schedule(arrival, self._deliver, packet)
