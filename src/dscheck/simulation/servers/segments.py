"""The segments in which simulated servers and their clients exchange TCP and UDP traffic.

A supervisor takes and returns them, and notices too, in the format of `Segment.encode`.

>>> write = Segment(Kind.DATA, Address(host=254, port=32768), Address(host=1, port=6379), b"GET x")
>>> decode_segments(write.encode()) == [write]
True
>>> build_envelope("c1", "n0", write, number=1, received=1).line
b'{"src":"c1","dest":"n0","body":{"type":"send <8","port":6379,"bytes":5,"text":"GET x","msg_id":1}}'
"""

from enum import IntEnum
from functools import lru_cache
from json.encoder import encode_basestring_ascii
from struct import Struct
from typing import Final, NamedTuple

from dscheck.simulation.execution.envelopes import Envelope, is_client
from dscheck.simulation.execution.network import Packet

EPHEMERAL_PORTS: Final = range(32768, 61000)
"""The ports of the side that connects."""
CLIENT_HOST: Final = 254
"""The last byte of the clients' address."""
_SUBNET: Final = bytes([127, 77, 0])
"""The first bytes of all addresses. It is loopback, so a client that bypasses the simulation stays local."""
_HEADER: Final = Struct(">BH3sBH3sBI")
"""The kind; the port, subnet and host of the source, and of the destination; the size of the data."""
_SHOWN_BYTES: Final = 64
_UNPRINTABLE: Final = bytes(
    byte if byte in range(ord("!"), ord("~") + 1) else ord(" ") for byte in range(256)
)
"""A table that translates such bytes to spaces."""


class Kind(IntEnum):
    """As in the engine's `network::kind`."""

    CONNECT = 0
    ACCEPT = 1
    DATA = 2
    CLOSE = 3
    RESET = 4
    DATAGRAM = 5

    # The notices of a supervisor.
    OVERFLOW = 6
    """The accept queue is full, so the CONNECT was dropped."""
    RELEASE = 7
    """The program has closed its socket, and not just shut down writing."""
    TIMERS = 8
    """The program has set options of the connection's timers, which are the data."""
    FULL = 9
    """The send buffer is full, so the next ACK is urgent. The data is that of the last ACK."""
    ZERO_WINDOW = 10
    """The receive buffer is full."""
    WINDOW_UPDATE = 11
    """The receive buffer has space again."""
    SYNC = 14
    """A sync has begun. The data is the name of the file."""
    SYNCED = 15
    CHANGE = 16
    """A call has changed the disk. The data is its name and one or two paths, separated by zero bytes."""

    # The notices to a supervisor.
    ACK = 12
    """The data is the number of bytes that the peer has acknowledged so far."""
    ABORT = 13
    """The connection is over. The data is the `errno` for the program."""


class Address(NamedTuple):
    host: int
    """The last byte of the IP address."""
    port: int


def pack_host(host: int) -> bytes:
    return _SUBNET + bytes([host])


def format_host(host: int) -> str:
    return ".".join(map(str, pack_host(host)))


class Segment(NamedTuple):
    kind: Kind
    source: Address
    destination: Address
    data: bytes = b""

    def encode(self) -> bytes:
        kind, (source, source_port), (destination, port), data = self
        return _HEADER.pack(kind, source_port, _SUBNET, source, port, _SUBNET, destination, len(data)) + data

    def refuse(self) -> Segment | None:
        """Return the reply of a host that has no socket for this segment; None if the host just drops it."""
        needs_reply = self.kind in (Kind.CONNECT, Kind.DATA)
        return Segment(Kind.RESET, self.destination, self.source) if needs_reply else None


@lru_cache(maxsize=1024)
def _describe(
    sender: str, receiver: str, kind: Kind, is_reply: bool, port: int, size: int, start: bytes
) -> tuple[str, bytes]:
    """Return a segment's label, and its JSON line without the closing braces. `port` is the listener's.

    The label has the least power of two above the size, such as `send <64`. An injected fault may apply only
    to the segments with one label. In most protocols, the size distinguishes a write from a heartbeat.
    """
    label, fields = ("reply" if is_reply else "send") if kind is Kind.DATA else kind.name.lower(), ""
    if size:
        label += f" <{1 << size.bit_length()}"
        text = b" ".join(start.translate(_UNPRINTABLE).split()).decode()
        fields = f',"bytes":{size},"text":{encode_basestring_ascii(text)}'
    line = f'{{"src":"{sender}","dest":"{receiver}","body":{{"type":"{label}","port":{port}{fields}'
    return label, line.encode()


def build_envelope(
    sender: str, receiver: str, segment: Segment, number: int, received: int, origin: object = None
) -> Envelope:
    """Wrap a segment as a message of the network. The JSON line only describes it, for the run's trace.

    That line is part of a run's digest, so its format cannot change.

    `number` counts the sender's segments in this connection, and `received` those that it has got. `origin`
    is the transport's record of the sender.
    """
    kind, source, destination, data = segment
    is_reply = destination.port in EPHEMERAL_PORTS
    port = source.port if is_reply else destination.port
    label, line = _describe(sender, receiver, kind, is_reply, port, len(data), data[:_SHOWN_BYTES])
    # A diagram pairs a client's request with its reply by `msg_id` and `in_reply_to`, as in Maelstrom's
    # protocol. A segment to a client counts as the reply to the last one that was delivered from it.
    if is_client(sender):
        line += b',"msg_id":%d' % number
    elif is_client(receiver):
        line += b',"in_reply_to":%d' % (received - 1)
    body = {"type": label, "segment": segment, "number": number, "origin": origin}
    return Envelope(sender, receiver, body, line + b"}}", data, label)


def get_segment(packet: Packet) -> Segment:
    segment: Segment = packet.envelope.body["segment"]
    return segment


def decode_segments(data: bytes) -> list[Segment]:
    segments, end = [], 0
    while end < len(data):
        start = end + _HEADER.size
        kind, source, destination, size = _decode_header(data[end:start])
        end = start + size
        segments.append(Segment(kind, source, destination, data[start:end]))
    return segments


@lru_cache(maxsize=1024)
def _decode_header(header: bytes) -> tuple[Kind, Address, Address, int]:
    kind, source_port, _, source, port, _, destination, size = _HEADER.unpack(header)
    return Kind(kind), Address(source, source_port), Address(destination, port), size
