"""The segments in which simulated servers and their clients exchange TCP and UDP traffic.

A supervisor takes and returns them, and notices too, in the format of `Segment.encode`.

>>> write = Segment(Kind.DATA, Address(host=254, port=32768), Address(host=1, port=6379), b"GET x")
>>> list(decode_segments(write.encode())) == [write]
True
>>> write.classify(), write.format_fields()
('send <8', '"port":6379,"bytes":5,"text":"GET x"')
"""

from __future__ import annotations

from collections.abc import Iterator
from enum import IntEnum
from functools import cache, lru_cache
from json.encoder import encode_basestring_ascii
from struct import Struct
from typing import Any, Final, NamedTuple

from dscheck.simulation.envelopes import Envelope, is_client
from dscheck.simulation.network import Packet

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
    """It has space again."""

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

    @property
    def is_reply(self) -> bool:
        """Whether it comes from the side that listens."""
        return self.destination.port in EPHEMERAL_PORTS

    def classify(self) -> str:
        """Return a label with the least power of two above the size of the data, such as `send <64`.

        An injected fault may apply only to the segments with one label. In most protocols, the size
        distinguishes a write from a heartbeat.
        """
        return _format_label(self.kind, self.is_reply, len(self.data).bit_length())

    def format_fields(self) -> str:
        """Return members of a JSON object: the listening port, and the size and the start of the data."""
        port = f'"port":{(self.source if self.is_reply else self.destination).port}'
        if not self.data:
            return port
        text = b" ".join(self.data[:_SHOWN_BYTES].translate(_UNPRINTABLE).split()).decode()
        return f'{port},"bytes":{len(self.data)},"text":{encode_basestring_ascii(text)}'


@cache
def _format_label(kind: Kind, is_reply: bool, size_bits: int) -> str:
    name = kind.name.lower()
    if kind is Kind.DATA:
        name = "reply" if is_reply else "send"
    return f"{name} <{1 << size_bits}" if size_bits else name


def build_envelope(
    sender: str, receiver: str, segment: Segment, number: int, received: int, **further: Any
) -> Envelope:
    """Wrap a segment as a message of the network. The JSON line only describes it, for the run's trace.

    That line is part of a run's digest, so its format cannot change.

    `number` counts the sender's segments in this connection, and `received` those that it has got.
    """
    label = segment.classify()
    fields = f'"type":"{label}",{segment.format_fields()}'
    # A diagram pairs a client's request with its reply by `msg_id` and `in_reply_to`, as in Maelstrom's
    # protocol. A segment to a client counts as the reply to the last one that was delivered from it.
    if is_client(sender):
        fields += f',"msg_id":{number}'
    elif is_client(receiver):
        fields += f',"in_reply_to":{received - 1}'
    line = f'{{"src":"{sender}","dest":"{receiver}","body":{{{fields}}}}}'.encode()
    body = {"type": label, "segment": segment, "number": number, **further}
    return Envelope(sender, receiver, body, line, segment.data, label)


def get_segment(packet: Packet) -> Segment:
    segment: Segment = packet.envelope.body["segment"]
    return segment


def decode_segments(data: bytes) -> Iterator[Segment]:
    end = 0
    while end < len(data):
        start = end + _HEADER.size
        kind, source, destination, size = _decode_header(data[end:start])
        end = start + size
        yield Segment(kind, source, destination, data[start:end])


@lru_cache(maxsize=1024)
def _decode_header(header: bytes) -> tuple[Kind, Address, Address, int]:
    kind, source_port, _, source, port, _, destination, size = _HEADER.unpack(header)
    return Kind(kind), Address(source, source_port), Address(destination, port), size
