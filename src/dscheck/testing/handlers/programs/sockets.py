"""Lists the TCP sockets of processes, from /proc."""

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

_ESTABLISHED, _LISTENING = "01", "0A"
_ROW: Final = re.compile(rf":(\w{{4}}) \w+:(\w{{4}}) ({_ESTABLISHED}|{_LISTENING})(?: +\S+){{5}} +(\d+)")
"""The two ports, the state and the inode."""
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
        for local, remote, state, inode in _ROW.findall(table.read_text("ascii")):
            if f"socket:[{inode}]" not in targets:
                continue
            if state == _LISTENING:
                sockets.listening.add(int(local, 16))
            else:
                sockets.connected.add((int(local, 16), int(remote, 16)))
    return sockets
