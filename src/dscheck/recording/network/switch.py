"""A switch between hosts, which loses or delays packets where it is told to.

It runs as a process of its own, which is why it needs nothing of dscheck: no client's work holds a packet up.
Its arguments are the open TUN devices of hosts 0, 1 and so on, which end with it.  Each line that it reads is
JSON that says from now on which pairs are `cut`, which part of all packets is `lost`, comes `twice` or has
`torn` its connection, and by how many seconds the rest comes `late`; each is answered with the number of
packets that faults have affected so far.  It ends when nobody can write to it any more.
"""

from __future__ import annotations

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

_LONGEST: Final = 65_536
_HOST: Final = 19
"""Where a packet of IPv4 has the last byte of the address that it goes to: 1 of host 0."""
_TCP: Final = 6
_SYN: Final = 2
_RST_ACK: Final = 0x14


class Switch:
    """Carries packets between hosts."""

    def __init__(self, devices: list[int]) -> None:
        self._devices = dict(enumerate(devices))
        self._hosts = {device: host for host, device in self._devices.items()}
        self._late: list[tuple[float, int, bytes]] = []
        self._affected = 0
        self.shape({})

    def shape(self, told: dict[str, Any]) -> None:
        """What happens to packets from now on."""
        self._cut = {tuple(pair) for pair in told.get("cut", ())}
        self._lost, self._delay = told.get("lost", 0.0), told.get("late", 0.0)
        self._twice, self._torn = told.get("twice", 0.0), told.get("torn", 0.0)

    def run(self) -> None:
        """Until nobody can tell it anything any more."""
        events = select.epoll()
        for source in (sys.stdin.fileno(), *self._hosts):
            os.set_blocking(source, False)
            events.register(source, select.EPOLLIN)
        while True:
            wait = max(self._late[0][0] - monotonic(), 0.0) if self._late else None
            for ready, _ in events.poll(wait):
                if ready in self._hosts:
                    self._carry(ready)
                elif told := os.read(ready, _LONGEST):
                    self.shape(json.loads(told.splitlines()[-1]))
                    print(self._affected, flush=True)
                else:
                    return
            while self._late and self._late[0][0] <= monotonic():
                _, target, packet = heappop(self._late)
                self._deliver(target, packet)

    def _carry(self, device: int) -> None:
        """Take what a host has sent."""
        source = self._hosts[device]
        while True:
            try:
                packet = os.read(device, _LONGEST)
            except BlockingIOError:
                return
            target = packet[_HOST] - 1 if packet[0] >> 4 == 4 else -1
            if target not in self._devices:
                continue
            if (source, target) in self._cut or (self._lost and random() < self._lost):
                self._affected += 1
                continue
            if self._torn and random() < self._torn and (ends := endings(packet)):
                self._affected += 1
                for host, end in zip((target, source), ends, strict=True):
                    self._deliver(host, end)
                continue
            if self._twice and random() < self._twice:
                self._affected += 1
                self._deliver(target, packet)
            if self._delay:
                self._affected += 1
                heappush(self._late, (monotonic() + self._delay, target, packet))
            else:
                self._deliver(target, packet)

    def _deliver(self, target: int, packet: bytes) -> None:
        with suppress(OSError):  # the host takes no more, as a real one may; TCP sends it again
            os.write(self._devices[target], packet)


def endings(packet: bytes) -> tuple[bytes, ...]:
    """What ends the connection of a packet, for who would get it and for who sent it; nothing without one."""
    tcp = packet[(packet[0] & 15) * 4 :]
    if packet[9] != _TCP or tcp[13] & _SYN:  # that one has not begun yet
        return ()
    source, target, place, expected = struct.unpack("!HHII", tcp[:12])
    there, back = packet[12:20], packet[16:20] + packet[12:16]
    return _ending(there, source, target, place, expected), _ending(back, target, source, expected, place)


def _ending(addresses: bytes, *fields: int) -> bytes:
    """A packet that denies a connection; its fields are two ports, and how far each side is."""
    tcp = struct.pack("!HHIIBBHHH", *fields, 5 << 4, _RST_ACK, 0, 0, 0)
    checked = _sum(addresses + struct.pack("!HH", _TCP, len(tcp)) + tcp)
    head = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(tcp), 0, 0, 64, _TCP, 0) + addresses
    return head[:10] + _sum(head) + head[12:] + tcp[:16] + checked + tcp[18:]


def _sum(told: bytes) -> bytes:
    """The checksum of IP and TCP."""
    total = sum(struct.unpack(f"!{len(told) // 2}H", told))
    return struct.pack("!H", 0xFFFF - total % 0xFFFF)


if __name__ == "__main__":
    Switch([int(device) for device in sys.argv[1:]]).run()
