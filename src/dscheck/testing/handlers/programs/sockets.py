"""Lists the TCP sockets of processes, from /proc."""

from __future__ import annotations

import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_ESTABLISHED, _LISTENING = "01", "0A"
_TABLES: Final = ("/proc/net/tcp", "/proc/net/tcp6")


class Sockets(NamedTuple):
    listening: set[int]
    """Their ports."""
    connected: set[tuple[int, int]]
    """The local and the remote port of each."""


def list_sockets(processes: Iterable[int]) -> Sockets:
    targets = set()
    for process in processes:
        with suppress(OSError):  # it has ended
            for name in os.listdir(f"/proc/{process}/fd"):
                with suppress(OSError):
                    targets.add(os.readlink(f"/proc/{process}/fd/{name}"))
    sockets = Sockets(set(), set())
    for table in filter(Path.exists, map(Path, _TABLES)):
        for line in table.read_text("ascii").splitlines()[1:]:
            _slot, local, remote, state, *_, inode = line.split()[:10]
            if f"socket:[{inode}]" not in targets:
                continue
            if state == _LISTENING:
                sockets.listening.add(_parse_port(local))
            elif state == _ESTABLISHED:
                sockets.connected.add((_parse_port(local), _parse_port(remote)))
    return sockets


def _parse_port(address: str) -> int:
    return int(address.rpartition(":")[2], 16)
