"""Proxies on the loopback, which hold up, delay or tear what goes through them where they are told to.

It runs as a process of its own, which is why it needs nothing of dscheck.  Each line that it reads is JSON:

    {"source": 0, "target": 1, "port": 80}  asks for a proxy from a host to a port of another one, and is told
                                            its port; if the source is null, who comes is looked up
    {"process": 17, "host": 0}              says where a process is, with those that it starts; no answer
    {"cut": [[0, 1]], "late": 0.1}          is for faults, and is answered, as in `switch`

It ends when nobody can write to it any more.
"""

from __future__ import annotations

import asyncio
import json
import os
import socket
import struct
import subprocess
import sys
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path
from random import random
from typing import Any, Final

_LONGEST: Final = 65_536
_MANY: Final = 16
"""So much of that length is under way at most; then who sends has to wait."""
_AGAIN: Final = 0.2
"""Seconds after which TCP sends again what was lost; twice as many the next time."""
_HERE: Final = "127.0.0.1"

Way = tuple[int, int]
"""From one host to another one."""
Sent = asyncio.Queue[tuple[float, bytes]]
"""What is under way, and since when; nothing at its end."""


class Relay:
    """Carries what is said on connections between hosts."""

    def __init__(self) -> None:
        self._hosts: dict[int, int] = {}
        """By the session of their processes."""
        self._connections = set[asyncio.Task[None] | None]()
        """Those that are carried: the event loop forgets tasks that nobody else knows."""
        self._changed = asyncio.Event()
        self._affected = 0
        self.shape({})

    def shape(self, told: dict[str, Any]) -> None:
        """What happens from now on."""
        self._cut = {tuple(pair) for pair in told.get("cut", ())}
        self._lost, self._delay = told.get("lost", 0.0), told.get("late", 0.0)
        self._torn = told.get("torn", 0.0)
        self._changed.set()
        self._changed = asyncio.Event()

    async def run(self) -> None:
        """Until nobody can tell it anything any more."""
        lines = asyncio.StreamReader()
        loop = asyncio.get_running_loop()
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        while line := await lines.readline():
            match json.loads(line):
                case {"process": process, "host": host}:
                    self._hosts[process] = host
                case {"source": source, "target": target, "port": port}:
                    print(await self._open(source, target, port), flush=True)
                case faults:
                    self.shape(faults)
                    print(self._affected, flush=True)

    async def _open(self, source: int | None, target: int, port: int) -> int:
        """Make a proxy; its port."""

        async def come(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            ends = writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]
            origin = self._host_of(*ends) if source is None else source
            if origin is None:
                _tear(writer)  # whoever it is has hung up already, or must not get past the faults
                return
            self._connections.add(task := asyncio.current_task())
            await self._connect((origin, target), port, reader, writer)
            self._connections.discard(task)

        server = await asyncio.start_server(come, _HERE, 0)
        found: int = server.sockets[0].getsockname()[1]
        return found

    def _host_of(self, own: int, other: int) -> int | None:
        """Where a process is that has a connection between two ports."""
        process = process_with(own, other, self._hosts)
        return None if process is None else self._hosts.get(_session(process))

    async def _connect(
        self, there: Way, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Carry what two say to each other, until both have hung up, or one is torn away."""
        back = there[::-1]
        while {there, back} & self._cut:
            self._affected += 1
            await self._changed.wait()
        writers = [writer]
        try:
            answers, server = await asyncio.open_connection(_HERE, port)
            writers.append(server)
            async with asyncio.TaskGroup() as tasks:
                for way, source, target in ((there, reader, server), (back, answers, writer)):
                    sent = Sent(_MANY)
                    tasks.create_task(_take(source, sent))
                    tasks.create_task(self._give(way, sent, target))
        except* OSError:
            for each in writers:
                _tear(each)
        finally:
            for each in writers:
                each.close()

    async def _give(self, way: Way, sent: Sent, target: asyncio.StreamWriter) -> None:
        """Let what was sent arrive, in this order.  Raises OSError where the connection is torn."""
        while True:
            since, told = await sent.get()
            if way[0] != way[1]:
                await self._is_under_way(way, since)
            if not told:
                target.write_eof()
                return
            target.write(told)
            await target.drain()

    async def _is_under_way(self, way: Way, since: float) -> None:
        """Take as long as the faults want."""
        if random() < self._torn:
            self._affected += 1
            raise ConnectionResetError
        late, again = self._delay, _AGAIN
        while random() < self._lost:
            late, again = late + again, 2 * again
        self._affected += late > 0
        await asyncio.sleep(since + late - asyncio.get_running_loop().time())
        while way in self._cut:
            self._affected += 1
            await self._changed.wait()


async def _take(source: asyncio.StreamReader, sent: Sent) -> None:
    """Read what somebody says."""
    told = b"-"
    while told:
        told = await source.read(_LONGEST)
        await sent.put((asyncio.get_running_loop().time(), told))


def _tear(writer: asyncio.StreamWriter) -> None:
    """End a connection as if the other side had never heard of it."""
    with suppress(OSError):  # it may have ended by itself
        at_once = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, at_once)
    writer.transport.abort()


def process_with(own: int, other: int, sessions: Collection[int]) -> int | None:
    """Of these sessions, the process with a connection from its `own` port to another one of this machine."""
    if not (known := [*Path("/proc/net").glob("tcp*")]):
        return process_by_lsof(own, other)
    rows = [line.split() for table in known for line in table.read_text("ascii").splitlines()]
    ends = f":{own:04X}", f":{other:04X}"
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(ends[0]) and row[2].endswith(ends[1])}
    processes = (int(path.name) for path in Path("/proc").glob("[0-9]*"))
    ours = (process for process in processes if _session(process) in sessions)
    return next((process for process in ours if sockets & _open_files(process)), None)


def _session(process: int) -> int:
    """That of a process; none that there is, if it has ended."""
    with suppress(OSError):
        return os.getsid(process)
    return -1


def _open_files(process: int) -> set[str]:
    found = set()
    for path in Path(f"/proc/{process}/fd").glob("*"):
        with suppress(OSError):  # it is closed by now
            found.add(os.readlink(path))
    return found


def process_by_lsof(own: int, other: int) -> int | None:
    """The same on macOS, which has a program for it."""
    told = subprocess.run(["lsof", "-nP", f"-iTCP:{own}", "-Fpn"], capture_output=True, text=True).stdout
    process = None
    for line in told.splitlines():
        if line[0] == "p":
            process = int(line[1:])
        elif line.endswith(f":{other}") and f":{own}->" in line:
            return process
    return None


if __name__ == "__main__":
    asyncio.run(Relay().run())
