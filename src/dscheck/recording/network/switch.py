"""A packet switch between hosts that drops, delays or duplicates packets and resets connections on request.

This script runs as a separate process, so that busy clients cannot delay packets. Its arguments are the file
descriptors of the TUN devices of hosts 0, 1 and so on. The last host is that of the clients, which faults
spare. Each line of input is a JSON object that replaces the active faults:

    cut          pairs of source and target hosts whose packets are all dropped
    loss         the probability that a packet is dropped
    duplication  the probability that a packet is delivered twice
    reset        the probability that a packet resets its TCP connection
    delay        the seconds by which the remaining packets are delayed

The reply is the number of packets that faults have affected so far. The switch exits when its standard input
is closed, which also removes the devices.

To reset a connection, it drops a packet and forges a TCP reset to each side.
"""

import json
import os
import select
import struct
import sys
from contextlib import suppress
from heapq import heappop, heappush
from random import random
from time import monotonic
from typing import Any, Final

_MAX_PACKET_BYTES: Final = 65_536
_TARGET_HOST_OFFSET: Final = 19
"""The offset of the last byte of the destination address in an IPv4 header. That byte is 1 for host 0."""
_TCP: Final = 6
"""TCP's protocol number in an IP header."""
_SYN: Final = 0x02
_RST_ACK: Final = 0x14
"""Like `_SYN`, bits in the flags of a TCP header."""


class Switch:
    def __init__(self, devices: list[int]) -> None:
        self._devices = dict(enumerate(devices))
        self._hosts = {device: host for host, device in self._devices.items()}
        self._delayed: list[tuple[float, int, bytes]] = []
        """A heap of (due time, target host, packet)."""
        self._affected = 0
        self.shape({})

    def shape(self, faults: dict[str, Any]) -> None:
        self._cut = {tuple(pair) for pair in faults.get("cut", ())}
        self._loss_rate, self._delay = faults.get("loss", 0.0), faults.get("delay", 0.0)
        self._duplication_rate, self._reset_rate = faults.get("duplication", 0.0), faults.get("reset", 0.0)

    def run(self) -> None:
        events = select.epoll()
        for source in (sys.stdin.fileno(), *self._hosts):
            os.set_blocking(source, False)
            events.register(source, select.EPOLLIN)
        while True:
            timeout = max(self._next_due() - monotonic(), 0.0) if self._delayed else None
            for ready, _ in events.poll(timeout):
                if ready in self._hosts:
                    self._forward(ready)
                elif requests := os.read(ready, _MAX_PACKET_BYTES):
                    self.shape(json.loads(requests.splitlines()[-1]))
                    print(self._affected, flush=True)
                else:
                    return
            while self._delayed and self._next_due() <= monotonic():
                _, target, packet = heappop(self._delayed)
                self._deliver(target, packet)

    def _next_due(self) -> float:
        due, _, _ = self._delayed[0]
        return due

    def _forward(self, device: int) -> None:
        source = self._hosts[device]
        while True:
            try:
                packet = os.read(device, _MAX_PACKET_BYTES)
            except BlockingIOError:
                return
            is_ipv4 = packet[0] >> 4 == 4
            target = packet[_TARGET_HOST_OFFSET] - 1 if is_ipv4 else -1
            if target not in self._devices:
                continue
            if len(self._devices) - 1 in (source, target):
                self._deliver(target, packet)
                continue
            if (source, target) in self._cut or (self._loss_rate and random() < self._loss_rate):
                self._affected += 1
                continue
            if self._reset_rate and random() < self._reset_rate and (resets := build_resets(packet)):
                self._affected += 1
                for host, reset in zip((target, source), resets, strict=True):
                    self._deliver(host, reset)
                continue
            if self._duplication_rate and random() < self._duplication_rate:
                self._affected += 1
                self._deliver(target, packet)
            if self._delay:
                self._affected += 1
                heappush(self._delayed, (monotonic() + self._delay, target, packet))
            else:
                self._deliver(target, packet)

    def _deliver(self, target: int, packet: bytes) -> None:
        with suppress(OSError):  # the host's queue is full; TCP will retransmit
            os.write(self._devices[target], packet)


def build_resets(packet: bytes) -> tuple[bytes, ...]:
    """Return RST packets for a TCP packet's receiver and sender; none for a SYN or other protocols.

    TCP accepts an RST only with the sequence number that it expects next. For the receiver, that is normally
    the packet's own sequence number. For the sender, it is the packet's acknowledgement number.
    """
    # In an IPv4 header, the low half of byte 0 is its length in words, byte 9 is the protocol, and bytes 12
    # to 19 are the source and destination addresses. Byte 13 of a TCP header has the flags.
    tcp = packet[(packet[0] & 15) * 4 :]
    if packet[9] != _TCP or tcp[13] & _SYN:  # after a SYN, there is no connection yet
        return ()
    source, target, sequence, acknowledgement = struct.unpack("!HHII", tcp[:12])
    forward, reverse = packet[12:20], packet[16:20] + packet[12:16]
    to_receiver = _build_reset(forward, source, target, sequence, acknowledgement)
    to_sender = _build_reset(reverse, target, source, acknowledgement, sequence)
    return to_receiver, to_sender


def _build_reset(addresses: bytes, *fields: int) -> bytes:
    """Return an RST packet.

    `addresses` are the source and destination, as in an IPv4 header. `fields` are the two ports, the sequence
    number and the acknowledgement number.
    """
    # After `fields`: a header length of five words, the flags, and zero for window, checksum and urgent data.
    tcp = struct.pack("!HHIIBBHHH", *fields, 5 << 4, _RST_ACK, 0, 0, 0)
    # TCP's checksum also covers a pseudo-header: the addresses, the protocol and the length.
    tcp_checksum = _checksum(addresses + struct.pack("!HH", _TCP, len(tcp)) + tcp)
    # Version 4 with five words, type of service, total length, id, fragment, time to live, protocol, checksum
    ip_header = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(tcp), 0, 0, 64, _TCP, 0) + addresses
    # The checksums replace the zeros at byte 10 of the IP header, and at byte 16 of the TCP header.
    return ip_header[:10] + _checksum(ip_header) + ip_header[12:] + tcp[:16] + tcp_checksum + tcp[18:]


def _checksum(data: bytes) -> bytes:
    """Return the Internet checksum, as used by IP and TCP."""
    total = sum(struct.unpack(f"!{len(data) // 2}H", data))
    # The ones' complement sum of 16-bit words is their sum modulo 0xFFFF. The checksum is its complement.
    return struct.pack("!H", 0xFFFF - total % 0xFFFF)


if __name__ == "__main__":
    Switch([int(device) for device in sys.argv[1:]]).run()
