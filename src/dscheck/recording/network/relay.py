"""TCP proxies on the loopback interface that block, delay or reset connections on request.

This script reads JSON lines, and exits when its standard input is closed. A session here is a Unix session.

    {"source": 0, "target": 1, "port": 80}
        Open a proxy from one host to a port of another, and reply with the proxy's port. If the source is
        null, it is looked up for each connection, as the host of the process that has connected.
    {"process": 17, "host": 0}
        Register the host of a session leader, and so of all processes in its session. There is no reply.
        The host -1 stands for clients, which count as local to every host.
    {"cut": [[0, 1]], "delay": 0.1}
        Replace the active faults, and reply with the number of times that faults have affected traffic.
        `cut` lists pairs of a source and a target host, and `delay` is in seconds. `loss` and `reset` are
        probabilities for each chunk of data.

A TCP stream cannot lose bytes, so data on a cut link waits until the link is healed.

The process that has connected is the owner of the socket, from /proc/net/tcp or `lsof`. A connection from an
unknown one is closed.
"""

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

_CHUNK_BYTES: Final = 65_536
_MAX_CHUNKS_IN_FLIGHT: Final = 16
"""Beyond this, the sender is blocked."""
_RETRANSMIT_SECONDS: Final = 0.2
"""Packet loss is simulated as TCP's retransmission delay, which doubles with each further loss."""
_LOOPBACK: Final = "127.0.0.1"
CLIENTS: Final = -1

Link = tuple[int, int]
ChunkQueue = asyncio.Queue[tuple[float, bytes]]
"""Chunks in flight, each with the time at which it was sent. An empty chunk marks the end."""


class Relay:
    def __init__(self) -> None:
        self._hosts: dict[int, int] = {}
        """Maps the session id of a process to its host."""
        self._connections = set[asyncio.Task[None] | None]()
        """References to the active connections, because the event loop holds tasks only weakly."""
        self._changed = asyncio.Event()
        """Wakes the tasks that wait at a cut link whenever the faults change."""
        self._affected = 0
        """The number of times that a fault has delayed, blocked or reset traffic."""
        self.shape({})

    def shape(self, faults: dict[str, Any]) -> None:
        self._cut = {tuple(pair) for pair in faults.get("cut", ())}
        self._loss_rate, self._delay = faults.get("loss", 0.0), faults.get("delay", 0.0)
        self._reset_rate = faults.get("reset", 0.0)
        # Wake the tasks that wait now. Those whose link is still cut then wait for the new event.
        self._changed.set()
        self._changed = asyncio.Event()

    async def run(self) -> None:
        lines = asyncio.StreamReader()
        loop = asyncio.get_running_loop()
        await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
        while line := await lines.readline():
            match json.loads(line):
                case {"process": process, "host": host}:
                    self._hosts[process] = host
                case {"source": source, "target": target, "port": port}:
                    print(await self._open_proxy(source, target, port), flush=True)
                case faults:
                    self.shape(faults)
                    print(self._affected, flush=True)

    async def _open_proxy(self, source: int | None, target: int, port: int) -> int:
        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            # The local and the remote port of this connection, as the connecting process sees them.
            ports = writer.get_extra_info("peername")[1], writer.get_extra_info("sockname")[1]
            origin = self._find_host(*ports) if source is None else source
            if origin is None:
                _reset(writer)  # already closed, or from an unknown process that must not bypass the faults
                return
            self._connections.add(task := asyncio.current_task())
            await self._forward((target if origin == CLIENTS else origin, target), port, reader, writer)
            self._connections.discard(task)

        server = await asyncio.start_server(accept, _LOOPBACK, 0)
        proxy_port: int = server.sockets[0].getsockname()[1]
        return proxy_port

    def _find_host(self, local_port: int, remote_port: int) -> int | None:
        """Return the host of the process that owns the connection between two ports."""
        process = find_connection_owner(local_port, remote_port, self._hosts)
        return None if process is None else self._hosts.get(_get_session(process))

    async def _forward(
        self, forward_link: Link, port: int, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        """Forward both directions of a connection until both sides close it or it is reset."""
        reverse_link = forward_link[::-1]
        while {forward_link, reverse_link} & self._cut:  # TCP's handshake needs both directions
            self._affected += 1
            await self._changed.wait()
        writers = [writer]
        try:
            server_reader, server_writer = await asyncio.open_connection(_LOOPBACK, port)
            writers.append(server_writer)
            async with asyncio.TaskGroup() as tasks:
                for link, source, target in (
                    (forward_link, reader, server_writer),
                    (reverse_link, server_reader, writer),
                ):
                    chunks = ChunkQueue(_MAX_CHUNKS_IN_FLIGHT)
                    tasks.create_task(_read_chunks(source, chunks))
                    tasks.create_task(self._deliver_chunks(link, chunks, target))
        except* OSError:
            for stream in writers:
                _reset(stream)
        finally:
            for stream in writers:
                stream.close()

    async def _deliver_chunks(self, link: Link, chunks: ChunkQueue, target: asyncio.StreamWriter) -> None:
        """Deliver chunks in order. Raises OSError if the connection is reset."""
        source_host, target_host = link
        while True:
            sent_at, chunk = await chunks.get()
            if source_host != target_host:  # traffic within a host crosses no network
                await self._apply_faults(link, sent_at)
            if not chunk:
                target.write_eof()
                return
            target.write(chunk)
            await target.drain()

    async def _apply_faults(self, link: Link, sent_at: float) -> None:
        """Hold a chunk back for as long as the active faults require, or reset the connection."""
        if random() < self._reset_rate:
            self._affected += 1
            raise ConnectionResetError
        delay, retransmit_delay = self._delay, _RETRANSMIT_SECONDS
        while random() < self._loss_rate:
            delay, retransmit_delay = delay + retransmit_delay, 2 * retransmit_delay
        self._affected += delay > 0
        # The delay counts from the sending, so that the delays of successive chunks do not add up.
        await asyncio.sleep(sent_at + delay - asyncio.get_running_loop().time())
        while link in self._cut:
            self._affected += 1
            await self._changed.wait()


async def _read_chunks(source: asyncio.StreamReader, chunks: ChunkQueue) -> None:
    while True:
        chunk = await source.read(_CHUNK_BYTES)
        await chunks.put((asyncio.get_running_loop().time(), chunk))
        if not chunk:
            return


def _reset(writer: asyncio.StreamWriter) -> None:
    with suppress(OSError):  # it may already be closed
        # With SO_LINGER on and a timeout of 0, closing a socket sends a reset.
        no_linger = struct.pack("ii", 1, 0)
        writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, no_linger)
    writer.transport.abort()


def find_connection_owner(local_port: int, remote_port: int, sessions: Collection[int]) -> int | None:
    """Return the process in one of `sessions` that has a local connection between the two ports."""
    if not (tables := [*Path("/proc/net").glob("tcp*")]):
        owner = find_connection_owner_with_lsof(local_port, remote_port)
        return owner if owner is not None and _get_session(owner) in sessions else None
    rows = [line.split() for table in tables for line in table.read_text("ascii").splitlines()]
    local, remote = f":{local_port:04X}", f":{remote_port:04X}"
    # Columns 1, 2 and 9 are the local address, the remote address and the socket's inode.
    sockets = {f"socket:[{row[9]}]" for row in rows if row[1].endswith(local) and row[2].endswith(remote)}
    processes = (int(path.name) for path in Path("/proc").glob("[0-9]*"))
    candidates = (process for process in processes if _get_session(process) in sessions)
    return next((process for process in candidates if sockets & _list_open_files(process)), None)


def _get_session(process: int) -> int:
    """Return the session id of a process, or -1 if it has exited."""
    with suppress(OSError):
        return os.getsid(process)
    return -1


def _list_open_files(process: int) -> set[str]:
    files = set()
    for path in Path(f"/proc/{process}/fd").glob("*"):
        with suppress(OSError):  # closed in the meantime
            files.add(os.readlink(path))
    return files


def find_connection_owner_with_lsof(local_port: int, remote_port: int) -> int | None:
    """Return the process that owns a connection, on systems without /proc, such as macOS."""
    output = subprocess.run(
        ["lsof", "-nP", f"-iTCP:{local_port}", "-Fpn"], capture_output=True, text=True
    ).stdout
    process = None
    for line in output.splitlines():  # "p" and a process id, then "n" and the addresses of each connection
        if line[0] == "p":
            process = int(line[1:])
        elif line.endswith(f":{remote_port}") and f":{local_port}->" in line:
            return process
    return None


if __name__ == "__main__":
    asyncio.run(Relay().run())
